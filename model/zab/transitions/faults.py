"""Bounded faults (broken connections and restarts), and the resulting return to the election.

There is no separate crash transition: a crashed server is one that restarts and takes no further step.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.checker import narrate, require
from zabcheck.checker.dsl.primitives import narrate_change
from zabcheck.model.formatting import format_server_name, format_zxids
from zabcheck.model.zab.assertions import message_legal
from zabcheck.model.zab.messages import TO_FOLLOWER, TO_LEADER
from zabcheck.model.zab.scope import model, ordered_pair, server
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.state import Server, State


@model.transition(over=ordered_pair, environment=True)
def timeout(state: State, leader: Id, follower: Id) -> None:
    """The connection between a leader and a follower breaks, and both notice (Timeout)."""
    require(state.servers[follower].leader == leader)
    require(state.spent.timeouts < state.scope.timeouts)
    state.spent.timeouts += 1
    narrate(
        lambda: (
            f"the connection between {format_server_name(leader)} and {format_server_name(follower)} breaks"
        )
    )
    lose_follower(state, leader, follower)


@model.transition(over=server)
def restart(state: State, server: Id) -> None:
    """A server crashes and restarts in LOOKING; its connections break (Restart)."""
    require(state.spent.restarts < state.scope.restarts)
    require(state.spent.timeouts < state.scope.timeouts)
    state.spent.restarts += 1
    state.spent.timeouts += 1
    narrate(lambda: f"{format_server_name(server)} crashes and restarts")
    me = state.servers[server]
    if me.role is Role.LEADING:
        stop_leading(state, server)
    elif me.role is Role.FOLLOWING:
        if me.leader is not None:
            lose_follower(state, me.leader, server)
        else:
            become_looking(me)
            drop_messages_to(state, server)
    change_history(server, me, lambda: state.scope.rules.restart(me))


def change_history(server: Id, me: Server, change: Callable[[], None]) -> None:
    """Call ``change``, and narrate the transactions that it removes from a server's history."""

    def describe(before: tuple[Txn, ...], after: tuple[Txn, ...]) -> str:
        discarded = [txn for txn in before if txn not in after]
        return f"{format_server_name(server)} discards {format_zxids(discarded)}" if discarded else ""

    narrate_change(lambda: me.history.txns, change, describe)


def lose_follower(state: State, leader: Id, follower: Id) -> None:
    """Disconnect a follower, and shut down the leader if that leaves it without a quorum."""
    peers = state.servers[leader].peers
    learners = sum(peer_state.learner for peer, peer_state in peers.items() if peer != follower)
    if state.has_quorum(learners):
        narrate(lambda: f"{format_server_name(follower)} returns to LOOKING")
        disconnect_follower(state, leader, follower)
    else:
        stop_leading(state, leader)


def disconnect_follower(state: State, leader: Id, follower: Id) -> None:
    """Send a follower back to the election. The leader continues, and keeps the follower's replies."""
    peer_state = state.servers[leader].peers[follower]
    peer_state.learner = False
    peer_state.cepoch.disconnect()
    peer_state.acke.disconnect()
    peer_state.ackld.disconnect()
    become_looking(state.servers[follower])
    if state.scope.rules.forgets_messages_of_broken_connection():
        state.channels[leader][follower].clear()
        state.channels[follower][leader].clear()


def stop_leading(state: State, leader: Id) -> None:
    """Send a leader and its followers back to the election. The leader keeps their replies (LeaderShutdown)."""
    narrate(lambda: f"{format_server_name(leader)} stops leading")
    for peer, peer_state in state.servers[leader].peers.items():
        if peer_state.learner:
            peer_state.learner = False
            become_looking(state.servers[peer])
            drop_messages_to(state, peer)


def become_looking(server: Server) -> None:
    server.role = Role.LOOKING
    server.phase = Phase.ELECTION
    server.leader = None


def drop_messages_to(state: State, receiver: Id) -> None:
    """Drop all messages in transit to ``receiver`` (CleanInputBuffer)."""
    if state.scope.rules.forgets_messages_of_broken_connection():
        for channel in state.channels[receiver].values():
            channel.clear()


@model.transition(over=ordered_pair)
def filter_nonexistent_message(state: State, receiver: Id, sender: Id) -> None:
    """A server drops a message that it can never handle; never enabled in correct Zab (FilterNonexistentMessage)."""
    channel, me = state.channels[receiver][sender], state.servers[receiver]
    require(channel.next_is(*TO_LEADER, *TO_FOLLOWER))
    if me.role is Role.LEADING:
        require(channel.next_is(*TO_FOLLOWER) or not me.peers[sender].learner)
    elif me.role is Role.FOLLOWING:
        require(channel.next_is(*TO_LEADER) or me.leader != sender)
    narrate(
        lambda: (
            f"{format_server_name(receiver)} drops an unexpected message from {format_server_name(sender)}"
        )
    )
    message_legal.check(
        False,
        lambda: (
            f"{format_server_name(receiver)} can never handle the message from {format_server_name(sender)}"
        ),
    )
    channel.receive()
