"""A crash or a failed write can interrupt any step."""

import copy
import sys
from contextlib import suppress
from random import Random

import pytest

import zabcheck
from tests.model.zookeeper.test_remedies import COARSE, Run
from zabcheck.checker import Options, require
from zabcheck.checker.dsl.declarations import Transition
from zabcheck.checker.dsl.primitives import try_step
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.switches import NEWLEADER_STEPS, Sync
from zabcheck.model.zookeeper.protocol import threads
from zabcheck.model.zookeeper.random_options import draw_options
from zabcheck.model.zookeeper.state.log import DurableHistory, Stored
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.model.zookeeper.state.writes import WriteFailedError


def read_files(me):
    return me.accepted_epoch, me.current_epoch, me.disk.value, me.configuration


def observe_files(state, instance):
    """Run a step on plain objects, and return the files that each server has at any line, without the model's hook."""
    seen = {sid: [read_files(me)] for sid, me in state.servers.items()}

    def trace(frame, _event, _argument):
        for sid, me in state.servers.items():
            if (files := read_files(me)) != seen[sid][-1]:
                seen[sid].append(files)
        return trace if "/zookeeper/" in frame.f_code.co_filename else None

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        assert try_step(instance.function, state, *instance.arguments)
    finally:
        sys.settrace(previous)
    return seen


def list_files_after_crash(stepper, state, sid, instance):
    evaluator = stepper.evaluator
    return [
        read_files(evaluator.load_proxy(after).servers[sid])
        for each in evaluator.selection.transitions
        if each.name == "crash_during"
        and tuple(each.arguments) == (sid, instance.name, tuple(instance.arguments))
        for _, after in evaluator.successors(state, each)
    ]


def check_walk(seed):
    """Check each ordinary step of a random walk, and return how many had files that only a crash can leave."""
    random = Random(seed)
    options = draw_options(random) | {"crashes": 99, "release": random.choice(("fixed", "3.8.4", "3.9.6"))}
    options |= {"servers": 3, "absent": 0, "observers": 0, "spares": 1, "grain": "coarse", "start": "cold"}
    options["election"] = random.choice(("coarse", options["election"]))
    stepper, count = Stepper(model, Scope(**options), ("SameZxid",)), 0
    evaluator, state = stepper.evaluator, stepper.initial[0]
    steps = [i for i in evaluator.selection.transitions if i.name not in ("crash_during", "fail_during")]
    for _ in range(150):
        allows_fault = random.random() < 0.1
        candidates = (i for i in random.sample(steps, len(steps)) if allows_fault or not is_fault(i))
        found = next(((i, after) for i in candidates for _, after in evaluator.successors(state, i)), None)
        if found is None:
            continue
        instance, after = found
        if not (is_fault(instance) or model.transitions[instance.name].environment):
            for sid, files in observe_files(copy.deepcopy(evaluator.load_proxy(state)), instance).items():
                for between in files[1:-1]:
                    assert between in list_files_after_crash(stepper, state, sid, instance), instance
                    count += 1
        state = after
    return count


def is_fault(instance):
    return model.transitions[instance.name].fault


@pytest.mark.slow
@pytest.mark.parametrize("first", [0, pytest.param(100, marks=pytest.mark.long)])
def test_a_crash_can_leave_the_files_that_a_server_has_at_any_line_of_a_step(first):
    assert sum(map(check_walk, range(first, first + (40 if first else 4)))) >= 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bounds", "compose"),
    [
        ({"election": "coarse", "discovery": "coarse", "storage": "coarse"}, False),
        pytest.param({"election": "coarse", "storage": "fine"}, False, marks=pytest.mark.long),
        pytest.param({}, True, marks=pytest.mark.long),
    ],
)
def test_the_coarse_grain_loses_a_write_if_the_epoch_precedes_the_log(bounds, compose):
    order = (Sync.SNAPSHOT, Sync.EPOCH, Sync.LOG_COMMITTED, Sync.ACK_NEWLEADER)
    assert sorted(order, key=str) == sorted(NEWLEADER_STEPS["zookeeper-4394"], key=str)
    scope = zabcheck.model.shipped("failover").scope(crashes=2, changed=(("newleader", order),), **bounds)
    options = Options(("LeaderLogCompleteness",), compose=compose, workers=1, cache=False)
    result = zabcheck.check("failover", scope, options)
    assert result.verdict == "violated"
    assert "crash_during" in [step.transition for step in result.counterexample.steps]


def start_serving(*variants, **bounds):
    run = Run(*variants, **COARSE | bounds)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    return run


def list_outcomes(run, step, sid):
    return [
        copy.deepcopy(run.stepper.evaluator.load_proxy(outcome.state).servers[sid])
        for outcome in run.stepper.list_outcomes(run.states[-1], step)
    ]


def test_a_plain_assignment_in_an_edited_handler_is_a_durable_write(monkeypatch):
    def acknowledge_and_raise_epoch(me, _txn, _out):
        me.current_epoch += 1

    run = start_serving()
    monkeypatch.setattr(threads, "acknowledge", acknowledge_and_raise_epoch)
    (crashed,) = list_outcomes(run, "crash_during(3, leader_process_request, ⟨3⟩)", 3)
    assert (crashed.role, crashed.current_epoch, str(crashed.disk.zxid)) == (Role.DOWN, 2, "2.1")


