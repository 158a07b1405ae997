"""Output files that are replaced atomically and never left partially written."""

import errno
import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, cast

from zabcheck.atomic_write import create_temporary_file, open_replacement

# These may be redirected to a log, so they are appended to and never truncated.
STANDARD_STREAMS = ("-", "/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2")

# Permissions of the files that `OutputFile.remove` deleted. A replacement file inherits them.
_REMOVED_FILE_MODES: dict[Path, int] = {}


class OutputFile:
    """The destination of a report: a regular file, a device, or ``-`` for standard output.

    A regular file is written to a temporary file, fsynced and renamed. Readers see either the old or the new content,
    and a full disk preserves the old content.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.is_standard_output = name in ("-", "/dev/stdout")
        self.is_standard_stream = name in STANDARD_STREAMS

    def check_writable(self) -> None:
        """Raise the `OSError` that `write` would raise, as far as it can be predicted."""
        if self.is_standard_output:
            return
        target = self._resolve_target()
        if _is_special_file(target):
            if not os.access(target, os.W_OK):
                raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), self.name)
            return
        with suppress(FileNotFoundError):
            os.close(os.open(target, os.O_WRONLY))
        descriptor, temporary = create_temporary_file(target)
        temporary.unlink()
        os.close(descriptor)

    def remove(self) -> None:
        """Delete the file if it is a writable regular file, remembering its permissions. Errors are ignored."""
        with suppress(OSError):
            target = self._resolve_target()
            if not (self.is_standard_output or _is_special_file(target)) and os.access(target, os.W_OK):
                _REMOVED_FILE_MODES[target] = _choose_file_mode(target)
                target.unlink()

    @property
    def is_missing(self) -> bool:
        """Whether the destination is a path that does not exist."""
        return not self.is_standard_output and not self._resolve_target().exists()

    def write(self, data: bytes) -> None:
        """Replace the destination's content with ``data``, atomically if it is a regular file."""
        with self.open() as stream:
            stream.write(data)

    @contextmanager
    def open(self) -> Iterator[BinaryIO]:
        """Yield a stream to write to. A regular file is replaced only if the block exits without an exception."""
        if self.is_standard_output:
            if sys.stdout is None:
                raise OSError(errno.EBADF, os.strerror(errno.EBADF), self.name)
            sys.stdout.flush()
            yield sys.stdout.buffer
            sys.stdout.flush()
            return
        target = self._resolve_target()
        if _is_special_file(target):
            with target.open("ab" if self.is_standard_stream else "wb", buffering=0) as device:
                yield cast("BinaryIO", device)
            return
        with open_replacement(target) as file:
            yield file
            os.fchmod(file.fileno(), _choose_file_mode(target))

    def _resolve_target(self) -> Path:
        """Return the path to write, following symbolic links except under /dev and /proc. Reject directories."""
        path = Path(self.name)
        target = path if path.parts[:2] in (("/", "dev"), ("/", "proc")) else Path(os.path.realpath(path))
        if target.is_dir() or not self.name:
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), self.name)
        return target


def _is_special_file(target: Path) -> bool:
    """Return whether ``target`` must be written in place, like a device, pipe or socket."""
    try:
        return target.parts[:2] in (("/", "dev"), ("/", "proc")) or not stat.S_ISREG(target.stat().st_mode)
    except FileNotFoundError:
        return False


def _choose_file_mode(target: Path) -> int:
    """Return the permissions of the existing or previously removed file, or else the umask's default."""
    try:
        return stat.S_IMODE(target.stat().st_mode)
    except FileNotFoundError:
        if target in _REMOVED_FILE_MODES:
            return _REMOVED_FILE_MODES[target]
        mask = os.umask(0o022)
        os.umask(mask)
        return 0o666 & ~mask
