"""Finds the line of the user's code that a thread or an exception is at."""

import linecache
import os
import sys
import sysconfig
import threading
import traceback
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

import kazoo

import zabcheck

if TYPE_CHECKING:
    from types import FrameType

_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_LIBRARIES = tuple(f"{Path(str(package.__file__)).parent}{os.sep}" for package in (kazoo, zabcheck))


def locate_caller() -> str:
    """Return the innermost ``file:line`` of the user's code in this thread, or an empty string."""
    return _locate(traceback.walk_stack(sys._getframe()))  # noqa: SLF001


def locate_main_thread() -> str:
    """Return the innermost ``file:line`` of the user's code in the main thread, or an empty string."""
    return _locate(traceback.walk_stack(sys._current_frames()[threading.main_thread().ident or 0]))  # noqa: SLF001


def is_user_file(file: str) -> bool:
    """Return whether a source file belongs to none of the standard library, kazoo and zabcheck."""
    is_standard = file.startswith(_STANDARD_LIBRARY) and "-packages" not in file
    return not (is_standard or file.startswith(("<", *_LIBRARIES)))


def _locate(frames: Iterable[tuple[FrameType, int]]) -> str:
    """Return ``file:line`` of the first frame in the user's code, or an empty string."""
    places = ((frame.f_code.co_filename, line) for frame, line in frames)
    return next((f"{file}:{line}" for file, line in places if is_user_file(file)), "")


def format_error(error: BaseException) -> str:
    """Format an exception with the line of the user's code that raised it."""
    where = _locate(reversed(list(traceback.walk_tb(error.__traceback__))))
    file, _, line = where.rpartition(":")
    text = str(error) or linecache.getline(file, int(line or 0)).strip()
    return type(error).__name__ + f": {text}" * bool(text) + f" ({where})" * bool(where)
