"""Differential test of the `zookeeper` model against the packet rules.

The two are independent implementations of the protocol (see `zabcheck.traces.rules.packets`). Every safe run of the
model must conform under any faults, and a model with a bug that is visible on the wire must be rejected.
"""

from __future__ import annotations

from typing import Any

import pytest

from tests.traces.model_runs import random_run, scheduled_run
from zabcheck.checker import Options, check
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.traces.results.details.kinds import FindingKind

pytestmark = pytest.mark.slow

STEPS = 120
# Releases with the same switches have the same runs, so the latest one stands for them all.
DISTINCT_RELEASES = list({switches: release for release, switches in RELEASE_SWITCHES.items()}.values())
# Scope options for each kind of fault or granularity.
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


@pytest.mark.long_except("3.8.4", "3.8.8")
@pytest.mark.parametrize("release", DISTINCT_RELEASES)
def test_rules_accept_every_release_with_every_fault(release: str) -> None:
    """The rules find no violation in a random run, unless the model considers the run unsafe."""
    bounds: dict[str, Any] = {"transactions": 3, "timeouts": 1, "epochs": 5}
    for name, faults in FAULTS.items():
        run = random_run(Scope(release=release, **(bounds | faults)), f"{release} {name} 0", STEPS)
        violations = [finding for finding in run.outcome().findings if not finding.doubt]
        assert run.is_unsafe or not violations, (name, violations[0].observed, run.steps)


def list_join_steps(learner: int, leader: int, sync_mode: str) -> list[str]:
    """Return a follower's steps from connecting to receiving DIFF, TRUNC or SNAP."""
    return [
        f"connect({learner}, {leader})",
        f"leader_process_followerinfo({leader}, {learner})",
        f"learner_process_leaderinfo({learner}, {leader})",
        f"leader_process_ackepoch({leader}, {learner})",
        f"leader_send_newleader({leader}, {learner})",
        f"learner_process_{sync_mode}({learner}, {leader})",
    ]


def list_serve_steps(learner: int, leader: int) -> list[str]:
    """Return a follower's steps from NEWLEADER until it serves."""
    steps = [f"learner_continue_sync({learner})"] * 2 + [f"leader_process_ack({leader}, {learner})"]
    return [
        f"learner_process_newleader({learner}, {leader})",
        *steps,
        f"learner_process_uptodate({learner}, {leader})",
        *steps,
    ]


def test_detects_commit_with_one_copy(golden) -> None:
    """Server 1 acknowledges a proposal and then gets TRUNC. The leader's own copy then completes the commit."""
    steps = [
        "elect(3, ⟨1, 2, 3⟩)",
        *list_join_steps(1, 3, "diff"),
        *list_serve_steps(1, 3),
        *list_join_steps(2, 3, "diff"),
    ]
    steps += ["leader_process_request(3)", "learner_process_proposal(1, 3)", "log_thread_write(1)"]
    steps += ["leader_process_ack(3, 1)", "crash(1)", "leader_notice_end(3, 1)", "restart(1)", "join(1, 3)"]
    steps += [*list_join_steps(1, 3, "trunc"), "log_thread_write(3)"]
    run = scheduled_run(model.varied(Scope(), ("trunc-of-committed",)), steps)
    outcome = run.outcome()
    assert run.is_unsafe
    assert outcome.reason == "CommitSupport"
    commit = outcome.first.detail
    assert (commit.kind, commit.zxid, commit.holders) == (
        FindingKind.UNDER_REPLICATED_COMMIT,
        0x200000001,
        {3},
    )
    golden(outcome.remarks[0])


@pytest.mark.parametrize(
    ("variant", "violated", "bounds", "expected"),
    [
        ("ZOOKEEPER-1277", "LogContiguity", {"transactions": 2, "counter": 1}, "ProposalConsistent"),
        ("ZOOKEEPER-1136", "CommittedLogDurability", {}, "PacketOrder"),
    ],
)
def test_detects_counterexample_of_known_bug(
    variant: str, violated: str, bounds: dict[str, Any], expected: str
) -> None:
    scope = Scope(release="fixed", **bounds)
    result = check(model, scope, Options(properties=(violated,)), variant=variant)
    assert result.counterexample is not None
    run = scheduled_run(model.varied(scope, (variant,)), [s.name for s in result.counterexample.steps])
    assert expected in {finding.property for finding in run.outcome().findings}
