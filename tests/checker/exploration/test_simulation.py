"""Random simulation is reproducible, identical in both engines, and never a proof."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import (
    ENGINES,
    TWO_PHASE_COMMIT,
    facts,
    fired,
    first_goal,
    get_stop_reason,
    needs_core,
)
from tests.checker.sampling import run_examples
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import Limits, Model, Options, Simulation, UsageError, simulate
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.values import render
from zabcheck.checker.exploration.problem import Problem, StopSearch

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult
    from zabcheck.checker.result import Progress, Trace

SCOPE = TWO_PHASE_COMMIT.scope(rms=4)


def run_walks(
    model: Model[Any],
    scope: Any,
    simulation: Simulation,
    engine: str,
    variant: str | None = None,
    **options: Any,
) -> CheckResult:
    return simulate(model, scope, simulation, Options(cache=False, **options), engine=engine, variant=variant)


@pytest.mark.parametrize("engine", ENGINES)
def test_the_same_seed_gives_the_same_walks(engine: str) -> None:
    once, again = (run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(5, 50, 30), engine) for _ in range(2))
    assert facts(once) == facts(again)


@pytest.mark.parametrize("engine", ENGINES)
def test_another_seed_gives_other_walks(engine: str) -> None:
    results = [run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(seed, 50, 30), engine) for seed in range(4)]
    assert len({str(fired(result)) for result in results}) == 4


@pytest.mark.parametrize("engine", ENGINES)
def test_seed_0_is_the_same_on_every_machine(engine: str) -> None:
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 100, 20), engine)
    assert fired(result) == PINNED
    assert result.generated_states == sum(PINNED.values())


PINNED = {
    "prepare": 170,
    "choose_to_abort": 169,
    "hear_prepared": 124,
    "decide_commit": 0,
    "decide_abort": 100,
    "hear_commit": 0,
    "hear_abort": 1_337,
}


@pytest.mark.parametrize("engine", ENGINES)
def test_walk_does_not_depend_on_the_number_of_walks(engine: str) -> None:
    some, more = (run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(1, walks, 20), engine) for walks in (30, 31))
    difference = {name: fired(more)[name] - count for name, count in fired(some).items()}
    assert min(difference.values()) >= 0
    assert sum(difference.values()) == 19


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("seed", [0, 1, 2**32, 2**64 - 1])
@pytest.mark.parametrize(
    ("model", "variant"),
    [
        (protocols.philosophers, None),
        (protocols.philosophers, "crowded"),
        (protocols.alternating_bit, None),
        (protocols.alternating_bit, "credulous"),
        (protocols.gossip, None),
        (protocols.lottery, None),
        (protocols.odometer, "endless"),
    ],
)
def test_both_engines_take_the_same_walks(model: Model[Any], variant: str | None, seed: int) -> None:
    interpreted, native = (
        run_walks(model, model.scope(4), Simulation(seed, 40, 25), engine, variant, witness=first_goal(model))
        for engine in ("interpreted", "native")
    )
    assert (interpreted.engine, native.engine) == ("interpreted", "native")
    assert facts(interpreted) == facts(native)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("examples", [15, 60])
def test_engines_take_the_same_walks_on_random_models(examples: int) -> None:
    def compare(program: Program) -> int:
        model, scope = build(program), Scope(program.nodes)
        interpreted, native = (
            run_walks(model, scope, Simulation(1, 10, 15), engine, witness=first_goal(model))
            for engine in ("interpreted", "native")
        )
        assert facts(interpreted) == facts(native)
        return native.generated_states

    assert max(run_examples(compare, programs(), examples)) > 100


@pytest.mark.parametrize("engine", ENGINES)
def test_the_verdict_is_never_holds(engine: str) -> None:
    """This is so even if every state was visited many times."""
    result = run_walks(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=1), Simulation(0, 500, 20), engine)
    assert result.verdict == "incomplete"
    assert get_stop_reason(result) == StopReason(
        StopCause.WALKS_FINISHED, walks=500, steps=result.generated_states
    )
    assert result.properties["consistent"].verdict == "incomplete"
    assert result.properties["all_committed"].verdict == "reached"


@pytest.mark.parametrize("engine", ENGINES)
def test_a_violation_is_found_and_can_be_replayed(engine: str) -> None:
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 1_000, 40), engine, "hasty")
    assert (result.verdict, result.reason) == ("violated", "")
    trace = result.counterexample
    assert trace is not None
    assert trace.property == "consistent"
    assert len(trace.steps) + 1 == result.properties["consistent"].depth
    assert "has committed" in trace.clause
    scope = TWO_PHASE_COMMIT.variants["hasty"].apply(SCOPE)
    last = replay_to_last_state(Problem(TWO_PHASE_COMMIT, scope, Options()), trace)
    assert {last[f"managers[{trace.arguments[name]}].state"] for name in "ab"} == {"COMMITTED", "ABORTED"}


def replay_to_last_state(problem: Problem, trace: Trace) -> dict[str, str]:
    """Replay a trace from its displayed steps and return the rendered fields of its last state."""
    (state,) = problem.evaluator.initial
    for step in trace.steps:
        (instance,) = (
            i
            for i in problem.selection.transitions
            if i.name == step.transition
            and {n: render(v) for n, v in i.named_arguments.items()} == step.arguments
        )
        state = dict(problem.evaluator.successors(state, instance))[step.choices]
    return {field.label: render(value) for field, value in zip(problem.schema.fields, state, strict=True)}


@pytest.mark.parametrize("engine", ENGINES)
def test_a_deadlock_is_found(engine: str) -> None:
    result = run_walks(
        protocols.philosophers, protocols.Scope(4), Simulation(0, 1_000, 50), engine, "crowded"
    )
    assert (result.verdict, result.deadlocks, result.terminal_states) == ("violated", 1, 1)
    assert result.counterexample is not None
    assert result.counterexample.property == "Deadlock"


@pytest.mark.parametrize("engine", ENGINES)
def test_final_state_is_not_a_deadlock(engine: str) -> None:
    result = run_walks(protocols.alternating_bit, protocols.Scope(1), Simulation(0, 200, 200), engine)
    assert (result.verdict, result.deadlocks) == ("incomplete", 0)
    assert result.terminal_states > 0


@pytest.mark.parametrize("engine", ENGINES)
def test_a_walk_has_as_many_states_as_its_length(engine: str) -> None:
    for length in (1, 2, 7):
        result = run_walks(
            protocols.odometer, protocols.Scope(2), Simulation(3, 20, length), engine, "endless"
        )
        assert result.generated_states == 20 * (length - 1)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_walk_ends_where_nothing_is_enabled(engine: str) -> None:
    result = run_walks(protocols.odometer, protocols.Scope(2), Simulation(3, 20, 1_000), engine)
    assert result.generated_states == 20 * 18
    assert result.terminal_states == 20


@pytest.mark.parametrize("engine", ENGINES)
def test_enabled_steps_are_equally_likely(engine: str) -> None:
    result = run_walks(protocols.switches, protocols.Scope(4), Simulation(0, 2_000, 2), engine)
    assert fired(result) == {"switch_on": 2_000, "switch_off": 0}
    result = run_walks(protocols.switches, protocols.Scope(4), Simulation(0, 2_000, 3), engine)
    assert 450 < fired(result)["switch_off"] < 550  # one in four


@pytest.mark.usefixtures("without_preemption")
@pytest.mark.parametrize("engine", ENGINES)
def test_time_limit_stops_the_simulation(engine: str) -> None:
    walks = Simulation(0, 10**9, 100)
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, walks, engine, limits=Limits(seconds=0.1))
    reason = get_stop_reason(result)
    assert (reason.cause, reason.limit) == (StopCause.TIME_LIMIT, 0.1)
    assert reason.walks is not None


@pytest.mark.parametrize("engine", ENGINES)
def test_listener_can_interrupt_the_simulation(engine: str) -> None:
    def stop(progress: Progress) -> None:
        if progress.generated_states:
            raise StopSearch

    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 10**9, 100), engine, on_progress=stop)
    assert (result.verdict, get_stop_reason(result).cause) == ("incomplete", StopCause.INTERRUPTED)
    assert result.generated_states > 0


@pytest.mark.parametrize(
    "numbers", [{"seed": -1}, {"seed": 2**64}, {"walks": 0}, {"length": 0}, {"length": 2**31}], ids=str
)
def test_rejects_out_of_range_parameters(golden: Any, numbers: dict[str, int]) -> None:
    with pytest.raises(UsageError) as raised:
        Simulation(**numbers)
    golden(raised.value)
