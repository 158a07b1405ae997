"""The model `zab` refines abstract Zab, and each faulty variant fails at the faulty step."""

from __future__ import annotations

import pytest

from tests.model.abstract.traces import build_problem, refine_counterexample, refine_random_walks
from zabcheck.checker.proof.refinement import check_refinement
from zabcheck.model.abstract import THEORY
from zabcheck.model.abstract.zab_refinement import ZabRefinement
from zabcheck.model.zab import Scope, model


@pytest.mark.slow
def test_every_step_of_two_servers_refines() -> None:
    scope = Scope(servers=2, timeouts=1, transactions=1, epochs=1)
    result = check_refinement(build_problem(model, scope), THEORY, ZabRefinement())
    assert (result.verdict, result.reason, result.misstep) == ("holds", "", None)
    assert (result.edges, result.structures) == (346, 19)


@pytest.mark.slow
def test_reaching_the_step_limit_is_incomplete(golden) -> None:
    scope = Scope(servers=2, timeouts=1, transactions=1, epochs=1)
    result = check_refinement(build_problem(model, scope), THEORY, ZabRefinement(), edges=345)
    assert result.verdict == "incomplete"
    golden(result.reason)


@pytest.mark.slow
def test_random_walks_refine_and_cover_the_main_steps() -> None:
    scope = Scope(servers=3, timeouts=3, transactions=2, epochs=3, restarts=2)
    result = refine_random_walks(build_problem(model, scope), 3000)
    assert result.misstep is None
    assert set(result.taken) >= {"promise", "newleader", "commit", "deliver", "crash"}


@pytest.mark.slow
@pytest.mark.long_cases("restart")
@pytest.mark.parametrize(
    ("scope", "edges"),
    [
        (Scope(servers=3, timeouts=2, transactions=1, epochs=1, restarts=1), 132_732),
        (Scope(servers=3, timeouts=1, transactions=1, epochs=2), 94_779),
    ],
    ids=["restart", "two-epochs"],
)
def test_every_step_of_three_servers_refines(scope: Scope, edges: int) -> None:
    result = check_refinement(build_problem(model, scope), THEORY, ZabRefinement())
    assert (result.verdict, result.edges, result.misstep) == ("holds", edges, None)


SMALL, LARGER = (3, 1, 1, 2, 0, 1), (3, 2, 2, 2, 1, 1)


WRONG = (
    ("half-is-a-quorum", (4, 0, 0, 2, 0), "leader_process_ackepoch"),
    ("epoch-reused", SMALL, "follower_process_newepoch"),
    ("promise-forgotten", SMALL, "follower_process_newepoch"),
    ("promise-unrecorded", SMALL, "follower_process_newepoch"),
    ("leader-keeps-its-history", SMALL, "leader_process_ackepoch"),
    ("sync-skips-committed", SMALL, "follower_process_newleader"),
    ("acknowledged-before-logged", SMALL, "follower_process_propose"),
    ("follower-keeps-its-tail", (3, 1, 1, 3, 0), "follower_process_newleader"),
    ("earlier-epoch-accepted", (3, 2, 0, 3, 0), "follower_process_newepoch"),
    ("restart-loses-accepted-epoch", LARGER, "restart"),
    ("restart-loses-current-epoch", LARGER, "restart"),
    ("restart-loses-log", LARGER, "restart"),
    ("epoch-falls", LARGER, "leader_process_request"),
)
LARGE = (3, 2, 1, 3, 0, 1)
WRONG_LATE = (  # with counterexamples that take longer to find
    ("committed-out-of-order", LARGER, "leader_process_ack"),
    ("zxid-before-epoch", LARGE, "leader_process_ackepoch"),
    ("histories-merged", LARGE, "leader_process_ackepoch"),
    ("latecomer-delivers-acknowledged", LARGER, "follower_process_commitld"),
)


@pytest.mark.slow
@pytest.mark.parametrize(("variant", "bounds", "step"), WRONG + WRONG_LATE)
def test_a_bug_violates_the_expected_guard_at_the_faulty_step(
    variant: str, bounds: tuple[int, ...], step: str, golden
) -> None:
    result = refine_counterexample(model, Scope(*bounds), variant)
    assert result.misstep is not None
    assert result.misstep.step.startswith(f"{step}(")
    golden(result.misstep.reasons[0])
    assert result.misstep.trace.steps[-1].transition == step


ALLOWED = (
    *("propose-to-established-only", "redundant-proposal-illegal", "redundant-proposal-acknowledged"),
    *("leader-delivers-late", "follower-ignores-commitld", "commitld-forgotten", "never-committed"),
    *("messages-survive", "value-mangled"),
)


@pytest.mark.slow
@pytest.mark.parametrize("variant", ALLOWED)
def test_variants_below_the_abstraction_refine(variant: str) -> None:
    """Messages may be lost, repeated and late, deliveries may wait, and transactions have no values."""
    assert refine_counterexample(model, Scope(*SMALL), variant).misstep is None


def test_every_variant_is_classified() -> None:
    names = {case[0] for case in (*WRONG, *WRONG_LATE)} | set(ALLOWED)
    assert set(model.variants) == names
