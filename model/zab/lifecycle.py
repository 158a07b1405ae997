"""Describes each server's role and its copy of one transaction, for the summary of a counterexample."""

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
    """Return the transactions in any server's log, keyed by formatted zxid."""
    logged = {txn for server in state.servers.values() for txn in server.history.txns}
    return {str(txn.zxid): txn for txn in sorted(logged)}


def list_committed(state: State) -> set[Txn]:
    """Return the transactions that a leader has committed or a server has delivered."""
    recorded = {commitment.txn for commitment in state.ghosts.committed.value}
    return recorded.union(*map(get_delivered, state.servers.values()))


def describe_commit_status(state: State, txn: Txn) -> str:
    """Return ``committed`` if the transaction was committed or delivered, else an empty string."""
    return "committed" if txn in list_committed(state) else ""


def explain_zxid(txn: Txn) -> str:
    """Explain the ``epoch.counter`` notation of the transaction's zxid."""
    return f"epoch {txn.zxid.epoch}, counter {txn.zxid.counter}"


@model.follow("transaction", among=list_transactions, status=describe_commit_status, meaning=explain_zxid)
def describe_server(state: State, server: Id, txn: Txn | None = None) -> Standing:
    """Describe a server's role and epoch, and whether ``txn`` is in its (durable) log."""
    me = state.servers[server]
    is_logged = txn in me.history.txns
    location, is_leading, is_looking = (
        "in its log" if is_logged else "",
        me.role is Role.LEADING,
        me.role is Role.LOOKING,
    )
    return Standing(_describe_role(me), location, active=is_leading, idle=is_looking, durable=is_logged)


def _describe_role(me: Server) -> str:
    match me.role:
        case Role.LEADING if me.phase is Phase.DISCOVERY:
            return "is elected"
        case Role.LEADING:
            return f"leads epoch {me.accepted_epoch}"
        case Role.FOLLOWING:
            if me.leader is None:
                return "is connecting to a leader"
            return f"follows {format_server_name(me.leader)}, epoch {me.current_epoch}"
    return f"is LOOKING, epoch {me.current_epoch}"
