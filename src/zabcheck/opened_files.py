"""Observes the files that this process opens and the directories that it lists."""

import os
import stat
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.native_engine.persistence.cache import hash_file

if TYPE_CHECKING:
    from types import FrameType


class Access(NamedTuple):
    """The opening of a file, or the listing of a directory. ``path`` is spelled as by the caller."""

    path: str
    is_read_only: bool
    caller: FrameType

    @property
    def is_import(self) -> bool:
        return self.caller.f_code.co_filename.startswith("<frozen importlib")

    @property
    def is_model_input(self) -> bool:
        """Whether code other than zabcheck's reads the path. Bytecode and the import path change without an edit."""
        is_bytecode = "__pycache__" in Path(self.path).parts  # pytest's import hook reads it too
        if not self.is_read_only or is_bytecode or (self.is_import and not self.path.endswith(".py")):
            return False
        nearest = next(self.iter_calling_modules(), None)
        return nearest is not None and not is_shipped_module(nearest)

    def iter_calling_modules(self) -> Iterator[str]:
        """Yield the names of the modules on the stack, the innermost first, except those of the standard library."""
        for frame, _ in traceback.walk_stack(self.caller):
            name = frame.f_globals.get("__name__", "")
            if name.partition(".")[0] not in sys.stdlib_module_names:
                yield name


_listeners: list[Callable[[Access], None]] = []


@contextmanager
def observe_accesses(listener: Callable[[Access], None]) -> Iterator[None]:
    """Pass each access of any thread to ``listener`` while the block runs."""
    _install_audit_hook()
    _listeners.append(listener)
    try:
        yield
    finally:
        _listeners.remove(listener)


@cache  # a hook cannot be removed
def _install_audit_hook() -> None:
    sys.addaudithook(_audit)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in {"open", "os.listdir", "os.scandir"} and _listeners and not isinstance(arguments[0], int):
        is_read_only = event != "open" or arguments[2] & os.O_ACCMODE == os.O_RDONLY
        access = Access(os.fsdecode(arguments[0] or "."), is_read_only, sys._getframe(1))  # noqa: SLF001 - documented
        for listener in tuple(_listeners):
            listener(access)


def describe_path(name: str, *, with_content: bool) -> str:
    """Describe a path's link target and file type, and optionally its content or directory listing."""
    path = Path(name)
    try:
        mode = path.stat().st_mode
        parts: list[object] = [stat.S_IFMT(mode), path.is_symlink() and os.path.realpath(path)]
        if with_content and stat.S_ISDIR(mode):
            parts += sorted(child.name for child in path.iterdir())
        elif with_content and stat.S_ISREG(mode):
            parts.append(hash_file(path))
    except OSError as error:
        return f"errno {error.errno}"
    return ascii(parts)
