"""The quorum port protocol between a leader and a learner: a sequence of jute ``QuorumPacket`` records.

Packets are not framed. SNAP is followed by a snapshot without a length prefix, so the decoder must parse the
snapshot to find the next packet (``LearnerHandler.run``, ``SerializeUtils.serializeSnapshot``).
"""

import struct
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats import jute
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.streams.incremental import DecodeError, IncrementalDecoder

if TYPE_CHECKING:
    from zabcheck.formats.streams.incremental import Parser

# The packet type constants of Leader.java.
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
TYPE_CODES = {name: code for code, name in TYPE_NAMES.items()}
# Limit on the length of a vector or table.
MAX_ENTRIES = 1 << 24
# Follows the snapshot in SNAP.
SIGNATURE = b"BenWasHere"

# Type, zxid, length of the data.
_PACKET_HEADER = struct.Struct(">iQi")
_INT = struct.Struct(">i")
_LONG = struct.Struct(">q")
# A node's ACL key and StatPersisted, which follow its data.
_NODE_METADATA_SIZE = 8 + 60


class QuorumPacket(NamedTuple):
    """A decoded quorum packet, with its data still in wire format."""

    # A name from TYPE_NAMES, or the number of an unknown type as a string.
    type: str
    # Unsigned 64-bit value; a placeholder in packets that do not refer to a zxid.
    zxid: int
    data: bytes | None = None
    # (scheme, id) pairs of the client that sent a REQUEST.
    identities: tuple[tuple[str, str], ...] = ()
    # The snapshot that follows SNAP, including the signature.
    database: bytes = b""

    @property
    def sid(self) -> int | None:
        """The learner's id in FOLLOWERINFO and OBSERVERINFO (``LearnerInfo``), else ``None``."""
        return self._unpack_leading_int(_LONG) if self.type in ("FOLLOWERINFO", "OBSERVERINFO") else None

    @property
    def epoch(self) -> int | None:
        """The learner's current epoch in ACKEPOCH, else ``None``. It is -1 if the new epoch was already accepted."""
        return self._unpack_leading_int(_INT) if self.type == "ACKEPOCH" else None

    @property
    def transaction(self) -> bytes | None:
        """The serialized transaction in PROPOSAL, INFORM and INFORMANDACTIVATE, else ``None``."""
        if self.data is None or self.type not in ("PROPOSAL", "INFORM", "INFORMANDACTIVATE"):
            return None
        return self.data[8:] if self.type == "INFORMANDACTIVATE" else self.data

    def _unpack_leading_int(self, layout: struct.Struct) -> int | None:
        """Return the integer at the start of ``data``, or ``None`` if ``data`` is null or too short."""
        return (
            None
            if self.data is None or len(self.data) < layout.size
            else int(layout.unpack_from(self.data)[0])
        )


def encode_packet(packet: QuorumPacket) -> bytes:
    data, identities = packet.data, packet.identities
    length = -1 if data is None else len(data)
    return b"".join(
        [
            _PACKET_HEADER.pack(TYPE_CODES[packet.type], to_unsigned64(packet.zxid), length),
            data or b"",
            _INT.pack(len(identities)) if identities else jute.NULL,
            *[jute.encode_string(part) for identity in identities for part in identity],
            packet.database,
        ]
    )


def append_signature(database: Iterable[bytes]) -> Iterator[bytes]:
    """Return the chunks of a snapshot body followed by the signature, as sent after SNAP."""
    return chain(database, [jute.encode_buffer(SIGNATURE)])


class QuorumDecoder(IncrementalDecoder[QuorumPacket]):
    """Decodes one direction of a quorum connection.

    Unless ``keep_payloads`` is set, client identities and SNAP snapshots are skipped, so that long captures can be
    decoded in little memory.
    """

    def __init__(self, *, keep_payloads: bool) -> None:
        super().__init__(partial(_parse_packets, keep_payloads))


def _parse_packets(keep_payloads: bool, packets: list[QuorumPacket]) -> Parser[None]:  # noqa: FBT001 - bound by partial
    """Parse packets until the stream ends, appending each to ``packets``."""
    while True:
        type_code, zxid, length = _PACKET_HEADER.unpack((yield _PACKET_HEADER.size))
        if not 0 < type_code < 256:
            raise DecodeError(f"unknown packet type {type_code}")
        rest = yield max(_check_length(length), 0) + 4  # the data and the identity count
        data = rest[:-4] if length >= 0 else None
        name = TYPE_NAMES.get(type_code) or str(type_code)
        if rest.endswith(jute.NULL) and name != "SNAP":
            packets.append(QuorumPacket(name, zxid, data))
            continue
        strings = []
        for _ in range(2 * _decode_count(rest[-4:], null=True)):
            if keep_payloads:
                strings.append(((yield from _parse_buffer()) or b"").decode(errors="replace"))
            else:
                yield from _skip_buffer()
        chunks: list[bytes] = []
        if name == "SNAP" and keep_payloads:
            yield from _capture_input(_skip_snapshot(), chunks)
        identities = tuple(zip(strings[::2], strings[1::2], strict=True))
        packets.append(QuorumPacket(name, zxid, data, identities, b"".join(chunks)))
        if name == "SNAP" and not keep_payloads:
            yield from _skip_snapshot()


def _capture_input(parser: Parser[None], chunks: list[bytes]) -> Parser[None]:
    """Run ``parser`` and append all the input that it consumes to ``chunks``, including skipped bytes."""
    needed = next(parser)
    while True:
        data = yield abs(needed)
        chunks.append(data)
        try:
            needed = parser.send(b"" if needed < 0 else data)
        except StopIteration:
            return


def _skip_snapshot() -> Parser[None]:
    """Skip the snapshot after SNAP: sessions, ACL cache, nodes up to the path ``/``, and signature."""
    for _ in range((yield from _parse_count())):
        yield -12  # session id, timeout
    for _ in range((yield from _parse_count())):
        yield -8  # ACL key
        for _ in range((yield from _parse_count(null=True))):
            yield -4  # permissions; scheme and id follow
            yield from _skip_buffer()
            yield from _skip_buffer()
    while (yield from _parse_buffer()) != b"/":
        yield from _skip_buffer()
        yield -_NODE_METADATA_SIZE
    if (yield from _parse_buffer()) != SIGNATURE:
        raise DecodeError("the snapshot after SNAP does not end with the expected signature")


def _parse_length() -> Parser[int]:
    """Parse the length prefix of a buffer; -1 means null."""
    (length,) = _INT.unpack((yield 4))
    return _check_length(length)


def _check_length(length: int) -> int:
    """Return ``length``; raise `DecodeError` if it is not a valid buffer length."""
    if not -1 <= length <= jute.MAX_BUFFER_SIZE:
        raise DecodeError(f"invalid buffer length {length}")
    return length


def _parse_buffer() -> Parser[bytes | None]:
    length = yield from _parse_length()
    return None if length < 0 else (yield length)


def _skip_buffer() -> Parser[None]:
    length = yield from _parse_length()
    if length > 0:
        yield -length


def _parse_count(*, null: bool = False) -> Parser[int]:
    """Parse the item count of a vector or table. With ``null``, -1 is accepted and read as 0."""
    return _decode_count((yield 4), null=null)


def _decode_count(data: bytes, *, null: bool) -> int:
    """Decode a 4-byte item count; raise `DecodeError` if it is out of range. With ``null``, -1 reads as 0."""
    (count,) = _INT.unpack(data)
    if not (-1 if null else 0) <= count <= MAX_ENTRIES:
        raise DecodeError(f"invalid entry count {count}")
    return max(int(count), 0)
