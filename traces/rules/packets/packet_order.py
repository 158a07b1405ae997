"""Each connection of a learner with its leader, on the wire: the order of packets, and what they say of one another.

As ``LearnerHandler.run`` and ``Learner.syncWithLeader`` have it: the epoch is agreed on, the learner's history is made
that of the leader, NEWLEADER ends it, and after UPTODATE proposals are acknowledged and committed one by one. Ordered
by the number of the frame, which is right as far as one machine captured all of them.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.event import Closed, Missing, Sent, Unrecognised
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.rules.base import Rule, declare_property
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
from zabcheck.traces.rules.zxid_ranges import EpochStartTracker, ZxidRanges

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

PACKET_ORDER = "PacketOrder"
PROPOSAL_CONSISTENT = "ProposalConsistent"
COMMIT_CONSISTENT = "CommitConsistent"
ACK_CONSISTENT = "AckConsistent"
SYNC_CONTENT = "SyncContent"
EPOCH_ANSWER = "EpochAnswer"

_HISTORY_TYPES = PROPOSAL_TYPES | COMMIT_TYPES
_BROADCAST_TYPES = _HISTORY_TYPES | {"PING", "REVALIDATE", "SYNC"}
LEADER_TRANSITIONS: dict[str, dict[str, str]] = {
    "connected": {"LEADERINFO": "epoch"},
    "epoch": dict.fromkeys(SYNC_TYPES, "history"),
    "history": dict.fromkeys(_HISTORY_TYPES, "history") | {"NEWLEADER": "established"},
    "established": dict.fromkeys(_HISTORY_TYPES | {"PING"}, "established") | {"UPTODATE": "broadcast"},
    "broadcast": dict.fromkeys(_BROADCAST_TYPES, "broadcast"),
}
"""The packets that a leader may send at each stage, each with the stage after it."""
LEARNER_TRANSITIONS: dict[str, dict[str, str]] = {
    "connecting": dict.fromkeys(LEARNER_INFO_TYPES, "connected"),
    "connected": {"ACKEPOCH": "promised"},
    "promised": {"ACK": "acknowledged"},
    "acknowledged": dict.fromkeys(("ACK", "PING", "REQUEST", "REVALIDATE"), "acknowledged"),
}
"""The same of a learner."""
REQUIRED_PEER_STAGES: dict[str, tuple[str, ...]] = {
    "LEADERINFO": ("connected", "promised", "acknowledged"),
    **dict.fromkeys(SYNC_TYPES, ("promised", "acknowledged")),
    "UPTODATE": ("acknowledged",),
    "ACKEPOCH": ("epoch", "history", "established", "broadcast"),
    **dict.fromkeys(("REQUEST", "PING", "REVALIDATE"), ("broadcast",)),
}
"""The stages that the other side must have reached, for packets that answer it."""


@dataclass(eq=False)
class ConnectionProtocolState(LearnerConnection):
    """A connection, and how far its two sides are."""

    leader_stage: str = "connected"
    learner_stage: str = "connecting"
    accepted_epoch: int | None = None
    """the epoch that the learner had accepted before"""
    leader_epoch: int | None = None
    """that the leader offers"""
    learner_last_zxid: int | None = None
    """the last zxid of the learner"""
    sync_packet: Sent | None = None
    previous_zxid: int | None = None
    """the zxid that the next proposal must follow"""
    may_overlap_snapshot: bool = False
    """a snapshot was sent and no proposal yet: the first ones may be in it already"""
    proposed: ZxidRanges = field(default_factory=ZxidRanges)
    outstanding: ZxidRanges = field(default_factory=ZxidRanges)
    """proposed and not committed"""
    last_committed: int | None = None
    ack_seen: bool = False
    """true if there was an acknowledgement"""
    last_packet: Sent | None = None


class PacketOrderRule(Rule):
    """The packets of each connection."""

    properties = (
        declare_property(PACKET_ORDER, "a packet capture"),
        declare_property(
            PROPOSAL_CONSISTENT,
            "a packet capture",
            "Each proposal follows the one before, on every connection.",
        ),
        declare_property(
            COMMIT_CONSISTENT,
            "a packet capture",
            "Each COMMIT is of the oldest proposal on its connection that is not committed.",
        ),
        declare_property(
            ACK_CONSISTENT,
            "a packet capture",
            "Each acknowledgement is of NEWLEADER or of a proposal that was sent before on its connection.",
        ),
        declare_property(SYNC_CONTENT, "a packet capture"),
        declare_property(EPOCH_ANSWER, "a packet capture"),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._connections = ConnectionTable(ConnectionProtocolState)
        self._deferred = DeferredFindings(ledger)
        self._epoch_starts = EpochStartTracker()

    def get_handlers(self) -> EventHandlers:
        """The packets of quorum connections, and their gaps."""
        return {
            Sent: self._on_packet,
            Closed: self._on_closed,
            Missing: self._on_capture_gap,
            Unrecognised: self._on_capture_gap,
        }

    def finish(self) -> None:
        """Nothing more comes."""
        self._deferred.finish()

    def _on_capture_gap(self, event: Missing | Unrecognised) -> None:
        self._deferred.on_track_loss(event.track)
        if (link := self._connections.find_by_track(event.track)) is not None:
            link.is_broken = True

    def _on_closed(self, event: Closed) -> None:
        self._deferred.on_track_progress(event.track)
        self._connections.close_direction(event.track)

    def _on_packet(self, event: Sent) -> None:
        self._deferred.on_track_progress(event.track)
        link = self._connections.get_or_create(event)
        if link.is_broken:
            return
        by_leader = link.identify_sender(event)
        if not self._check_and_advance_stage(link, event, by_leader=by_leader):
            link.is_broken = True
            return
        step = (self._LEADER_PACKET_HANDLERS if by_leader else self._LEARNER_PACKET_HANDLERS).get(event.type)
        if step is not None:
            step(self, link, event)
        link.last_packet = event

    def _check_and_advance_stage(
        self, link: ConnectionProtocolState, event: Sent, *, by_leader: bool
    ) -> bool:
        """True if a packet may come at this stage; what must have been said before may come to light later."""
        here, there = link.leader_stage, link.learner_stage
        if not by_leader:
            here, there = there, here
        allowed = (LEADER_TRANSITIONS if by_leader else LEARNER_TRANSITIONS)[here]
        after = allowed.get(event.type)
        if not self.context.judge(PACKET_ORDER, after is not None):
            self.report(
                PACKET_ORDER,
                observed=f"{event.type} between {link}, sent when the sender had reached the stage {here!r}",
                allowed=f"one of {', '.join(sorted(allowed))}",
                guard=f"{event.type} belongs to the stage {here!r}: it does not",
                events=_collect_events(link.last_packet, event),
            )
            return False
        both = by_leader and event.type in ("PING", "REVALIDATE")
        needs = () if both else REQUIRED_PEER_STAGES.get(event.type, ())
        if not needs or there in needs:
            self.context.check_counts[PACKET_ORDER] += 1
        else:
            self._deferred.defer(
                Finding(
                    property=PACKET_ORDER,
                    server=event.server,
                    observed=f"{event.type} between {link}, sent when the other side had only reached the stage "
                    f"{there!r}",
                    allowed=f"{event.type} when the other side has reached the stage {needs[0]!r}",
                    guard=f"stage of the other side, {there!r}, is one of {', '.join(needs)}",
                    events=_collect_events(link.last_packet, event),
                ),
                [link.learner_track if by_leader else link.leader_track],
            )
        if by_leader:
            link.leader_stage = str(after)
        else:
            link.learner_stage = str(after)
        return True

    # Discovery

    def _on_learner_info(self, link: ConnectionProtocolState, event: Sent) -> None:
        link.accepted_epoch = None if event.zxid is None else event.zxid >> 32

    def _on_leaderinfo(self, link: ConnectionProtocolState, event: Sent) -> None:
        link.leader_epoch = None if event.zxid is None else event.zxid >> 32

    def _on_ackepoch(self, link: ConnectionProtocolState, event: Sent) -> None:
        if event.zxid is not None and not is_unset(event.zxid):
            link.learner_last_zxid = event.zxid
        accepted, epoch = link.accepted_epoch, link.leader_epoch
        if accepted is None or epoch is None or event.epoch is None:
            return
        again = event.epoch == -1
        if not self.context.judge(EPOCH_ANSWER, accepted <= epoch and again == (accepted == epoch)):
            self.report(
                EPOCH_ANSWER,
                server=link.learner,
                observed=f"server {link.learner} had accepted epoch {accepted} and answers epoch {epoch} "
                f"with current epoch {event.epoch}",
                allowed="no answer"
                if accepted > epoch
                else "current epoch -1"
                if accepted == epoch
                else "its current epoch",
                guard=f"epoch -1 if and only if offered == accepted, and offered >= accepted: {epoch}, {accepted}",
                events=_collect_events(link.last_packet, event),
            )

    # Synchronization

    def _on_sync_packet(self, link: ConnectionProtocolState, event: Sent) -> None:
        link.sync_packet = event
        zxid = event.zxid
        link.previous_zxid = link.learner_last_zxid if event.type == "DIFF" else zxid
        link.may_overlap_snapshot = event.type == "SNAP"
        if link.learner_last_zxid is None or zxid is None or event.type == "SNAP":
            return
        had = link.learner_last_zxid
        # A learner at zxid epoch:0 has no record of that, so it may be ahead without having anything to cut off.
        fits = zxid < had if event.type == "TRUNC" else zxid >= had or had & 0xFFFFFFFF == 0
        if not self.context.judge(SYNC_CONTENT, fits):
            self.report(
                SYNC_CONTENT,
                server=link.leader,
                observed=f"{event.type} {zxid} for server {link.learner}, whose last zxid is {hex(had)}",
                allowed="TRUNC to an earlier zxid, DIFF to a later one, or SNAP",
                guard=f"end of the {event.type} is {'before' if event.type == 'TRUNC' else 'not before'} the last "
                f"zxid: {zxid}, {hex(had)}",
                events=(event,),
            )

    def _on_newleader(self, link: ConnectionProtocolState, event: Sent) -> None:
        end = None if link.sync_packet is None else link.sync_packet.zxid
        if link.leader_epoch is not None and event.zxid is not None:
            expected = link.leader_epoch << 32
            if not self.context.judge(SYNC_CONTENT, event.zxid == expected):
                self.report(
                    SYNC_CONTENT,
                    server=link.leader,
                    observed=f"NEWLEADER {event.zxid} for server {link.learner} after LEADERINFO {hex(expected)}",
                    allowed=f"NEWLEADER {hex(expected)}",
                    guard=f"zxid of NEWLEADER is that of LEADERINFO: {event.zxid} == {hex(expected)}",
                    events=(event,),
                )
        if (
            link.sync_packet is None
            or link.sync_packet.type != "DIFF"
            or link.learner_last_zxid is None
            or end is None
            or end <= link.learner_last_zxid
        ):
            return
        reached = link.learner_last_zxid if link.last_committed is None else link.last_committed
        sync = link.sync_packet
        if not self.context.judge(SYNC_CONTENT, reached >= end):
            self.report(
                SYNC_CONTENT,
                server=link.leader,
                observed=f"DIFF {end} for server {link.learner} is followed by transactions up to {hex(reached)} only",
                allowed=f"all committed transactions up to {end} before NEWLEADER",
                guard=f"last transaction committed before NEWLEADER is not before {end}: {hex(reached)}",
                events=(sync, event),
            )

    # Proposals and what becomes of them

    def _on_proposal(self, link: ConnectionProtocolState, event: Sent) -> None:
        if event.zxid is None:
            return
        zxid, last = event.zxid, link.previous_zxid
        known = (
            last is None
            or (link.may_overlap_snapshot and zxid <= last)
            or self._epoch_starts.accept_successor(last, zxid)
        )
        link.may_overlap_snapshot = False
        if not self.context.judge(PROPOSAL_CONSISTENT, known):
            self.report(
                PROPOSAL_CONSISTENT,
                server=link.leader,
                observed=f"{event.type} {zxid} for server {link.learner} comes after {hex(last or 0)}",
                allowed=f"{hex((last or 0) + 1)}, or the first of a later epoch",
                guard=f"zxid is the one before and 1, or the first of a later epoch: {zxid}, {hex(last or 0)}",
                events=_collect_events(link.sync_packet, link.last_packet, event),
            )
        self._check_proposal_epoch(link, event)
        if last is not None and self._epoch_starts.is_unusual_epoch_start(last, zxid):
            text = f"the first proposal of epoch {zxid >> 32} to server {link.learner} is {zxid}"
            self.context.add_anomaly("epoch does not begin at 1", text, event)
        link.previous_zxid = zxid
        link.proposed.add(zxid)
        if event.type in INFORM_TYPES:
            self._on_commit(link, event)
        else:
            link.outstanding.add(zxid)

    def _check_proposal_epoch(self, link: ConnectionProtocolState, event: Sent) -> None:
        """After NEWLEADER all is of the leader's epoch, and nothing ever of a later one."""
        if link.leader_epoch is None or event.zxid is None:
            return
        epoch, of = link.leader_epoch, event.zxid >> 32
        old = link.leader_stage == "history"
        if not self.context.judge(PROPOSAL_CONSISTENT, of <= epoch if old else of == epoch):
            self.report(
                PROPOSAL_CONSISTENT,
                server=link.leader,
                observed=f"{event.type} {event.zxid} for server {link.learner} in epoch {epoch}",
                allowed=f"proposals of epoch {epoch}{' or earlier' if old else ''}",
                guard=f"epoch of the proposal {'<=' if old else '=='} epoch of the leader: {of}, {epoch}",
                events=(event,),
            )

    def _on_commit(self, link: ConnectionProtocolState, event: Sent) -> None:
        if event.zxid is None:
            return
        zxid = event.zxid
        inform = event.type in INFORM_TYPES
        oldest = link.outstanding.oldest
        if not self.context.judge(COMMIT_CONSISTENT, oldest is None if inform else zxid == oldest):
            self.report(
                COMMIT_CONSISTENT,
                server=link.leader,
                observed=f"{event.type} {zxid} for server {link.learner}, whose oldest uncommitted proposal is "
                f"{'none' if oldest is None else hex(oldest)}",
                allowed="nothing to commit" if oldest is None else f"COMMIT {hex(oldest)}",
                guard=f"zxid is that of the oldest uncommitted proposal: {zxid}, "
                f"{'none' if oldest is None else hex(oldest)}",
                events=_collect_events(link.last_packet, event),
            )
        if zxid in link.outstanding:
            link.outstanding.remove_through(zxid)
        link.last_committed = max(zxid, link.last_committed or 0)

    def _on_ack(self, link: ConnectionProtocolState, event: Sent) -> None:
        if event.zxid is None:
            return
        zxid = event.zxid
        newleader = link.leader_epoch is not None and zxid == link.leader_epoch << 32
        sent = link.leader_stage in ("established", "broadcast") if newleader else zxid in link.proposed
        if sent:
            self.context.check_counts[ACK_CONSISTENT] += 1
        else:
            self._deferred.defer(
                Finding(
                    property=ACK_CONSISTENT,
                    server=link.learner,
                    observed=f"server {link.learner} acknowledges {zxid}, which leader {link.leader} had not sent it",
                    allowed="ACK of the leader's epoch after NEWLEADER, or of a proposal that was sent",
                    guard=f"{zxid} is among what was sent on this connection: it is not",
                    events=_collect_events(link.last_packet, event),
                ),
                [link.leader_track],
            )
        if not link.ack_seen:
            link.ack_seen = True
            if not newleader:
                text = (
                    f"the first acknowledgement of server {link.learner} in epoch {link.leader_epoch} is of {zxid}, "
                    "not of NEWLEADER, so the leader does not count it (ZOOKEEPER-4685)"
                )
                self.context.add_anomaly("acknowledged before NEWLEADER", text, event)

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
    """The events that there are, each once."""
    return tuple({id(e): e for e in events if e is not None}.values())
