"""The definition of a committed transaction, and the evidence that a recording has of it.

A transaction is committed if a quorum of the configuration then in force logged it in its own epoch, or if a serving
server applied it. A commit implies those before it in its epoch, so the last one of each epoch suffices.

Replies, COMMITs and established initial histories state commits directly. The other evidence consists of
*observations* that one server had a transaction: its votes, its snapshots, the names of its log files, and its disk.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from enum import IntEnum, auto
from functools import cached_property
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.event import (
    Applied,
    Committed,
    ElectionBegan,
    FirstProposal,
    Loaded,
    LogFileOpened,
    Logged,
    Operation,
    SnapshotTaken,
    Started,
    SyncInputs,
    SyncReceived,
)
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.details.doubts import CommitUnproven
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.traces.event import Activated, Base, Record, Snapshot
    from zabcheck.traces.history.disk import Replacement
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.epoch_order import Epoch, EpochOrder

# For a quorum to get a proposal from an interrupted DIFF and then lose it, two leaders in a row must fail to establish
# their epochs: one that gives its epoch to a server without the proposal, and the one that sends the DIFF.
EPOCHS_OF_INTERRUPTED_DIFF = 2
# Servers that stop within this time of each other differ only by proposals that were in flight.
MAX_LAG_SECONDS = 0.5


class Commit(NamedTuple):
    """The evidence that a transaction was committed."""

    zxid: int
    events: tuple[Base, ...]
    numbering: int = 0  # see `EpochOrder`
    epoch: int = 0  # the epoch that started with the transaction, if that is the evidence
    needs_quorum: bool = False  # whether the final disks must already have it
    is_independent: bool = True  # of the disks from which the next epoch started, or which it wrote
    doubt: CommitUnproven | None = None


class Proof(IntEnum):
    """The weakest fact that an observation proves."""

    RECEIVED = auto()  # the server may have crashed before the sync
    LOGGED = auto()
    APPLIED = auto()


class Observation(NamedTuple):
    """An event which shows that a server had a transaction in the transaction's own epoch."""

    zxid: int
    proof: Proof
    is_live: bool  # made by a process that has served, so that no change of its disk can have preceded it
    server: int
    event: Base
    time: float  # see `EpochOrder.stamp`


