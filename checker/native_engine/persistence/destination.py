"""Prepares the locations of checkpoints before a search starts."""

import errno
import os
from typing import TYPE_CHECKING

from zabcheck.atomic_write import create_temporary_file, remove_orphans
from zabcheck.checker.errors import CheckpointError

if TYPE_CHECKING:
    from pathlib import Path

# The suffix ``.STAMP.rankN`` of an MPI rank's file. A temporary file's name can hold only a prefix of it.
RANK_SUFFIX_PATTERN = r"\.[0-9a-f]{0,8}(?:\.[rank]{0,4}\d*)?"


def require_writable(path: Path) -> None:
    """Raise `CheckpointError` now if it is already clear that the checkpoint cannot be written later."""
    try:
        if path.is_dir():
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        descriptor, temporary = create_temporary_file(path)
        temporary.unlink()
        os.close(descriptor)
    except OSError as error:
        raise CheckpointError(f"cannot write the checkpoint {path}: {error.strerror}") from error


def remove_partial_checkpoints(*paths: Path | None) -> None:
    """Remove the temporary files of searches that were killed while they wrote one of these checkpoints."""
    for path in filter(None, paths):
        remove_orphans(path, RANK_SUFFIX_PATTERN)
