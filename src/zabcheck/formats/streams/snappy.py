"""A reader for snappy-java's ``SnappyOutputStream`` framing, which ZooKeeper uses for compressed snapshots.

The stream is a header followed by blocks, each a 4-byte length and a raw snappy block.
"""

import io
from dataclasses import replace
from struct import Struct
from typing import TYPE_CHECKING, Any, BinaryIO

from zabcheck.formats.errors import UncaughtError, UnreadableError

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# Magic, version, oldest compatible version.
HEADER = Struct(">8sii")
MAGIC = b"\x82SNAPPY\0"
BLOCK_LENGTH = Struct(">I")
# In bytes, compressed or not. snappy-java writes 32 KiB blocks.
MAX_BLOCK_SIZE = 2**25
# For a longer block, snappy-java throws a SnappyError, or runs out of ZooKeeper's default heap.
MAX_JAVA_BLOCK_SIZE = 2**29


def decompress_source(source: Source) -> Source:
    """Return a source that decompresses the snappy stream in ``source`` as it is read."""
    return replace(source, size=None, open=lambda: io.BufferedReader(_SnappyReader(source)))


class _SnappyReader(io.RawIOBase):
    """A raw stream that decompresses a snappy-java stream one block at a time."""

    def __init__(self, source: Source) -> None:
        self.name = source.name
        self.compressed: BinaryIO = source.open()
        self.compressed_offset = HEADER.size
        self.unread = b""
        magic, version, _ = HEADER.unpack(self.compressed.read(HEADER.size).ljust(HEADER.size, b"\0"))
        if magic != MAGIC or version < 1:
            self.compressed.close()
            raise UnreadableError(self.name, 0, "the snappy stream header is missing")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.unread and (length_bytes := self.compressed.read(BLOCK_LENGTH.size)):
            self.unread = self._read_block(length_bytes)
        size = min(len(buffer), len(self.unread))
        buffer[:size], self.unread = self.unread[:size], self.unread[size:]
        return size

    def _read_block(self, length_bytes: bytes) -> bytes:
        """Read and decompress the block whose length field is ``length_bytes``."""
        length = (
            BLOCK_LENGTH.unpack(length_bytes)[0] if len(length_bytes) == BLOCK_LENGTH.size else MAX_BLOCK_SIZE
        )
        if length > MAX_JAVA_BLOCK_SIZE:
            raise UncaughtError(self.name, self.compressed_offset, f"invalid block length {length}")
        block = self.compressed.read(length) if length < MAX_BLOCK_SIZE else b""
        if len(block) != length:
            raise UnreadableError(self.name, self.compressed_offset, "the compressed data is truncated")
        import cramjam  # noqa: PLC0415 - few snapshots use Snappy

        try:
            decompressed = bytes(cramjam.snappy.decompress_raw(block, max_output_size=MAX_BLOCK_SIZE))
        except (cramjam.DecompressionError, cramjam.OutputLimitExceededError) as error:
            raise UnreadableError(
                self.name, self.compressed_offset, f"corrupt snappy block: {error}"
            ) from error
        self.compressed_offset += BLOCK_LENGTH.size + length
        return decompressed

    def close(self) -> None:
        self.compressed.close()
        super().close()
