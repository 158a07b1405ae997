"""The threads of a client as a value: two clients with the same picture go on alike, whatever had led them there."""

from __future__ import annotations

import re
from collections import deque
from enum import Enum
from functools import cache, partial
from hashlib import blake2b
from types import BuiltinFunctionType, CellType, FunctionType, GeneratorType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any
from uuid import UUID

from greenlet import greenlet
from kazoo.client import KazooClient
from kazoo.protocol.connection import ConnectionHandler
from kazoo.retry import KazooRetry

from zabcheck.checker import Id
from zabcheck.checker.dsl.live_variables import compute_live_variables
from zabcheck.testing.kazoo.frame_stack import CAN_READ_FRAMES, read_value_stack
from zabcheck.testing.kazoo.scheduler import StateHashable

if TYPE_CHECKING:
    from collections.abc import Iterable
    from types import FrameType

ATOMIC_TYPES = frozenset({type(None), bool, int, float, str, bytes, Id})
METHOD_DESCRIPTOR = type(str.join)
ITERATOR_TYPES = tuple(type(iter(kind())) for kind in (tuple, list, str, bytes, dict, set))

MUTABLE_CLIENT_ATTRIBUTES = (
    "_state",
    "state",
    "_child_watchers",
    "_data_watchers",
    "state_listeners",
    "_pending",
    "_session_id",
)
"""The attributes of a connected `KazooClient` that change."""


C_FUNCTION_TYPES = (BuiltinFunctionType, METHOD_DESCRIPTOR)
HEAP_TYPE_FLAG = 1 << 9
"""``Py_TPFLAGS_HEAPTYPE``: of a class that was not written in C."""


class Unseen(Exception):  # noqa: N818 - not an error: without a picture there are more states
    """There is something whose parts cannot be looked at."""


def hash_state(*things: object) -> str | None:
    """A digest of ``things`` and all that they lead to; ``None`` where some of it cannot be looked at."""
    if not CAN_READ_FRAMES:
        return None
    drawn = _GraphSerializer()
    try:
        drawn.add(things)
    except Unseen:
        return None
    return blake2b("\n".join(drawn.lines).encode("utf-8", "surrogatepass"), digest_size=16).hexdigest()


class _GraphSerializer:
    """Objects by what they are made of; each that can change has a number, so that sharing is seen."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._object_ids: dict[int, int] = {}
        self._keep_alive: list[object] = []
        """objects that were made for the picture, alive as long as their identity counts"""

    def add(self, things: Iterable[Any]) -> None:
        """Draw each of ``things``."""
        for thing in things:
            kind = type(thing)
            if kind in ATOMIC_TYPES or isinstance(thing, Enum):
                self.lines.append(repr(thing))
            elif isinstance(thing, (type, ModuleType, METHOD_DESCRIPTOR)):
                self.lines.append(f"{getattr(thing, '__module__', '')}.{thing.__name__}")
            elif id(thing) in self._object_ids:
                self.lines.append(f"again {self._object_ids[id(thing)]}")
            else:
                self._object_ids[id(thing)] = len(self._object_ids)
                self._keep_alive.append(thing)
                parts = _list_children(thing)
                self.lines.append(f"{kind.__module__}.{kind.__qualname__} of {len(parts)}")
                self.add(parts)


def _list_children(thing: Any) -> list[Any]:
    """The part of an object that its future depends on."""
    parts: list[Any]
    match thing:
        case StateHashable():
            return thing.list_state()
        case KazooClient():
            return [getattr(thing, name) for name in MUTABLE_CLIENT_ATTRIBUTES]
        case KazooRetry():
            return [thing.max_tries, thing.max_tries and thing._attempts, thing.deadline, thing.interrupt]  # noqa: SLF001
        case ConnectionHandler():
            return []
        case greenlet():
            return _list_frame_state(thing.gr_frame)
        case GeneratorType():
            return _list_frame_state(thing.gi_frame)
        case MethodType() | BuiltinFunctionType():
            return [thing.__name__, thing.__self__]
        case FunctionType():
            code = thing.__code__
            place = (thing.__module__, code.co_firstlineno, code.co_qualname)
            return [place, thing.__closure__, thing.__defaults__, vars(thing)]
        case CellType():
            return [thing.cell_contents] if thing != CellType() else []
        case partial():
            return [thing.func, thing.args, thing.keywords]
        case re.Pattern():
            return [thing.pattern, thing.flags]
        case UUID():
            return [thing.int]
        case list() | deque() | tuple():
            parts = list(thing)
        case set() | frozenset():
            parts = sorted(thing, key=lambda one: getattr(one, "__qualname__", "") or str(one))
        case dict():
            parts = [part for item in thing.items() for part in item]
        case BaseException():
            parts = list(thing.args)
        case _ if isinstance(thing, ITERATOR_TYPES):
            return list(thing.__reduce__())
        case _ if _is_dict_only(type(thing)):  # type: ignore[arg-type] # a type can be hashed
            parts = []
        case _:
            raise Unseen
    return [*parts, *(part for item in sorted(getattr(thing, "__dict__", {}).items()) for part in item)]


class _DictOnly:
    """A class whose instances are nothing but their attributes."""


@cache
def _is_dict_only(kind: type) -> bool:
    """True if all that an instance holds is in its ``__dict__``: neither slots nor fields of C."""
    slots = any(vars(base).get("__slots__") for base in kind.__mro__)
    return not slots and kind.__basicsize__ <= _DictOnly.__basicsize__


def _list_frame_state(frame: FrameType | None) -> list[Any]:
    """The variables and expressions with which a waiting function and its callers go on."""
    found: list[Any] = []
    while frame is not None:
        at, stack = read_value_stack(frame)
        if found and any(
            isinstance(one, C_FUNCTION_TYPES)
            or (isinstance(one, type) and not one.__flags__ & HEAP_TYPE_FLAG)
            for one in stack
        ):
            raise Unseen  # such as `sorted`, which keeps to itself how far it is
        live = compute_live_variables(frame.f_code)[at]
        found += [frame.f_code.co_qualname, frame.f_code.co_firstlineno, at, stack]
        found += [part for item in frame.f_locals.items() if item[0] in live for part in item]
        frame = frame.f_back
    return found
