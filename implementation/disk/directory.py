"""Directory operations: fsync, atomic file replacement and locking."""

import fcntl
import os
from typing import TYPE_CHECKING

from zabcheck.durable_sync import sync_durably
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from pathlib import Path


def fsync_directory(directory: Path) -> None:
    """Fsync a directory, so that files created, renamed or deleted in it stay so after a power failure."""
    fd = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        sync_durably(fd)
    finally:
        os.close(fd)


def fsync_existing(directory: Path) -> None:
    """Fsync the files in ``directory``, their names, and the name of each directory that leads to it."""
    try:
        for path in sorted(directory.iterdir()):
            if path.is_file() and os.access(path, os.R_OK):
                with path.open("rb") as file:
                    sync_durably(file.fileno())
        fsync_directory(directory)
        for parent in directory.parents:
            if os.access(parent, os.R_OK | os.W_OK):  # otherwise no server has created anything in it
                fsync_directory(parent)
    except OSError as error:
        raise ServerError(f"cannot sync {directory}: {error.strerror}") from error


def replace_file(path: Path, content: bytes) -> None:
    """Replace a file atomically and durably (``AtomicFileOutputStream``)."""
    temporary = path.with_name(f"{path.name}.tmp")
    with temporary.open("wb") as file:
        file.write(content)
        file.flush()
        # The contents must be durable before the rename, or a crash could leave an empty file under the final name.
        sync_durably(file.fileno())
    temporary.replace(path)
    fsync_directory(path.parent)


def lock_directory(directory: Path) -> int:
    """Create ``directory`` if needed and lock it exclusively; return the descriptor that holds the lock.

    The lock is advisory and lasts until the descriptor is closed. Apache ZooKeeper takes no such lock, so two of
    its servers that share a directory corrupt each other's files.
    """
    try:
        directory.mkdir(parents=True, exist_ok=True)
        fd = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    except OSError as error:
        raise ServerError(f"cannot use {directory}: {error.strerror}") from error
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        os.close(fd)
        raise ServerError(
            f"{directory} is locked by another server", hint="stop that server, or use another directory"
        ) from error
    return fd
