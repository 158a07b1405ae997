"""History (ghost) variables, which only properties read. ``--ghosts 0`` disables them.

Without them, the states are exactly those of the specification. They record as little as possible, because each
recorded fact splits otherwise equal states.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Cell

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.state import Server, State


@dataclass(frozen=True)
class Commitment:
    """A committed transaction, with the earliest epoch whose leader committed it."""

    txn: Txn
    epoch: int


Commitments = frozenset[Commitment]


def _commit(commitments: Commitments, transactions: tuple[Txn, ...], epoch: int) -> Commitments:
    """Add ``transactions`` as committed in ``epoch``, keeping the earliest epoch of each."""
    earliest = {commitment.txn: commitment.epoch for commitment in commitments}
    for txn in transactions:
        earliest[txn] = min(epoch, earliest.get(txn, epoch))
    return frozenset(Commitment(txn, first_epoch) for txn, first_epoch in earliest.items())


def _committed_before(commitments: Commitments, epoch: int) -> tuple[Txn, ...]:
    """Return the transactions committed in epochs before ``epoch``, sorted by zxid."""
    return tuple(sorted(commitment.txn for commitment in commitments if commitment.epoch < epoch))


class CommitLog(Cell[Commitments]):
    """The set of transactions that any leader has ever committed."""

    def add(self, transactions: tuple[Txn, ...], epoch: int) -> None:
        """Record that the leader of ``epoch`` committed ``transactions``."""
        self.apply(_commit, transactions, epoch)

    def before(self, epoch: int) -> tuple[Txn, ...]:
        """Return the transactions that leaders of epochs before ``epoch`` committed, sorted by zxid."""
        return self.view(_committed_before, epoch)


@dataclass
class Ghosts:
    """The history variables. The dicts are keyed by epoch and hold ``None`` until the event has happened."""

    committed: CommitLog
    # The initial history, recorded when a quorum acknowledges NEWLEADER.
    established: dict[int, tuple[Txn, ...] | None]
    # The transactions that the leader had delivered when it first broadcast in the epoch.
    opened: dict[int, tuple[Txn, ...] | None]


def make_ghosts(epochs: tuple[int, ...]) -> Ghosts:
    """Create empty history variables for ``epochs``. With no epochs, nothing is recorded."""
    return Ghosts(CommitLog(frozenset()), dict.fromkeys(epochs), dict.fromkeys(epochs))


def record_established(state: State, leader: Server) -> None:
    """Record the leader's log as its epoch's initial history, and as committed, unless already recorded."""
    epoch, established = leader.current_epoch, state.ghosts.established
    if epoch in established and established[epoch] is None:
        initial_history = leader.history.txns
        established[epoch] = initial_history
        state.ghosts.committed.add(initial_history, epoch)


def record_commit(state: State, leader: Server, index: int) -> None:
    """Record that ``leader`` committed its log up to ``index``."""
    if state.scope.ghosts:
        state.ghosts.committed.add(leader.history.first_txns(index), leader.current_epoch)


def record_broadcast(state: State, leader: Server) -> None:
    """Record the leader's delivered transactions, if this is the first broadcast of its epoch."""
    epoch, opened = leader.current_epoch, state.ghosts.opened
    if epoch in opened and opened[epoch] is None:
        opened[epoch] = leader.history.first_txns(leader.last_committed.index)
