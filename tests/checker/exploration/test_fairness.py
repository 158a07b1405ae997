"""Strong fairness and leads-to, on known cases and against an oracle. The sanitizer builds run this file too."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, event, given, settings
from hypothesis import strategies as st

from tests.checker.agreement import agree, mask_line_numbers, needs_core, verdicts
from tests.checker.exploration.test_liveness import assert_valid_lasso, get_counterexample
from tests.checker.liveness_oracle import LivenessOracle
from tests.checker.protocols import Scope
from zabcheck.checker import ContractError, Model, Options, choose, require
from zabcheck.checker.counterexample.builder import LivenessViolation, replay_path
from zabcheck.checker.counterexample.lasso import explain_invalid_lasso
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Problem

if TYPE_CHECKING:
    from collections.abc import Collection

    from zabcheck.checker.dsl.declarations import FairnessSetting

# A transition of a graph model: its fairness and its edges.
EdgeSet = tuple["FairnessSetting", "Collection[tuple[int, int]]"]


@dataclass
class Position:
    place: int = 0


def make_graph_model(
    *edge_sets: EdgeSet, begin: Collection[int] = (0,), end: Collection[int] = (9,)
) -> Model[Any]:
    """Return a walk on a graph from node 0, with the property that the ``begin`` nodes lead to the ``end`` nodes."""
    model: Model[Any] = Model("walk", "from place to place", Scope)
    model.initial(lambda scope: Position())

    def declare(name: str, fair: FairnessSetting, edges: Collection[tuple[int, int]]) -> None:
        @model.transition(name=name, fair=fair)
        def go(s: Position) -> None:
            s.place = choose(b for a, b in edges if a == s.place)

    for number, (fair, edges) in enumerate(edge_sets):
        declare(f"way{number}", fair, edges)

    def begins(s: Position) -> bool:
        return s.place in begin

    def arrives(s: Position) -> bool:
        """A walker who begins arrives."""
        return s.place in end

    model.leads_to(begins, arrives)
    model.final(lambda _: True)
    return model


CYCLE = [(0, 1), (1, 2), (2, 0)]

KNOWN: dict[str, tuple[Model[Any], str]] = {
    "strongly fair exit": (make_graph_model((True, [(0, 1), (1, 0)]), ("strongly", [(0, 9)])), "holds"),
    "weakly fair exit": (make_graph_model((True, [(0, 1), (1, 0)]), (True, [(0, 9)])), "violated"),
    "subcycle avoids the exit": (
        make_graph_model((True, [*CYCLE, (0, 2)]), ("strongly", [(1, 9)])),
        "violated",
    ),
    "subcycle has an exit too": (
        make_graph_model((True, [*CYCLE, (0, 2)]), ("strongly", [(1, 9)]), ("strongly", [(2, 9)])),
        "holds",
    ),
    "exit step may stay in the cycle": (
        make_graph_model((True, CYCLE), ("strongly", [(1, 9), (1, 0)])),
        "violated",
    ),
    "unfair step to a dead end": (
        make_graph_model((True, [(0, 1), (1, 0)]), ("strongly", [(0, 9)]), (False, [(1, 3)])),
        "violated",
    ),
    "no stop while a strongly fair step is enabled": (
        make_graph_model(("strongly", [(0, 1), (1, 9)])),
        "holds",
    ),
}


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("case", KNOWN)
def test_known_cases_have_the_expected_verdict(case: str) -> None:
    model, verdict = KNOWN[case]
    result = agree(model, Scope())
    assert verdicts(result) == {"arrives": verdict, "Deadlock": "holds"}
    if verdict == "violated":
        assert_valid_lasso(model, Scope(), get_counterexample(result))


def test_remark_names_the_starved_steps(golden: Any) -> None:
    """The remark helps to recognize a false alarm that needs strong fairness, as with a contended lock."""
    golden(agree(KNOWN["weakly fair exit"][0], Scope(), configurations=()).remarks)
    assert agree(KNOWN["subcycle avoids the exit"][0], Scope(), configurations=()).remarks == ()


def test_lasso_that_violates_strong_fairness_is_invalid(golden: Any) -> None:
    problem = Problem(KNOWN["strongly fair exit"][0], Scope(), Options())
    path = [PathStep(problem.selection.transitions[0], (0,))] * 2
    states = replay_path(problem.evaluator, problem.evaluator.initial[0], path)
    violation = LivenessViolation(problem.selection.liveness_instances[0], 0, 0)
    golden(explain_invalid_lasso(problem.evaluator, violation, states, path))


def test_counterexample_marks_the_step_at_which_the_trigger_holds() -> None:
    model = make_graph_model((True, [(0, 1), (1, 2), (2, 1)]), begin=(2,))
    trace = get_counterexample(agree(model, Scope(), configurations=()))
    assert (trace.when, trace.since, trace.property) == ("begins", 2, "arrives")


def test_trigger_that_never_holds_is_vacuous(golden: Any) -> None:
    result = agree(make_graph_model((True, CYCLE), begin=(7,)), Scope(), configurations=())
    assert (result.verdict, result.vacuous) == ("incomplete", ("arrives",))
    golden(result.remarks)


def test_rejects_an_unknown_fairness_setting(golden: Any) -> None:
    model: Model[Any] = Model("m", "m", Scope)
    with pytest.raises(ContractError) as raised:

        @model.transition(fair="strong")  # type: ignore[arg-type]
        def step(s: Position) -> None:
            require(s.place)

    golden(mask_line_numbers(raised.value))


NODES = st.integers(0, 6)
EDGE_SETS = st.tuples(
    st.sampled_from((True, False, "strongly", "strongly")),
    st.frozensets(st.tuples(NODES, NODES), min_size=1, max_size=6),
)


@pytest.mark.slow
@pytest.mark.long_cases("large")
@needs_core
@pytest.mark.parametrize("examples", [40, 150], ids=["small", "large"])
def test_engines_match_the_oracle_on_random_graphs(examples: int) -> None:
    @settings(max_examples=examples, derandomize=True, database=None, suppress_health_check=list(HealthCheck))
    @given(
        st.lists(EDGE_SETS, min_size=1, max_size=6),
        st.frozensets(NODES, min_size=1),
        st.frozensets(NODES, max_size=2),
    )
    def compare(edge_sets: list[Any], begin: frozenset[int], end: frozenset[int]) -> None:
        model = make_graph_model(*edge_sets, begin=begin, end=end)
        result = agree(model, Scope(), configurations=((1, "fingerprint"),))
        oracle = LivenessOracle(model, Scope())
        (liveness,) = oracle.selection.liveness_instances
        assert result.properties["arrives"].depth == oracle.depth(liveness)
        event(result.properties["arrives"].verdict)
        if result.counterexample:
            assert_valid_lasso(model, Scope(), result.counterexample)

    compare()
