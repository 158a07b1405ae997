"""The standard suite: the scopes that ``zabcheck check`` explores if no model is named.

A search with all bounds widened would not finish, so each scope widens a few. The vote-by-vote scopes check the
election. The others use a one-step election, whose fewer states allow more faults and writes. Random walks sample the
other combinations. The searches alone reject every modeled bug that breaks a guarantee.

Some scopes check only safety, such as those with four servers, with the abstract election, or with two writes and
``--election fine``. The suite fails unless its searches reach ``UnannouncedCommitSurvives``,
``LeaderOnlyProposalTruncated``, ``CommittedEverywhere``, ``SecondKeptThirdDropped`` and ``ObserverServes``. Each search
with a membership change must also reach ``Reconfigured``.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.scope import format_flag, list_options
from zabcheck.model import zookeeper
from zabcheck.model.formatting import format_count
from zabcheck.model.zookeeper.bounds import NOUNS
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.presets import disks, failover, fle
from zabcheck.model.zookeeper.random_options import NOT_VARIED, ROLLING_GAP
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from zabcheck.checker import Model

# Few scopes check this guarantee, so a pass says how many do.
EVENTUAL_GUARANTEE = "CommittedEventually"
# By property: the guarantee that it expresses.
GUARANTEES = {**failover.model.guarantees, EVENTUAL_GUARANTEE: "commits eventually reach every server"}
# The situations that exercise the guarantees. The suite fails unless each occurs in some scope.
REQUIRED_GOALS = (
    "UnannouncedCommitSurvives",
    "LeaderOnlyProposalTruncated",
    "CommittedEverywhere",
    "SecondKeptThirdDropped",
    "ObserverServes",
)
# No liveness property requires that a change is accepted, so each scope that allows one must reach this goal.
CHANGE_GOAL = "Reconfigured"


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
    liveness: bool = True  # false for ``--no-liveness``

    def build_model(self) -> Model[Any]:
        """Return the base model, in which the added properties are checked by default."""
        if not self.added:
            return self.base
        model = self.base.make_preset(self.base.name, self.base.sentence, self.base.scope)
        model.original, model.draw_options = self.base, self.base.draw_options
        for name in self.added:
            # A fair run can repeat an abstract election forever.
            is_eventual = model.properties[name].kind is PropertyKind.EVENTUALLY
            model.properties[name] = replace(model.properties[name], opt_in=is_eventual and _is_abstract)
        return model


def _is_abstract(scope: Scope) -> bool:
    return scope.election == "abstract"


Bounds = dict[str, int | str]
_COARSE: Bounds = {"election": "coarse"}
_COARSEST: Bounds = {**_COARSE, "discovery": "coarse"}
_ABSTRACT: Bounds = {"election": "abstract", "liveness": "off"}
_DETAILED: Bounds = {**_COARSEST, "grain": "fine", "storage": "fine", "transactions": 2}
_NO_CRASH: Bounds = {"crashes": 0}
_NO_WRITE: Bounds = {"transactions": 0}
_COLD: Bounds = {"start": "cold"}
_SAFETY: Bounds = {"liveness": "off"}
_ABSENT: Bounds = {"absent": 1, "rounds": 3}
_OBSERVER: Bounds = {"servers": 2, "observers": 1}
_SNAP: Bounds = {**_COARSEST, **_SAFETY, "storage": "fine", "start": "divergent"}
_LAG = ("CommittedLogCurrent",)


def _reconfig(change: str, servers: int = 3) -> Bounds:
    return {"reconfigurations": 1, "change": change, "servers": servers}


# The searches that reject the most bugs and mutants per CPU second come first; benchmarks/suite_order.py measures that.
# With two voters, or without a crash, a scope can combine more options.
_EARLY_SCOPES = (
    # It starts cold, so that servers that never begin to serve are reported with a run. Most others need a serving
    # ensemble for their initial states.
    SuiteScope("cold start, snapshots, liveness", {"storage": "fine"}, _LAG, base=zookeeper.model),
    SuiteScope("a rollover, threads", _DETAILED | _NO_CRASH | {"counter": 1}),
    SuiteScope("an observer that rejoins", _DETAILED | _OBSERVER | _COLD | _NO_CRASH | {"timeouts": 1}),
    SuiteScope(
        "a replacement, two crashes", _COARSE | _SAFETY | _reconfig("replace", 1) | _NO_WRITE | {"crashes": 2}
    ),
    # A wrong order of votes shows in one round. A second round has 36 times as many states.
    SuiteScope("the election alone", {"rounds": 1}, base=fle.model, liveness=False),
    SuiteScope("two servers, unequal logs", _SNAP | {"servers": 2, "crashes": 2}),
    SuiteScope("a joiner that crashes", _COARSEST | _reconfig("add", 1) | _COLD | _NO_WRITE),
    SuiteScope("a partition and a timeout", _COARSEST | _NO_CRASH | {"partitions": 1, "timeouts": 1}),
    SuiteScope(
        "a stalled handler",
        _COARSE | _SAFETY | _COLD | _NO_CRASH | _NO_WRITE | {"late_acks": 1, "timeouts": 1, "epochs": 3},
    ),
    SuiteScope("a rollover", _COARSEST | {"counter": 1, "transactions": 2}),
    SuiteScope("an absent server, a reset", _ABSENT | _COLD | {"resets": 1}),
    SuiteScope("three of five servers", _COARSEST | _COLD | {"servers": 5, "absent": 2, "transactions": 2}),
    SuiteScope(
        "a failed write, unequal logs",
        _COARSE | _NO_CRASH | _NO_WRITE | {"write_failures": 1, "start": "divergent"},
    ),
    SuiteScope("rejoining during two writes", _DETAILED | _NO_CRASH | {"timeouts": 1}),
    SuiteScope("two crashes, snapshots", _COARSEST | _SAFETY | {"storage": "fine", "crashes": 2}, _LAG),
    SuiteScope(
        "a slow snapshot",
        _COARSEST
        | _COLD
        | _NO_CRASH
        | {"storage": "fine", "snapshots": 1, "timeouts": 1, "transactions": 2, "epochs": 3},
    ),
)
SCOPES = (
    *_EARLY_SCOPES,
    SuiteScope(
        "two servers, two crashes", _DETAILED | {"servers": 2, "crashes": 2, "epochs": 5, "window": 1}, _LAG
    ),
    SuiteScope(
        "an addition, discovery",
        _COARSE | _SAFETY | _reconfig("add") | _NO_WRITE | {"epochs": 3},
        ("EpochReserved",),
    ),
    SuiteScope("a TRUNC after SNAP", _SNAP | {"timeouts": 1, "epochs": 2}),
    SuiteScope("a promotion", _COARSEST | _reconfig("role") | _OBSERVER | _COLD),
    SuiteScope("vote by vote, an addition", _reconfig("add", 1) | _COLD | _NO_CRASH | _NO_WRITE),
    SuiteScope("one server", _DETAILED | {"servers": 1, "crashes": 2, "epochs": 5}),
    SuiteScope("a removal of an absent server", _COARSEST | _reconfig("remove") | _NO_CRASH | {"absent": 1}),
    SuiteScope("a change of weight and a crash", _COARSEST | _reconfig("weight", 2) | _NO_WRITE),
    SuiteScope(
        "a rolling restart",
        _COARSEST | _reconfig("add", 2) | _NO_CRASH | _NO_WRITE | {"change_by": "restart", "epochs": 6},
    ),
    SuiteScope("a change of weight", _COARSEST | _reconfig("weight") | _COLD | _NO_CRASH | _NO_WRITE),
    SuiteScope("an addition and a rollover", _COARSEST | _reconfig("add", 2) | _NO_CRASH | {"counter": 1}),
    SuiteScope(
        "two additions", _COARSEST | _reconfig("add", 1) | _NO_CRASH | {"reconfigurations": 2, "spares": 2}
    ),
    SuiteScope("vote by vote, an observer that rejoins", _OBSERVER | _NO_CRASH | _NO_WRITE | {"timeouts": 1}),
    SuiteScope("a demotion", _COARSEST | _reconfig("role") | _COLD | _NO_CRASH | _NO_WRITE),
    SuiteScope(
        "an addition, threads", _DETAILED | _reconfig("add", 2) | _COLD | _NO_CRASH | {"transactions": 1}
    ),
    SuiteScope(
        "an addition and two writes", _COARSEST | _reconfig("add", 2) | _NO_CRASH | {"transactions": 2}
    ),
    SuiteScope("vote by vote, a change of weight", _reconfig("weight", 2) | _NO_WRITE),
    SuiteScope("a rollover, three writes", _DETAILED | {"servers": 2, "counter": 2, "transactions": 3}),
    SuiteScope("joining during two writes", _DETAILED | _COLD | _NO_CRASH | {"window": 2}),
    SuiteScope("vote by vote, a demotion", _reconfig("role", 2) | _NO_WRITE),
    SuiteScope("a replacement", _COARSEST | _reconfig("replace", 2) | _NO_CRASH),
    SuiteScope("vote by vote, three of five", _COLD | _NO_CRASH | _NO_WRITE | {"servers": 5, "absent": 2}),
    SuiteScope("an observer that lags", _DETAILED | _OBSERVER | {"window": 1}, _LAG),
    SuiteScope("vote by vote, an observer", _OBSERVER | _NO_WRITE),
    SuiteScope("an observer", _COARSEST | {"observers": 1}),
    # In `fixed`, the leader resigns before a follower has to refuse its epoch. Every release relies on that refusal.
    SuiteScope(
        "a follower with a later epoch",
        _COARSE | _SAFETY | _COLD | _NO_WRITE | {"crashes": 2, "epochs": 3},
        variants=("epoch-strands-server",),
    ),
    SuiteScope("a demotion and a write", _COARSEST | _reconfig("role") | _NO_CRASH),
    SuiteScope("four servers", _COARSEST | _SAFETY | {"servers": 4, "epochs": 3}),
    SuiteScope("an absent server, unequal logs", _ABSENT | _NO_WRITE | {"start": "divergent"}),
    SuiteScope("a removal and a write", _COARSEST | _reconfig("remove") | _NO_CRASH),
    SuiteScope("a late ACK", _COARSEST | _COLD | _NO_CRASH | {"late_acks": 1, "transactions": 2}),
    SuiteScope("two writes, liveness", _COARSE | {"transactions": 2}, (EVENTUAL_GUARANTEE,)),
    SuiteScope(
        "a failed write, empty logs", _COARSE | _COLD | _NO_WRITE | {"write_failures": 1, "history": 0}
    ),
    SuiteScope("vote by vote, network faults", _NO_CRASH | _NO_WRITE | {"partitions": 1, "timeouts": 1}),
    SuiteScope("a lag beyond committedLog", _DETAILED | {"grain": "coarse", "window": 1}, _LAG),
    SuiteScope("a partition", _ABSTRACT | {"partitions": 1}),
    SuiteScope(
        "a removal and a partition",
        _COARSEST | _reconfig("remove") | _NO_CRASH | _NO_WRITE | {"partitions": 1},
    ),
    SuiteScope("a rollover, two crashes", _COARSEST | _SAFETY | {"counter": 1, "crashes": 2}),
    SuiteScope("three crashes, no write", _ABSTRACT | _NO_WRITE | {"crashes": 3, "epochs": 5}),
    SuiteScope("a removal and a crash", _COARSEST | _reconfig("remove") | _NO_WRITE),
    SuiteScope("an addition and a crash", _COARSEST | _reconfig("add", 2) | _COLD | {"history": 0}),
    SuiteScope("two writes, interleaved threads", _ABSTRACT | {"grain": "fine", "transactions": 2}),
    SuiteScope(
        "a failed write and a crash",
        _COARSEST | _SAFETY | _NO_WRITE | {"write_failures": 1, "start": "divergent", "epochs": 3},
    ),
    SuiteScope("a timeout, snapshots", _ABSTRACT | {"timeouts": 1, "storage": "fine"}),
    SuiteScope("three writes", _ABSTRACT | {"transactions": 3}, ("SecondKeptThirdDropped",)),
    SuiteScope("vote by vote, two writes", _SAFETY | {"transactions": 2}),
    SuiteScope("two crashes, liveness", {"crashes": 2}, base=zookeeper.model),
    SuiteScope("vote by vote, liveness", {}),
    SuiteScope(
        "a missed epoch, two crashes", _COARSEST | _SAFETY | _COLD | {"crashes": 2, "transactions": 2}
    ),
    SuiteScope("two writes, two crashes", _ABSTRACT | {"crashes": 2, "transactions": 2}),
    # After the others, whose counterexamples are known to be reachable.
    SuiteScope(
        "generated disks, a crash",
        {"commits": 2, "crashes": 1, "grain": "fine"},
        base=disks.model,
        liveness=False,
    ),
    SuiteScope("generated disks", {"commits": 4}, base=disks.model, liveness=False),
    SuiteScope(
        "generated disks, an election",
        {"commits": 1, "absent": 0, "grain": "fine", "discovery": "coarse"},
        base=disks.model,
        liveness=False,
    ),
    # Last, because a violated property shows what harm a bug does, and a forbidden step does not.
    SuiteScope("refinement of the proved protocol", {"election": "abstract"}, refines=True),
)
# The random walks of the suite and of `zabcheck simulate`. They draw every option except the release.
WALKS = SuiteScope("random walks", {}, (*_LAG, EVENTUAL_GUARANTEE), base=zookeeper.model)
# The count trades the chance of finding a fault against the suite's CPU time.
WALK_SEED, WALK_COUNT = 0, 600
# The first walks run after the early scopes, because they find more faults per second than the other scopes do.
EARLY_SCOPE_COUNT, EARLY_WALK_COUNT = len(_EARLY_SCOPES), 100


def list_scopes(release: str) -> list[SuiteScope]:
    """Return the scopes for a release. Generated disks may be unreachable, so they do not judge a real one."""
    return [scope for scope in SCOPES if release == FIXED or scope.base is not disks.model]


def describe_model_gaps(scope: Scope) -> str:
    """Describe what the model leaves out in any bounds, with the release and the variants of ``scope``."""
    stall = "; the stall reconfig-joiner-ahead" * scope.switches.exempts_joiner_ahead
    return f"the known deviations (docs/models/zookeeper.md#known-deviations){stall}"


def describe_gaps(
    scopes: Sequence[Mapping[str, Any]], drawn: Mapping[str, Sequence[Any]] | None = None
) -> str:
    """Describe what searches with these options, and walks with the ``drawn`` values, leave out or only sample."""
    drawn = drawn or {}
    unset = []
    for option in list_options(Scope):
        used = {scope[option.name] for scope in scopes}.union(drawn.get(option.name, ()))
        unused = [choice for choice in option.metadata["choices"] if choice not in used]
        if option.name not in NOT_VARIED and (unused or used == {option.default}):
            unset.append(f"{format_flag(option.name)} {' or '.join(unused)}".strip())
    live = find_limits([s for s in scopes if s.get("liveness", "on") == "on" and s["election"] != "abstract"])
    servers, crashes = (format_count(live[name], NOUNS[name]) for name in ("servers", "crashes"))
    # `--quorum` reads a file, which a scope of the suite cannot name.
    options = ", ".join([*unset, "weights and groups (--quorum)"])
    beyond = f"most combinations of options; liveness beyond {servers} or {crashes}"
    if not drawn:
        return f"{options}; {beyond}"
    voters = format_count(max([*drawn.get("servers", ()), *(scope["servers"] for scope in scopes)]), "voter")
    return f"{options}; more than {voters}; {ROLLING_GAP}; and except in the walks: {beyond}"


def find_limits(scopes: Sequence[Mapping[str, Any]]) -> dict[str, int]:
    """Return the largest value of each option in `NOUNS`. An absent server does not count."""
    running = [{**scope, "servers": scope["servers"] - scope["absent"]} for scope in scopes]
    return {name: max((scope[name] for scope in running), default=0) for name in NOUNS}
