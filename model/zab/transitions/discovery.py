"""Phase 1, discovery: a prospective leader agrees on a new epoch with a quorum and collects its histories."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from zabcheck.checker import narrate, require
from zabcheck.model.formatting import format_log, format_server_name
from zabcheck.model.zab.assertions import state_consistent
from zabcheck.model.zab.history import make_log_acked_by
from zabcheck.model.zab.messages import Ackepoch, Cepoch, Newepoch, Newleader
from zabcheck.model.zab.scope import model, ordered_pair
from zabcheck.model.zab.state import Phase, Proposal, Reported, Role
from zabcheck.model.zab.transitions.faults import change_history, disconnect_follower

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.zab.state import State


@model.transition(over=ordered_pair)
def connect_and_follower_send_cepoch(state: State, leader: Id, follower: Id) -> None:
    """A follower connects to the oracle's leader and sends its accepted epoch (f.1.1)."""
    me, peer_state = state.servers[follower], state.servers[leader].peers[follower]
    require(state.oracle == leader)
    require(me.role is Role.FOLLOWING)
    require(me.leader is None)
    require(state.servers[leader].role is Role.LEADING)
    require(not peer_state.learner)
    peer_state.learner = True
    me.leader = leader
    state.send(follower, leader, Cepoch(me.accepted_epoch))
    narrate(
        lambda: (
            f"{format_server_name(follower)} sends CEPOCH {me.accepted_epoch} to {format_server_name(leader)}"
        )
    )


@model.transition(over=ordered_pair)
def leader_process_cepoch(state: State, leader: Id, follower: Id) -> None:
    """A leader receives CEPOCH, and proposes a new epoch once it has a quorum (l.1.1, l.3.3)."""
    me = state.servers[leader]
    cepoch = state.channels[leader][follower].take(Cepoch)
    require(me.role is Role.LEADING)
    require(state.spent.epochs < state.scope.epochs)
    require(me.peers[follower].learner)

    decided = state.has_quorum(sum(peer_state.cepoch.present for peer_state in me.peers.values()))
    me.peers[follower].cepoch.record(cepoch.epoch)
    if decided:
        state.send(leader, follower, Newepoch(me.accepted_epoch))
        narrate(
            lambda: (
                f"{format_server_name(leader)} sends NEWEPOCH {me.accepted_epoch} to {format_server_name(follower)}"
            )
        )
        return

    narrate(lambda: f"{format_server_name(leader)} receives CEPOCH from {format_server_name(follower)}")
    state_consistent.check(
        me.phase is Phase.DISCOVERY,
        lambda: f"{format_server_name(leader)} receives CEPOCH in the {me.phase.value} phase",
    )
    replies = [peer_state.cepoch.content for peer_state in me.peers.values()]
    accepted_epochs = tuple(epoch for epoch in replies if epoch is not None)
    if state.has_quorum(len(accepted_epochs)):
        epoch = state.scope.rules.new_epoch(accepted_epochs)
        me.accepted_epoch = epoch
        # Accepted epochs never decrease, so this equals the specification's maximum over all servers.
        state.spent.epochs = max(state.spent.epochs, epoch)
        for peer, peer_state in me.peers.items():
            if peer != leader and peer_state.learner and peer_state.cepoch.connected:
                state.send(leader, peer, Newepoch(epoch))
        narrate(lambda: f"{format_server_name(leader)} sends NEWEPOCH {epoch}")


@model.transition(over=ordered_pair)
def follower_process_newepoch(state: State, follower: Id, leader: Id) -> None:
    """A follower accepts the epoch and reports its history, or leaves if it accepted a later one (f.1.2)."""
    me, rules = state.servers[follower], state.scope.rules
    newepoch = state.channels[follower][leader].take(Newepoch)
    require(me.role is Role.FOLLOWING)
    require(me.leader == leader)

    if not rules.may_accept(newepoch.epoch, me.accepted_epoch):
        narrate(lambda: f"{format_server_name(follower)} has accepted a later epoch and returns to LOOKING")
        disconnect_follower(state, leader, follower)
        return

    narrate(lambda: f"{format_server_name(follower)} accepts epoch {newepoch.epoch} and sends ACKEPOCH")
    expected = me.phase is Phase.DISCOVERY
    state_consistent.check(
        expected, lambda: f"{format_server_name(follower)} receives NEWEPOCH in the {me.phase.value} phase"
    )
    if expected:
        me.accepted_epoch = rules.promise(newepoch.epoch, me.accepted_epoch)
        me.phase = Phase.SYNCHRONIZATION
        state.send(follower, leader, Ackepoch(me.current_epoch, me.history.value))


@model.transition(over=ordered_pair)
def leader_process_ackepoch(state: State, leader: Id, follower: Id) -> None:
    """A leader receives ACKEPOCH, and selects the initial history once it has a quorum (l.1.2, l.2.1, l.3.3)."""
    me, rules = state.servers[leader], state.scope.rules
    ackepoch = state.channels[leader][follower].take(Ackepoch)
    require(me.role is Role.LEADING)
    require(me.peers[follower].learner)

    decided = state.has_quorum(sum(peer_state.acke.present for peer_state in me.peers.values()))
    me.peers[follower].acke.record(Reported(ackepoch.epoch, ackepoch.history))
    if decided:
        narrate(
            lambda: (
                f"{format_server_name(leader)} answers the ACKEPOCH of {format_server_name(follower)} "
                f"with NEWLEADER {format_log(me.history.txns)}"
            )
        )
        send_newleader(state, leader, (follower,))
        return

    state_consistent.check(
        me.phase is Phase.DISCOVERY,
        lambda: f"{format_server_name(leader)} receives ACKEPOCH in the {me.phase.value} phase",
    )
    reports = {peer: peer_state.acke for peer, peer_state in me.peers.items() if peer_state.acke.present}
    if state.has_quorum(len(reports)):
        epoch = me.accepted_epoch
        me.current_epoch = epoch
        if epoch in state.epoch_leaders:
            state.epoch_leaders[epoch].add(leader)
        initial = make_log_acked_by(rules.initial_history(leader, reports), leader)
        change_history(leader, me, lambda: setattr(me.history, "value", initial))
        me.phase = Phase.SYNCHRONIZATION
        narrate(
            lambda: (
                f"{format_server_name(leader)} leads epoch {epoch} "
                f"and selects the initial history {format_log(me.history.txns)}"
            )
        )
        connected = (
            peer
            for peer, peer_state in me.peers.items()
            if peer != leader and peer_state.learner and peer_state.acke.connected
        )
        send_newleader(state, leader, connected)
    else:
        narrate(lambda: f"{format_server_name(leader)} receives ACKEPOCH from {format_server_name(follower)}")


def send_newleader(state: State, leader: Id, followers: Iterable[Id]) -> None:
    """Send the leader's log to ``followers`` as the initial history, and record its entries as proposed."""
    me = state.servers[leader]
    history = state.scope.rules.history_to_send(me)
    for follower in followers:
        state.send(leader, follower, Newleader(me.accepted_epoch, history))
    for entry in history:
        state.proposals.add(Proposal(leader, me.accepted_epoch, entry.txn))
