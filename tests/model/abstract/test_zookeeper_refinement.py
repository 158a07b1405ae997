"""The model `zookeeper` refines abstract Zab, and each bug fails at the faulty step."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.model.abstract.traces import (
    build_problem,
    refine_counterexample,
    refine_random_walks,
    refine_script,
)
from zabcheck.checker import Options
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.proof.refinement import check_refinement
from zabcheck.model.abstract import THEORY
from zabcheck.model.abstract.zookeeper_refinement import ZooKeeperRefinement
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.presets import failover

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = pytest.mark.slow


def build_fixed_scope(**bounds: Any) -> Scope:
    return Scope(release="fixed", discovery="coarse", **bounds)


def build_minimal_scope(variant: str) -> Scope:
    """Return the smallest scope in which a variant is caught."""
    bounds: dict[str, Any] = dict(model.variants[variant].needs)
    return Scope(**bounds)


def test_every_step_of_two_servers_refines() -> None:
    scope = build_fixed_scope(servers=2)
    result = check_refinement(build_problem(model, scope), THEORY, ZooKeeperRefinement())
    assert (result.verdict, result.misstep) == ("holds", None)
    assert set(result.taken) >= {"newleader", "establish", "append", "commit", "deliver", "crash"}


def test_random_walks_with_an_observer_refine() -> None:
    scope = build_fixed_scope(transactions=2, crashes=2, timeouts=2, partitions=1, observers=1)
    result = refine_random_walks(build_problem(model, scope), 1500)
    assert result.misstep is None
    assert result.edges == 1500


def test_every_step_of_three_servers_refines() -> None:
    scope = build_fixed_scope(grain="coarse", transactions=2, crashes=0)
    result = check_refinement(build_problem(model, scope), THEORY, ZooKeeperRefinement())
    assert (result.verdict, result.edges, result.misstep) == ("holds", 12169, None)


def script_startup(leader: int, *followers: int) -> Iterator[str]:
    """Yield the coarse-grained steps from an election until all servers serve."""
    yield f"elect({leader}, {tuple(sorted((leader, *followers)))})"
    for follower in followers:
        yield f"leader_send_newleader({leader}, {follower})"
        yield f"learner_process_diff({follower}, {leader})"
        yield f"learner_process_newleader({follower}, {leader})"
        yield f"leader_process_ack({leader}, {follower})"
    for follower in followers:
        yield f"learner_process_uptodate({follower}, {leader})"


# Server 1 has logged and acknowledged 2.1, and rejoins the leader, which has not committed it.
REJOINED = (
    *script_startup(3, 1, 2),
    "leader_process_request(3)",
    "learner_process_proposal(1, 3)",
    "learner_time_out(1, 3)",
    "leader_notice_end(3, 1)",
    "join(1, 3)",
)
# While the TRUNC to server 1 is in flight, the leader commits 2.1 with server 2.
COMMITTED_MEANWHILE = (
    *REJOINED,
    "learner_process_proposal(2, 3)",
    "leader_process_ack(3, 2)",
    "leader_process_ack(3, 2)",
    "leader_send_newleader(3, 1)",
    "learner_process_trunc(1, 3)",
)


def test_a_leader_forgets_before_a_follower_truncates() -> None:
    scope = build_fixed_scope(grain="coarse", timeouts=1)
    result = refine_script(build_problem(model, scope), COMMITTED_MEANWHILE)
    assert result.misstep is None
    assert (result.taken["forget"], result.taken["truncate"]) == (1, 1)


# Server 2 restarts with 2.1, takes a snapshot of it as a prospective leader, resigns, and rejoins its old leader.
REJOINS_WITH_SNAPSHOT = (
    *("crash(2)", "leader_notice_end(1, 2)", "restart(2)", "learner_time_out(3, 1)"),
    *("elect(2, (2,))", "leader_lose_quorum(2)", "join(2, 1)", "connect(2, 1)"),
    *(
        "leader_process_followerinfo(1, 2)",
        "learner_process_leaderinfo(2, 1)",
        "leader_process_ackepoch(1, 2)",
    ),
    *("learner_process_snap(2, 1)", "leader_send_newleader(1, 2)", "learner_process_proposal(2, 1)"),
)


def test_a_leader_forgets_before_a_snap_shortens_a_log() -> None:
    scope = failover.FailoverScope(election="abstract", timeouts=1, storage="fine")
    logged = ("leader_process_request(1)", "learner_process_proposal(2, 1)")
    steps = (*logged, *REJOINS_WITH_SNAPSHOT, "learner_process_newleader(2, 1)")
    result = refine_script(build_problem(failover.model, scope), steps)
    assert result.misstep is None
    assert (result.taken["forget"], result.taken["truncate"]) == (1, 1)


def test_a_snap_keeps_the_transactions_that_are_committed_with_it() -> None:
    """2.1 is committed but not applied, so it is not in the SNAP. Only 2.2 leaves the disk."""
    scope = failover.FailoverScope(
        election="abstract", timeouts=1, storage="fine", grain="fine", transactions=2
    )
    logged = ("learner_process_proposal(2, 1)", "log_thread_write(2)")
    steps = (
        *("leader_process_request(1)", "log_thread_write(1)", "leader_process_request(1)"),
        *(*logged, "leader_process_ack(1, 2)", *logged),
        *REJOINS_WITH_SNAPSHOT,
        *(
            "learner_process_commit(2, 1)",
            "learner_process_proposal(2, 1)",
            "learner_process_newleader(2, 1)",
        ),
        *("learner_continue_sync(2)",) * 4,
    )
    result = refine_script(build_problem(failover.model, scope), steps)
    assert result.misstep is None
    assert (result.taken["commit"], result.taken["forget"], result.taken["truncate"]) == (1, 1, 1)


def test_an_observer_enters_an_epoch_earlier_than_abstract_zab_allows() -> None:
    """A known gap: an observer writes currentEpoch before it logs a DIFF, and abstract Zab treats it as a follower."""
    scope = failover.FailoverScope(election="abstract", servers=2, observers=1)
    misstep = check_refinement(build_problem(failover.model, scope), THEORY, ZooKeeperRefinement()).misstep
    assert misstep is not None
    assert misstep.step == "learner_process_newleader(3, 1)"
    assert misstep.reasons[0].startswith("guard 'log covers the initial history' of write_log(3, ")


@pytest.mark.parametrize(
    ("bounds", "edges"),
    [({}, 31_723), pytest.param({"transactions": 2}, 279_878, marks=pytest.mark.long)],
    ids=str,
)
def test_every_step_of_a_failover_refines(bounds: dict[str, Any], edges: int) -> None:
    scope = build_query(failover.model, {"election": "abstract", **bounds}, Options(), ()).scope
    result = check_refinement(build_problem(failover.model, scope), THEORY, ZooKeeperRefinement())
    assert (result.verdict, result.edges) == ("holds", edges)


INTERRUPTED = (
    *script_startup(3, 1),
    "leader_process_request(3)",
    "learner_process_proposal(1, 3)",
    "leader_process_ack(3, 1)",
    "leader_process_ack(3, 1)",
    "crash(3)",
    "learner_notice_end(1, 3)",
    "restart(3)",
    "elect(3, (2, 3))",
    "leader_send_newleader(3, 2)",
    "learner_process_diff(2, 3)",
    "learner_process_proposal(2, 3)",
    "learner_process_commit(2, 3)",
    "learner_process_newleader(2, 3)",
)


def add_thread_steps(steps: tuple[str, ...]) -> Iterator[str]:
    """Insert the thread steps that the fine grain needs."""
    for step in steps:
        yield step
        if step.startswith(("learner_process_newleader", "learner_process_uptodate")):
            yield from ("learner_continue_sync(1)",) * 2
        elif step.startswith("leader_process_request"):
            yield "log_thread_write(3)"
        elif step.startswith("learner_process_proposal(1"):
            yield "log_thread_write(1)"


def test_a_restart_recovers_the_epoch_of_the_log() -> None:
    """Server 2 has written its log but not currentEpoch, and has already accepted epoch 3."""
    scope = build_fixed_scope(crashes=2)
    steps = (
        *add_thread_steps(INTERRUPTED[:-1]),
        INTERRUPTED[-1],
        "learner_continue_sync(2)",
        "crash(2)",
        "restart(2)",
    )
    result = refine_script(build_problem(model, scope), steps)
    assert result.misstep is None
    assert result.taken["recover"] == 1


WRONG = (
    ("ZOOKEEPER-335", "leader_process_ackepoch"),
    ("ZOOKEEPER-2307", "learner_continue_sync"),
    ("ZOOKEEPER-2845", "leader_process_ackepoch"),
    ("ZOOKEEPER-4646", "learner_continue_sync"),
    ("ZOOKEEPER-4882", "learner_continue_sync"),
    ("trunc-of-committed", "leader_process_ackepoch"),
    ("accepted-epoch-forgotten", "leader_process_ackepoch"),
    ("acknowledged-before-logged", "log_thread_write"),
    ("uptodate-before-quorum", "leader_process_ackepoch"),
)
WRONG_LATE = (  # with counterexamples that take longer to find
    ("ZOOKEEPER-3911", "learner_continue_sync"),
    ("ZOOKEEPER-4643", "learner_continue_sync"),
    ("ZOOKEEPER-4712", "orphaned_log_thread_write"),
    ("ZOOKEEPER-1136", "learner_continue_sync"),
    ("ZOOKEEPER-1154", "learner_process_newleader"),
    ("ZOOKEEPER-1156", "learner_process_trunc"),
    ("vote-by-sid", "leader_process_ackepoch"),
    ("earlier-epoch-accepted", "learner_process_leaderinfo"),
    ("no-trunc", "learner_continue_sync"),
)


@pytest.mark.parametrize(("variant", "step"), WRONG + WRONG_LATE)
def test_a_bug_violates_the_expected_guard_at_the_faulty_step(variant: str, step: str, golden) -> None:
    result = refine_counterexample(model, build_minimal_scope(variant), variant)
    assert result.misstep is not None
    assert result.misstep.step.startswith(f"{step}(")
    golden(result.misstep.reasons[0])
    golden(result.misstep.plain)


@pytest.mark.parametrize(
    "variant",
    [
        *("ZOOKEEPER-975", "value-mangled"),
        "ZOOKEEPER-4685",
        "ZOOKEEPER-4394",
    ],
)
def test_bugs_below_the_abstraction_refine(variant: str) -> None:
    """Abstract Zab allows any election and any crash, and its transactions have no values."""
    assert refine_counterexample(model, build_minimal_scope(variant), variant).misstep is None
