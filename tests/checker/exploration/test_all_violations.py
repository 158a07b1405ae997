"""With ``all_violations``, the search continues after a violation and finds a shortest trace to each."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import pytest

from tests import strategies
from tests.checker.agreement import agree, bounded, needs_core, verdicts
from tests.checker.sampling import run_examples
from tests.strategies import Program, build, programs
from tests.strategies import Scope as Nodes
from zabcheck.checker import Limits, Model, Options, Simulation, UsageError, option, require, simulate
from zabcheck.checker.diagnostics import StopCause, StopReason

CONFIGURATIONS = ((1, "fingerprint"), (2, "exact"))


@dataclass(frozen=True)
class Scope:
    most: int = option(9, "how far to count")


@dataclass
class State:
    scope: Scope
    a: int = 0
    b: int = 0


def make_counters() -> Model[Scope]:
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


@pytest.mark.slow
@needs_core
def test_each_violation_has_its_shortest_trace() -> None:
    result = agree(make_counters(), Scope(), configurations=CONFIGURATIONS, all_violations=True)
    assert result.counterexample is not None
    traces = (result.counterexample, *result.other_violations)
    assert [(trace.property, len(trace.steps)) for trace in traces] == [
        ("Early", 3),
        ("Checked", 4),
        ("Step", 7),
        ("Late", 10),
        ("Deadlock", 18),
        ("Never", 18),
    ]
    assert verdicts(result)["Kept"] == "holds"
    twice = 2 * 9  # states with a = 4 or 7 exist both with and without a failure in the last step
    assert result.distinct_states == 10 * 10 + twice


@needs_core
def test_a_limit_leaves_the_rest_undecided() -> None:
    limits = Limits(depth=6)
    result = agree(
        make_counters(), Scope(), configurations=CONFIGURATIONS, all_violations=True, limits=limits
    )
    assert [trace.property for trace in result.other_violations] == ["Checked"]
    assert {
        (name, p.verdict, p.note) for name, p in result.properties.items() if p.verdict != "violated"
    } == {
        (name, "incomplete", str(StopReason(StopCause.DEPTH_LIMIT, 6)))
        for name in ("Late", "Kept", "Step", "Deadlock", "Never")
    }


@pytest.mark.slow
@needs_core
def test_engines_agree_on_random_models() -> None:
    def compare(program: Program) -> bool:
        # Few programs violate two of their own properties, so also forbid each goal.
        invariants = [replace(claim, kind="never") for claim in program.claims if claim.kind == "once"]
        program = replace(program, claims=(*program.claims, *invariants))
        model, scope = build(program), Nodes(program.nodes)
        limits = bounded(model, scope, 60)
        result = agree(model, scope, configurations=CONFIGURATIONS, limits=limits, all_violations=True)
        return bool(result.other_violations)

    run_examples(compare, programs(), 25)
    # Only about one program in fifteen has several violations, so a sample may have none.
    assert compare(strategies.program(claims=61, rules=3044, seed=11163397))
    assert compare(strategies.program(claims=83, rules=2134, seed=13195451))


def test_simulation_rejects_all_violations(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        simulate(make_counters(), Scope(), Simulation(), Options(all_violations=True))
    golden(raised.value)
