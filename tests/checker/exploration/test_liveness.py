"""Liveness on known cases, across engines and against an oracle. The sanitizer builds run this file too."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import assume

from tests.checker import liveness_protocols, protocols
from tests.checker.agreement import (
    ENGINES,
    TWO_PHASE_COMMIT,
    agree,
    bounded,
    facts,
    get_stop_reason,
    interpreted,
    native,
    needs_core,
    verdicts,
)
from tests.checker.liveness_oracle import LivenessOracle
from tests.checker.protocols import Scope
from tests.checker.sampling import run_examples
from tests.model.two_phase_commit import managers
from tests.strategies import Program, build, liveness_programs
from tests.strategies import Scope as Nodes
from zabcheck.checker import Limits, Model, Options, UsageError, check, require
from zabcheck.checker.counterexample.builder import LivenessViolation, replay_path
from zabcheck.checker.counterexample.lasso import explain_invalid_lasso
from zabcheck.checker.diagnostics import INTERRUPTED, StopCause
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Problem, StopSearch, read_current_memory
from zabcheck.checker.native_engine.memory_budget import RESERVE_BYTES
from zabcheck.model import shipped

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, Progress, Trace

KNOWN: list[tuple[Model[Any], int, str | None, dict[str, int]]] = [
    # model, size, variant: the level of each violation
    (liveness_protocols.lock, 2, None, {"visited": 1}),
    (liveness_protocols.lock, 3, None, {"visited": 1}),
    (liveness_protocols.lock, 2, "unordered", {"visited": 1, "served": 2}),
    (liveness_protocols.lock, 1, "unordered", {"visited": 1}),
    (liveness_protocols.peterson, 2, None, {}),
    (liveness_protocols.ring, 3, None, {}),
    (liveness_protocols.ring, 3, "lost", {"can_come": 2, "comes_round": 2}),
    (liveness_protocols.wire, 3, None, {}),
    (liveness_protocols.wire, 3, "bad", {"all_arrived": 1}),
    (liveness_protocols.commitment, 3, None, {}),
    (liveness_protocols.commitment, 3, "blocking", {"can_finish": 2, "finishes": 2}),
]
NAMES = [f"{model.name} {size} {variant or ''}".strip() for model, size, variant, _ in KNOWN]


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(("model", "size", "variant", "violated"), KNOWN, ids=NAMES)
def test_known_cases_have_the_expected_verdicts(
    model: Model[Any], size: int, variant: str | None, violated: dict[str, int]
) -> None:
    result = agree(model, Scope(size), variant=variant)
    assert result.verdict == ("violated" if violated else "holds")
    assert {name: p.depth for name, p in result.properties.items() if p.verdict == "violated"} == violated
    assert {p.verdict for name, p in result.properties.items() if name not in violated} <= {"holds"}


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(("model", "size", "variant", "violated"), KNOWN, ids=NAMES)
def test_each_counterexample_is_a_valid_lasso(
    model: Model[Any], size: int, variant: str | None, violated: dict[str, int]
) -> None:
    for name, depth in violated.items():
        result = agree(model, Scope(size), variant=variant, properties=(name,))
        trace = get_counterexample(result)
        assert (trace.property, trace.since) == (name, depth - 1)
        assert_valid_lasso(model, Scope(size, bug=variant is not None), trace)


def get_counterexample(result: CheckResult) -> Trace:
    assert result.counterexample is not None
    return result.counterexample


def assert_valid_lasso(model: Model[Any], scope: Any, trace: Trace) -> None:
    """Replay a liveness counterexample and check its fairness, using only the successor relation."""
    problem = Problem(model, scope, Options())
    evaluator, transitions = problem.evaluator, problem.selection.transitions

    def list_successors(state: Any, i: Any) -> list[Any]:
        return [after for _, after in evaluator.successors(state, i) if after != state]

    def text(state: Any) -> list[str]:
        return [render(value) for value in state[:-1]]

    root = next(s for s in evaluator.initial if text(s) == [value for _, value in trace.initial])
    states, taken = [root], []
    for step in trace.steps:
        instance = next(
            i
            for i in transitions
            if i.name == step.transition and [render(a) for a in i.arguments] == list(step.arguments.values())
        )
        taken.append(instance)
        states.append(dict(evaluator.successors(states[-1], instance))[step.choices])
    liveness = next(
        d
        for d in problem.selection.liveness_instances
        if d.prop.name == trace.property
        and [render(a) for a in d.instance.arguments] == list(trace.arguments.values())
    )
    assert trace.since is not None
    goal = problem.selection.predicates[liveness.goal]
    assert not any(evaluator.evaluate(state, *goal) for state in states[trace.since :])
    if liveness.when is not None:
        assert evaluator.evaluate(states[trace.since], *problem.selection.predicates[liveness.when])
    if trace.cycle_from is None:
        assert trace.since == len(trace.steps)
        return
    cycle = states[trace.cycle_from :]
    assert cycle[0] == cycle[-1]
    assert not any(model.transitions[i.name].fault for i in taken[trace.since :])
    for instance in transitions:
        declared = model.transitions[instance.name]
        if declared.fair and not declared.fault and instance not in taken[trace.cycle_from :]:
            is_starved = any if declared.fair == "strongly" else all
            assert not is_starved(list_successors(state, instance) for state in cycle), instance


# -- stopping, stuttering, fairness --


@dataclass
class Number:
    n: int = 0
    m: int = 0


def make_counter(*, fair: bool = True, fault: bool = False) -> Model[Any]:
    """Return a counter that goes to 3, and then to 4 by a step that may be unfair or a fault. It also has a no-op."""
    model: Model[Any] = Model("small", "counts", Scope)

    @model.initial
    def zero(scope: Any) -> Number:
        return Number()

    @model.transition()
    def count(s: Number) -> None:
        require(s.n < 3)
        s.n += 1

    @model.transition(fair=fair, fault=fault)
    def last(s: Number) -> None:
        require(s.n == 3)
        s.n = 4

    @model.transition()
    def nothing(s: Number) -> None:
        s.m = 0

    @model.eventually()
    def three(s: Number) -> bool:
        return s.n in {3, 4}

    @model.eventually()
    def four(s: Number) -> bool:
        return s.n == 4

    @model.recoverable()
    def can_four(s: Number) -> bool:
        return s.n == 4

    @model.recoverable(when=lambda s: s.n > 3)
    def still_four(s: Number) -> bool:
        return s.n == 4

    return model


HOLDS = {"three": "holds", "four": "holds", "can_four": "holds", "still_four": "holds"}


@needs_core
def test_stuttering_step_does_not_form_a_cycle() -> None:
    assert verdicts(agree(make_counter(), Scope())) == HOLDS


@needs_core
def test_a_run_may_stop_where_only_unfair_steps_are_left() -> None:
    result = agree(make_counter(fair=False), Scope())
    assert verdicts(result) == {**HOLDS, "four": "violated"}
    trace = get_counterexample(result)
    assert (trace.since, trace.cycle_from, len(trace.steps)) == (0, 3, 3)


@needs_core
def test_liveness_cannot_rely_on_a_fault() -> None:
    result = agree(make_counter(fault=True), Scope())
    assert verdicts(result) == {**HOLDS, "four": "violated", "can_four": "violated"}
    assert result.properties["can_four"].depth == 1


def test_a_cycle_must_be_fair_to_each_instance_not_just_to_each_transition() -> None:
    """A cycle that serves only one process takes every transition, but not every instance."""
    result = interpreted(liveness_protocols.lock, Scope(2), variant="unordered", properties=("served",))
    trace = get_counterexample(result)
    cycle = trace.steps[trace.cycle_from :]
    assert {step.arguments["i"] for step in cycle} == {"1"} or {step.arguments["i"] for step in cycle} == {
        "0"
    }


@needs_core
def test_prefers_a_stopping_run_to_a_cycle() -> None:
    """The lift may stay upstairs forever; downstairs, the waiting passenger gets in."""
    model: Model[Any] = Model("lift", "goes up and down as it likes", Scope)
    model.initial(lambda scope: Number())

    @model.transition(fair=False)
    def move(s: Number) -> None:
        require(not s.m)
        s.n = 1 - s.n

    @model.transition()
    def get_in(s: Number) -> None:
        require(s.n == 0)
        s.m = 1

    @model.eventually()
    def inside(s: Number) -> bool:
        return s.m == 1

    trace = get_counterexample(agree(model, Scope()))
    assert [step.transition for step in trace.steps] == ["move"]
    assert (trace.since, trace.cycle_from) == (0, 1)


# -- validation of lassos --


@pytest.fixture
def starved() -> tuple[Problem, list[Any], list[PathStep], LivenessViolation]:
    """Return a lasso in which process 0 waits while process 1 enters and leaves forever."""
    problem = Problem(liveness_protocols.lock, Scope(2, bug=True), Options(properties=("served",)))
    find = {str(i): i for i in problem.selection.transitions}
    path = [PathStep(find[name]) for name in ("come(0)", "come(1)", "go_in(1)", "leave(1)")]
    states = replay_path(problem.evaluator, problem.evaluator.initial[0], path)
    return problem, states, path, LivenessViolation(problem.selection.liveness_instances[0], 1, 1)


def test_invalid_lassos_are_explained(
    golden: Any,
    starved: tuple[Problem, list[Any], list[PathStep], LivenessViolation],
) -> None:
    problem, states, path, right = starved

    def explain(wrong: LivenessViolation, steps: int = 4) -> str:
        return explain_invalid_lasso(problem.evaluator, wrong, states[: steps + 1], path[:steps])

    other = problem.selection.liveness_instances[1]
    assert explain(right) == ""
    golden(explain(replace(right, since=0)))
    golden(explain(replace(right, cycle_from=2)))
    golden(explain(replace(right, cycle_from=1), steps=1))
    golden(explain(replace(right, liveness=other, since=2)))


def test_lasso_with_a_fault_is_invalid(golden: Any) -> None:
    problem = Problem(liveness_protocols.wire, Scope(1), Options(properties=("all_arrived",)))
    find = {str(i): i for i in problem.selection.transitions}
    path = [PathStep(find[name]) for name in ("send()", "drop()", "send()", "drop()")]
    states = replay_path(problem.evaluator, problem.evaluator.initial[0], path)
    violation = LivenessViolation(problem.selection.liveness_instances[0], 0, 0)
    golden(explain_invalid_lasso(problem.evaluator, violation, states, path))


# -- undecided liveness --


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("limits", [Limits(depth=3), Limits(states=5)])
def test_partial_search_leaves_liveness_undecided(engine: str, limits: Limits) -> None:
    result = check(liveness_protocols.ring, Scope(300), Options(limits=limits, cache=False), engine=engine)
    assert result.verdict == "incomplete"
    assert set(verdicts(result).values()) == {"incomplete"}


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("megabytes", [pytest.param(28, marks=pytest.mark.long), 60])
def test_liveness_is_undecided_if_the_graph_exceeds_the_memory_limit(megabytes: int) -> None:
    """The search fits in each limit, and the graph's edges do not."""
    program = f"from {__name__} import turn_within; turn_within({megabytes})"
    python_path = ":".join([str(Path(__file__).parents[3]), *sys.path])
    process = subprocess.run(  # a fresh process, so that memory freed by other tests is not reused
        [sys.executable, "-c", program],
        stdout=subprocess.PIPE,
        check=True,
        env=os.environ | {"PYTHONPATH": python_path},
    )
    verdict, states, cause, has_limit, property_verdicts = json.loads(process.stdout)
    assert (verdict, states) == ("incomplete", 10**6)
    assert (cause, has_limit) == ("GRAPH_TOO_LARGE", True)
    assert property_verdicts == {"few_digits": "holds", "again": "incomplete"}


