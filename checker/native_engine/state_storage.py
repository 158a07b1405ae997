"""Memory for the packed states of the liveness graph, which large graphs keep in a temporary file."""

import math
import mmap
import os
import tempfile
from contextlib import suppress

# States that take more bytes than this, or more than this share of the memory limit, go into a file.
MAX_RESIDENT_BYTES, MAX_RESIDENT_SHARE = 256 << 20, 1 / 8


class StateStorage:
    """A buffer for the core. The buffer is in memory if it is small or read at random, or if no file can be made."""

    def __init__(self, memory_limit: int, *, is_read_at_random: bool) -> None:
        limit = min(MAX_RESIDENT_BYTES, memory_limit * MAX_RESIDENT_SHARE)
        self._max_resident_bytes = math.inf if is_read_at_random else limit
        self._file_mapping: mmap.mmap | None = None
        # The bytes that count towards the memory limit.
        self.resident_bytes = 0

    def allocate(self, size: int) -> mmap.mmap:
        """Return a buffer of ``size`` bytes. Its pages stay uncommitted until they are written."""
        # Blocks must be reserved first: a write to a mapping of a sparse file kills the process if the disk is full.
        if size > self._max_resident_bytes and hasattr(os, "posix_fallocate"):
            with suppress(OSError), tempfile.TemporaryFile() as file:
                os.posix_fallocate(file.fileno(), 0, size)
                self._file_mapping = mmap.mmap(file.fileno(), size)
                return self._file_mapping
        self.resident_bytes = size
        try:
            return mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE)
        except OSError:
            raise MemoryError from None

    def release_pages(self) -> None:
        """Unmap the pages of the file, which keeps their contents. The next access maps a page again."""
        if self._file_mapping is not None:
            self._file_mapping.madvise(mmap.MADV_DONTNEED)
