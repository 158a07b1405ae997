"""Reads transaction logs and snapshots, independently of zabcheck's readers."""

from __future__ import annotations

import struct
import zlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

FILE_HEADER_SIZE = 16
FRAME = struct.Struct(">qi")  # checksum, length
TXN_HEADER = struct.Struct(">Qiqqi")  # session id, cxid, zxid, time in ms, type
CREATE, CREATE_SESSION = 1, -10


def read_log(content: bytes) -> Iterator[tuple[str, int, float]]:
    """Yield the name, zxid and time of each transaction, up to the padding or an incomplete record."""
    offset = FILE_HEADER_SIZE
    while offset + FRAME.size <= len(content):
        checksum, length = FRAME.unpack_from(content, offset)
        offset += FRAME.size
        record = content[offset : offset + length]
        if length < TXN_HEADER.size or zlib.adler32(record) != checksum:
            return
        offset += length + 1  # a marker ends each record
        session, _, zxid, millis, kind = TXN_HEADER.unpack_from(record)
        if kind == CREATE:
            [size] = struct.unpack_from(">i", record, TXN_HEADER.size)
            name = record[TXN_HEADER.size + 4 :][:size].decode()
        else:
            name = hex(session) if kind == CREATE_SESSION else f"transaction {zxid:#x} of type {kind}"
        yield name, zxid, millis / 1000


def is_in_snapshot(name: str, content: bytes) -> bool:
    if name.startswith("0x"):
        return struct.pack(">Q", int(name, 16)) in content
    return struct.pack(">i", len(name)) + name.encode() in content
