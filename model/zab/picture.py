"""Describes a state for the ensemble picture, and names the steps that a user takes on it."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.ensemble_view import EnsembleSpec, EnsembleView, EntryView, MessageView, ServerView
from zabcheck.model.formatting import format_log, format_server_name
from zabcheck.model.properties import GUARANTEE_CLAIMS
from zabcheck.model.zab.history import txns
from zabcheck.model.zab.lifecycle import list_committed
from zabcheck.model.zab.messages import (
    Ack,
    Ackepoch,
    Ackld,
    Cepoch,
    Commit,
    Commitld,
    Newepoch,
    Newleader,
    Propose,
)
from zabcheck.model.zab.properties.ordering import get_delivered
from zabcheck.model.zab.scope import model

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.messages import Message
    from zabcheck.model.zab.state import State


def describe_ensemble(state: State) -> EnsembleView:
    committed = list_committed(state)
    return EnsembleView(
        servers=tuple(_describe_server(state, server, committed) for server in state.servers),
        messages=tuple(_list_messages(state)),
        connections=frozenset(
            frozenset((str(server), str(me.leader)))
            for server, me in state.servers.items()
            if me.leader is not None
        ),
        partitions=frozenset(),
        committed=tuple(str(txn.zxid) for txn in sorted(committed)),
    )


def _describe_server(state: State, server: Id, committed: set[Txn]) -> ServerView:
    me = state.servers[server]
    delivered = get_delivered(me)
    leader = "" if me.leader is None else format_server_name(me.leader).replace("server", " with leader")
    return ServerView(
        name=str(server),
        role=me.role.name,
        activity=me.phase.value + leader,
        epoch=me.current_epoch,
        accepted_epoch=me.accepted_epoch,
        vote="named by the oracle" if state.oracle == server else "",
        log=tuple(
            EntryView(str(txn.zxid), str(txn.value), True, txn in delivered, txn in committed)
            for txn in me.history.txns
        ),
    )


def _list_messages(state: State) -> Iterator[MessageView]:
    for receiver, channels in state.channels.items():
        for sender, channel in channels.items():
            for position, message in enumerate(channel.value):
                label, transition = _describe_message(message)
                yield MessageView(str(sender), str(receiver), label, "" if position else transition)


def _describe_message(message: Message) -> tuple[str, str]:
    """Return a message's label, and the transition that receives it."""
    match message:
        case Cepoch(epoch):
            return f"CEPOCH {epoch}", "leader_process_cepoch"
        case Newepoch(epoch):
            return f"NEWEPOCH {epoch}", "follower_process_newepoch"
        case Ackepoch(epoch, history):
            return f"ACKEPOCH {epoch} {format_log(txns(history))}", "leader_process_ackepoch"
        case Newleader(epoch, history):
            return f"NEWLEADER {epoch} {format_log(txns(history))}", "follower_process_newleader"
        case Ackld(zxid):
            return f"ACKLD {zxid}", "leader_process_ackld"
        case Commitld(zxid):
            return f"COMMITLD {zxid}", "follower_process_commitld"
        case Propose(txn):
            return f"PROPOSE {txn.zxid}", "follower_process_propose"
        case Ack(zxid):
            return f"ACK {zxid}", "leader_process_ack"
        case Commit(zxid):
            return f"COMMIT {zxid}", "follower_process_commit"


model.ensemble_spec = EnsembleSpec(
    describe_ensemble,
    GUARANTEE_CLAIMS,
    actions={
        "update_leader": "elect",
        "leader_process_request": "write",
        "restart": "restart",
        "timeout": "disconnect",
    },
    timeouts={"update_leader": "elect"},
    # The state has fields for each epoch, so that bound stays small.
    get_explorer_options=lambda _: {"transactions": 99, "timeouts": 99, "restarts": 99, "epochs": 9},
)
