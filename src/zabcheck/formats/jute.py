"""The encoding of ZooKeeper's records, which it calls jute: numbers big-endian, lengths in front.

`Cursor` reads what the functions write. Nothing that is read is trusted: a length decides how much is looked for,
never how much memory is taken. As ``BinaryInputArchive`` and ``BinaryOutputArchive`` have it, except that a negative
length is refused in a vector too.
"""

from __future__ import annotations

from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING, Any
from zlib import adler32

from zabcheck.formats.errors import UnreadableError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable
    from typing import BinaryIO

CHUNK_SIZE = 2**20
"""Bytes that are read at once from a stream."""

MAX_BUFFER_SIZE = 2**26
"""Bytes of a buffer, text or record at most; ``jute.maxbuffer``, 1 MiB unless an operator sets it, is less."""

_INTEGER = Struct(">i")
_LONG = Struct(">q")


@dataclass(frozen=True, slots=True)
class Acl:
    """A permission (``org.apache.zookeeper.data.ACL``)."""

    permissions: int
    scheme: str
    identity: str


class JuteReader:
    """A place in bytes that moves forward as values are read; with a stream, what comes after them is read from it.

    ``start`` is where the bytes begin in the file called ``file``, for errors.
    """

    __slots__ = ("at", "data", "file", "start", "stream", "sum")

    def __init__(
        self, file: str, data: bytes = b"", *, start: int = 0, stream: BinaryIO | None = None
    ) -> None:
        self.file = file
        self.data = data
        self.start = start
        self.stream = stream
        self.at = 0
        self.sum = 1

    @property
    def offset(self) -> int:
        """The offset of the next value in the file."""
        return self.start + self.at

    def make_error(self, why: str, back: int = 0) -> UnreadableError:
        """The error that says what is wrong here, or some bytes ``back``."""
        return UnreadableError(self.file, self.offset - back, why)

    def fill(self, wanted: int) -> int:
        """The number of bytes that remain; ``wanted`` or more may mean any number."""
        while len(self.data) - self.at < wanted and self._refill(wanted):
            pass
        return len(self.data) - self.at

    def _refill(self, wanted: int) -> bool:
        """Get more from the stream; whether there was any."""
        if self.stream is None:
            return False
        self.sum = adler32(memoryview(self.data)[: self.at], self.sum)
        pieces = [self.data[self.at :]]
        self.start += self.at
        self.at = 0
        have = len(pieces[0])
        while have < wanted and (piece := self.stream.read(CHUNK_SIZE)):
            pieces.append(piece)
            have += len(piece)
        more = have > len(pieces[0])
        self.data = b"".join(pieces)
        return more

    def compute_checksum(self) -> int:
        """Adler-32 of all bytes from the beginning to here."""
        return adler32(memoryview(self.data)[: self.at], self.sum)

    def skip(self, length: int) -> int:
        """Move over some bytes, and say where in `data` they are."""
        if len(self.data) - self.at < length and (left := self.fill(length)) < length:
            raise self.make_error(f"{length} bytes expected, but it ends after {left}")
        at = self.at
        self.at = at + length
        return at

    def unpack(self, form: Struct) -> tuple[Any, ...]:
        """Numbers one after another."""
        at = self.skip(form.size)
        return form.unpack_from(self.data, at)

    def read_int(self) -> int:
        """32 bits with a sign."""
        at = self.skip(4)
        number: int = _INTEGER.unpack_from(self.data, at)[0]
        return number

    def read_long(self) -> int:
        """64 bits with a sign."""
        at = self.skip(8)
        number: int = _LONG.unpack_from(self.data, at)[0]
        return number

    def read_bool(self) -> bool:
        """One byte; all but 0 is true."""
        at = self.skip(1)
        return self.data[at] != 0

    def read_vector_length(self) -> int:
        """The number of items in a vector that follows; 0 for null too."""
        if (count := self.read_int()) < -1:
            raise self.make_error(f"a vector of {count} items", back=4)
        return max(count, 0)

    def read_buffer(self) -> bytes | None:
        """Bytes with their length in front; -1 is null."""
        data, begin = self.data, self.at + 4
        if begin <= len(data):  # most are there whole, and looked at once
            end = begin + _INTEGER.unpack_from(data, begin - 4)[0]
            if begin <= end <= min(len(data), begin + MAX_BUFFER_SIZE):
                self.at = end
                return data[begin:end]
        length = self.read_int()
        if length == -1:
            return None
        if not 0 <= length <= MAX_BUFFER_SIZE:
            raise self.make_error(f"a length of {length}", back=4)
        at = self.skip(length)
        return self.data[at : at + length]

    def read_string(self) -> str:
        """A text in UTF-8; null is the empty one, and what is no UTF-8 is replaced as Java does it."""
        return (self.read_buffer() or b"").decode("utf-8", "replace")

    def read_acl(self) -> tuple[Acl, ...]:
        """A vector of permissions."""
        return tuple(
            Acl(self.read_int(), self.read_string(), self.read_string())
            for _ in range(self.read_vector_length())
        )


encode_int = _INTEGER.pack
"""32 bits with a sign."""

encode_long = _LONG.pack
"""64 bits with a sign."""

NULL = encode_int(-1)
"""A buffer, text or vector that is not there."""


def encode_bool(value: bool) -> bytes:  # noqa: FBT001 - the value that is written
    """One byte."""
    return b"\1" if value else b"\0"


def encode_buffer(value: bytes | None) -> bytes:
    """Bytes with their length in front."""
    return NULL if value is None else encode_int(len(value)) + value


def encode_string(value: str) -> bytes:
    """A text in UTF-8; half of a surrogate pair is a question mark, as Java writes it."""
    return encode_buffer(value.encode("utf-8", "replace"))


def encode_vector(items: Collection[bytes]) -> bytes:
    """Items that are encoded already."""
    return encode_int(len(items)) + b"".join(items)


def encode_strings(values: Iterable[str]) -> bytes:
    """A vector of texts."""
    return encode_vector([encode_string(value) for value in values])


def encode_acl(entries: Iterable[Acl]) -> bytes:
    """A vector of permissions."""
    return encode_vector(
        [
            encode_int(entry.permissions) + encode_string(entry.scheme) + encode_string(entry.identity)
            for entry in entries
        ]
    )
