"""`validate` judges the recorded run. Disks change its status only if they show a loss, or a start can cause one."""

import shutil
from unittest import mock

import pytest

from tests.traces.diagnosis.test_advice import run_validate
from tests.traces.restart.ensembles import Server, write_ensemble, zxids
from tests.traces.restart.test_search import ALL, SOME, check, summarize_question
from zabcheck import validate
from zabcheck.traces.restart import problem

pytestmark = pytest.mark.slow

NEXT_EPOCH = Server(SOME + zxids(2, 2), 2)
# The old leader has proposals that the next epoch has discarded.
FAILOVER = [NEXT_EPOCH, NEXT_EPOCH, Server(ALL, 1)]
HISTORY = zxids(1, 20)
PURGED = Server(HISTORY, 1, HISTORY[14], HISTORY[12:], files={"snapshot.0": None})
LEADER_PROBE = (
    "# srvr 127.0.0.1:24103 at 2027-01-05 15:41:02 +0000\n"
    "Zookeeper version: 3.9.5\nZxid: 0x100000085\nMode: leader\nNode count: 137\n"
)


@pytest.fixture
def verification():
    """Count the verifications of the disks."""
    with mock.patch.object(problem, "find_failed_condition", wraps=problem.find_failed_condition) as spy:
        yield spy


def test_the_disks_of_a_failover_are_healthy_but_get_no_start(tmp_path, capsys, verification):
    status, text, document = run_validate(write_ensemble(tmp_path, FAILOVER), capsys)
    plan = document["plan"]
    assert (status, document["action"]["changes_server"], verification.call_count) == (0, False, 1)
    assert (plan["unverified"]["kind"], plan["steps"]) == ("omitted by an epoch", [])
    assert "start no server yet" in text
    assert "`zabcheck check restart`" in text


def test_disks_that_get_no_plan_are_not_verified(tmp_path, verification):
    outcome = validate(write_ensemble(tmp_path, [Server(SOME, 1), PURGED, PURGED]))
    assert (outcome.status, outcome.advice, outcome.plan, verification.call_count) == (
        "healthy",
        None,
        None,
        0,
    )
    assert summarize_question(check(tmp_path)) == ("hole", ["1", "2", "3"])


def test_a_later_copy_is_a_sign_of_loss_although_every_start_order_is_safe(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3)
    backup = write_ensemble(tmp_path / "backup", [Server(ALL, 1)])
    shutil.copytree(backup / "s1/version-2", folder / "s1/version-2.bak")
    outcome = validate(folder)
    assert (outcome.status, outcome.restart.is_harmful) == ("inconclusive", False)
    assert (outcome.plan.unverified.kind, outcome.advice.changes_server) == ("later copy", False)


@pytest.fixture
def unprobed(incidents, tmp_path):
    """A recording whose logs end with a leader, and in which only server 3 has the last 50 commits."""
    ignore = shutil.ignore_patterns("srvr.txt")
    return shutil.copytree(incidents / "last-log-deleted", tmp_path / "r", ignore=ignore)


def test_logs_that_end_with_a_leader_do_not_outweigh_a_lossy_start_order(unprobed, capsys):
    assert validate(unprobed).is_serving
    status, _, document = run_validate(unprobed, capsys)
    assert (status, document["action"]["changes_server"]) == (3, False)
    assert "servers 1 and 2 first can lose 50 transactions" in document["restart_warning"]


def test_a_probe_that_shows_service_outweighs_a_lossy_start_order(unprobed, verification):
    (unprobed / "s3/srvr.txt").write_text(LEADER_PROBE)
    outcome = validate(unprobed)
    assert (outcome.status, outcome.plan, outcome.restart, verification.call_count) == (
        "healthy",
        None,
        None,
        0,
    )


def test_logs_that_end_with_a_leader_are_healthy_if_no_start_order_loses_a_commit(unprobed, verification):
    shutil.rmtree(unprobed / "s2/version-2")
    shutil.copytree(unprobed / "s3/version-2", unprobed / "s2/version-2")
    outcome = validate(unprobed)
    assert (outcome.status, outcome.plan, verification.call_count) == ("healthy", None, 0)
