"""A transaction followed through a run, from the leader's memory to the disks, or to where it is lost."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker import Standing
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.ensemble import make_initial_configuration
from zabcheck.model.zookeeper.properties.durability import describe_under_replication
from zabcheck.model.zookeeper.scope import Scope, model
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.server import Server


def list_transactions(state: State) -> dict[str, Txn]:
    """All that were ever proposed, by zxid; those that everybody had from the start come first."""
    return {str(txn.zxid): txn for txn in sorted(state.ghosts.proposed.value)}


def describe_commit_status(state: State, txn: Txn) -> str:
    """The news for the client who asked for it, and the danger that it is in."""
    if txn not in state.ghosts.committed:
        return ""
    where = describe_under_replication(state, txn)
    return f"committed, but on {where}" if where else "committed"


def explain_zxid(txn: Txn) -> str:
    """The name as ZooKeeper writes it."""
    epoch, counter = txn.zxid
    return f"{txn.zxid} is number {counter} of epoch {epoch}, zxid 0x{epoch:x}{counter:08x}"


@model.follow("transaction", among=list_transactions, status=describe_commit_status, meaning=explain_zxid)
def describe_server(state: State, server: int, txn: Txn | None = None) -> Standing:
    """The part of a server with its epoch, and where it has a transaction."""
    me = state.servers[server]
    place = "" if txn is None else _describe_location(me, txn)
    leads, looks = me.role is Role.LEADING, me.role is Role.LOOKING
    return Standing(
        _describe_role(me) + _describe_membership(me),
        place,
        active=leads,
        idle=looks,
        durable=txn in me.disk.log,
    )


def _describe_role(me: Server) -> str:
    """The epoch of a leader is the one that it proposes, of others the one in the file ``currentEpoch``."""
    match me.role:
        case Role.LEADING if me.phase is Phase.DISCOVERY:
            return "was elected"
        case Role.LEADING:
            return f"leads epoch {me.epoch}"
        case Role.DOWN:
            return f"is down, epoch {me.current_epoch}"
        case Role.LOOKING:
            return f"looks for a leader, epoch {me.current_epoch}"
    return f"follows server {me.leader}, epoch {me.current_epoch}"


def _describe_membership(me: Server) -> str:
    """The configuration that a server goes by, once that is another than it began with."""
    own = me.configuration
    is_new = own.differs_from(me.scope.configuration) and own != make_initial_configuration(me.scope, me.sid)
    return f" in {replace(own, version=ZERO_ZXID)}" if is_new else ""


def _describe_location(me: Server, txn: Txn) -> str:
    if txn in me.disk.log:
        return "on disk"
    if txn in me.tree.log:
        return "applied, not on disk"
    proposed = me.outstanding.find(txn.zxid)
    waiting = (*me.to_log.value, *me.to_apply.value, *me.not_logged.value, *me.pending.value, *me.orphans)
    return "in memory" if txn in waiting or (proposed and proposed.txn == txn) else ""


@model.flawless
def fix_all_bugs(scope: Scope) -> Scope:
    """The same bounds, and every known bug fixed."""
    return replace(scope, release=FIXED, changed=())
