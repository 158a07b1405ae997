"""The explorer's model side: following paths, random walks and shortest-path searches."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from tests.checker.agreement import mask_line_numbers
from tests.model.two_phase_commit import Scope, model
from zabcheck.checker import Model, require
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.explorer import Explorer


@dataclass
class Counter:
    n: int = 0


VIOLATING_PATH = (
    "prepare(rm1)",
    "choose_to_abort(rm2)",
    "hear_prepared(rm1)",
    "decide_commit()",
    "hear_commit(rm1)",
)


@pytest.fixture
def explorer() -> Explorer:
    return Explorer(model, Scope(), variants=["hasty"])


def test_describes_the_fields_changes_and_enabled_steps_of_a_state(explorer: Explorer) -> None:
    state = explorer.describe_state(0, VIOLATING_PATH[:1])
    assert state.taken == VIOLATING_PATH[:1]
    assert dict(state.fields)["managers[rm1].state"] == "PREPARED"
    assert [change.field for change in state.changed] == ["managers[rm1].state", "messages"]
    assert "hear_prepared(rm1)" in [step.name for step in state.enabled]
    (step,) = (step for step in state.enabled if step.name == "decide_abort()")
    assert ("decision", "init", "abort") in [(c.field, c.before, c.after) for c in step.changes]


@pytest.mark.slow
def test_path_is_followed_up_to_its_first_disabled_step(golden: Any, explorer: Explorer) -> None:
    state = explorer.describe_state(0, (*VIOLATING_PATH[:2], "prepare(rm2)", "prepare(rm3)"))
    assert state.taken == VIOLATING_PATH[:2]
    golden(mask_line_numbers(state.stopped))
    golden(explorer.describe_state(0, ("nonsense()",)).stopped)


def test_random_walk_is_reproducible_and_stops_at_a_violation(explorer: Explorer) -> None:
    for seed in range(20):
        steps = explorer.walk_randomly(0, VIOLATING_PATH[:1], 30, seed)
        assert steps == explorer.walk_randomly(0, VIOLATING_PATH[:1], 30, seed)
        state = explorer.describe_state(0, (*VIOLATING_PATH[:1], *steps))
        assert not state.stopped
        assert len(steps) == 30 or not state.enabled or any(status.violated for status in state.statuses)


@pytest.mark.slow
def test_finds_a_shortest_path_to_a_violation(explorer: Explorer) -> None:
    for prefix in ((), VIOLATING_PATH[:2]):
        result = explorer.find_shortest_path(0, prefix, "consistent", 60)
        assert result.steps is not None
        assert len(result.steps) == len(VIOLATING_PATH) - len(prefix)
        state = explorer.describe_state(0, (*prefix, *result.steps))
        assert [status.prop.name for status in state.statuses if status.violated] == ["consistent"]


def test_finds_a_path_to_a_goal(explorer: Explorer) -> None:
    result = explorer.find_shortest_path(0, ("prepare(rm1)",), "all_committed", 60)
    assert result.steps is not None
    state = explorer.describe_state(0, ("prepare(rm1)", *result.steps))
    assert next(status for status in state.statuses if status.prop.name == "all_committed").holds
    assert explorer.find_shortest_path(0, ("prepare(rm1)", *result.steps), "all_committed", 60).steps == ()


def test_goal_is_not_reached_while_its_guard_is_false() -> None:
    guarded = Model("guarded", "a guard in a goal", Scope)
    guarded.initial(lambda _: Counter())

    @guarded.transition()
    def count(s: Counter) -> None:
        require(s.n < 3)
        s.n += 1

    @guarded.goal()
    def third(s: Counter) -> bool:
        require(s.n > 2)
        return True

    assert Explorer(guarded, Scope()).find_shortest_path(0, (), "third", 60).steps == ("count()",) * 3


def test_unreachable_goal_gives_a_reason_and_no_steps(golden: Any, explorer: Explorer) -> None:
    result = explorer.find_shortest_path(0, ("decide_abort()",), "all_committed", 60)
    assert result.steps is None
    golden(result.reason)


def test_search_reports_its_time_limit() -> None:
    large = Explorer(model, Scope(rms=12))
    assert large.find_shortest_path(0, (), "consistent", 0).reason == str(StopReason(StopCause.TIME_LIMIT, 0))


def test_rejects_an_unknown_property_or_initial_state(golden: Any, explorer: Explorer) -> None:
    with pytest.raises(UsageError) as raised:
        explorer.find_shortest_path(0, (), "nonsense", 1)
    golden(raised.value)
    with pytest.raises(UsageError) as raised:
        explorer.describe_state(1, ())
    golden(raised.value)
