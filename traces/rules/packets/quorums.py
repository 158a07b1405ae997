"""Checks a leader's quorums in a packet capture that may be incomplete.

A capture may lack connections or contain unreadable ones. A quorum check is left undecided whenever the voters that
could have responded unobserved would complete the quorum.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.event import Ballot, Closed, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.results.details.anomalies import AnomalyKind, QuorumUndecided
from zabcheck.traces.results.details.packets import PacketWithoutQuorum, QuorumResponse
from zabcheck.traces.rules.ack_tracker import AckTracker, Rollback
from zabcheck.traces.rules.base import Rule, Violation
from zabcheck.traces.rules.connections import ConnectionTable, LearnerConnection
from zabcheck.traces.rules.packets.deferred_findings import DeferredFindings, get_capture_name

if TYPE_CHECKING:
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.base import ValidationContext

MAX_SERVER_PAIRS = 20_000
# A pseudo-track that never makes progress. Quorum findings wait for it, so that a later reconfiguration drops them.
MEMBERSHIP_TRACK = "the ensemble"


@dataclass(eq=False)
class LearnerSyncState(LearnerConnection):
    """A connection with the learner's reported state and the history that the leader has sent on it."""

    info_packet: Sent | None = None  # FOLLOWERINFO or OBSERVERINFO
    info_position: int = 0  # index of `info_packet` among all packets
    leadership: CapturedLeadership | None = None
    unattributed_leaderinfo: Sent | None = None  # seen before both ends were identified
    sync_packet: Sent | None = None
    history_end: int = 0  # the last zxid sent to the learner so far
    learner_last_zxid: int | None = None  # from ACKEPOCH
    rollback: Rollback | None = None
    last_committed: int = 0


@dataclass(eq=False)
class CapturedLeadership:
    """One leader's term in one epoch, over all of its connections in a capture.

    A *position* is a packet's index among all captured packets.
    """

    capture: str
    leader: int
    epoch: int
    leaderinfo: Sent  # the first one or, if the epoch began before the capture, the first PING
    position: int  # at which the leadership was first seen
    start_captured: bool = False  # a quorum's FOLLOWERINFO packets were seen before the first LEADERINFO
    connections: dict[int | None, list[LearnerSyncState]] = field(default_factory=dict)  # by learner
    broken_learners: set[int | None] = field(default_factory=set)  # with a gap in any of these connections
    epoch_ackers: set[int] = field(default_factory=set)
    sync_started: bool = False
    history_end_by_learner: dict[int, int] = field(default_factory=dict)  # at the time of its NEWLEADER
    newleader_ack_positions: dict[int, int] = field(default_factory=dict)  # by sid
    is_active: bool = False
    initial_history_packet: Sent | None = None  # the DIFF or SNAP with the highest zxid of an earlier epoch
    acks: AckTracker = field(default_factory=AckTracker)
    # By sid, at its latest NEWLEADER.
    synced_connections: dict[int, LearnerSyncState] = field(default_factory=dict)
    last_committed: int = 0
    last_commit_packet: Sent | None = None  # the evidence for `last_committed`
    undecided_properties: set[str] = field(default_factory=set)  # already flagged by an anomaly

    def attach(self, connection: LearnerSyncState) -> None:
        connection.leadership = self
        self.connections.setdefault(connection.learner, []).append(connection)


