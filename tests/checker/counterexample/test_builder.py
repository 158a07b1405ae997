"""Counterexamples are replayed through the model's own functions, and invalid paths are rejected."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import ENGINES, TWO_PHASE_COMMIT, interpreted
from zabcheck.checker import Model, Options, because, check, choose, option, require
from zabcheck.checker.counterexample.builder import ReplayError, build_counterexample, render_named_values
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Problem
from zabcheck.checker.result import FieldChange

if TYPE_CHECKING:
    from zabcheck.checker.result import Trace

HASTY = TWO_PHASE_COMMIT.variants["hasty"].apply(TWO_PHASE_COMMIT.scope())


def run(model: Model[Any], scope: Any, engine: str, **options: Any) -> Any:
    return check(model, scope, Options(cache=False, **options), engine=engine)


def recover_path(problem: Problem, trace: Trace) -> list[PathStep]:
    """Return the path of a trace."""
    instances = {
        (i.name, str(render_named_values(i.named_arguments))): i for i in problem.selection.transitions
    }
    return [PathStep(instances[step.transition, str(step.arguments)], step.choices) for step in trace.steps]


# -- the content of traces --


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_counterexample_has_clause_evidence_and_steps(engine: str) -> None:
    trace = run(TWO_PHASE_COMMIT, HASTY, engine).counterexample
    assert trace.property == "consistent"
    committed, aborted = trace.arguments["a"], trace.arguments["b"]
    assert trace.clause == f"{committed} has committed, {aborted} has aborted"
    assert set(trace.evidence) == {
        (f"managers[{committed}].state", "COMMITTED"),
        (f"managers[{aborted}].state", "ABORTED"),
    }
    assert dict(trace.initial) == {
        "managers[rm1].state": "WORKING",
        "managers[rm2].state": "WORKING",
        "managers[rm3].state": "WORKING",
        "decision": "init",
        "prepared": "{}",
        "messages": "{}",
    }
    assert sorted(step.transition for step in trace.steps) == [
        "choose_to_abort",
        "decide_commit",
        "hear_commit",
        "hear_prepared",
        "prepare",
    ]
    commit = next(step for step in trace.steps if step.transition == "decide_commit")
    assert commit.arguments == {}
    assert commit.changes[0] == FieldChange("decision", "init", "commit")


@pytest.mark.parametrize("engine", ENGINES)
def test_witness_is_a_shortest_trace_to_the_goal(engine: str) -> None:
    result = run(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=2), engine, witness="all_committed")
    assert (result.verdict, result.counterexample) == ("holds", None)
    assert [step.transition for step in result.witness.steps].count("hear_commit") == 2
    assert len(result.witness.steps) + 1 == result.properties["all_committed"].depth == 8
    assert result.witness.property == "all_committed"


@pytest.mark.parametrize("engine", ENGINES)
def test_unreached_goal_has_no_witness(engine: str) -> None:
    result = run(protocols.lottery, protocols.Scope(2), engine, witness="reversed_order")
    assert result.witness is None


@pytest.mark.parametrize("engine", ENGINES)
def test_witness_in_an_initial_state_has_no_steps(engine: str) -> None:
    result = run(start, Scope(), engine, witness="anything")
    assert result.witness is not None
    assert result.witness.steps == ()
    assert result.properties["anything"].depth == 1


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_steps_record_their_choices(engine: str) -> None:
    trace = run(protocols.lottery, protocols.Scope(5), engine).counterexample
    assert trace.property == "fair"
    assert trace.clause == ""
    assert all(len(step.choices) in (2, 3) for step in trace.steps)


@pytest.mark.parametrize("engine", ENGINES)
def test_shallowest_violation_is_reported_regardless_of_declaration_order(engine: str) -> None:
    result = run(start, Scope(), engine)
    assert {name: p.depth for name, p in result.properties.items() if p.verdict == "violated"} == {
        "small": 3,
        "steady": 3,
        "guarded": 3,
    }
    assert result.counterexample.property == "small"
    again = run(start, Scope(), engine, properties=("steady",))
    assert again.counterexample.property == "steady"


@pytest.mark.parametrize("engine", ENGINES)
def test_step_property_violation_describes_the_last_step(engine: str) -> None:
    trace = run(start, Scope(), engine, properties=("steady",)).counterexample
    assert trace.clause == "from 3 to 6"
    assert trace.arguments == {"jump": "2"}
    assert trace.steps[-1].changes == (FieldChange("n", "3", "6"),)


@pytest.mark.parametrize("engine", ENGINES)
def test_false_guard_in_a_property_gives_an_empty_clause(engine: str) -> None:
    trace = run(start, Scope(), engine, properties=("guarded",)).counterexample
    assert (trace.property, trace.clause, trace.evidence) == ("guarded", "", (("n", "6"),))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_failed_assertion_reports_its_detail(engine: str) -> None:
    trace = run(start, Scope(), engine, properties=("landing",)).counterexample
    assert (trace.property, len(trace.steps), trace.clause) == ("landing", 3, "it lands on 7")


@dataclass(frozen=True)
class Scope:
    most: int = option(9, "where to stop")


@dataclass
class State:
    n: int = 0


start = Model("start", "counts up in steps of one or three", Scope)


landing = start.assertion("landing", "It does not land on 7.")


@start.initial
def initial(scope: Scope) -> State:
    return State()


@start.transition()
def go(s: State) -> None:
    require(s.n < 9)
    s.n += choose((1, 3))
    landing.check(s.n != 7, lambda: f"it lands on {s.n}")


@start.invariant()
def far(s: State) -> bool:
    return s.n < 9


@start.invariant()
def small(s: State) -> bool | because:
    return s.n < 4 or because(f"{s.n} is not small")


@start.step_property(over=lambda scope: (3, 2))
def steady(before: State, after: State, jump: int) -> bool | because:
    return before.n == 0 or after.n - before.n <= jump or because(f"from {before.n} to {after.n}")


@start.goal()
def anything(s: State) -> bool:
    return True


@start.invariant()
def guarded(s: State) -> bool:
    require(s.n < 4)
    return True


# -- invalid paths --

RESULT = interpreted(TWO_PHASE_COMMIT, HASTY, witness="all_committed")
PROBLEM = Problem(TWO_PHASE_COMMIT, HASTY, Options())
(ROOT,) = PROBLEM.evaluator.initial


def build_trace_for(path: list[PathStep], name: str = "consistent") -> Trace:
    return build_counterexample(PROBLEM.evaluator, TWO_PHASE_COMMIT.properties[name], ROOT, path)


def path_to_violation() -> list[PathStep]:
    assert RESULT.counterexample is not None
    return recover_path(PROBLEM, RESULT.counterexample)


def test_valid_path_reproduces_the_counterexample() -> None:
    assert build_trace_for(path_to_violation()) == RESULT.counterexample


@pytest.mark.parametrize("position", range(5))
def test_rejects_a_path_with_a_missing_step(position: int, golden) -> None:
    path = path_to_violation()
    del path[position]
    with pytest.raises(ReplayError) as raised:
        build_trace_for(path)
    golden(raised.value)


def test_rejects_a_reversed_path(golden) -> None:
    path = path_to_violation()[::-1]
    with pytest.raises(ReplayError) as raised:
        build_trace_for(path)
    golden(raised.value)


def test_rejects_a_path_with_an_extra_step(golden: Any) -> None:
    path = path_to_violation()
    with pytest.raises(ReplayError) as raised:
        build_trace_for([*path, path[0]])
    golden(str(raised.value).partition(") ")[2])  # the step itself depends on fingerprint order


@pytest.mark.parametrize("position", range(5))
def test_rejects_a_path_with_an_invalid_choice(golden: Any, position: int) -> None:
    path = path_to_violation()
    path[position] = replace(path[position], choices=(0,))
    with pytest.raises(ReplayError) as raised:
        build_trace_for(path)
    golden(str(raised.value).partition(") ")[2])  # the step itself depends on fingerprint order


def test_rejects_a_path_that_ends_without_the_verdict(golden: Any) -> None:
    with pytest.raises(ReplayError) as raised:
        build_trace_for([])
    golden(raised.value)
    with pytest.raises(ReplayError) as raised:
        build_trace_for(path_to_violation(), "all_committed")
    golden(raised.value)


def test_rejects_a_step_property_or_assertion_that_did_not_fail(golden: Any) -> None:
    for model, scope, name in (
        (protocols.gossip, protocols.Scope(), "nothing_is_forgotten"),
        (protocols.lottery, protocols.Scope(), "fair"),
    ):
        problem = Problem(model, scope, Options())
        with pytest.raises(ReplayError) as raised:
            build_counterexample(problem.evaluator, model.properties[name], problem.evaluator.initial[0], [])
        golden(raised.value)
