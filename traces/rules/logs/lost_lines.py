"""Decides whether lost or reordered lines of a text log can explain a finding.

Shippers drop lines without leaving a mark, and reorder lines that share a timestamp. So a failed check is:

- *proved* by lines that are present. It is a violation.
- *unconfirmed*: it rests on an absent line, or on the order of two lines. It is inconclusive.
- *implied*: other lines show the step whose line is absent. The check is skipped.

Recorded events are numbered, so their absence is evidence, and none of this applies to them.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, assert_never, cast

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import (
    Activated,
    Applied,
    Base,
    ElectionBegan,
    FirstProposal,
    LearnerCame,
    Loaded,
    Looking,
    NewleaderAcked,
    NewleaderReceived,
    Notified,
    RoleTaken,
    SyncInputs,
    SyncReceived,
    SyncSent,
    UptodateReceived,
)
from zabcheck.traces.results.details import logs as details
from zabcheck.traces.results.details.disks import RecordOfUnactivatedEpoch
from zabcheck.traces.results.details.doubts import LinesMayBeLost
from zabcheck.traces.results.details.evidence import Basis, Span
from zabcheck.traces.results.details.logs import VoteValue
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from zabcheck.traces.results.details.doubts import Doubt
    from zabcheck.traces.results.details.kinds import FindingDetail
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

# On aligned clocks, a leader and its learner log the steps of one synchronization within this time.
SYNC_SECONDS = 2.0


class Support(Enum):
    """How far the logs support a failed check; see the module's description."""

    PROVED = auto()
    UNCONFIRMED = auto()
    IMPLIED = auto()


def _absent(*, is_implied: bool) -> Support:
    return Support.IMPLIED if is_implied else Support.UNCONFIRMED


def _weigh_order(finding: Finding) -> Support:
    """Return the support for a finding that rests on the order of its first and last line.

    Within one log, only the timestamps prove that order, and that one line is not a repeat of the other.
    """
    first, last = finding.events[0], finding.events[-1]
    is_later = (last.wall or 0) > (first.wall or 0)
    if first.track != last.track or is_later:
        return Support.PROVED
    is_simultaneous = last.wall is not None and last.wall == first.wall
    return _absent(is_implied=is_simultaneous)


