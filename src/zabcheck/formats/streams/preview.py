"""Decodes the start of a file that cannot be streamed, because it is damaged or of another compression format."""

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE, MAX_COMPRESSION_RATIO

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

# cramjam has a module of the same name for each format that it decodes.
COMPRESSION_BY_MAGIC = {
    b"\x1f\x8b": "gzip",
    b"\xfd7zXZ\0": "xz",
    b"\x5d\0\0": "lzma",
    b"BZh": "bzip2",
    b"\x28\xb5\x2f\xfd": "zstd",
    b"\x04\x22\x4d\x18": "lz4",
    b"PK\x03\x04": "zip",
    b"7z\xbc\xaf": "7-Zip",
    b"Rar!\x1a": "RAR",
}


class Preview(NamedTuple):
    """The start of a file's content, which is empty if nothing can be decoded."""

    content: bytes
    is_complete: bool
    compression: str | None


def read_preview(source: Source, limit: int) -> Preview:
    """Return about ``limit`` decompressed bytes, or those before the first error."""
    stored, is_complete = bytearray(), False
    with suppress(UnreadableError), source.open() as stream:
        while len(stored) < limit and (part := stream.read1(CHUNK_SIZE)):  # type: ignore[attr-defined]
            stored += part
        is_complete = len(stored) < limit
    compression = next(
        (name for magic, name in COMPRESSION_BY_MAGIC.items() if stored.startswith(magic)), None
    )
    if compression is None:
        return Preview(bytes(stored), is_complete, None)
    import cramjam  # noqa: PLC0415 - few inputs need it

    buffer = bytearray(min(limit, MAX_COMPRESSION_RATIO * len(stored)))
    if codec := getattr(cramjam, compression, None):
        with suppress(cramjam.DecompressionError):
            size = codec.decompress_into(stored, buffer)
            return Preview(bytes(buffer[:size]), is_complete, compression)
    return Preview(bytes(buffer.rstrip(b"\0")), is_complete=False, compression=compression)
