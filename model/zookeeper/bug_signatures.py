"""Recognizes, in the steps of a counterexample, the bugs that their switches do not identify.

Several bugs share the switch ``newleader``, and the fix of ZOOKEEPER-4882 disables every failed log write. A trace
that such a switch makes impossible need not show the bug, so each of these bugs has a test of its own mechanism.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State

# A follower loses transactions of its currentEpoch's initial history, which were committed in an earlier epoch...
EPOCH_BEFORE_HISTORY = ("ZOOKEEPER-4643",)
# ... or which its own ACK of NEWLEADER helped to commit. No release has both of these bugs.
ACK_BEFORE_HISTORY = ("ZOOKEEPER-3911", "ZOOKEEPER-4646")
# A follower logs those transactions, or proposals that came with them, but returns to LOOKING without applying them.
UNAPPLIED_HISTORY = ("unapplied-diff",)
# A server whose log write fails keeps a transaction in its tree only.
UNLOGGED_TREE = ("ZOOKEEPER-4882",)
BUGS_WITH_SIGNATURE = frozenset(
    (*EPOCH_BEFORE_HISTORY, *ACK_BEFORE_HISTORY, *UNAPPLIED_HISTORY, *UNLOGGED_TREE)
)


class _Copies(NamedTuple):
    """Where a server has its transactions in one state, and the facts about that state that the tests need."""

    role: Role
    is_syncing: bool
    current_epoch: int
    tree: frozenset[Txn]
    disk: frozenset[Txn]
    unlogged: frozenset[Txn]  # received or queued for a log thread
    committed: frozenset[Txn]  # by the ensemble
    write_failures: int  # of the ensemble


def find_signatures(states: Iterable[State]) -> set[str]:
    """Return the bugs of `BUGS_WITH_SIGNATURE` whose mechanism occurs in a trace."""
    runs = zip(*map(_read_copies, states), strict=True)
    return {name for run in runs for name in _match_run(run)}


def _read_copies(state: State) -> list[_Copies]:
    return [
        _Copies(
            me.role,
            me.phase is Phase.SYNCHRONIZATION,
            me.current_epoch,
            frozenset(me.tree.log),
            frozenset(me.disk.log),
            frozenset((*me.not_logged.value, *me.to_log.value, *me.orphans)),
            frozenset(state.ghosts.committed.value),
            state.spent.write_failures,
        )
        for me in (state.servers[sid] for sid in state.scope.sids)
    ]


def _match_run(run: Iterable[_Copies]) -> Iterator[str]:
    """Yield the bugs whose mechanism occurs on one server."""
    history: frozenset[Txn] = frozenset()  # what the server had not applied when it wrote its currentEpoch
    committed_earlier: frozenset[Txn] = frozenset()
    for before, after in pairwise(run):
        if after.current_epoch != before.current_epoch:
            received = before.unlogged | after.unlogged | after.disk
            history = frozenset(txn for txn in received if txn.zxid.epoch < after.current_epoch) - after.tree
            committed_earlier = before.committed
        dropped = (history & before.unlogged) - after.unlogged - after.disk
        if dropped & committed_earlier:
            yield from EPOCH_BEFORE_HISTORY
        if dropped - committed_earlier:
            yield from ACK_BEFORE_HISTORY
        if before.role is not Role.LOOKING and after.role is Role.LOOKING:
            proposals = {
                txn for txn in after.disk if before.is_syncing and txn.zxid.epoch == after.current_epoch
            }
            if (history & (after.disk | after.unlogged) | proposals) - after.tree:
                yield from UNAPPLIED_HISTORY
            if after.write_failures > before.write_failures and after.tree - after.disk:
                yield from UNLOGGED_TREE
