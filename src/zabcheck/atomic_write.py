"""Atomic file replacement, shared by reports, checkpoints and the cache.

A writer holds an exclusive `flock` on its temporary file. The kernel releases the lock when the writer dies, so a
temporary file without a lock is an orphan.
"""

import fcntl
import os
import re
import stat
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.durable_sync import sync_durably

if TYPE_CHECKING:
    import io

_MAX_PREFIX_LENGTH = 60  # at 4 bytes per character, keeps temporary names within NAME_MAX


@contextmanager
def open_replacement(target: Path) -> Iterator[io.BufferedRandom]:
    """Yield a temporary file with mode 0600 that is fsynced and renamed to ``target`` when the block exits.

    If the block raises, ``target`` is unchanged and the temporary file is removed. The directory is not fsynced, so
    after a power failure ``target`` has either the old or the new content.
    """
    remove_orphans(target)
    descriptor, temporary = create_temporary_file(target)
    try:
        with os.fdopen(descriptor, "w+b") as file:
            yield file
            file.flush()
            sync_durably(file.fileno())
            temporary.replace(target)  # before closing the file releases the lock
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise


def create_temporary_file(target: Path) -> tuple[int, Path]:
    """Create and lock a hidden file in the directory of ``target``, and return its descriptor and path."""
    prefix = f".{target.name[:_MAX_PREFIX_LENGTH]}."
    while True:
        descriptor, name = tempfile.mkstemp(prefix=prefix, suffix=".tmp", dir=target.parent)
        with suppress(OSError):  # on a file system without locks, `remove_orphans` removes nothing
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        if os.path.lexists(name):
            return descriptor, Path(name)
        os.close(descriptor)  # another process removed the file before it was locked


def remove_orphans(target: Path, suffix_pattern: str = "") -> None:
    """Remove the temporary files that killed writers of ``target`` left behind. Errors are ignored.

    ``suffix_pattern`` is a regular expression that extends the name of ``target`` to those of related files.
    """
    name = re.escape(target.name[:_MAX_PREFIX_LENGTH])
    pattern = re.compile(rf"\.{name}(?:{suffix_pattern})?\.[a-z0-9_]{{8}}\.tmp")
    with suppress(OSError):
        for orphan in filter(pattern.fullmatch, os.listdir(target.parent)):  # noqa: PTH208 - builds no Path per entry
            with suppress(OSError):
                _remove_if_unlocked(target.parent / orphan)


def _remove_if_unlocked(path: Path) -> None:
    if not stat.S_ISREG(path.lstat().st_mode):
        return
    descriptor = os.open(path, os.O_WRONLY | os.O_NOFOLLOW)  # NFS needs write access for an exclusive lock
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        path.unlink()
    finally:
        os.close(descriptor)