class CaptureQuorumRule(Rule):
    """Base class for rules that check quorums in a capture. Tracks which servers the capture can observe."""

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._connections = ConnectionTable(LearnerSyncState)
        self._deferred = DeferredFindings(context)
        # By capture and leader, then by connection name.
        self._awaiting_leaderinfo: dict[tuple[str, int], dict[str, LearnerSyncState]] = {}
        # (capture, sid, sid), in both orders.
        self._captured_pairs: set[tuple[str, int, int]] = set()
        # By capture and sid (None if unidentified): the position of the latest unreadable connection.
        self._unreadable_positions: dict[tuple[str, int | None], int] = {}
        self._position = 0  # the number of packets seen so far
        self._reconfigured = False

    def finish(self) -> None:
        """Report the deferred findings."""
        self._deferred.finish()

    def _record_server_pair(self, event: Ballot | Sent) -> None:
        """Record that the capture observes traffic between the sender and the receiver."""
        capture, one, other = get_capture_name(event.track), event.server, event.to
        if one is None or other is None or (capture, one, other) in self._captured_pairs:
            return
        if len(self._captured_pairs) < 2 * MAX_SERVER_PAIRS:
            self._captured_pairs |= {(capture, one, other), (capture, other, one)}

    def _on_capture_gap(self, event: Missing | Unrecognised) -> None:
        """Mark a connection as broken or, if it was never parsed, its server as having unreadable traffic."""
        self._deferred.on_track_loss(event.track)
        if (connection := self._connections.record_gap(event.track)) is not None:
            if connection.leadership is not None:
                connection.leadership.broken_learners.add(connection.learner)
            return
        from zabcheck.traces.readers.pcap.parser import is_opaque_connection  # noqa: PLC0415 - imports dpkt

        if event.track.count("/") > 1 and (isinstance(event, Missing) or is_opaque_connection(event)):
            self._mark_unreadable(get_capture_name(event.track), event.server)

    def _mark_unreadable(self, capture: str, sid: int | None) -> None:
        """Record unreadable traffic from a server (``None``: any voter), and drop the findings it could explain."""
        self._unreadable_positions[capture, sid] = self._position
        for voter in self.members.before_zxid().voters if sid is None else (sid,):
            self._deferred.on_track_loss(_make_unseen_track_name(capture, voter))

    def _on_closed(self, event: Closed) -> None:
        """Close one direction. A learner that has disconnected still counts (``Leader.getEpochToPropose``)."""
        self._deferred.on_track_progress(event.track)
        self._connections.close_direction(event.track)

    def _find_unobserved_voters(self, leadership: CapturedLeadership) -> frozenset[int]:
        """Return the voters that may have responded to the leader without the capture showing it."""
        capture, leader = leadership.capture, leadership.leader
        readable = self._find_readable_learners(leadership)
        return frozenset(
            sid
            for sid in self.members.before_zxid().voters
            if sid in leadership.broken_learners
            or any(
                self._unreadable_positions.get((capture, sender), -1) >= leadership.position
                for sender in (sid, None)
            )
            or (sid not in readable and not self._would_be_captured(capture, sid, leader))
        )

    @staticmethod
    def _find_readable_learners(leadership: CapturedLeadership) -> set[int | None]:
        """Return the learners whose connections to the leader are all readable."""
        return leadership.connections.keys() - leadership.broken_learners

    def _would_be_captured(self, capture: str, sid: int, leader: int) -> bool:
        """Return whether traffic between a server and the leader was captured before and none was unreadable."""
        pair_captured = (capture, sid, leader) in self._captured_pairs
        return pair_captured and not any(
            (capture, sender) in self._unreadable_positions for sender in (sid, None)
        )

    def _check_quorum(
        self,
        property_name: str,
        members: RecordedEnsemble,
        leadership: CapturedLeadership,
        responders: Iterable[int],
        event: Sent,
        response: QuorumResponse,
        *,
        proposal_zxid: int | None = None,
        violation: Violation | None = None,
    ) -> None:
        """Check that the leader and ``responders`` formed a quorum when the leader sent ``event``.

        The check is left undecided if the capture could have missed the remaining responses. A failure is deferred
        until the other voters' tracks prove that nothing was lost. ``violation`` replaces the default description.
        """
        supporters = frozenset((*responders, leadership.leader))
        if members.is_quorum(supporters):
            self.context.record_pass(property_name)
            return
        if self._reconfigured:
            self._flag_undecided(
                QuorumUndecided(property_name, leadership.epoch, reconfigured=True), leadership, event
            )
            return
        unobserved = self._find_unobserved_voters(leadership) - supporters
        if members.is_quorum(supporters | unobserved) or (
            event.type != "LEADERINFO" and not leadership.start_captured
        ):
            undecided = QuorumUndecided(property_name, leadership.epoch, unobserved_voters=unobserved)
            self._flag_undecided(undecided, leadership, event)
            return
        violation = violation or Violation(
            PacketWithoutQuorum(
                leadership.leader,
                leadership.epoch,
                event.type,
                event.zxid,
                response,
                supporters,
                frozenset(members.voters),
                None if proposal_zxid is None else Hex(proposal_zxid),
            ),
            events=(leadership.leaderinfo, event),
            server=leadership.leader,
        )
        self._deferred.defer(
            property_name, violation, self._list_awaited_tracks(members, leadership, supporters)
        )

    def _list_awaited_tracks(
        self, members: RecordedEnsemble, leadership: CapturedLeadership, supporters: frozenset[int]
    ) -> list[str]:
        """Return the tracks on which a later gap could hide the responses that are missing from a quorum."""
        connections = [
            *(
                connection
                for learner in leadership.connections.keys() - supporters
                for connection in leadership.connections[learner]
                if not connection.is_broken
            ),
            *self._awaiting_leaderinfo.get((leadership.capture, leadership.leader), {}).values(),
        ]
        readable = self._find_readable_learners(leadership)
        return [
            *(connection.learner_track for connection in connections if connection.learner not in supporters),
            *(
                _make_unseen_track_name(leadership.capture, sid)
                for sid in members.voters
                if sid not in readable
            ),
            MEMBERSHIP_TRACK,
        ]

    def _flag_undecided(
        self, undecided: QuorumUndecided, leadership: CapturedLeadership, event: Sent
    ) -> None:
        """Add an anomaly for an undecided quorum check, at most once per property and leadership."""
        if undecided.property_name not in leadership.undecided_properties:
            leadership.undecided_properties.add(undecided.property_name)
            self.context.add_anomaly(AnomalyKind.UNDECIDED, undecided, event)


def _make_unseen_track_name(capture: str, sid: int) -> str:
    """Return the name of the pseudo-track that stands for a server's connections that were not captured."""
    return f"{capture}: server {sid}"
