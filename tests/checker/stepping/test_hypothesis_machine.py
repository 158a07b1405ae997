"""Models as Hypothesis state machines."""

from __future__ import annotations

import sys
from dataclasses import dataclass
from typing import Any

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from tests.model.two_phase_commit import model as two_phase_commit
from zabcheck.checker import Model, UsageError, choose, require, state_machine

BRIEF = settings(
    max_examples=20,
    stateful_step_count=20,
    derandomize=True,
    database=None,
    phases=(Phase.generate, Phase.shrink),
)


def run(machine: Any, chosen: settings = BRIEF) -> None:
    run_state_machine_as_test(machine, settings=chosen)


@pytest.mark.slow
def test_a_correct_model_passes() -> None:
    run(state_machine(two_phase_commit))


@pytest.mark.slow
def test_failing_run_is_shrunk() -> None:
    many = settings(BRIEF, max_examples=300)
    with pytest.raises(AssertionError, match=r"has committed, .* has aborted") as caught:
        run(state_machine(two_phase_commit, {"rms": 2}, variant="hasty", properties=["consistent"]), many)
    steps = [note for note in caught.value.__notes__ if ".take(" in note]
    assert 1 <= len(steps) <= BRIEF.stateful_step_count // 2  # five suffice, but shrinking may stop earlier


@dataclass(frozen=True)
class Scope:
    """No bounds."""


@dataclass
class State:
    n: int = 0


def counter(*, deadlock: bool) -> Model[Scope]:
    """Return a counter with two initial states that grows by 1 or 2 until it is at least 4."""
    model = Model("counter", "counts", Scope)
    model.initial(lambda _: [State(0), State(1)])

    @model.transition()
    def grow(s: State) -> None:
        require(s.n < 4)
        s.n += choose((1, 2))

    @model.step_property()
    def grows(before: State, after: State) -> bool:
        return after.n >= before.n

    @model.final
    def done(s: State) -> bool:
        return s.n == 4 or not deadlock

    return model


@pytest.mark.slow
def test_handles_choices_several_initial_states_and_terminal_states() -> None:
    run(state_machine(counter(deadlock=False)))


@pytest.mark.slow
def test_a_deadlock_is_found(golden: Any) -> None:
    with pytest.raises(AssertionError) as raised:
        run(state_machine(counter(deadlock=True)))
    golden(raised.value)


def test_missing_hypothesis_is_a_usage_error(golden: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "hypothesis", None)
    with pytest.raises(UsageError) as raised:
        state_machine(two_phase_commit)
    golden(raised.value)


def test_rejects_an_unknown_property_or_variant(golden: Any) -> None:
    with pytest.raises(UsageError) as raised:
        state_machine(two_phase_commit, properties=["Nonsense"])
    golden(raised.value)
    with pytest.raises(UsageError) as raised:
        state_machine(two_phase_commit, variant="nonsense")
    golden(raised.value)
