"""Unpacks gzip as a stream that can be read from anywhere.

To get back to a place, `gzip` of the standard library begins again at the beginning, which for an archive with many
members is most of the time. Here copies of the state are kept on the way, at marks, and a reader that is to go
somewhere starts from the last mark before it.
"""

from __future__ import annotations

import io
import os
import zlib
from dataclasses import dataclass, field
from typing import Any, BinaryIO

from zabcheck.formats.errors import UnreadableError

CHUNK_SIZE = 2**15
"""Bytes that are read at once; a mark keeps what remained of them."""

MAX_CHECKPOINTS = 128
"""Marks that are kept, each about 80 KiB."""


@dataclass
class GzipIndex:
    """Places in one packed file, shared by its readers."""

    spacing: int = 2**22
    """unpacked bytes between two of them"""
    checkpoints: list[tuple[int, int, bytes, Any]] = field(default_factory=list)
    """of each its place, the place in the packed file, what was read of it and not yet unpacked, and the state"""

    def maybe_add_checkpoint(self, stream: SeekableGzipReader) -> None:
        """Remember where a stream is, if that is far enough from the last mark."""
        if stream.position >= (self.checkpoints[-1][0] if self.checkpoints else 0) + self.spacing:
            self.checkpoints.append(
                (stream.position, stream.compressed.tell(), stream.pending, stream.decompressor.copy())
            )
            if len(self.checkpoints) > MAX_CHECKPOINTS:
                del self.checkpoints[::2]
                self.spacing *= 2


class SeekableGzipReader(io.RawIOBase):
    """The content of a gzip file, of one or more parts; at most ``limit`` bytes."""

    def __init__(self, name: str, packed: BinaryIO, limit: int, marks: GzipIndex | None = None) -> None:
        self.name = name
        self.compressed = packed
        self.limit = limit
        self.index = marks
        self._reset()

    def _reset(self) -> None:
        self.position = 0
        self.pending = b""
        self.decompressor: Any = None

    def readable(self) -> bool:
        """True."""
        return True

    def seekable(self) -> bool:
        """True if it keeps marks."""
        return self.index is not None

    def tell(self) -> int:
        """The number of unpacked bytes before it."""
        return self.position

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        """Go somewhere, from the last mark before it; to the end if that comes first."""
        if whence == os.SEEK_CUR:
            offset += self.position
        elif whence != os.SEEK_SET:
            raise io.UnsupportedOperation("seek from the end")
        kept = self.index.checkpoints if self.index else []
        place, packed, pending, engine = max(
            (mark for mark in kept if mark[0] <= offset), default=(0, 0, b"", None), key=lambda mark: mark[0]
        )
        if offset < self.position or place > self.position:
            self.compressed.seek(packed)
            self.position, self.pending, self.decompressor = place, pending, engine and engine.copy()
        while self.position < offset and self._decompress(min(offset - self.position, 2**18)):
            pass
        return self.position

    def readinto(self, buffer: Any) -> int:
        """Fill some of the buffer."""
        target = memoryview(buffer).cast("B")
        data = self._decompress(len(target))
        target[: len(data)] = data
        return len(data)

    def _decompress(self, wanted: int) -> bytes:
        """Some bytes, ``wanted`` at most; none at the end."""
        while wanted:
            if self.decompressor is not None and self.decompressor.eof:
                self.pending = self.pending.lstrip(b"\0")  # tapes and some tools fill up with zeros
                if self.pending:
                    self.decompressor = None
            self.pending = self.pending or self.compressed.read(CHUNK_SIZE)
            if not self.pending:
                if self.decompressor is not None and not self.decompressor.eof:
                    raise EOFError("it ends in the middle of what was packed")
                return b""
            if self.decompressor is not None and self.decompressor.eof:
                continue
            self.decompressor = self.decompressor or zlib.decompressobj(31)
            data: bytes = self.decompressor.decompress(self.pending, wanted)
            self.pending = self.decompressor.unconsumed_tail or self.decompressor.unused_data
            self.position += len(data)
            if self.position > self.limit:
                why = f"more than {self.limit} bytes come out of it; unpack it by hand if it is no trap"
                raise UnreadableError(self.name, None, why)
            if self.index is not None:
                self.index.maybe_add_checkpoint(self)
            if data:
                return data
        return b""
