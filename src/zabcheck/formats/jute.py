"""Jute, ZooKeeper's record encoding: big-endian integers and length-prefixed buffers, strings and vectors.

`JuteReader` mirrors ``BinaryInputArchive``, except that it also rejects a vector length below -1. The ``encode_*``
functions mirror ``BinaryOutputArchive``. Lengths in the input are untrusted: memory is allocated only for bytes
that are actually present.
"""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from functools import lru_cache
from struct import Struct
from typing import TYPE_CHECKING, Any
from zlib import adler32

from zabcheck.formats.errors import UnreadableError

if TYPE_CHECKING:
    from typing import BinaryIO

# Bytes read from a stream at a time.
CHUNK_SIZE = 2**20

# Limit on a buffer, string or record, in bytes; well above the 1 MiB default of jute.maxbuffer.
MAX_BUFFER_SIZE = 2**26

# The longest record that ZooKeeper reads with the default jute.maxbuffer (``BinaryInputArchive.checkLength``).
DEFAULT_LENGTH_LIMIT = 2 * 0xFFFFF

_INTEGER = Struct(">i")
_LONG = Struct(">q")


@dataclass(frozen=True, slots=True)
class Acl:
    """One entry of an access control list (``org.apache.zookeeper.data.ACL``)."""

    permissions: int
    scheme: str
    identity: str


class JuteReader:
    """A sequential reader of jute values from ``data``, continuing with ``stream`` if one is given.

    Malformed input raises `UnreadableError`. For error messages, ``file`` names the input and ``start`` is the file
    offset of ``data``. ``on_refill`` is called before the stream is read, and may raise an exception to stop.
    """

    __slots__ = ("_discarded_checksum", "data", "file", "on_refill", "position", "start", "stream")

    def __init__(
        self,
        file: str,
        data: bytes = b"",
        *,
        start: int = 0,
        stream: BinaryIO | None = None,
        on_refill: Callable[[], None] | None = None,
    ) -> None:
        self.file = file
        self.data = data
        self.start = start
        self.stream = stream
        self.on_refill = on_refill
        self.position = 0
        # Adler-32 of the bytes already discarded from `data`.
        self._discarded_checksum = 1

    @property
    def offset(self) -> int:
        """The file offset of the next value."""
        return self.start + self.position

    def make_error(self, reason: str, back: int = 0) -> UnreadableError:
        """Return an `UnreadableError` located ``back`` bytes before the current offset."""
        return UnreadableError(self.file, self.offset - back, reason)

    def fill(self, min_size: int) -> int:
        """Buffer at least ``min_size`` unread bytes, if the input has that many; return the number buffered."""
        while len(self.data) - self.position < min_size and self._refill(min_size):
            pass
        return len(self.data) - self.position

    def _refill(self, min_size: int) -> bool:
        """Discard consumed bytes and read more from the stream; return whether any were read."""
        if self.stream is None:
            return False
        if self.on_refill is not None:
            self.on_refill()
        self._discarded_checksum = adler32(memoryview(self.data)[: self.position], self._discarded_checksum)
        chunks = [self.data[self.position :]]
        self.start += self.position
        self.position = 0
        available = len(chunks[0])
        while available < min_size and (chunk := self.stream.read(CHUNK_SIZE)):
            chunks.append(chunk)
            available += len(chunk)
        has_grown = available > len(chunks[0])
        self.data = b"".join(chunks)
        return has_grown

    def compute_checksum(self) -> int:
        """Return the Adler-32 checksum of all bytes consumed so far."""
        return adler32(memoryview(self.data)[: self.position], self._discarded_checksum)

    def skip(self, length: int) -> int:
        """Consume ``length`` bytes and return the index in `data` at which they start."""
        if len(self.data) - self.position < length and (remaining := self.fill(length)) < length:
            raise self.make_error(f"unexpected end of data (expected {length} bytes, got {remaining})")
        index = self.position
        self.position = index + length
        return index

    def unpack(self, layout: Struct) -> tuple[Any, ...]:
        """Read and unpack one fixed-size struct."""
        index = self.skip(layout.size)
        return layout.unpack_from(self.data, index)

    def read_int(self) -> int:
        """Read a signed 32-bit integer."""
        index = self.skip(4)
        number: int = _INTEGER.unpack_from(self.data, index)[0]
        return number

    def read_long(self) -> int:
        """Read a signed 64-bit integer."""
        index = self.skip(8)
        number: int = _LONG.unpack_from(self.data, index)[0]
        return number

    def read_bool(self) -> bool:
        """Read one byte; any non-zero value is true."""
        index = self.skip(1)
        return self.data[index] != 0

    def read_vector_length(self) -> int:
        """Read the item count of a vector; a null vector has 0 items."""
        if (count := self.read_int()) < -1:
            raise self.make_error(f"invalid vector length {count}", back=4)
        return max(count, 0)

    def read_buffer(self) -> bytes | None:
        """Read a length-prefixed byte string; return ``None`` for null (length -1)."""
        data, begin = self.data, self.position + 4
        if begin <= len(data):  # fast path: the whole value is already buffered
            end = begin + _INTEGER.unpack_from(data, begin - 4)[0]
            if begin <= end <= len(data) and end - begin <= MAX_BUFFER_SIZE:
                self.position = end
                return data[begin:end]
        length = self.read_int()
        if length == -1:
            return None
        if not 0 <= length <= MAX_BUFFER_SIZE:
            raise self.make_error(f"invalid buffer length {length}", back=4)
        index = self.skip(length)
        return self.data[index : index + length]

    def read_string(self) -> str:
        """Read a UTF-8 string. Null reads as empty, and invalid bytes are replaced as in Java."""
        return _decode_string(self.read_buffer())

    def read_acl(self) -> tuple[Acl, ...]:
        """Read a vector of ACL entries."""
        count = self.read_vector_length()
        return _decode_acl(*[(self.read_int(), self.read_buffer(), self.read_buffer()) for _ in range(count)])


@lru_cache(maxsize=16)
def _decode_acl(*entries: tuple[int, bytes | None, bytes | None]) -> tuple[Acl, ...]:
    """Cached, because most creates have one of a few ACLs."""
    return tuple(
        Acl(permissions, _decode_string(scheme), _decode_string(identity))
        for permissions, scheme, identity in entries
    )


def _decode_string(encoded: bytes | None) -> str:
    return (encoded or b"").decode("utf-8", "replace")


encode_int = _INTEGER.pack

encode_long = _LONG.pack

# The encoding of a null buffer, string or vector.
NULL = encode_int(-1)


def encode_bool(value: bool) -> bytes:  # noqa: FBT001 - the value to encode
    return b"\1" if value else b"\0"


def encode_buffer(value: bytes | None) -> bytes:
    """Encode a length-prefixed byte string; ``None`` encodes as null."""
    return NULL if value is None else encode_int(len(value)) + value


def encode_string(value: str) -> bytes:
    """Encode a string as UTF-8. A lone surrogate becomes a question mark, as in Java."""
    return encode_buffer(value.encode("utf-8", "replace"))


def encode_vector(items: Collection[bytes]) -> bytes:
    """Concatenate already encoded items and prefix their count."""
    return encode_int(len(items)) + b"".join(items)


def encode_strings(values: Iterable[str]) -> bytes:
    """Encode a vector of strings."""
    return encode_vector([encode_string(value) for value in values])


def encode_acl(entries: Iterable[Acl]) -> bytes:
    """Encode a vector of ACL entries."""
    return encode_vector(
        [
            encode_int(entry.permissions) + encode_string(entry.scheme) + encode_string(entry.identity)
            for entry in entries
        ]
    )
