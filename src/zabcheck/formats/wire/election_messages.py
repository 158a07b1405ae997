"""Messages on an election connection: a handshake of the side that connected, then notifications both ways.

As ``QuorumCnxManager`` frames them and ``FastLeaderElection`` fills them. A notification has 28 bytes in the oldest
releases, 40 with the peer's epoch, and a version and the configuration behind that since 3.4.6.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError, Incremental

if TYPE_CHECKING:
    from zabcheck.formats.streams.incremental import Parser

VERSIONS = (-65536, -65535)
"""Of the handshake: with one address, or with several (``PROTOCOL_VERSION_V1`` and ``V2``)."""
MOST_ADDRESS = 2048
MOST_MESSAGE = 512 * 1024
"""``PACKETMAXSIZE``."""
SASL = -0xA0DBCAFECAFE1234 % 2**64
"""The first bytes of a packet of ``QuorumAuth``."""
STATES = ("looking", "following", "leading", "observing")
"""The states of a server, by their numbers (``FastLeaderElection.buildMsg``)."""

_LONG = struct.Struct(">q")
_INT = struct.Struct(">i")
_OLDEST = struct.Struct(">iqQQ")
_NEWEST = struct.Struct(">iqQQqii")
_NEWEST_VERSION = 2
HELLO = struct.Struct(">qqi")
"""The beginning of a greeting: version, sid, and the length of the address that follows."""


@dataclass(frozen=True, slots=True)
class Hello:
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
class Strange:
    """A message that a server ignores."""

    why: str


def encode_hello(sid: int, host: str, port: int) -> bytes:
    """The greeting of a server that listens at one address (``QuorumCnxManager.initiateConnection``)."""
    address = (f"[{host}]:{port}" if ":" in host else f"{host}:{port}").encode()
    return HELLO.pack(VERSIONS[0], sid, len(address)) + address


def encode_vote(vote: VoteMessage) -> bytes:
    """A notification with its length in front (``FastLeaderElection.buildMsg``)."""
    state, config = STATES.index(vote.state), vote.config.encode()
    numbers = vote.leader, vote.zxid, vote.round % 2**64, vote.epoch
    body = _NEWEST.pack(state, *numbers, _NEWEST_VERSION, len(config)) + config
    return _INT.pack(len(body)) + body


class ElectionDecoder(Incremental[Hello | VoteMessage | Strange]):
    """One direction of an election connection; only the side that ``connected`` says hello."""

    def __init__(self, *, connected: bool) -> None:
        super().__init__(partial(_messages, connected))


def _messages(connected: bool, found: list[Hello | VoteMessage | Strange]) -> Parser[None]:  # noqa: FBT001 - given above
    if connected:
        found.append((yield from _hello()))
    while True:
        (length,) = _INT.unpack((yield 4))
        if length == SASL >> 32:
            raise DecodeError("the servers authenticate each other by SASL, which is not read")
        if not 0 < length <= MOST_MESSAGE:
            raise DecodeError(f"a message cannot have {length} bytes")
        found.append(_vote((yield length)))


def _hello() -> Parser[Hello]:
    """``InitialMessage.parse``; before 3.5 there was only the sid."""
    (version,) = _LONG.unpack((yield 8))
    if version >= 0:
        return Hello(version, "")
    if version not in VERSIONS:
        raise DecodeError(f"unknown version {version} of the handshake")
    sid, length = struct.unpack(">qi", (yield 12))
    if not 0 < length <= MOST_ADDRESS:
        raise DecodeError(f"an address cannot have {length} bytes")
    return Hello(sid, (yield length).decode(errors="replace"))


def _vote(message: bytes) -> VoteMessage | Strange:
    """``WorkerReceiver.run``."""
    if len(message) < 28:
        return Strange(f"a notification of {len(message)} bytes")
    state, leader, zxid, election_epoch = _OLDEST.unpack_from(message)
    if not 0 <= state < len(STATES):
        return Strange(f"a notification of a server in state {state}")
    epoch = zxid >> 32
    config = b""
    if len(message) > 28:
        if len(message) < 40:
            return Strange(f"a notification of {len(message)} bytes")
        epoch, version = struct.unpack_from(">qi", message, 28)
        if len(message) > 40 and version > 1:
            length = _INT.unpack_from(message, 40)[0] if len(message) >= 44 else -1
            if not 0 <= length <= len(message) - 44:
                return Strange(f"a notification with a configuration of {length} bytes")
            config = message[44 : 44 + length]
    return VoteMessage(STATES[state], leader, zxid, election_epoch, epoch, config.decode(errors="replace"))
