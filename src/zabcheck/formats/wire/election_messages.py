"""Messages on an election connection: a handshake of the side that connected, then notifications both ways.

As ``QuorumCnxManager`` frames them and ``FastLeaderElection`` fills them. A notification has 28 bytes in the oldest
releases, 40 with the peer's epoch, and a version and the configuration behind that since 3.4.6.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError, IncrementalDecoder

if TYPE_CHECKING:
    from zabcheck.formats.streams.incremental import Parser

PROTOCOL_VERSIONS = (-65536, -65535)
"""Of the handshake: with one address, or with several (``PROTOCOL_VERSION_V1`` and ``V2``)."""
MAX_ADDRESS_SIZE = 2048
MAX_MESSAGE_SIZE = 512 * 1024
"""``PACKETMAXSIZE``."""
SASL_MAGIC = -0xA0DBCAFECAFE1234 % 2**64
"""The first bytes of a packet of ``QuorumAuth``."""
SERVER_STATES = ("looking", "following", "leading", "observing")
"""The states of a server, by their numbers (``FastLeaderElection.buildMsg``)."""

_LONG = struct.Struct(">q")
_INT = struct.Struct(">i")
_NOTIFICATION_PREFIX = struct.Struct(">iqQQ")
_NOTIFICATION_V2 = struct.Struct(">iqQQqii")
_NOTIFICATION_VERSION = 2
INITIAL_MESSAGE_HEADER = struct.Struct(">qqi")
"""The beginning of a greeting: version, sid, and the length of the address that follows."""


@dataclass(frozen=True, slots=True)
class InitialMessage:
    """The greeting of the server that connected (``QuorumCnxManager.InitialMessage``)."""

    sid: int
    address: str
    """its own election port, ``host:port``, several with ``|`` between; empty in old releases"""


@dataclass(frozen=True, slots=True)
class VoteMessage:
    """A notification: the sender's state and vote. Zxid and round are 64 bits without a sign."""

    state: str
    """one of `STATES`"""
    leader: int
    zxid: int
    round: int
    epoch: int
    config: str = ""
    """the configuration that the sender has, as in a file; from version 2 on"""


@dataclass(frozen=True, slots=True)
class IgnoredMessage:
    """A message that a server ignores."""

    reason: str


def encode_initial_message(sid: int, host: str, port: int) -> bytes:
    """The greeting of a server that listens at one address (``QuorumCnxManager.initiateConnection``)."""
    address = (f"[{host}]:{port}" if ":" in host else f"{host}:{port}").encode()
    return INITIAL_MESSAGE_HEADER.pack(PROTOCOL_VERSIONS[0], sid, len(address)) + address


def encode_vote(vote: VoteMessage) -> bytes:
    """A notification with its length in front (``FastLeaderElection.buildMsg``)."""
    state, config = SERVER_STATES.index(vote.state), vote.config.encode()
    numbers = vote.leader, vote.zxid, vote.round % 2**64, vote.epoch
    body = _NOTIFICATION_V2.pack(state, *numbers, _NOTIFICATION_VERSION, len(config)) + config
    return _INT.pack(len(body)) + body


class ElectionDecoder(IncrementalDecoder[InitialMessage | VoteMessage | IgnoredMessage]):
    """One direction of an election connection; only the side that ``connected`` says hello."""

    def __init__(self, *, from_initiator: bool) -> None:
        super().__init__(partial(_parse_messages, from_initiator))


def _parse_messages(
    connected: bool, found: list[InitialMessage | VoteMessage | IgnoredMessage]
) -> Parser[None]:  # noqa: FBT001 - given above
    if connected:
        found.append((yield from _parse_initial_message()))
    while True:
        (length,) = _INT.unpack((yield 4))
        if length == SASL_MAGIC >> 32:
            raise DecodeError("the servers authenticate each other by SASL, which is not read")
        if not 0 < length <= MAX_MESSAGE_SIZE:
            raise DecodeError(f"a message cannot have {length} bytes")
        found.append(_decode_vote((yield length)))


def _parse_initial_message() -> Parser[InitialMessage]:
    """``InitialMessage.parse``; before 3.5 there was only the sid."""
    (version,) = _LONG.unpack((yield 8))
    if version >= 0:
        return InitialMessage(version, "")
    if version not in PROTOCOL_VERSIONS:
        raise DecodeError(f"unknown version {version} of the handshake")
    sid, length = struct.unpack(">qi", (yield 12))
    if not 0 < length <= MAX_ADDRESS_SIZE:
        raise DecodeError(f"an address cannot have {length} bytes")
    return InitialMessage(sid, (yield length).decode(errors="replace"))


def _decode_vote(message: bytes) -> VoteMessage | IgnoredMessage:
    """``WorkerReceiver.run``."""
    if len(message) < 28:
        return IgnoredMessage(f"a notification of {len(message)} bytes")
    state, leader, zxid, election_epoch = _NOTIFICATION_PREFIX.unpack_from(message)
    if not 0 <= state < len(SERVER_STATES):
        return IgnoredMessage(f"a notification of a server in state {state}")
    epoch = zxid >> 32
    config = b""
    if len(message) > 28:
        if len(message) < 40:
            return IgnoredMessage(f"a notification of {len(message)} bytes")
        epoch, version = struct.unpack_from(">qi", message, 28)
        if len(message) > 40 and version > 1:
            length = _INT.unpack_from(message, 40)[0] if len(message) >= 44 else -1
            if not 0 <= length <= len(message) - 44:
                return IgnoredMessage(f"a notification with a configuration of {length} bytes")
            config = message[44 : 44 + length]
    return VoteMessage(
        SERVER_STATES[state], leader, zxid, election_epoch, epoch, config.decode(errors="replace")
    )
