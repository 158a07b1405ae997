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
from zabcheck.checker.dsl.live_variables import live_variables
from zabcheck.testing.kazoo.frame_stack import KNOWN, unfinished
from zabcheck.testing.kazoo.scheduler import Pictured

if TYPE_CHECKING:
    from collections.abc import Iterable
    from types import FrameType

ATOMS = frozenset({type(None), bool, int, float, str, bytes, Id})
METHOD = type(str.join)
ITERATORS = tuple(type(iter(kind())) for kind in (tuple, list, str, bytes, dict, set))

CHANGING = (
    "_state",
    "state",
    "_child_watchers",
    "_data_watchers",
    "state_listeners",
    "_pending",
    "_session_id",
)
"""The attributes of a connected `KazooClient` that change."""


WRITTEN_IN_C = (BuiltinFunctionType, METHOD)
HEAP = 1 << 9
"""``Py_TPFLAGS_HEAPTYPE``: of a class that was not written in C."""


class Unseen(Exception):  # noqa: N818 - not an error: without a picture there are more states
    """There is something whose parts cannot be looked at."""


def picture(*things: object) -> str | None:
    """A digest of ``things`` and all that they lead to; ``None`` where some of it cannot be looked at."""
    if not KNOWN:
        return None
    drawn = _Picture()
    try:
        drawn.add(things)
    except Unseen:
        return None
    return blake2b("\n".join(drawn.lines).encode("utf-8", "surrogatepass"), digest_size=16).hexdigest()


class _Picture:
    """Objects by what they are made of; each that can change has a number, so that sharing is seen."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._numbers: dict[int, int] = {}
        self._kept: list[object] = []
        """objects that were made for the picture, alive as long as their identity counts"""

    def add(self, things: Iterable[Any]) -> None:
        """Draw each of ``things``."""
        for thing in things:
            kind = type(thing)
            if kind in ATOMS or isinstance(thing, Enum):
                self.lines.append(repr(thing))
            elif isinstance(thing, (type, ModuleType, METHOD)):
                self.lines.append(f"{getattr(thing, '__module__', '')}.{thing.__name__}")
            elif id(thing) in self._numbers:
                self.lines.append(f"again {self._numbers[id(thing)]}")
            else:
                self._numbers[id(thing)] = len(self._numbers)
                self._kept.append(thing)
                parts = _parts(thing)
                self.lines.append(f"{kind.__module__}.{kind.__qualname__} of {len(parts)}")
                self.add(parts)


def _parts(thing: Any) -> list[Any]:
    """The part of an object that its future depends on."""
    parts: list[Any]
    match thing:
        case Pictured():
            return thing.ahead()
        case KazooClient():
            return [getattr(thing, name) for name in CHANGING]
        case KazooRetry():
            return [thing.max_tries, thing.max_tries and thing._attempts, thing.deadline, thing.interrupt]  # noqa: SLF001
        case ConnectionHandler():
            return []
        case greenlet():
            return _frames(thing.gr_frame)
        case GeneratorType():
            return _frames(thing.gi_frame)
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
        case _ if isinstance(thing, ITERATORS):
            return list(thing.__reduce__())
        case _ if _is_plain(type(thing)):  # type: ignore[arg-type] # a type can be hashed
            parts = []
        case _:
            raise Unseen
    return [*parts, *(part for item in sorted(getattr(thing, "__dict__", {}).items()) for part in item)]


class _Plain:
    """A class whose instances are nothing but their attributes."""


@cache
def _is_plain(kind: type) -> bool:
    """True if all that an instance holds is in its ``__dict__``: neither slots nor fields of C."""
    slots = any(vars(base).get("__slots__") for base in kind.__mro__)
    return not slots and kind.__basicsize__ <= _Plain.__basicsize__


def _frames(frame: FrameType | None) -> list[Any]:
    """The variables and expressions with which a waiting function and its callers go on."""
    found: list[Any] = []
    while frame is not None:
        at, stack = unfinished(frame)
        if found and any(
            isinstance(one, WRITTEN_IN_C) or (isinstance(one, type) and not one.__flags__ & HEAP)
            for one in stack
        ):
            raise Unseen  # such as `sorted`, which keeps to itself how far it is
        live = live_variables(frame.f_code)[at]
        found += [frame.f_code.co_qualname, frame.f_code.co_firstlineno, at, stack]
        found += [part for item in frame.f_locals.items() if item[0] in live for part in item]
        frame = frame.f_back
    return found
