"""Checks each DIFF, TRUNC or SNAP decision against the leader's inputs and the packet that the learner received.

A leader logs the oldest and newest zxid in its committed log, but not the proposals in between. The rule therefore runs
the model's decision for every relevant content of that log, and accepts any of the results.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.protocol.synchronization import plan_from_memory
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.model.zookeeper.state.messages import Diff, Snap, Trunc
from zabcheck.traces.event import ElectionBegan, Notified, RoleTaken, SyncInputs, SyncReceived, SyncSent
from zabcheck.traces.membership.members import UNSET, is_unset
from zabcheck.traces.results.details.doubts import LogEndsEarlier, SnapMayBeForced
from zabcheck.traces.results.details.logs import (
    SyncChoice,
    UnknownLearnerZxid,
    UnmatchedSync,
    WrongSyncDecision,
)
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.rules.base import MAX_CITED_EVENTS, Rule, Violation, declare_property
from zabcheck.traces.rules.prefix_matching import Prefix, find_maximum_matching

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.catalog.switches import Switches
    from zabcheck.traces.results.details.doubts import Doubt
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


SYNC_DECISION = "SyncDecision"
SYNC_AGREEMENT = "SyncAgreement"


class SyncDecision(NamedTuple):
    """The inputs that a leader logged for one learner, and the synchronizations that the model allows for them."""

    inputs: SyncInputs
    choices: frozenset[SyncChoice]

    def allows(self, sync: SyncSent | SyncReceived) -> bool:
        """Return whether a sent or received synchronization is one of the allowed choices."""
        return any(choice.matches(sync.mode, sync.zxid) for choice in self.choices)


class DecisionIndex:
    """Finds the decisions that allow a synchronization without scanning all of them.

    A choice is one zxid, a TRUNC to at most some zxid, or a SNAP from at least some zxid. With the bounds sorted from
    widest to narrowest, the ranges that contain a zxid are a prefix.
    """

    def __init__(self, decisions: list[SyncDecision]) -> None:
        self._exact: dict[tuple[str, int], list[int]] = defaultdict(list)
        ranges: dict[str, list[tuple[int, int]]] = {"trunc": [], "snap": []}
        for index, decision in enumerate(decisions):
            for mode, low, high in decision.choices:
                if low == high:
                    self._exact[mode, low].append(index)
                else:
                    ranges[mode].append((-high if mode == "trunc" else low, index))
        self._bounds = {mode: sorted(bound for bound, _ in pairs) for mode, pairs in ranges.items()}
        self._ranged = {mode: [index for _, index in sorted(pairs)] for mode, pairs in ranges.items()}

    def find_options(self, sync: SyncReceived) -> list[Prefix]:
        """Return the indexes of the decisions that allow ``sync``, as non-empty prefixes."""
        mode, zxid = sync.mode, sync.zxid
        exact = self._exact.get((mode, zxid), [])
        prefixes = [Prefix(exact, len(exact))]
        if (mode == "trunc" and zxid >= 0) or (mode == "snap" and zxid <= UNSET):
            length = bisect_right(self._bounds[mode], -zxid if mode == "trunc" else zxid)
            prefixes.append(Prefix(self._ranged[mode], length))
        return [prefix for prefix in prefixes if prefix.length]


class SynchronizationRule(Rule):
    """Checks how leaders synchronize learners, from the logs of both sides."""

    properties = (
        declare_property(SYNC_DECISION, "a leader's log"),
        declare_property(SYNC_AGREEMENT, "logs of all servers"),
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._latest_decisions: dict[tuple[int | None, int], SyncDecision] = {}  # by leader and learner
        self._decisions_by_learner: dict[int, list[SyncDecision]] = defaultdict(list)
        # By learner, in its current election.
        self._possible_leaders: dict[int | None, set[int]] = defaultdict(set)
        # Each received synchronization, with the leaders that may have sent it.
        self._syncs_by_learner: dict[int, list[tuple[SyncReceived, set[int]]]] = defaultdict(list)
        self._elections: dict[int, list[ElectionBegan]] = defaultdict(list)
        self._forced_snap_learners: set[int | None] = set()
        self._logged_zxid_since_last_role: set[int | None] = set()
        # The last zxid of these servers at the time of their synchronization may be unknown.
        self._took_role_without_election: set[int | None] = set()

    def get_handlers(self) -> EventHandlers:
        return {
            SyncInputs: self._on_sync_inputs,
            SyncSent: self._on_sync_sent,
            Notified: self._on_notified,
            SyncReceived: self._on_sync_received,
            ElectionBegan: self._on_election_began,
            RoleTaken: self._on_role_taken,
        }

    def _on_election_began(self, event: ElectionBegan) -> None:
        """Record the zxid that the server will report to its next leader."""
        self._elections[event.server or 0].append(event)
        self._possible_leaders[event.server].clear()
        if not is_unset(event.zxid):
            self._logged_zxid_since_last_role.add(event.server)

    def _on_role_taken(self, event: RoleTaken) -> None:
        """Note a server that takes a role without having logged its last zxid in an election."""
        if event.server not in self._logged_zxid_since_last_role:
            self._took_role_without_election.add(event.server)
            self._possible_leaders[event.server].clear()  # a reconfiguration may have named another leader
        self._logged_zxid_since_last_role.discard(event.server)

    def _on_notified(self, event: Notified) -> None:
        """Record a possible leader: a peer that the server votes for, or one that reports itself as LEADING."""
        if event.state == "leading" or (event.sender == event.server and event.leader != event.server):
            self._possible_leaders[event.server].add(event.leader)

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        """Compute and record the synchronizations that the model allows for a leader's logged inputs."""
        decision = SyncDecision(event, frozenset(enumerate_sync_choices(self.members.switches, event)))
        self._latest_decisions[event.server, event.learner] = decision
        self._decisions_by_learner[event.learner].append(decision)

    def _on_sync_sent(self, event: SyncSent) -> None:
        """Check that the model allows the leader's DIFF, TRUNC or SNAP for the inputs that it logged."""
        decision = self._latest_decisions.get((event.server, event.learner))
        if decision is None:
            return
        inputs, is_allowed = decision.inputs, decision.allows(event)
        is_full_snap = SyncChoice("snap", int(inputs.last_processed), UNSET).matches(event.mode, event.zxid)
        may_be_forced = is_full_snap and not is_allowed and is_from_text_log(event)
        if may_be_forced:
            self._forced_snap_learners.add(event.learner)
        self.check(
            SYNC_DECISION,
            is_allowed,
            lambda: Violation(
                WrongSyncDecision(
                    event.server,
                    event.learner,
                    event.mode,
                    event.zxid,
                    decision.choices,
                    peer_last=inputs.peer_last,
                    min_committed=inputs.min_committed,
                    max_committed=inputs.max_committed,
                    last_processed=inputs.last_processed,
                ),
                events=(inputs, event),
                doubt=SnapMayBeForced() if may_be_forced else None,
            ),
        )

    def _on_sync_received(self, event: SyncReceived) -> None:
        """Record a received synchronization for `finish`, with the learner's possible leaders."""
        self._syncs_by_learner[event.server or 0].append((event, {*self._possible_leaders[event.server]}))

    def finish(self) -> None:
        """Compare the learners' logs with the leaders' logs, where the logs involved are complete."""
        if not any(self.context.gaps.find("log", sid) for sid in self.members.before_zxid().voters):
            for learner, received in self._syncs_by_learner.items():
                self._check_syncs_match_decisions(learner, received)
        for learner, decisions in self._decisions_by_learner.items():
            if learner in self.members.voters and not self.context.gaps.find("log", learner):
                election_zxids = frozenset(int(each.zxid) for each in self._elections[learner])
                for decision in decisions:
                    self._check_reported_zxid(learner, decision.inputs, election_zxids)

    def _check_syncs_match_decisions(
        self, learner: int, received: list[tuple[SyncReceived, set[int]]]
    ) -> None:
        """Check that each synchronization a learner received corresponds to a distinct decision of some leader.

        One decision may allow several of them, so this is a bipartite matching problem.
        """
        decisions = self._decisions_by_learner.get(learner, [])
        decision_index = DecisionIndex(decisions)
        options = [decision_index.find_options(sync) for sync, _ in received]
        doubts = [self._explain_unlogged_decision(sync, leaders) for sync, leaders in received]
        # A synchronization whose decision may be unlogged must not take the decision of another one.
        matching = find_maximum_matching(
            [[] if doubt else prefixes for prefixes, doubt in zip(options, doubts, strict=True)]
        )
        unmatched = sorted(set(range(len(decisions))) - set(matching.values()))

        def build_violation(index: int, sync: SyncReceived, doubt: Doubt | None) -> Violation:
            spare = _select_nearest(unmatched, bisect_left(unmatched, index))
            choices = frozenset(choice for other in spare for choice in decisions[other].choices)
            may_be_forced = sync.mode == "snap" and learner in self._forced_snap_learners
            return Violation(
                UnmatchedSync(learner, sync.mode, sync.zxid, choices),
                events=(*(decision.inputs for decision in _select_nearest(decisions, index)), sync),
                doubt=doubt or (SnapMayBeForced() if may_be_forced else None),
            )

        for index, ((sync, _), doubt) in enumerate(zip(received, doubts, strict=True)):
            is_matched = bool(options[index]) if doubt else index in matching
            self.check(SYNC_AGREEMENT, is_matched, partial(build_violation, index, sync, doubt))

    def _explain_unlogged_decision(self, sync: SyncReceived, leaders: set[int]) -> Doubt | None:
        """Return a doubt if the log of a server that may have sent the synchronization does not cover it.

        Any voter may be the sender if the learner's votes are unknown. Any voter may also be an observer's master, but
        the log of an idle follower ends early without being incomplete.
        """
        voters = self.members.before_zxid().voters
        if not leaders or sync.server in self.context.gaps.possible_in_logs:
            leaders = leaders | set(voters)
        for sid in sorted(leaders if sync.server in voters else leaders | set(voters)):
            doubt = self.context.gaps.explain_outside_log(sid, sync)
            if doubt and (sid in leaders or not isinstance(doubt, LogEndsEarlier)):
                return doubt
        return None

    def _was_observer(self, learner: int, inputs: SyncInputs) -> bool:
        """Return whether the learner's last election before a synchronization, or else its first, had no zxid."""
        elections, time = self._elections[learner], self.context.gaps.convert_time(inputs, learner)
        count = bisect_right(elections, time, key=lambda each: each.wall or 0)
        return bool(elections) and is_unset(elections[max(count - 1, 0)].zxid)

    def _check_reported_zxid(self, learner: int, inputs: SyncInputs, election_zxids: frozenset[int]) -> None:
        """Check that the last zxid which a leader logged for a learner is one with which the learner voted."""
        reported = int(inputs.peer_last)
        is_known = reported in election_zxids
        if self.members.config_history and learner in self._took_role_without_election and not is_known:
            return  # a reconfiguration can assign a new role without an election
        if not is_known and self._was_observer(learner, inputs):
            return  # an observer's vote has no zxid, and a restart with another list can make it a voter
        if not election_zxids and not self.context.gaps.explain_outside_log(learner, inputs):
            return  # the learner's log omits its elections, so it has no zxid to compare
        self.check(
            SYNC_AGREEMENT,
            is_known or reported >= UNSET,
            lambda: Violation(
                UnknownLearnerZxid(inputs.server, learner, inputs.peer_last, election_zxids),
                events=(inputs,),
                server=learner,
                doubt=self.context.gaps.explain_outside_log(learner, inputs),
            ),
        )


