"""Checks that keep a model's declarations from being dropped or misread without an error."""

import inspect
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import Property, PropertyOptions
from zabcheck.checker.dsl.frozen_writes import require_no_frozen_write
from zabcheck.checker.dsl.iterators import require_no_shared_iterator
from zabcheck.checker.errors import ContractError, locate_caller, locate_function
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Declaration, Instance, Transition
    from zabcheck.checker.dsl.iterators import Scanned


class DeclarationLog:
    """The history of one model's declarations. For a preset, ``original`` is the property table that it copied."""

    def __init__(self, original: Mapping[str, Property] | None = None) -> None:
        self._original = {} if original is None else original
        self._inherited = frozenset(self._original)
        self._unique: dict[str, Callable[..., Any]] = {}
        # file:line of the decorators that were created and not applied to a function.
        self._unapplied: dict[Callable[..., Any], str] = {}

    def declare_once[F: Callable[..., Any]](self, subject: str, function: F) -> F:
        """Return ``function``; raise `ContractError` if it would replace another that was declared as ``subject``."""
        if (first := self._unique.setdefault(subject, function)) != function:
            several = "return or yield all initial states from one function"
            raise ContractError(
                f"{subject} is declared twice; the first is at {locate_function(first)}",
                where=locate_function(function),
                remedy=several if subject == "@model.initial" else "remove or merge one of the declarations",
            )
        return function

    def expect_use[F: Callable[..., Any]](self, register: Callable[[F], F]) -> Callable[[F], F]:
        """Return a decorator that calls ``register``, and that `require_all_applied` reports if it is never used."""

        def decorate(function: F) -> F:
            self._unapplied.pop(decorate, None)
            return register(function)

        self._unapplied[decorate] = locate_caller()
        return decorate

    def require_all_applied(self) -> None:
        """Raise `ContractError` if a decorator was written without its ``@``."""
        for where in self._unapplied.values():
            raise ContractError(
                "this decorator is not applied to a function",
                where=where,
                remedy="put @ before the decorator",
            )

    def require_all_inherited(self, preset: str, present: Container[str]) -> None:
        """Raise `ContractError` if the original model has gained a property that the preset lacks."""
        for name, prop in self._original.items():
            if name not in self._inherited and name not in present:
                raise ContractError(
                    f"{prop.label} is declared after the preset '{preset}' was made, so the preset lacks it",
                    where=prop.where,
                    remedy="call make_preset() after the last declaration",
                )


def get_default_name(function: object) -> str:
    """Return the name of a declared function; raise `ContractError` if it has none."""
    name: str | None = getattr(function, "__name__", None)
    if name is None:
        raise ContractError(
            f"the declared {type(function).__name__} object has no name",
            where=locate_caller(),
            remedy="pass name=, or declare an ordinary function",
        )
    return name


def require_property_keywords(given: Iterable[str], *, is_liveness: bool) -> None:
    """Raise `ContractError` for a keyword that a property decorator does not take."""
    known = [*PropertyOptions.__annotations__, *(["when", "spare_bounds"] if is_liveness else [])]
    for keyword in given:
        if keyword not in known:
            raise ContractError(
                f"this kind of property takes no keyword '{keyword}'",
                where=locate_caller(),
                remedy="only liveness properties take when=; test the condition in the predicate"
                if keyword == "when"
                else format_suggestion(keyword, known) or f"choose from {', '.join(known)}",
            )


def require_exemption(text: object, *, is_goal: bool) -> None:
    """Raise `ContractError` unless ``exempts=text`` is on a goal, and describes what a pass does not cover."""
    if not is_goal or not (callable(text) or (isinstance(text, str) and text)):
        raise ContractError(
            "exempts= needs a text" if is_goal else "only a goal takes exempts=",
            where=locate_caller(),
            remedy='describe the exempt states in a function under `@model.goal(exempts="the stall after ...")`',
        )


def require_known_needs(label: str, function: Callable[..., Any], needs: Iterable[str], scope: type) -> None:
    """Raise `ContractError` if ``needs`` names an option that the scope class lacks."""
    for name in needs:
        if not hasattr(scope, name) and name not in getattr(scope, "__dataclass_fields__", ()):
            raise ContractError(
                f"{label} needs the unknown scope option '{name}'",
                where=locate_function(function),
                remedy=format_suggestion(name, dir(scope)) or "name a field of the scope in needs=",
            )


def require_ordinary_function(declaration: Declaration) -> None:
    """Raise `ContractError` if calling the declared function would not run its body, or would corrupt states."""
    for function in _list_functions(declaration):
        require_no_frozen_write(function, declaration.label)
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


def require_domain(transition: Transition, instances: Sequence[Instance]) -> None:
    """Raise `ContractError` if the instances of a transition leave parameters unbound."""
    if instances and (free := transition.list_free_parameters(instances[0])):
        raise ContractError(
            f"{transition.label} has no domain for {', '.join(map(repr, free))}",
            where=transition.where,
            remedy="give a domain with over=, whose members have one value for each parameter after the state; "
            "only `zabcheck validate --model` takes arguments from a trace",
        )


def require_repeatable(*declarations: Declaration) -> None:
    """Raise `ContractError` if a declared function uses an iterator that its first call would exhaust."""
    scanned: Scanned = {}
    for declaration in declarations:
        for function in _list_functions(declaration):
            require_no_shared_iterator(function, declaration.label, declaration.where, scanned)


def _list_functions(declaration: Declaration) -> list[Any]:
    """Return the declared function and, for a liveness property, its trigger."""
    when = getattr(declaration, "when", None)
    return [declaration.function, *([when] if when else [])]
