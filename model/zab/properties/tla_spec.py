"""Properties in the form that `Zab.tla` publishes, where that form is weaker than the paper's.

They say what a run of TLC on that specification says. `order` has the full forms.
"""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.broadcast_properties import filter_before_epoch, find_missing
from zabcheck.model.formatting import format_server_name, format_zxids
from zabcheck.model.zab.properties.ordering import agreement, get_delivered, integrity, total_order
from zabcheck.model.zab.scope import model, ordered_pair, pair, server, server_and_epoch
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.broadcast_properties import Txns, Verdict
    from zabcheck.model.zab.state import Proposal, State


@model.invariant(name="PublishedIntegrity", over=server)
def published_integrity(state: State, server: Id) -> Verdict:
    return state.servers[server].role is not Role.FOLLOWING or integrity(state, server)


@model.invariant(name="PublishedAgreement", over=pair)
def published_agreement(state: State, one: Id, other: Id) -> Verdict:
    for each in (state.servers[one], state.servers[other]):
        if each.role is not Role.FOLLOWING:
            return True
    return agreement(state, one, other)


@model.invariant(name="PublishedTotalOrder", over=pair)
def published_total_order(state: State, one: Id, other: Id) -> Verdict:
    for each in (state.servers[one], state.servers[other]):
        if each.last_committed.index < 2:
            return True
    return total_order(state, one, other)


def _broadcast_by(proposals: frozenset[Proposal], source: Id, epoch: int) -> Txns:
    return tuple(sorted(p.txn for p in proposals if p.source == source and p.epoch == epoch))


@model.invariant(name="PublishedLocalPrimaryOrder", over=server_and_epoch)
def published_local_primary_order(state: State, primary: Id, epoch: int) -> Verdict:
    """This is true for any deliveries.

    It asks for two transactions that are equal, or that everyone delivers in order. Where anything was
    broadcast, the choice of a transaction and itself makes it true; there is no need to look at deliveries.
    """
    if epoch > state.servers[primary].current_epoch:
        return True
    transactions = state.proposals.view(_broadcast_by, primary, epoch)
    return len(transactions) < 2 or any(a == b for a, b in product(transactions, repeat=2))


@model.invariant(name="PublishedPrimaryIntegrity", over=ordered_pair)
def published_primary_integrity(state: State, primary: Id, server: Id) -> Verdict:
    me, other = state.servers[primary], state.servers[server]
    if other.leader != primary or other.phase is not Phase.BROADCAST or me.phase is not Phase.BROADCAST:
        return True
    if other.last_committed.index <= 0:
        return True
    epoch = me.current_epoch
    late = find_missing(filter_before_epoch(get_delivered(other), epoch), get_delivered(me))
    return not late or because(
        f"{format_server_name(server)} delivered {format_zxids(late)}, and its leader, {format_server_name(primary)}, did not"
    )
