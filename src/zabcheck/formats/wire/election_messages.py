"""The election port protocol: a handshake from the initiator, then notifications in both directions.

``QuorumCnxManager`` defines the framing and ``FastLeaderElection`` the contents. A notification has 28 bytes in the
oldest releases and 40 with the peer epoch. Since 3.4.6 it carries a version, which may be followed by the
configuration.
"""

import struct
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.streams.incremental import DecodeError, IncrementalDecoder

if TYPE_CHECKING:
    from zabcheck.formats.streams.incremental import Parser

# Handshake with one address or several (PROTOCOL_VERSION_V1 and PROTOCOL_VERSION_V2).
PROTOCOL_VERSIONS = (-65536, -65535)
MAX_ADDRESS_SIZE = 2048
# QuorumCnxManager.PACKETMAXSIZE.
MAX_MESSAGE_SIZE = 512 * 1024
# The first 8 bytes of a QuorumAuth packet.
SASL_MAGIC = -0xA0DBCAFECAFE1234 % 2**64
# Indexed by the state's wire value (FastLeaderElection.buildMsg).
SERVER_STATES = ("looking", "following", "leading", "observing")

_LONG = struct.Struct(">q")
_INT = struct.Struct(">i")
# State, leader, zxid, election round.
_NOTIFICATION_PREFIX = struct.Struct(">iqQQ")
# The same, then peer epoch, version and configuration length.
_NOTIFICATION_V2 = struct.Struct(">iqQQqii")
_NOTIFICATION_VERSION = 2
# Protocol version, sid, length of the address that follows.
INITIAL_MESSAGE_HEADER = struct.Struct(">qqi")


@dataclass(frozen=True, slots=True)
class InitialMessage:
    """The handshake sent by the server that opened the connection (``QuorumCnxManager.InitialMessage``)."""

    sid: int
    # The sender's election addresses as "host:port", separated by "|"; empty in old releases.
    address: str


@dataclass(frozen=True, slots=True)
class VoteMessage:
    """A notification with the sender's state and vote. ``zxid`` and ``round`` are unsigned 64-bit values."""

    # One of SERVER_STATES.
    state: str
    leader: int
    zxid: int
    round: int
    epoch: int
    # The sender's configuration string; empty before notification version 2.
    config: str = ""


@dataclass(frozen=True, slots=True)
class IgnoredMessage:
    """A malformed notification, which ZooKeeper discards without closing the connection."""

    reason: str


def encode_initial_message(sid: int, host: str, port: int) -> bytes:
    """Encode the handshake of a server with one election address (``QuorumCnxManager.initiateConnection``)."""
    address = (f"[{host}]:{port}" if ":" in host else f"{host}:{port}").encode()
    return INITIAL_MESSAGE_HEADER.pack(PROTOCOL_VERSIONS[0], sid, len(address)) + address


def encode_vote(vote: VoteMessage) -> bytes:
    """Encode a length-prefixed notification (``FastLeaderElection.buildMsg``)."""
    state, config = SERVER_STATES.index(vote.state), vote.config.encode()
    numbers = vote.leader, vote.zxid, to_unsigned64(vote.round), vote.epoch
    body = _NOTIFICATION_V2.pack(state, *numbers, _NOTIFICATION_VERSION, len(config)) + config
    return _INT.pack(len(body)) + body


class ElectionDecoder(IncrementalDecoder[InitialMessage | VoteMessage | IgnoredMessage]):
    """Decodes one direction of an election connection, which starts with a handshake if ``from_initiator``."""

    def __init__(self, *, from_initiator: bool) -> None:
        super().__init__(partial(_parse_messages, from_initiator))


def _parse_messages(
    from_initiator: bool,  # noqa: FBT001 - bound by partial
    messages: list[InitialMessage | VoteMessage | IgnoredMessage],
) -> Parser[None]:
    """Parse the handshake, if one is expected, and then notifications, appending each to ``messages``."""
    if from_initiator:
        messages.append((yield from _parse_initial_message()))
    while True:
        (length,) = _INT.unpack((yield 4))
        if length == SASL_MAGIC >> 32:
            raise DecodeError("SASL-authenticated connections are not decoded")
        if not 0 < length <= MAX_MESSAGE_SIZE:
            raise DecodeError(f"invalid message length {length}")
        messages.append(_decode_vote((yield length)))


def _parse_initial_message() -> Parser[InitialMessage]:
    """Parse the handshake (``InitialMessage.parse``). Before 3.5 it consisted of the sid alone."""
    (version,) = _LONG.unpack((yield 8))
    if version >= 0:
        return InitialMessage(version, "")
    if version not in PROTOCOL_VERSIONS:
        raise DecodeError(f"unknown handshake version {version}")
    sid, length = struct.unpack(">qi", (yield 12))
    if not 0 < length <= MAX_ADDRESS_SIZE:
        raise DecodeError(f"invalid address length {length}")
    return InitialMessage(sid, (yield length).decode(errors="replace"))


def _decode_vote(message: bytes) -> VoteMessage | IgnoredMessage:
    """Decode the body of a notification of any version (``WorkerReceiver.run``)."""
    if len(message) < 28:
        return IgnoredMessage(f"notification too short ({len(message)} bytes)")
    state, leader, zxid, election_epoch = _NOTIFICATION_PREFIX.unpack_from(message)
    if not 0 <= state < len(SERVER_STATES):
        return IgnoredMessage(f"notification with unknown server state {state}")
    epoch = zxid >> 32
    config = b""
    if len(message) > 28:
        if len(message) < 40:
            return IgnoredMessage(f"notification too short ({len(message)} bytes)")
        epoch, version = struct.unpack_from(">qi", message, 28)
        if len(message) > 40 and version > 1:
            length = _INT.unpack_from(message, 40)[0] if len(message) >= 44 else -1
            if not 0 <= length <= len(message) - 44:
                return IgnoredMessage(f"notification with invalid configuration length {length}")
            config = message[44 : 44 + length]
    return VoteMessage(
        SERVER_STATES[state], leader, zxid, election_epoch, epoch, config.decode(errors="replace")
    )
