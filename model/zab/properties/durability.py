"""Durability: committed transactions survive a leader change, and discarded proposals never reappear.

These properties read the history variables in `ghosts`, so ``--ghosts 0`` skips them. An epoch is *established*
when a quorum has acknowledged its NEWLEADER. Its *initial history* is the leader's log at that moment.
"""

from typing import TYPE_CHECKING, cast

from zabcheck.checker import because
from zabcheck.model import broadcast_properties
from zabcheck.model.broadcast_properties import check_all, filter_before_epoch, find_missing
from zabcheck.model.formatting import format_log, format_server_name, format_transactions
from zabcheck.model.zab.properties.ordering import get_delivered, is_established
from zabcheck.model.zab.scope import epoch, epoch_pair, model, server, server_and_epoch
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.broadcast_properties import Txns, Verdict
    from zabcheck.model.deliveries import Deliveries
    from zabcheck.model.zab.state import State

NEEDS_GHOSTS = {"ghosts": 1}


@model.invariant(name="P1s", over=epoch, needs=NEEDS_GHOSTS, exercised_by="LaterEpochDelivers")
def p1s(state: State, epoch: int) -> Verdict:
    """Check that the initial history of an established epoch has all transactions committed in earlier epochs.

    This includes commits that an earlier leader makes after ``epoch`` was established.
    """
    return check_all(
        broadcast_properties.check_p1s(epoch, initial, state.ghosts.committed.before(epoch))
        for initial in state.ghosts.list_initial_histories(epoch)
    )


@model.invariant(name="P2", over=server_and_epoch, needs=NEEDS_GHOSTS, exercised_by="OrphanDiscarded")
def p2(state: State, server: Id, epoch: int) -> Verdict:
    """Check that a proposal that ``epoch`` started without is in no later epoch, and is neither kept nor delivered.

    Until such an epoch exists, the proposal's leader may be re-elected and legally commit it.
    """
    return check_all(
        _check_discarded(state, server, epoch, initial) and _check_not_revived(state, epoch, initial)
        for initial in state.ghosts.list_initial_histories(epoch)
    )


def _check_not_revived(state: State, epoch: int, initial: Txns) -> Verdict:
    return check_all(
        broadcast_properties.check_not_revived(
            later, find_missing(filter_before_epoch(history, epoch), initial), epoch
        )
        for later in range(epoch + 1, state.scope.epochs + 1)
        for history in state.ghosts.list_initial_histories(later)
    )


def _check_discarded(state: State, server: Id, epoch: int, initial: Txns) -> Verdict:
    me = state.servers[server]
    joined = me.current_epoch >= epoch
    kept = me.history.txns_before(epoch) if joined else filter_before_epoch(get_delivered(me), epoch)
    return broadcast_properties.check_p2(server, epoch, find_missing(kept, initial), joined=joined)


@model.invariant(name="InitialHistoryIntegrity", over=epoch_pair, needs=NEEDS_GHOSTS)
def initial_history_integrity(state: State, earlier: int, later: int) -> Verdict:
    """Check that the initial history of the earlier epoch is a prefix of that of the later one."""
    first, second = state.ghosts.established[earlier], state.ghosts.established[later]
    if first is None or second is None or broadcast_properties.is_prefix(first, second):
        return True
    return because(
        f"epoch {earlier} started with {format_log(first)}, but epoch {later} started with {format_log(second)}"
    )


@model.invariant(name="CommitConsistency", over=server, needs=NEEDS_GHOSTS)
def commit_consistency(state: State, server: Id) -> Verdict:
    """Check that a server in the broadcast phase has delivered the initial history of its epoch."""
    me = state.servers[server]
    if me.phase is not Phase.BROADCAST:
        return True
    epoch = me.current_epoch
    initial = state.ghosts.established.get(epoch)
    if initial is None:
        return because(f"{format_server_name(server)} serves in epoch {epoch}, which is not established")
    return broadcast_properties.check_commit_consistency(server, epoch, initial, get_delivered(me))


@model.invariant(name="LeaderLogCompleteness", over=server, needs=NEEDS_GHOSTS)
def leader_log_completeness(state: State, server: Id) -> Verdict:
    """Check that an established leader's log has all transactions committed up to and including its epoch."""
    me = state.servers[server]
    if not is_established(me):
        return True
    logged, epoch = me.history.txns, me.current_epoch
    return broadcast_properties.check_leader_completeness(
        server, epoch, find_missing(state.ghosts.committed.before(epoch + 1), logged)
    )


@model.invariant(name="CommittedLogMonotonicity", over=server, needs=NEEDS_GHOSTS)
def committed_log_monotonicity(state: State, server: Id) -> Verdict:
    """Check that a broadcasting leader has delivered all transactions committed up to and including its epoch."""
    me = state.servers[server]
    if me.role is not Role.LEADING or me.phase is not Phase.BROADCAST:
        return True
    leader_delivered, epoch = get_delivered(me), me.current_epoch
    return broadcast_properties.check_leader_completeness(
        server, epoch, find_missing(state.ghosts.committed.before(epoch + 1), leader_delivered)
    )


@model.step_property(name="CommittedLogKept", over=server, needs=NEEDS_GHOSTS)
def committed_log_kept(before: State, after: State, server: Id) -> Verdict:
    """Check that a step removes no committed transaction from a server's log."""
    removed = find_missing(before.servers[server].history.txns, after.servers[server].history.txns)
    if not removed:
        return True
    epochs = len(after.ghosts.established)
    lost = [txn for txn in after.ghosts.committed.before(epochs + 1) if txn in removed]
    return not lost or because(
        f"{format_server_name(server)} removed committed {format_transactions(lost)} from its log"
    )


@model.invariant(name="PrimaryIntegrity", over=server_and_epoch, needs=NEEDS_GHOSTS)
def primary_integrity(state: State, server: Id, epoch: int) -> Verdict:
    """Check that the leader of ``epoch`` had delivered, before broadcasting, all older deliveries."""
    check = broadcast_properties.check_primary_integrity
    deliveries = cast("Deliveries", state.ghosts.deliveries)
    return check_all(
        check(server, get_delivered(state.servers[server]), epoch, known)
        and check(None, deliveries.list_txns(), epoch, known)
        for known in state.ghosts.list_openings(epoch)
    )
