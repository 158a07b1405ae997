"""The deliveries of servers, each for itself and compared with each other, in a state.

A server has *delivered* what is in its tree while it serves. After a restart the tree also holds transactions
that are only logged; they count from the moment it serves again.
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
    """The transactions that a server has delivered."""
    return server.tree.log if server.phase is Phase.BROADCAST else EMPTY_LOG


def get_delivered_pair(state: State, one: int, other: int) -> tuple[int, Txns, int, Txns]:
    """Two servers and their deliveries."""
    return one, get_delivered(state.servers[one]).txns, other, get_delivered(state.servers[other]).txns


@model.invariant(name="Leadership1", over=pair)
def leadership1(state: State, one: int, other: int) -> Verdict:
    a, b = state.servers[one], state.servers[other]
    for me in (a, b):
        if me.role is not Role.LEADING or me.phase is Phase.DISCOVERY:
            return True
    return a.epoch != b.epoch or because(f"servers {one} and {other} both lead epoch {a.epoch}")


@model.invariant(name="PrefixConsistency", over=pair)
def prefix_consistency(state: State, one: int, other: int) -> Verdict:
    return broadcast_properties.check_prefix_consistency(*get_delivered_pair(state, one, other))


@model.invariant(name="Agreement", over=pair)
def agreement(state: State, one: int, other: int) -> Verdict:
    return broadcast_properties.check_agreement(*get_delivered_pair(state, one, other))


@model.invariant(name="TotalOrder", over=ordered_voters)
def total_order(state: State, one: int, other: int) -> Verdict:
    return broadcast_properties.check_total_order(*get_delivered_pair(state, one, other))


@model.invariant(name="Integrity", over=server)
def integrity(state: State, server: int) -> Verdict:
    return broadcast_properties.check_integrity(
        server, get_delivered(state.servers[server]).txns, state.ghosts.proposed.value
    )


@model.invariant(name="LocalPrimaryOrder", over=server)
def local_primary_order(state: State, server: int) -> Verdict:
    known = state.ghosts.proposed.value

    def before(b: Txn) -> set[Txn]:
        return {txn for txn in known if txn.zxid.epoch == b.zxid.epoch and txn.zxid < b.zxid}

    skipped = broadcast_properties.find_skipped_pair(get_delivered(state.servers[server]).txns, before)
    return broadcast_properties.check_local_primary_order(server, skipped)


@model.invariant(name="GlobalPrimaryOrder", over=server)
def global_primary_order(state: State, server: int) -> Verdict:
    return broadcast_properties.check_global_primary_order(server, get_delivered(state.servers[server]).txns)


@model.invariant(name="PrimaryIntegrity", over=server)
def primary_integrity(state: State, server: int) -> Verdict:
    ghosts = state.ghosts
    epoch, known = ghosts.established_epoch, ghosts.initial_history
    if not any(txn.zxid.epoch == epoch for txn in ghosts.proposed.value):
        return True
    return broadcast_properties.check_primary_integrity(
        server, get_delivered(state.servers[server]).txns, epoch, known
    )


@model.invariant(name="SameZxid", over=pair)
def same_zxid(state: State, one: int, other: int) -> Verdict:
    theirs = {txn.zxid: txn for txn in state.servers[other].disk.log}
    for txn in state.servers[one].disk.log:
        if theirs.get(txn.zxid, txn) != txn:
            return because(f"server {one} has {txn} on disk, and server {other} has {theirs[txn.zxid]}")
    return True
