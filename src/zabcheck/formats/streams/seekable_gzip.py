"""A gzip reader with random access.

The standard `gzip` module seeks backwards by decompressing from the start, which dominates the time to read an
archive with many members. This reader saves the decompressor's state at checkpoints, as zlib's ``zran`` example
does, and resumes from the last checkpoint before the target.
"""

import io
import os
import zlib
from dataclasses import dataclass, field
from typing import Any, BinaryIO

from zabcheck.formats.errors import UnreadableError
from zabcheck.input_limits import DECOMPRESSED_SIZE

# Compressed bytes read at a time. A checkpoint retains the unconsumed part of a chunk.
CHUNK_SIZE = 2**15

# The CRC-32 and the length that end a gzip member, in bytes.
TRAILER_SIZE = 8

# Each checkpoint takes about 80 KiB.
MAX_CHECKPOINTS = 128


# (uncompressed offset, compressed offset, unconsumed input, decompressor)
Checkpoint = tuple[int, int, bytes, Any]


def describe_excess_expansion(limit: int) -> str:
    """Return the error message for a file that expands to more than ``limit`` bytes."""
    excess = DECOMPRESSED_SIZE._replace(maximum=limit).describe_excess("the file")
    return f"{excess}; if you trust the file, unpack it manually"


@dataclass
class GzipIndex:
    """The decompression checkpoints of one gzip file, shared by all of its readers."""

    # Minimum number of uncompressed bytes between checkpoints.
    spacing: int = 2**22
    # In ascending order.
    checkpoints: list[Checkpoint] = field(default_factory=list)
    # The target of the latest seek. With it, opening the members of an archive in order takes linear time.
    latest: Checkpoint = (0, 0, b"", None)

    def maybe_add_checkpoint(self, reader: SeekableGzipReader) -> None:
        """Add a checkpoint at the reader's position if it is at least ``spacing`` past the last one.

        Beyond `MAX_CHECKPOINTS`, every other checkpoint is dropped and the spacing doubles.
        """
        if reader.position >= (self.checkpoints[-1][0] if self.checkpoints else 0) + self.spacing:
            self.checkpoints.append(reader.save_checkpoint())
            if len(self.checkpoints) > MAX_CHECKPOINTS:
                del self.checkpoints[::2]
                self.spacing *= 2


class SeekableGzipReader(io.RawIOBase):
    """The decompressed contents of a gzip file with one or more members; seekable if given an index.

    Reading more than ``limit`` bytes raises `UnreadableError`.
    """

    def __init__(self, name: str, compressed: BinaryIO, limit: int, index: GzipIndex | None = None) -> None:
        self.name = name
        self.compressed = compressed
        self.limit = limit
        self.index = index
        self._reset()

    def _reset(self) -> None:
        """Set the decompression state to the start of the file."""
        self.position = 0
        self.pending = b""
        self.decompressor: Any = None

    def save_checkpoint(self) -> Checkpoint:
        """Return a copy of the decompression state."""
        return (
            self.position,
            self.compressed.tell(),
            self.pending,
            self.decompressor and self.decompressor.copy(),
        )

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return self.index is not None

    def tell(self) -> int:
        """Return the offset in the uncompressed data."""
        return self.position

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        """Move to ``offset``, or to the end if that comes first, resuming from the nearest earlier checkpoint."""
        if whence == os.SEEK_CUR:
            offset += self.position
        elif whence != os.SEEK_SET:
            raise io.UnsupportedOperation("seek from the end")
        checkpoints = [*self.index.checkpoints, self.index.latest] if self.index else []
        position, compressed_offset, pending, decompressor = max(
            (checkpoint for checkpoint in checkpoints if checkpoint[0] <= offset),
            default=(0, 0, b"", None),
            key=lambda checkpoint: checkpoint[0],
        )
        if offset < self.position or position > self.position:
            self.compressed.seek(compressed_offset)
            self.position, self.pending, self.decompressor = (
                position,
                pending,
                decompressor and decompressor.copy(),
            )
        while self.position < offset and self._decompress(min(offset - self.position, 2**18)):
            pass
        if self.index:
            self.index.latest = self.save_checkpoint()
        return self.position

    def readinto(self, buffer: Any) -> int:
        target = memoryview(buffer).cast("B")
        data = self._decompress(len(target))
        target[: len(data)] = data
        return len(data)

    def _decompress(self, max_size: int) -> bytes:
        """Return up to ``max_size`` decompressed bytes; the result is empty at the end of the file."""
        while max_size:
            if self.decompressor is not None and self.decompressor.eof:
                self.pending = self.pending.lstrip(b"\0")  # tapes and some tools pad with zeros
                if self.pending:
                    self.decompressor = None
            self.pending = self.pending or self.compressed.read(CHUNK_SIZE)
            if not self.pending:
                if self.decompressor is not None and not self.decompressor.eof:
                    raise EOFError("the compressed data is truncated")
                return b""
            if self.decompressor is not None and self.decompressor.eof:
                continue
            self.decompressor = self.decompressor or zlib.decompressobj(31)
            # What may be the trailer is fed separately, so that a wrong checksum fails only after all the data.
            end = len(self.pending) - TRAILER_SIZE if len(self.pending) > TRAILER_SIZE else TRAILER_SIZE
            data: bytes = self.decompressor.decompress(self.pending[:end], max_size)
            unused = self.decompressor.unconsumed_tail or self.decompressor.unused_data
            self.pending = unused + self.pending[end:]
            self.position += len(data)
            if self.position > self.limit:
                raise UnreadableError(self.name, None, describe_excess_expansion(self.limit))
            if self.index is not None:
                self.index.maybe_add_checkpoint(self)
            if data:
                return data
        return b""
