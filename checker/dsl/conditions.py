"""Rejects conditions that are true by accident, such as a message, a list of conditions or an uncalled function.

A condition is the result of a predicate, or the argument of a guard or assertion. Python's truth rules apply to data:
``return s.count`` and ``require(s.queue)`` are valid. A string or tuple can be either data or a mistake, so the
expressions that may have produced it decide (see `origins`). Shipped models are exempt, to spare each run the
parsing of their source.
"""

import ast
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator, ValuesView
from enum import Enum
from functools import lru_cache, partial
from inspect import isroutine
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.origins import find_argument_origins, find_result_origins, is_result_discarded
from zabcheck.checker.dsl.values import is_same_value
from zabcheck.checker.errors import ContractError

if TYPE_CHECKING:
    from types import CodeType, FrameType

    from zabcheck.checker.dsl.origins import Origin

COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.GeneratorExp, ast.DictComp)
COLLECTION_FUNCTIONS = ("list", "tuple", "set", "frozenset", "sorted", "dict")
COMBINE_REMEDY = "combine the conditions with `and`, all(...) or any(...)"
MESSAGE_REMEDY = (
    "give only the condition; a property reports a message with `return condition or because(message)`"
)


class because(str):  # noqa: N801 - reads as a word in `return because(...)`
    """A false result that carries its reason. A property returns ``because("...")`` instead of ``False``."""

    __slots__ = ()

    def __init__(self, *reason: object, **_keywords: object) -> None:
        caller = sys._getframe(1)  # noqa: SLF001 - the documented way to reach the caller
        if any(isinstance(part, bool) for part in reason):
            problem = "because() takes a message, not a condition"
        elif not _is_shipped(caller) and _is_discarded(
            caller.f_code.co_filename, caller.f_code, caller.f_lasti
        ):
            problem = "the result of because() is not used"
        else:
            return
        raise ContractError(
            problem,
            where=f"{caller.f_code.co_filename}:{caller.f_lineno}",
            remedy="write `return condition or because(message)`, or `return because(message)` for a failure",
        )

    def __bool__(self) -> bool:
        return False


def _is_shipped(frame: FrameType) -> bool:
    return is_shipped_module(frame.f_globals.get("__name__", ""))


@lru_cache(maxsize=1024)
def _is_discarded(_file: str, code: CodeType, offset: int) -> bool:
    """Cache `is_result_discarded`. Code objects of different files can be equal."""
    return is_result_discarded(code, offset)


class Accident(NamedTuple):
    """Why a value is not a condition."""

    description: str
    remedy: str
    where: str = ""


# By id() of a predicate, or by id() of a code object and an offset. Each entry keeps that object alive.
_origins: dict[object, tuple[object, list[Origin]]] = {}
MAX_CACHED_ORIGINS = 4096


def _get_origins(key: object, owner: object, find: Callable[[], list[Origin]]) -> list[Origin]:
    if key not in _origins:
        if len(_origins) == MAX_CACHED_ORIGINS:
            _origins.clear()
        _origins[key] = owner, find()
    return _origins[key][1]


def check_result(result: object, function: Callable[..., Any], label: str, locate: Callable[[], str]) -> None:
    """Raise `ContractError` unless the result of the predicate ``function`` is a condition."""
    is_shipped = is_shipped_module(getattr(function, "__module__", None) or "")
    if isinstance(result, because) or (is_shipped and result is not None):
        return
    origins = _get_origins(id(function), function, lambda: find_result_origins(function))
    if result is None and not _is_missing_value(origins):
        raise ContractError(
            f"{label} returned None",
            where=locate(),
            remedy="return True, False or because(...) on every path through the function",
        )
    if not any(origin.is_alternative for origin in origins):
        # Unlike a guard, a predicate cannot be false through None, except before `or`.
        origins = [origin for origin in origins if not _is_none(origin.node)]
    if accident := _find_accident(result, origins):
        raise ContractError(
            f"{label} returned {accident.description}",
            where=accident.where or locate(),
            remedy=accident.remedy,
        )


def check_argument(condition: object, name: str) -> None:
    """Raise `ContractError` unless the argument of the calling function, ``name``, is a condition."""
    if condition is None or isinstance(condition, because):
        return
    caller = sys._getframe(2)  # noqa: SLF001 - the documented way to reach the caller
    if _is_shipped(caller):
        return
    code, offset = caller.f_code, caller.f_lasti
    origins = _get_origins(
        (id(code), offset), code, lambda: find_argument_origins(code, offset, caller.f_globals)
    )
    if accident := _find_accident(condition, origins):
        raise ContractError(
            f"{name}() was given {accident.description}",
            where=f"{code.co_filename}:{caller.f_lineno}",
            remedy=accident.remedy,
        )


