"""A transaction followed through a run, from the leader's log to those of all, or to where it is lost."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import Standing
from zabcheck.model.formatting import format_server_name
from zabcheck.model.zab.properties.ordering import get_delivered
from zabcheck.model.zab.scope import model
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.state import Server, State


def list_transactions(state: State) -> dict[str, Txn]:
    """All that are in a log, by zxid."""
    known = {txn for server in state.servers.values() for txn in server.history.txns}
    return {str(txn.zxid): txn for txn in sorted(known)}


def describe_commit_status(state: State, txn: Txn) -> str:
    """The news for the client who asked for it."""
    recorded = any(commitment.txn == txn for commitment in state.ghosts.committed.value)
    seen = any(txn in get_delivered(server) for server in state.servers.values())
    return "committed" if recorded or seen else ""


def explain_zxid(txn: Txn) -> str:
    """The two numbers of its name."""
    return f"{txn.zxid} is number {txn.zxid.counter} of epoch {txn.zxid.epoch}"


@model.follow("transaction", among=list_transactions, status=describe_commit_status, meaning=explain_zxid)
def describe_server(state: State, server: Id, txn: Txn | None = None) -> Standing:
    """The part of a server with its epoch, and whether it has a transaction in its log, which is on disk."""
    me = state.servers[server]
    has_it = txn in me.history.txns
    place, leads, looks = "in its log" if has_it else "", me.role is Role.LEADING, me.role is Role.LOOKING
    return Standing(_describe_role(me), place, active=leads, idle=looks, durable=has_it)


def _describe_role(me: Server) -> str:
    match me.role:
        case Role.LEADING if me.phase is Phase.DISCOVERY:
            return "was elected"
        case Role.LEADING:
            return f"leads epoch {me.accepted_epoch}"
        case Role.FOLLOWING:
            if me.leader is None:
                return "looks for its leader"
            return f"follows {format_server_name(me.leader)}, epoch {me.current_epoch}"
    return f"looks for a leader, epoch {me.current_epoch}"
