"""The differential test: what the model `zookeeper` does on the wire is what the rules over packets allow.

Model and rules are two readings of the protocol, see `zabcheck.traces.rules`. So every run of the model conforms,
whatever fails in it, unless the run breaks its own guarantees; and a model with a bug that shows on the wire is caught.
"""

from __future__ import annotations

from typing import Any

import pytest

from tests.traces.model_runs import random_run, scheduled_run
from zabcheck.checker import Options, check
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES

WALKS = 10
"""Runs of each release with each kind of fault, in the campaign."""
STEPS = 120
FAULTS: dict[str, dict[str, Any]] = {
    "crashes": {"crashes": 3},
    "partitions": {"partitions": 2},
    "time-outs": {"timeouts": 4},
    "observers": {"observers": 1},
    "snapshots": {"window": 1, "crashes": 2},
    "files": {"storage": "fine", "window": 1, "crashes": 2},
    "coarse": {"grain": "coarse", "crashes": 2},
    "five servers": {"servers": 5, "crashes": 2},
}
"""The kinds of fault, and of grain, as bounds of the model."""


def agree(release: str, faults: str, seed: int) -> None:
    """Demand that the rules find nothing in a run that keeps committed transactions safe."""
    bounds: dict[str, Any] = {"transactions": 3, "timeouts": 1, "epochs": 5}
    scope = Scope(release=release, **(bounds | FAULTS[faults]))
    run = random_run(scope, f"{release} {faults} {seed}", STEPS)
    violations = [found for found in run.outcome().findings if not found.doubt]
    assert run.is_unsafe or not violations, (violations[0].observed, run.steps)


@pytest.mark.parametrize("number", range(len(FAULTS)), ids=list(FAULTS))
def test_a_sample(number: int) -> None:
    release = list(RELEASE_SWITCHES)[-1 - 2 * number]
    agree(release, list(FAULTS)[number], 0)


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASE_SWITCHES)
@pytest.mark.parametrize("faults", FAULTS)
def test_every_release_with_every_fault(release: str, faults: str) -> None:
    for seed in range(WALKS):
        agree(release, faults, seed)


def joins(learner: int, leader: int, then: str) -> list[str]:
    """The steps of a follower up to its synchronization."""
    return [
        f"connect({learner}, {leader})",
        f"leader_process_followerinfo({leader}, {learner})",
        f"learner_process_leaderinfo({learner}, {leader})",
        f"leader_process_ackepoch({leader}, {learner})",
        f"leader_send_newleader({leader}, {learner})",
        f"learner_process_{then}({learner}, {leader})",
    ]


def serves(learner: int, leader: int) -> list[str]:
    """The steps from NEWLEADER until a follower serves."""
    steps = [f"learner_continue_sync({learner})"] * 2 + [f"leader_process_ack({leader}, {learner})"]
    return [
        f"learner_process_newleader({learner}, {leader})",
        *steps,
        f"learner_process_uptodate({learner}, {leader})",
        *steps,
    ]


def test_a_commit_with_one_copy_is_seen() -> None:
    """Server 1 acknowledges a proposal and is told to cut it off; then the leader's own copy makes it committed."""
    steps = ["elect(3, ⟨1, 2, 3⟩)", *joins(1, 3, "diff"), *serves(1, 3), *joins(2, 3, "diff")]
    steps += ["leader_process_request(3)", "learner_process_proposal(1, 3)", "log_thread_write(1)"]
    steps += ["leader_process_ack(3, 1)", "crash(1)", "leader_notice_end(3, 1)", "restart(1)", "join(1, 3)"]
    steps += [*joins(1, 3, "trunc"), "log_thread_write(3)"]
    run = scheduled_run(model.varied(Scope(), ("trunc-of-committed",)), steps)
    outcome = run.outcome()
    assert run.is_unsafe
    assert outcome.reason == "CommitSupport"
    assert "0x200000001 was committed with one copy on disk" in outcome.remarks[0]


@pytest.mark.parametrize(
    ("variant", "broken", "bounds", "expected"),
    [
        ("ZOOKEEPER-1277", "LogContiguity", {"transactions": 2, "counter": 1}, "ProposalConsistent"),
        ("ZOOKEEPER-1136", "CommittedLogDurability", {}, "PacketOrder"),
    ],
)
def test_a_bug_is_seen(variant: str, broken: str, bounds: dict[str, Any], expected: str) -> None:
    scope = Scope(release="fixed", **bounds)
    result = check(model, scope, Options(properties=(broken,)), variant=variant)
    assert result.counterexample is not None
    run = scheduled_run(model.varied(scope, (variant,)), [s.name for s in result.counterexample.steps])
    assert expected in {found.property for found in run.outcome().findings}