def _is_missing_value(origins: list[Origin]) -> bool:
    """Return whether ``None`` can only be data, as in ``s.leader and ok``, and not a forgotten ``return``."""
    nodes = [origin.node for origin in origins]
    return any(
        isinstance(node, ast.Attribute | ast.Subscript) or _is_lookup(node) for node in nodes
    ) and not any(map(_is_none, nodes))


def _is_none(node: ast.expr) -> bool:
    return isinstance(node, ast.Constant) and node.value is None


def _find_accident(value: Any, origins: list[Origin]) -> Accident | None:
    """Return why ``value``, which comes from one of ``origins``, is not a condition."""
    if isinstance(value, int | Enum):
        return _find_constant_alternative(value, origins)
    if isinstance(value, str):
        return _find_message(value, origins)
    if accident := _find_result_object(value, origins):
        return accident
    if isinstance(value, tuple | list | set | frozenset | dict):
        return _find_conditions(value, origins)
    return _find_unevaluated(value, origins)


def _find_unevaluated(value: Any, origins: list[Origin]) -> Accident | None:
    """Detect an object that stands for a condition which was never evaluated."""
    name = value.__class__.__name__
    if isinstance(value, Awaitable | AsyncIterator):
        getattr(value, "close", bool)()  # avoids Python's warning that a coroutine was never awaited
        return Accident(f"a {name} object, which is always true", "define the function without `async`")
    if isinstance(value, Iterator):
        return Accident(f"a {name} object, which is always true", "evaluate it with all(...) or any(...)")
    if value is ... or value is NotImplemented:
        return Accident(f"{value}, which is always true", "give a condition")
    if isinstance(value, BaseException):
        return Accident(f"the exception {value!r}, which is always true", MESSAGE_REMEDY)
    if isinstance(value, ValuesView) and any(isinstance(item, bool) for item in value):
        return Accident("the values of a dict, which are true even if all are false", COMBINE_REMEDY)
    if any(_is_lookup(o.node) or _is_none(o.node) for o in origins):  # a test for presence
        return None
    if isroutine(value) or isinstance(value, partial | type):
        return Accident(
            f"the function '{getattr(value, '__name__', name)}', which is always true", "call the function"
        )
    is_cell = hasattr(value.__class__, "in_transit")
    if is_cell and not hasattr(value, "__bool__") and not hasattr(value, "__len__"):
        return Accident(f"a {name} object, which is always true", "use the cell's .value")
    return None


def _find_result_object(value: Any, origins: list[Origin]) -> Accident | None:
    """Detect ``Result(ok=False)``: a new object that has a condition as a field, and no truth of its own."""
    cls = value.__class__
    if hasattr(cls, "__bool__") or any(_is_none(origin.node) for origin in origins):
        return None
    for origin in origins:
        if isinstance(origin.node, ast.Call) and getattr(origin.node.func, "id", "") == cls.__name__:
            fields = value if hasattr(cls, "_fields") else getattr(value, "__dict__", {}).values()
            if any(isinstance(field, bool) for field in fields):
                return Accident(
                    f"a {cls.__name__} object, which is always true", MESSAGE_REMEDY, origin.where
                )
    return None


def _is_lookup(node: ast.expr) -> bool:
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == "get"


def _find_constant_alternative(value: object, origins: list[Origin]) -> Accident | None:
    """Detect ``x == 1 or 2``."""
    if value and any(isinstance(origin.node, ast.Compare) for origin in origins):
        for origin in origins:
            is_literal = isinstance(origin.node, ast.Constant) or isinstance(value, Enum)  # not a switch
            if origin.is_alternative and is_literal and is_same_value(origin.constant, value):
                return Accident(
                    f"the constant {ast.unparse(origin.node)} after `or`, which is always true",
                    "write `x in (a, b)` instead of `x == a or b`",
                    origin.where,
                )
    return None


def _find_message(value: str, origins: list[Origin]) -> Accident | None:
    """Detect a string that the source spells out, as opposed to one from the state."""
    if not origins:
        return (
            Accident(f"the string {value!r}, which is always true", MESSAGE_REMEDY) if " " in value else None
        )
    # A helper may return a name, or else None or "".
    if value and " " not in value and any(_is_none(o.node) or o.constant == "" for o in origins):
        return None
    for origin in origins:
        text = origin.constant if isinstance(origin.constant, str) else None
        is_indirect = isinstance(origin.node, ast.Name | ast.Subscript) or _is_lookup(origin.node)
        is_prose = " " in value and is_indirect and text is None and not origin.is_local_data
        if value and (text == value or is_prose or _is_formatting(origin.node)):
            return Accident(f"the string {value!r}, which is always true", MESSAGE_REMEDY, origin.where)
        if not value and _is_message(origin.node) and any(other.constant == "" for other in origins):
            return Accident("an empty message, which is false", MESSAGE_REMEDY, origin.where)
    return None


