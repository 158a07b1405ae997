"""Strong fairness and "leads to": known answers, and random graphs judged as by an oracle. Sanitizers run it too."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, event, given, settings
from hypothesis import strategies as st

from tests.checker.agreement import agree, needs_core, verdicts
from tests.checker.exploration.test_liveness import examine, shown
from tests.checker.fair_runs import Runs
from tests.checker.protocols import Scope
from zabcheck.checker import ContractError, Model, Options, choose, require
from zabcheck.checker.counterexample.builder import LivenessViolation, replay_path
from zabcheck.checker.counterexample.lasso import explain_invalid_lasso
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Problem

if TYPE_CHECKING:
    from collections.abc import Collection

    from zabcheck.checker.dsl.model import FairnessSetting

Ways = tuple["FairnessSetting", "Collection[tuple[int, int]]"]
"""A transition: how fair it is, and from where to where it goes."""


@dataclass
class At:
    place: int = 0


def walk(*ways: Ways, begin: Collection[int] = (0,), end: Collection[int] = (9,)) -> Model[Any]:
    """From place to place, beginning at 0; who is where it begins is to come to an end."""
    model: Model[Any] = Model("walk", "from place to place", Scope)
    model.initial(lambda scope: At())

    def declare(name: str, fair: FairnessSetting, edges: Collection[tuple[int, int]]) -> None:
        @model.transition(name=name, fair=fair)
        def go(s: At) -> None:
            s.place = choose(b for a, b in edges if a == s.place)

    for number, (fair, edges) in enumerate(ways):
        declare(f"way{number}", fair, edges)

    def begins(s: At) -> bool:
        return s.place in begin

    def arrives(s: At) -> bool:
        """A walker who begins arrives."""
        return s.place in end

    model.leads_to(begins, arrives)
    return model


ROUND = [(0, 1), (1, 2), (2, 0)]

KNOWN: dict[str, tuple[Model[Any], str]] = {
    "a door that is free again and again": (walk((True, [(0, 1), (1, 0)]), ("strongly", [(0, 9)])), "holds"),
    "weak fairness does not help there": (walk((True, [(0, 1), (1, 0)]), (True, [(0, 9)])), "violated"),
    "a smaller round avoids the exit": (walk((True, [*ROUND, (0, 2)]), ("strongly", [(1, 9)])), "violated"),
    "the smaller round has an exit too": (
        walk((True, [*ROUND, (0, 2)]), ("strongly", [(1, 9)]), ("strongly", [(2, 9)])),
        "holds",
    ),
    "what is taken may lead elsewhere": (walk((True, ROUND), ("strongly", [(1, 9), (1, 0)])), "violated"),
    "a way out of the round, to where it ends": (
        walk((True, [(0, 1), (1, 0)]), ("strongly", [(0, 9)]), (False, [(1, 3)])),
        "violated",
    ),
    "nobody stops where a strongly fair step is left": (walk(("strongly", [(0, 1), (1, 9)])), "holds"),
}


@needs_core
@pytest.mark.parametrize("case", KNOWN)
def test_known_answers(case: str) -> None:
    model, verdict = KNOWN[case]
    result = agree(model, Scope())
    assert verdicts(result) == {"arrives": verdict}
    if verdict == "violated":
        examine(model, Scope(), shown(result))


def test_steps_that_a_run_leaves_out_although_they_are_possible_are_named() -> None:
    """A false alarm for a lock that is free again and again says so, and how to mend it."""
    result = agree(KNOWN["weak fairness does not help there"][0], Scope(), configurations=())
    assert result.remarks == (
        'never taken, though possible again and again: way1() (fair="strongly" rules such a run out)',
    )
    assert agree(KNOWN["a smaller round avoids the exit"][0], Scope(), configurations=()).remarks == ()


def test_a_run_that_is_only_weakly_fair_is_not_shown() -> None:
    problem = Problem(KNOWN["a door that is free again and again"][0], Scope(), Options())
    path = [PathStep(problem.selection.transitions[0], (0,))] * 2
    states = replay_path(problem.evaluator, problem.evaluator.initial[0], path)
    unfulfilled = LivenessViolation(problem.selection.liveness_instances[0], 0, 0)
    why = explain_invalid_lasso(problem.evaluator, unfulfilled, states, path)
    assert why == "way1() is enabled again and again and never taken"


def test_a_counterexample_says_where_the_condition_is_true() -> None:
    model = walk((True, [(0, 1), (1, 2), (2, 1)]), begin=(2,))
    trace = shown(agree(model, Scope(), configurations=()))
    assert (trace.when, trace.since, trace.property) == ("begins", 2, "arrives")


def test_a_condition_that_is_never_true() -> None:
    result = agree(walk((True, ROUND), begin=(7,)), Scope(), configurations=())
    assert result.verdict == "holds"
    assert result.remarks == ("vacuous (its condition is never true): arrives",)


def test_a_fairness_that_there_is_not() -> None:
    model: Model[Any] = Model("m", "m", Scope)
    with pytest.raises(
        ContractError, match=r"step is declared with fair='strong' \(use True for weak fairness"
    ):

        @model.transition(fair="strong")  # type: ignore[arg-type]
        def step(s: At) -> None:
            require(s.place)


PLACES = st.integers(0, 6)
WAYS = st.tuples(
    st.sampled_from((True, False, "strongly", "strongly")),
    st.frozensets(st.tuples(PLACES, PLACES), min_size=1, max_size=6),
)


@pytest.mark.slow
@needs_core
@settings(max_examples=150, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
@given(
    st.lists(WAYS, min_size=1, max_size=6),
    st.frozensets(PLACES, min_size=1),
    st.frozensets(PLACES, max_size=2),
)
def test_random_walks(ways: list[Any], begin: frozenset[int], end: frozenset[int]) -> None:
    model = walk(*ways, begin=begin, end=end)
    result = agree(model, Scope(), configurations=((1, "fingerprint"),))
    runs = Runs(model, Scope())
    (demand,) = runs.demands.liveness_instances
    assert result.properties["arrives"].depth == runs.depth(demand)
    event(result.properties["arrives"].verdict)
    if result.counterexample:
        examine(model, Scope(), result.counterexample)
