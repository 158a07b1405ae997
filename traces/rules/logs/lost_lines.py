"""Decides whether lost or reordered lines of a text log can explain a finding.

Shippers drop lines without leaving a mark, and reorder lines that share a timestamp. So a failed check is:

- *proved* by lines that are present. It is a violation.
- *unconfirmed*: it rests on an absent line, or on the order of two lines. It is inconclusive.
- *implied*: other lines show the step whose line is absent. The check is skipped.

Recorded events are numbered, so their absence is evidence, and none of this applies to them.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from enum import Enum, auto
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import (
    Activated,
    Applied,
    Ballot,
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
from zabcheck.traces.results.details.logs import VoteValue
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from zabcheck.traces.results.details.doubts import Doubt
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
        gaps, detail = self.context.gaps, finding.detail
        text_logs = [
            sid for sid, track in gaps.log_tracks.items() if is_from_text_log(gaps.last_events[track])
        ]
        if isinstance(detail, (RecordOfUnactivatedEpoch, details.UnmatchedSync)):
            return None, self._weigh(finding) if text_logs else Support.PROVED
        return finding.server, self._weigh(finding) if finding.server in text_logs else Support.PROVED

    def _weigh(self, finding: Finding) -> Support:
        """Return the support for a finding in text logs. The kinds without a case rest on present lines alone."""
        first, last = finding.events[0], finding.events[-1]
        match finding.detail:
            case details.UnexpectedVote() | details.WrongFirstVote() if isinstance(last, Notified):
                return self._weigh_own_vote(finding, last)
            case details.UnsupportedDecision():
                return _absent(is_implied=(last.server, last.seq) in self._established_roles)
            case details.UnsentVote(sender, vote) if isinstance(last, (Notified, Ballot)):
                others = self._deliveries[vote] - {(sender, last.server)}
                is_initial = vote.leader == sender and (sender, vote.zxid) in self._election_starts
                return _absent(is_implied=is_initial or bool(others))
            case details.RoleContradictsLeader(sender) if isinstance(last, Notified):
                # The absent line is a vote of the next round, which shows that this one is stale.
                return Support.IMPLIED if sender in self._senders_by_round[last.round + 1] else Support.PROVED
            case details.SyncDiffersFromVote(leader, zxid, vote_zxid) if isinstance(first, Notified):
                # The absent lines are those of a later election, or of the activation.
                is_implied = (leader, zxid) in self._candidates or get_epoch(zxid) > first.epoch
                return _absent(is_implied=is_implied) if is_implied or zxid > vote_zxid else Support.PROVED
            case details.VoteDiffersFromDisk() | details.TruncIgnored():
                # Both assume that no election or restart lies between their two lines.
                is_near = abs(self._align(last) - self._align(first)) <= SYNC_SECONDS
                signs = (is_near, (last.server, last.seq) in self._confirmed_steps)
                # A restart takes longer and logs no NEWLEADER, but its election also has round 1.
                is_proved = any(signs) if isinstance(last, Loaded) else all(signs)
                return Support.PROVED if is_proved else Support.UNCONFIRMED
            case details.UnconnectedSupporters(unconnected=learners):
                kinds = (SyncInputs, SyncReceived)
                return _absent(
                    is_implied=all(any(self._count_near(k, sid, last) for k in kinds) for sid in learners)
                )
            case details.TooFewNewleaders(sid, needed, logged):
                return _absent(is_implied=logged + len(self._unlogged_newleaders[sid]) >= needed)
            case details.AckedEpochLost(sid, _, needed, logged):
                if logged + sum(seq > last.seq for seq in self._unlogged_newleaders[sid]) >= needed:
                    return Support.IMPLIED
                is_aligned = first.server in self.context.gaps.clock_offsets.get(sid, ())
                is_later = is_aligned and self._align(last) > self._align(first) + SYNC_SECONDS
                return Support.PROVED if is_later else Support.UNCONFIRMED
            case RecordOfUnactivatedEpoch(epoch=epoch):
                return _absent(is_implied=epoch in self._served_epochs)
            case details.WrongSyncDecision(learner=learner):
                # The absent line has the inputs of a later connection.
                if abs(self._align(last) - self._align(first)) > SYNC_SECONDS:
                    return _absent(is_implied=self._count_near(LearnerCame, learner, last) > 0)
                is_only = all(self._count_near(kind, learner, last) == 1 for kind in (SyncInputs, SyncSent))
                return Support.PROVED if is_only else Support.UNCONFIRMED
            case details.UnmatchedSync(learner):
                if self._has_step_for_each_sync(SyncInputs, learner):
                    return Support.PROVED
                return _absent(is_implied=self._has_step_for_each_sync(LearnerCame, learner))
            case details.UnknownLearnerZxid(_, learner, zxid):
                if (learner, zxid) in self._candidates:
                    return Support.IMPLIED
                return (
                    Support.PROVED if self._count_near(SyncReceived, learner, last) else Support.UNCONFIRMED
                )
            case details.ProposalOutOfOrder(sid, zxid, previous) | details.CommitOutOfOrder(
                sid, zxid, previous
            ) if zxid > previous:
                return _absent(is_implied=all(z in self._applied[sid] for z in range(previous + 1, zxid)))
            case details.VoteZxidDecreased() | details.CommitWithoutQuorum():
                return Support.UNCONFIRMED
            case (
                details.ProposalOutOfOrder()
                | details.CommitOutOfOrder()
                | details.ApplyOutOfOrder()
                | details.EpochDecreased()
                | details.EpochActivatedTwice()
            ) if first.track == last.track and (last.wall or 0) <= (first.wall or 0):
                # Only the timestamps prove the order of two lines, or that one is not a repeat of the other.
                return _absent(is_implied=last.wall is not None and last.wall == first.wall)
        return Support.PROVED

    def _weigh_own_vote(self, finding: Finding, vote: Notified) -> Support:
        """Return the support for an own vote that the logged notifications do not explain.

        The absent line is the notification that the server adopted, or the own vote before this one.
        """
        sid, detail = vote.sender, finding.detail
        deliveries = self._deliveries[VoteValue(vote.leader, vote.zxid, vote.epoch)]
        if (sid, vote.seq) in self._worse_votes:
            return self._worse_votes[sid, vote.seq]
        if vote.leader == sid:
            is_known = len(deliveries) > 1
            if isinstance(detail, details.WrongFirstVote) and not is_known:
                return Support.PROVED
        else:
            is_known = any(sender != sid for sender, _ in deliveries)
            if not is_known and vote.leader not in self.members.sids:
                return Support.PROVED
        return _absent(is_implied=is_known and len(self._senders_by_round[vote.round]) > 1)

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
