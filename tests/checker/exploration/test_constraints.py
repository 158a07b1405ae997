"""State constraints: violating states are checked but not expanded, and liveness beyond them stays undecided."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest
from hypothesis import HealthCheck, assume, given, settings

from tests.checker.agreement import (
    agree,
    facts,
    get_stop_reason,
    interpreted,
    mask_line_numbers,
    native,
    needs_core,
    verdicts,
)
from tests.strategies import Program, build, liveness_programs
from tests.strategies import Scope as Nodes
from tests.strategies import State as ProgramState
from zabcheck.checker import ContractError, Limits, Model, Options, Simulation, option, require, simulate
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.stepping.stepper import StepNotEnabled, Stepper

CONFIGURATIONS = ((1, "fingerprint"), (2, "exact"))


@dataclass(frozen=True)
class Scope:
    tries: int = option(3, "how often to try")


@dataclass
class State:
    scope: Scope
    tries: int = 0
    up: bool = False
    done: bool = False


def make_retry_model(*, fair: bool = True) -> Model[Scope]:
    """Return a model that retries forever; only the constraint makes it finite."""
    model = Model("retries", "tries until it works", Scope)
    model.initial(State)

    @model.transition(fair=fair)
    def flap(s: State) -> None:
        s.tries += 1
        s.up = not s.up

    @model.transition()
    def finish(s: State) -> None:
        require(s.up)
        require(not s.done)
        s.done = True

    @model.constraint
    def few(s: State) -> bool:
        return s.tries <= s.scope.tries

    return model


@pytest.mark.slow
@needs_core
def test_states_outside_the_constraint_are_checked_but_not_expanded(golden: Any) -> None:
    model = make_retry_model()
    model.final(lambda s: False)
    model.invariant(name="Few")(lambda s: s.tries <= 4)
    result = agree(model, Scope(), configurations=CONFIGURATIONS)
    assert (result.verdict, result.cut_states, result.terminal_states) == ("holds", 2, 0)
    golden(result.remarks)
    assert set(result.transitions) == {"flap", "finish"}
    model.invariant(name="Fewer")(lambda s: s.tries <= 3)
    assert agree(model, Scope(), configurations=CONFIGURATIONS).properties["Fewer"].depth == 5


@pytest.mark.slow
@needs_core
def test_liveness_cut_off_by_a_constraint_is_undecided() -> None:
    model = make_retry_model()
    model.eventually(name="Done")(lambda s: s.done)
    model.eventually(name="Begun")(lambda s: s.tries > 0)
    model.recoverable(name="Can")(lambda s: s.done)
    model.recoverable(name="Late")(lambda s: s.tries > 9)
    result = agree(model, Scope(), configurations=CONFIGURATIONS)
    assert result.verdict == "incomplete"
    assert verdicts(result) == {
        "Done": "incomplete",
        "Begun": "holds",
        "Can": "incomplete",
        "Late": "incomplete",
    }
    assert result.properties["Late"].note == str(StopReason(StopCause.CONSTRAINT, None, ("Late",), ("few",)))
    assert get_stop_reason(result) == StopReason(StopCause.CONSTRAINT, None, ("Done",), ("few",))
    assert agree(model, Scope(), configurations=CONFIGURATIONS, properties=("Begun",)).verdict == "holds"


@needs_core
def test_run_within_the_constraint_can_violate_liveness() -> None:
    model = make_retry_model(fair=False)
    model.eventually(name="Done")(lambda s: s.done)
    result = agree(model, Scope(), configurations=CONFIGURATIONS)
    assert result.verdict == "violated"
    assert result.counterexample
    assert not result.counterexample.steps


@pytest.mark.slow
@needs_core
@settings(max_examples=15, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
@given(liveness_programs())
def test_violation_under_a_constraint_is_also_one_without_it(program: Program) -> None:
    model, scope = build(program), Nodes(program.nodes)
    unconstrained = native(model, scope, all_violations=True, limits=Limits(states=100))
    assume(unconstrained.distinct_states < 100)

    @model.constraint
    def low(s: ProgramState) -> bool:
        return sum(node.x for node in s.nodes.values()) <= 1

    constrained: Any = agree(model, scope, configurations=CONFIGURATIONS, all_violations=True)
    assert constrained.distinct_states <= unconstrained.distinct_states
    for name, verdict in verdicts(constrained).items():
        if verdict == "violated":
            assert verdicts(unconstrained)[name] == "violated"


def test_rejects_a_constraint_that_returns_none(golden: Any) -> None:
    model = make_retry_model()
    model.constraint(lambda s: None)
    with pytest.raises(ContractError) as raised:
        interpreted(model, Scope())
    golden(mask_line_numbers(raised.value))


def test_stepper_reports_the_false_constraint(golden: Any) -> None:
    stepper = Stepper(make_retry_model(), Scope(0))
    beyond = stepper.take_step(stepper.initial[0], "flap()").state
    assert [successor.name for successor in stepper.list_successors(beyond)] == ["few()"]
    with pytest.raises(StepNotEnabled) as raised:
        stepper.take_step(beyond, "flap()")
    golden(mask_line_numbers(raised.value))


@needs_core
def test_random_walks_end_at_a_false_constraint(golden: Any) -> None:
    model = make_retry_model()
    model.final(lambda s: False)
    walks = Simulation(walks=20, length=12)
    result = [
        simulate(model, Scope(), walks, Options(cache=False), engine=engine)
        for engine in ("interpreted", "native")
    ]
    assert facts(result[0]) == facts(result[1])
    golden(result[0].remarks)
    assert result[0].generated_states == sum(step.fired for step in result[0].transitions.values())
    assert get_stop_reason(result[0]).steps == result[0].generated_states
