"""The reigns of leaders on the wire: what a leader does on all its connections together, and what is left to the next.

A leader needs quorums: of servers that come to it, that promise its epoch, that acknowledge NEWLEADER, and that
acknowledge each proposal. Its own word never crosses the wire and counts as given. A server that cannot be heard in the
capture may have given it as well; then nothing is decided.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import may_differ_only_by_digest
from zabcheck.traces.event import Ballot, Closed, Handshake, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.rules.ack_tracker import STALE_ACK_BUG as SCARCE
from zabcheck.traces.rules.ack_tracker import (
    ProposalAck,
    Rollback,
    build_under_replicated_finding,
    explain_unreported_log,
)
from zabcheck.traces.rules.base import declare_property
from zabcheck.traces.rules.connections import (
    COMMIT_TYPES,
    INFORM_TYPES,
    LEARNER_INFO_TYPES,
    PROPOSAL_TYPES,
    RECONFIG_COMMIT_TYPES,
    SYNC_TYPES,
)
from zabcheck.traces.rules.packets.deferred_findings import get_capture_name
from zabcheck.traces.rules.packets.quorums import (
    MEMBERSHIP_TRACK,
    CapturedLeadership,
    CaptureQuorumRule,
    LearnerSyncState,
    format_packet_zxid,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

EPOCH_SUPPORT = "EpochSupport"
ACTIVATION_SUPPORT = "ActivationSupport"
COMMIT_SUPPORT = "CommitSupport"
SAME_ZXID = "SameZxid"
ONE_LEADER_PER_EPOCH = "Leadership2"
LEADER_LOG_COMPLETENESS = "LeaderLogCompleteness"
NEEDS_FULL_CAPTURE = "a packet capture of all connections of a leader, from the beginning of its epoch"
SHOWS_ACKS_FIRST = "In a capture, a quorum's acknowledgements come first."
MAX_CACHED_PROPOSALS = 20_000
"""Proposals whose bodies are remembered."""
MAX_LEADERSHIPS = 1000
"""Reigns that are remembered."""


class LeaderEpochRule(CaptureQuorumRule):
    """Quorums, epochs and histories over all connections."""

    properties = (
        declare_property(EPOCH_SUPPORT, NEEDS_FULL_CAPTURE),
        declare_property(ACTIVATION_SUPPORT, NEEDS_FULL_CAPTURE, SHOWS_ACKS_FIRST),
        declare_property(COMMIT_SUPPORT, NEEDS_FULL_CAPTURE, SHOWS_ACKS_FIRST),
        declare_property(
            SAME_ZXID,
            "a packet capture",
            "In a capture, it stands for the same bytes on all connections.",
            depends_on_membership=False,
        ),
        declare_property(
            ONE_LEADER_PER_EPOCH,
            "a packet capture",
            "In a capture, one server sends NEWLEADER of it, and none of an earlier one afterwards.",
        ),
        declare_property(
            LEADER_LOG_COMPLETENESS,
            "a packet capture of two epochs",
            "The history that a leader gives to a learner has all that earlier leaders had committed.",
        ),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._leaderships: OrderedDict[tuple[str, int, int], CapturedLeadership] = OrderedDict()
        self._latest_leaderships: dict[tuple[str, int], CapturedLeadership] = {}
        self._first_proposals: OrderedDict[int, Sent] = OrderedDict()
        self._first_newleaders: dict[int, tuple[int, Sent]] = {}

    def get_handlers(self) -> EventHandlers:
        """The packets of a capture, and its gaps."""
        return {
            Sent: self._on_packet,
            Closed: self._on_closed,
            Missing: self._on_capture_gap,
            Unrecognised: self._on_capture_gap,
            Ballot: self._record_server_pair,
            Handshake: lambda e: self._deferred.on_track_progress(e.track),
        }

    def _on_packet(self, event: Sent) -> None:
        self._position += 1
        self._deferred.on_track_progress(event.track)
        if event.type in RECONFIG_COMMIT_TYPES and not (self._reconfigured or self.members.config_history):
            self._reconfigured = True
            self._deferred.on_track_loss(MEMBERSHIP_TRACK, "the ensemble was reconfigured")
        link = self._connections.get_or_create(event)
        if link.is_broken:
            return
        by_leader = link.identify_sender(event)
        if link.leader is None or link.learner is None:
            self._check_same_checksum(event)
            if event.type == "LEADERINFO":
                link.unattributed_leaderinfo = event
            return
        self._record_server_pair(event)
        if link.unattributed_leaderinfo is not None and link.leadership is None:
            self._attach_late_identified_connection(link, link.leader, link.unattributed_leaderinfo)
        if link.leadership is None and event.type in ("ACKEPOCH", "ACK"):
            # The answer to a LEADERINFO that was not seen.
            self._mark_unreadable(get_capture_name(event.track), link.learner)
        step = (self._LEADER_PACKET_HANDLERS if by_leader else self._LEARNER_PACKET_HANDLERS).get(event.type)
        if step is not None:
            step(self, link, event)

    def _attach_late_identified_connection(self, link: LearnerSyncState, leader: int, offer: Sent) -> None:
        """Join a connection whose leader was not known until now with the epoch that was offered on it."""
        if offer.zxid is not None:
            reign = self._get_or_create_leadership(
                get_capture_name(offer.track), leader, offer.zxid >> 32, offer
            )
            reign.start_captured = False
            link.leadership = reign
            reign.connections.append(link)

    def _get_or_create_leadership(
        self, capture: str, leader: int, epoch: int, offer: Sent
    ) -> CapturedLeadership:
        reign = self._leaderships.get((capture, leader, epoch))
        if reign is None:
            reign = CapturedLeadership(capture, leader, epoch, offer, self._position)
            self._leaderships[capture, leader, epoch] = reign
            if len(self._leaderships) > MAX_LEADERSHIPS:
                self._leaderships.popitem(last=False)
            latest = self._latest_leaderships.get((capture, leader))
            if latest is None or epoch > latest.epoch:
                self._latest_leaderships[capture, leader] = reign
        return reign

    # What learners say

    def _on_learner_info(self, link: LearnerSyncState, event: Sent) -> None:
        link.info_packet, link.info_position = event, self._position
        if link.leader is not None:
            self._awaiting_leaderinfo.setdefault((get_capture_name(event.track), link.leader), {})[
                link.connection
            ] = link

    def _on_ackepoch(self, link: LearnerSyncState, event: Sent) -> None:
        if event.zxid is not None and not is_unset(event.zxid):
            link.learner_last_zxid = event.zxid
        if (
            link.leadership is not None
            and event.epoch != -1
            and link.learner is not None
            and not link.is_observer
        ):
            link.leadership.epoch_ackers.add(link.learner)

    def _on_ack(self, link: LearnerSyncState, event: Sent) -> None:
        reign = link.leadership
        if reign is None or event.zxid is None or link.learner is None or link.is_observer:
            return
        if event.zxid == reign.epoch << 32:
            reign.newleader_ack_positions.setdefault(link.learner, self._position)
        elif event.zxid > reign.last_committed or reign.acks.get_acks(event.zxid):
            later = reign.synced_connections.get(link.learner, link)
            is_late = (
                later.info_position > link.info_position
                and later.rollback
                and event.zxid > later.rollback.zxid
            )
            ack = ProposalAck(event, link.learner, self._position, later.rollback if is_late else None)
            reign.acks.add(event.zxid, ack)

    # What leaders do

    def _on_leaderinfo(self, link: LearnerSyncState, event: Sent) -> None:
        if event.zxid is None or link.leader is None:
            return
        capture, leader, epoch = get_capture_name(event.track), link.leader, event.zxid >> 32
        waiting = self._awaiting_leaderinfo.setdefault((capture, leader), {})
        latest = self._latest_leaderships.get((capture, leader))
        if latest is not None and epoch < latest.epoch and link.info_position > latest.position:
            self._report_superseded_epoch(latest, epoch, event)
        fresh = (capture, leader, epoch) not in self._leaderships
        reign = self._get_or_create_leadership(capture, leader, epoch, event)
        if fresh:
            came = [m for m in waiting.values() if not m.is_observer and m.info_packet is not None]
            below = {
                m.learner
                for m in came
                if m.info_packet and m.info_packet.zxid is not None and m.info_packet.zxid >> 32 < epoch
            }
            given = {sid for sid in below if sid is not None}
            reign.start_captured = self.members.before_zxid(epoch << 32).is_quorum(
                frozenset((*given, leader))
            )
            if not link.is_observer:
                self._check_quorum(
                    EPOCH_SUPPORT,
                    self.members.before_zxid(epoch << 32),
                    reign,
                    given,
                    event,
                    "had come to it with an earlier epoch",
                )
        waiting.pop(link.connection, None)
        link.leadership = reign
        reign.connections.append(link)

    def _report_superseded_epoch(self, later: CapturedLeadership, epoch: int, event: Sent) -> None:
        if not self.context.judge(ONE_LEADER_PER_EPOCH, False):
            self.report(
                ONE_LEADER_PER_EPOCH,
                server=later.leader,
                observed=f"server {later.leader} acts as leader of epoch {epoch} ({event.type} {format_packet_zxid(event)}) after "
                f"it had offered epoch {later.epoch}",
                allowed=f"nothing in an epoch before {later.epoch}",
                guard=f"epoch is the latest that the leader offered: {epoch} == {later.epoch}",
                events=(later.leaderinfo, event),
            )

    def _detect_superseded_epoch(self, reign: CapturedLeadership, cause: int | None, event: Sent) -> None:
        """A leader that acts on what it read after it had offered a later epoch has two at once.

        Without such a cause, the bytes may be of an ended process, which the kernel sends for a long time.
        """
        latest = self._latest_leaderships.get((reign.capture, reign.leader))
        if (
            latest is not None
            and latest.epoch > reign.epoch
            and cause is not None
            and cause > latest.position
        ):
            self._report_superseded_epoch(latest, reign.epoch, event)

    def _on_sync_packet(self, link: LearnerSyncState, event: Sent) -> None:
        reign = link.leadership
        link.sync_packet, link.history_end = event, event.zxid or 0
        if event.type != "DIFF" and event.zxid is not None:
            link.rollback = Rollback(event.zxid, event)
        elif link.learner_last_zxid is not None:
            link.rollback = Rollback(
                link.learner_last_zxid, event, explain_unreported_log(self.members.switches)
            )
        if reign is None:
            return
        if not reign.sync_started and not link.is_observer:
            reign.sync_started = True
            self._check_quorum(
                EPOCH_SUPPORT,
                self.members.before_zxid(reign.epoch << 32),
                reign,
                reign.epoch_ackers,
                event,
                "had promised its epoch",
            )
        earlier = event.zxid is not None and event.zxid >> 32 < reign.epoch and event.type != "TRUNC"
        if earlier and (
            reign.initial_history_packet is None
            or (reign.initial_history_packet.zxid or 0) < (event.zxid or 0)
        ):
            reign.initial_history_packet = event
            self._commit_initial_history(reign, event)

    def _on_newleader(self, link: LearnerSyncState, event: Sent) -> None:
        reign = link.leadership
        if reign is None or link.learner is None:
            return
        if not link.is_observer:
            other = self._first_newleaders.setdefault(reign.epoch, (reign.leader, event))
            if not self.context.judge(ONE_LEADER_PER_EPOCH, other[0] == reign.leader):
                self.report(
                    ONE_LEADER_PER_EPOCH,
                    server=reign.leader,
                    observed=f"servers {other[0]} and {reign.leader} both send NEWLEADER of epoch {reign.epoch}",
                    allowed="one leader of an epoch",
                    guard=f"leader of epoch {reign.epoch} is the same: {other[0]}, {reign.leader}",
                    events=(other[1], event),
                )
            reign.history_end_by_learner[link.learner] = max(
                link.history_end, reign.history_end_by_learner.get(link.learner, 0)
            )
            self._revoke_acks_and_recheck(link, reign, link.learner)
        self._check_initial_history(link, reign, event)

    def _revoke_acks_and_recheck(
        self, link: LearnerSyncState, reign: CapturedLeadership, learner: int
    ) -> None:
        """Make void what a learner lost by being synchronized, and look again at commits that relied on it.

        A commit that is decided before ``Leader.startForwarding`` stands before NEWLEADER on this connection, and it
        may be older than the decision to synchronize so. Any other is later.
        """
        reign.synced_connections[learner] = link
        for zxid in reign.acks.revoke_acks(learner, link.rollback) if link.rollback else ():
            if zxid <= min(reign.last_committed, link.learner_last_zxid or 0) and reign.last_commit_packet:
                early = (
                    f"server {learner} may have had it when it was committed"
                    if zxid <= link.last_committed
                    else None
                )
                self._check_commit_quorum(reign, zxid, reign.last_commit_packet, early)

    def _check_initial_history(self, link: LearnerSyncState, reign: CapturedLeadership, event: Sent) -> None:
        """Compare the history that a learner is given with the commits of earlier epochs."""
        earlier = [
            r
            for r in self._leaderships.values()
            if r.epoch < reign.epoch and r.last_commit_packet is not None and r.last_committed
        ]
        if not earlier or link.sync_packet is None:
            return
        lost = max(earlier, key=lambda r: r.last_committed)
        self.context.discarded_ranges.append(range(link.history_end + 1, reign.epoch << 32))
        if not self.context.judge(
            LEADER_LOG_COMPLETENESS, link.history_end >= lost.last_committed, alias="InitialHistoryIntegrity"
        ):
            self.report(
                LEADER_LOG_COMPLETENESS,
                server=reign.leader,
                observed=f"leader {reign.leader} of epoch {reign.epoch} gives server {link.learner} a history that "
                f"ends at {hex(link.history_end)}, but {hex(lost.last_committed)} was committed in epoch {lost.epoch}",
                allowed=f"a history with {hex(lost.last_committed)} in it",
                guard=f"end of the initial history is not before what was committed: {hex(link.history_end)}, "
                f"{hex(lost.last_committed)}",
                events=tuple(e for e in (lost.last_commit_packet, link.sync_packet, event) if e is not None),
                known_bug=self._match_known_bug(reign, lost.last_committed),
                zxid=lost.last_committed,
            )

    def _match_known_bug(self, reign: CapturedLeadership, committed: int) -> str | None:
        """The bug by which the leader lost what an earlier one had given it.

        Had that one become active by its acknowledgement, or had it only taken over the epoch?
        """
        before = [r for r in self._leaderships.values() if r.epoch < reign.epoch]
        if any(ack.revoked_by for r in before for ack in r.acks.get_acks(committed)):
            return SCARCE
        had = [r for r in before if r.history_end_by_learner.get(reign.leader, 0) >= committed]
        if any(r.is_active and reign.leader in r.newleader_ack_positions for r in had):
            return "ZOOKEEPER-4646"
        return "ZOOKEEPER-4643" if had else None

    def _commit_initial_history(self, reign: CapturedLeadership, event: Sent) -> None:
        """The history of an active leader is committed."""
        initial = reign.initial_history_packet
        if (
            reign.is_active
            and initial is not None
            and initial.zxid is not None
            and initial.zxid > reign.last_committed
        ):
            reign.last_committed, reign.last_commit_packet = initial.zxid, event

    def _activate(self, reign: CapturedLeadership, event: Sent) -> None:
        if reign.is_active:
            return
        reign.is_active = True
        self._check_quorum(
            ACTIVATION_SUPPORT,
            self.members.for_zxid(reign.epoch << 32),
            reign,
            reign.newleader_ack_positions,
            event,
            "had acknowledged NEWLEADER",
        )
        self._commit_initial_history(reign, event)

    def _on_uptodate(self, link: LearnerSyncState, event: Sent) -> None:
        reign = link.leadership
        if reign is None or link.learner is None:
            return
        if not link.is_observer:
            self._activate(reign, event)
            self._detect_superseded_epoch(reign, reign.newleader_ack_positions.get(link.learner), event)

    def _on_proposal(self, link: LearnerSyncState, event: Sent) -> None:
        self._check_same_checksum(event)
        reign = link.leadership
        if event.zxid is None:
            return
        link.history_end = max(link.history_end, event.zxid)
        if reign is not None and not link.is_observer and event.zxid >> 32 == reign.epoch:
            self._activate(reign, event)
        if event.type in INFORM_TYPES:
            self._on_commit(link, event)

    def _on_commit(self, link: LearnerSyncState, event: Sent) -> None:
        reign, zxid = link.leadership, event.zxid
        if reign is None or zxid is None or zxid >> 32 != reign.epoch:
            return
        link.last_committed = max(zxid, link.last_committed)
        if zxid <= reign.last_committed:
            return
        self._check_commit_quorum(reign, zxid, event)
        self._detect_superseded_epoch(reign, self._find_quorum_ack_position(reign, zxid), event)
        reign.last_committed, reign.last_commit_packet = zxid, event
        reign.acks.evict_committed(zxid)

    def _check_commit_quorum(
        self, reign: CapturedLeadership, zxid: int, event: Sent, doubt: str | None = None
    ) -> None:
        """Decide whether a quorum had a committed transaction, by the acknowledgements that still count."""
        acks, members = reign.acks.get_acks(zxid), self.members.for_zxid(zxid)
        having = {reign.leader, *(ack.sid for ack in acks if ack.sid and not ack.revoked_by)}

        found = None
        if self._find_quorum_ack_position(reign, zxid) is not None and not members.is_quorum(
            frozenset(having)
        ):
            found = build_under_replicated_finding(COMMIT_SUPPORT, members, zxid, having, acks, event)
            found = replace(found, doubt=found.doubt or doubt)
        self._check_quorum(
            COMMIT_SUPPORT, members, reign, having, event, f"had acknowledged {Hex(zxid)}", found
        )

    def _find_quorum_ack_position(self, reign: CapturedLeadership, zxid: int) -> int | None:
        """The position of the acknowledgement that made a quorum as ``Leader.processAck`` counts, void ones too."""
        inside = {reign.leader}
        for ack in reign.acks.get_acks(zxid):
            inside.add(ack.sid or 0)
            if self.members.for_zxid(zxid).is_quorum(frozenset(inside)):
                return ack.position
        return None

    def _check_same_checksum(self, event: Sent) -> None:
        if event.zxid is None or event.body is None or event.type not in PROPOSAL_TYPES:
            return
        first = self._first_proposals.setdefault(event.zxid, event)
        if len(self._first_proposals) > MAX_CACHED_PROPOSALS:
            self._first_proposals.popitem(last=False)
        if first is event or first.body is None:
            return
        body, other = event.body, first.body
        if may_differ_only_by_digest(body, other):
            text = f"proposal {event.zxid} is sent with and without a digest"
            self.context.add_anomaly("digest left out", text, first, event)
            return
        if not self.context.judge(SAME_ZXID, body == other, alias="ProposalAgreement"):
            self.report(
                SAME_ZXID,
                observed=f"{event.type} {event.zxid} of server {event.server} to {event.to} has other bytes than that "
                f"of server {first.server} to {first.to}",
                allowed="the same bytes for the same zxid",
                guard=f"checksum and length are the same: {other}, {body}",
                events=(first, event),
                zxid=event.zxid,
            )

    _LEADER_PACKET_HANDLERS: Mapping[str, Callable[[LeaderEpochRule, LearnerSyncState, Sent], None]] = {
        "LEADERINFO": _on_leaderinfo,
        **dict.fromkeys(SYNC_TYPES, _on_sync_packet),
        "NEWLEADER": _on_newleader,
        "UPTODATE": _on_uptodate,
        **dict.fromkeys(PROPOSAL_TYPES, _on_proposal),
        **dict.fromkeys(COMMIT_TYPES, _on_commit),
    }
    _LEARNER_PACKET_HANDLERS: Mapping[str, Callable[[LeaderEpochRule, LearnerSyncState, Sent], None]] = {
        **dict.fromkeys(LEARNER_INFO_TYPES, _on_learner_info),
        "ACKEPOCH": _on_ackepoch,
        "ACK": _on_ack,
    }