def turn_within(megabytes: int) -> None:
    """Check the odometer with this much spare memory, and print the result as JSON."""
    limits = Limits(memory=read_current_memory() + RESERVE_BYTES + (megabytes << 20))
    model = make_odometer()
    for copy in range(4):  # more edges between the same states
        model.transition(over=protocols.people, name=f"turn_{copy}")(protocols.turn)
    result = native(model, protocols.Scope(6), limits=limits)
    reason = get_stop_reason(result)
    stop = [reason.cause.name, reason.limit == limits.memory]
    print(json.dumps([result.verdict, result.distinct_states, *stop, verdicts(result)]))  # noqa: T201


def make_odometer() -> Model[Any]:
    """Return an odometer that cannot wrap around, with a recovery property that it violates."""
    model: Model[Any] = Model("turning", "wheels", protocols.Scope)
    model.initial(protocols.zeros)
    model.transition(over=protocols.people, name="turn")(protocols.turn)

    @model.invariant(over=protocols.people)
    def few_digits(s: protocols.Odometer, i: int) -> bool:
        return s.wheels[i].digit < protocols.DIGITS

    @model.recoverable()
    def again(s: protocols.Odometer) -> bool:
        """All wheels show 0 again."""
        return all(wheel.digit == 0 for wheel in s.wheels.values())

    return model


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_interrupt_while_building_the_graph_leaves_liveness_undecided(engine: str) -> None:
    def listen(progress: Progress) -> None:
        if progress.phase == "building the liveness graph":
            raise StopSearch

    model, size = (make_odometer(), 5) if engine == "native" else (liveness_protocols.ring, 20)
    options = Options(on_progress=listen, cache=False)
    result = check(model, protocols.Scope(size), options, engine=engine)
    assert (result.verdict, get_stop_reason(result)) == ("incomplete", INTERRUPTED)
    assert {p.verdict for p in result.properties.values() if p.note == str(INTERRUPTED)} == {"incomplete"}
    assert "few_digits" not in result.properties or result.properties["few_digits"].verdict == "holds"


