"""All goals are reached and all transitions fire, also with observers and hierarchical quorums."""

from __future__ import annotations

from typing import Any

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck.checker import Limits, Options, UsageError, check
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.model.quorums import Group, Hierarchical
from zabcheck.model.zookeeper import Scope, model

GOALS = {p.name for p in model.properties.values() if p.kind is PropertyKind.GOAL}

SCOPES: list[dict[str, Any]] = [
    {},
    {"grain": "coarse", "discovery": "coarse"},
    {"crashes": 0, "partitions": 1, "grain": "coarse"},
    {"crashes": 0, "timeouts": 1, "grain": "coarse"},
    {"crashes": 0, "write_failures": 1, "grain": "coarse"},
    {"crashes": 0, "late_acks": 1, "grain": "coarse"},
    {"crashes": 0, "snapshots": 1, "transactions": 2, "storage": "fine", "grain": "coarse"},
    {"servers": 2, "election": "fine", "phases": "election", "resets": 1},
    {"crashes": 0, "observers": 1, "grain": "coarse"},
    {"servers": 2, "transactions": 0, "reconfigurations": 1, "change": "role"},
    {"servers": 2, "transactions": 0, "reconfigurations": 1, "change": "role", "change_by": "restart"},
]


def check_fixed(bounds: dict[str, Any], properties: tuple[str, ...] = ()) -> Any:
    fixed: dict[str, Any] = {"release": "fixed"}
    return check(model, Scope(**(fixed | bounds)), Options(properties=properties, workers=2))


@pytest.mark.slow
def test_the_default_scope_reaches_every_goal_that_it_can() -> None:
    result = check_fixed({})
    applicable = {name for name in GOALS if model.properties[name].is_applicable(Scope())}
    assert {n for n in applicable if result.properties[n].verdict == "reached"} == applicable
    assert GOALS - applicable == {"JoinerAhead", "ObserverServes", "Reconfigured"}


@pytest.mark.slow
def test_observers_serve() -> None:
    assert (
        check_fixed({"crashes": 0, "observers": 1, "grain": "coarse"}).properties["ObserverServes"].verdict
        == "reached"
    )


@pytest.mark.slow
def test_every_transition_fires() -> None:
    fired: set[str] = set()
    options = Options(properties=("P1s",), limits=Limits(states=20_000))  # enough to fire each transition
    for bounds in SCOPES:
        result = check(model, Scope(release="fixed", **bounds), options)
        fired |= {name for name, coverage in result.transitions.items() if coverage.fired}
    assert set(model.transitions) - fired == {"orphaned_log_thread_write", "resume_former_handler"}
    result = check(model, {"release": "fixed"}, options, variant="stale-handler-lowers-epoch")
    assert result.transitions["resume_former_handler"].fired
    result = check(
        model,
        {"release": "fixed", "transactions": 1},
        options,
        variant="ZOOKEEPER-4712",
    )
    assert result.transitions["orphaned_log_thread_write"].fired


@pytest.mark.slow
@pytest.mark.parametrize(
    "system",
    [
        Hierarchical(
            voters=frozenset({1, 2, 3}), groups=(Group(1, frozenset({1, 2, 3})),), weights=frozenset({(1, 3)})
        ),
        Hierarchical(
            voters=frozenset({1, 2, 3}),
            groups=(Group(1, frozenset({1})), Group(2, frozenset({2})), Group(3, frozenset({3}))),
        ),
    ],
    ids=["one server outweighs the others", "each server a group"],
)
def test_properties_hold_with_hierarchical_quorums(system: Hierarchical) -> None:
    result = check_fixed({"quorum_system": system, "grain": "coarse"})
    assert result.verdict == "holds"
    assert result.properties["LeaderInBroadcast"].verdict == "reached"


@pytest.mark.slow
def test_counter_rollover_starts_a_new_epoch() -> None:
    result = check_fixed({"crashes": 0, "transactions": 2, "counter": 1, "grain": "coarse"})
    assert result.verdict == "holds"
    assert result.properties["TwoEpochsEstablished"].verdict == "reached"


@pytest.mark.slow
def test_fine_elections_are_safe() -> None:
    result = check_fixed(
        {"crashes": 0, "transactions": 1, "election": "fine", "rounds": 1, "grain": "coarse"}
    )
    # One round leaves none for a server whose first election fails.
    open_names = {
        name for name, outcome in result.properties.items() if outcome.verdict in ("incomplete", "violated")
    }
    assert (result.verdict, open_names) == ("incomplete", {"CatchUp", "ElectionTerminates"})
    assert result.properties["CommittedEverywhere"].verdict == "reached"


def test_too_many_absent_servers_is_a_usage_error(golden) -> None:
    with pytest.raises(UsageError) as error:
        check_fixed({"absent": 2})
    golden(error.value)


@pytest.mark.slow
def test_an_election_ends_without_the_servers_that_are_down() -> None:
    """Undelivered votes to stopped servers must not keep a server from resending to the others."""
    bounds = {"servers": 5, "absent": 2, "crashes": 0, "election": "fine", "phases": "election", "rounds": 2}
    result = check_fixed(bounds)
    assert ignore_vacuity(result) == "holds"
    assert result.properties["LeaderElected"].verdict == "reached"
