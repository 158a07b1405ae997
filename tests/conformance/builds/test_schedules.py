"""The stored schedules, replayed on the model."""

import dataclasses

import pytest

from tests.conformance.builds.script import Script
from zabcheck.checker import UsageError
from zabcheck.conformance.builds.judges import JUDGES
from zabcheck.conformance.builds.schedule import load_schedules, replay_on_model
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs

SCHEDULES = load_schedules()


def violates(run, name):
    """Return whether an assertion fails, or an invariant is false, in some state of the run.

    A liveness property is violated if its goal is still false after recovery.
    """
    evaluator = run.evaluator
    if goals := [
        evaluator.selection.predicates[live.goal] for live in evaluator.selection.liveness_instances
    ]:
        run.recover()
        return not all(evaluator.evaluate(run.states[-1], *goal) for goal in goals)
    return any(
        name in state[evaluator.schema.failed_index]
        or not all(
            evaluator.evaluate(state, prop, instance) for prop, instance in evaluator.selection.predicates
        )
        for state in reversed(run.states)
    )


@pytest.mark.slow
@pytest.mark.parametrize("schedule", SCHEDULES, ids=lambda schedule: f"{schedule.bug}.{schedule.variant}")
def test_schedule_violates_its_property_in_an_affected_release(schedule):
    run = Script(schedule.options, schedule.violates)
    run.take(*schedule.steps)
    if not violates(run, schedule.violates):
        run.recover()
        assert violates(run, schedule.violates)
    assert schedule.bug in {bug.name for bug in list_release_bugs(schedule.options["release"])}
    assert schedule.judge in JUDGES


@pytest.mark.slow
@pytest.mark.parametrize(
    "bug",
    ["epoch-strands-server", "reconfig-leader-removed", "reconfig-stalls-writes", "reconfig-strands-server"],
)
def test_model_recovers_from_a_liveness_schedule_once_the_bug_is_fixed(bug):
    (schedule,) = (schedule for schedule in SCHEDULES if schedule.bug == bug)
    run = Script(schedule.options | {"release": "fixed"}, schedule.violates)
    for step in schedule.steps:
        run.try_take(step)
    assert run.steps[-1] == schedule.steps[-1]
    assert not violates(run, schedule.violates)


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["unapplied-diff", "trunc-after-snap"])
@pytest.mark.parametrize("has_bug", [True, False])
def test_schedule_needs_its_bug_and_no_other(bug, has_bug):
    (schedule,) = (schedule for schedule in SCHEDULES if schedule.bug == bug)
    changed = tuple(find_bug(bug).switches.items()) if has_bug else ()
    run = Script(schedule.options | {"release": "fixed", "changed": changed}, schedule.violates)
    for step in schedule.steps:
        run.try_take(step)
    assert run.steps[-1] == schedule.steps[-1]
    run.recover()
    assert violates(run, schedule.violates) == has_bug


def test_schedules_cover_twelve_bugs_and_both_variants_of_the_lost_write():
    assert len({schedule.bug for schedule in SCHEDULES}) >= 12
    variants = [schedule.variant for schedule in SCHEDULES if schedule.bug == "trunc-of-committed"]
    assert variants == ["stale-ack", "unapplied"]


def test_step_that_the_model_cannot_take_is_an_error():
    outdated = dataclasses.replace(SCHEDULES[0], setup=["read(1)", "log_thread_write(1)"])
    with pytest.raises(UsageError, match=r"step 2, log_thread_write\(1\), is not enabled"):
        replay_on_model(outdated)