@pytest.mark.slow
@needs_core
def test_progress_gives_the_built_share_of_the_graph(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("zabcheck.checker.native_engine.liveness_graph.POLL_INTERVAL", 0.0)
    monkeypatch.setattr(Problem, "poll", Problem.poll_now)
    phases = []
    options = Options(on_progress=lambda progress: phases.append(progress.phase), cache=False, workers=1)
    check(make_odometer(), protocols.Scope(5), options, engine="native")
    shares = [int(share) for share in re.findall(r"building the liveness graph \((\d+)%\)", " ".join(phases))]
    assert shares == sorted(shares)
    assert 0 <= shares[0] < 50 < shares[-1] <= 100


@pytest.mark.parametrize("engine", ENGINES)
def test_liveness_can_be_skipped(golden: Any, engine: str) -> None:
    options = Options(liveness=False, cache=False)
    result = check(liveness_protocols.ring, Scope(bug=True), options, engine=engine)
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.NOTHING_CHECKED)
    golden({(p.verdict, p.note) for p in result.properties.values()})
    with pytest.raises(UsageError) as raised:
        check(liveness_protocols.ring, Scope(), replace(options, properties=("can_come",)), engine=engine)
    golden(raised.value)


@pytest.mark.slow
@needs_core
def test_safety_violation_preempts_liveness() -> None:
    result = agree(liveness_protocols.peterson, Scope(bug=True))
    assert verdicts(result) == {"exclusive": "violated", "comes_in": "incomplete"}


