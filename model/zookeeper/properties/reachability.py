"""Situations that some run must reach, so that no property holds merely because nothing happens."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.properties.ordering import get_delivered
from zabcheck.model.zookeeper.scope import learner_and_leader, model, ordered_voters, server, voter
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase, Stage

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Server


NEEDS_ALL_PHASES: dict[str, int | str] = {"phases": "all"}
LEADER_CHANGE_BOUNDS: dict[str, int | str] = {"transactions": 1, "crashes": 1, "epochs": 3, "rounds": 2}
"""Bounds that allow a write, the leader's crash, and a new epoch."""


def is_serving_as(server: Server, role: Role) -> bool:
    """True if a server is in the broadcast phase, in this role."""
    return server.role is role and server.phase is Phase.BROADCAST


def _is_proposed_in_run(txn: Txn) -> bool:
    """True unless all servers began with the transaction."""
    return not isinstance(txn.value, int) or txn.value > 0


@model.goal(name="LeaderElected", over=voter)
def leader_elected(state: State, leader: int) -> bool:
    me = state.servers[leader]
    return me.is_leading and me.is_quorum(
        frozenset({leader, *(sid for sid in me.voters if state.servers[sid].leader == leader)})
    )


@model.goal(name="LeaderInBroadcast", over=voter, needs=NEEDS_ALL_PHASES)
def leader_in_broadcast(state: State, leader: int) -> bool:
    return state.serves(leader)


@model.goal(name="CommittedEverywhere", needs=NEEDS_ALL_PHASES)
def committed_everywhere(state: State) -> bool:
    return all(any(map(_is_proposed_in_run, get_delivered(me))) for me in state.servers.values())


@model.goal(
    name="TwoEpochsEstablished", needs=NEEDS_ALL_PHASES, reached_with={"crashes": 1, "epochs": 3, "rounds": 2}
)
def two_epochs_established(state: State) -> bool:
    """The epoch that the servers begin with, where they have a history, does not count."""
    return state.ghosts.established_epoch >= (3 if state.scope.history else 2)


def _kinds(queue: tuple[Packet | End, ...]) -> tuple[str, ...]:
    return tuple(type(packet).__name__ for packet in queue)


def _link_starts_with(state: State, learner: int, leader: int, *kinds: str) -> bool:
    return state.links[learner][leader].view(_kinds)[: len(kinds)] == kinds


@model.goal(name="EmptyDiff", over=learner_and_leader, needs=NEEDS_ALL_PHASES)
def empty_diff(state: State, learner: int, leader: int) -> bool:
    return _link_starts_with(state, learner, leader, "Diff", "NewLeader")


@model.goal(name="Diff", over=learner_and_leader, needs=NEEDS_ALL_PHASES)
def diff(state: State, learner: int, leader: int) -> bool:
    return _link_starts_with(state, learner, leader, "Diff", "Proposal", "Commit")


@model.goal(name="Trunc", over=learner_and_leader, needs=NEEDS_ALL_PHASES)
def trunc(state: State, learner: int, leader: int) -> bool:
    return _link_starts_with(state, learner, leader, "Trunc", "NewLeader")


@model.goal(name="TruncAndDiff", over=learner_and_leader, needs=NEEDS_ALL_PHASES)
def trunc_and_diff(state: State, learner: int, leader: int) -> bool:
    return _link_starts_with(state, learner, leader, "Trunc", "Proposal", "Commit")


@model.goal(name="Snap", over=learner_and_leader, needs=NEEDS_ALL_PHASES)
def snap(state: State, learner: int, leader: int) -> bool:
    return _link_starts_with(state, learner, leader, "Snap")


@model.goal(name="CommitBeforeOwnLog", over=voter, needs=NEEDS_ALL_PHASES | {"grain": "fine"})
def commit_before_own_log(state: State, leader: int) -> bool:
    me = state.servers[leader]
    return me.role is Role.LEADING and any(
        txn in me.to_log.value for txn in (*me.to_apply.value, *me.tree.log.txns[-1:])
    )


@model.goal(name="ApplyBeforeOwnLog", over=voter, needs=NEEDS_ALL_PHASES | {"grain": "fine"})
def apply_before_own_log(state: State, follower: int) -> bool:
    me = state.servers[follower]
    return me.role is Role.FOLLOWING and any(txn in me.to_log.value for txn in me.tree.log.txns[-1:])


@model.goal(name="OrphanDiscarded", over=voter, needs=NEEDS_ALL_PHASES, reached_with=LEADER_CHANGE_BOUNDS)
def orphan_discarded(state: State, server: int) -> bool:
    me, ghosts = state.servers[server], state.ghosts
    if not is_serving_as(me, Role.FOLLOWING) or me.current_epoch != ghosts.established_epoch:
        return False
    known = ghosts.initial_history
    return any(txn.zxid.epoch < me.current_epoch and txn not in known for txn in ghosts.proposed.value)


@model.goal(name="OldProposalCommitted", needs=NEEDS_ALL_PHASES, reached_with=LEADER_CHANGE_BOUNDS)
def old_proposal_committed(state: State) -> bool:
    ghosts = state.ghosts
    last = ghosts.initial_history.last
    return last is not None and _is_proposed_in_run(last) and last.zxid.epoch < ghosts.established_epoch


@model.goal(name="JoinsDuringBroadcast", over=learner_and_leader, needs=NEEDS_ALL_PHASES)
def joins_during_broadcast(state: State, learner: int, leader: int) -> bool:
    me = state.servers[leader]
    joining = me.handlers[learner].stage in (Stage.SYNCED, Stage.NEWLEADER)
    return joining and me.phase is Phase.BROADCAST and me.outstanding.first is not None


@model.goal(name="DeposedLeaderStays", over=ordered_voters, needs=NEEDS_ALL_PHASES)
def deposed_leader_stays(state: State, deposed: int, leader: int) -> bool:
    old, new = state.servers[deposed], state.servers[leader]
    return is_serving_as(old, Role.LEADING) and is_serving_as(new, Role.LEADING) and old.epoch < new.epoch


@model.goal(name="ObserverServes", over=server, needs=NEEDS_ALL_PHASES | {"observers": 1})
def observer_serves(state: State, server: int) -> bool:
    me = state.servers[server]
    return is_serving_as(me, Role.OBSERVING) and any(map(_is_proposed_in_run, me.tree.log))
