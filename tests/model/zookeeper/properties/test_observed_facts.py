"""Properties observe the ACK of NEWLEADER and the established epoch, which epoch files and queues may misstate."""

import pytest

from tests.checker.agreement import needs_core
from tests.model.zookeeper.test_remedies import COARSE, Run
from zabcheck.checker import Options, check
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.ensemble import EnsembleOutbox
from zabcheck.model.zookeeper.properties import durability
from zabcheck.model.zookeeper.protocol import learner
from zabcheck.model.zookeeper.state.events import EpochEstablished

pytestmark = needs_core


def check_property(name, variant=(), **bounds):
    scope = {"release": "fixed", **COARSE, **bounds}
    options = Options(properties=(name,), workers=1, cache=False)
    return check(model, scope, options, variant=variant).properties[name].verdict


def skip_step(monkeypatch, step):
    monkeypatch.setitem(learner.SYNC_STEP_HANDLERS, step, lambda _me, _out: None)


def test_a_learner_is_not_synchronized_because_another_leader_proposed_the_same_epoch(monkeypatch):
    run = Run(election="abstract", grain="coarse", crashes=2, timeouts=1)
    run.take("join(1, 3)")
    run.settle(1, 3)
    run.take("leader_process_request(3)", "crash(3)", "learner_notice_end(1, 3)", "restart(3)")
    run.take("join(1, 2)", "learner_time_out(1, 2)")  # server 2 proposes epoch 3
    run.take(
        "join(1, 3)", "learner_process_leaderinfo(1, 3)", "leader_process_ackepoch(3, 1)"
    )  # so does server 3
    run.take("crash(3)", "restart(3)", "join(3, 2)", "learner_process_leaderinfo(3, 2)")
    state = run.stepper.evaluator.load_proxy(run.states[-1])
    assert state.servers[3].current_epoch == state.servers[2].epoch == 3
    assert durability.process_consistency(state, 3, 2)
    monkeypatch.setattr(durability, "_has_acked_newleader", lambda *_: True)  # as the equal epochs suggest
    assert not durability.process_consistency(state, 3, 2)


@pytest.mark.slow
def test_process_consistency_covers_a_learner_that_does_not_write_its_epoch(monkeypatch):
    skip_step(monkeypatch, Sync.EPOCH)
    assert check_property("ProcessConsistency", "value-mangled", crashes=0) == "violated"


@pytest.mark.slow
def test_commit_consistency_covers_a_learner_that_does_not_write_its_epoch(monkeypatch):
    skip_step(monkeypatch, Sync.EPOCH)
    monkeypatch.setattr(learner, "apply_while_syncing", lambda _me, _txn: None)
    lagging_server = {"start": "divergent", "history": 2, "crashes": 0, "transactions": 0}
    assert check_property("CommitConsistency", **lagging_server) == "violated"


@pytest.mark.slow
def test_serving_in_an_epoch_that_is_not_established_violates_commit_consistency(monkeypatch):
    observe = EnsembleOutbox.observe
    monkeypatch.setattr(
        EnsembleOutbox,
        "observe",
        lambda out, event: isinstance(event, EpochEstablished) or observe(out, event),
    )
    assert check_property("CommitConsistency", crashes=0, transactions=0) == "violated"


@pytest.mark.slow
def test_a_diff_that_is_applied_but_not_logged_violates_ack_durability(monkeypatch):
    def apply_without_logging(me, _out):
        for _ in me.packets_committed.value:
            learner.apply_while_syncing(me, me.not_logged.remove_first())
        me.packets_committed.clear()

    monkeypatch.setitem(learner.SYNC_STEP_HANDLERS, Sync.LOG_COMMITTED, apply_without_logging)
    assert check_property("AckDurability", crashes=0) == "violated"


@pytest.mark.slow
def test_a_snap_that_is_not_saved_violates_ack_durability(monkeypatch):
    skip_step(monkeypatch, Sync.SNAPSHOT)
    assert check_property("AckDurability", crashes=0, window=1) == "violated"
