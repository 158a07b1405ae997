"""Checks the packets on each leader-learner connection against the protocol's state machine.

The stages follow ``LearnerHandler.run`` and ``Learner.syncWithLeader``: agree on the epoch, synchronize the learner's
history, finish with NEWLEADER, and after UPTODATE acknowledge and commit proposals in order. Packets are ordered by
frame number, which is correct if one machine captured all of them.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.event import Closed, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.details.anomalies import AckBeforeNewleader, AnomalyKind, UnusualEpochStart
from zabcheck.traces.results.details.packets import (
    AckOfUnsentZxid,
    CommitPacketOutOfOrder,
    IncompleteDiff,
    PrematurePacket,
    ProposalOfWrongEpoch,
    ProposalPacketOutOfOrder,
    UnexpectedPacket,
    WrongAckEpoch,
    WrongNewleaderZxid,
    WrongSyncZxid,
)
from zabcheck.traces.rules.base import Rule, Violation, declare_property
from zabcheck.traces.rules.connections import (
    COMMIT_TYPES,
    INFORM_TYPES,
    LEARNER_INFO_TYPES,
    PROPOSAL_TYPES,
    SYNC_TYPES,
    ConnectionTable,
    LearnerConnection,
)
from zabcheck.traces.rules.packets.deferred_findings import DeferredFindings
from zabcheck.traces.zxid_ranges import EpochStartTracker, ZxidRanges

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

PACKET_ORDER = "PacketOrder"
PROPOSAL_CONSISTENT = "ProposalConsistent"
COMMIT_CONSISTENT = "CommitConsistent"
ACK_CONSISTENT = "AckConsistent"
SYNC_CONTENT = "SyncContent"
EPOCH_ANSWER = "EpochAnswer"

_HISTORY_TYPES = PROPOSAL_TYPES | COMMIT_TYPES
_BROADCAST_TYPES = _HISTORY_TYPES | {"PING", "REVALIDATE", "SYNC"}
# For each stage of one side: the packet types that it may send, each with the next stage.
LEADER_TRANSITIONS: dict[str, dict[str, str]] = {
    "connected": {"LEADERINFO": "epoch"},
    "epoch": dict.fromkeys(SYNC_TYPES, "history"),
    "history": dict.fromkeys(_HISTORY_TYPES, "history") | {"NEWLEADER": "established"},
    "established": dict.fromkeys(_HISTORY_TYPES | {"PING"}, "established") | {"UPTODATE": "broadcast"},
    "broadcast": dict.fromkeys(_BROADCAST_TYPES, "broadcast"),
    # Any of the three stages above, on a connection that was opened before the capture.
    "midstream": dict.fromkeys(_HISTORY_TYPES, "midstream")
    | dict.fromkeys(("PING", "REVALIDATE", "SYNC"), "midstream")
    | {"NEWLEADER": "established", "UPTODATE": "broadcast"},
}
LEARNER_TRANSITIONS: dict[str, dict[str, str]] = {
    "connecting": dict.fromkeys(LEARNER_INFO_TYPES, "connected"),
    "connected": {"ACKEPOCH": "promised"},
    "promised": {"ACK": "acknowledged"},
    "acknowledged": dict.fromkeys(("ACK", "PING", "REQUEST", "REVALIDATE"), "acknowledged"),
}
# For each packet type that responds to the peer: the stages that the peer must have reached.
REQUIRED_PEER_STAGES: dict[str, tuple[str, ...]] = {
    "LEADERINFO": ("connected", "promised", "acknowledged"),
    **dict.fromkeys(SYNC_TYPES, ("promised", "acknowledged")),
    "UPTODATE": ("acknowledged",),
    "ACKEPOCH": ("epoch", "history", "established", "broadcast"),
    **dict.fromkeys(("REQUEST", "PING", "REVALIDATE"), ("broadcast",)),
}


@dataclass(eq=False)
class ConnectionProtocolState(LearnerConnection):
    """A connection with the protocol stage of both sides and the zxids exchanged so far."""

    leader_stage: str = "connected"
    learner_stage: str = "connecting"
    accepted_epoch: int | None = None  # from FOLLOWERINFO or OBSERVERINFO
    leader_epoch: int | None = None  # from LEADERINFO
    learner_last_zxid: int | None = None  # from ACKEPOCH
    sync_packet: Sent | None = None
    previous_zxid: int | None = None  # the next proposal must be its successor
    may_overlap_snapshot: bool = False  # the first proposal after SNAP may already be in the snapshot
    proposed: ZxidRanges = field(default_factory=ZxidRanges)
    outstanding: ZxidRanges = field(default_factory=ZxidRanges)  # proposed but not committed
    last_committed: int | None = None
    ack_seen: bool = False
    last_packet: Sent | None = None
    first_proposed: int | None = None

    def may_predate_capture(self, zxid: int) -> bool:
        """Return whether the proposal with this zxid may have been sent before the first captured one."""
        return self.is_midstream and (self.first_proposed is None or zxid < self.first_proposed)


class PacketOrderRule(Rule):
    """Checks the order and the zxids of the packets on each connection, independently of other connections."""

    properties = (
        declare_property(PACKET_ORDER, "a packet capture"),
        declare_property(
            PROPOSAL_CONSISTENT,
            "a packet capture",
            "On every connection, each proposal is the successor of the previous one.",
        ),
        declare_property(
            COMMIT_CONSISTENT,
            "a packet capture",
            "Each COMMIT is for the oldest uncommitted proposal on its connection.",
        ),
        declare_property(
            ACK_CONSISTENT,
            "a packet capture",
            "Each ACK is for NEWLEADER or for a proposal that was sent earlier on its connection.",
        ),
        declare_property(SYNC_CONTENT, "a packet capture"),
        declare_property(EPOCH_ANSWER, "a packet capture"),
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._connections = ConnectionTable(ConnectionProtocolState)
        self._deferred = DeferredFindings(context)
        self._epoch_starts = EpochStartTracker()

    def get_handlers(self) -> EventHandlers:
        return {
            Sent: self._on_packet,
            Closed: self._on_closed,
            Missing: self._on_capture_gap,
            Unrecognised: self._on_capture_gap,
        }

    def finish(self) -> None:
        """Report the deferred findings."""
        self._deferred.finish()

    def _on_capture_gap(self, event: Missing | Unrecognised) -> None:
        """Stop checking a connection whose stream has a gap or cannot be parsed."""
        self._deferred.on_track_loss(event.track)
        self._connections.record_gap(event.track)

    def _on_closed(self, event: Closed) -> None:
        """Close one direction of a connection. A clean close proves that the track lost no packet."""
        self._deferred.on_track_progress(event.track)
        self._connections.close_direction(event.track)

    def _on_packet(self, event: Sent) -> None:
        """Check a packet against its connection's stages, then dispatch on its type."""
        self._deferred.on_track_progress(event.track)
        connection = self._connections.get_or_create(event)
        if connection.is_broken:
            return
        by_leader = connection.identify_sender(event)
        if connection.is_midstream and connection.last_packet is None:
            connection.leader_stage, connection.learner_stage = "midstream", "acknowledged"
            connection.ack_seen = True
        if by_leader:
            stage, transitions = connection.leader_stage, LEADER_TRANSITIONS[connection.leader_stage]
        else:
            stage, transitions = connection.learner_stage, LEARNER_TRANSITIONS[connection.learner_stage]
        next_stage = transitions.get(event.type)
        if next_stage is None:
            unexpected = UnexpectedPacket(event.type, connection.ends, stage, frozenset(transitions))
            violation = Violation(unexpected, events=_collect_events(connection.last_packet, event))
            self.context.record_failure(PACKET_ORDER, violation)
            connection.is_broken = True
            return
        # One check is for the sender's stage, and one for its peer's.
        is_peer_ready = not connection.is_midstream and (
            event.type not in REQUIRED_PEER_STAGES
            or self._check_peer_stage(connection, event, by_leader=by_leader)
        )
        self.context.record_passes(PACKET_ORDER, 2 if is_peer_ready else 1)
        if by_leader:
            connection.leader_stage, handler = next_stage, self._LEADER_PACKET_HANDLERS.get(event.type)
        else:
            connection.learner_stage, handler = next_stage, self._LEARNER_PACKET_HANDLERS.get(event.type)
        if handler is not None:
            handler(self, connection, event)
        connection.last_packet = event

    def _check_peer_stage(self, connection: ConnectionProtocolState, event: Sent, *, by_leader: bool) -> bool:
        """Return whether the peer has sent the packet which this one responds to. If not, defer a finding."""
        peer_stage = connection.learner_stage if by_leader else connection.leader_stage
        required = REQUIRED_PEER_STAGES[event.type]
        is_unconstrained = by_leader and event.type in ("PING", "REVALIDATE")  # both sides send these types
        if is_unconstrained or peer_stage in required:
            return True
        violation = Violation(
            PrematurePacket(event.type, connection.ends, peer_stage, required),
            events=_collect_events(connection.last_packet, event),
        )
        peer_track = connection.learner_track if by_leader else connection.leader_track
        self._deferred.defer(PACKET_ORDER, violation, [peer_track])
        return False

    # Discovery

    def _on_learner_info(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Record the learner's accepted epoch from FOLLOWERINFO or OBSERVERINFO."""
        connection.accepted_epoch = None if event.zxid is None else get_epoch(event.zxid)

    def _on_leaderinfo(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Record the epoch that the leader offers."""
        connection.leader_epoch = None if event.zxid is None else get_epoch(event.zxid)

    def _on_ackepoch(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that the learner refuses an older epoch, and reports -1 exactly for one that it already accepted."""
        if event.zxid is not None and not is_unset(event.zxid):
            connection.learner_last_zxid = event.zxid
        accepted, offered, reported = connection.accepted_epoch, connection.leader_epoch, event.epoch
        if accepted is None or offered is None or reported is None:
            return
        self.check(
            EPOCH_ANSWER,
            accepted <= offered and (reported == -1) == (accepted == offered),
            lambda: Violation(
                WrongAckEpoch(connection.learner, accepted, offered, reported),
                events=_collect_events(connection.last_packet, event),
                server=connection.learner,
            ),
        )

    # Synchronization

    def _on_sync_packet(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that a TRUNC is below the learner's last zxid and a DIFF is not."""
        zxid, learner_zxid = event.zxid, connection.learner_last_zxid
        connection.sync_packet = event
        connection.previous_zxid = learner_zxid if event.type == "DIFF" else zxid
        connection.may_overlap_snapshot = event.type == "SNAP"
        if learner_zxid is None or zxid is None or event.type == "SNAP":
            return
        # Counter 0 has no record, so a learner at that zxid may be ahead without having anything to truncate.
        diff_allowed = zxid >= learner_zxid or get_counter(learner_zxid) == 0
        self.check(
            SYNC_CONTENT,
            zxid < learner_zxid if event.type == "TRUNC" else diff_allowed,
            lambda: Violation(
                WrongSyncZxid(event.type, zxid, connection.learner, Hex(learner_zxid)),
                events=(event,),
                server=connection.leader,
            ),
        )

    def _on_newleader(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that NEWLEADER carries the epoch of LEADERINFO and follows a complete DIFF."""
        zxid = event.zxid
        if connection.leader_epoch is not None and zxid is not None:
            expected = make_zxid(connection.leader_epoch)
            self.check(
                SYNC_CONTENT,
                zxid == expected,
                lambda: Violation(
                    WrongNewleaderZxid(connection.learner, zxid, Hex(expected)),
                    events=(event,),
                    server=connection.leader,
                ),
            )
        self._check_diff_complete(connection, event)

    def _check_diff_complete(self, connection: ConnectionProtocolState, newleader: Sent) -> None:
        """Check that a non-empty DIFF has committed everything up to its announced zxid before NEWLEADER."""
        diff, learner_zxid = connection.sync_packet, connection.learner_last_zxid
        if diff is None or diff.type != "DIFF" or learner_zxid is None:
            return
        end = diff.zxid
        if end is None or end <= learner_zxid:
            return
        reached = learner_zxid if connection.last_committed is None else connection.last_committed
        self.check(
            SYNC_CONTENT,
            reached >= end,
            lambda: Violation(
                IncompleteDiff(connection.learner, end, Hex(reached)),
                events=(diff, newleader),
                server=connection.leader,
            ),
        )

    # Broadcast

    def _on_proposal(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that a PROPOSAL or INFORM is the successor of the previous zxid on the connection."""
        zxid, previous = event.zxid, connection.previous_zxid
        if zxid is None:
            return
        is_in_order = (
            previous is None
            or (connection.may_overlap_snapshot and zxid <= previous)
            or self._epoch_starts.accept_successor(previous, zxid)
        )
        connection.may_overlap_snapshot = False
        if is_in_order:
            self.context.record_pass(PROPOSAL_CONSISTENT)
        else:
            violation = Violation(
                ProposalPacketOutOfOrder(event.type, connection.learner, zxid, Hex(previous or 0)),
                events=_collect_events(connection.sync_packet, connection.last_packet, event),
                server=connection.leader,
            )
            self.context.record_failure(PROPOSAL_CONSISTENT, violation)
        self._check_proposal_epoch(connection, event)
        if previous is not None and self._epoch_starts.is_unusual_epoch_start(previous, zxid):
            self.context.add_anomaly(
                AnomalyKind.UNUSUAL_EPOCH_START, UnusualEpochStart(connection.learner, zxid), event
            )
        connection.previous_zxid = zxid
        connection.first_proposed = connection.first_proposed or zxid
        connection.proposed.add(zxid)
        if event.type in INFORM_TYPES:
            self._on_commit(connection, event)
        else:
            connection.outstanding.add(zxid)

    def _check_proposal_epoch(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that a proposal is from the leader's epoch or, before NEWLEADER, from an earlier one."""
        epoch, zxid = connection.leader_epoch, event.zxid
        if epoch is None or zxid is None:
            return
        before_newleader = connection.leader_stage == "history"
        if get_epoch(zxid) <= epoch if before_newleader else get_epoch(zxid) == epoch:
            self.context.record_pass(PROPOSAL_CONSISTENT)
        else:
            wrong_epoch = ProposalOfWrongEpoch(event.type, connection.learner, zxid, epoch, before_newleader)
            violation = Violation(wrong_epoch, events=(event,), server=connection.leader)
            self.context.record_failure(PROPOSAL_CONSISTENT, violation)

    def _on_commit(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that a COMMIT is for the oldest outstanding proposal, and that none is outstanding at an INFORM."""
        zxid, oldest = event.zxid, connection.outstanding.oldest
        if zxid is None or connection.may_predate_capture(zxid):
            return
        if oldest is None if event.type in INFORM_TYPES else zxid == oldest:
            self.context.record_pass(COMMIT_CONSISTENT)
        else:
            violation = Violation(
                CommitPacketOutOfOrder(
                    event.type, connection.learner, zxid, None if oldest is None else Hex(oldest)
                ),
                events=_collect_events(connection.last_packet, event),
                server=connection.leader,
            )
            self.context.record_failure(COMMIT_CONSISTENT, violation)
        if zxid == oldest or zxid in connection.outstanding:
            connection.outstanding.remove_through(zxid)
        connection.last_committed = max(zxid, connection.last_committed or 0)

    def _on_ack(self, connection: ConnectionProtocolState, event: Sent) -> None:
        """Check that an ACK is for a NEWLEADER or proposal sent on the connection. A failure is deferred."""
        zxid = event.zxid
        if zxid is None or connection.may_predate_capture(zxid):
            return
        if connection.is_midstream and get_counter(zxid) == 0:  # for a NEWLEADER of an unknown epoch
            return
        acks_newleader = connection.leader_epoch is not None and zxid == make_zxid(connection.leader_epoch)
        newleader_sent = connection.leader_stage in ("established", "broadcast")
        if newleader_sent if acks_newleader else zxid in connection.proposed:
            self.context.record_pass(ACK_CONSISTENT)
        else:
            violation = Violation(
                AckOfUnsentZxid(connection.leader, connection.learner, zxid),
                events=_collect_events(connection.last_packet, event),
                server=connection.learner,
            )
            self._deferred.defer(ACK_CONSISTENT, violation, [connection.leader_track])
        if not connection.ack_seen and not acks_newleader:
            early_ack = AckBeforeNewleader(connection.learner, connection.leader_epoch, zxid)
            self.context.add_anomaly(AnomalyKind.ACK_BEFORE_NEWLEADER, early_ack, event)
        connection.ack_seen = True

    _LEADER_PACKET_HANDLERS: Mapping[
        str, Callable[[PacketOrderRule, ConnectionProtocolState, Sent], None]
    ] = {
        "LEADERINFO": _on_leaderinfo,
        **dict.fromkeys(SYNC_TYPES, _on_sync_packet),
        "NEWLEADER": _on_newleader,
        **dict.fromkeys(PROPOSAL_TYPES, _on_proposal),
        **dict.fromkeys(COMMIT_TYPES, _on_commit),
    }
    _LEARNER_PACKET_HANDLERS: Mapping[
        str, Callable[[PacketOrderRule, ConnectionProtocolState, Sent], None]
    ] = {
        **dict.fromkeys(LEARNER_INFO_TYPES, _on_learner_info),
        "ACKEPOCH": _on_ackepoch,
        "ACK": _on_ack,
    }


def _collect_events(*events: Sent | None) -> tuple[Sent, ...]:
    """Return the arguments in order, without ``None`` and without duplicates."""
    return tuple({id(e): e for e in events if e is not None}.values())
