"""States which transactions a plan keeps, and on which the operator decides.

If one history has every supplied transaction, and no later epoch omits any of them, the plan keeps that history.
Otherwise the operator chooses. No file shows whether an omitted transaction was committed: a harmless failover and a
lost disk can leave the same ones.

Suppose that only server 3 has the last transactions of epoch 1. The plan keeps them if no server has joined a later
epoch. It is a choice if another server has joined epoch 2 without them, even if the epoch file of server 3 also says 2,
or if epoch 2 has purged the logs that show where it began and its tree has no write from the end of epoch 1. It is also
a choice if only a copy has them, because the restore may be deliberate. Records that a SNAP superseded do not count. If
its snapshot may be missing, only a digest or a commit shows that they were not superseded.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.model.transaction import Txn
from zabcheck.traces.restart.commits import shows_commit
from zabcheck.traces.restart.ranges import Ranges

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import StoppedEnsemble
    from zabcheck.traces.restart.ranges import Span
    from zabcheck.traces.results.restart import ZxidRange


class Fate(Enum):
    """The required outcome for a range of transactions."""

    KEPT = auto()
    # The operator decides on these.
    ONLY_IN_COPY = auto()  # the restore may be deliberate
    OMITTED = auto()  # by a later epoch, or possibly by one that no whole disk is from


UNDECIDED = (Fate.ONLY_IN_COPY, Fate.OMITTED)


class Fates:
    """The fate of each range of transactions on some disks. It depends on no change to the disks."""

    def __init__(
        self,
        ensemble: StoppedEnsemble,
        spans: Mapping[Txn, Span | ZxidRange],
        histories: Mapping[Disk, frozenset[Txn]],
    ) -> None:
        self._ensemble, self._histories = ensemble, histories
        self._at_stake = [disk for disk in ensemble.at_stake if disk in histories]
        self.by_txn = {txn: self._decide(txn, span) for txn, span in spans.items()}

    @classmethod
    def among(cls, ensemble: StoppedEnsemble, disks: Sequence[Disk]) -> Fates:
        """Return the fates that these disks give each other, regardless of another history with the same zxids."""
        ranges = Ranges(disks)
        histories = {disk: frozenset(ranges.list_history(disk)) for disk in disks}
        held = frozenset[Txn]().union(*histories.values())
        return cls(ensemble, {span.txn: span for span in ranges.spans if span.txn in held}, histories)

    def select(self, disk: Disk, *fates: Fate) -> set[Txn]:
        """Return the ranges of a disk that have one of the fates."""
        return {txn for txn in self._histories[disk] if self.by_txn.get(txn) in fates}

    def has_history_of(self, better: Disk, disk: Disk) -> bool:
        """Return whether a disk offers no other history. It does if it lacks only what the operator may give up."""
        held, own = (self.select(each, *Fate) for each in (better, disk))
        if not own <= held:
            return False
        if own == held or self.select(better, Fate.KEPT) - own:
            return True
        lacks_all_of_a_fate = any(
            self.select(better, fate) and not self.select(disk, fate) for fate in UNDECIDED
        )
        return not (lacks_all_of_a_fate or disk.current_epoch > better.current_epoch)

    def _may_be_superseded(self, txn: Txn, span: Span | ZxidRange, disk: Disk) -> bool:
        """Return whether only the order of a disk's records suggests that its later epoch has a transaction."""
        is_replayed = span.last > disk.covered_zxid
        is_followed = get_epoch(disk.last_zxid) > get_epoch(span.last)
        if not (is_replayed and is_followed and self._ensemble.may_have_superseded_records(disk)):
            return False
        holders = (each for each in self._histories if txn in self._histories[each])
        return not any(start > span.last for each in holders for start in each.digests.verified_epoch_starts)

    def _decide(self, txn: Txn, span: Span | ZxidRange) -> Fate:
        ensemble = self._ensemble
        members, epochs = ensemble.recording.members, ensemble.epochs
        holders = [disk for disk in self._at_stake if txn in self._histories[disk]]
        carriers = [disk for disk in holders if not self._may_be_superseded(txn, span, disk)]
        epoch = max(map(ensemble.find_carrying_epoch, carriers), default=get_epoch(span.last))
        witnesses = [
            disk
            for disk in self._at_stake
            if (disk.is_whole or ensemble.copies.outlasts_disks(disk))
            and disk not in holders
            and (disk.current_epoch > epoch or get_epoch(disk.covered_or_logged_zxid) > get_epoch(span.last))
        ]
        # A server that lacks the range within the holders' epoch has skipped it.
        on_disks = frozenset(disk.server for disk in holders if disk in ensemble.found.values())
        if members.is_quorum(on_disks) and all(disk.current_epoch <= epoch for disk in witnesses):
            return Fate.KEPT
        if witnesses:
            return Fate.OMITTED
        if all(disk in ensemble.copies.folders for disk in holders):
            return Fate.ONLY_IN_COPY
        confirmed = (disk for disk in carriers if ensemble.find_carrying_epoch(disk) == disk.current_epoch)
        joined = max(map(ensemble.copies.find_joined_epoch, confirmed), default=epoch)
        if epochs.find_last_joined([*ensemble.at_stake, *ensemble.copies.folders]) <= joined:
            return Fate.KEPT
        # The history of the later epoch is unknown, but it began with every commit. A range may end in proposals.
        is_committed = ensemble.has_other_proof(span.last, holders, members.quorums) or shows_commit(
            span.last, carriers, members.quorums, upgrades_sessions=members.upgrades_sessions
        )
        return Fate.KEPT if is_committed else Fate.OMITTED
