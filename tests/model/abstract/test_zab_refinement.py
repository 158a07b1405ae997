"""The model `zab` refines abstract Zab, and each faulty variant fails at the faulty step."""

from __future__ import annotations

import pytest

from tests.model.abstract.traces import build_problem, refine_counterexample
from zabcheck.checker.proof.refinement import check_refinement, check_refinement_randomly
from zabcheck.model.abstract import THEORY
from zabcheck.model.abstract.zab_refinement import ZabRefinement
from zabcheck.model.zab import Scope, model


def test_every_step_of_two_servers_refines() -> None:
    scope = Scope(servers=2, timeouts=1, transactions=1, epochs=1)
    result = check_refinement(build_problem(model, scope), THEORY, ZabRefinement())
    assert (result.verdict, result.reason, result.misstep) == ("holds", "", None)
    assert (result.edges, result.structures) == (346, 19)


def test_reaching_the_step_limit_is_incomplete(golden) -> None:
    scope = Scope(servers=2, timeouts=1, transactions=1, epochs=1)
    result = check_refinement(build_problem(model, scope), THEORY, ZabRefinement(), edges=345)
    assert result.verdict == "incomplete"
    golden(result.reason)


def test_random_walks_refine_and_cover_the_main_steps() -> None:
    scope = Scope(servers=3, timeouts=3, transactions=2, epochs=3, restarts=2)
    result = check_refinement_randomly(build_problem(model, scope), THEORY, ZabRefinement(), 3000)
    assert result.misstep is None
    assert set(result.taken) >= {"promise", "newleader", "commit", "deliver", "crash"}


@pytest.mark.slow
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
# Their counterexamples take seconds to find. The reasons are here because CI runs every case that uses `golden`.
WRONG_LATE = {
    "committed-out-of-order": (
        LARGER,
        "leader_process_ack",
        (
            "guard 'commits in order' of commit(1, 1.2, 12) is false. "
            "The leader commits a transaction that a quorum acknowledged, in order."
        ),
    ),
    "zxid-before-epoch": (
        LARGE,
        "leader_process_ackepoch",
        (
            "guard 'no report has a later currentEpoch' of newleader(3, 3, 13, 3, 1, 1.1) is false. "
            "With ACKEPOCH from a quorum, a leader starts its epoch with the quorum's most recent history."
        ),
    ),
    "histories-merged": (
        LARGE,
        "leader_process_ackepoch",
        (
            "guard 'no report has a later currentEpoch' of newleader(3, 3, 13, 3, 1, 1.1) is false. "
            "With ACKEPOCH from a quorum, a leader starts its epoch with the quorum's most recent history."
        ),
    ),
    "latecomer-delivers-acknowledged": (
        LARGER,
        "follower_process_commitld",
        (
            "guard 'is committed and logged' of deliver(2, 1, 1.1) is false. "
            "A follower delivers its log up to a committed transaction."
        ),
    ),
}


def explain_misstep(variant: str, bounds: tuple[int, ...], step: str) -> str:
    """Assert that refinement fails at ``step``, and return the reason."""
    misstep = refine_counterexample(model, Scope(*bounds), variant).misstep
    assert misstep is not None
    assert misstep.step.startswith(f"{step}(")
    assert misstep.trace.steps[-1].transition == step
    return misstep.reasons[0]


@pytest.mark.slow
@pytest.mark.parametrize(("variant", "bounds", "step"), WRONG)
def test_a_bug_violates_the_expected_guard_at_the_faulty_step(
    variant: str, bounds: tuple[int, ...], step: str, golden
) -> None:
    golden(explain_misstep(variant, bounds, step))


@pytest.mark.slow
@pytest.mark.parametrize("variant", WRONG_LATE)
def test_a_bug_with_a_costly_search_violates_the_expected_guard(variant: str) -> None:
    bounds, step, reason = WRONG_LATE[variant]
    assert explain_misstep(variant, bounds, step) == reason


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
    names = {case[0] for case in WRONG} | {*WRONG_LATE, *ALLOWED}
    assert set(model.variants) == names
