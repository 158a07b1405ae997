"""The order of deliveries, and the uniqueness of leaders, in a state.

Each property is judged as the paper means it, for every server. Where `Zab.tla` publishes a weaker form, that
one is in `published`. "Delivers" is always about the sequence that the server has delivered since it last
started.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model import broadcast_properties
from zabcheck.model.formatting import format_server_name, join_with_and
from zabcheck.model.zab.scope import epoch, model, pair, server
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.broadcast_properties import Txns, Verdict
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.state import Proposal, Server, State


def get_delivered(server: Server) -> Txns:
    """The transactions that ``server`` has delivered, in order."""
    count = server.last_committed.index
    return server.history.first_txns(count) if count > 0 else ()


def is_established(server: Server) -> bool:
    """True if ``server`` leads an epoch and has chosen its initial history."""
    return server.role is Role.LEADING and server.phase in (Phase.SYNCHRONIZATION, Phase.BROADCAST)


@model.invariant(name="Leadership1", over=pair)
def leadership1(state: State, one: Id, other: Id) -> Verdict:
    a, b = state.servers[one], state.servers[other]
    if is_established(a) and is_established(b) and a.current_epoch == b.current_epoch:
        return because(
            f"{format_server_name(one)} and {format_server_name(other)} both lead epoch {a.current_epoch}"
        )
    return True


def _count(servers: frozenset[Id]) -> int:
    return len(servers)


@model.invariant(name="Leadership2", over=epoch)
def leadership2(state: State, epoch: int) -> Verdict:
    if state.epoch_leaders[epoch].view(_count) <= 1:
        return True
    leaders = map(format_server_name, sorted(state.epoch_leaders[epoch].value, key=str))
    return because(f"epoch {epoch} was led by {join_with_and(leaders)}")


def get_delivered_pair(state: State, one: Id, other: Id) -> tuple[Id, Txns, Id, Txns]:
    """Two servers and their deliveries; two times none, without a look at the logs, if one has delivered nothing."""
    a, b = state.servers[one], state.servers[other]
    if a.last_committed.index <= 0 or b.last_committed.index <= 0:
        return one, (), other, ()
    return one, get_delivered(a), other, get_delivered(b)


@model.invariant(name="PrefixConsistency", over=pair)
def prefix_consistency(state: State, one: Id, other: Id) -> Verdict:
    return broadcast_properties.check_prefix_consistency(*get_delivered_pair(state, one, other))


def _among(proposals: frozenset[Proposal], transactions: Txns) -> frozenset[Txn]:
    return frozenset(transactions) & {proposal.txn for proposal in proposals}


@model.invariant(name="Integrity", over=server)
def integrity(state: State, server: Id) -> Verdict:
    txns = get_delivered(state.servers[server])
    return not txns or broadcast_properties.check_integrity(server, txns, state.proposals.view(_among, txns))


@model.invariant(name="Agreement", over=pair)
def agreement(state: State, one: Id, other: Id) -> Verdict:
    return broadcast_properties.check_agreement(*get_delivered_pair(state, one, other))


@model.invariant(name="TotalOrder", over=pair)
def total_order(state: State, one: Id, other: Id) -> Verdict:
    one, first, other, second = get_delivered_pair(state, one, other)
    return broadcast_properties.check_total_order(
        one, first, other, second
    ) and broadcast_properties.check_total_order(other, second, one, first)


def _skipped(proposals: frozenset[Proposal], transactions: Txns) -> Txns:
    def before(b: Txn) -> set[Txn]:
        primaries = {(p.source, p.epoch) for p in proposals if p.txn == b}
        return {p.txn for p in proposals if p.txn.zxid < b.zxid and (p.source, p.epoch) in primaries}

    return broadcast_properties.find_skipped_pair(transactions, before)


@model.invariant(name="LocalPrimaryOrder", over=server)
def local_primary_order(state: State, server: Id) -> Verdict:
    """For all a and b that a primary broadcast; the published form says "for some" (see `published`)."""
    txns = get_delivered(state.servers[server])
    return not txns or broadcast_properties.check_local_primary_order(
        server, state.proposals.view(_skipped, txns)
    )


@model.invariant(name="GlobalPrimaryOrder", over=server)
def global_primary_order(state: State, server: Id) -> Verdict:
    return broadcast_properties.check_global_primary_order(server, get_delivered(state.servers[server]))
