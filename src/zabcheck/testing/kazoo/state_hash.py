"""Hashes the object graph of a suspended client, so that replays which reach the same state can be merged.

Merging is sound if the hash covers everything on which the client's future depends. If the graph contains an object
that cannot be inspected, there is no hash, and the state is not merged with any other.
"""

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

# The attributes of a connected KazooClient that change.
MUTABLE_CLIENT_ATTRIBUTES = (
    "_state",
    "state",
    "_child_watchers",
    "_data_watchers",
    "state_listeners",
    "_pending",
    "_session_id",
)


C_FUNCTION_TYPES = (BuiltinFunctionType, METHOD_DESCRIPTOR)
# Py_TPFLAGS_HEAPTYPE, which is set for all classes defined in Python.
HEAP_TYPE_FLAG = 1 << 9


class OpaqueObject(Exception):  # noqa: N818 - not an error: it only disables state merging
    """The object graph contains an object whose contents cannot be inspected."""


def hash_state(*roots: object) -> str | None:
    """Return a digest of ``roots`` and everything reachable from them, or ``None`` if part of that is opaque."""
    if not CAN_READ_FRAMES:
        return None
    serializer = _GraphSerializer()
    try:
        serializer.add(roots)
    except OpaqueObject:
        return None
    return blake2b("\n".join(serializer.lines).encode("utf-8", "surrogatepass"), digest_size=16).hexdigest()


class _GraphSerializer:
    """Serializes an object graph in preorder. Compound objects are numbered, which preserves aliasing and cycles."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._object_ids: dict[int, int] = {}
        # Temporary objects must stay alive while their id() is a key.
        self._keep_alive: list[object] = []

    def add(self, objects: Iterable[Any]) -> None:
        """Append the serialization of each object to ``lines``."""
        for obj in objects:
            kind = type(obj)
            if kind in ATOMIC_TYPES or isinstance(obj, Enum):
                self.lines.append(repr(obj))
            elif isinstance(obj, (type, ModuleType, METHOD_DESCRIPTOR)):
                self.lines.append(f"{getattr(obj, '__module__', '')}.{obj.__name__}")
            elif id(obj) in self._object_ids:
                self.lines.append(f"again {self._object_ids[id(obj)]}")
            else:
                self._object_ids[id(obj)] = len(self._object_ids)
                self._keep_alive.append(obj)
                children = _list_children(obj)
                self.lines.append(f"{kind.__module__}.{kind.__qualname__} of {len(children)}")
                self.add(children)


def _list_children(obj: Any) -> list[Any]:
    """Return the references of ``obj`` on which future behaviour depends; raise `OpaqueObject` if they are hidden."""
    children: list[Any]
    match obj:
        case StateHashable():
            return obj.list_state()
        case KazooClient():
            return [getattr(obj, name) for name in MUTABLE_CLIENT_ATTRIBUTES]
        case KazooRetry():
            return [obj.max_tries, obj.max_tries and obj._attempts, obj.deadline, obj.interrupt]  # noqa: SLF001
        case ConnectionHandler():
            return []
        case greenlet():
            return _list_frame_state(obj.gr_frame)
        case GeneratorType():
            return _list_frame_state(obj.gi_frame)
        case MethodType() | BuiltinFunctionType():
            return [obj.__name__, obj.__self__]
        case FunctionType():
            code = obj.__code__
            place = (obj.__module__, code.co_firstlineno, code.co_qualname)
            return [place, obj.__closure__, obj.__defaults__, vars(obj)]
        case CellType():
            return [obj.cell_contents] if obj != CellType() else []
        case partial():
            return [obj.func, obj.args, obj.keywords]
        case re.Pattern():
            return [obj.pattern, obj.flags]
        case UUID():
            return [obj.int]
        case list() | deque() | tuple():
            children = list(obj)
        case set() | frozenset():
            children = sorted(obj, key=lambda member: getattr(member, "__qualname__", "") or str(member))
        case dict():
            children = [part for item in obj.items() for part in item]
        case BaseException():
            children = list(obj.args)
        case _ if isinstance(obj, ITERATOR_TYPES):
            return list(obj.__reduce__())
        case _ if _is_dict_only(type(obj)):  # type: ignore[arg-type] # a type can be hashed
            children = []
        case _:
            raise OpaqueObject
    return [*children, *(part for item in sorted(getattr(obj, "__dict__", {}).items()) for part in item)]


class _DictOnly:
    """A class whose instances have only a ``__dict__``: the reference for instance sizes."""


@cache
def _is_dict_only(kind: type) -> bool:
    """Return whether instances keep all their data in ``__dict__``, without slots or C fields."""
    slots = any(vars(base).get("__slots__") for base in kind.__mro__)
    return not slots and kind.__basicsize__ <= _DictOnly.__basicsize__


def _list_frame_state(frame: FrameType | None) -> list[Any]:
    """Return the position, value stack and live variables of a suspended frame and of each of its callers."""
    state: list[Any] = []
    while frame is not None:
        offset, stack = read_value_stack(frame)
        if state and any(
            isinstance(value, C_FUNCTION_TYPES)
            or (isinstance(value, type) and not value.__flags__ & HEAP_TYPE_FLAG)
            for value in stack
        ):
            raise OpaqueObject  # a C caller, such as sorted(), hides its progress
        live = compute_live_variables(frame.f_code)[offset]
        state += [frame.f_code.co_qualname, frame.f_code.co_firstlineno, offset, stack]
        state += [part for item in frame.f_locals.items() if item[0] in live for part in item]
        frame = frame.f_back
    return state