class LostLineRule(Rule):
    """Collects the lines that imply other lines, and judges the findings after the last event."""

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        # By vote: the sender and receiver of each notification that has it.
        self._deliveries: dict[VoteValue, set[tuple[int, int | None]]] = defaultdict(set)
        self._senders_by_round: dict[int, set[int]] = defaultdict(set)
        # Pairs of a sid and its last zxid: at the start of its elections, and in any vote.
        self._election_starts: set[tuple[int | None, int]] = set()
        self._candidates: set[tuple[int | None, int]] = set()
        self._last_own_votes: dict[int | None, Notified] = {}  # by sid, in its current election
        # The next four identify events by sid and sequence number.
        self._confirmed_steps: set[tuple[int | None, int]] = set()  # the next line shows no gap before them
        self._worse_votes: dict[tuple[int | None, int], Support] = {}
        self._established_roles: set[tuple[int | None, int]] = set()
        self._unlogged_newleaders: dict[int | None, set[int]] = defaultdict(set)  # by the start of the role
        # By kind and learner: the steps of its synchronizations, in its own log and in those of its leaders.
        self._sync_steps: dict[tuple[type[Base], int | None], list[Base]] = defaultdict(list)
        self._sync_times: dict[tuple[type[Base], int | None], list[float]] = {}
        self._applied: dict[int | None, ZxidSet] = defaultdict(ZxidSet)
        self._served_epochs: set[int] = set()
        self._covered_syncs: dict[tuple[type[Base], int], bool] = {}

    def get_handlers(self) -> EventHandlers:
        return {
            ElectionBegan: self._on_election_began,
            Notified: self._on_notified,
            **dict.fromkeys((LearnerCame, SyncInputs, SyncSent), self._on_leader_step),
            **dict.fromkeys((SyncReceived, Activated), self._on_role_established),
            **dict.fromkeys((NewleaderAcked, UptodateReceived), self._on_newleader_implied),
            NewleaderReceived: self._on_newleader,
            FirstProposal: self._on_first_proposal,
            Applied: lambda event: self._applied[event.server].add_range(event.zxid, event.zxid + 1),
        }

    def _on_election_began(self, event: ElectionBegan) -> None:
        self._election_starts.add((event.server, event.zxid))
        self._last_own_votes.pop(event.server, None)

    def _on_notified(self, event: Notified) -> None:
        """Record a vote. An own vote can only get worse by repeating an earlier one, as a reply to itself."""
        sid, deliveries = event.server, self._deliveries[VoteValue(event.leader, event.zxid, event.epoch)]
        if event.sender == sid and event.state == "looking":
            last, self._last_own_votes[sid] = self._last_own_votes.get(sid), event
            start = self.context.histories.get(sid).find(ElectionBegan, unless=(RoleTaken,))
            if start and event.round == 1:  # only the first election of a process has this round
                self._confirmed_steps.add((sid, start.seq))
            if (
                last
                and last.round == event.round
                and (event.epoch, event.zxid, event.leader) < (last.epoch, last.zxid, last.leader)
                and (event.wall or 0) > (last.wall or 0)
            ):
                is_repeat = event.leader == sid or (sid, sid) in deliveries
                self._worse_votes[sid, event.seq] = Support.UNCONFIRMED if is_repeat else Support.PROVED
        deliveries.add((event.sender, sid))
        self._senders_by_round[event.round].add(event.sender)
        self._candidates.add((event.leader, event.zxid))

    def _on_leader_step(self, event: LearnerCame | SyncInputs | SyncSent) -> None:
        self._sync_steps[type(event), event.learner].append(event)

    def _on_role_established(self, event: SyncReceived | Activated) -> None:
        """Record a role that a quorum has accepted: a leader synchronizes learners only once a quorum has joined."""
        role = self.context.histories.get(event.server).role_event
        if role and (role.role == "leading") == isinstance(event, Activated):
            self._established_roles.add((event.server, role.seq))
        self._sync_steps[type(event), event.server].append(event)

    def _on_newleader(self, event: NewleaderReceived) -> None:
        """Confirm that a database was loaded during this synchronization, rather than at a restart."""
        if loaded := self.context.histories.get(event.server).find(Loaded, unless=(Looking, RoleTaken)):
            self._confirmed_steps.add((event.server, loaded.seq))

    def _on_newleader_implied(self, event: NewleaderAcked | UptodateReceived) -> None:
        history = self.context.histories.get(event.server)
        if history.role_event and not history.find(NewleaderReceived, unless=(RoleTaken,)):
            self._unlogged_newleaders[event.server].add(history.role_event.seq)

    def _on_first_proposal(self, event: FirstProposal) -> None:
        if self.context.histories.get(event.server).is_serving:
            self._served_epochs.add(get_epoch(event.zxid))

    # After the last event

    def find_missing(self, finding: Finding) -> Doubt | None:
        """Return the reason to skip a check, if other lines imply the absent step."""
        sid, support = self._judge(finding)
        return LinesMayBeLost(sid) if support is Support.IMPLIED else None

    def find_doubt(self, finding: Finding) -> Doubt | None:
        """Return a doubt if the finding rests on an absent line, or on the order of lines."""
        sid, support = self._judge(finding)
        return LinesMayBeLost(sid) if support is not Support.PROVED else None

    def _judge(self, finding: Finding) -> tuple[int | None, Support]:
        """Return the server whose log would have the absent line, if that is known, and the finding's support."""
        gaps = self.context.gaps
        text_logs = [
            sid for sid, track in gaps.log_tracks.items() if is_from_text_log(gaps.last_events[track])
        ]
        may_be_in_any_log = finding.detail.needs.span is Span.ANY_LOG
        if may_be_in_any_log:
            return None, self._weigh(finding) if text_logs else Support.PROVED
        return finding.server, self._weigh(finding) if finding.server in text_logs else Support.PROVED

    def _weigh(self, finding: Finding) -> Support:
        """Return the support for a finding in text logs."""
        match basis := finding.detail.needs.basis:
            case Basis.PRESENT_EVENTS:
                return Support.PROVED
            case Basis.ABSENT_LINE:
                return Support.UNCONFIRMED
            case Basis.LINE_ORDER:
                return _weigh_order(finding)
            case Basis.WEIGHED:
                return WEIGHERS[type(finding.detail)](self, finding, finding.detail)
        assert_never(basis)

    def weigh_own_vote(
        self, finding: Finding, detail: details.UnexpectedVote | details.WrongFirstVote
    ) -> Support:
        """The absent line is the notification that the server adopted, or the own vote before this one."""
        vote = cast("Notified", finding.events[-1])
        sid, deliveries = vote.sender, self._deliveries[VoteValue(vote.leader, vote.zxid, vote.epoch)]
        if (sid, vote.seq) in self._worse_votes:
            return self._worse_votes[sid, vote.seq]
        if vote.leader == sid:
            is_known = len(deliveries) > 1
            # A lost line cannot make a server propose itself with a zxid that it never had.
            is_impossible = isinstance(detail, details.WrongFirstVote) and not is_known
        else:
            is_known = any(sender != sid for sender, _ in deliveries)
            is_impossible = not is_known and vote.leader not in self.members.sids
        if is_impossible:
            return Support.PROVED
        has_peer_in_round = len(self._senders_by_round[vote.round]) > 1
        return _absent(is_implied=is_known and has_peer_in_round)

    def weigh_decision(self, finding: Finding, _: details.UnsupportedDecision) -> Support:
        """The absent lines are the supporting votes. A role that a quorum then accepted must have had them."""
        role = finding.events[-1]
        return _absent(is_implied=(role.server, role.seq) in self._established_roles)

    def weigh_unsent_vote(self, finding: Finding, detail: details.UnsentVote) -> Support:
        """The absent line is the sender's own copy of the vote."""
        sender, vote, receiver = detail.sender, detail.vote, finding.events[-1].server
        is_initial_vote = vote.leader == sender and (sender, vote.zxid) in self._election_starts
        is_seen_elsewhere = bool(self._deliveries[vote] - {(sender, receiver)})
        return _absent(is_implied=is_initial_vote or is_seen_elsewhere)

    def weigh_contradicting_role(self, finding: Finding, detail: details.RoleContradictsLeader) -> Support:
        """The notification contradicts itself, unless its sender's vote of the next round shows that it is stale."""
        vote = finding.events[-1]
        is_stale = isinstance(vote, Notified) and detail.sender in self._senders_by_round[vote.round + 1]
        return Support.IMPLIED if is_stale else Support.PROVED

    def weigh_sync_zxid(self, finding: Finding, detail: details.SyncDiffersFromVote) -> Support:
        """The absent lines are those of a later election, or of the activation."""
        vote, zxid = cast("Notified", finding.events[0]), detail.last_processed
        was_candidate_with_zxid = (detail.leader, zxid) in self._candidates
        has_begun_later_epoch = get_epoch(zxid) > vote.epoch
        if was_candidate_with_zxid or has_begun_later_epoch:
            return Support.IMPLIED
        # Unlogged steps can only add transactions.
        has_advanced = zxid > detail.vote_zxid
        return Support.UNCONFIRMED if has_advanced else Support.PROVED

    def weigh_loaded_zxid(
        self, finding: Finding, _: details.VoteDiffersFromDisk | details.TruncIgnored
    ) -> Support:
        """Both kinds assume that no election or restart lies between their two lines."""
        last = finding.events[-1]
        is_near = self._are_near(finding.events[0], last)
        is_confirmed = (last.server, last.seq) in self._confirmed_steps
        # A restart takes longer and logs no NEWLEADER, so either sign excludes one before a reload. But its election
        # also has round 1, so a vote needs both.
        is_proved = (is_near or is_confirmed) if isinstance(last, Loaded) else (is_near and is_confirmed)
        return Support.PROVED if is_proved else Support.UNCONFIRMED

    def weigh_supporters(self, finding: Finding, detail: details.UnconnectedSupporters) -> Support:
        """The absent lines are the learners' connections. A synchronization, in either log, implies one."""
        activation = finding.events[-1]
        are_synchronized = all(
            self._count_near(SyncInputs, sid, activation) or self._count_near(SyncReceived, sid, activation)
            for sid in detail.unconnected
        )
        return _absent(is_implied=are_synchronized)

    def weigh_newleader_count(self, _: Finding, detail: details.TooFewNewleaders) -> Support:
        """The absent lines are NEWLEADER packets. An acknowledgment or UPTODATE implies one."""
        received = detail.newleader_count + len(self._unlogged_newleaders[detail.server])
        return _absent(is_implied=received >= detail.activation_count)

    def weigh_acked_epoch(self, finding: Finding, detail: details.AckedEpochLost) -> Support:
        """The absent lines are NEWLEADER packets after the vote. They do not matter if it follows the activation."""
        activation, vote = finding.events[0], finding.events[-1]
        implied = sum(seq > vote.seq for seq in self._unlogged_newleaders[detail.server])
        if detail.newleader_count + implied >= detail.activation_count:
            return Support.IMPLIED
        are_clocks_aligned = activation.server in self.context.gaps.clock_offsets.get(detail.server, ())
        is_vote_later = are_clocks_aligned and self._align(vote) > self._align(activation) + SYNC_SECONDS
        return Support.PROVED if is_vote_later else Support.UNCONFIRMED

    def weigh_unactivated_epoch(self, _: Finding, detail: RecordOfUnactivatedEpoch) -> Support:
        """The absent line is the activation. A server that serves a proposal of the epoch implies it."""
        return _absent(is_implied=detail.epoch in self._served_epochs)

    def weigh_sync_decision(self, finding: Finding, detail: details.WrongSyncDecision) -> Support:
        """The absent line has the inputs of a later connection, to which the decision belongs."""
        inputs, decision = finding.events[0], finding.events[-1]
        if not self._are_near(inputs, decision):
            has_reconnected = self._count_near(LearnerCame, detail.learner, decision) > 0
            return _absent(is_implied=has_reconnected)
        is_only_sync = all(
            self._count_near(kind, detail.learner, decision) == 1 for kind in (SyncInputs, SyncSent)
        )
        return Support.PROVED if is_only_sync else Support.UNCONFIRMED

    def weigh_unmatched_sync(self, _: Finding, detail: details.UnmatchedSync) -> Support:
        """The absent line has a leader's inputs. The learner's connection to that leader implies them."""
        has_all_inputs = self._has_step_for_each_sync(SyncInputs, detail.learner)
        if has_all_inputs:
            return Support.PROVED
        return _absent(is_implied=self._has_step_for_each_sync(LearnerCame, detail.learner))

    def weigh_learner_zxid(self, finding: Finding, detail: details.UnknownLearnerZxid) -> Support:
        """The absent line is the start of the learner's election. A vote for it with that zxid implies the line."""
        if (detail.learner, detail.zxid) in self._candidates:
            return Support.IMPLIED
        is_in_learners_log = self._count_near(SyncReceived, detail.learner, finding.events[-1]) > 0
        return Support.PROVED if is_in_learners_log else Support.UNCONFIRMED

    def weigh_succession(
        self, finding: Finding, detail: details.ProposalOutOfOrder | details.CommitOutOfOrder
    ) -> Support:
        """The absent lines are those of any skipped zxids. A server that applied them all did not skip them."""
        sid, zxid, previous = detail.server, detail.zxid, detail.previous_zxid
        if zxid <= previous:
            return _weigh_order(finding)
        are_all_applied = all(each in self._applied[sid] for each in range(previous + 1, zxid))
        return _absent(is_implied=are_all_applied)

    def _are_near(self, first: Base, last: Base) -> bool:
        """Return whether two events may belong to one synchronization."""
        return abs(self._align(last) - self._align(first)) <= SYNC_SECONDS

    def _has_step_for_each_sync(self, kind: type[Base], learner: int) -> bool:
        """Return whether the leaders logged a step of this kind for each synchronization that a learner received."""
        if (kind, learner) not in self._covered_syncs:
            self._covered_syncs[kind, learner] = all(
                self._count_near(kind, learner, sync) >= self._count_near(SyncReceived, learner, sync)
                for sync in self._sync_steps[SyncReceived, learner]
            )
        return self._covered_syncs[kind, learner]

    def _count_near(self, kind: type[Base], learner: int, event: Base) -> int:
        """Count a learner's synchronization steps of one kind within `SYNC_SECONDS` of an event."""
        if (kind, learner) not in self._sync_times:
            self._sync_times[kind, learner] = sorted(map(self._align, self._sync_steps[kind, learner]))
        times, time = self._sync_times[kind, learner], self._align(event)
        return bisect_right(times, time + SYNC_SECONDS) - bisect_left(times, time - SYNC_SECONDS)

    def _align(self, event: Base) -> float:
        """Return an event's time on the clock of the aligned server with the lowest id."""
        offsets = self.context.gaps.clock_offsets.get(event.server or 0)
        return (event.wall or 0) + (offsets[min(offsets)] if offsets else 0)


