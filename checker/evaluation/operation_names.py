"""The names under which the functions passed to `Cell.view` and `Cell.apply` are memoized.

Journals store names, because functions cannot be stored. Two functions share a name only if they are the same.
"""

import sys
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any

from zabcheck.checker.dsl.values import Exact, explain_invalid_value
from zabcheck.checker.errors import ContractError, locate_caller, locate_function


class OperationNames(dict[Any, str]):
    """Maps a function to its unique name; raises `ContractError` for one that may differ from call to call."""

    def __init__(self) -> None:
        super().__init__()
        self._by_identity: dict[tuple[str, object], str] = {}
        self._qualified_names: set[str] = set()

    def __missing__(self, function: Callable[..., Any]) -> str:
        name = get_operation_name(function)
        key = name, _identify(function)
        if key not in self._by_identity:
            self._by_identity[key] = (
                f"{name}#{len(self._by_identity)}" if name in self._qualified_names else name
            )
            self._qualified_names.add(name)
        self[function] = self._by_identity[key]
        return self[function]


def get_operation_name(function: Callable[..., Any]) -> str:
    """Return the qualified name of a projection or operation; reject lambdas, local functions and partials."""
    remedy = "pass a module-level function, because results are memoized under the function's name"
    if not hasattr(function, "__qualname__"):
        raise ContractError(
            f"view() and apply() cannot take a {type(function).__name__} object",
            where=locate_caller(),
            remedy=remedy,
        )
    name = f"{getattr(function, '__module__', None) or 'builtins'}:{function.__qualname__}"
    # functools.wraps gives a local function the name of a global one.
    is_wrapper = isinstance(function, FunctionType) and "<" in function.__code__.co_qualname
    if "<" in name or (is_wrapper and not _is_global(function, function.__module__)):
        raise ContractError(
            f"view() and apply() cannot take the lambda or local function '{function.__qualname__}'",
            where=locate_function(function),
            remedy=remedy,
        )
    return name


def _identify(function: Callable[..., Any]) -> object:
    """Return a key that is equal for functions of one name only if they behave alike."""
    owner = getattr(function, "__self__", None)
    if owner is None or isinstance(owner, ModuleType | type):
        return function
    if explain_invalid_value(owner) is None:
        return getattr(function, "__func__", None), Exact((owner,))
    if _is_global(owner, type(owner).__module__):
        return function
    raise ContractError(
        f"view() and apply() cannot take '{function.__qualname__}', a method of a mutable object",
        where=locate_caller(),
        remedy="pass a module-level function, and give it the values that it needs as arguments",
    )


def _is_global(value: object, module: str) -> bool:
    """Return whether ``value`` is a variable of a module, or of one of its classes."""
    variables = list(getattr(sys.modules.get(module), "__dict__", {}).values())
    members = [member for cls in variables if isinstance(cls, type) for member in vars(cls).values()]
    members += [member.__func__ for member in members if type(member) is staticmethod]
    return any(value is other for other in variables + members)
