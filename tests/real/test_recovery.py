"""Real servers start on damaged data directories as predicted, and the advised repairs lose no acknowledged write."""

from __future__ import annotations

import shutil
from random import Random

import pytest

from tests.compatibility.plan_client import follow
from tests.real.diagnosis.cluster import Server
from tests.real.jars import require_build
from tests.real.plans.trial import Trial
from tests.real.recovery.__main__ import compare
from tests.real.recovery.directories import list_files
from tests.real.test_remedies import Deployment
from zabcheck.implementation.local.apache import build_classpath, detect_release
from zabcheck.reports.commands.plan import serialize_plan
from zabcheck.traces.results.advice import AdviceKind

pytestmark = [pytest.mark.servers, pytest.mark.filterwarnings("ignore")]


@pytest.fixture
def jars():
    return require_build()


def test_predicts_whether_and_where_servers_start(jars, tmp_path):
    release = detect_release(jars), build_classpath(jars)
    results = [
        *compare(tmp_path, range(12), *release, in_one_jvm=True),
        *compare(tmp_path, range(2), *release),
    ]
    assert [result for result in results if result[2] != result[3]] == []
    assert {start.zxid is None for *_, start in results} == {True, False}


def get_zxid(path):
    return int(path.name.split(".")[1], 16)


def add_headerless_log(ensemble, sid):
    """Leave what a full disk does. Unlike an empty file, this stops every release."""
    folder = ensemble.get_home(sid) / "txn/version-2"
    (folder / f"log.{get_zxid(list_files(folder, 'log')[-1]) + 100:x}").write_bytes(b"ZKLG")


def empty_accepted_epoch(ensemble, sid):
    (ensemble.get_home(sid) / "data/version-2/acceptedEpoch").write_text("")


def lower_current_epoch(ensemble, sid):
    (ensemble.get_home(sid) / "data/version-2/currentEpoch").write_text("0")


def nullify_acl_in_snapshot(ensemble, sid):
    """Leave no sessions and one null ACL, for which ZooKeeper tries no older snapshot."""
    path = list_files(ensemble.get_home(sid) / "data/version-2", "snapshot")[-1]
    content = path.read_bytes()
    path.write_bytes(content[:16] + bytes(7) + b"\1" + bytes(8) + b"\xff" * 4 + content[36:])


def corrupt_covered_log(ensemble, sid):
    """Corrupt the log before a SNAP, which recovery reads although the snapshot covers it."""
    ensemble.configure(sid, {"snapCount": 100_000})
    ensemble.write(600)  # more than the leader keeps in memory for a DIFF
    ensemble.start(sid)
    ensemble.write(3)
    ensemble.assert_trees_complete()
    ensemble.kill(sid)
    path = list_files(ensemble.get_home(sid) / "txn/version-2", "log")[-2]
    content = bytearray(path.read_bytes())
    content[40] ^= 1
    path.write_bytes(content)


def apply_repair(ensemble):
    advice = ensemble.request_advice(AdviceKind.MOVE_FILES_ASIDE)
    assert {*advice.peers} == ensemble.processes.keys()
    home = ensemble.get_home(advice.server)
    for name in advice.files:
        (path,) = home.glob(f"*/version-2/{name}")
        path.rename(home / f"moved-{name}")
    ensemble.start(advice.server)
    return advice


@pytest.fixture
def ensemble(jars, tmp_path):
    ensemble = Deployment(tmp_path, build_classpath(jars))
    yield ensemble
    ensemble.stop()


@pytest.mark.long_except("nullify_acl_in_snapshot")
@pytest.mark.parametrize(
    "damage",
    [
        add_headerless_log,
        empty_accepted_epoch,
        lower_current_epoch,
        nullify_acl_in_snapshot,
        corrupt_covered_log,
    ],
)
def test_moving_files_aside_restores_the_complete_tree(damage, ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    damage(ensemble, sid)
    ensemble.start_and_fail(sid)
    ensemble.write(3)
    apply_repair(ensemble)
    ensemble.write(3)
    ensemble.assert_trees_complete()


@pytest.fixture(params=[3, 50], ids="{} writes behind".format)
def lagging(request, ensemble):
    """Kill a follower, write without it, and return its id.

    A few missed writes later need a DIFF, after which a leader that needs the follower for a quorum often waits for
    initLimit (ZOOKEEPER-4685). Many span several snapshots, and need a SNAP.
    """
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    ensemble.write(request.param)
    return sid


def follow_plan(ensemble):
    """Carry out the plan with the program that was written for release 0.5.0."""

    class Member(Server):
        def start(self):
            ensemble.start(self.sid)
            self.process = ensemble.processes[self.sid]

    steps = serialize_plan(ensemble.request_advice(AdviceKind.FOLLOW_PLAN).plan)["steps"]
    for sid in ensemble.processes.keys() & steps[0]["servers"]:
        ensemble.kill(sid)
    servers = {
        sid: Member(sid, ensemble.get_home(sid), port, 0, 0, None) for sid, port in ensemble.clients.items()
    }
    follow(steps, servers, trial := Trial([], is_plan_shared=True), Random(0))
    assert (trial.is_serving, trial.most_leaders) == (True, 1)
    ensemble.write(3)
    ensemble.assert_trees_complete()


@pytest.mark.long_cases("3 writes behind")
def test_advised_start_order_keeps_the_only_copy(ensemble, lagging):
    wiped, damaged = sorted(ensemble.processes)
    ensemble.kill(wiped)
    ensemble.kill(damaged)
    for folder in list(ensemble.get_home(wiped).glob("*/version-2")):
        shutil.rmtree(folder)
    add_headerless_log(ensemble, damaged)
    ensemble.start_and_fail(damaged)
    ensemble.start(lagging)
    ensemble.wait_for_outage(lagging)
    follow_plan(ensemble)


@pytest.mark.long_cases("3 writes behind")
def test_repair_keeps_writes_that_only_the_damaged_servers_have(ensemble, lagging):
    damaged = list(ensemble.processes)
    for sid in damaged:
        ensemble.kill(sid)
    for sid in damaged:
        add_headerless_log(ensemble, sid)
        ensemble.start_and_fail(sid)
    ensemble.start(lagging)
    follow_plan(ensemble)