def _select_nearest[T](items: list[T], position: int) -> list[T]:
    """Return the `MAX_CITED_EVENTS` items around ``position``, or all if there are fewer."""
    start = max(min(position - MAX_CITED_EVENTS // 2, len(items) - MAX_CITED_EVENTS), 0)
    return items[start : start + MAX_CITED_EVENTS]


def enumerate_sync_choices(switches: Switches, inputs: SyncInputs) -> Iterator[SyncChoice]:
    """Yield each DIFF, TRUNC or SNAP that the model may choose for the logged inputs, possibly with repeats."""
    min_committed, max_committed, last, peer = (
        unpack_zxid(number)
        for number in (inputs.min_committed, inputs.max_committed, inputs.last_processed, inputs.peer_last)
    )
    tree = Stored(zxid=last)
    if inputs.peer_last >= UNSET:
        yield SyncChoice("snap", pack_zxid(last), UNSET)
        return
    for committed_log in enumerate_committed_logs(min_committed, max_committed, peer):
        first = plan_from_memory(switches, tree, committed_log, peer).packets[0]
        if isinstance(first, Trunc) and switches.truncs_snapshots:
            # The learner's snapshot, which the leader does not log, can turn a TRUNC into a SNAP.
            yield SyncChoice("snap", int(inputs.last_processed), UNSET)
        match first:
            case Diff(sent):
                yield SyncChoice("diff", pack_zxid(sent), pack_zxid(sent))
            case Trunc() if min_committed <= peer <= max_committed:
                yield SyncChoice("trunc", 0, pack_zxid(peer) - 1)
            case Trunc(trunc_zxid):
                yield SyncChoice("trunc", pack_zxid(trunc_zxid), pack_zxid(trunc_zxid))
            case Snap():
                # The database keeps changing while the snapshot is written, so it may contain later zxids.
                yield SyncChoice("snap", int(inputs.last_processed), UNSET)
    if switches.spares_committed and last < peer and last.epoch == peer.epoch:
        # The learner keeps the transactions that the leader has committed but not applied, which the inputs omit.
        yield SyncChoice("diff", pack_zxid(peer), pack_zxid(peer))
        yield SyncChoice("trunc", pack_zxid(last) + 1, pack_zxid(peer) - 1)
    if peer < (min_committed if inputs.max_committed else last):
        # The leader may also read its transaction log, if the part is small enough (LearnerHandler.syncFollower).
        end = pack_zxid(max_committed) or pack_zxid(last)
        yield SyncChoice("diff", end, end)
        yield SyncChoice("trunc", 0, pack_zxid(peer) - 1)


def enumerate_committed_logs(
    min_committed: Zxid, max_committed: Zxid, peer: Zxid
) -> Iterator[tuple[Txn, ...]]:
    """Yield one committed log with these bounds for each case that the decision distinguishes for ``peer``."""
    if pack_zxid(max_committed) == 0:
        yield ()
        return
    ends = {min_committed, max_committed}
    yield _make_proposals(ends)
    if min_committed < peer < max_committed:
        yield _make_proposals(ends | {peer})
        if peer.counter + 1 < 1 << 32:
            yield _make_proposals(ends | {Zxid(peer.epoch, peer.counter + 1)})


def _make_proposals(zxids: set[Zxid]) -> tuple[Txn, ...]:
    """Return placeholder transactions with these zxids, in ascending order."""
    return tuple(Txn(zxid, 0) for zxid in sorted(zxids))
