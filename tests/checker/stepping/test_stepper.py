"""Taking steps by name, and evaluating properties on the resulting states."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.model.two_phase_commit import Scope, model
from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.stepper import PropertyStatus, StepNotEnabled, Stepper

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import State

VIOLATING_PATH = (
    "prepare(rm1)",
    "choose_to_abort(rm2)",
    "hear_prepared(rm1)",
    "decide_commit()",
    "hear_commit(rm1)",
)


def follow(stepper: Stepper, *names: str) -> State:
    state = stepper.initial[0]
    for name in names:
        state = stepper.take_step(state, name).state
    return state


def get_statuses(stepper: Stepper, state: State) -> dict[str, PropertyStatus]:
    return {status.prop.name: status for status in stepper.evaluate_properties(state)}


def test_every_listed_step_can_be_taken_by_name() -> None:
    stepper = Stepper(model, Scope())
    state = follow(stepper, *VIOLATING_PATH[:3])
    names = [successor.name for successor in stepper.list_successors(state)]
    assert "prepare(rm3)" in names
    assert "decide_commit()" not in names
    for successor in stepper.list_successors(state):
        assert stepper.take_step(state, successor.name) == successor


def test_violation_names_its_arguments(golden: Any) -> None:
    stepper = Stepper(model, Scope(), variants=["hasty"])
    consistent = get_statuses(stepper, follow(stepper, *VIOLATING_PATH))["consistent"]
    assert consistent.violated
    golden(consistent)
    assert not get_statuses(stepper, follow(stepper, *VIOLATING_PATH[:4]))["consistent"].violated


def test_unreached_goal_is_not_a_violation() -> None:
    stepper = Stepper(model, Scope(rms=1))
    assert not get_statuses(stepper, stepper.initial[0])["all_committed"].holds
    assert not get_statuses(stepper, stepper.initial[0])["all_committed"].violated
    done = follow(stepper, "prepare(rm1)", "hear_prepared(rm1)", "decide_commit()", "hear_commit(rm1)")
    assert get_statuses(stepper, done)["all_committed"].holds


def test_disabled_step_reports_the_false_guard() -> None:
    stepper = Stepper(model, Scope())
    with pytest.raises(StepNotEnabled, match=r"prepared == len\(s.managers\)"):
        follow(stepper, *VIOLATING_PATH)


def test_unknown_step_is_a_usage_error(golden: Any) -> None:
    stepper = Stepper(model, Scope())
    with pytest.raises(UsageError) as raised:
        follow(stepper, "prepare(rm9)")
    golden(raised.value)
