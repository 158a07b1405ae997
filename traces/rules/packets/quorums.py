"""Quorums on the wire: the servers that gave a leader their word, and those that may have given it unheard.

A capture may lack connections, or have some that cannot be read. Then a quorum that is not seen is not decided.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.event import Ballot, Closed, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.rules.ack_tracker import AckTracker, Rollback, format_sids
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.connections import ConnectionTable, LearnerConnection
from zabcheck.traces.rules.packets.deferred_findings import DeferredFindings, get_capture_name

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.base import ValidationContext

MAX_SERVER_PAIRS = 20_000
"""Pairs of servers that are remembered, since a connection of theirs was seen."""
OPAQUE_PROTOCOLS = ("TLS", "SASL")
"""Words that tell that a connection could not be understood, but may be one of servers."""
MEMBERSHIP_TRACK = "the ensemble"
"""The track on which a change of the ensemble would show: findings about quorums wait for it to the end."""


@dataclass(eq=False)
class LearnerSyncState(LearnerConnection):
    """A connection, and what the learner brought."""

    info_packet: Sent | None = None
    info_position: int = 0
    """the number of its FOLLOWERINFO among all packets"""
    leadership: CapturedLeadership | None = None
    unattributed_leaderinfo: Sent | None = None
    """LEADERINFO, if it was not known then who the leader is"""
    sync_packet: Sent | None = None
    history_end: int = 0
    """the last zxid of the history that it was given so far"""
    learner_last_zxid: int | None = None
    """the last zxid that the learner reported"""
    rollback: Rollback | None = None
    """the earlier zxid to which it was synchronized"""
    last_committed: int = 0
    """the last zxid that it was told to commit"""


@dataclass(eq=False)
class CapturedLeadership:
    """A leader's time with one epoch."""

    capture: str
    leader: int
    epoch: int
    leaderinfo: Sent
    position: int
    start_captured: bool = False
    """true if its beginning was seen: a quorum came to it"""
    connections: list[LearnerSyncState] = field(default_factory=list)
    epoch_ackers: set[int] = field(default_factory=set)
    sync_started: bool = False
    """true if a learner was synchronized"""
    history_end_by_learner: dict[int, int] = field(default_factory=dict)
    """the end of the history with which a server got NEWLEADER"""
    newleader_ack_positions: dict[int, int] = field(default_factory=dict)
    """the number of each server's acknowledgement of NEWLEADER among all packets"""
    is_active: bool = False
    initial_history_packet: Sent | None = None
    """the DIFF or SNAP with the latest zxid of an earlier epoch: what the leader began with"""
    acks: AckTracker = field(default_factory=AckTracker)
    synced_connections: dict[int, LearnerSyncState] = field(default_factory=dict)
    """the latest connection on which a server got NEWLEADER"""
    last_committed: int = 0
    last_commit_packet: Sent | None = None
    """the packet that showed that so much is committed"""
    undecided_properties: set[str] = field(default_factory=set)
    """properties of which it was told that they are not decided"""


