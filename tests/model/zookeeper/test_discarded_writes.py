"""The ways in which a discarded write survives in files or in memory, and when `UncommittedDiscarded` is exercised."""

import pytest

from tests.model.zookeeper.test_remedies import COARSE, Run
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check, choose
from zabcheck.cli.main import main
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.model import shipped
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper import Scope, ensemble
from zabcheck.model.zookeeper.presets.restart import RestartScope
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.state.log import Stored, make_log
from zabcheck.model.zookeeper.state.messages import Trunc
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.model.zookeeper.state.storage import Files
from zabcheck.model.zookeeper.transitions import replication

GUARANTEE = Options(("P2",), cache=False)


def discard_and_rejoin(run):
    """Cut off leader 3, which alone has logged a write. It rejoins the next epoch, and then restarts."""
    run.take("partition(1, 3)", "partition(2, 3)")
    run.settle(1, 2, 3)
    run.take("leader_lose_quorum(3)", "heal(1, 3)", "heal(2, 3)")
    run.take("elect(2, ⟨1, 2⟩)")
    run.settle(1, 2)
    run.take("join(3, 2)")
    run.settle(1, 2, 3)
    assert run.get_server(3).phase is Phase.BROADCAST
    served = run.list_zxids(3)
    run.take("crash(3)", "restart(3)")
    assert run.list_zxids(3) == served
    return run


def run_snapshot_during_shutdown(*variants, **bounds):
    run = Run(*variants, storage="fine", snapshots=1, transactions=2, partitions=2, **COARSE, **bounds)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)", "start_slow_snapshot(3)")
    return discard_and_rejoin(run)


def run_trunc_after_snap(*variants):
    """Server 3 receives 1.1 and 1.2 by SNAP, so its log has only the write that it then proposes."""
    options = {"history": 0, "window": 1, "transactions": 3, "partitions": 2, "crashes": 2}
    run = Run(*variants, storage="fine", **options, **COARSE)
    run.take("elect(2, ⟨1, 2⟩)")
    for step in ("leader_process_request(2)", "leader_process_request(2)", "join(3, 2)"):
        run.settle(1, 2)
        run.take(step)
    run.settle(1, 2, 3)
    run.take("crash(2)", "restart(2)")
    run.settle(1, 2, 3)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)")
    return discard_and_rejoin(run)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variants", "bounds", "is_kept"),
    [
        ((), {}, False),
        (("ZOOKEEPER-1549", "trunc-after-snap"), {}, False),
        (("snapshot-during-shutdown",), {}, True),
        ((), {"release": "3.8.6"}, True),
        ((), {"release": "3.9.3"}, False),
        ((), {"release": "3.9.5"}, True),
    ],
)
def test_a_snapshot_that_overlaps_the_shutdown_keeps_the_write(variants, bounds, is_kept, tmp_path):
    run = run_snapshot_during_shutdown(*variants, **bounds)
    assert run.list_zxids(3) == (["1.1", "2.1", *["2.2"] * is_kept],) * 2
    replayed = replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path)
    assert (replayed.difference, replayed.steps) == ("", len(run.path))


@pytest.mark.slow
@pytest.mark.parametrize(
    "bug", ["snapshot-during-shutdown", pytest.param("trunc-after-snap", marks=pytest.mark.long)]
)
def test_validate_names_the_bug_that_the_model_injected(bug, tmp_path, capsys):
    result, servers = str(tmp_path / "result.json"), str(tmp_path / "servers")
    assert main(["check", "zookeeper", "--bug", bug, "--json", result]) == 1
    assert main(["replay", result, "--data", servers]) == 1
    capsys.readouterr()
    assert main(["validate", servers]) == 1
    text = capsys.readouterr().out
    assert (bug in text, "ZOOKEEPER-1549" in text) == (True, False)


@pytest.mark.slow
def test_a_pass_says_that_snapshots_need_fine_storage():
    def list_gaps(storage):
        scope = {"release": "fixed", "servers": 1, "snapshots": 1, "storage": storage}
        return " ".join(map(str, check(shipped("zookeeper"), scope).caveats))

    assert "--snapshots needs --storage fine" in list_gaps("coarse")
    assert "--snapshots" not in list_gaps("fine")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variants", "is_kept"),
    [((), False), (("snapshot-during-shutdown",), False), (("trunc-after-snap",), True)],
)
def test_trunc_keeps_a_record_if_only_a_snapshot_has_its_zxid(variants, is_kept, tmp_path):
    run = run_trunc_after_snap(*variants)
    assert run.list_zxids(3) == (["1.1", "1.2", *["2.1"] * is_kept],) * 2
    replayed = replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path)
    assert (replayed.difference, replayed.steps) == ("", len(run.path))


