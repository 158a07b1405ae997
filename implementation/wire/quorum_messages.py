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
from zabcheck.formats.wire.quorum_packets import QuorumPacket, encode_packet
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.disk import entries
from zabcheck.implementation.replication import Request
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.log import Log, Stored

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

PROTOCOL_VERSION = 0x10000
"""The version of the protocol that both sides speak (``Learner.registerWithLeader``)."""
EPOCH_ALREADY_ACCEPTED = -1
"""The number in ACKEPOCH of a learner that had accepted the epoch before, so that it is no answer."""
NO_ZXID = -1

_INT = struct.Struct(">i")
_LONG = struct.Struct(">q")
_REQUEST = struct.Struct(">qii")
_SESSION = struct.Struct(">qi")
_REVALIDATE_RESPONSE = struct.Struct(">q?")
_LEARNER_INFO = struct.Struct(">qiq")


@dataclass(frozen=True)
class Ping:
    """A heartbeat; the answer of a learner names the sessions that were active, with their time-outs."""

    zxid: Zxid = ZERO_ZXID
    sessions: tuple[tuple[int, int], ...] | None = None
    """``None`` in the question; a leader of ZooKeeper takes nothing but a list for an answer"""


@dataclass(frozen=True)
class RevalidateRequest:
    """A learner's question whether the session of a client that came to it is alive."""

    session: int
    timeout: int


@dataclass(frozen=True)
class RevalidateResponse:
    """A leader's answer to `Revalidate`."""

    session: int
    valid: bool
    last_proposed: int = NO_ZXID
    """the zxid of the last proposal, which an observer does not know; ZooKeeper's leaders do not tell it"""


@dataclass(frozen=True)
class SyncResponse:
    """A leader's answer to a client's ``sync``: all that was proposed before it was committed (SYNC)."""


@dataclass(frozen=True)
class LearnerInfo:
    """The first packet of a learner: FOLLOWERINFO or OBSERVERINFO, with its number."""

    sid: int
    observer: bool
    info: messages.FollowerInfo


@dataclass(frozen=True)
class ReceivedSnapshot(Stored):
    """A tree as SNAP brought it: which transactions are in it is not known, only the last zxid, and the bytes."""

    body: bytes = b""


ModelPacket = messages.Packet
"""the packets that the model's functions handle"""
QuorumMessage = (
    messages.Packet | Ping | RevalidateRequest | RevalidateResponse | SyncResponse | LearnerInfo | Request
)


def encode_message(what: QuorumMessage, *, sid: int = 0, observer: bool = False, config: str = "") -> bytes:
    """A packet of the model or of ours as bytes; ``sid`` and ``config`` are those of the sender.

    SNAP is only its head: the database follows (`zabcheck.formats.wire.quorum_packets.signed`).
    """
    return encode_packet(_to_packet(what, sid=sid, observer=observer, config=config))


def encode_log_records(records: Iterable[tuple[int, bytes]]) -> Iterator[bytes]:
    """Records of the log as a learner is sent them: a COMMIT behind each PROPOSAL, but for the last."""
    commit = b""
    for at, payload in records:
        yield commit + encode_packet(QuorumPacket("PROPOSAL", at, payload))
        commit = encode_packet(QuorumPacket("COMMIT", at))


def _to_packet(what: QuorumMessage, *, sid: int, observer: bool, config: str) -> QuorumPacket:
    match what:  # the most frequent first, each behind its form for a change of the ensemble
        case messages.Commit(at, designated=int(leader)):
            return QuorumPacket("COMMITANDACTIVATE", pack_zxid(at), _LONG.pack(leader))
        case messages.Commit(at) | messages.Ack(at) | messages.Diff(at) | messages.Trunc(at):
            return QuorumPacket(type(what).__name__.upper(), pack_zxid(at))
        case messages.Inform(txn, designated=int(leader)):
            return QuorumPacket(
                "INFORMANDACTIVATE", pack_zxid(txn.zxid), _LONG.pack(leader) + entries.encode_entry(txn)
            )
        case messages.Proposal(txn) | messages.Inform(txn):
            return QuorumPacket(type(what).__name__.upper(), pack_zxid(txn.zxid), entries.encode_entry(txn))
        case Request(session, cxid, kind, body, auth):
            return QuorumPacket("REQUEST", NO_ZXID, _REQUEST.pack(session, cxid, kind) + body, tuple(auth))
        case messages.FollowerInfo(epoch):
            name = "OBSERVERINFO" if observer else "FOLLOWERINFO"
            return QuorumPacket(
                name,
                epoch << 32,
                _LEARNER_INFO.pack(sid, PROTOCOL_VERSION, pack_zxid(what.version or ZERO_ZXID)),
            )
        case messages.LeaderInfo(epoch):
            return QuorumPacket("LEADERINFO", epoch << 32, _INT.pack(PROTOCOL_VERSION))
        case messages.AckEpoch(current, last):
            return QuorumPacket(
                "ACKEPOCH", pack_zxid(last), _INT.pack(EPOCH_ALREADY_ACCEPTED if current is None else current)
            )
        case messages.Snap(tree):
            return QuorumPacket("SNAP", pack_zxid(tree.zxid))
        case messages.NewLeader(epoch):
            text = config_string.encode_configuration(what.configuration) if what.configuration else config
            return QuorumPacket("NEWLEADER", epoch << 32, text.encode())
        case messages.UpToDate():
            return QuorumPacket("UPTODATE", NO_ZXID)
        case Ping(at, sessions):
            data = None if sessions is None else b"".join(_SESSION.pack(*each) for each in sessions)
            return QuorumPacket("PING", pack_zxid(at), data)
        case RevalidateRequest(session, timeout):
            return QuorumPacket("REVALIDATE", NO_ZXID, _SESSION.pack(session, timeout))
        case RevalidateResponse(session, valid, latest):
            return QuorumPacket("REVALIDATE", latest, _REVALIDATE_RESPONSE.pack(session, valid))
        case SyncResponse():
            return QuorumPacket("SYNC", 0)
    raise TypeError(what)


