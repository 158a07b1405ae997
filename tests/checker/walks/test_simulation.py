"""Random simulation is reproducible, and never a proof."""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker import protocols
from tests.checker.agreement import (
    ENGINES,
    TWO_PHASE_COMMIT,
    facts,
    fired,
    get_stop_reason,
)
from zabcheck.checker import Limits, Model, Options, Simulation, UsageError, simulate
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.values import render
from zabcheck.checker.exploration.problem import Problem, StopSearch
from zabcheck.checker.walks.schedule import Schedule

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult
    from zabcheck.checker.result import Progress, Trace

SCOPE = TWO_PHASE_COMMIT.scope(rms=4)


def run_walks(
    model: Model[Any],
    scope: Any,
    simulation: Simulation,
    variant: str | None = None,
    **options: Any,
) -> CheckResult:
    return simulate(model, scope, simulation, Options(cache=False, **options), variant=variant)


@pytest.mark.slow
def test_the_same_seed_gives_the_same_walks() -> None:
    once, again = (run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(5, 50, 30)) for _ in range(2))
    assert facts(once) == facts(again)


@pytest.mark.slow
def test_another_seed_gives_other_walks() -> None:
    results = [run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(seed, 50, 30)) for seed in range(4)]
    assert len({str(fired(result)) for result in results}) == 4


@pytest.mark.slow
def test_seed_0_is_the_same_on_every_machine() -> None:
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 100, 20))
    assert fired(result) == PINNED
    assert result.generated_states == sum(PINNED.values())


PINNED = {
    "prepare": 186,
    "choose_to_abort": 166,
    "hear_prepared": 64,
    "decide_commit": 1,
    "decide_abort": 99,
    "hear_commit": 4,
    "hear_abort": 230,
}


@pytest.mark.slow
def test_walk_does_not_depend_on_the_number_of_walks() -> None:
    some, more = (run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(1, walks, 20)) for walks in (30, 31))
    difference = {name: fired(more)[name] - count for name, count in fired(some).items()}
    alone = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(1, 1, 20, first=31))
    assert (difference, alone.generated_states > 0) == (fired(alone), True)


@pytest.mark.parametrize("engine", ENGINES)
def test_the_engine_has_no_effect(engine: str) -> None:
    chosen = simulate(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 10), engine=engine)
    warned = {"remarks": ("--engine has no effect on random walks",)}
    assert facts(chosen) == facts(run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 10))) | warned


@pytest.mark.slow
def test_a_witness_is_a_run_to_its_goal() -> None:
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 300), witness="all_committed")
    last = replay_to_last_state(Problem(TWO_PHASE_COMMIT, SCOPE, Options()), result.witness)
    assert {value for label, value in last.items() if label.endswith("].state")} == {"COMMITTED"}


@pytest.mark.slow
def test_the_verdict_is_never_holds() -> None:
    """This is so even if every state was visited many times."""
    result = run_walks(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(rms=2), Simulation(0, 500, 20))
    assert result.verdict == "incomplete"
    assert get_stop_reason(result) == StopReason(
        StopCause.WALKS_FINISHED, walks=500, steps=result.generated_states
    )
    assert result.properties["consistent"].verdict == "incomplete"
    assert result.properties["all_committed"].verdict == "reached"


def test_a_violation_is_found_and_can_be_replayed() -> None:
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 1_000, 40), "hasty")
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


def test_a_deadlock_is_found() -> None:
    result = run_walks(protocols.philosophers, protocols.Scope(4), Simulation(0, 1_000, 50), "crowded")
    assert (result.verdict, result.deadlocks, result.terminal_states) == ("violated", 1, 1)
    assert result.counterexample is not None
    assert result.counterexample.property == "Deadlock"


@pytest.mark.slow
def test_final_state_is_not_a_deadlock() -> None:
    result = run_walks(protocols.alternating_bit, protocols.Scope(1), Simulation(0, 200, 200))
    assert (result.verdict, result.deadlocks) == ("incomplete", 0)
    assert result.terminal_states > 0


def test_a_walk_has_as_many_states_as_its_length() -> None:
    for length in (1, 2, 7):
        result = run_walks(protocols.odometer, protocols.Scope(2), Simulation(3, 20, length), "endless")
        assert result.generated_states == 20 * (length - 1)


def test_a_walk_ends_where_nothing_is_enabled() -> None:
    result = run_walks(protocols.odometer, protocols.Scope(2), Simulation(3, 20, 1_000))
    assert result.generated_states == 20 * 18
    assert result.terminal_states == 20


def test_a_uniform_schedule_takes_all_steps_equally_often() -> None:
    schedule = Schedule(Random(0), [1] * 50)
    firsts = Counter(schedule.order([3, 4, 20, 49])[0] for _ in range(4_000))
    assert all(900 < firsts[number] < 1_100 for number in (3, 4, 20, 49))


@pytest.mark.slow
@pytest.mark.usefixtures("without_preemption")
def test_time_limit_stops_the_simulation() -> None:
    walks = Simulation(0, 10**9, 100)
    result = run_walks(TWO_PHASE_COMMIT, SCOPE, walks, limits=Limits(seconds=0.1))
    reason = get_stop_reason(result)
    assert (reason.cause, reason.limit) == (StopCause.TIME_LIMIT, 0.1)
    assert reason.walks is not None


@pytest.mark.slow
def test_listener_can_interrupt_the_simulation() -> None:
    def stop(progress: Progress) -> None:
        if progress.generated_states:
            raise StopSearch

    result = run_walks(TWO_PHASE_COMMIT, SCOPE, Simulation(0, 10**9, 100), on_progress=stop)
    assert (result.verdict, get_stop_reason(result).cause) == ("incomplete", StopCause.INTERRUPTED)
    assert result.generated_states > 0


@pytest.mark.parametrize(
    "numbers", [{"seed": -1}, {"seed": 2**64}, {"walks": 0}, {"length": 0}, {"length": 2**31}], ids=str
)
def test_rejects_out_of_range_parameters(golden: Any, numbers: dict[str, int]) -> None:
    with pytest.raises(UsageError) as raised:
        Simulation(**numbers)
    golden(raised.value)
