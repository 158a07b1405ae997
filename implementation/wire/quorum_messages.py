"""Converts between leader-learner messages and the `QuorumPacket` records that carry them.

Most messages are the model's. The *auxiliary* messages defined here play no part in consensus: pings, session
revalidation and ``sync`` responses. Forwarded client requests are auxiliary too.
"""

import struct
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace

from zabcheck.formats.config import config_string
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.quorum_packets import QuorumPacket, encode_packet
from zabcheck.formats.zxids import MAX_EPOCH, pack_zxid, unpack_zxid
from zabcheck.implementation.disk import entries
from zabcheck.implementation.replication import Request
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.log import Log, Stored

# As in Learner.registerWithLeader.
PROTOCOL_VERSION = 0x10000
# Sent in ACKEPOCH by a learner that had already accepted the new epoch. The leader does not count such an ACK.
EPOCH_ALREADY_ACCEPTED = -1
NO_ZXID = -1

_INT = struct.Struct(">i")
_LONG = struct.Struct(">q")
# Session id, cxid, opcode.
_REQUEST = struct.Struct(">qii")
# Session id, timeout.
_SESSION = struct.Struct(">qi")
# Session id, validity.
_REVALIDATE_RESPONSE = struct.Struct(">q?")
# Server id, protocol version, configuration version.
_LEARNER_INFO = struct.Struct(">qiq")


@dataclass(frozen=True)
class Ping:
    """A leader's heartbeat, or a learner's reply with the (id, timeout) of each recently active session."""

    zxid: Zxid = ZERO_ZXID
    # None from the leader. A reply must have a list, even an empty one, or Apache's leader rejects it.
    sessions: tuple[tuple[int, int], ...] | None = None


@dataclass(frozen=True)
class RevalidateRequest:
    """A learner's REVALIDATE, which asks whether the session of a reconnecting client is alive."""

    session: int
    timeout: int


@dataclass(frozen=True)
class RevalidateResponse:
    """The leader's REVALIDATE, which tells a learner whether a session is alive."""

    session: int
    valid: bool
    # The leader's last proposed zxid, which an observer cannot otherwise know. Apache's leaders do not send it.
    last_proposed: int = NO_ZXID


@dataclass(frozen=True)
class SyncResponse:
    """The leader's SYNC: all transactions proposed before the client's ``sync`` have been committed."""


@dataclass(frozen=True)
class LearnerInfo:
    """A learner's first packet (FOLLOWERINFO or OBSERVERINFO), with its server id."""

    sid: int
    observer: bool
    info: messages.FollowerInfo


@dataclass(frozen=True)
class ReceivedSnapshot(Stored):
    """The tree received in a SNAP: a serialized ``body`` and its last zxid, but no individual transactions."""

    body: bytes = b""


ModelPacket = messages.Packet
QuorumMessage = (
    messages.Packet | Ping | RevalidateRequest | RevalidateResponse | SyncResponse | LearnerInfo | Request
)


def encode_message(
    message: QuorumMessage, *, sid: int = 0, observer: bool = False, config: str = ""
) -> bytes:
    """Encode a message as a quorum packet. ``sid``, ``observer`` and ``config`` describe the sender.

    For SNAP, only the packet itself is encoded; the caller must send the snapshot and signature after it.
    """
    return encode_packet(_to_packet(message, sid=sid, observer=observer, config=config))


def encode_log_records(records: Iterable[tuple[int, bytes]]) -> Iterator[bytes]:
    """Yield a PROPOSAL and a COMMIT for each (zxid, payload) record, except for the last COMMIT.

    The model sends that COMMIT itself, for the placeholder transaction that stands for the records.
    """
    commit = b""
    for record_zxid, payload in records:
        yield commit + encode_packet(QuorumPacket("PROPOSAL", record_zxid, payload))
        commit = encode_packet(QuorumPacket("COMMIT", record_zxid))


