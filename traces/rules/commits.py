"""The definition of a committed transaction, and the evidence that a recording has of it.

A transaction is committed if a quorum of the configuration then in force logged it in its own epoch, or if a serving
server applied it. A commit implies those before it in its epoch, so the last one of each epoch suffices.

Replies, COMMITs and established initial histories state commits directly. Other commits follow from `Observations`.
"""

from collections.abc import Iterable, Iterator
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.log_tails import find_used_session, suggests_commit
from zabcheck.traces.event import (
    Committed,
    ElectionBegan,
    Operation,
    Record,
    Snapshot,
)
from zabcheck.traces.results.details.doubts import CommitUnproven, LongLogTail
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.observations import Proof

if TYPE_CHECKING:
    from zabcheck.traces.event import Activated, Base
    from zabcheck.traces.history.disk import Replacement
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.epoch_order import Epoch, EpochOrder
    from zabcheck.traces.rules.observations import Observation, Observations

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


class CommitTracker(Rule):
    """Collects the evidence of commits. It checks nothing; `DurabilityRule` does."""

    def __init__(
        self,
        context: ValidationContext,
        order: EpochOrder,
        observations: Observations,
        disk_rule: DiskConsistencyRule,
    ) -> None:
        super().__init__(context)
        self._order = order
        self._disk_rule = disk_rule
        self._observations = observations
        # By zxid, the reply to its write, or else to the first read.
        self._replies: dict[int, Operation] = {}
        # By epoch: its highest logged commit, and the activation if the epoch's leader logged it.
        self._last_commits: dict[int, tuple[Activated | None, Committed]] = {}

    def get_handlers(self) -> EventHandlers:
        return {Operation: self._on_operation, Committed: self._on_committed}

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
        by_epoch = self._observations.by_epoch
        for epoch in dict.fromkeys((*by_epoch, *self._observations.log_ends)):
            last = last_stated.get((epoch.numbering, epoch.number), 0)
            derived = [*self._derive_commits(epoch, by_epoch.get(epoch, []))]
            for commit in derived:
                if not commit.doubt and commit.zxid > last:
                    commits[epoch.numbering, commit.zxid], last = commit, commit.zxid
            if doubtful := [commit for commit in derived if commit.doubt]:
                unproven.append(
                    max(doubtful, key=lambda each: (each.doubt and each.doubt.is_disk_replaced, each.zxid))
                )
        for numbering, history in order.list_initial_histories():
            if history.disks:
                # Comparing its end with the same disks would prove nothing, so only a later omission counts.
                if get_counter(history.zxid) and order.find_omitting(history.zxid, numbering, history.epoch):
                    commit = Commit(
                        history.zxid, history.events, numbering, history.epoch, is_independent=False
                    )
                    commits.setdefault((numbering, history.zxid), commit)
                continue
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

    def _derive_commits(self, epoch: Epoch, observations: list[Observation]) -> Iterator[Commit]:
        """Yield the last commit that each kind of observation shows, from the strongest kind to the weakest."""
        if applied := next((each for each in observations if each.proof is Proof.APPLIED), None):
            yield Commit(applied.zxid, (applied.event,), epoch.numbering)
        logged = [each for each in observations if each.proof >= Proof.LOGGED]
        for holders in (
            self._find_quorum(epoch, (each for each in logged if each.is_live)),
            self._find_quorum(epoch, logged),
        ):
            if holders and self._excludes_later_diff(epoch, holders, observations):
                yield _build_commit(epoch, holders)
        yield from self._list_omitted_snapshots(epoch, observations)
        unproven = [*self._list_unproven_commits(epoch, observations)] if observations else []
        # A tail proves only its first part, so it would shorten a loss that a replaced disk explains.
        if all(each.doubt and not each.doubt.is_disk_replaced for each in unproven):
            yield from self._list_omitted_tails(epoch)
        yield from unproven

    def _list_omitted_snapshots(self, epoch: Epoch, observations: list[Observation]) -> Iterator[Commit]:
        """Yield the transactions that a later epoch omits, although a snapshot has them.

        A serving server applies only commits. Any other applies its whole log, so a snapshot proves a commit only if
        its server went on to log the epoch's next transaction, and no epoch came between to send that in a DIFF.
        """
        ends = {each.server: each.zxid for each in reversed(observations) if isinstance(each.event, Record)}
        for each in observations:
            if (
                isinstance(each.event, Snapshot)
                and (each.server, each.zxid) not in self._observations.unserved_snapshots
                and (omitting := self._order.find_omitting(each.zxid, epoch.numbering))
            ):
                is_proven = each.zxid < ends.get(each.server, 0) and omitting.epoch == epoch.number + 1
                doubt = (
                    None
                    if is_proven
                    else CommitUnproven(frozenset({each.server}), frozenset(), is_disk_replaced=False)
                )
                yield _build_commit(epoch, [each])._replace(doubt=doubt)

    def _list_omitted_tails(self, epoch: Epoch) -> Iterator[Commit]:
        """Yield the commits that the end of one log shows or suggests, if a later epoch omits that end."""
        upgrades = self.members.upgrades_sessions
        for disk, end in self._observations.log_ends.get(epoch, ()):
            if omitting := self._order.find_omitting(end.zxid, epoch.numbering):
                tail = disk.list_tail(omitting.zxid, end.zxid)
                if used := find_used_session(tail, may_upgrade=upgrades is not False):
                    yield Commit(int(used[0].zxid), used, epoch.numbering, is_independent=False)
                elif suggests_commit(tail, upgrades_sessions=upgrades):
                    doubt = LongLogTail(frozenset({disk.server}), frozenset(), is_disk_replaced=False)
                    yield Commit(int(end.zxid), (end,), epoch.numbering, is_independent=False, doubt=doubt)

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

    def _excludes_later_diff(
        self, epoch: Epoch, holders: list[Observation], observations: list[Observation]
    ) -> bool:
        """Return whether the holders got the transaction in its own epoch, as far as an omission of it goes."""
        omitting = self._order.find_omitting(holders[-1].zxid, epoch.numbering)
        # The log of such a server would show a later DIFF.
        followed = {each.server for each in observations if each.is_live or each.proof is Proof.RECEIVED}
        if all(each.server in followed for each in holders):
            return True
        # The leader that revives a proposal sends it to a quorum.
        if omitting is None or self._order.is_revived(holders[-1].zxid, epoch.numbering):
            return False
        # One unestablished epoch suffices to give a proposal to an observer.
        failed = 1 if self._order.is_observer(holders[-1].server) else EPOCHS_OF_INTERRUPTED_DIFF
        return omitting.epoch <= epoch.number + failed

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
            unlikely |= self._observations.began_empty - {each.server for each in observations}
        # Disks do not show which servers joined the later epoch, so they support no assumption about the others.
        assumptions = () if omitting.disks else (possible, possible | unlikely)
        for assumed in (frozenset[int](), *assumptions):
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
        for epoch, observations in self._observations.by_epoch.items():
            if self._order.is_followed(epoch) and (absent := self._list_absent(epoch)):
                forgotten = self._list_forgotten(epoch, observations)
                if (forgotten or epoch.supporters) and self._order.is_quorum(
                    epoch, absent.union(forgotten), observations[0].zxid
                ):
                    return tuple(sorted(absent))
        return ()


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
