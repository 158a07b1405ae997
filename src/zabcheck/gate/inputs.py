"""Records the files on which a check depends, by observing the check's process."""

import os
import stat
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.opened_files import describe_path, observe_accesses

if TYPE_CHECKING:
    from zabcheck.opened_files import Access

# A path, whether its content was read, and the result of `describe_path`.
Input = tuple[str, bool, str]

# Used for memory limits and output. A run that reaches a limit is never cached.
SYSTEM_PATHS = ("/proc", "/sys", "/dev/fd", "/dev/null")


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
    """Records every path that this process opens, lists or tests for existence, except below ``ignored``."""

    def __init__(self, ignored: Iterable[str]) -> None:
        self._ignored = tuple(f"{folder}/" for folder in (*ignored, *SYSTEM_PATHS))
        self._first_status: dict[tuple[str, bool], tuple[int, ...]] = {}
        self._stat = os.stat

    @contextmanager
    def record(self) -> Iterator[None]:
        os.stat = self._observe_stat  # stat raises no audit event
        try:
            with observe_accesses(self._observe_access):
                yield
        finally:
            os.stat = self._stat

    def _observe_access(self, access: Access) -> None:
        # Imports read bytecode caches, which come and go; `finish` adds the source files instead.
        if not access.is_import:
            self._record(access.path, with_content=True)

    def _observe_stat(self, path: Any, **options: Any) -> os.stat_result:
        self._record(path, with_content=False)
        return self._stat(path, **options)

    def _record(self, path: Any, *, with_content: bool) -> None:
        """Remember the status of ``path`` at its first use, so that `finish` can detect later changes."""
        if not isinstance(path, int):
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
        inputs = []
        for (name, read), status in self._first_status.items():
            inputs.append((name, read, describe_path(name, with_content=read)))
            is_stream = read and status and stat.S_IFMT(status[0]) not in (stat.S_IFREG, stat.S_IFDIR)
            if is_stream or status != self._read_status(name, with_content=read):
                return None
        return inputs
