"""A leader sends no queued packet before it has queued NEWLEADER (``LearnerHandler.startSendingPackets``)."""

import pytest

from zabcheck.checker.counterexample.replay import replay_steps
from zabcheck.checker.result import Step, Trace
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model.zookeeper import Scope, model

ELECT, SEND = "elect(2, ⟨1, 2⟩)", "leader_send_newleader(2, 1)"
SCOPE = Scope(servers=2, discovery="coarse")


def list_enabled(scope, *steps):
    stepper = Stepper(model, scope)
    state = stepper.initial[0]
    for step in steps:
        state = stepper.take_step(state, step).state
    return {successor.step.instance.name for successor in stepper.list_successors(state)}


def test_diff_waits_for_newleader():
    assert "learner_process_diff" not in list_enabled(SCOPE, ELECT)
    assert "learner_process_diff" in list_enabled(SCOPE, ELECT, SEND)


@pytest.mark.parametrize("stored_steps", [2, 3])
def test_a_stored_trace_in_the_earlier_order_replays(stored_steps):
    steps = (
        Step("elect", {"leader": "2", "supporters": "⟨1, 2⟩"}, ()),
        Step("learner_process_diff", {"learner": "1", "leader": "2"}, ()),
        Step("leader_send_newleader", {"leader": "2", "learner": "1"}, ()),
    )
    trace = Trace("", {}, "", (), (), steps[:stored_steps])
    path, _, _, reason = replay_steps(Stepper(model, SCOPE).evaluator, trace)
    assert reason == ""
    assert [step.instance.name for step in path] == ["elect", "leader_send_newleader", "learner_process_diff"]


@pytest.mark.slow
def test_a_schedule_in_the_earlier_order_runs_to_its_end(zabcheck):
    steps = (ELECT, "learner_process_diff(1, 2)", SEND, "learner_process_newleader(1, 2)")
    schedule = zabcheck("zookeeper", servers=2, discovery="coarse").along(*steps)
    with pytest.raises(pytest.fail.Exception, match="holds after all 4 steps"):
        schedule.violates("P1s")
