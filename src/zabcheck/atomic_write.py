"""Atomic file replacement, shared by reports, checkpoints and the cache."""

from __future__ import annotations

import os
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import io
    from collections.abc import Iterator

_MAX_PREFIX_LENGTH = 60  # at 4 bytes per character, keeps temporary names within NAME_MAX


@contextmanager
def open_replacement(target: Path) -> Iterator[io.BufferedRandom]:
    """Yield a temporary file with mode 0600 that is fsynced and renamed to ``target`` when the block exits.

    If the block raises, ``target`` is unchanged and the temporary file is removed. The directory is not fsynced, so
    after a power failure ``target`` has either the old or the new content.
    """
    descriptor, temporary = create_temporary_file(target)
    try:
        with os.fdopen(descriptor, "w+b") as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(target)
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise


def create_temporary_file(target: Path) -> tuple[int, Path]:
    """Create a hidden file in the directory of ``target``, and return its descriptor and path."""
    prefix = f".{target.name[:_MAX_PREFIX_LENGTH]}."
    descriptor, name = tempfile.mkstemp(prefix=prefix, suffix=".tmp", dir=target.parent)
    return descriptor, Path(name)
