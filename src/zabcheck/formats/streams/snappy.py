"""Unpacks snappy as ZooKeeper writes it: the stream of snappy-java, ``SnappyOutputStream``.

That is a header, then blocks: four bytes with the length of a block, and the block in snappy's own format.
"""

from __future__ import annotations

import io
from dataclasses import replace
from struct import Struct
from typing import TYPE_CHECKING, Any, BinaryIO

import cramjam

from zabcheck.formats.errors import UnreadableError

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

HEADER = Struct(">8sii")
"""Magic, version, and the oldest version that can read it."""
MAGIC = b"\x82SNAPPY\0"
LENGTH = Struct(">I")
LARGEST = 2**25
"""Bytes of a block at most, packed or not; snappy-java writes 32 KiB."""


def unpacked(source: Source) -> Source:
    """The content of a file."""
    return replace(source, size=None, open=lambda: io.BufferedReader(_Unpacked(source)))


class _Unpacked(io.RawIOBase):
    def __init__(self, source: Source) -> None:
        self.name = source.name
        self.packed: BinaryIO = source.open()
        self.at = HEADER.size
        self.ready = b""
        if self.packed.read(HEADER.size)[: len(MAGIC)] != MAGIC:
            raise UnreadableError(self.name, 0, "it does not begin as ZooKeeper packs with snappy")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.ready and (begin := self.packed.read(LENGTH.size)):
            self.ready = self._block(begin)
        size = min(len(buffer), len(self.ready))
        buffer[:size], self.ready = self.ready[:size], self.ready[size:]
        return size

    def _block(self, begin: bytes) -> bytes:
        length = LENGTH.unpack(begin)[0] if len(begin) == LENGTH.size else LARGEST
        block = self.packed.read(length) if length < LARGEST else b""
        if len(block) != length:
            raise UnreadableError(self.name, self.at, "it ends in the middle of what was packed")
        try:
            made = bytes(cramjam.snappy.decompress_raw(block, max_output_size=LARGEST))
        except (cramjam.DecompressionError, cramjam.OutputLimitExceededError) as error:
            raise UnreadableError(self.name, self.at, f"damaged: {error}") from error
        self.at += LENGTH.size + length
        return made

    def close(self) -> None:
        self.packed.close()
        super().close()
