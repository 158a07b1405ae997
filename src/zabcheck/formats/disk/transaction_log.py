"""The transaction log file format (``log.<zxid>``): a header and records, read in one pass and constant memory.

The log ends where ZooKeeper stops reading it (``FileTxnLog.FileTxnIterator.next``):

- at the end of the file, or at a record length of 0, which starts the preallocated padding;
- at a *torn* record, one that extends past the end of the file or lacks its end-of-record byte.

A bad header, an impossible length, or a wrong checksum in a complete record makes ZooKeeper's reader fail, and
raises `UnreadableError` here. The reader is stricter than ZooKeeper in one case: if valid records follow a torn
record or padding, ZooKeeper silently loses them. A power loss can leave such a file, if the pages of a write reach the
disk out of order. It cannot be told from the loss of synced records, so it is reported as corrupt.
"""

import re
import sys
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING, cast
from zlib import adler32

from zabcheck.formats.disk import native
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import CHUNK_SIZE, MAX_BUFFER_SIZE
from zabcheck.formats.transactions import TXN_HEADER

if TYPE_CHECKING:
    from typing import BinaryIO

    from zabcheck.formats.streams.source import Source

MAGIC = b"ZKLG"
# Magic, version (ignored, as in ZooKeeper), database id.
FILE_HEADER = Struct(">4siq")

# Adler-32 checksum and length of the payload; 12 bytes.
RECORD_PREFIX = Struct(">Qi")

END_OF_RECORD = ord("B")

HEADER_BYTES = FILE_HEADER.pack(MAGIC, 2, 0)

# How far past the end of the log to search for valid records.
MAX_SCAN_BYTES = 2**24

# The position of a record in a buffer, and its transaction's header.
_BLOCK_HEADER = Struct(f">Q{TXN_HEADER.format[1:]}Q")
_ZEROS = bytes(CHUNK_SIZE)
_CHECKSUM_CANDIDATE = re.compile(rb"(?=\0{4}.{0,3}[^\0])", re.DOTALL)


def encode_record(payload: bytes) -> bytes:
    """Frame a serialized transaction as a log record: checksum, length, payload and end-of-record byte."""
    return b"%b%b%c" % (RECORD_PREFIX.pack(adler32(payload), len(payload)), payload, END_OF_RECORD)


class BlankLogError(UnreadableError):
    """The file ends within its header, or has only zeros."""


class IgnoredRecordsError(UnreadableError):
    """Intact records, up to ``last_zxid``, follow the point at which ZooKeeper stops reading."""

    last_zxid: int


@dataclass(frozen=True, slots=True)
class RecordBlock:
    """A summary of adjacent, intact records with consecutive zxids of one epoch. None of them is a reconfig."""

    # The file offset of the buffer that the records were in.
    buffer_offset: int
    # For each record, its `fingerprint_txn` in 8 bytes, and a `_BLOCK_HEADER`.
    fingerprints: bytes
    headers: bytes

    def __len__(self) -> int:
        return len(self.fingerprints) // 8

    @property
    def first_zxid(self) -> int:
        return self.unpack_header(0)[3]

    def get_fingerprint(self, index: int) -> int:
        return int.from_bytes(self.fingerprints[8 * index : 8 * index + 8])

    def unpack_header(self, index: int) -> tuple[int, ...]:
        """Return a record's file offset, the fields of `TXN_HEADER`, and its `fingerprint_without_digest` or 0."""
        position, *fields = _BLOCK_HEADER.unpack_from(self.headers, index * _BLOCK_HEADER.size)
        return self.buffer_offset + position, *fields


