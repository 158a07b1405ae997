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
BLOCK_LENGTH = Struct(">I")
MAX_BLOCK_SIZE = 2**25
"""Bytes of a block at most, packed or not; snappy-java writes 32 KiB."""


def decompress_source(source: Source) -> Source:
    """The content of a file."""
    return replace(source, size=None, open=lambda: io.BufferedReader(_SnappyReader(source)))


class _SnappyReader(io.RawIOBase):
    def __init__(self, source: Source) -> None:
        self.name = source.name
        self.compressed: BinaryIO = source.open()
        self.compressed_offset = HEADER.size
        self.unread = b""
        if self.compressed.read(HEADER.size)[: len(MAGIC)] != MAGIC:
            raise UnreadableError(self.name, 0, "it does not begin as ZooKeeper packs with snappy")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.unread and (begin := self.compressed.read(BLOCK_LENGTH.size)):
            self.unread = self._read_block(begin)
        size = min(len(buffer), len(self.unread))
        buffer[:size], self.unread = self.unread[:size], self.unread[size:]
        return size

    def _read_block(self, begin: bytes) -> bytes:
        length = BLOCK_LENGTH.unpack(begin)[0] if len(begin) == BLOCK_LENGTH.size else MAX_BLOCK_SIZE
        block = self.compressed.read(length) if length < MAX_BLOCK_SIZE else b""
        if len(block) != length:
            raise UnreadableError(
                self.name, self.compressed_offset, "it ends in the middle of what was packed"
            )
        try:
            made = bytes(cramjam.snappy.decompress_raw(block, max_output_size=MAX_BLOCK_SIZE))
        except (cramjam.DecompressionError, cramjam.OutputLimitExceededError) as error:
            raise UnreadableError(self.name, self.compressed_offset, f"damaged: {error}") from error
        self.compressed_offset += BLOCK_LENGTH.size + length
        return made

    def close(self) -> None:
        self.compressed.close()
        super().close()
