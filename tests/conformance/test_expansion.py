"""Expansion of coarse runs into the steps of real servers, without servers."""

from dataclasses import replace
from random import Random

import pytest

from tests.conformance.apache import runs
from tests.conformance.builds.script import Script
from tests.conformance.expansion_campaign import (
    SCOPES,
    STEPS,
    check_expansion,
    get_evaluator,
)
from zabcheck import check
from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.counterexample.replay import confirm_violation, replay_trace
from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.checks.search import prepare_query
from zabcheck.conformance.apache.random_runs import generate_run
from zabcheck.conformance.expansion import expand_run
from zabcheck.model.zookeeper import model

pytestmark = pytest.mark.slow


def find_counterexample(variant, **bounds):
    query = prepare_query(model, bounds, variant=(variant,))
    return replay_trace(model, query.varied_scope, check(model, bounds, variant=(variant,)).counterexample)


def expand(run, **options):
    return expand_run(run.evaluator, run.path, run.states, run.result.trace, **options)


@pytest.mark.parametrize("name", SCOPES)
def test_random_run_expands_into_a_run_of_the_fine_model(name):
    run = generate_run(get_evaluator("3.8.0", **SCOPES[name]), Random(0), STEPS)
    fine = expand_run(run.evaluator, run.path, run.states)
    check_expansion(run, fine)
    assert fine.expansion.steps == len(fine.path)


def test_restarted_leader_sends_snap_in_place_of_diff():
    script = Script({"release": "3.8.0", "discovery": "coarse", "grain": "coarse", "crashes": 2}, "P1s")
    runs.settle_after_each(
        script, "elect(3, (1, 2, 3))", "leader_process_request(3)", "crash(3)", "restart(3)"
    )
    runs.settle_after_each(script, "elect(2, (1, 2))", "join(3, 2)", "crash(2)", "restart(2)")
    runs.settle_after_each(script, "elect(2, (1, 2))", "join(3, 2)")
    run = runs.finish(script)
    fine = expand_run(run.evaluator, run.path, run.states)
    check_expansion(run, fine)
    (number,) = fine.expansion.replaced
    assert (
        f"step {number}, learner_process_diff(3, 2), in its fine step learner_process_snap(3, 2)"
        in fine.step_names
    )


@pytest.mark.parametrize(("fault", "choices"), [("crash_during", "1"), ("fail_during", "0,1")])
def test_refuses_an_interruption_that_the_harness_cannot_make(fault, choices):
    stepper = Stepper(model, model.scope(storage="fine", discovery="coarse", history=0, write_failures=1))
    taken = stepper.take_step(stepper.initial[0], f"{fault}(3, elect, ⟨3, ⟨2, 3⟩⟩) #{choices}")
    with pytest.raises(UsageError, match=rf"step 1, {fault}.* cannot be replayed on Apache ZooKeeper"):
        expand_run(stepper.evaluator, [taken.step], [stepper.initial[0], taken.state])


@pytest.mark.long_except("ZOOKEEPER-3911", "uptodate-forgotten")
@pytest.mark.parametrize(
    "variant",
    [
        "ZOOKEEPER-5094",  # an invariant
        "ZOOKEEPER-3911",  # an assertion that fails within a coarse step
        "uptodate-forgotten",  # a deadlock
        "epoch-strands-server",  # a recoverable property
        "reconfig-activated-early",
    ],
)
def test_expanded_counterexample_replays_as_a_trace_of_the_fine_model(variant):
    run = find_counterexample(variant, grain="coarse")
    fine, original = expand(run), run.result.trace
    check_expansion(run, fine)
    since = original.since and sum(origin < original.since for origin in fine.origins)
    trace = build_trace(fine.evaluator, fine.states, fine.path)
    trace = replace(trace, property=original.property, arguments=original.arguments, since=since)
    assert confirm_violation(replay_trace(model, fine.evaluator.scope, trace)).result.trace


def test_fine_run_gains_only_the_replies_before_a_crash():
    run = find_counterexample("ZOOKEEPER-2845", storage="fine")
    unchanged = expand(run)
    assert (unchanged.path, unchanged.states, unchanged.expansion) == (run.path, run.states, None)
    replied = expand(run, adds_replies=True)
    crash = next(index for index, step in enumerate(run.path) if step.instance.name == "crash")
    assert replied.path[crash].instance.name == "commit_thread_apply"
    assert replied.path[:crash] + replied.path[crash + 1 :] == run.path
    assert replied.step_names[-1] == f"step {len(run.path)}, {run.path[-1].instance}"


def test_matching_states_do_not_suffice_without_the_violation():
    run = find_counterexample("ZOOKEEPER-4925")
    assert expand_run(run.evaluator, run.path, run.states).expansion
    with pytest.raises(UsageError):
        expand(run)


def test_a_trace_that_needs_a_small_counter_is_not_sent_back_to_the_checker():
    with pytest.raises(UsageError) as raised:
        expand(find_counterexample("ZOOKEEPER-1277"))
    assert raised.value.hint.startswith("omit --on")
    assert raised.value.hint.endswith("--counter")
