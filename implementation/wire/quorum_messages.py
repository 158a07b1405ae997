"""Messages between a leader and a learner, as the packets that carry them (`zabcheck.formats.wire.quorum_packets`).

Most are packets of the model. The rest is not about agreement: heartbeats, requests that a learner hands on, sessions
that move, the end of a ``sync``.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.formats.config import config_string
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.quorum_packets import Packet, encode
from zabcheck.formats.zxids import number, zxid
from zabcheck.implementation.disk import entries
from zabcheck.implementation.replication import Request
from zabcheck.model.transaction import NONE, Txn, Zxid
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.log import Log, Stored

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

PROTOCOL = 0x10000
"""The version of the protocol that both sides speak (``Learner.registerWithLeader``)."""
OLD_EPOCH = -1
"""The number in ACKEPOCH of a learner that had accepted the epoch before, so that it is no answer."""
NO_ZXID = -1

_INT = struct.Struct(">i")
_LONG = struct.Struct(">q")
_REQUEST = struct.Struct(">qii")
_SESSION = struct.Struct(">qi")
_VALID = struct.Struct(">q?")
_LEARNER = struct.Struct(">qiq")


@dataclass(frozen=True)
class Ping:
    """A heartbeat; the answer of a learner names the sessions that were active, with their time-outs."""

    zxid: Zxid = NONE
    sessions: tuple[tuple[int, int], ...] | None = None
    """``None`` in the question; a leader of ZooKeeper takes nothing but a list for an answer"""


@dataclass(frozen=True)
class Revalidate:
    """A learner's question whether the session of a client that came to it is alive."""

    session: int
    timeout: int


@dataclass(frozen=True)
class Revalidated:
    """A leader's answer to `Revalidate`."""

    session: int
    valid: bool
    latest: int = NO_ZXID
    """the zxid of the last proposal, which an observer does not know; ZooKeeper's leaders do not tell it"""


@dataclass(frozen=True)
class Synced:
    """A leader's answer to a client's ``sync``: all that was proposed before it was committed (SYNC)."""


@dataclass(frozen=True)
class Joined:
    """The first packet of a learner: FOLLOWERINFO or OBSERVERINFO, with its number."""

    sid: int
    observer: bool
    info: messages.FollowerInfo


@dataclass(frozen=True)
class ReceivedTree(Stored):
    """A tree as SNAP brought it: which transactions are in it is not known, only the last zxid, and the bytes."""

    body: bytes = b""


MODEL = messages.Packet
"""the packets that the model's functions handle"""
Wire = messages.Packet | Ping | Revalidate | Revalidated | Synced | Joined | Request


def encoded(what: Wire, *, sid: int = 0, observer: bool = False, config: str = "") -> bytes:
    """A packet of the model or of ours as bytes; ``sid`` and ``config`` are those of the sender.

    SNAP is only its head: the database follows (`zabcheck.formats.wire.quorum_packets.signed`).
    """
    return encode(_packet(what, sid=sid, observer=observer, config=config))


def proposed(records: Iterable[tuple[int, bytes]]) -> Iterator[bytes]:
    """Records of the log as a learner is sent them: a COMMIT behind each PROPOSAL, but for the last."""
    commit = b""
    for at, payload in records:
        yield commit + encode(Packet("PROPOSAL", at, payload))
        commit = encode(Packet("COMMIT", at))


def _packet(what: Wire, *, sid: int, observer: bool, config: str) -> Packet:
    match what:  # the most frequent first, each behind its form for a change of the ensemble
        case messages.Commit(at, designated=int(leader)):
            return Packet("COMMITANDACTIVATE", number(at), _LONG.pack(leader))
        case messages.Commit(at) | messages.Ack(at) | messages.Diff(at) | messages.Trunc(at):
            return Packet(type(what).__name__.upper(), number(at))
        case messages.Inform(txn, designated=int(leader)):
            return Packet("INFORMANDACTIVATE", number(txn.zxid), _LONG.pack(leader) + entries.encoded(txn))
        case messages.Proposal(txn) | messages.Inform(txn):
            return Packet(type(what).__name__.upper(), number(txn.zxid), entries.encoded(txn))
        case Request(session, cxid, kind, body, auth):
            return Packet("REQUEST", NO_ZXID, _REQUEST.pack(session, cxid, kind) + body, tuple(auth))
        case messages.FollowerInfo(epoch):
            name = "OBSERVERINFO" if observer else "FOLLOWERINFO"
            return Packet(name, epoch << 32, _LEARNER.pack(sid, PROTOCOL, number(what.version or NONE)))
        case messages.LeaderInfo(epoch):
            return Packet("LEADERINFO", epoch << 32, _INT.pack(PROTOCOL))
        case messages.AckEpoch(current, last):
            return Packet("ACKEPOCH", number(last), _INT.pack(OLD_EPOCH if current is None else current))
        case messages.Snap(tree):
            return Packet("SNAP", number(tree.zxid))
        case messages.NewLeader(epoch):
            text = config_string.encoded(what.configuration) if what.configuration else config
            return Packet("NEWLEADER", epoch << 32, text.encode())
        case messages.UpToDate():
            return Packet("UPTODATE", NO_ZXID)
        case Ping(at, sessions):
            data = None if sessions is None else b"".join(_SESSION.pack(*each) for each in sessions)
            return Packet("PING", number(at), data)
        case Revalidate(session, timeout):
            return Packet("REVALIDATE", NO_ZXID, _SESSION.pack(session, timeout))
        case Revalidated(session, valid, latest):
            return Packet("REVALIDATE", latest, _VALID.pack(session, valid))
        case Synced():
            return Packet("SYNC", 0)
    raise TypeError(what)


