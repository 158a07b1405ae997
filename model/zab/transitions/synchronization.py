"""Phase 2, synchronization: the epoch is established once a quorum has adopted the leader's history."""

from typing import TYPE_CHECKING

from zabcheck.checker import narrate, require
from zabcheck.model.formatting import format_log, format_server_name
from zabcheck.model.zab.assertions import proposal_consistent, state_consistent
from zabcheck.model.zab.ghosts import record_delivery, record_established
from zabcheck.model.zab.messages import Ackld, Commitld, Newleader
from zabcheck.model.zab.scope import model, ordered_pair
from zabcheck.model.zab.state import LastCommitted, Phase, Role
from zabcheck.model.zab.transitions.faults import change_history, disconnect_follower

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.zab.state import State


@model.transition(over=ordered_pair)
def follower_process_newleader(state: State, follower: Id, leader: Id) -> None:
    """A follower adopts the leader's history and epoch, or leaves if it accepted another epoch (f.2.1)."""
    me, rules = state.servers[follower], state.scope.rules
    newleader = state.channels[follower][leader].take(Newleader)
    require(me.role is Role.FOLLOWING)
    require(me.leader == leader)

    if not rules.keeps_promise(newleader.epoch, me.accepted_epoch):
        narrate(lambda: f"{format_server_name(follower)} has accepted another epoch and returns to LOOKING")
        disconnect_follower(state, leader, follower)
        return

    state_consistent.check(
        me.phase is Phase.SYNCHRONIZATION,
        lambda: f"{format_server_name(follower)} receives NEWLEADER in the {me.phase.value} phase",
    )
    me.current_epoch = newleader.epoch
    change_history(follower, me, lambda: rules.adopt(me.history, newleader.history))
    state.send(follower, leader, Ackld(me.history.last_zxid))
    narrate(
        lambda: (
            f"{format_server_name(follower)} writes the history {format_log(me.history.txns)} to disk and sends ACKLD"
        )
    )


@model.transition(over=ordered_pair)
def leader_process_ackld(state: State, leader: Id, follower: Id) -> None:
    """A leader receives ACKLD, and establishes the epoch once it has a quorum (l.2.2, l.3.4)."""
    me, rules = state.servers[leader], state.scope.rules
    ackld = state.channels[leader][follower].take(Ackld)
    require(me.role is Role.LEADING)
    require(me.peers[follower].learner)

    decided = state.has_quorum(sum(peer_state.ackld.present for peer_state in me.peers.values()))
    me.peers[follower].ackld.record(None)
    me.history.acknowledge_up_to(ackld.zxid, follower)
    narrate(lambda: f"{format_server_name(leader)} receives ACKLD from {format_server_name(follower)}")
    if decided:
        state_consistent.check(
            me.phase is Phase.BROADCAST,
            lambda: f"{format_server_name(leader)} receives a late ACKLD in the {me.phase.value} phase",
        )
        zxid = rules.latecomer_delivers_up_to(ackld.zxid, me.last_committed.zxid)
        if rules.announces_establishment():
            state.send(leader, follower, Commitld(zxid))
        return

    state_consistent.check(
        me.phase is Phase.SYNCHRONIZATION,
        lambda: f"{format_server_name(leader)} receives ACKLD in the {me.phase.value} phase",
    )
    if state.has_quorum(sum(peer_state.ackld.present for peer_state in me.peers.values())):
        zxid = me.history.last_zxid
        me.last_committed = LastCommitted(rules.established_up_to(me), zxid)
        me.phase = Phase.BROADCAST
        record_established(state, me)
        record_delivery(state, me)
        narrate(lambda: f"epoch {me.current_epoch} is established with history {format_log(me.history.txns)}")
        for peer, peer_state in me.peers.items():
            if (
                peer != leader
                and peer_state.learner
                and peer_state.ackld.connected
                and rules.announces_establishment()
            ):
                state.send(leader, peer, Commitld(zxid))


@model.transition(over=ordered_pair)
def follower_process_commitld(state: State, follower: Id, leader: Id) -> None:
    """A follower receives COMMITLD and delivers its history up to that zxid (f.2.2)."""
    me = state.servers[follower]
    commitld = state.channels[follower][leader].take(Commitld)
    require(me.role is Role.FOLLOWING)
    require(me.leader == leader)

    index = me.history.index_of(commitld.zxid)
    proposal_consistent.check(
        0 <= index <= me.history.length,
        lambda: f"{format_server_name(follower)} receives COMMITLD {commitld.zxid}, which is not in its log",
    )
    if state.scope.rules.delivers_initial_history():
        me.last_committed = LastCommitted(index, commitld.zxid)
        narrate(
            lambda: (
                f"{format_server_name(follower)} receives COMMITLD "
                f"and delivers {format_log(me.history.first_txns(index))}"
            )
        )
    else:
        narrate(lambda: f"{format_server_name(follower)} receives COMMITLD")
    me.phase = Phase.BROADCAST
    record_delivery(state, me)
