"""History (ghost) variables, which only properties read. ``--ghosts 0`` disables them.

Without them, the states are exactly those of the specification. They record as little as possible, because each
recorded fact splits otherwise equal states.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Cell, optional
from zabcheck.model.broadcast_properties import find_missing
from zabcheck.model.deliveries import Deliveries

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.scope import Scope
    from zabcheck.model.zab.state import Server, State


@dataclass(frozen=True)
class Commitment:
    """A committed transaction, with the earliest epoch whose leader committed it."""

    txn: Txn
    epoch: int


Commitments = frozenset[Commitment]
# Pairs of an epoch and a sequence of transactions.
ByEpoch = tuple[tuple[int, tuple["Txn", ...]], ...]


def _commit(commitments: Commitments, transactions: tuple[Txn, ...], epoch: int) -> Commitments:
    """Add ``transactions`` as committed in ``epoch``, keeping the earliest epoch of each."""
    earliest = {commitment.txn: commitment.epoch for commitment in commitments}
    for txn in transactions:
        earliest[txn] = min(epoch, earliest.get(txn, epoch))
    return frozenset(Commitment(txn, first_epoch) for txn, first_epoch in earliest.items())


def _committed_before(commitments: Commitments, epoch: int) -> tuple[Txn, ...]:
    """Return the transactions committed in epochs before ``epoch``, sorted by zxid."""
    return tuple(sorted(commitment.txn for commitment in commitments if commitment.epoch < epoch))


def _list_uncommitted(commitments: Commitments, txns: tuple[Txn, ...], epoch: int) -> tuple[Txn, ...]:
    """Return those of ``txns`` that no epoch up to ``epoch`` has committed."""
    return find_missing(txns, _committed_before(commitments, epoch + 1))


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
    # The rest is ``None`` with ``--ghosts 0``.
    deliveries: Deliveries | None = optional()
    # As `established` and `opened`, for each further leader of the same epoch. A correct run has none.
    reestablished: ByEpoch | None = optional()
    reopened: ByEpoch | None = optional()

    def list_initial_histories(self, epoch: int) -> list[tuple[Txn, ...]]:
        return _list_for_epoch(epoch, self.established[epoch], self.reestablished)

    def is_discarded(self, txn: Txn) -> bool:
        later = (epoch for epoch in self.established if epoch > txn.zxid.epoch)
        return any(txn not in history for epoch in later for history in self.list_initial_histories(epoch))

    def list_openings(self, epoch: int) -> list[tuple[Txn, ...]]:
        """Return what each leader of ``epoch`` had delivered when it first broadcast."""
        return _list_for_epoch(epoch, self.opened[epoch], self.reopened)


def _list_for_epoch(
    epoch: int, first: tuple[Txn, ...] | None, further: ByEpoch | None
) -> list[tuple[Txn, ...]]:
    return [] if first is None else [first, *(txns for number, txns in further or () if number == epoch)]


def make_ghosts(scope: Scope) -> Ghosts:
    """Create empty history variables. With ``--ghosts 0`` they have no epochs, so nothing is recorded."""
    epochs = range(1, scope.epochs + 1) if scope.ghosts else ()
    ghosts = Ghosts(CommitLog(frozenset()), dict.fromkeys(epochs), dict.fromkeys(epochs))
    if scope.ghosts:
        ghosts.deliveries, ghosts.reestablished, ghosts.reopened = Deliveries(()), (), ()
    return ghosts


def record_established(state: State, leader: Server) -> None:
    """Record the leader's log as an initial history of its epoch, and as committed."""
    epoch, ghosts = leader.current_epoch, state.ghosts
    if epoch not in ghosts.established:
        return
    history = leader.history.txns
    if ghosts.established[epoch] is None:
        ghosts.established[epoch] = history
    elif ghosts.reestablished is not None and history not in ghosts.list_initial_histories(epoch):
        ghosts.reestablished += ((epoch, history),)
    else:
        return
    ghosts.committed.add(history, epoch)


def record_commit(state: State, leader: Server, index: int) -> None:
    """Record that ``leader`` committed its log up to ``index``."""
    if state.scope.ghosts:
        state.ghosts.committed.add(leader.history.first_txns(index), leader.current_epoch)


def record_delivery(state: State, server: Server) -> None:
    """Record what ``server`` has delivered. That counts as a commit, unless it is discarded, which violates P2."""
    ghosts = state.ghosts
    if ghosts.deliveries is None or server.last_committed.index <= 0:
        return
    delivered, epoch = server.history.first_txns(server.last_committed.index), server.current_epoch
    ghosts.deliveries.add(delivered)
    for txn in ghosts.committed.view(_list_uncommitted, delivered, epoch):
        if not ghosts.is_discarded(txn):
            ghosts.committed.add((txn,), epoch)


def record_broadcast(state: State, leader: Server) -> None:
    """Record the leader's delivered transactions, if this is its first broadcast in the epoch."""
    epoch, ghosts = leader.current_epoch, state.ghosts
    if epoch not in ghosts.opened:
        return
    if ghosts.opened[epoch] is None:
        ghosts.opened[epoch] = leader.history.first_txns(leader.last_committed.index)
    elif ghosts.reopened is not None and leader.send_counter == 1:
        ghosts.reopened += ((epoch, leader.history.first_txns(leader.last_committed.index)),)