def wipe(_stored):
    return Stored()


@pytest.mark.parametrize(
    "write",
    [
        lambda me: setattr(me.disk, "value", Stored()),
        lambda me: me.disk.apply(wipe),
        lambda me: setattr(me, "disk", DurableHistory()),
    ],
    ids=["value", "apply", "field"],
)
def test_any_change_of_the_disk_is_a_durable_write(write, monkeypatch):
    run = start_serving()
    monkeypatch.setattr(threads, "acknowledge", lambda me, _txn, _out: write(me))
    (crashed,) = list_outcomes(run, "crash_during(3, leader_process_request, ⟨3⟩)", 3)
    assert (crashed.role, str(crashed.disk.zxid)) == (Role.DOWN, "2.1")


def test_a_handler_cannot_catch_a_crash(monkeypatch):
    def raise_epoch(me, _txn, _out):
        with suppress(Exception):
            me.current_epoch += 1

    run = start_serving()
    monkeypatch.setattr(threads, "acknowledge", raise_epoch)
    (crashed,) = list_outcomes(run, "crash_during(3, leader_process_request, ⟨3⟩)", 3)
    assert (crashed.role, crashed.current_epoch) == (Role.DOWN, 2)


def test_a_handler_that_catches_a_failed_snapshot_keeps_the_server_alive(monkeypatch):
    def take_snapshot(me, _txn, _out):
        with suppress(WriteFailedError):
            me.disk.take_snapshot(me.tree.value)

    run = start_serving(write_failures=1)
    monkeypatch.setattr(threads, "acknowledge", take_snapshot)
    (leader,) = list_outcomes(run, "fail_during(3, leader_process_request, ⟨3⟩)", 3)
    assert leader.role is Role.LEADING


def test_a_crash_interrupts_a_step_that_a_preset_adds(monkeypatch):
    def raise_both_epochs(state):
        require(state.servers[3].disk.zxid.epoch == 2)
        state.servers[1].accepted_epoch += 1
        state.servers[1].current_epoch += 1

    monkeypatch.setitem(model.transitions, "added", Transition("added", raise_both_epochs, None))
    run = start_serving()
    run.take("leader_process_request(3)")
    (crashed,) = list_outcomes(run, "crash_during(1, added, ⟨⟩)", 1)
    assert (crashed.role, crashed.accepted_epoch, crashed.current_epoch) == (Role.DOWN, 3, 2)


def test_a_step_with_one_write_is_not_interrupted():
    assert not list_outcomes(start_serving(), "crash_during(3, leader_process_request, ⟨3⟩)", 3)


@pytest.mark.parametrize("storage", ["coarse", "fine"])
@pytest.mark.parametrize(
    ("variants", "logs"),
    [
        ((), [["1.1", "2.1", "2.2"], ["1.1", "2.1"]]),
        (("truncs-newest-first=no",), [["1.1", "2.2", "2.3"], ["1.1", "2.3"]]),
    ],
)
def test_a_crash_during_trunc_keeps_the_records_of_the_files_that_remain(variants, logs, storage):
    run = start_serving(*variants, transactions=3, crashes=2, storage=storage)
    run.take(*["leader_process_request(3)"] * 3, "crash(3)", "restart(3)")
    run.settle(1, 2, 3)
    run.take("elect(2, ⟨1, 2⟩)", "join(3, 2)", "leader_send_newleader(2, 3)")
    crashed = list_outcomes(run, "crash_during(3, learner_process_trunc, ⟨3, 2⟩)", 3)
    assert [[str(txn.zxid) for txn in me.disk.log] for me in crashed] == logs


@pytest.mark.parametrize(
    ("variants", "after_accepted_epoch"),
    [((), (Role.LOOKING, 1, 1)), (("resigns-without-epoch=no",), (Role.LEADING, 1, 2))],
)
def test_either_epoch_file_of_a_leader_can_fail(variants, after_accepted_epoch):
    run = Run(*variants, write_failures=1, **COARSE)
    leaders = list_outcomes(run, "fail_during(3, elect, ⟨3, ⟨1, 2, 3⟩⟩)", 3)
    outcomes = {(me.role, me.accepted_epoch, me.current_epoch) for me in leaders}
    assert outcomes == {after_accepted_epoch, (Role.LOOKING, 2, 1)}


@pytest.mark.parametrize(("variants", "promised"), [((), 1), (("writes-epoch-first=no",), 2)])
def test_a_learner_leaves_if_it_cannot_write_its_accepted_epoch(variants, promised):
    run = Run(*variants, write_failures=1, **COARSE)
    (learner,) = list_outcomes(run, "fail_during(1, elect, ⟨3, ⟨1, 2, 3⟩⟩)", 1)
    assert (learner.role, learner.accepted_epoch, learner.promised_epoch) == (Role.LOOKING, 1, promised)


def test_only_a_server_that_survives_a_failed_log_write_rejoins_without_the_record():
    step = "fail_during(3, leader_process_request, ⟨3⟩)"
    assert not list_outcomes(start_serving(write_failures=1), step, 3)
    (leader,) = list_outcomes(start_serving("stops-when-log-fails=no", write_failures=1), step, 3)
    assert (leader.phase, str(leader.disk.zxid)) == (Phase.ELECTION, "1.1")
