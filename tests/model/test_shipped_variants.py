"""A check with no option but the variant catches every shipped bug and mutant; other variants are labelled."""

from __future__ import annotations

from dataclasses import dataclass, replace

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck import check
from zabcheck.checker import Model, Options, native_available, option, require
from zabcheck.cli.main import main
from zabcheck.model import EXAMPLES, MODEL_NAMES, PRESETS, shipped
from zabcheck.model.zookeeper.catalog.bugs import MUTANTS
from zabcheck.model.zookeeper.variants import SWITCH_USERS
from zabcheck.reports.commands.check_summary import describe_verdict

needs_core = pytest.mark.skipif(not native_available(), reason="the core was not built")

HARMLESS = [("zookeeper", "commit-in-any-order")]

# zookeeper/catalog/test_bugs.py and recipes/test_recipes.py run the same check for ZooKeeper's bugs and the recipes.
HARMFUL = [
    *((name, variant) for name in (*EXAMPLES, "zab") for variant in shipped(name).variants),
    *(("zookeeper", mutant.name) for mutant in MUTANTS if mutant.caught_by),
]

# Pairs of a `zab` variant and a property that fail only with explicit bounds.
NEED_OTHER_BOUNDS = {
    # The known counterexample uses two servers and more faults; PublishedAgreement needs three servers.
    ("sync-skips-committed", "InitialHistoryIntegrity"),
    # These goals are unreachable only with --timeouts 0.
    ("promise-unrecorded", "LeaderInBroadcast"),
    ("promise-unrecorded", "DeposedLeaderStays"),
    ("promise-unrecorded", "JoinsDuringBroadcast"),
}

# One `zab` variant for each property. zab/test_variants.py checks every pair, with explicit bounds.
ZAB_VARIANT_BY_PROPERTY = {
    name: variant.name
    for variant in shipped("zab").variants.values()
    for name in variant.caught_by
    if (variant.name, name) not in NEED_OTHER_BOUNDS
}
ZAB_PAIRS = [(variant, name) for name, variant in ZAB_VARIANT_BY_PROPERTY.items()]


def test_each_variant_is_either_caught_or_harmless_or_a_switch() -> None:
    harmless = []
    for name in MODEL_NAMES:
        for variant in shipped(name).variants.values():
            is_switch = shipped(name).base.name == "zookeeper" and variant.name in SWITCH_USERS
            kinds = [bool(variant.caught_by), bool(variant.harmless), is_switch]
            assert kinds.count(True) == 1, (name, variant.name)
            if variant.harmless:
                harmless.append((name, variant.name))
    assert harmless == [(name, variant) for name in ("zookeeper", *PRESETS) for _, variant in HARMLESS]


@pytest.mark.slow
@pytest.mark.long_except(
    "peterson-impolite",
    "two-phase-commit-hasty",
    "paxos-forgetful",
    "raft-gullible",
    "zab-half-is-a-quorum",
    "zab-epoch-reused",
    "zab-promise-forgotten",
    "zab-promise-unrecorded",
    "zab-epoch-falls",
    "zab-value-mangled",
    "zab-never-committed",
    "zab-messages-survive",
    "zab-restart-loses-accepted-epoch",
    "zab-restart-loses-current-epoch",
    "zab-restart-loses-log",
    "zookeeper-ZOOKEEPER-1783",
    "zookeeper-new-quorum-alone",
    "zookeeper-changes-overlap",
    "zookeeper-change-without-quorum",
    "zookeeper-zxid-without-epoch",
    "zookeeper-accepted-epoch-forgotten",
    "zookeeper-acknowledged-before-logged",
    "zookeeper-uptodate-before-quorum",
    "zookeeper-value-mangled",
)
@needs_core
@pytest.mark.parametrize(("name", "variant"), HARMFUL)
def test_variant_is_caught_without_options(name: str, variant: str) -> None:
    result = check(name, variant=variant)
    assert result.verdict == "violated"
    assert result.counterexample is not None


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(("name", "variant"), HARMLESS)
def test_harmless_variant_holds_and_gives_the_reason(name: str, variant: str, golden) -> None:
    result = check(name, variant=variant)
    assert result.verdict == "holds"
    reason = shipped(name).variants[variant].harmless
    (remark,) = (remark for remark in result.remarks if remark.endswith(reason))
    golden(remark.replace(reason, "<reason>"))


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(("name", "variant"), HARMLESS)
@pytest.mark.parametrize(
    "lowered", ["--crashes 0", pytest.param("", marks=pytest.mark.long)], ids=["no crash", "all faults"]
)
def test_harmless_variant_is_safe_within_the_bounds_that_it_states(name, variant, lowered):
    bounds = shipped(name).variants[variant].harmless.partition("was checked with ")[2]
    assert "--crashes 2 --timeouts 1" in bounds
    assert (
        main(["check", name, "--variant", variant, "--no-liveness", *bounds.split(), *lowered.split()]) == 0
    )


@pytest.mark.slow
@pytest.mark.long_except(
    "promise-unrecorded-Leadership1",
    "promise-unrecorded-Leadership2",
    "restart-loses-current-epoch-EpochsMonotone",
    "restart-loses-current-epoch-EpochFiles",
    "promise-unrecorded-LaterEpochDelivers",
    "promise-unrecorded-RedundantProposal",
    "promise-unrecorded-OldLeaderCommits",
    "promise-unrecorded-TwoEpochsEstablished",
    "restart-loses-log-CommittedLogKept",
    "value-mangled-Integrity",
    "value-mangled-PublishedIntegrity",
    "messages-survive-MessageLegal",
    "messages-survive-StateConsistent",
)
@needs_core
@pytest.mark.parametrize(("variant", "name"), ZAB_PAIRS)
def test_zab_variant_violates_the_selected_property_without_bounds(variant: str, name: str) -> None:
    result = check("zab", options=Options(properties=(name,)), variant=variant)
    assert result.verdict == "violated"
    assert result.properties[name].verdict in ("violated", "unreached")


@pytest.mark.slow
def test_passing_check_names_the_bounds_that_catch_the_variant(golden) -> None:
    result = check("zab", {"servers": 2, "timeouts": 0, "restarts": 0}, variant="restart-loses-log")
    assert ignore_vacuity(result) == "holds"
    golden("\n".join(result.remarks))


@pytest.mark.slow
def test_passing_check_names_the_properties_that_catch_the_variant(golden) -> None:
    result = check("two-phase-commit", options=Options(properties=("all_committed",)), variant="hasty")
    assert result.verdict == "holds"
    golden("\n".join(result.remarks))


@dataclass(frozen=True)
class CounterScope:
    limit: int = option(2, "the highest value")
    stuck: bool = False


@dataclass
class Counter:
    scope: CounterScope
    value: int = 0


def test_variant_that_only_a_goal_catches_fails_the_check(golden) -> None:
    model = Model("counter", "A counter.", CounterScope)

    @model.initial
    def create_counter(scope: CounterScope) -> Counter:
        return Counter(scope)

    @model.transition()
    def increment(s: Counter) -> None:
        require(s.value < s.scope.limit and not s.scope.stuck)
        s.value += 1

    @model.goal()
    def at_limit(s: Counter) -> bool:
        return s.value == s.scope.limit

    model.final(lambda s: True)

    @model.variant("stuck", "The counter never increments.", caught_by=("at_limit",))
    def disable_increment(scope: CounterScope) -> CounterScope:
        return replace(scope, stuck=True)

    assert check(model, engine="interpreted").verdict == "holds"
    result = check(model, variant="stuck", engine="interpreted")
    assert result.verdict == "violated"
    golden(describe_verdict(result))
