"""The turning point of known violations: the step that is the mistake, not the one in which it shows."""

from __future__ import annotations

import pytest

import zabcheck


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "variant", "step", "lost_at"),
    [
        ("zookeeper", "ZOOKEEPER-4643", "learner_continue_sync", "leads epoch 4"),
        ("zab", "leader-keeps-its-history", "leader_process_ackepoch", "leads epoch 2"),
    ],
)
def test_the_proved_protocol_names_it(model: str, variant: str, step: str, lost_at: str) -> None:
    """A committed transaction is missing at the new leader, because of a step before that."""
    run = zabcheck.check(model, variant=variant).counterexample
    assert run is not None
    assert run.followed is not None
    course = run.followed
    assert course.subject.startswith("transaction ")
    assert course.turning_point is not None
    assert run.steps[course.turning_point - 1].transition == step
    assert course.reason
    last = course.moments[-1]
    assert last.status == "committed"
    assert (lost_at, "") in [
        (standing.role, standing.place) for standing in last.standings if standing.active
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "reason", "status"),
    [
        ("ZOOKEEPER-4646", "server 2 enters epoch 3 before", "committed, but on the disk of server 3 only"),
        ("ZOOKEEPER-1277", "the counter of the zxid runs over into the epoch", ""),
        ("ZOOKEEPER-1419", "votes compare in a circle", ""),
        ("ZOOKEEPER-3769", "half a notification ends the thread", ""),
    ],
)
def test_a_story_says_what_went_wrong(bug: str, reason: str, status: str) -> None:
    """Also where the proved protocol has no step like it, or the same steps are possible without the bug."""
    run = zabcheck.check("zookeeper", variant=bug).counterexample
    assert run is not None
    assert run.followed is not None
    assert run.followed.reason.startswith(reason)
    assert run.followed.moments[-1].status == status


@pytest.mark.slow
def test_what_should_have_been_can_come_before_it() -> None:
    """The epoch is written in any case; without the bug the log was written before."""
    run = zabcheck.check("zookeeper", variant="ZOOKEEPER-4646").counterexample
    assert run is not None
    assert run.followed is not None
    assert run.compared is not None
    assert run.compared.parted == 26
    assert (run.followed.turning_point, run.followed.expected) == (
        27,
        "server 2 writes 2.1 to disk and applies it",
    )


@pytest.mark.slow
def test_a_release_has_the_reason_of_the_bug_that_was_found() -> None:
    run = zabcheck.check("zookeeper", {"release": "3.8.3"}).counterexample
    assert run is not None
    assert run.followed is not None
    assert run.followed.reason.startswith("the log thread acknowledges a proposal before NEWLEADER")


def test_a_recipe_is_compared_with_itself_without_the_bug() -> None:
    """Where nothing was proved, it is the first step that the recipe does not take once it is right."""
    run = zabcheck.check("lock", variant="finds-without-sync").counterexample
    assert run is not None
    assert run.followed is not None
    assert run.compared is not None
    assert run.followed.turning_point is not None
    assert len(run.compared.steps) == run.followed.turning_point - 1 == 6
    assert (
        run.followed.reason == "the node of a write that is still under way is not found, and another is made"
    )
    assert run.followed.expected == "c1 syncs"
    assert run.followed.moments[-1].standings[0].role == (
        "waits for an event with /lock/c1.1-0 and /lock/c1.1-2"
    )
