"""Records what a thread stores in variables that other threads can see, so that a counterexample shows a race."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.testing.kazoo.source_lines import is_user_frame, is_user_module

if TYPE_CHECKING:
    from types import FrameType

    from greenlet import greenlet

_MAX_STORES = 3
_MAX_ITEMS = 8
_MAX_TEXT_LENGTH = 40


class StoreRecorder:
    """Compares the variables that a frame can name before and after each of its lines."""

    def __init__(self) -> None:
        # By the owner's id and the name: the latest value of each variable, and the description of its last change.
        self._values: dict[tuple[int, str], str | None] = {}
        self._changes: dict[tuple[int, str], str] = {}
        self._owners: dict[int, object] = {}
        self._lines: dict[FrameType, int] = {}

    @property
    def stores(self) -> list[str]:
        """The first changes, each with its line."""
        return list(self._changes.values())[:_MAX_STORES]

    @contextmanager
    def observe(self, thread: greenlet) -> Iterator[None]:
        """Record the stores of user code during the block, in which a suspended ``thread`` is resumed."""
        previous = sys.gettrace()
        sys.settrace(self._on_event)
        try:
            frame = thread.gr_frame
            while frame is not None:
                frame.f_trace = self._on_event(frame, "call", None)
                # Python does not trace the code of a suspended greenlet until this setting changes.
                frame.f_trace_opcodes = True
                frame.f_trace_opcodes = False
                frame = frame.f_back
            yield
        finally:
            sys.settrace(previous)

    def _on_event(self, frame: FrameType, event: str, _argument: object) -> Any:
        if not is_user_frame(frame) or frame.f_code.co_name == "__init__":
            return None
        known_owners = set(self._owners)
        for owner, label, variables in _iterate_scopes(frame):
            self._owners[id(owner)] = owner
            for name, value in variables.items():
                key, text = (id(owner), name), _format_plain(value)
                is_changed = self._values.get(key) != text and (key in self._values or label)
                if text and is_changed and event != "call" and id(owner) in known_owners:
                    where = f"{Path(frame.f_code.co_filename).name}:{self._lines[frame]}"
                    shortened = text if len(text) <= _MAX_TEXT_LENGTH else f"{text[:_MAX_TEXT_LENGTH]}..."
                    self._changes[key] = f"{label}{name} = {shortened} ({where})"
                self._values[key] = text
        self._lines[frame] = frame.f_lineno
        return self._on_event


def _iterate_scopes(frame: FrameType) -> Iterator[tuple[object, str, dict[str, Any]]]:
    """Yield the globals, closure variables and attributes that a frame can name, as owner, prefix and variables."""
    code, local = frame.f_code, frame.f_locals
    named = {name: frame.f_globals[name] for name in code.co_names if name in frame.f_globals}
    yield frame.f_globals, "", named
    yield frame, "", {name: local[name] for name in (*code.co_freevars, *code.co_cellvars) if name in local}
    for name, value in (named | dict(local)).items():
        kind = type(value)
        if is_user_module(str(kind.__module__)) and kind.__dictoffset__:
            yield value, f"{name}.", dict(object.__getattribute__(value, "__dict__"))


def _format_plain(value: Any, depth: int = 2) -> str | None:
    """Return the text of a small value of built-in types, or ``None`` for any other. This runs no user code."""
    kind = type(value)
    if kind in (list, tuple, set, dict):
        parts = [*value, *value.values()] if kind is dict else value
        is_plain = depth and len(value) <= _MAX_ITEMS and all(_format_plain(x, depth - 1) for x in parts)
        return repr(value) if is_plain else None
    return repr(value) if kind in (type(None), bool, int, float, str, bytes) else None
