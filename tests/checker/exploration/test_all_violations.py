"""The search that goes on after a violation: each property that is violated has its own shortest run."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings

from tests.checker.agreement import agree, bounded, needs_core, verdicts
from tests.strategies import Program, build, programs
from tests.strategies import Scope as Nodes
from zabcheck.checker import Limits, Model, Options, Simulation, UsageError, option, require, simulate

ONCE = ((1, "fingerprint"), (2, "exact"))


@dataclass(frozen=True)
class Scope:
    most: int = option(9, "how far to count")


@dataclass
class State:
    scope: Scope
    a: int = 0
    b: int = 0


def counters() -> Model[Scope]:
    model = Model("counters", "counts in two places", Scope)
    model.initial(State)
    checked = model.assertion("Checked", "a is never 4")

    @model.transition()
    def left(s: State) -> None:
        require(s.a < s.scope.most)
        s.a += 1
        checked.check(s.a != 4)

    @model.transition()
    def right(s: State) -> None:
        require(s.b < s.scope.most)
        s.b += 1

    model.invariant(name="Late")(lambda s: (s.a, s.b) != (5, 5))
    model.invariant(name="Early")(lambda s: (s.a, s.b) != (0, 3))
    model.invariant(name="Kept")(lambda s: s.a <= s.scope.most)
    model.step_property(name="Step")(lambda before, after: before.a == after.a or after.a != 7)
    model.final(lambda s: s.a != s.scope.most)
    model.eventually(name="Never")(lambda s: s.a == s.b == s.scope.most + 1)
    return model


@needs_core
def test_each_violation_has_its_shortest_run() -> None:
    found = agree(counters(), Scope(), configurations=ONCE, all_violations=True)
    assert found.counterexample is not None
    runs = (found.counterexample, *found.other_violations)
    assert [(run.property, len(run.steps)) for run in runs] == [
        ("Early", 3),
        ("Checked", 4),
        ("Step", 7),
        ("Late", 10),
        ("Deadlock", 18),
        ("Never", 18),
    ]
    assert verdicts(found)["Kept"] == "holds"
    twice = 2 * 9  # a is 4 or 7 since the last step, which failed, or since an earlier one
    assert found.distinct_states == 10 * 10 + twice


@needs_core
def test_a_limit_leaves_the_rest_undecided() -> None:
    limits = Limits(depth=6)
    found = agree(counters(), Scope(), configurations=ONCE, all_violations=True, limits=limits)
    assert [run.property for run in found.other_violations] == ["Checked"]
    assert {(name, p.verdict, p.note) for name, p in found.properties.items() if p.verdict != "violated"} == {
        (name, "incomplete", "the depth limit of 6 was reached")
        for name in ("Late", "Kept", "Step", "Deadlock", "Never")
    }


@pytest.mark.slow
@needs_core
@settings(max_examples=25, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
@given(programs())
def test_random_protocols(program: Program) -> None:
    model: Model[Any] = build(program)
    scope = Nodes(program.nodes)
    agree(model, scope, configurations=ONCE, limits=bounded(model, scope, 200), all_violations=True)


def test_random_walks_end_at_the_first() -> None:
    with pytest.raises(UsageError, match="random walks end at the first violation"):
        simulate(counters(), Scope(), Simulation(), Options(all_violations=True))