# -- symmetry --


def make_symmetric_model() -> Model[Any]:
    """Return two-phase commit with each kind of liveness property."""
    model: Model[Any] = Model("demanding", "two-phase commit", TWO_PHASE_COMMIT.scope)
    model.identities(managers)
    model.initial(lambda scope: next(TWO_PHASE_COMMIT.initial_states(scope)))
    for t in TWO_PHASE_COMMIT.transitions.values():
        model.transition(name=t.name, over=t.over)(t.function)

    def decided(s: Any) -> bool:
        return all(manager.state.name in ("COMMITTED", "ABORTED") for manager in s.managers.values())

    def committed(s: Any) -> bool:
        return all(manager.state.name == "COMMITTED" for manager in s.managers.values())

    model.recoverable(name="decided")(decided)
    model.recoverable(name="committed")(committed)
    model.recoverable(name="mine", over=managers)(lambda s, rm: decided(s))
    model.eventually(name="sometime")(decided)
    return model


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.parametrize("rms", [2, 4, 5])
def test_recovery_is_decided_with_symmetry(golden: Any, rms: int, workers: int) -> None:
    model, scope = make_symmetric_model(), TWO_PHASE_COMMIT.scope(rms=rms)
    full = native(model, scope)
    assert verdicts(full) == {
        "decided": "holds",
        "committed": "violated",
        "mine": "holds",
        "sometime": "holds",
    }
    reduced = native(model, scope, symmetry=True, workers=workers)
    assert reduced.properties["decided"] == full.properties["decided"]
    assert reduced.properties["committed"] == full.properties["committed"]
    assert len(get_counterexample(reduced).steps) == len(get_counterexample(full).steps)
    assert reduced.properties["mine"].verdict == reduced.properties["sometime"].verdict == "incomplete"
    with pytest.raises(UsageError) as raised:
        native(model, scope, symmetry=True, properties=("sometime",))
    golden(raised.value)