class TxnLogReader:
    """An iterable that yields (offset, checksum, payload) for each record of a transaction log file.

    After iteration, ``torn_offset`` is the offset of a partially written last record, and ``garbage_offset`` that
    of non-zero bytes in the padding. Both are ``None`` if the file ends cleanly. ``torn_length`` is the length field of
    a torn record, even if an `IgnoredRecordsError` was raised, and ``end_offset`` follows the last intact record.
    """

    def __init__(self, source: Source) -> None:
        self.source = source
        self.torn_offset: int | None = None
        self.torn_length = 0
        self.end_offset = 0
        self.garbage_offset: int | None = None

    def __iter__(self) -> Iterator[tuple[int, int, bytes]]:
        return cast("Iterator[tuple[int, int, bytes]]", self.read(block_limit=0))

    def read(
        self, *, block_limit: int = sys.maxsize, checks_end: bool = True
    ) -> Iterator[tuple[int, int, bytes] | RecordBlock]:
        """Yield the records, with a `RecordBlock` in place of those that the C extension accepts.

        Args:
            block_limit: the number of records at the start of the file that may be in blocks.
            checks_end: false to ignore what follows the last intact record, which may be 64 MiB of padding.
        """
        block_limit = block_limit if native.IS_AVAILABLE else 0
        with self.source.open() as stream:
            data = stream.read(CHUNK_SIZE)
            if not data:
                # The server crashed between creating the file and writing its header.
                self.torn_offset = 0
                return
            self._check_header(stream, data)
            position, buffer_offset, available = FILE_HEADER.size, 0, len(data)
            unpack = RECORD_PREFIX.unpack_from
            while True:
                if block_limit > 0:
                    position, fingerprints, headers = native.scan_records(data, position, block_limit)
                    if block := RecordBlock(buffer_offset, fingerprints, headers):
                        yield block
                        block_limit -= len(block)
                        continue
                if position + 12 <= available:
                    checksum, length = unpack(data, position)
                    end = position + 12 + length
                    if position + 12 < end < available:
                        payload = data[position + 12 : end]
                        if data[end] == END_OF_RECORD and adler32(payload) == checksum:
                            yield buffer_offset + position, checksum, payload
                            position, block_limit = end + 1, block_limit - 1
                            continue
                        break
                    if not 0 < length <= MAX_BUFFER_SIZE:
                        break
                    min_size = 13 + length
                else:
                    min_size = 12
                data = _read_at_least(stream, data[position:], min_size)
                buffer_offset, position, available = buffer_offset + position, 0, len(data)
                if available < min_size:
                    break
            self.end_offset = buffer_offset + position
            if checks_end:
                self._classify_end(stream, data[position:], self.end_offset)

    def _check_header(self, stream: BinaryIO, data: bytes) -> None:
        name = self.source.name
        if len(data) < FILE_HEADER.size:
            raise BlankLogError(name, len(data), "truncated header")
        if not data.startswith(MAGIC):
            while data and data == _ZEROS[: len(data)]:
                data = stream.read(CHUNK_SIZE)
            error = UnreadableError if data else BlankLogError
            raise error(name, 0, "not a transaction log (the magic number ZKLG is missing)")

    def _classify_end(self, stream: BinaryIO, rest: bytes, offset: int) -> None:
        """Classify the bytes after the last valid record as padding or a torn record; raise if they are corrupt."""
        checksum, length = RECORD_PREFIX.unpack(rest[:12].ljust(12, b"\0"))
        if not checksum and not length and not rest[:12].strip(b"\0"):
            self._check_padding(stream, rest, offset)
            return
        name = self.source.name
        if len(rest) >= RECORD_PREFIX.size:
            if not 0 <= length <= MAX_BUFFER_SIZE:
                raise UnreadableError(name, offset + 8, f"invalid record length {length}")
            if length and len(rest) > 12 + length and rest[12 + length] == END_OF_RECORD:
                raise UnreadableError(name, offset, "record checksum mismatch")
            self.torn_length = length
        self.torn_offset = offset
        self._check_no_records_follow(_read_at_least(stream, rest[1:], MAX_SCAN_BYTES), offset + 1)

    def _check_padding(self, stream: BinaryIO, rest: bytes, offset: int) -> None:
        """Scan the padding to the end of the file; set ``garbage_offset`` if it is not all zeros."""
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
        """Raise `IgnoredRecordsError` if ``rest``, which lies past the end of the log, contains a valid record."""
        if offsets := list(_find_valid_records(rest)):
            error = IgnoredRecordsError(
                self.source.name,
                offset,
                f"corrupt log: valid records follow at byte {offset + offsets[0]}, but ZooKeeper would ignore them",
            )
            error.last_zxid = TXN_HEADER.unpack_from(rest, offsets[-1] + RECORD_PREFIX.size)[2]
            raise error


def split_at_damage(source: Source) -> tuple[bytes, bytes]:
    """Return a log up to its first damaged record, and the rest without padding."""
    reader = TxnLogReader(source)
    deque(reader.read(checks_end=False), maxlen=0)
    with source.open() as stream:
        return stream.read(reader.end_offset), stream.read().rstrip(b"\0")


def read_without_torn_record(source: Source) -> bytes | None:
    """Return a log up to its damaged record, or ``None`` if anything but padding follows that record."""
    try:
        intact, rest = split_at_damage(source)
    except UnreadableError:
        return None
    _, length = RECORD_PREFIX.unpack(rest[: RECORD_PREFIX.size].ljust(RECORD_PREFIX.size, b"\0"))
    size = RECORD_PREFIX.size + (length + 1 if 0 <= length <= MAX_BUFFER_SIZE else 0)
    return intact if 0 < len(rest) <= size and not list(_find_valid_records(rest)) else None


def find_last_intact_zxid(source: Source) -> int:
    """Return the zxid of the last valid record near the end of a log, whatever damage precedes it, or 0."""
    with suppress(UnreadableError), source.open() as stream:
        end = stream.read().rstrip(b"\0")[-MAX_SCAN_BYTES // 4 :]
        offsets = _find_valid_records(end)
        return max(
            (int(TXN_HEADER.unpack_from(end, each + RECORD_PREFIX.size)[2]) for each in offsets), default=0
        )
    return 0


def _read_at_least(stream: BinaryIO, data: bytes, min_size: int) -> bytes:
    """Extend ``data`` from ``stream`` until it has at least ``min_size`` bytes or the stream ends."""
    chunks = [data]
    available = len(data)
    while available < min_size and (chunk := stream.read(CHUNK_SIZE)):
        chunks.append(chunk)
        available += len(chunk)
    return b"".join(chunks)


def _find_valid_records(data: bytes) -> Iterator[int]:
    """Yield the offset of each complete record with a valid checksum in ``data``.

    Candidates are found by the upper half of the 64-bit checksum, which is always zero. The search gives up after
    checksumming `MAX_SCAN_BYTES`, which bounds the time spent on adversarial input.
    """
    budget = MAX_SCAN_BYTES
    data = data.rstrip(b"\0")
    view = memoryview(data)
    for match in _CHECKSUM_CANDIDATE.finditer(data):
        position = match.start()
        if position + RECORD_PREFIX.size + TXN_HEADER.size >= len(data) or budget < 0:
            break
        checksum, length = RECORD_PREFIX.unpack_from(data, position)
        end = position + RECORD_PREFIX.size + length
        if length >= TXN_HEADER.size and end < len(data) and data[end] == END_OF_RECORD:
            if adler32(view[position + RECORD_PREFIX.size : end]) == checksum:
                yield position
            budget -= length