def _to_packet(message: QuorumMessage, *, sid: int, observer: bool, config: str) -> QuorumPacket:
    """Convert a model or auxiliary message to the `QuorumPacket` that carries it."""
    match message:  # most frequent first; each reconfig form must precede its general form
        case messages.Commit(packet_zxid, designated=int(leader)):
            return QuorumPacket("COMMITANDACTIVATE", pack_zxid(packet_zxid), _LONG.pack(leader))
        case (
            messages.Commit(packet_zxid)
            | messages.Ack(packet_zxid)
            | messages.Diff(packet_zxid)
            | messages.Trunc(packet_zxid)
        ):
            return QuorumPacket(type(message).__name__.upper(), pack_zxid(packet_zxid))
        case messages.Inform(txn, designated=int(leader)):
            return QuorumPacket(
                "INFORMANDACTIVATE", pack_zxid(txn.zxid), _LONG.pack(leader) + entries.encode_entry(txn)
            )
        case messages.Proposal(txn) | messages.Inform(txn):
            return QuorumPacket(
                type(message).__name__.upper(), pack_zxid(txn.zxid), entries.encode_entry(txn)
            )
        case Request(session, cxid, opcode, body, auth):
            return QuorumPacket("REQUEST", NO_ZXID, _REQUEST.pack(session, cxid, opcode) + body, tuple(auth))
        case messages.FollowerInfo(epoch):
            name = "OBSERVERINFO" if observer else "FOLLOWERINFO"
            return QuorumPacket(
                name,
                epoch << 32,
                _LEARNER_INFO.pack(sid, PROTOCOL_VERSION, pack_zxid(message.version or ZERO_ZXID)),
            )
        case messages.LeaderInfo(epoch):
            return QuorumPacket("LEADERINFO", epoch << 32, _INT.pack(PROTOCOL_VERSION))
        case messages.AckEpoch(current, last):
            # Apache's leaders read only the epoch, and ignore the snapshot zxid after it.
            snapshot = b"" if message.snapshot is None else _LONG.pack(pack_zxid(message.snapshot))
            epoch = EPOCH_ALREADY_ACCEPTED if current is None else current
            return QuorumPacket("ACKEPOCH", pack_zxid(last), _INT.pack(epoch) + snapshot)
        case messages.Snap(tree):
            return QuorumPacket("SNAP", pack_zxid(tree.zxid))
        case messages.NewLeader(epoch):
            text = (
                config_string.encode_configuration(message.configuration) if message.configuration else config
            )
            return QuorumPacket("NEWLEADER", epoch << 32, text.encode())
        case messages.UpToDate(configuration=active):  # Apache's learners ignore the data
            data = config_string.encode_configuration(active).encode() if active else None
            return QuorumPacket("UPTODATE", NO_ZXID, data)
        case Ping(packet_zxid, sessions):
            data = None if sessions is None else b"".join(_SESSION.pack(*entry) for entry in sessions)
            return QuorumPacket("PING", pack_zxid(packet_zxid), data)
        case RevalidateRequest(session, timeout):
            return QuorumPacket("REVALIDATE", NO_ZXID, _SESSION.pack(session, timeout))
        case RevalidateResponse(session, valid, last_proposed):
            return QuorumPacket("REVALIDATE", last_proposed, _REVALIDATE_RESPONSE.pack(session, valid))
        case SyncResponse():
            return QuorumPacket("SYNC", 0)
    raise TypeError(message)


def _reject_short_data(
    decode: Callable[[QuorumPacket, bytes], QuorumMessage],
) -> Callable[[QuorumPacket], QuorumMessage]:
    """Adapt a decoder to take only the packet, and to raise `DecodeError` if the packet's data is too short."""

    def decode_checked(packet: QuorumPacket) -> QuorumMessage:
        data = packet.data or b""
        try:
            return decode(packet, data)
        except struct.error:
            raise DecodeError(f"{packet.type} has an invalid data length of {len(data)} bytes") from None

    return decode_checked