# -- cache and checkpoints --


@pytest.mark.slow
@needs_core
def test_cached_tables_and_checkpoints_give_the_same_liveness_result(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    runs = [check(shipped("peterson"), None, Options(), engine="native") for _ in range(2)]
    assert facts(runs[0]) == facts(runs[1])
    assert runs[0].evaluations > 0
    assert runs[1].evaluations == 0
    path, scope = tmp_path / "checkpoint", Scope(3, bug=True)
    whole = native(liveness_protocols.lock, scope)
    for limits in (Limits(depth=4), Limits(states=whole.distinct_states // 2)):
        native(liveness_protocols.lock, scope, checkpoint=path, limits=limits)
        assert facts(native(liveness_protocols.lock, scope, resume=path)) == facts(whole)


# -- random models --

NO_LEVEL = 10**9


@pytest.mark.slow
@pytest.mark.long_cases("large")
@needs_core
@pytest.mark.parametrize(("examples", "states"), [(20, 60), (40, 1_000)], ids=["small", "large"])
def test_engines_agree_on_random_models(examples: int, states: int) -> None:
    def compare(program: Program) -> bool:
        model, scope = build(program), Nodes(program.nodes)
        limits = bounded(model, scope, states)
        result = agree(model, scope, configurations=((1, "fingerprint"), (2, "exact")), limits=limits)
        has_lasso = result.counterexample is not None and result.counterexample.since is not None
        if has_lasso:
            assert_valid_lasso(model, scope, result.counterexample)
        return has_lasso

    assert any(run_examples(compare, liveness_programs(), examples))


@pytest.mark.slow
@pytest.mark.long_cases("large")
@needs_core
@pytest.mark.parametrize(("examples", "states"), [(20, 100), (40, 300)], ids=["small", "large"])
def test_symmetry_preserves_recovery_on_random_models(examples: int, states: int) -> None:
    def compare(program: Program) -> set[str]:
        assume(program.nodes > 1)
        model, scope = build(program), Nodes(program.nodes)
        # The program's own claims have a domain, so symmetry leaves them undecided.
        model.recoverable(name="reset")(lambda s: s.a == s.b == 0)
        model.recoverable(name="level")(lambda s: len({node.x for node in s.nodes.values()}) == 1)
        limits = bounded(model, scope, states)
        full = native(model, scope, limits=limits)
        reduced = native(model, scope, limits=limits, symmetry=True, workers=2)
        decided = {name: p for name, p in reduced.properties.items() if p.verdict != "incomplete"}
        assert decided == {name: full.properties[name] for name in decided}
        return {decided[name].verdict for name in ("reset", "level") if name in decided}

    assert set().union(*run_examples(compare, liveness_programs(), examples)) == {"holds", "violated"}


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(("examples", "states"), [(50, 40), (80, 100)], ids=["small", "large"])
def test_interpreter_matches_the_oracle_on_random_models(examples: int, states: int) -> None:
    def compare(program: Program) -> set[bool]:
        model, scope = build(program), Nodes(program.nodes)
        result = interpreted(model, scope, limits=Limits(states=states))
        if result.reason or result.properties["Checked"].verdict != "holds":
            return set()
        oracle = LivenessOracle(model, scope)
        assume(len(oracle.strong) < 7)
        expected = dict.fromkeys(
            (p.name for p in model.properties.values() if p.kind in LIVENESS_KINDS), NO_LEVEL
        )
        for liveness in oracle.selection.liveness_instances:
            expected[liveness.prop.name] = min(
                expected[liveness.prop.name], oracle.depth(liveness) or NO_LEVEL
            )
        assert {name: result.properties[name].depth or NO_LEVEL for name in expected} == expected
        return {depth == NO_LEVEL for depth in expected.values()}

    assert set().union(*run_examples(compare, liveness_programs(), examples)) == {True, False}
