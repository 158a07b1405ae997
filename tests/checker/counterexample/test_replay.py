"""Replaying a stored counterexample, and reporting where the current model diverges from it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.liveness_protocols import lock, ring
from tests.checker.protocols import Scope, alternating_bit, philosophers
from zabcheck.checker import Options, UsageError, check
from zabcheck.checker.counterexample.replay import replay_trace

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.result import Trace


def find_counterexample(model: Model[Any], scope: Scope, *properties: str) -> Trace:
    result = check(model, scope, Options(properties=properties), engine="interpreted")
    assert result.counterexample is not None, result.properties
    return result.counterexample


@pytest.mark.parametrize(
    ("model", "scope"),
    [
        pytest.param(philosophers, Scope(bug=True), id="deadlock"),
        pytest.param(alternating_bit, Scope(bug=True), id="invariant"),
        pytest.param(lock, Scope(bug=True), id="eventually"),
        pytest.param(ring, Scope(bug=True), id="recoverable"),
    ],
)
def test_replay_reproduces_the_violation(model: Model[Any], scope: Scope) -> None:
    trace = find_counterexample(model, scope)
    replayed = replay_trace(model, scope, trace)
    assert replayed.result.trace == trace
    assert (replayed.result.first_difference, replayed.result.reason) == ("", "")
    assert len(replayed.states) == len(trace.steps) + 1


def test_fixed_model_reports_the_first_differing_step() -> None:
    trace = find_counterexample(alternating_bit, Scope(bug=True))
    replayed = replay_trace(alternating_bit, Scope(), trace)
    assert replayed.result.trace is None
    assert replayed.result.reason
    assert replayed.result.first_difference.startswith("step ")


def test_truncated_trace_is_not_a_deadlock(golden: Any) -> None:
    trace = find_counterexample(philosophers, Scope(bug=True))
    replayed = replay_trace(philosophers, Scope(bug=True), replace(trace, steps=trace.steps[:-1]))
    assert replayed.result.trace is None
    golden(replayed.result.reason)


def test_different_initial_state_or_effect_is_reported_and_still_violates(golden: Any) -> None:
    trace = find_counterexample(philosophers, Scope(bug=True))
    changed = replace(trace, initial=(("x", "1"), *trace.initial))
    replayed = replay_trace(philosophers, Scope(bug=True), changed)
    assert replayed.result.trace is not None
    golden(replayed.result.first_difference)
    step = replace(trace.steps[1], changes=())
    replayed = replay_trace(
        philosophers, Scope(bug=True), replace(trace, steps=(trace.steps[0], step, *trace.steps[2:]))
    )
    assert replayed.result.trace is not None
    assert replayed.result.first_difference.startswith("step 2, ")


def test_unknown_step_ends_the_replay() -> None:
    trace = find_counterexample(philosophers, Scope(bug=True))
    step = replace(trace.steps[0], transition="fly")
    replayed = replay_trace(philosophers, Scope(bug=True), replace(trace, steps=(step,)))
    assert replayed.result.trace is None
    assert replayed.result.reason.startswith("step 1, fly(")
    assert replayed.path == ()


def test_unknown_property_is_a_usage_error(golden: Any) -> None:
    trace = find_counterexample(philosophers, Scope(bug=True))
    with pytest.raises(UsageError) as raised:
        replay_trace(philosophers, Scope(bug=True), replace(trace, property="Gone"))
    golden(raised.value)
