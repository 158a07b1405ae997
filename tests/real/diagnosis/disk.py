"""Reads transaction logs and snapshots, independently of zabcheck's readers."""

from __future__ import annotations

import struct
import zlib
from typing import TYPE_CHECKING, NamedTuple

import cramjam

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

FILE_HEADER_SIZE = SNAPPY_HEADER_SIZE = 16
FRAME = struct.Struct(">qi")  # checksum, length
TXN_HEADER = struct.Struct(">Qiqqi")  # session id, cxid, zxid, time in ms, type
END_MARK = b"\0\0\0\1/"  # the string "/", which ends a snapshot


class Record(NamedTuple):
    session: int
    cxid: int
    zxid: int
    millis: int
    kind: int
    body: bytes
    end: int
    """the offset of the next record"""


def get_zxid(path: Path) -> int:
    """Return the zxid in the name of a log or a snapshot."""
    return int(path.name.split(".")[1], 16)


def read_log(content: bytes) -> Iterator[Record]:
    """Yield the records up to the padding or an incomplete record."""
    offset = FILE_HEADER_SIZE
    while offset + FRAME.size <= len(content):
        checksum, length = FRAME.unpack_from(content, offset)
        offset += FRAME.size
        record = content[offset : offset + length]
        if (
            length < TXN_HEADER.size
            or zlib.adler32(record) != checksum
            or not content.startswith(b"B", offset + length)
        ):
            return
        offset += length + 1  # one byte ends each record
        yield Record(*TXN_HEADER.unpack_from(record), record[TXN_HEADER.size :], offset)


def read_content(path: Path) -> bytes:
    """Return a file's bytes. Of a compressed snapshot, return as much as is complete."""
    content = path.read_bytes()
    if path.suffix == ".gz":
        return zlib.decompressobj(zlib.MAX_WBITS | 16).decompress(content)
    if path.suffix != ".snappy":
        return content
    blocks, offset = [], SNAPPY_HEADER_SIZE
    while (end := offset + 4 + int.from_bytes(content[offset : offset + 4])) <= len(content):
        blocks.append(bytes(cramjam.snappy.decompress_raw(content[offset + 4 : end])))
        offset = end
    return b"".join(blocks)


def contains(content: bytes, name: str) -> bool:
    """Return whether a log or a snapshot has a path, or a session id in hexadecimal."""
    if name.startswith("0x"):
        return struct.pack(">Q", int(name, 16)) in content
    return struct.pack(">i", len(name)) + name.encode() in content