class CommitTracker(Rule):
    """Collects the evidence of commits. It checks nothing; `DurabilityRule` does."""

    def __init__(self, context: ValidationContext, order: EpochOrder, disk_rule: DiskConsistencyRule) -> None:
        super().__init__(context)
        self._order = order
        self._disk_rule = disk_rule
        # By zxid, the reply to its write, or else to the first read.
        self._replies: dict[int, Operation] = {}
        # The tables with the number of a server's process in their keys keep reused zxids apart.
        self._processes: Counter[int] = Counter()
        # By epoch: its highest logged commit, and the activation if the epoch's leader logged it.
        self._last_commits: dict[int, tuple[Activated | None, Committed]] = {}
        # By server, process, epoch, proof and liveness, the one with the highest zxid.
        self._observations: dict[tuple[int, int, int, Proof, bool], Observation] = {}
        self._last_votes: dict[int, int] = {}  # by server
        self._began_empty: set[int] = set()  # the servers whose first logged vote has no transaction
        # By server, the zxids that a DIFF or SNAP offered. Its leader may have had a later epoch.
        self._synchronized: defaultdict[int, ZxidSet] = defaultdict(ZxidSet)

    def get_handlers(self) -> EventHandlers:
        return {
            Operation: self._on_operation,
            Committed: self._on_committed,
            Started: lambda event: self._processes.update([event.server or 0]),
            ElectionBegan: self._on_election_began,
            **dict.fromkeys((Loaded, Logged), lambda event: self._observe(event, event.zxid, Proof.LOGGED)),
            LogFileOpened: lambda event: self._observe(event, event.zxid, Proof.RECEIVED),
            FirstProposal: self._on_first_proposal,
            SnapshotTaken: self._on_snapshot_taken,
            Applied: lambda event: self._observe_data_tree(event, event.zxid),
            SyncInputs: self._on_sync_inputs,
            SyncReceived: self._on_sync_received,
        }

    # Collecting evidence

    def _on_operation(self, event: Operation) -> None:
        if event.ok:
            if event.zxid:
                self._replies[int(event.zxid)] = event
            if event.mzxid:
                self._replies.setdefault(int(event.mzxid), event)

    def _on_committed(self, event: Committed) -> None:
        """Record the highest commit of an epoch, preferably as its leader logged it."""
        epoch, activation = get_epoch(event.zxid), self.context.histories.get(event.server).activation
        if activation is not None and activation.epoch != epoch:
            activation = None
        known = self._last_commits.get(epoch)
        if known is None or event.zxid > known[1].zxid or (activation and event.zxid == known[1].zxid):
            self._last_commits[epoch] = (activation, event)

    def _on_election_began(self, event: ElectionBegan) -> None:
        """Record the vote. It covers all that the process has logged, so any later proposal was only received."""
        if not is_unset(event.zxid):
            sid = event.server or 0
            if sid not in self._last_votes and not event.zxid:
                self._began_empty.add(sid)
            self._last_votes[sid] = int(event.zxid)
            key = sid, self._processes[sid], self.context.histories.get(sid).disk.epoch, Proof.RECEIVED, True
            if key in self._observations and self._observations[key].zxid > event.zxid:
                del self._observations[key]
            self._observe(event, event.zxid, Proof.LOGGED)

    def _on_first_proposal(self, event: FirstProposal) -> None:
        """Record the proposal. It also shows whether the leader synchronized the server within its own epoch."""
        self._observe(event, event.zxid, Proof.RECEIVED)
        history = self.context.histories.get(event.server)
        sync = history.find(SyncReceived, unless=(Started, ElectionBegan))
        if (
            history.is_serving
            and sync
            and sync.mode != "trunc"
            and get_epoch(sync.zxid) == get_epoch(event.zxid)
        ):
            self._observe(sync, sync.zxid, Proof.APPLIED)

    def _on_snapshot_taken(self, event: SnapshotTaken) -> None:
        self._observe(event, event.zxid, Proof.LOGGED)
        self._observe_data_tree(event, event.zxid)

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        self._observe_data_tree(event, event.last_processed)
        self._observe(event, event.peer_last, Proof.LOGGED, event.learner)

    def _on_sync_received(self, event: SyncReceived) -> None:
        sid = event.server or 0
        if event.mode != "trunc" and not is_unset(event.zxid):
            had = self._last_votes.get(sid, make_zxid(get_epoch(event.zxid)))
            self._synchronized[sid].add_range(had + 1, event.zxid + 1)

    def _observe_data_tree(self, event: Base, zxid: int) -> None:
        """Record the last zxid that a server has applied, if it serves in that epoch.

        Any other server, such as a read-only one, applies its whole log. A zxid of an earlier epoch is either part of
        an initial history, or a discarded proposal.
        """
        history = self.context.histories.get(event.server)
        if history.is_serving and history.current.epoch == get_epoch(zxid):
            self._observe(event, zxid, Proof.APPLIED)

    def _observe(self, event: Base, zxid: int, proof: Proof, learner: int | None = None) -> None:
        sid = (event.server or 0) if learner is None else learner
        if (
            is_unset(zxid)
            or not get_counter(zxid)
            or (proof < Proof.APPLIED and zxid in self._synchronized[sid])
        ):
            return
        is_live = learner is None and self.context.histories.get(sid).has_served_since_start
        key = sid, self._processes[sid], get_epoch(zxid), proof, is_live
        if key not in self._observations or self._observations[key].zxid < zxid:
            self._observations[key] = Observation(
                int(zxid), proof, is_live, sid, event, self._order.stamp(event)
            )

    def _list_disk_observations(self) -> Iterator[Observation]:
        """Yield the end of each run of records, including those that a SNAP has superseded, and each snapshot."""
        for sid, disk in self._disk_rule.get_final_histories().items():
            entries: list[Record | Snapshot] = [last for _, last in disk.contiguous_ranges]
            for entry in [*entries, disk.snapshot] if disk.snapshot else entries:
                if get_counter(entry.zxid) and entry.zxid not in self._synchronized[sid]:
                    yield Observation(int(entry.zxid), Proof.LOGGED, False, sid, entry, inf)

    # Deriving commits

    def list_commits(self) -> list[Commit]:
        """Return the commits in order, and then the unproven ones. Call this after the last event."""
        order = self._order
        commits: dict[tuple[int, int], Commit] = {}
        for activation, event in self._last_commits.values():
            numbering = order.find_epoch(event.zxid, event).numbering
            events = (activation, event) if activation else (event,)
            commits[numbering, event.zxid] = Commit(int(event.zxid), events, numbering)
        for zxid, reply in self._replies.items():
            numbering = order.find_epoch(zxid, reply).numbering
            commits[numbering, zxid] = Commit(zxid, (reply,), numbering, needs_quorum=True)
        last_stated = {(numbering, get_epoch(zxid)): zxid for numbering, zxid in sorted(commits)}
        unproven: list[Commit] = []
        for epoch, observations in self._observations_by_epoch.items():
            last = last_stated.get((epoch.numbering, epoch.number), 0)
            derived = [*self._derive_commits(epoch, observations)]
            for commit in derived:
                if not commit.doubt and commit.zxid > last:
                    commits[epoch.numbering, commit.zxid], last = commit, commit.zxid
            if doubtful := [commit for commit in derived if commit.doubt]:
                unproven.append(
                    max(doubtful, key=lambda each: (each.doubt and each.doubt.is_disk_replaced, each.zxid))
                )
        for numbering, history in order.list_initial_histories():
            # The earliest evidence is compared with the most epochs.
            known = commits.get((numbering, history.zxid))
            if known and (known.is_independent or known.epoch):
                commits[numbering, history.zxid] = known._replace(needs_quorum=True)
            elif get_counter(history.zxid):  # counter 0 only marks the start of an epoch
                commit = Commit(history.zxid, history.events, numbering, history.epoch, needs_quorum=True)
                commits[numbering, history.zxid] = commit
        # Weaker evidence matters only for an epoch that has no certain loss.
        lossy = {
            (each.numbering, get_epoch(each.zxid))
            for each in (commits.values() if unproven else ())
            if order.find_omitting(each.zxid, each.numbering, each.epoch)
        }
        unproven = [each for each in unproven if (each.numbering, get_epoch(each.zxid)) not in lossy]
        return [*(commits[key] for key in sorted(commits)), *unproven]

    @cached_property
    def _observations_by_epoch(self) -> dict[Epoch, list[Observation]]:
        """The observations of each epoch, highest first."""
        groups = defaultdict(list)
        observations = (*self._observations.values(), *self._list_disk_observations())
        for each in sorted(observations, key=lambda each: each[:3], reverse=True):
            groups[self._order.find_epoch(each.zxid, each.event, each.server, each.time)].append(each)
        return groups

    def _derive_commits(self, epoch: Epoch, observations: list[Observation]) -> Iterator[Commit]:
        """Yield the last commit that each kind of observation shows, from the strongest kind to the weakest."""
        if applied := next((each for each in observations if each.proof is Proof.APPLIED), None):
            yield Commit(applied.zxid, (applied.event,), epoch.numbering)
        logged = [each for each in observations if each.proof >= Proof.LOGGED]
        for holders in (
            self._find_quorum(epoch, (each for each in logged if each.is_live)),
            self._find_quorum(epoch, logged),
        ):
            if holders and self._excludes_interrupted_diff(epoch, holders, observations):
                yield _build_commit(epoch, holders)
        yield from self._list_unproven_commits(epoch, observations)

    def _find_quorum(
        self, epoch: Epoch, observations: Iterable[Observation], assumed: frozenset[int] = frozenset()
    ) -> list[Observation]:
        """Return the fewest of these descending observations whose servers are a quorum with the ``assumed`` ones."""
        holders: dict[int, Observation] = {}
        for each in observations:
            holders.setdefault(each.server, each)
            if self._order.is_observer(each.server):
                return [each]  # an observer is sent only commits
            if self._order.is_quorum(epoch, assumed.union(holders), each.zxid):
                return [*holders.values()]
        return []

    def _excludes_interrupted_diff(
        self, epoch: Epoch, holders: list[Observation], observations: list[Observation]
    ) -> bool:
        """Return whether the holders got the transaction in its own epoch, as far as an omission of it goes."""
        omitting = self._order.find_omitting(holders[-1].zxid, epoch.numbering)
        # The log of such a server would show a later DIFF.
        followed = {each.server for each in observations if each.is_live or each.proof is Proof.RECEIVED}
        return all(each.server in followed for each in holders) or (
            omitting is not None and omitting.epoch <= epoch.number + EPOCHS_OF_INTERRUPTED_DIFF
        )

    def _list_unproven_commits(self, epoch: Epoch, observations: list[Observation]) -> Iterator[Commit]:
        """Yield the last transactions that a quorum received or may have had, if a later epoch omits them.

        A crash before the sync, or an interrupted DIFF, allows that. If a server that received the transaction got
        another disk, the replacement is taken to be the cause.
        """
        omitting = self._order.find_omitting(observations[0].zxid, epoch.numbering)
        if omitting is None:
            return
        omitted = [each for each in observations if each.zxid > omitting.zxid]
        forgotten = frozenset(self._list_forgotten(epoch, observations))
        replaced = {
            sid: each
            for sid, each in self._order.list_replacements_in(epoch)
            if each in self._order.replaced.by_server.get(sid, ())
        }
        possible = forgotten | self._list_absent(epoch)
        # An epoch that starts from a backup suggests that other servers were restored as well.
        unlikely: set[int] = set()
        if any(0 < omitting.zxid <= each.has for each in replaced.values()):
            votes = (each for each in observations if each.is_live and isinstance(each.event, ElectionBegan))
            unlikely |= epoch.members - {each.server for each in votes}
        # Without the leader's log, the quorum is today's. Servers that began empty may have been added since.
        if not epoch.supporters:
            unlikely |= self._began_empty - {each.server for each in observations}
        for assumed in (frozenset[int](), possible, possible | unlikely):
            if holders := self._find_quorum(epoch, omitted, assumed):
                sids = frozenset(each.server for each in holders)
                is_loss = (
                    assumed <= possible
                    and not assumed.isdisjoint(replaced)
                    and _outlasted_others(epoch, sids | assumed)
                )
                is_certain = not assumed and not sids.isdisjoint(replaced)
                doubt = None if is_certain else CommitUnproven(sids, assumed - sids, is_loss)
                yield _build_commit(epoch, holders)._replace(doubt=doubt)

    def _list_forgotten(self, epoch: Epoch, observations: list[Observation]) -> dict[int, Replacement]:
        """Return the servers that lost an unknown part of the epoch with their disks, and did not rejoin it."""
        return {
            sid: replacement
            for sid, replacement in self._order.list_replacements_in(epoch)
            if replacement.old.may_have_more
            and not any(
                each.server == sid
                and each.zxid > replacement.has
                and each.event.track == replacement.start.track
                and each.event.seq > replacement.start.seq
                for each in observations
            )
        }

    def _list_absent(self, epoch: Epoch) -> frozenset[int]:
        """Return the members of an epoch for which no disk, vote or later epoch shows how much of it they have."""
        disks, histories = self._disk_rule.get_final_histories(), self.context.histories
        return frozenset(
            sid
            for sid in (epoch.members if epoch.supporters else self.members.voters)
            if sid not in disks
            and not self._order.is_observer(sid)
            and (disk := histories.get(sid).disk).may_have_more
            and disk.epoch <= epoch.number
            and not self._order.is_followed(epoch, by=sid)
        )

    def list_unverified(self) -> tuple[int, ...]:
        """Return the absent servers that may have commits which a later epoch omits.

        A later quorum normally includes a server of each earlier one. That fails if such a server lost its disk, or if
        the server list was changed too much at once.
        """
        for epoch, observations in self._observations_by_epoch.items():
            if self._order.is_followed(epoch) and (absent := self._list_absent(epoch)):
                forgotten = self._list_forgotten(epoch, observations)
                if (forgotten or epoch.supporters) and self._order.is_quorum(
                    epoch, absent.union(forgotten), observations[0].zxid
                ):
                    return tuple(sorted(absent))
        return ()

    def has_voted_with(self, sid: int, zxid: int) -> bool:
        """Return whether a server's last process took a transaction through an election, without reloading it."""
        history = self.context.histories.get(sid)
        vote = history.find(ElectionBegan, unless=(Started,))
        later = history.find(FirstProposal, unless=(Started,))
        has_voted = vote is not None and zxid <= vote.zxid and self._has_live_vote(vote)
        return has_voted or (later is not None and get_epoch(later.zxid) > get_epoch(zxid))

    def _has_live_vote(self, vote: ElectionBegan) -> bool:
        sid = vote.server or 0
        return (sid, self._processes[sid], get_epoch(vote.zxid), Proof.LOGGED, True) in self._observations


def _outlasted_others(epoch: Epoch, sids: frozenset[int]) -> bool:
    """Return whether the leader lost its other learners well before enough of these servers to remain a quorum.

    If not, it may have lost them all at once, and logged the transactions alone.
    """
    others = max((time for sid, time in epoch.learners.items() if sid not in sids), default=-inf)
    stayed = [sid for sid in sids if epoch.learners.get(sid, inf) > others + MAX_LAG_SECONDS]
    return len(stayed) >= len(epoch.supporters)


def _build_commit(epoch: Epoch, holders: list[Observation]) -> Commit:
    events = tuple(each.event for each in holders)
    return Commit(
        holders[-1].zxid, events, epoch.numbering, is_independent=all(each.is_live for each in holders)
    )
