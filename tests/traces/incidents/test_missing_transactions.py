"""Refused clients and logged gaps show missing transactions. Their routine forms show nothing."""

from __future__ import annotations

from datetime import datetime, timedelta

import pytest

from tests.traces.incidents.test_final_state import elect, fail_over, list_problems, lose_leader
from tests.traces.outages import save, serving
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.status import ProblemKind, Status


def refuse(log, seen, last, *seconds):
    for log.second in seconds:
        log.say(
            "ZooKeeperServer",
            f"Refusing session request for client /10.0.0.9:4000 as it has seen zxid {seen:#x} our last zxid is "
            f"{last:#x} client must try another server",
        )


@pytest.mark.slow
@pytest.mark.parametrize("redact", [(), ("--redact",)])
def test_client_of_a_later_epoch_shows_a_probable_loss(tmp_path, capsys, redact):
    logs = serving()
    refuse(logs[3], 0x2000000CA, 0x100000000, 5)
    folder = save(logs, tmp_path / "r")
    assert main(["validate", str(folder), *redact]) == 1
    text = " ".join(capsys.readouterr().out.split())
    assert "a client has seen zxid 0x2000000ca, but server 3 had only 0x100000000" in text
    assert "another ensemble" in text
    assert validate(folder).advice.kind is AdviceKind.PRESERVE_ALL_VOLUMES


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sid", "seen", "last", "seconds", "supplied", "status"),
    [
        (1, 0x200000005, 0x100000001, (5,), (1, 2, 3), Status.DATA_LOSS),
        (1, 0x200000005, 0x100000001, (5,), (1,), Status.HEALTHY),
        (1, 0x200000005, 0x100000001, (5, 20), (1,), Status.DATA_LOSS),
        (1, 0x100000005, 0x100000001, (5, 60), (1, 2, 3), Status.HEALTHY),
        (1, 0x100000000, 0, (5, 60), (1, 2, 3), Status.HEALTHY),
        (3, 0x200000005, 0x100000001, (5,), (3,), Status.INCONCLUSIVE),
        (3, 0x200000005, 0x100000001, (5, 20), (3,), Status.DATA_LOSS),
        (3, 0x100000005, 0x100000004, (5, 6), (1, 2, 3), Status.HEALTHY),
        (3, 0x1000000CA, 0x100000004, (5, 20), (1, 2, 3), Status.DATA_LOSS),
        (3, 0x1000000CA, 0x100000000, (5,), (1, 2, 3), Status.DATA_LOSS),
    ],
)
def test_refusal_in_the_first_epoch(tmp_path, sid, seen, last, seconds, supplied, status):
    logs = serving(0x100000001)
    refuse(logs[sid], seen, last, *seconds)
    assert validate(save({each: logs[each] for each in supplied}, tmp_path / "r")).status is status


@pytest.mark.parametrize(("seconds", "status"), [((5, 20), Status.DATA_LOSS), ((5, 6), Status.HEALTHY)])
def test_quorum_that_keeps_refusing_one_zxid_lacks_it(tmp_path, seconds, status):
    logs = serving(0x100000001)
    for sid in (1, 2):
        refuse(logs[sid], 0x1000000CA, 0x100000004, *seconds)
    assert validate(save(logs, tmp_path / "r")).status is status


@pytest.mark.slow
@pytest.mark.parametrize("supplied", [(1, 2, 3), (1, 3), (1,)])
def test_follower_whose_zxid_is_of_the_previous_epoch_only_lags(tmp_path, supplied):
    logs = fail_over()
    refuse(logs[1], 0x200000000, 0x100000001, 80, 200)
    assert not validate(save({sid: logs[sid] for sid in supplied}, tmp_path / "r")).has_lost


@pytest.mark.slow
@pytest.mark.parametrize("skew", [-3600, -300, -40, 0, 40])
def test_deposed_leader_only_lags(tmp_path, skew):
    logs = fail_over()
    refuse(logs[3], 0x200000001, 0x100000001, 72)
    logs[3].lines = [
        f"{datetime.fromisoformat(line[:19]) + timedelta(seconds=skew)}{line[19:]}" for line in logs[3].lines
    ]
    assert validate(save(logs, tmp_path / "r")).status is Status.HEALTHY


@pytest.mark.slow
def test_follower_that_rejoined_after_the_end_of_the_leaders_log_only_lags(tmp_path):
    logs = serving(0x100000001)
    lose_leader(logs[1], 60)
    logs[1].vote(3, 3, state="LEADING", epoch=1)
    logs[1].follow()
    refuse(logs[1], 0x200000001, 0x100000001, 61)
    assert not validate(save(logs, tmp_path / "r")).has_lost


@pytest.mark.slow
def test_loss_remains_when_the_new_history_reaches_the_epoch_of_the_client(tmp_path):
    logs = serving()
    refuse(logs[3], 0x2000000CA, 0x100000000, 5)
    for log in logs.values():
        log.second = 30
        log.start()
    elect(logs, 3, 2, 1, 2)
    assert validate(save(logs, tmp_path / "r")).incident.loss.until == 0x2000000CA


@pytest.mark.slow
@pytest.mark.parametrize(
    ("logger", "message", "is_gap"),
    [
        ("Follower", "Got zxid 0x100000009 expected 0x100000004", True),
        ("Learner", "Got zxid 0x200000009 expected 0x100000004", True),
        ("ZKDatabase", "Committed proposal cached out of order: 0x5 is not the next proposal of 0x3", True),
        ("Learner", "Got zxid 0x200000001 expected 0x100000004", False),
        ("Learner", "DIFF sync got new epoch proposal 0x200000001, last queued 0x3, expected 0x4", False),
        ("Follower", "Got zxid 0x100000003 expected 0x100000004", False),
    ],
)  # fmt: skip
def test_logged_gap_is_not_healthy(tmp_path, logger, message, is_gap):
    logs = serving(0x100000001)
    logs[1].say(logger, message)
    outcome = validate(save(logs, tmp_path / "r"))
    assert (outcome.status is Status.HEALTHY) != is_gap
    assert list_problems(outcome) == [(ProblemKind.HISTORY_GAP, (1,))] * is_gap


@pytest.mark.parametrize(("message", "is_repaired"), [("a snapshot from", True), ("a diff from the", False)])
def test_only_a_snapshot_repairs_a_gap(tmp_path, message, is_repaired):
    log = serving(0x100000001)[1]
    log.say("Follower", "Got zxid 0x100000009 expected 0x100000004")
    lose_leader(log, 60)
    log.vote(3, 3, state="LEADING", epoch=1)
    log.say("QuorumPeer", "FOLLOWING")
    log.say("Learner", f"Getting {message} leader 0x100000010")
    log.say("Learner", "Learner received NEWLEADER message")
    log.say("Learner", "Learner received UPTODATE message")
    assert (list_problems(validate(save({1: log}, tmp_path / "r"))) == []) == is_repaired
