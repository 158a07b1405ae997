"""Packets on a quorum connection, between a leader and a learner, as ``QuorumPacket`` of jute writes them.

They follow one another without a frame. After SNAP comes a whole database, in which nothing says how long it is: it
must be read through (``LearnerHandler.run``, ``SerializeUtils.serializeSnapshot``).
"""

from __future__ import annotations

import struct
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats import jute
from zabcheck.formats.streams.incremental import DecodeError, IncrementalDecoder

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.incremental import Parser

TYPE_NAMES = {
    1: "REQUEST",
    2: "PROPOSAL",
    3: "ACK",
    4: "COMMIT",
    5: "PING",
    6: "REVALIDATE",
    7: "SYNC",
    8: "INFORM",
    9: "COMMITANDACTIVATE",
    10: "NEWLEADER",
    11: "FOLLOWERINFO",
    12: "UPTODATE",
    13: "DIFF",
    14: "TRUNC",
    15: "SNAP",
    16: "OBSERVERINFO",
    17: "LEADERINFO",
    18: "ACKEPOCH",
    19: "INFORMANDACTIVATE",
}
"""The names that ``Leader`` gives to the types of packets."""
TYPE_CODES = {name: kind for kind, name in TYPE_NAMES.items()}
MAX_ENTRIES = 1 << 24
"""No vector and no table is longer."""
SIGNATURE = b"BenWasHere"

_PACKET_HEADER = struct.Struct(">iQi")
"""Type, zxid, and the length of the data."""
_INT = struct.Struct(">i")
_LONG = struct.Struct(">q")
_NODE_METADATA_SIZE = 8 + 60
"""A node's key in the table of ACLs, and its ``StatPersisted``."""


class QuorumPacket(NamedTuple):
    """A packet as it is on the wire."""

    type: str
    """a name of `TYPES`, or the number of a type that has none"""
    zxid: int
    """64 bits without a sign; a filler in packets that are about no zxid"""
    data: bytes | None = None
    identities: tuple[tuple[str, str], ...] = ()
    """scheme and identity of the client that a request is of"""
    database: bytes = b""
    """the database behind SNAP, with its signature"""

    @property
    def sid(self) -> int | None:
        """The server that connects, in FOLLOWERINFO and OBSERVERINFO (``LearnerInfo``)."""
        return self._unpack_leading_int(_LONG) if self.type in ("FOLLOWERINFO", "OBSERVERINFO") else None

    @property
    def epoch(self) -> int | None:
        """The learner's current epoch in ACKEPOCH, or -1 if it had accepted the new one before."""
        return self._unpack_leading_int(_INT) if self.type == "ACKEPOCH" else None

    @property
    def transaction(self) -> bytes | None:
        """The transaction of a proposal, in the bytes of a record in a log."""
        if self.data is None or self.type not in ("PROPOSAL", "INFORM", "INFORMANDACTIVATE"):
            return None
        return self.data[8:] if self.type == "INFORMANDACTIVATE" else self.data

    def _unpack_leading_int(self, form: struct.Struct) -> int | None:
        return (
            None if self.data is None or len(self.data) < form.size else int(form.unpack_from(self.data)[0])
        )


def encode_packet(packet: QuorumPacket) -> bytes:
    """The bytes of a packet."""
    data, identities = packet.data, packet.identities
    length = -1 if data is None else len(data)
    return b"".join(
        [
            _PACKET_HEADER.pack(TYPE_CODES[packet.type], packet.zxid % 2**64, length),
            data or b"",
            _INT.pack(len(identities)) if identities else jute.NULL,
            *[jute.encode_string(part) for identity in identities for part in identity],
            packet.database,
        ]
    )


def append_signature(database: Iterable[bytes]) -> Iterator[bytes]:
    """A database, in the pieces of a snapshot's body, as it follows SNAP."""
    return chain(database, [jute.encode_buffer(SIGNATURE)])


class QuorumDecoder(IncrementalDecoder[QuorumPacket]):
    """One direction of a quorum connection.

    A ``whole`` packet has identities and database; an observer of long captures leaves them out, and needs no memory
    for them.
    """

    def __init__(self, *, keep_payloads: bool) -> None:
        super().__init__(partial(_parse_packets, keep_payloads))


def _parse_packets(whole: bool, found: list[QuorumPacket]) -> Parser[None]:  # noqa: FBT001 - given above
    while True:
        kind, zxid, length = _PACKET_HEADER.unpack((yield _PACKET_HEADER.size))
        if not 0 < kind < 256:
            raise DecodeError(f"there is no packet of type {kind}")
        rest = yield max(_check_length(length), 0) + 4  # with the number of identities
        data = rest[:-4] if length >= 0 else None
        name = TYPE_NAMES.get(kind, str(kind))
        if rest.endswith(jute.NULL) and name != "SNAP":
            found.append(QuorumPacket(name, zxid, data))
            continue
        texts = []
        for _ in range(2 * _decode_count(rest[-4:], null=True)):
            if whole:
                texts.append(((yield from _parse_buffer()) or b"").decode(errors="replace"))
            else:
                yield from _skip_buffer()
        pieces: list[bytes] = []
        if name == "SNAP" and whole:
            yield from _capture_input(_skip_snapshot(), pieces)
        identities = tuple(zip(texts[::2], texts[1::2], strict=True))
        found.append(QuorumPacket(name, zxid, data, identities, b"".join(pieces)))
        if name == "SNAP" and not whole:
            yield from _skip_snapshot()


def _capture_input(parser: Parser[None], pieces: list[bytes]) -> Parser[None]:
    """A parser that skips what it does not look at, with all bytes put into ``pieces``."""
    need = next(parser)
    while True:
        data = yield abs(need)
        pieces.append(data)
        try:
            need = parser.send(b"" if need < 0 else data)
        except StopIteration:
            return


def _skip_snapshot() -> Parser[None]:
    """The database behind SNAP: sessions, table of ACLs, nodes until ``/``, signature."""
    for _ in range((yield from _parse_count())):
        yield -12
    for _ in range((yield from _parse_count())):
        yield -8
        for _ in range((yield from _parse_count(null=True))):
            yield -4
            yield from _skip_buffer()
            yield from _skip_buffer()
    while (yield from _parse_buffer()) != b"/":
        yield from _skip_buffer()
        yield -_NODE_METADATA_SIZE
    if (yield from _parse_buffer()) != SIGNATURE:
        raise DecodeError("the database of SNAP does not end with its signature")


def _parse_length() -> Parser[int]:
    """The length of what follows; -1 for a null."""
    (length,) = _INT.unpack((yield 4))
    return _check_length(length)


def _check_length(length: int) -> int:
    if not -1 <= length <= jute.MAX_BUFFER_SIZE:
        raise DecodeError(f"a buffer cannot have {length} bytes")
    return length


def _parse_buffer() -> Parser[bytes | None]:
    length = yield from _parse_length()
    return None if length < 0 else (yield length)


def _skip_buffer() -> Parser[None]:
    length = yield from _parse_length()
    if length > 0:
        yield -length


def _parse_count(*, null: bool = False) -> Parser[int]:
    return _decode_count((yield 4), null=null)


def _decode_count(number: bytes, *, null: bool) -> int:
    (count,) = _INT.unpack(number)
    if not (-1 if null else 0) <= count <= MAX_ENTRIES:
        raise DecodeError(f"there cannot be {count} entries")
    return max(int(count), 0)
