"""Files that reports are written to: found unwritable before the long run, and never left half-written."""

from __future__ import annotations

import errno
import os
import stat
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, cast

if TYPE_CHECKING:
    from collections.abc import Iterator


STANDARD_STREAMS = ("-", "/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2")
"""These may be redirected to a log, so they are appended to and never truncated."""

_REMOVED_FILE_MODES: dict[Path, int] = {}
"""Permissions of the files that `Destination.remove` removed, which new ones in their place get."""


class OutputFile:
    """The destination of a report: a file, a device, or (``-``) standard output.

    A file is replaced at once by a complete new one, so that readers see the old content or the new, and a
    full disk leaves the old.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.is_standard_output = name in ("-", "/dev/stdout")

    def check_writable(self) -> None:
        """Raise the `OSError` that writing would raise, as far as it can be known now."""
        if self.is_standard_output:
            return
        target = self._resolve_target()
        if _is_special_file(target):
            if not os.access(target, os.W_OK):
                raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), self.name)
            return
        with suppress(FileNotFoundError):
            os.close(os.open(target, os.O_WRONLY))
        descriptor, temporary = _create_temporary_file(target)
        os.close(descriptor)
        temporary.unlink()

    def remove(self) -> None:
        """Remove the file, if there is one that could be replaced."""
        with suppress(OSError):
            target = self._resolve_target()
            if not (self.is_standard_output or _is_special_file(target)) and os.access(target, os.W_OK):
                _REMOVED_FILE_MODES[target] = _choose_file_mode(target)
                target.unlink()

    @property
    def is_missing(self) -> bool:
        """True if this is a file that is not there."""
        return not self.is_standard_output and not self._resolve_target().exists()

    def write(self, data: bytes) -> None:
        """Write ``data``, all of it or nothing."""
        with self.open() as stream:
            stream.write(data)

    @contextmanager
    def open(self) -> Iterator[BinaryIO]:
        """A stream to write to, piece by piece; the file is there only when all of it is."""
        if self.is_standard_output:
            sys.stdout.flush()
            yield sys.stdout.buffer
            sys.stdout.flush()
            return
        target = self._resolve_target()
        if _is_special_file(target):
            with target.open("ab" if self.name in STANDARD_STREAMS else "wb", buffering=0) as device:
                yield cast("BinaryIO", device)
            return
        descriptor, temporary = _create_temporary_file(target)
        try:
            with os.fdopen(descriptor, "wb") as file:
                yield file
                file.flush()
                os.fchmod(file.fileno(), _choose_file_mode(target))
                os.fsync(file.fileno())
            temporary.replace(target)
        except BaseException:
            temporary.unlink(missing_ok=True)
            raise

    def _resolve_target(self) -> Path:
        """The file itself, where the name is a symbolic link."""
        path = Path(self.name)
        target = path if path.parts[:2] in (("/", "dev"), ("/", "proc")) else Path(os.path.realpath(path))
        if target.is_dir() or not self.name:
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), self.name)
        return target


def _is_special_file(target: Path) -> bool:
    """True if no file can take the place of ``target``, as of a device, a pipe or a socket."""
    try:
        return target.parts[:2] in (("/", "dev"), ("/", "proc")) or not stat.S_ISREG(target.stat().st_mode)
    except FileNotFoundError:
        return False


def _create_temporary_file(target: Path) -> tuple[int, Path]:
    descriptor, name = tempfile.mkstemp(prefix=f".{target.name[:60]}.", suffix=".tmp", dir=target.parent)
    return descriptor, Path(name)


def _choose_file_mode(target: Path) -> int:
    """The permissions of the file that is there, or those that a new one would get."""
    try:
        return stat.S_IMODE(target.stat().st_mode)
    except FileNotFoundError:
        if target in _REMOVED_FILE_MODES:
            return _REMOVED_FILE_MODES[target]
        mask = os.umask(0o022)
        os.umask(mask)
        return 0o666 & ~mask
