"""Properties specific to membership changes. All other properties also apply during reconfiguration."""

from itertools import combinations
from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.configuration import get_proposed_configuration
from zabcheck.model.formatting import join_with_and
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.properties.connectivity import awaits_joiners_vote
from zabcheck.model.zookeeper.properties.liveness import must_recover
from zabcheck.model.zookeeper.properties.reachability import NEEDS_ALL_PHASES
from zabcheck.model.zookeeper.properties.spare_bounds import has_room_to_recover
from zabcheck.model.zookeeper.scope import model, nonempty_subsets, server
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.zookeeper.ensemble import State

NEEDS_MEMBERSHIP_CHANGE = NEEDS_ALL_PHASES | {"reconfigurations": 1}
NEEDS_RECONFIG = NEEDS_MEMBERSHIP_CHANGE | {"change_by": "reconfig"}


@model.invariant(name="QuorumsIntersect", needs=NEEDS_MEMBERSHIP_CHANGE)
def quorums_intersect(state: State) -> Verdict:
    """Check that any two sets of servers that could elect a leader intersect.

    A set can elect a leader if each of its members considers the set a quorum.
    """
    sets = map(frozenset, nonempty_subsets(state.scope.sids))
    in_force = [sids for sids in sets if all(state.servers[sid].is_quorum(sids) for sid in sids)]
    for one, other in combinations(in_force, 2):
        if not one & other:
            first, second = (", ".join(map(str, sorted(sids))) for sids in (one, other))
            return because(
                f"the disjoint sets of servers {{{first}}} and {{{second}}} can each elect a leader"
            )
    return True


@model.invariant(name="EpochReserved", over=server, needs=NEEDS_RECONFIG, opt_in=True)
def epoch_reserved(state: State, server: int) -> Verdict:
    """Check that the latest members cannot choose a leader's epoch again. If they can, harm needs further faults."""
    me = state.servers[server]
    if not me.is_leading or me.phase is Phase.DISCOVERY:
        return True
    latest = state.changed.latest
    accepted = frozenset(sid for sid in latest.voters if state.servers[sid].accepted_epoch >= me.epoch)
    return latest.quorums.contains_quorum(accepted) or because(
        f"server {server} leads epoch {me.epoch}, which no quorum of configuration {latest.describe()} has accepted"
    )


@model.invariant(name="OnePendingChange", over=server, needs=NEEDS_RECONFIG)
def one_pending_change(state: State, server: int) -> Verdict:
    """Check that a leader has at most one outstanding reconfig proposal."""
    pending = [
        proposal.txn.zxid
        for proposal in state.servers[server].outstanding.value
        if get_proposed_configuration(proposal.txn)
    ]
    return len(pending) < 2 or because(
        f"server {server} has reconfigs {join_with_and(pending)} pending at the same time"
    )


@model.invariant(name="ConfigurationCommitted", over=server, needs=NEEDS_RECONFIG)
def configuration_committed(state: State, server: int) -> Verdict:
    """Check that a server's active configuration is a static list or one that a leader committed."""
    active = state.servers[server].configuration
    return (
        active.version == ZERO_ZXID
        or active in state.changed.activated
        or because(f"server {server} has activated configuration {active.describe()}, which is not committed")
    )


@model.invariant(name="CutChangeForgotten", over=server, needs=NEEDS_RECONFIG)
def cut_change_forgotten(state: State, server: int) -> Verdict:
    """Check that a serving server has dropped any pending reconfig that its epoch started without.

    Between TRUNC and NEWLEADER, zoo.cfg.dynamic.next still exists, but the server cannot win an election then.
    """
    me = state.servers[server]
    seen = me.configurations[-1]
    if seen.version == ZERO_ZXID or seen in state.changed.activated or me.phase is not Phase.BROADCAST:
        return True
    return seen.version.epoch >= me.current_epoch or because(
        f"server {server} still has configuration {seen.describe()} pending, "
        f"although epoch {me.current_epoch} discarded that reconfig"
    )


@model.invariant(name="ConfigurationCurrent", over=server, needs=NEEDS_RECONFIG)
def configuration_current(state: State, server: int) -> Verdict:
    """Check that a serving server uses the last configuration that it applied, or a later one."""
    me = state.servers[server]
    if me.phase is not Phase.BROADCAST:
        return True
    active = me.configuration
    applied = [state.scope.configuration, *filter(None, map(get_proposed_configuration, me.tree.log))][-1]
    return (
        active.version > applied.version
        or not active.differs_from(applied)
        or because(
            f"server {server} has applied configuration {applied.describe()}, but uses {active.describe()}"
        )
    )


def _serves_without_pending_change(state: State, leader: int) -> bool:
    me = state.servers[leader]
    return state.serves(leader) and not me.configurations[-1].differs_from(me.configuration)


@model.recoverable(
    name="ChangeEnds", when=must_recover, spare_bounds=has_room_to_recover, needs=NEEDS_MEMBERSHIP_CHANGE
)
def change_ends(state: State) -> bool:
    """Return whether some leader is serving with no membership change pending."""
    return any(_serves_without_pending_change(state, sid) for sid in state.scope.sids)


@model.goal(name="Reconfigured", over=server, needs=NEEDS_MEMBERSHIP_CHANGE)
def reconfigured(state: State, leader: int) -> bool:
    """Return whether ``leader`` is serving with a configuration other than the initial one, and none pending."""
    return _serves_without_pending_change(state, leader) and state.servers[leader].configuration.differs_from(
        state.scope.configuration
    )


JOINER_AHEAD_GAP = (
    "liveness once a joiner's history is ahead of every running voter's: no leader is elected, and no remedy is known; "
    "see `zabcheck bugs reconfig-joiner-ahead`"
)


@model.goal(
    name="JoinerAhead",
    opt_in=True,
    needs=NEEDS_RECONFIG,
    exempts=lambda scope: JOINER_AHEAD_GAP if scope.switches.exempts_joiner_ahead else "",
)
def joiner_ahead(state: State) -> bool:
    """Return whether the bug reconfig-joiner-ahead blocks the election."""
    return awaits_joiners_vote(state)
