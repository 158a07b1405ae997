"""The preset ``fle``: FastLeaderElection alone, from equal and from divergent logs and epochs."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker import because, override_default
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.presets.builder import make_preset
from zabcheck.model.zookeeper.properties.liveness import (
    can_elections_fail,
    is_election_complete,
    must_recover,
)
from zabcheck.model.zookeeper.properties.reachability import NEEDS_ALL_PHASES
from zabcheck.model.zookeeper.properties.spare_bounds import has_spare_bounds
from zabcheck.model.zookeeper.scope import Scope, learner_and_leader, voter

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.transaction import Zxid
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.server import Server

NEEDS_ELECTION_ONLY: dict[str, int | str] = {"phases": "election"}
# The properties of the `zookeeper` model that an election alone exercises.
ELECTION_PROPERTIES = frozenset(
    {"NoVoteCircle", "DecisionSupport", "OwnRound", "LeaderElected", "Deadlock", "ElectionTerminates", "Join"}
)


@dataclass(frozen=True)
class ElectionScope(Scope):
    """The bounds of ``fle``. Two rounds allow one failed election and a retry."""

    crashes: int = override_default(Scope, "crashes", 0)
    rounds: int = override_default(Scope, "rounds", 2)
    election: str = override_default(Scope, "election", "fine")
    phases: str = override_default(Scope, "phases", "election")
    release: str = override_default(Scope, "release", FIXED)
    start: str = override_default(Scope, "start", "divergent")


# The variants that this preset catches, with the extra options that each needs.
CAUGHT_VARIANTS: dict[str, dict[str, int | str]] = {
    name: {}
    for name in (
        "ZOOKEEPER-975",
        "ZOOKEEPER-1419",
        "ZOOKEEPER-1514",
        "ZOOKEEPER-3769",
        "silence",
        "vote-by-sid",
    )
}

model = make_preset("fle", "FastLeaderElection alone", ElectionScope, CAUGHT_VARIANTS)
model.variants["vote-by-sid"] = replace(model.variants["vote-by-sid"], caught_by=("LeaderUpToDate",))
model.guarantees = {
    "LeaderUpToDate": "the elected leader is up to date",
    "ElectionTerminates": "the election can always terminate",
}
if _spec := model.ensemble_spec:
    model.ensemble_spec = replace(
        _spec, guarantees={"LeaderUpToDate": "The elected leader is up to date", **_spec.guarantees}
    )
for _property in model.base.properties.values():
    if _property.name not in ELECTION_PROPERTIES:
        model.properties[_property.name] = replace(_property, needs={**_property.needs, **NEEDS_ALL_PHASES})
model.properties["ElectionTerminates"] = replace(
    model.properties["ElectionTerminates"], exercised_by="ElectionEnded"
)


def _get_recency(me: Server) -> tuple[int, Zxid]:
    """Return the (current epoch, last logged zxid) by which histories are compared."""
    return me.current_epoch, me.disk.zxid


@model.invariant(name="LeaderUpToDate", over=voter, needs=NEEDS_ELECTION_ONLY, exercised_by="LongerLogLoses")
def is_leader_up_to_date(state: State, leader: int) -> Verdict:
    """Check that an elected leader's history is at least as recent as that of a quorum.

    This holds only for the election alone, where disks do not change. With the later phases, a delayed vote can
    elect an outdated leader.
    """
    me = state.servers[leader]
    if not me.is_leading:
        return True
    not_newer = frozenset(sid for sid in me.voters if _get_recency(state.servers[sid]) <= _get_recency(me))
    return me.is_quorum(not_newer) or because(
        f"server {leader} is elected with epoch {me.current_epoch} and zxid {me.disk.zxid}, "
        "but every quorum has a server with a more recent history"
    )


@model.goal(
    name="LongerLogLoses",
    over=learner_and_leader,
    reached_with={"start": "divergent", "servers": 3, "epochs": 2},
)
def is_longer_log_following(state: State, learner: int, leader: int) -> bool:
    """Return whether a server with a higher zxid follows a leader with a higher epoch."""
    me, other = state.servers[learner], state.servers[leader]
    return (
        me.leader == leader
        and other.is_leading
        and me.disk.zxid > other.disk.zxid
        and me.current_epoch < other.current_epoch
    )


@model.goal(name="ElectionEnded")
def has_election_ended(state: State) -> bool:
    return is_election_complete(state)


@model.eventually(
    name="ElectionEndsEventually",
    opt_in=can_elections_fail,
    when=must_recover,
    spare_bounds=has_spare_bounds,
    needs=NEEDS_ELECTION_ONLY,
    exercised_by="ElectionEnded",
)
def ends_eventually(state: State) -> bool:
    """Return whether the election has ended, which every fair run must reach once faults stop."""
    return is_election_complete(state)
