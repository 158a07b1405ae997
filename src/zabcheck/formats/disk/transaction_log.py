"""A file of ZooKeeper's transaction log, ``log.<zxid>``: a header, then records; read in one pass and constant memory.

The log ends where a server stops reading it (``FileTxnLog.FileTxnIterator.next``):

- at a length of 0, with which the space begins that a server reserves in front of itself, or at the end of the file;
- at a record that runs over the end, or that lacks the byte behind it: it was being written. `Records.torn` says so.

A server does not start, and here it is an `UnreadableError`, with a header that is not one, with a checksum that is
wrong although the byte behind the record is there, and with a length that cannot be. In one case a server goes on
where this stops: when records follow behind a torn one or behind zeros, it does not look and loses them in silence.
Nothing that a server writes looks so, therefore it is taken for damage.
"""

from __future__ import annotations

import re
from struct import Struct
from typing import TYPE_CHECKING
from zlib import adler32

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import CHUNK_SIZE, MAX_BUFFER_SIZE
from zabcheck.formats.transactions import TXN_HEADER

if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import BinaryIO

    from zabcheck.formats.streams.source import Source

MAGIC = b"ZKLG"
FILE_HEADER = Struct(">4siq")
"""Magic, version (not looked at, as a server does not), id of the database."""

RECORD_PREFIX = Struct(">Qi")
"""Checksum and length, in front of a record."""

END_OF_RECORD = ord("B")
"""Behind a record."""

HEADER_BYTES = FILE_HEADER.pack(MAGIC, 2, 0)
"""The header that a server writes."""

MAX_SCAN_BYTES = 2**24
"""Bytes behind the end of the log in which records are looked for."""

_ZEROS = bytes(CHUNK_SIZE)
_CHECKSUM_CANDIDATE = re.compile(rb"(?=\0{4}.{0,3}[^\0])", re.DOTALL)


def encode_record(payload: bytes) -> bytes:
    """A transaction as it stands in a log."""
    return b"%b%b%c" % (RECORD_PREFIX.pack(adler32(payload), len(payload)), payload, END_OF_RECORD)


class TxnLogReader:
    """The records of a file as they lie there: where each begins, its checksum, and its bytes.

    After the last one, ``torn`` is where one is that was not written whole, and ``strange`` where something is
    that is no record; both are ``None`` in a file that ends as it should.
    """

    def __init__(self, source: Source) -> None:
        self.source = source
        self.torn_offset: int | None = None
        self.garbage_offset: int | None = None

    def __iter__(self) -> Iterator[tuple[int, int, bytes]]:
        with self.source.open() as stream:
            data = stream.read(CHUNK_SIZE)
            if not data:
                # A server crashed between making the file and writing its header. The next one did not start with
                # it, until it was taught to delete it if it is the last (ZOOKEEPER-2332).
                self.torn_offset = 0
                return
            self._check_header(data)
            at, start, have = FILE_HEADER.size, 0, len(data)
            unpack = RECORD_PREFIX.unpack_from
            while True:
                if at + 12 <= have:
                    checksum, length = unpack(data, at)
                    end = at + 12 + length
                    if at + 12 < end < have:
                        payload = data[at + 12 : end]
                        if data[end] == END_OF_RECORD and adler32(payload) == checksum:
                            yield start + at, checksum, payload
                            at = end + 1
                            continue
                        break
                    if not 0 < length <= MAX_BUFFER_SIZE:
                        break
                    wanted = 13 + length
                else:
                    wanted = 12
                data = _read_at_least(stream, data[at:], wanted)
                start, at, have = start + at, 0, len(data)
                if have < wanted:
                    break
            self._classify_end(stream, data[at:], start + at)

    def _check_header(self, data: bytes) -> None:
        name = self.source.name
        if data[:4] != MAGIC[: len(data)]:
            raise UnreadableError(name, 0, "this is no transaction log, which begins with ZKLG")
        if len(data) < FILE_HEADER.size:
            raise UnreadableError(
                name, len(data), "the file ends within its header; a server does not start with it"
            )

    def _classify_end(self, stream: BinaryIO, rest: bytes, offset: int) -> None:
        """Decide why no record is at the beginning of ``rest``."""
        checksum, length = RECORD_PREFIX.unpack(rest[:12].ljust(12, b"\0"))
        if not checksum and not length and not rest[:12].strip(b"\0"):
            self._check_padding(stream, rest, offset)
            return
        name = self.source.name
        if not 0 <= length <= MAX_BUFFER_SIZE:
            raise UnreadableError(
                name, offset + 8, f"a record of {length} bytes; a server does not start with it"
            )
        if length and len(rest) > 12 + length and rest[12 + length] == END_OF_RECORD:
            raise UnreadableError(
                name, offset, "the checksum of the record is wrong; a server does not start with this file"
            )
        self._check_no_records_follow(_read_at_least(stream, rest[1:], MAX_SCAN_BYTES), offset + 1)
        self.torn_offset = offset

    def _check_padding(self, stream: BinaryIO, rest: bytes, offset: int) -> None:
        while rest and rest == _ZEROS[: len(rest)]:
            offset += len(rest)
            rest = stream.read(CHUNK_SIZE)
        if rest:
            zeros = max(len(rest) - len(rest.lstrip(b"\0")) - 12, 0)
            self._check_no_records_follow(
                _read_at_least(stream, rest[zeros:], MAX_SCAN_BYTES), offset + zeros
            )
            self.garbage_offset = offset + len(rest) - len(rest.lstrip(b"\0"))

    def _check_no_records_follow(self, rest: bytes, offset: int) -> None:
        if (found := _find_valid_record(rest)) is not None:
            raise UnreadableError(
                self.source.name,
                offset,
                f"damaged: there are records behind it, from byte {offset + found}, which a server would not see",
            )


def _read_at_least(stream: BinaryIO, data: bytes, wanted: int) -> bytes:
    """``data`` with what follows it, so that there are ``wanted`` bytes or all that there are."""
    pieces = [data]
    have = len(data)
    while have < wanted and (piece := stream.read(CHUNK_SIZE)):
        pieces.append(piece)
        have += len(piece)
    return b"".join(pieces)


def _find_valid_record(data: bytes) -> int | None:
    """The offset of the first whole record. A checksum can begin wherever its upper half, always zeros, fits."""
    budget = MAX_SCAN_BYTES
    data = data.rstrip(b"\0")
    view = memoryview(data)
    for match in _CHECKSUM_CANDIDATE.finditer(data):
        at = match.start()
        if at + RECORD_PREFIX.size + TXN_HEADER.size >= len(data) or budget < 0:
            break
        checksum, length = RECORD_PREFIX.unpack_from(data, at)
        end = at + RECORD_PREFIX.size + length
        if length >= TXN_HEADER.size and end < len(data) and data[end] == END_OF_RECORD:
            if adler32(view[at + RECORD_PREFIX.size : end]) == checksum:
                return at
            budget -= length
    return None
