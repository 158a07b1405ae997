"""Records the files on which a check depends, by observing the check's process."""

from __future__ import annotations

import os
import stat
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.native_engine.persistence.cache import hash_file

if TYPE_CHECKING:
    from collections.abc import Iterable

# A path, whether its content was read, and the result of `describe_path`.
Input = tuple[str, bool, str]

# Used for memory limits and output. A run that reaches a limit is never cached.
SYSTEM_PATHS = ("/proc", "/sys", "/dev/fd", "/dev/null")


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


def are_unchanged(inputs: Iterable[Input], folder: Path) -> bool:
    """Return whether the inputs of a check that ran in ``folder`` still match their descriptions."""
    return all(
        not (read and _is_kernel_file(folder / name))
        and describe_path(str(folder / name), with_content=read) == old
        for name, read, old in inputs
    )


def _is_kernel_file(path: Path) -> bool:
    """Return whether ``path`` leads into `SYSTEM_PATHS`, where reading a regular file may never end."""
    return any(map(Path(os.path.realpath(path)).is_relative_to, SYSTEM_PATHS))


class InputRecorder:
    """Observes every path that this process opens, lists or tests for existence, except below ``ignored``.

    An audit hook cannot be removed, so the recorder is meant for a process that runs one check.
    """

    def __init__(self, ignored: Iterable[str]) -> None:
        self._ignored = tuple(f"{folder}/" for folder in (*ignored, *SYSTEM_PATHS))
        self._first_status: dict[tuple[str, bool], tuple[int, ...]] = {}
        self._stat = os.stat
        self._is_recording = True
        sys.addaudithook(self._audit)
        os.stat = self._observe_stat  # stat raises no audit event

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("open", "os.listdir", "os.scandir"):
            # Imports read bytecode caches, which come and go; `finish` adds the source files instead.
            caller = sys._getframe(1).f_code.co_filename  # noqa: SLF001 - documented
            if not caller.startswith("<frozen importlib"):
                self._record(arguments[0], with_content=True)

    def _observe_stat(self, path: Any, **options: Any) -> os.stat_result:
        self._record(path, with_content=False)
        return self._stat(path, **options)

    def _record(self, path: Any, *, with_content: bool) -> None:
        """Remember the status of ``path`` at its first use, so that `finish` can detect later changes."""
        if self._is_recording and not isinstance(path, int):
            name = os.fsdecode(path or ".")
            if "\0" not in name and not f"{name}/".startswith(self._ignored):
                self._first_status.setdefault(
                    (name, with_content), self._read_status(name, with_content=with_content)
                )

    def _read_status(self, name: str, *, with_content: bool) -> tuple[int, ...]:
        """Return the ``stat`` fields that change when the file is replaced or, ``with_content``, modified."""
        try:
            status = self._stat(name)
        except OSError:
            return ()
        identity = (status.st_mode, status.st_dev, status.st_ino)
        return (*identity, status.st_size, status.st_ctime_ns) if with_content else identity

    def finish(self) -> list[Input] | None:
        """Return the inputs, or ``None`` if one changed during the run or cannot be read again, like a pipe."""
        for name, module in list(sys.modules.items()):
            is_in_key = is_shipped_module(name) or name.partition(".")[0] in sys.stdlib_module_names
            if not is_in_key and (file := getattr(module, "__file__", None)):
                self._record(file, with_content=True)
        self._is_recording = False
        inputs = []
        for (name, read), status in self._first_status.items():
            inputs.append((name, read, describe_path(name, with_content=read)))
            is_stream = read and status and stat.S_IFMT(status[0]) not in (stat.S_IFREG, stat.S_IFDIR)
            if is_stream or status != self._read_status(name, with_content=read):
                return None
        return inputs
