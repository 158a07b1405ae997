"""The end of a run, and the goals that must stay reachable, or be reached, once faults stop.

Servers that crashed start again and links heal: these are no faults but what ends them. The bounds on rounds
and epochs are stated with `require_bound`, so a run that exhausts them is no violation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.properties.reachability import NEEDS_ALL_PHASES, is_serving_as
from zabcheck.model.zookeeper.scope import model, server, voter
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State


def is_recovered(state: State) -> bool:
    """True if one leader serves, and all others that run serve with it and have the same tree."""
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
    """True if one server leads, no other names another leader, and none looks for one."""
    leaders = [sid for sid, me in state.servers.items() if me.role is Role.LEADING]
    return (
        len(leaders) == 1
        and all(me.leader in (None, leaders[0]) for me in state.servers.values())
        and all(me.role is not Role.LOOKING for me in state.servers.values())
    )


@model.final
def final(state: State) -> bool:
    """A leader serves and all others with it, or the last epoch or round that the scope allows is spent."""
    scope = state.scope
    if (is_election_complete if scope.phases == "election" else is_recovered)(state):
        return True
    return any(me.promised_epoch >= scope.epochs or me.round >= scope.rounds for me in state.servers.values())


def is_stable(state: State) -> bool:
    """Return whether no rolling restart is under way: servers with different lists may not find a leader."""
    return not state.scope.rolls or all(
        me.configuration == state.changed.latest for me in state.servers.values()
    )


def _has_serving_leader(state: State) -> bool:
    return any(state.serves(sid) for sid in voter(state.scope))


@model.recoverable(name="Recovery", when=is_stable, needs=NEEDS_ALL_PHASES, exercised_by="LeaderInBroadcast")
def recovery(state: State) -> bool:
    return _has_serving_leader(state)


@model.recoverable(name="Progress", when=is_stable, needs=NEEDS_ALL_PHASES, exercised_by="LeaderInBroadcast")
def progress(state: State) -> bool:
    return _has_serving_leader(state) and all(me.outstanding.first is None for me in state.servers.values())


@model.recoverable(name="CatchUp", when=is_stable, needs=NEEDS_ALL_PHASES, exercised_by="LeaderInBroadcast")
def catch_up(state: State) -> bool:
    return is_recovered(state)


@model.recoverable(name="ElectionTerminates", when=is_stable, exercised_by="LeaderElected")
def election_terminates(state: State) -> bool:
    return is_election_complete(state)


def _is_stable_for(state: State, server: int) -> bool:  # noqa: ARG001 - the same for every server
    return is_stable(state)


@model.recoverable(name="Join", over=server, when=_is_stable_for, exercised_by="LeaderElected")
def join(state: State, server: int) -> bool:
    """A server that cannot start is exempt: it is ``--absent``, or its own configuration does not list it."""
    me = state.servers[server]
    if me.role is Role.DOWN:
        return server in state.scope.missing or server not in me.configuration.sids
    return me.role is not Role.LOOKING


@model.eventually(
    name="RecoversEventually", when=is_stable, needs=NEEDS_ALL_PHASES, exercised_by="LeaderInBroadcast"
)
def recovers_eventually(state: State) -> bool:
    return _has_serving_leader(state)
