"""Delivery order and leader uniqueness.

These are the paper's properties, checked for every server; `tla_spec` has the weaker forms of ``Zab.tla``.
A server's *delivered* sequence contains only transactions delivered since its last restart. The properties that
compare two servers then also compare all deliveries of the run, unless ``--ghosts 0`` disables that record.
"""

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
    """Return the transactions that ``server`` has delivered, in order."""
    count = server.last_committed.index
    return server.history.first_txns(count) if count > 0 else ()


def is_established(server: Server) -> bool:
    """Return whether ``server`` leads an epoch and has chosen its initial history."""
    return server.role is Role.LEADING and server.phase in (Phase.SYNCHRONIZATION, Phase.BROADCAST)


@model.invariant(name="Leadership1", over=pair)
def leadership1(state: State, one: Id, other: Id) -> Verdict:
    """Check that two servers do not lead the same epoch at the same time."""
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
    """Check that at most one server has ever led ``epoch``."""
    if state.epoch_leaders[epoch].view(_count) <= 1:
        return True
    leaders = map(format_server_name, sorted(state.epoch_leaders[epoch].value, key=str))
    return because(f"epoch {epoch} was led by {join_with_and(leaders)}")


def get_delivered_pair(state: State, one: Id, other: Id) -> tuple[Id, Txns, Id, Txns]:
    """Return both servers, each followed by its delivered sequence.

    If either has delivered nothing, both sequences are empty, which avoids reading the logs.
    """
    a, b = state.servers[one], state.servers[other]
    if a.last_committed.index <= 0 or b.last_committed.index <= 0:
        return one, (), other, ()
    return one, get_delivered(a), other, get_delivered(b)


@model.invariant(name="PrefixConsistency", over=pair)
def prefix_consistency(state: State, one: Id, other: Id) -> Verdict:
    """Check that one server's delivered sequence is a prefix of the other's."""
    now = broadcast_properties.check_prefix_consistency(*get_delivered_pair(state, one, other))
    return now and (state.ghosts.deliveries is None or state.ghosts.deliveries.check_prefix_consistency())


def _among(proposals: frozenset[Proposal], transactions: Txns) -> frozenset[Txn]:
    """Return those of ``transactions`` that were broadcast."""
    return frozenset(transactions) & {proposal.txn for proposal in proposals}


def _among_originals(proposals: frozenset[Proposal], transactions: Txns) -> frozenset[Txn]:
    """As `_among`, but without a value that only NEWLEADER has carried, under a zxid that PROPOSE gave to another."""
    originals = {p.txn for p in proposals if p.epoch == p.txn.zxid.epoch}
    zxids = {txn.zxid for txn in originals}
    return frozenset(t for t in _among(proposals, transactions) if t in originals or t.zxid not in zxids)


@model.invariant(name="Integrity", over=server)
def integrity(state: State, server: Id) -> Verdict:
    """Check that a server delivered only transactions that a leader broadcast, with their first values."""
    if not state.scope.ghosts:
        return check_broadcast(state, server)
    txns = get_delivered(state.servers[server])
    return not txns or broadcast_properties.check_integrity(
        server, txns, state.proposals.view(_among_originals, txns)
    )


def check_broadcast(state: State, server: Id) -> Verdict:
    """Check that a server delivered only transactions that a leader broadcast."""
    txns = get_delivered(state.servers[server])
    return not txns or broadcast_properties.check_integrity(server, txns, state.proposals.view(_among, txns))


@model.invariant(name="Agreement", over=pair)
def agreement(state: State, one: Id, other: Id) -> Verdict:
    """Check that one of two servers delivered every transaction that the other delivered."""
    now = broadcast_properties.check_agreement(*get_delivered_pair(state, one, other))
    return now and (state.ghosts.deliveries is None or state.ghosts.deliveries.check_agreement())


def check_current_order(state: State, one: Id, other: Id) -> Verdict:
    """Check total order on the two servers' current sequences."""
    one, first, other, second = get_delivered_pair(state, one, other)
    check = broadcast_properties.check_total_order
    return check(one, first, other, second) and check(other, second, one, first)


@model.invariant(name="TotalOrder", over=pair)
def total_order(state: State, one: Id, other: Id) -> Verdict:
    """Check that two servers delivered the same transactions before each common one."""
    now = check_current_order(state, one, other)
    return now and (state.ghosts.deliveries is None or state.ghosts.deliveries.check_total_order())


def _skipped(proposals: frozenset[Proposal], transactions: Txns) -> Txns:
    """Return the first pair of one primary's transactions that was delivered out of broadcast order, or ``()``."""

    def before(b: Txn) -> set[Txn]:
        primaries = {(p.source, p.epoch) for p in proposals if p.txn == b}
        return {p.txn for p in proposals if p.txn.zxid < b.zxid and (p.source, p.epoch) in primaries}

    return broadcast_properties.find_skipped_pair(transactions, before)


@model.invariant(name="LocalPrimaryOrder", over=server)
def local_primary_order(state: State, server: Id) -> Verdict:
    """Check that a server delivered each primary's transactions in broadcast order, without skipping any.

    This quantifies over all pairs of transactions; the form in `tla_spec` only asks for some pair.
    """
    txns = get_delivered(state.servers[server])
    return not txns or broadcast_properties.check_local_primary_order(
        server, state.proposals.view(_skipped, txns)
    )


@model.invariant(name="GlobalPrimaryOrder", over=server)
def global_primary_order(state: State, server: Id) -> Verdict:
    """Check that a server delivered transactions in non-decreasing epoch order."""
    return broadcast_properties.check_global_primary_order(server, get_delivered(state.servers[server]))