def _is_formatting(node: ast.expr) -> bool:
    """Return whether an expression builds a string from literal text, or converts a value to a string."""
    match node:
        case ast.JoinedStr() | ast.Call(func=ast.Name(id="str" | "repr")):
            return True
        case ast.Call(func=ast.Attribute(attr="format")) | ast.BinOp(op=ast.Mod()):
            return True
        case ast.BinOp(op=ast.Add()):
            return any(map(_is_text, _list_operands(node)))
        case ast.Call() if not _is_lookup(node):  # such as dedent("...") or " ".join([...])
            return any(_is_message(part) for part in ast.walk(node) if isinstance(part, ast.Constant)) and (
                getattr(node.func, "id", "") != "because"
            )
    return False


def _list_operands(node: ast.expr) -> list[ast.AST]:
    """Return the parts of a concatenation or an f-string."""
    match node:
        case ast.BinOp(left=left, right=right):
            return [*_list_operands(left), *_list_operands(right)]
        case ast.JoinedStr(values=parts) | ast.Call(func=ast.Name(id="because"), args=parts):
            return [operand for part in parts for operand in _list_operands(part)]
    return [node]


def _is_text(node: ast.AST) -> bool:
    return isinstance(node, ast.Constant) and isinstance(node.value, str) and bool(node.value)


def _is_message(node: ast.expr) -> bool:
    """Return whether an expression is literal text of several words."""
    return any(_is_text(part) and " " in ast.literal_eval(part) for part in _list_operands(node))


def _find_conditions(value: Collection[Any], origins: list[Origin]) -> Accident | None:
    """Detect a collection of conditions, or a condition paired with a message."""
    # Return early if possible, because the items of a dict in the state would count as reads.
    harmless = (ast.Attribute, ast.Subscript, ast.Compare, ast.UnaryOp, ast.Constant)
    suspects = [origin for origin in origins if not isinstance(origin.node, harmless)]
    if not isinstance(value, list):
        suspects = [origin for origin in suspects if not isinstance(origin.node, ast.Name)]
    if origins and not suspects:
        return None
    items = value.values() if isinstance(value, dict) else value
    has_condition = any(isinstance(item, bool | because) for item in items)
    has_message = has_condition and any(isinstance(item, str) for item in items)
    where = next((o.where for o in suspects if _collects_conditions(o, origins, value, has_condition)), None)
    if where is None and (origins or not (has_message or (has_condition and isinstance(value, list)))):
        return None
    return Accident(
        f"a {value.__class__.__name__}, which is true whenever it is not empty",
        MESSAGE_REMEDY if has_message else COMBINE_REMEDY,
        where or "",
    )


def _collects_conditions(origin: Origin, origins: list[Origin], value: object, has_condition: bool) -> bool:  # noqa: FBT001
    """Return whether ``origin`` builds ``value`` from conditions. ``has_condition`` is true if it holds a bool."""
    node = origin.node
    while (
        isinstance(node, ast.Call)
        and getattr(node.func, "id", "") in COLLECTION_FUNCTIONS
        and len(node.args) == 1
    ):
        node = node.args[0]
    if isinstance(node, COMPREHENSIONS):
        # `{**part for part in parts}` has only a key.
        element = (node.value or node.key) if isinstance(node, ast.DictComp) else node.elt
        # [n for n in nodes if ...] selects members; it is true if there is one.
        is_filtered = any(generator.ifs for generator in node.generators)
        is_selection = isinstance(element, ast.Constant) or (is_filtered and isinstance(element, ast.Name))
        return _is_condition(element) or _is_message(element) or (has_condition and not is_selection)
    if isinstance(node, ast.Tuple | ast.List | ast.Set) and node.elts:
        if not value or any(_is_none(other.node) for other in origins):  # a helper returns a result or None
            return False
        is_constant = len(origins) == 1 and not (origin.is_variable and isinstance(value, list | set))
        is_starred = any(isinstance(part, ast.Starred) for part in node.elts)
        return has_condition or _is_message(node.elts[-1]) or (is_constant and not is_starred)
    match node:
        case ast.List() if isinstance(value, list):  # filled later, perhaps with messages
            return has_condition or any(isinstance(item, str) and " " in item for item in value)
        case ast.Dict():
            return has_condition
        case ast.Call(func=ast.Name(id="map" | "list" | "set" | "dict") | ast.Attribute(attr="values")):
            return has_condition
    # The state holds no lists, so this one was built from conditions unless it copies a field.
    return has_condition and isinstance(value, list) and not isinstance(node, ast.Attribute | ast.Subscript)


def _is_condition(node: ast.expr) -> bool:
    return isinstance(node, ast.Compare) or (isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not))