@_reject_short_data
def decode_from_learner(packet: QuorumPacket, data: bytes) -> QuorumMessage:
    """Decode a packet sent by a learner; raise `DecodeError` if it is malformed or of a type that only leaders send."""
    match packet.type:
        case "ACK":
            return messages.Ack(unpack_zxid(packet.zxid))
        case "REQUEST":
            session, cxid, opcode = _REQUEST.unpack_from(data)
            return Request(session, cxid, opcode, data[_REQUEST.size :], packet.identities)
        case "FOLLOWERINFO" | "OBSERVERINFO":
            (sid,) = _LONG.unpack_from(data)
            if (epoch := packet.zxid >> 32) >= MAX_EPOCH:  # a leader that accepted it could not restart
                raise DecodeError(f"no epoch follows the accepted epoch {epoch}")
            return LearnerInfo(sid, packet.type == "OBSERVERINFO", messages.FollowerInfo(epoch))
        case "ACKEPOCH":
            (epoch,) = _INT.unpack_from(data)
            has_snapshot = len(data) >= _INT.size + _LONG.size
            return messages.AckEpoch(
                None if epoch == EPOCH_ALREADY_ACCEPTED else epoch,
                unpack_zxid(packet.zxid),
                snapshot=unpack_zxid(_LONG.unpack_from(data, _INT.size)[0]) if has_snapshot else None,
            )
        case "PING":
            usable_size = len(data) - len(data) % _SESSION.size
            return Ping(unpack_zxid(packet.zxid), tuple(_SESSION.iter_unpack(data[:usable_size])))
        case "REVALIDATE":
            return RevalidateRequest(*_SESSION.unpack_from(data))
    raise DecodeError(f"unexpected {packet.type} from a learner")


@_reject_short_data
def decode_from_leader(packet: QuorumPacket, data: bytes) -> QuorumMessage:
    """Decode a packet sent by a leader; raise `DecodeError` if it is malformed or of a type that only learners send."""
    packet_zxid = unpack_zxid(packet.zxid)
    match packet.type:
        case "PROPOSAL":
            return messages.Proposal(_check_zxid_matches(packet, entries.decode_entry(data)))
        case "COMMIT":
            return messages.Commit(packet_zxid)
        case "LEADERINFO":
            return messages.LeaderInfo(packet_zxid.epoch)
        case "DIFF":
            return messages.Diff(packet_zxid)
        case "TRUNC":
            return messages.Trunc(packet_zxid)
        case "SNAP":
            return messages.Snap(
                ReceivedSnapshot(Log(last=Txn(packet_zxid, None)), packet_zxid, body=packet.database)
            )
        case "INFORM":
            return messages.Inform(_check_zxid_matches(packet, entries.decode_entry(data)))
        case "COMMITANDACTIVATE":
            return messages.Commit(packet_zxid, designated=_LONG.unpack_from(data)[0])
        case "INFORMANDACTIVATE":
            (leader,) = _LONG.unpack_from(data)
            return messages.Inform(
                _check_zxid_matches(packet, entries.decode_entry(data[_LONG.size :])), designated=leader
            )
        case "NEWLEADER":
            return messages.NewLeader(packet_zxid.epoch)
        case "UPTODATE":
            return messages.UpToDate()
        case "PING":
            return Ping(packet_zxid)
        case "SYNC":
            return SyncResponse()
        case "REVALIDATE":
            last_proposed = NO_ZXID if packet.zxid == to_unsigned64(NO_ZXID) else packet.zxid
            session, valid = _REVALIDATE_RESPONSE.unpack_from(data)
            return RevalidateResponse(session, valid, last_proposed)
    raise DecodeError(f"unexpected {packet.type} from a leader")


def add_reconfig_fields(message: QuorumMessage, packet: QuorumPacket) -> QuorumMessage:
    """Return ``message`` with the fields of ``packet`` that are decoded only if reconfiguration is enabled.

    These are the configuration in NEWLEADER and UPTODATE, and the configuration version and peer type in `LearnerInfo`.
    """
    data = packet.data or b""
    if isinstance(message, (messages.NewLeader, messages.UpToDate)) and data:
        return replace(
            message, configuration=config_string.decode_configuration(data.decode(errors="replace"))
        )
    if isinstance(message, LearnerInfo):
        version = _LEARNER_INFO.unpack_from(data)[2] if len(data) >= _LEARNER_INFO.size else 0
        return replace(
            message, info=replace(message.info, version=unpack_zxid(version), observes=message.observer)
        )
    return message


def _check_zxid_matches(packet: QuorumPacket, txn: Txn) -> Txn:
    """Return ``txn``; raise `DecodeError` if its zxid differs from that of the enclosing packet."""
    if pack_zxid(txn.zxid) != packet.zxid:
        raise DecodeError(
            f"{packet.type} has zxid {packet.zxid:#x}, but its transaction has zxid {pack_zxid(txn.zxid):#x}"
        )
    return txn