def _reject_short_data(
    reader: Callable[[QuorumPacket, bytes], QuorumMessage],
) -> Callable[[QuorumPacket], QuorumMessage]:
    """A reader of packets that refuses one whose data is too short."""

    def read(packet: QuorumPacket) -> QuorumMessage:
        data = packet.data or b""
        try:
            return reader(packet, data)
        except struct.error:
            raise DecodeError(f"{packet.type} with {len(data)} bytes of data") from None

    return read


@_reject_short_data
def decode_from_learner(packet: QuorumPacket, data: bytes) -> QuorumMessage:
    """The message in a packet that a learner sent to a leader."""
    match packet.type:
        case "ACK":
            return messages.Ack(unpack_zxid(packet.zxid))
        case "REQUEST":
            session, cxid, kind = _REQUEST.unpack_from(data)
            return Request(session, cxid, kind, data[_REQUEST.size :], packet.identities)
        case "FOLLOWERINFO" | "OBSERVERINFO":
            (sid,) = _LONG.unpack_from(data)
            return LearnerInfo(sid, packet.type == "OBSERVERINFO", messages.FollowerInfo(packet.zxid >> 32))
        case "ACKEPOCH":
            (epoch,) = _INT.unpack_from(data)
            return messages.AckEpoch(
                None if epoch == EPOCH_ALREADY_ACCEPTED else epoch, unpack_zxid(packet.zxid)
            )
        case "PING":
            whole = len(data) - len(data) % _SESSION.size
            return Ping(unpack_zxid(packet.zxid), tuple(_SESSION.iter_unpack(data[:whole])))
        case "REVALIDATE":
            return RevalidateRequest(*_SESSION.unpack_from(data))
    raise DecodeError(f"a learner does not send {packet.type}")


@_reject_short_data
def decode_from_leader(packet: QuorumPacket, data: bytes) -> QuorumMessage:
    """The message in a packet that a leader sent to a learner."""
    at = unpack_zxid(packet.zxid)
    match packet.type:
        case "PROPOSAL":
            return messages.Proposal(_check_zxid_matches(packet, entries.decode_entry(data)))
        case "COMMIT":
            return messages.Commit(at)
        case "LEADERINFO":
            return messages.LeaderInfo(at.epoch)
        case "DIFF":
            return messages.Diff(at)
        case "TRUNC":
            return messages.Trunc(at)
        case "SNAP":
            return messages.Snap(ReceivedSnapshot(Log(last=Txn(at, None)), at, body=packet.database))
        case "INFORM":
            return messages.Inform(_check_zxid_matches(packet, entries.decode_entry(data)))
        case "COMMITANDACTIVATE":
            return messages.Commit(at, designated=_LONG.unpack_from(data)[0])
        case "INFORMANDACTIVATE":
            (leader,) = _LONG.unpack_from(data)
            return messages.Inform(
                _check_zxid_matches(packet, entries.decode_entry(data[_LONG.size :])), designated=leader
            )
        case "NEWLEADER":
            return messages.NewLeader(at.epoch)
        case "UPTODATE":
            return messages.UpToDate()
        case "PING":
            return Ping(at)
        case "SYNC":
            return SyncResponse()
        case "REVALIDATE":
            latest = NO_ZXID if packet.zxid == NO_ZXID % 2**64 else packet.zxid
            session, valid = _REVALIDATE_RESPONSE.unpack_from(data)
            return RevalidateResponse(session, valid, latest)
    raise DecodeError(f"a leader does not send {packet.type}")


def add_reconfig_fields(what: QuorumMessage, packet: QuorumPacket) -> QuorumMessage:
    """A message with the part of its packet that only a server reads whose ensemble can change."""
    data = packet.data or b""
    if isinstance(what, messages.NewLeader) and data:
        return replace(what, configuration=config_string.decode_configuration(data.decode(errors="replace")))
    if isinstance(what, LearnerInfo):
        version = _LEARNER_INFO.unpack_from(data)[2] if len(data) >= _LEARNER_INFO.size else 0
        return replace(what, info=replace(what.info, version=unpack_zxid(version), observes=what.observer))
    return what


def _check_zxid_matches(packet: QuorumPacket, txn: Txn) -> Txn:
    if pack_zxid(txn.zxid) != packet.zxid:
        raise DecodeError(
            f"{packet.type} {packet.zxid:#x} has the transaction {pack_zxid(txn.zxid):#x} in it"
        )
    return txn
