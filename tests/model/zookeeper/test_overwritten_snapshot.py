"""A crash can interrupt a snapshot that overwrites another, after which the server loads the previous one."""

import pytest

from tests.model.zookeeper.test_remedies import COARSE, Run
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.state.log import Stored, make_log
from zabcheck.model.zookeeper.state.storage import Files

BUG = "replaces-snapshots=no"
BOUNDS = {"storage": "fine", "history": 0, **COARSE}


def make_tree(count):
    return Stored(make_log(*(Txn(Zxid(1, n), n) for n in range(1, count + 1))), Zxid(1, count))


def test_each_damaged_snapshot_falls_back_to_the_one_before_it():
    files = Files(older=())
    for count in (1, 2, 2, 3):  # the second snapshot of 1.2 overwrites the first
        files = files.take_snapshot(make_tree(count))
    for count in (2, 1, 0):
        files = files.drop_snapshot()
        assert files.restore().log == make_tree(count).log


@pytest.mark.parametrize(
    ("options", "is_exposed"),
    [
        ({}, True),
        ({"release": "3.4.5"}, True),
        ({"release": "3.4.6"}, True),
        ({"release": "3.4.6", "changed": (("learner_replaces_snapshots", True),)}, False),
        ({"release": "fixed"}, False),
        ({"changed": (("replaces_snapshots", True),)}, True),
        ({"changed": (("replaces_snapshots", True), ("learner_replaces_snapshots", True))}, False),
        ({"storage": "coarse"}, False),
    ],
)
def test_only_affected_releases_overwrite_a_snapshot(options, is_exposed):
    assert Scope(**{"storage": "fine"} | options).overwrites_snapshots == is_exposed


@pytest.mark.slow
def test_real_files_fall_back_as_the_model_does(tmp_path):
    """Server 3 has the write only from a SNAP."""
    run = Run(BUG, crashes=2, **BOUNDS)
    run.take("elect(2, ⟨1, 2⟩)")
    run.settle(1, 2)
    run.take("leader_process_request(2)")
    run.settle(1, 2)
    run.take("join(3, 2)")
    run.settle(1, 2, 3)
    run.take("crash(2)")
    run.settle(1, 2, 3)
    assert run.list_zxids(3) == (["1.1"], ["1.1"])
    run.take("crash_during(3, elect, ⟨3, ⟨1, 3⟩⟩)", "restart(3)")
    assert (run.list_zxids(3), run.get_server(3).current_epoch) == (([], []), 1)
    result = replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path)
    assert (result.difference, result.steps) == ("", len(run.path))