class CaptureQuorumRule(Rule):
    """The part of a rule over all connections that knows whom a capture lets hear."""

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._connections = ConnectionTable(LearnerSyncState)
        self._deferred = DeferredFindings(ledger)
        self._awaiting_leaderinfo: dict[tuple[str, int], dict[str, LearnerSyncState]] = {}
        self._captured_pairs: set[tuple[str, frozenset[int | None]]] = set()
        self._unreadable_positions: dict[tuple[str, int | None], int] = {}
        """servers with a connection that cannot be read, by capture, and where; ``None`` for one of unknown servers"""
        self._position = 0
        self._reconfigured = False

    def finish(self) -> None:
        """Nothing more comes."""
        self._deferred.finish()

    # What is seen

    def _record_server_pair(self, event: Ballot | Sent) -> None:
        if event.server is not None and event.to is not None and len(self._captured_pairs) < MAX_SERVER_PAIRS:
            self._captured_pairs.add((get_capture_name(event.track), frozenset((event.server, event.to))))

    def _on_capture_gap(self, event: Missing | Unrecognised) -> None:
        self._deferred.on_track_loss(event.track)
        link = self._connections.find_by_track(event.track)
        if link is not None:
            link.is_broken = True
        elif event.track.count("/") > 1 and (
            isinstance(event, Missing) or any(w in event.what for w in OPAQUE_PROTOCOLS)
        ):
            self._mark_unreadable(get_capture_name(event.track), event.server)

    def _mark_unreadable(self, capture: str, sid: int | None) -> None:
        """From now on it is known that a server said something that cannot be read; ``None`` is any server."""
        self._unreadable_positions[capture, sid] = self._position
        for each in self.members.before_zxid().voters if sid is None else (sid,):
            self._deferred.on_track_loss(_make_unseen_track_name(capture, each))

    def _on_closed(self, event: Closed) -> None:
        """End a connection. A learner that came and left still counts (``Leader.getEpochToPropose``)."""
        self._deferred.on_track_progress(event.track)
        self._connections.close_direction(event.track)

    def _find_unobserved_voters(self, reign: CapturedLeadership) -> frozenset[int]:
        """Voters that may have given their word without being heard."""
        capture, leader = reign.capture, reign.leader
        broken = {m.learner for m in reign.connections if m.is_broken}
        heard = self._find_readable_learners(reign)
        return frozenset(
            sid
            for sid in self.members.before_zxid().voters
            if sid in broken
            or any(
                self._unreadable_positions.get((capture, who), -1) >= reign.position for who in (sid, None)
            )
            or (sid not in heard and not self._would_be_captured(capture, sid, leader))
        )

    @staticmethod
    def _find_readable_learners(reign: CapturedLeadership) -> set[int | None]:
        """The learners that have a connection with the leader that can be read."""
        return {m.learner for m in reign.connections} - {m.learner for m in reign.connections if m.is_broken}

    def _would_be_captured(self, capture: str, sid: int, leader: int) -> bool:
        """True if a connection of the two would have been captured and understood: it was in other cases."""
        met = (capture, frozenset((sid, leader))) in self._captured_pairs
        return met and not any((capture, who) in self._unreadable_positions for who in (sid, None))

    def _check_quorum(
        self,
        name: str,
        members: RecordedEnsemble,
        reign: CapturedLeadership,
        given: Iterable[int],
        event: Sent,
        what: str,
        finding: Finding | None = None,
    ) -> None:
        """Decide whether enough servers gave their word, if all that may have are heard."""
        inside = frozenset((*given, reign.leader))
        if members.is_quorum(inside):
            self.context.check_counts[name] += 1
            return
        unseen = self._find_unobserved_voters(reign)
        if self._reconfigured:
            self._flag_undecided(name, reign, event, "the ensemble was reconfigured")
            return
        if members.is_quorum(inside | unseen) or (event.type != "LEADERINFO" and not reign.start_captured):
            lacks = f"what {format_sids(unseen - inside)} said" if unseen - inside else "its beginning"
            self._flag_undecided(name, reign, event, f"the capture does not show {lacks}")
            return
        self._deferred.defer(
            finding
            or Finding(
                property=name,
                server=reign.leader,
                observed=f"leader {reign.leader} of epoch {reign.epoch} sends {event.type} {format_packet_zxid(event)} when "
                f"{format_sids(inside)} {what}, itself counted",
                allowed=f"{event.type} after a quorum {what}",
                guard=f"a quorum of {format_sids(members.voters)} is within {format_sids(inside)}",
                events=(reign.leaderinfo, event),
            ),
            [m.learner_track for m in reign.connections if not m.is_broken and m.learner not in inside]
            + [
                m.learner_track
                for m in self._awaiting_leaderinfo.get((reign.capture, reign.leader), {}).values()
                if m.learner not in inside
            ]
            + [
                _make_unseen_track_name(reign.capture, sid)
                for sid in members.voters
                if sid not in self._find_readable_learners(reign)
            ]
            + [MEMBERSHIP_TRACK],
        )

    def _flag_undecided(self, name: str, reign: CapturedLeadership, event: Sent, why: str) -> None:
        if name not in reign.undecided_properties:
            reign.undecided_properties.add(name)
            text = f"{name} of epoch {reign.epoch} is not decided: {why}"
            self.context.add_anomaly("undecided", text, event)


def _make_unseen_track_name(capture: str, sid: int) -> str:
    """The track that stands for the connections of a server that were not seen."""
    return f"{capture}: server {sid}"


def format_packet_zxid(event: Sent) -> str:
    """The zxid of a packet, if it has one."""
    return "" if event.zxid is None else str(Hex(event.zxid))
