"""Allowed terminal states, and liveness properties that must hold once faults stop.

A ``recoverable`` goal must stay reachable without further faults; an ``eventually`` goal must be reached in every
fair run. Restarts and healed partitions are not faults. Recovery takes an election and an epoch, so it is
required from the states in which the bounds leave one of each (`has_spare_bounds`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.properties.reachability import NEEDS_ALL_PHASES, is_serving_as
from zabcheck.model.zookeeper.scope import model, server, voter
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope


def is_recovered(state: State) -> bool:
    """Return whether one leader is serving, and all other running servers follow it and have the same tree."""
    leaders = [me for me in state.servers.values() if is_serving_as(me, Role.LEADING)]
    if len(leaders) != 1:
        return False
    leader = leaders[0]
    return all(
        me is leader
        or (me.leader == leader.sid and me.phase is Phase.BROADCAST and me.tree.log == leader.tree.log)
        for me in state.servers.values()
        if me.role is not Role.DOWN
    )


def is_election_complete(state: State) -> bool:
    """Return whether exactly one server leads, no server follows another one, and none is LOOKING."""
    leaders = [sid for sid, me in state.servers.items() if me.role is Role.LEADING]
    return (
        len(leaders) == 1
        and all(me.leader in (None, leaders[0]) for me in state.servers.values())
        and all(me.role is not Role.LOOKING for me in state.servers.values())
    )


@model.final
def final(state: State) -> bool:
    """The ensemble has recovered."""
    scope = state.scope
    if (is_election_complete if scope.phases == "election" else is_recovered)(state):
        return True
    # Checkpoints of revision 1 store results of this clause, which also excuses deadlocks that no bound causes.
    return scope.revision == 1 and any(
        me.promised_epoch >= scope.epochs or me.round >= scope.rounds for me in state.servers.values()
    )


def is_stable(state: State) -> bool:
    """Return whether no rolling restart is under way: servers with different lists may not find a leader."""
    return not state.scope.rolls or all(
        me.configuration == state.changed.latest for me in state.servers.values()
    )


def has_spare_bounds(state: State, more_epochs: int = 0) -> bool:
    """Return whether every server can still start another election round and accept another epoch.

    A pending reconfig needs one more epoch, because its commit can move the leadership.
    """
    scope = state.scope
    return all(
        (scope.election != "fine" or me.round < scope.rounds)
        and me.promised_epoch + len(me.configurations) + more_epochs <= scope.epochs
        for me in state.servers.values()
    )


def _has_serving_leader(state: State) -> bool:
    return any(state.serves(sid) for sid in voter(state.scope))


@model.recoverable(
    name="Recovery",
    when=is_stable,
    spare_bounds=has_spare_bounds,
    needs=NEEDS_ALL_PHASES,
    exercised_by="LeaderInBroadcast",
)
def recovery(state: State) -> bool:
    """Return whether a leader is serving with a quorum."""
    return _has_serving_leader(state)


@model.recoverable(
    name="Progress",
    when=is_stable,
    spare_bounds=has_spare_bounds,
    needs=NEEDS_ALL_PHASES,
    exercised_by="LeaderInBroadcast",
)
def progress(state: State) -> bool:
    """Return whether a leader is serving with a quorum and no proposal is outstanding."""
    return _has_serving_leader(state) and all(me.outstanding.first is None for me in state.servers.values())


@model.recoverable(
    name="CatchUp",
    when=is_stable,
    spare_bounds=has_spare_bounds,
    needs=NEEDS_ALL_PHASES,
    exercised_by="LeaderInBroadcast",
)
def catch_up(state: State) -> bool:
    """Return whether all running servers are serving and have caught up with the leader."""
    return is_recovered(state)


@model.recoverable(
    name="ElectionTerminates", when=is_stable, spare_bounds=has_spare_bounds, exercised_by="LeaderElected"
)
def election_terminates(state: State) -> bool:
    """Return whether the election has ended with a single leader."""
    return is_election_complete(state)


def _is_stable_for(state: State, server: int) -> bool:  # noqa: ARG001 - the same for every server
    """Adapt `is_stable` to a property that ranges over servers."""
    return is_stable(state)


@model.recoverable(
    name="Join", over=server, when=_is_stable_for, spare_bounds=has_spare_bounds, exercised_by="LeaderElected"
)
def join(state: State, server: int) -> bool:
    """Return whether a server is running and not LOOKING, or cannot start."""
    return state.servers[server].role not in (Role.DOWN, Role.LOOKING) or _cannot_start(state, server)


def _cannot_start(state: State, server: int) -> bool:
    """Return whether a server is down for good: it is ``--absent``, or its own configuration does not list it."""
    me = state.servers[server]
    return me.role is Role.DOWN and (server in state.scope.missing or server not in me.configuration.sids)


def can_elections_fail(scope: Scope) -> bool:
    """Return whether elections can fail any number of times without a fault. A fair run then exhausts any bound."""
    return scope.election != "coarse"


def _has_spare_bounds_for_reconfigs(state: State) -> bool:
    """Like `has_spare_bounds`, with an epoch for each reconfig that a client can still request in a fair run."""
    scope = state.scope
    return has_spare_bounds(
        state, scope.reconfigurations - state.changed.count if scope.reconfig_enabled else 0
    )


@model.eventually(
    name="RecoversEventually",
    opt_in=can_elections_fail,
    when=is_stable,
    spare_bounds=_has_spare_bounds_for_reconfigs,
    needs=NEEDS_ALL_PHASES,
    exercised_by="LeaderInBroadcast",
)
def recovers_eventually(state: State) -> bool:
    """Return whether a leader is serving with a quorum, which every fair run must reach."""
    return _has_serving_leader(state)


@model.eventually(
    name="CommittedEventually",
    opt_in=True,
    when=is_stable,
    spare_bounds=_has_spare_bounds_for_reconfigs,
    needs=NEEDS_ALL_PHASES,
    exercised_by="CommittedEverywhere",
)
def committed_eventually(state: State) -> bool:
    """Return whether every server that can run has applied every committed transaction."""
    committed = sorted(state.ghosts.committed.value)
    return all(
        _cannot_start(state, sid) or all(txn in me.tree.log for txn in committed)
        for sid, me in state.servers.items()
    )