@pytest.mark.parametrize("scope", [Scope, RestartScope])
def test_the_rule_of_trunc_follows_the_release(scope):
    assert not scope(release="3.9.5").switches.truncs_missing_zxid
    assert scope(release="fixed").switches.truncs_missing_zxid


@pytest.mark.parametrize(
    ("logged", "loaded"), [((), (1, 2, 3)), ((2, 3), (1, 2, 3)), ((2, 3, 4), (1, 2, 3, 4))]
)
def test_a_transaction_in_both_the_snapshot_and_the_log_is_loaded_once(logged, loaded):
    def build(*counters):
        return make_log(*(Txn(Zxid(1, counter), counter) for counter in counters))

    stored = Files(build(1, *logged), build(1, 2, 3), Zxid(1, 1)).restore()
    assert stored.log == build(*loaded)
    assert stored.log.txns[stored.base :] == build(*logged).txns  # the committedLog
    assert stored.zxid == Zxid(1, max(logged, default=1))


@pytest.mark.slow
def test_a_server_may_not_serve_a_write_that_it_has_truncated(monkeypatch):
    def truncate_only_the_log(me, leader, packet, out):
        served = me.tree.log
        learner.on_diff(me, leader, packet, out)
        me.disk.truncate(packet.zxid)
        me.tree.value = Stored(served, packet.zxid)

    monkeypatch.setitem(replication.PACKET_HANDLERS, Trunc, truncate_only_the_log)
    result = check(shipped("failover"), {"election": "coarse"}, GUARANTEE)
    assert result.verdict == "violated"
    assert "delivered transaction 2.1" in result.counterexample.clause


@pytest.mark.slow
@pytest.mark.parametrize("name", ["zookeeper", "failover"])
@pytest.mark.parametrize(
    ("bounds", "is_exercised"),
    [
        ({}, True),
        ({"absent": 1}, False),
        ({"absent": 1, "grain": "fine", "crashes": 2}, False),
        ({"servers": 2, "grain": "fine", "crashes": 2}, False),
        ({"servers": 2, "observers": 1, "grain": "fine"}, False),
        ({"servers": 1, "grain": "fine"}, False),
        ({"transactions": 0}, False),
        ({"crashes": 0}, False),
        ({"epochs": 2}, False),
        ({"storage": "fine", "history": 0}, True),
    ],
    ids=str,
)
def test_a_missing_trunc_violates_the_guarantee_exactly_where_it_is_exercised(name, bounds, is_exercised):
    pinned = {"servers": 3, "transactions": 1, "crashes": 1, "epochs": 3, "election": "coarse"}
    scope = {"release": "fixed", **pinned, **COARSE, **bounds}
    status = check(shipped(name), scope, GUARANTEE).properties["P2"].status
    verdict = ignore_vacuity(check(shipped(name), scope, GUARANTEE, variant="no-trunc"))
    assert (status, verdict) == (("exercised", "violated") if is_exercised else ("vacuous", "holds"))


@pytest.mark.slow
def test_the_coverage_goal_follows_a_removal_from_a_log():
    result = check(shipped("failover"), {"election": "coarse"}, Options(witness="OrphanDiscarded"))
    assert any("receives TRUNC 1.1 and removes 2.1 from disk" in step.story for step in result.witness.steps)


@pytest.mark.slow
@pytest.mark.parametrize(
    "bounds",
    [
        {"grain": "fine"},
        pytest.param({"crashes": 2}, marks=pytest.mark.long),
        pytest.param({"transactions": 2, "window": 1}, marks=pytest.mark.long),
    ],
    ids=str,
)
def test_periodic_snapshots_that_end_before_the_shutdown_keep_both_guarantees(monkeypatch, bounds):
    """The model omits these snapshots. With interleaved threads, one can be ahead of its server's log."""
    apply_next = threads.apply_next

    def apply_and_save(me, out):
        apply_next(me, out)
        if choose((False, True)):
            me.disk.take_snapshot(me.tree.value)

    scope = {"election": "coarse", "discovery": "coarse", "storage": "fine"} | bounds
    options = Options(("P1s", "P2"), cache=False)
    without = check(shipped("failover"), scope, options)
    monkeypatch.setattr(threads, "apply_next", apply_and_save)
    monkeypatch.setattr(ensemble, "apply_next", apply_and_save)
    result = check(shipped("failover"), scope, options)
    assert (result.verdict, result.vacuous) == ("holds", ())
    assert result.distinct_states > without.distinct_states


def test_replaying_a_part_of_a_snapshot_keeps_its_order():
    first, second, third = (Txn(Zxid(1, counter), counter) for counter in (1, 2, 3))
    stored = Files(make_log(first, second), make_log(first, second, third), first.zxid).restore()
    assert (stored.log.txns, stored.zxid) == ((first, second, third), second.zxid)