# One for each kind that declares `Basis.WEIGHED`.
WEIGHERS: dict[type[FindingDetail], Callable[[LostLineRule, Finding, Any], Support]] = {
    details.UnexpectedVote: LostLineRule.weigh_own_vote,
    details.WrongFirstVote: LostLineRule.weigh_own_vote,
    details.UnsupportedDecision: LostLineRule.weigh_decision,
    details.UnsentVote: LostLineRule.weigh_unsent_vote,
    details.RoleContradictsLeader: LostLineRule.weigh_contradicting_role,
    details.SyncDiffersFromVote: LostLineRule.weigh_sync_zxid,
    details.VoteDiffersFromDisk: LostLineRule.weigh_loaded_zxid,
    details.TruncIgnored: LostLineRule.weigh_loaded_zxid,
    details.UnconnectedSupporters: LostLineRule.weigh_supporters,
    details.TooFewNewleaders: LostLineRule.weigh_newleader_count,
    details.AckedEpochLost: LostLineRule.weigh_acked_epoch,
    RecordOfUnactivatedEpoch: LostLineRule.weigh_unactivated_epoch,
    details.WrongSyncDecision: LostLineRule.weigh_sync_decision,
    details.UnmatchedSync: LostLineRule.weigh_unmatched_sync,
    details.UnknownLearnerZxid: LostLineRule.weigh_learner_zxid,
    details.ProposalOutOfOrder: LostLineRule.weigh_succession,
    details.CommitOutOfOrder: LostLineRule.weigh_succession,
}
