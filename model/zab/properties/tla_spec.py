"""The properties that ``Zab.tla`` states in a weaker form than the paper.

They give the same results as TLC on that specification. `ordering` has the full forms.

The specification's other invariants keep their names, except that ``ShouldNotBeTriggered`` becomes five assertions.
"""

from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.broadcast_properties import check_agreement, filter_before_epoch, find_missing
from zabcheck.model.formatting import format_server_name, format_zxids
from zabcheck.model.zab.properties.ordering import (
    check_broadcast,
    check_current_order,
    get_delivered,
    get_delivered_pair,
)
from zabcheck.model.zab.scope import model, ordered_pair, pair, server, server_and_epoch
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.broadcast_properties import Txns, Verdict
    from zabcheck.model.zab.state import Proposal, State


@model.invariant(name="PublishedIntegrity", over=server)
def published_integrity(state: State, server: Id) -> Verdict:
    """Check Integrity for followers only."""
    return state.servers[server].role is not Role.FOLLOWING or check_broadcast(state, server)


@model.invariant(name="PublishedAgreement", over=pair)
def published_agreement(state: State, one: Id, other: Id) -> Verdict:
    """Check Agreement between followers only."""
    for me in (state.servers[one], state.servers[other]):
        if me.role is not Role.FOLLOWING:
            return True
    return check_agreement(*get_delivered_pair(state, one, other))


@model.invariant(name="PublishedTotalOrder", over=pair)
def published_total_order(state: State, one: Id, other: Id) -> Verdict:
    """Check TotalOrder only between servers that delivered at least two transactions."""
    for me in (state.servers[one], state.servers[other]):
        if me.last_committed.index < 2:
            return True
    return check_current_order(state, one, other)


def _broadcast_by(proposals: frozenset[Proposal], source: Id, epoch: int) -> Txns:
    """Return the transactions that ``source`` broadcast in ``epoch``, sorted by zxid."""
    return tuple(sorted(p.txn for p in proposals if p.source == source and p.epoch == epoch))


@model.invariant(name="PublishedLocalPrimaryOrder", over=server_and_epoch)
def published_local_primary_order(state: State, primary: Id, epoch: int) -> Verdict:
    """Check LocalPrimaryOrder as ``Zab.tla`` states it, which is vacuously true.

    The formula asks for *some* two transactions that are equal or delivered in order. Pairing any transaction with
    itself satisfies it, so the deliveries need not be read.
    """
    if epoch > state.servers[primary].current_epoch:
        return True
    transactions = state.proposals.view(_broadcast_by, primary, epoch)
    return len(transactions) < 2 or any(a == b for a, b in product(transactions, repeat=2))


@model.invariant(name="PublishedPrimaryIntegrity", over=ordered_pair)
def published_primary_integrity(state: State, primary: Id, server: Id) -> Verdict:
    """Check that a broadcasting leader delivered every earlier-epoch transaction that its follower delivered."""
    me, other = state.servers[primary], state.servers[server]
    if other.leader != primary or other.phase is not Phase.BROADCAST or me.phase is not Phase.BROADCAST:
        return True
    if other.last_committed.index <= 0:
        return True
    epoch = me.current_epoch
    late = find_missing(filter_before_epoch(get_delivered(other), epoch), get_delivered(me))
    return not late or because(
        f"{format_server_name(server)} delivered {format_zxids(late)}, "
        f"but its leader, {format_server_name(primary)}, did not"
    )
