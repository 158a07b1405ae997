"""The history variable for the facts about past epochs that the latest initial history and the zxids do not imply.

In a correct run, each epoch starts with the part of the latest initial history that precedes it, and a zxid has the
epoch of its leader. Only the exceptions are recorded, so a correct run gets no further states.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.model.broadcast_properties import find_missing

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Txns
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.log import Log


@dataclass(frozen=True)
class EstablishedEpoch:
    """An epoch, its initial history, and the commits of earlier epochs that this history lacks."""

    epoch: int
    history: Log
    lost: tuple[Txn, ...] = ()

    def with_commits(self, txns: Iterable[Txn]) -> EstablishedEpoch:
        return replace(self, lost=tuple(sorted({*self.lost, *find_missing(txns, self.history)})))


@dataclass(frozen=True)
class EpochHistory:
    """The established epochs since the first conflict between two of them, and the proposals with a misleading zxid."""

    # In order of establishment. The first was the latest before the conflict, and so implies all that are not listed.
    established: tuple[EstablishedEpoch, ...] = ()
    # Each with the epoch of its leader, as after a rollover of the counter.
    misnumbered: tuple[tuple[Txn, int], ...] = ()

    def get_epoch(self, txn: Txn) -> int:
        """Return the epoch in which ``txn`` was proposed."""
        return dict(self.misnumbered).get(txn, txn.zxid.epoch) if self.misnumbered else txn.zxid.epoch

    def filter_before(self, txns: Iterable[Txn], epoch: int) -> Txns:
        """Return those of ``txns`` that were proposed before ``epoch``."""
        return tuple([txn for txn in txns if self.get_epoch(txn) < epoch])

    def list_omitted(self, txns: Iterable[Txn], by: EstablishedEpoch) -> Txns:
        """Return those of ``txns`` that precede an epoch, and are not in its initial history."""
        return find_missing(self.filter_before(txns, by.epoch), by.history)

    def must_list(self, latest: EstablishedEpoch, new: EstablishedEpoch) -> bool:
        """Return whether keeping only the later of two epochs would lose a fact."""
        earlier, later = (latest, new) if latest.epoch < new.epoch else (new, latest)
        is_extended = earlier.history.is_prefix_of(later.history)
        return bool(self.established or not is_extended or self.list_omitted(later.history, earlier))

    def with_epoch(
        self, latest: EstablishedEpoch, new: EstablishedEpoch, committed: frozenset[Txn]
    ) -> EpochHistory:
        """List ``new``. The epochs of the commits so far are unknown, so each counts for that of its proposal."""
        unlisted = (new,) if self.established else (latest, new)
        added = (each.with_commits(self.filter_before(committed, each.epoch)) for each in unlisted)
        return replace(self, established=(*self.established, *added))

    def with_commits(self, txns: Txns, epoch: int) -> EpochHistory:
        """Record that the leader of ``epoch`` committed ``txns``."""
        updated = (each.with_commits(txns) if epoch < each.epoch else each for each in self.established)
        return replace(self, established=tuple(updated))

    def with_misnumbered(self, txn: Txn, epoch: int) -> EpochHistory:
        return replace(self, misnumbered=(*self.misnumbered, (txn, epoch)))


NO_EXCEPTIONS = EpochHistory()
