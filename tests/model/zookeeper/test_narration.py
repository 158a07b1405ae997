"""The descriptions of steps stay true if the handlers are edited."""

import re
from random import Random
from types import SimpleNamespace

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.protocol import election, threads
from zabcheck.model.zookeeper.state.messages import Vote
from zabcheck.model.zookeeper.transitions.election_narration import _explain_preference
from zabcheck.reports.text.trace_table import format_trace_table


@pytest.mark.parametrize(
    ("key", "winner", "loser", "reason"),
    [
        (lambda v: (v.epoch, v.zxid, v.leader), (1, 1, 1, 3), (2, 2, 1, 2), " (higher epoch)"),
        (lambda v: (v.epoch, v.zxid, v.leader), (3, 2, 1, 2), (2, 1, 5, 2), " (higher zxid)"),
        (lambda v: (v.zxid, v.leader), (3, 1, 1, 3), (2, 1, 1, 2), " (higher id)"),
        (lambda v: (v.epoch, v.zxid.counter, v.leader), (3, 2, 1, 2), (2, 1, 1, 2), " (higher id)"),
        (lambda v: (v.epoch, v.zxid.counter, v.leader), (1, 1, 5, 2), (2, 2, 1, 2), ""),
        (lambda v: (v.epoch, v.zxid, -v.leader), (1, 1, 1, 2), (2, 1, 1, 2), ""),
    ],
)
def test_reason_for_a_vote_follows_the_order_in_use(monkeypatch, key, winner, loser, reason):
    monkeypatch.setattr(election, "prefers_vote", lambda _, new, current: key(new) > key(current))
    votes = (Vote(sid, Zxid(*zxid), epoch) for sid, *zxid, epoch in (winner, loser))
    assert _explain_preference(SimpleNamespace(), *votes) == reason


EPOCH_FILES = {"accepted_epoch": "acceptedEpoch", "current_epoch": "currentEpoch"}


def list_untold_writes(steps):
    """Return the changes of epoch files that the steps do not mention for that server, and the number of all."""
    writes = [
        (step.story, match[1], f"{EPOCH_FILES[match[2]]} {change.after}")
        for step in steps
        for change in step.changes
        if (match := re.fullmatch(rf"servers\[(\d)\]\.({'|'.join(EPOCH_FILES)})", change.field))
    ]
    untold = [each for each in writes if not re.search(r"(^|; )server {1} [^;]*{2}".format(*each), each[0])]
    return untold, len(writes)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        {"grain": "fine", "release": "3.8.0"},
        {"grain": "coarse", "discovery": "coarse", "release": "fixed"},
        {"grain": "coarse", "election": "abstract", "release": "3.4.0", "write_failures": 1},
        {
            "grain": "coarse",
            "release": "3.9.6",
            "storage": "fine",
            "late_acks": 1,
            "crashes": 2,
            "write_failures": 2,
        },
        {"election": "fine", "servers": 1, "release": "fixed"},
    ],
    ids=str,
)
def test_a_step_mentions_each_epoch_file_that_it_writes(options):
    stepper, random, steps = Stepper(model, Scope(**options), (), ()), Random(0), []
    for _ in range(5):
        states, path = [stepper.initial[0]], []
        while len(path) < 60 and (successors := list(stepper.list_successors(states[-1]))):
            taken = random.choice(successors)
            states.append(taken.state)
            path.append(taken.step)
        steps += build_trace(stepper.evaluator, states, path).steps
    untold, count = list_untold_writes(steps)
    assert (untold, count > 5) == ([], True)


@pytest.mark.slow
def test_an_edit_that_writes_an_epoch_with_a_proposal_is_shown_and_blamed(monkeypatch):
    def acknowledge(me, txn, out, original=threads.acknowledge):
        me.set_accepted_epoch(txn.zxid.epoch + 1)
        me.current_epoch = txn.zxid.epoch + 1
        original(me, txn, out)

    monkeypatch.setattr(threads, "acknowledge", acknowledge)
    options = zabcheck.Options(("CommitConsistency",), cache=False)
    trace = zabcheck.check("failover", {"election": "coarse"}, options, engine="interpreted").counterexample
    assert list_untold_writes(trace.steps) == ([], 2)
    assert trace.followed.reason.endswith("enters epoch 3 before that epoch has a leader")


@pytest.mark.slow
@needs_core
def test_the_summary_of_a_failed_epoch_write_names_its_faults_and_the_step_that_differs():
    trace = zabcheck.check("zookeeper", variant="failed-write-reuses-epoch").counterexample
    table = " ".join(" ".join(format_trace_table(trace.steps, trace.followed, 400, "")).split())
    faults = {number: step for number, step in enumerate(trace.steps, 1) if step.fault}
    assert [step.words for step in faults.values() if step.words not in table] == []
    failure = next(number for number, step in faults.items() if step.transition == "fail_during")
    assert trace.followed.expected.startswith(f"in step {failure}, ")
    assert "configuration" not in table
