"""Attributes requests and errors to lines of the user's code."""

import sys
from collections.abc import Iterable, Iterator
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from types import FrameType

# Frames in these packages are skipped when an error is attributed to a source line.
LIBRARY_PACKAGES = {"zabcheck", "loguru", *sys.stdlib_module_names}


def locate_user_call(frame: FrameType | None) -> tuple[str, str]:
    """Return ``file:line`` of the innermost frame in user code, and the name of the kazoo function that it calls.

    If the stack has no user code, return the innermost frame in kazoo.
    """
    where = called = ""
    while frame is not None:
        module = frame.f_globals.get("__name__", "").partition(".")[0]
        if module not in LIBRARY_PACKAGES:
            where = where or f"{frame.f_code.co_filename}:{frame.f_lineno}"
            if module != "kazoo":
                return f"{frame.f_code.co_filename}:{frame.f_lineno}", called
            called = frame.f_code.co_qualname
        frame = frame.f_back
    return where, called


def locate_user_line(frame: FrameType | None) -> str:
    """Return ``file:line`` of the innermost frame in user code."""
    return locate_user_call(frame)[0]


def is_user_frame(frame: FrameType) -> bool:
    """Return whether a frame runs code other than that of kazoo, zabcheck and the standard library."""
    return is_user_module(frame.f_globals.get("__name__", ""))


@cache
def is_user_module(name: str) -> bool:
    """Return whether a module is other than those of kazoo, zabcheck and the standard library."""
    package = name.partition(".")[0]
    return package != "kazoo" and package not in LIBRARY_PACKAGES


def is_installed(file: str) -> bool:
    """Return whether a file belongs to an installed package."""
    return "site-packages" in file or "dist-packages" in file


def select_own_line(lines: Iterable[tuple[FrameType, int]]) -> str:
    """Return ``file:line`` of the first frame in user code, preferring code that is not an installed package."""
    installed = ""
    for frame, number in lines:
        if is_user_frame(frame):
            where = f"{frame.f_code.co_filename}:{number}"
            if not is_installed(where):
                return where
            installed = installed or where
    return installed


def locate_own_line(frame: FrameType | None) -> str:
    """Return `select_own_line` for a stack, from the innermost frame; empty if the stack has no user code."""
    return select_own_line(_iterate_user_lines(frame))


def _iterate_user_lines(frame: FrameType | None) -> Iterator[tuple[FrameType, int]]:
    while frame is not None:
        if is_user_frame(frame):  # f_lineno is expensive
            yield frame, frame.f_lineno
        frame = frame.f_back


def is_called_from(frame: FrameType | None, *qualified_names: str) -> bool:
    """Return whether one of the named library functions is on the stack, with no user code above it."""
    while frame is not None and not is_user_frame(frame):
        if frame.f_code.co_qualname in qualified_names:
            return True
        frame = frame.f_back
    return False
