"""Checks that keep a model's declarations from being dropped or misread without an error."""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import Property, PropertyOptions
from zabcheck.checker.dsl.iterators import require_no_shared_iterator
from zabcheck.checker.errors import ContractError, locate_caller
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.dsl.declarations import Declaration


def require_property_keywords(given: Iterable[str], *, is_liveness: bool) -> None:
    """Raise `ContractError` for a keyword that a property decorator does not take."""
    known = [*PropertyOptions.__annotations__, *(["when"] if is_liveness else [])]
    for keyword in given:
        if keyword not in known:
            raise ContractError(
                f"this kind of property takes no keyword '{keyword}'",
                where=locate_caller(),
                remedy="only liveness properties take when=; test the condition in the predicate"
                if keyword == "when"
                else format_suggestion(keyword, known) or f"choose from {', '.join(known)}",
            )


def require_ordinary_function(declaration: Declaration) -> None:
    """Raise `ContractError` if calling the declared function would not run its body."""
    for function in _list_functions(declaration):
        if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
            problem, remedy = "is an async function", "remove `async`; to suspend a process, use Process"
        elif inspect.isgeneratorfunction(function):
            problem = "is a generator function"
            remedy = (
                "return all(...) or any(...) of the conditions instead of yielding them"
                if isinstance(declaration, Property)
                else "remove `yield`; use choose() for several successors, or Process for several steps"
            )
        else:
            continue
        raise ContractError(
            f"{declaration.label} {problem}, so its body would never run",
            where=declaration.where,
            remedy=remedy,
        )


def require_repeatable(declaration: Declaration) -> None:
    """Raise `ContractError` if the declared function uses an iterator that its first call would exhaust."""
    for function in _list_functions(declaration):
        require_no_shared_iterator(function, declaration.label, declaration.where)


def _list_functions(declaration: Declaration) -> list[Any]:
    """Return the declared function and, for a liveness property, its trigger."""
    when = getattr(declaration, "when", None)
    return [declaration.function, *([when] if when else [])]
