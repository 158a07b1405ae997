"""The standard suite: the scopes that ``zabcheck check`` explores if no model is named.

A search with all bounds widened would not finish, so each scope widens one or two. The vote-by-vote scopes check the
election. The others use a one-step election, whose fewer states allow more faults and writes.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import format_flag, list_options
from zabcheck.model import zookeeper
from zabcheck.model.formatting import format_count
from zabcheck.model.zookeeper.bounds import NOUNS
from zabcheck.model.zookeeper.presets import failover
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.checker import Model

# By property: the guarantee that it expresses.
GUARANTEES = {
    **failover.model.guarantees,
    "CommittedEventually": "committed proposals eventually reach every server",
}
# The situations that exercise the guarantees. The suite fails unless each occurs in some scope.
REQUIRED_GOALS = (
    "UnannouncedCommitSurvives",
    "LeaderOnlyProposalTruncated",
    "CommittedEverywhere",
    "SecondKeptThirdDropped",
    "ObserverServes",
    "Reconfigured",
)


@dataclass(frozen=True)
class SuiteScope:
    """One search of the suite. ``added`` are opt-in properties that it checks besides the default ones.

    If ``refines`` is set, the search is that of ``zabcheck refine``, and checks no property of the model.
    """

    name: str
    bounds: Mapping[str, int | str]
    added: tuple[str, ...] = ()
    base: Model[Any] = failover.model
    refines: bool = False
    variants: tuple[str, ...] = ()  # besides the user's

    def build_model(self) -> Model[Any]:
        """Return the base model, in which the added properties are checked by default."""
        if not self.added:
            return self.base
        model = self.base.make_preset(self.base.name, self.base.sentence, self.base.scope)
        for name in self.added:
            model.properties[name] = replace(model.properties[name], opt_in=False)
        return model


Bounds = dict[str, int | str]
_COARSE: Bounds = {"election": "coarse"}
_COARSEST: Bounds = {**_COARSE, "discovery": "coarse"}
_ABSTRACT: Bounds = {"election": "abstract", "liveness": "off"}
_TWO_OF_THREE: Bounds = {"absent": 1, "rounds": 3}
_RECONFIG: Bounds = {"reconfigurations": 1, "transactions": 0}
_ADDITION: Bounds = {**_RECONFIG, "change": "add", "servers": 2, "crashes": 0}

# The cheapest come first. The first starts cold, so that servers that never begin to serve are reported with a run;
# most others need a serving ensemble for their initial states.
SCOPES = (
    SuiteScope("cold start, snapshots, liveness", {"storage": "fine"}, base=zookeeper.model),
    SuiteScope("four servers", {**_COARSEST, "liveness": "off", "servers": 4, "epochs": 3}),
    SuiteScope("three crashes, no write", {**_ABSTRACT, "crashes": 3, "epochs": 5, "transactions": 0}),
    SuiteScope("a partition", {**_ABSTRACT, "partitions": 1}),
    SuiteScope("two writes, liveness", {**_COARSE, "transactions": 2}, ("CommittedEventually",)),
    SuiteScope("an absent server, a reset", {**_TWO_OF_THREE, "start": "cold", "resets": 1}),
    SuiteScope("an absent server, unequal logs", {**_TWO_OF_THREE, "start": "divergent", "transactions": 0}),
    SuiteScope("a partition and a timeout", {**_COARSEST, "crashes": 0, "partitions": 1, "timeouts": 1}),
    SuiteScope(
        "a failed write, empty logs",
        {**_COARSE, "write_failures": 1, "history": 0, "start": "cold", "transactions": 0},
    ),
    SuiteScope("a late ACK", {**_COARSEST, "late_acks": 1, "crashes": 0, "start": "cold"}),
    # In `fixed`, the leader resigns before a follower has to refuse its epoch. Every release relies on that refusal.
    SuiteScope(
        "a follower with a later epoch",
        {**_COARSE, "liveness": "off", "crashes": 2, "transactions": 0},
        variants=("epoch-strands-server",),
    ),
    SuiteScope("an observer", {**_COARSEST, "observers": 1}),
    SuiteScope("a lag beyond committedLog", {**_COARSEST, "window": 1, "transactions": 2, "storage": "fine"}),
    SuiteScope("a rollover", {**_COARSEST, "counter": 1, "transactions": 2}),
    SuiteScope("a removal and a crash", {**_COARSEST, **_RECONFIG, "change": "remove"}),
    SuiteScope("an addition and a write", {**_COARSEST, **_ADDITION, "transactions": 1}),
    SuiteScope("a rolling restart", {**_COARSEST, **_ADDITION, "change_by": "restart", "epochs": 6}),
    SuiteScope("vote by vote, a change of role", {**_RECONFIG, "change": "role", "servers": 2}),
    SuiteScope("vote by vote, an observer", {"servers": 2, "observers": 1, "transactions": 0}),
    SuiteScope(
        "vote by vote, network faults", {"crashes": 0, "partitions": 1, "timeouts": 1, "transactions": 0}
    ),
    SuiteScope("two crashes, liveness", {"crashes": 2}, base=zookeeper.model),
    SuiteScope("two writes, interleaved threads", {**_ABSTRACT, "grain": "fine", "transactions": 2}),
    SuiteScope("a timeout, snapshots", {**_ABSTRACT, "timeouts": 1, "storage": "fine"}),
    SuiteScope("two writes, two crashes", {**_ABSTRACT, "crashes": 2, "transactions": 2}),
    SuiteScope("three writes", {**_ABSTRACT, "transactions": 3}, ("SecondKeptThirdDropped",)),
    SuiteScope("vote by vote, two writes", {"liveness": "off", "transactions": 2}),
    SuiteScope("vote by vote, liveness", {}),
    # Last, because a violated property shows what harm a bug does, and a forbidden step does not.
    SuiteScope("refinement of the proved protocol", {"election": "abstract"}, refines=True),
)

# These choose the model or leave a part of it out, so a check needs no other value of them.
_NOT_BEHAVIORS = ("release", "revision", "phases")


def describe_gaps(scopes: Sequence[Mapping[str, Any]]) -> str:
    """Describe what searches with these options leave out: the options that none sets, and the limits of liveness."""
    unset = []
    for option in list_options(Scope):
        used = {scope[option.name] for scope in scopes}
        unused = [choice for choice in option.metadata["choices"] if choice not in used]
        if option.name not in _NOT_BEHAVIORS and (unused or used == {option.default}):
            unset.append(f"{format_flag(option.name)} {' or '.join(unused)}".strip())
    live = [
        scope for scope in scopes if scope.get("liveness", "on") == "on" and scope["election"] != "abstract"
    ]
    servers, crashes = (
        format_count(max(scope[name] for scope in live), NOUNS[name]) for name in ("servers", "crashes")
    )
    # `--quorum` reads a file, which a scope of the suite cannot name.
    return f"{', '.join([*unset, '--quorum'])}; liveness beyond {servers} or {crashes}"
