"""Identifies a shipped model by the objects in memory.

Source files are not enough: a program can add transitions to a shipped model, patch its functions and constants, or
put its own classes in the scope.
"""

import dataclasses
import hashlib
import re
import sys
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import cached_property, partial
from types import BuiltinFunctionType, CodeType, FunctionType, MappingProxyType, MethodType, ModuleType
from typing import Any

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.process import Process
from zabcheck.checker.dsl.values import ATOMIC_TYPES

LITERALS = ATOMIC_TYPES | {float, range, slice, re.Pattern, type(...)}
# Class attributes that Python generates, and that hold no behavior of the model.
INERT_TYPES = {"member_descriptor", "getset_descriptor", "_tuplegetter", "_abc_data"}


class UserCodeError(Exception):
    """An object comes from outside zabcheck and the standard library, or cannot be inspected."""


def hash_shipped_code(*roots: object) -> str | None:
    """Hash the code and data reachable from ``roots``; return ``None`` if users' code is reachable."""
    tokens: list[str] = []
    visited: dict[int, tuple[int, object]] = {}  # holds each object, so that its id is not reused
    stack = list(roots)
    try:
        while stack:
            value = stack.pop()
            if type(value) in LITERALS:
                tokens.append(ascii(value))
            elif id(value) in visited:
                tokens.append(f"#{visited[id(value)][0]}")
            else:
                if not isinstance(value, (tuple, frozenset)):  # the compiler shares equal constants at will
                    visited[id(value)] = len(visited), value
                children = list(_list_children(value))
                tokens.append(f"{type(value).__name__}/{len(children)}")
                stack += children
    except UserCodeError:
        return None
    return hashlib.sha256("\0".join(tokens).encode()).hexdigest()


def _is_model_module(name: str | None) -> bool:
    """Return true for shipped model code, which is inspected, and false for the checker and the standard library.

    Raises:
        UserCodeError: The module is neither.
    """
    name = name or "builtins"
    if f"{name}.".startswith("zabcheck.model."):
        return True
    if f"{name}.".startswith("zabcheck.checker.") or name.partition(".")[0] in sys.stdlib_module_names:
        return False
    raise UserCodeError


def _list_children(value: Any) -> Iterable[object]:
    """Return the objects that determine the behavior of ``value``; raise `UserCodeError` for an unknown type."""
    match value:
        case type():
            inspected = _is_model_module(value.__module__)
            members = (value.__bases__, *_list_members(value)) if inspected else ()
            return (value.__module__, value.__qualname__, *members)
        case ModuleType():
            return _list_members(value) if _is_model_module(value.__name__) else (value.__name__,)
        case FunctionType():
            return _list_function_parts(value)
        case CodeType():
            return value.co_code, value.co_consts, value.co_names
        case BuiltinFunctionType():
            return value.__qualname__, value.__self__
        case MethodType():
            return value.__func__, value.__self__
        case property():
            return value.fget, value.fset
        case cached_property():
            return (value.func,)
        case partial():
            return value.func, value.args, value.keywords
        case Enum():
            return type(value), value.name, value.value
        case tuple() | list():
            return (type(value), *value)
        case set() | frozenset():
            return (type(value), *sorted(value, key=repr))
        case dict() | MappingProxyType():
            return (type(value), *value.items())
        case Process():
            return type(value), value.function  # omits the memoized steps
    kind = type(value)
    if dataclasses.is_dataclass(value):
        return (kind, *(getattr(value, field.name) for field in dataclasses.fields(value)))
    if kind.__name__ in ("staticmethod", "classmethod", "_lru_cache_wrapper"):
        return (value.__wrapped__,)
    if kind.__module__ in ("typing", "operator", "__future__") or kind.__name__ in (
        "UnionType",
        "GenericAlias",
    ):
        return (repr(value),)
    if is_shipped_module(kind.__module__) and hasattr(value, "__dict__"):
        return kind, vars(value)
    raise UserCodeError


def _list_members(owner: type | ModuleType) -> Iterator[tuple[str, object]]:
    """Yield attributes, without Python's bookkeeping such as ``__slotnames__``, which appears on first use."""
    for name, value in vars(owner).items():
        is_method = isinstance(value, FunctionType) and not name.startswith("__annotate")
        is_bookkeeping = name[0] == name[-1] == "_" and not is_method
        if name.isidentifier() and not is_bookkeeping and type(value).__name__ not in INERT_TYPES:
            yield name, value


def _list_function_parts(function: FunctionType) -> Iterator[object]:
    """Yield a function's name and, for zabcheck's own code, its bytecode, defaults, closure and model globals."""
    # Unlike __module__, the globals cannot be disguised by functools.wraps.
    module = function.__globals__.get("__name__", "__main__")
    yield function.__qualname__
    if module.startswith("namedtuple_"):
        return
    is_model_code = _is_model_module(module)
    if not is_shipped_module(module):
        yield getattr(function, "__wrapped__", None)
    elif function.__code__.co_filename != "<string>":  # dataclasses generate methods from strings
        yield from (function.__code__, function.__defaults__, function.__kwdefaults__)
        yield from (cell.cell_contents for cell in function.__closure__ or ())
        if is_model_code:
            yield from map(function.__globals__.get, _list_names(function.__code__))


def _list_names(code: CodeType) -> Iterator[str]:
    """Yield the global and attribute names that a code object and its nested functions use."""
    # pytest adds names such as "@pytest_ar" to its plugins.
    yield from filter(str.isidentifier, code.co_names)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _list_names(constant)
