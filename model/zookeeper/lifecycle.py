"""Describes each server's role and its copy of one transaction, for the summary of a counterexample."""

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker import Standing
from zabcheck.checker.dsl.report_data import ProblemStatus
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
    """Return every transaction ever proposed, including the initial log, keyed by formatted zxid and in order."""
    return {str(txn.zxid): txn for txn in sorted(state.ghosts.proposed.value)}


def describe_commit_status(state: State, txn: Txn) -> str:
    """Describe whether a transaction is committed and whether it is under-replicated; empty if uncommitted."""
    if txn not in state.ghosts.committed:
        return ""
    disks = describe_under_replication(state, txn)
    return ProblemStatus(f"committed, but on {disks}") if disks else "committed"


def explain_zxid(txn: Txn) -> str:
    """Explain the ``epoch.counter`` notation of a zxid, and give ZooKeeper's hexadecimal form."""
    epoch, counter = txn.zxid
    return f"epoch {epoch}, counter {counter}, zxid 0x{epoch:x}{counter:08x}"


@model.follow("transaction", among=list_transactions, status=describe_commit_status, meaning=explain_zxid)
def describe_server(state: State, server: int, txn: Txn | None = None) -> Standing:
    """Describe a server's role and epoch, and where it holds ``txn``."""
    me = state.servers[server]
    location = "" if txn is None else _describe_location(me, txn)
    is_leading, is_looking = me.role is Role.LEADING, me.role is Role.LOOKING
    return Standing(
        _describe_role(me) + _describe_membership(me),
        location,
        active=is_leading,
        idle=is_looking,
        durable=txn in me.disk.log,
    )


def _describe_role(me: Server) -> str:
    """Describe a server's role, with the proposed epoch for a leader and ``currentEpoch`` for the others."""
    match me.role:
        case Role.LEADING if me.phase is Phase.DISCOVERY:
            return "is elected"
        case Role.LEADING:
            return f"leads epoch {me.epoch}"
        case Role.DOWN:
            return f"is down, epoch {me.current_epoch}"
        case Role.LOOKING:
            return f"is LOOKING, epoch {me.current_epoch}"
    return f"follows server {me.leader}, epoch {me.current_epoch}"


def _describe_membership(me: Server) -> str:
    """Describe a server's configuration if it differs from the initial one; otherwise return an empty string."""
    configuration = me.configuration
    is_new = configuration.differs_from(
        me.scope.configuration
    ) and configuration != make_initial_configuration(me.scope, me.sid)
    return f" with members {replace(configuration, version=ZERO_ZXID)}" if is_new else ""


def _describe_location(me: Server, txn: Txn) -> str:
    """Describe where a server holds ``txn``: on disk, applied only, queued in memory, or nowhere (empty)."""
    if txn in me.disk.log:
        return "on disk"
    if txn in me.tree.log:
        return "applied but not on disk"
    return "in memory" if txn in me.waiting_txns else ""


@model.flawless
def fix_all_bugs(scope: Scope) -> Scope:
    """Return ``scope`` with the same bounds and the proposed fixes."""
    return replace(scope, release=FIXED, changed=())
