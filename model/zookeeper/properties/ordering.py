"""Delivery order and leader uniqueness.

A server has *delivered* the transactions in its tree while it is serving. After a restart, the tree also holds
transactions that were only logged; they count as delivered once the server serves again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model import broadcast_properties
from zabcheck.model.zookeeper.scope import model, ordered_voters, pair, server
from zabcheck.model.zookeeper.state.log import EMPTY_LOG, Log
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Txns, Verdict
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.server import Server


def get_delivered(server: Server) -> Log:
    """Return the server's applied transactions if it is serving, else an empty log."""
    return server.tree.log if server.phase is Phase.BROADCAST else EMPTY_LOG


def get_delivered_pair(state: State, one: int, other: int) -> tuple[int, Txns, int, Txns]:
    """Return both server ids, each followed by that server's delivered sequence."""
    return one, get_delivered(state.servers[one]).txns, other, get_delivered(state.servers[other]).txns


@model.invariant(name="Leadership1", over=pair)
def leadership1(state: State, one: int, other: int) -> Verdict:
    """Check that two leaders that completed discovery have different epochs."""
    a, b = state.servers[one], state.servers[other]
    for me in (a, b):
        if me.role is not Role.LEADING or me.phase is Phase.DISCOVERY:
            return True
    return a.epoch != b.epoch or because(f"servers {one} and {other} both lead epoch {a.epoch}")


@model.invariant(name="PrefixConsistency", over=pair)
def prefix_consistency(state: State, one: int, other: int) -> Verdict:
    """Check that one server's delivered sequence is a prefix of the other's."""
    return broadcast_properties.check_prefix_consistency(*get_delivered_pair(state, one, other))


@model.invariant(name="Agreement", over=pair)
def agreement(state: State, one: int, other: int) -> Verdict:
    """Check that one of two servers delivered every transaction that the other delivered."""
    return broadcast_properties.check_agreement(*get_delivered_pair(state, one, other))


@model.invariant(name="TotalOrder", over=ordered_voters)
def total_order(state: State, one: int, other: int) -> Verdict:
    """Check that two servers delivered the same transactions before each common one."""
    return broadcast_properties.check_total_order(*get_delivered_pair(state, one, other))


@model.invariant(name="Integrity", over=server)
def integrity(state: State, server: int) -> Verdict:
    """Check that a server delivered only transactions that a leader proposed."""
    return broadcast_properties.check_integrity(
        server, get_delivered(state.servers[server]).txns, state.ghosts.proposed.value
    )


@model.invariant(name="LocalPrimaryOrder", over=server)
def local_primary_order(state: State, server: int) -> Verdict:
    """Check that a server delivered each epoch's proposals in order, without skipping any."""
    proposed = state.ghosts.proposed.value

    def before(b: Txn) -> set[Txn]:
        return {txn for txn in proposed if txn.zxid.epoch == b.zxid.epoch and txn.zxid < b.zxid}

    skipped = broadcast_properties.find_skipped_pair(get_delivered(state.servers[server]).txns, before)
    return broadcast_properties.check_local_primary_order(server, skipped)


@model.invariant(name="GlobalPrimaryOrder", over=server)
def global_primary_order(state: State, server: int) -> Verdict:
    """Check that a server delivered transactions in non-decreasing epoch order."""
    return broadcast_properties.check_global_primary_order(server, get_delivered(state.servers[server]).txns)


@model.invariant(name="PrimaryIntegrity", over=server)
def primary_integrity(state: State, server: int) -> Verdict:
    """Check that, once the latest epoch has a proposal, its initial history has all older deliveries."""
    ghosts = state.ghosts
    epoch, initial_history = ghosts.established_epoch, ghosts.initial_history
    if not any(txn.zxid.epoch == epoch for txn in ghosts.proposed.value):
        return True
    return broadcast_properties.check_primary_integrity(
        server, get_delivered(state.servers[server]).txns, epoch, initial_history
    )


@model.invariant(name="SameZxid", over=pair)
def same_zxid(state: State, one: int, other: int) -> Verdict:
    """Check that two servers' logs have the same transaction under each common zxid."""
    other_txns = {txn.zxid: txn for txn in state.servers[other].disk.log}
    for txn in state.servers[one].disk.log:
        if other_txns.get(txn.zxid, txn) != txn:
            return because(f"server {one} has {txn} on disk, but server {other} has {other_txns[txn.zxid]}")
    return True