def _strict(reader: Callable[[Packet, bytes], Wire]) -> Callable[[Packet], Wire]:
    """A reader of packets that refuses one whose data is too short."""

    def read(packet: Packet) -> Wire:
        data = packet.data or b""
        try:
            return reader(packet, data)
        except struct.error:
            raise DecodeError(f"{packet.type} with {len(data)} bytes of data") from None

    return read


@_strict
def from_learner(packet: Packet, data: bytes) -> Wire:
    """The message in a packet that a learner sent to a leader."""
    match packet.type:
        case "ACK":
            return messages.Ack(zxid(packet.zxid))
        case "REQUEST":
            session, cxid, kind = _REQUEST.unpack_from(data)
            return Request(session, cxid, kind, data[_REQUEST.size :], packet.identities)
        case "FOLLOWERINFO" | "OBSERVERINFO":
            (sid,) = _LONG.unpack_from(data)
            return Joined(sid, packet.type == "OBSERVERINFO", messages.FollowerInfo(packet.zxid >> 32))
        case "ACKEPOCH":
            (epoch,) = _INT.unpack_from(data)
            return messages.AckEpoch(None if epoch == OLD_EPOCH else epoch, zxid(packet.zxid))
        case "PING":
            whole = len(data) - len(data) % _SESSION.size
            return Ping(zxid(packet.zxid), tuple(_SESSION.iter_unpack(data[:whole])))
        case "REVALIDATE":
            return Revalidate(*_SESSION.unpack_from(data))
    raise DecodeError(f"a learner does not send {packet.type}")


@_strict
def from_leader(packet: Packet, data: bytes) -> Wire:
    """The message in a packet that a leader sent to a learner."""
    at = zxid(packet.zxid)
    match packet.type:
        case "PROPOSAL":
            return messages.Proposal(_same(packet, entries.decoded(data)))
        case "COMMIT":
            return messages.Commit(at)
        case "LEADERINFO":
            return messages.LeaderInfo(at.epoch)
        case "DIFF":
            return messages.Diff(at)
        case "TRUNC":
            return messages.Trunc(at)
        case "SNAP":
            return messages.Snap(ReceivedTree(Log(last=Txn(at, None)), at, body=packet.database))
        case "INFORM":
            return messages.Inform(_same(packet, entries.decoded(data)))
        case "COMMITANDACTIVATE":
            return messages.Commit(at, designated=_LONG.unpack_from(data)[0])
        case "INFORMANDACTIVATE":
            (leader,) = _LONG.unpack_from(data)
            return messages.Inform(_same(packet, entries.decoded(data[_LONG.size :])), designated=leader)
        case "NEWLEADER":
            return messages.NewLeader(at.epoch)
        case "UPTODATE":
            return messages.UpToDate()
        case "PING":
            return Ping(at)
        case "SYNC":
            return Synced()
        case "REVALIDATE":
            latest = NO_ZXID if packet.zxid == NO_ZXID % 2**64 else packet.zxid
            session, valid = _VALID.unpack_from(data)
            return Revalidated(session, valid, latest)
    raise DecodeError(f"a leader does not send {packet.type}")


def with_configuration(what: Wire, packet: Packet) -> Wire:
    """A message with the part of its packet that only a server reads whose ensemble can change."""
    data = packet.data or b""
    if isinstance(what, messages.NewLeader) and data:
        return replace(what, configuration=config_string.decoded(data.decode(errors="replace")))
    if isinstance(what, Joined):
        version = _LEARNER.unpack_from(data)[2] if len(data) >= _LEARNER.size else 0
        return replace(what, info=replace(what.info, version=zxid(version), observes=what.observer))
    return what


def _same(packet: Packet, txn: Txn) -> Txn:
    if number(txn.zxid) != packet.zxid:
        raise DecodeError(f"{packet.type} {packet.zxid:#x} has the transaction {number(txn.zxid):#x} in it")
    return txn
