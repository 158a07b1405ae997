"""A leader that a wiped server helped to elect is trusted only once the other servers are known to have no more."""

import pytest

from tests.traces.incidents.test_final_state import lose_leader
from tests.traces.outages import save, serving
from tests.traces.zookeeper_files import log_of
from zabcheck import validate
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.status import Status

FIRST = 0x100000001


def elect_without_old_leader(*, is_wiped):
    """Server 3 is killed, and server 2 leads epoch 2 from `FIRST`, with the support of server 1."""
    logs = serving(FIRST)
    for sid in (1, 2):
        lose_leader(logs[sid], 60, 3)
    logs[1].second = logs[2].second = 62
    logs[1].start(*((0, 0) if is_wiped else (FIRST,)))
    logs[1].vote(1, zxid=0 if is_wiped else FIRST, epoch=0 if is_wiped else 1)
    logs[2].look(FIRST)
    for sid in (2, 1):
        logs[sid].vote(2, 2, 1, zxid=FIRST, epoch=1)
    logs[2].lead(2, 1)
    logs[1].follow()
    return logs


def rejoin(logs, zxid):
    logs[2].second = 120
    thread = "LearnerHandler-/10.0.0.3:6"
    logs[2].say("LearnerHandler", "Follower sid: 3 : info : x", thread=thread)
    inputs = f"maxCommittedLog={FIRST:#x} minCommittedLog={FIRST:#x} lastProcessedZxid=0x200000000"
    logs[2].say(
        "LearnerHandler", f"Synchronizing with Learner sid: 3 {inputs} peerLastZxid={zxid:#x}", thread=thread
    )


def test_absent_server_must_be_copied_before_it_starts(tmp_path):
    logs = elect_without_old_leader(is_wiped=True)
    outcome = validate(save({sid: logs[sid] for sid in (1, 2)}, tmp_path / "r"))
    assert outcome.status is Status.INCONCLUSIVE
    assert (outcome.advice.kind, outcome.advice.peers) == (
        AdviceKind.BACK_UP_BEFORE_START,
        (3,),
    )
    assert {item.advice for item in outcome.disruptions if item.is_ongoing} <= {outcome.advice}


@pytest.mark.slow
def test_quorum_of_intact_disks_is_trusted(tmp_path):
    logs = elect_without_old_leader(is_wiped=False)
    assert validate(save({sid: logs[sid] for sid in (1, 2)}, tmp_path / "r")).status is Status.HEALTHY


@pytest.mark.parametrize(("zxid", "status"), [(FIRST, Status.HEALTHY), (FIRST + 5, Status.DATA_LOSS)])
def test_rejoining_server_shows_whether_it_had_more(zxid, status, tmp_path):
    logs = elect_without_old_leader(is_wiped=True)
    rejoin(logs, zxid)
    assert validate(save({sid: logs[sid] for sid in (1, 2)}, tmp_path / "r")).status is status


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 4])
def test_data_directory_shows_whether_it_has_more(count, tmp_path):
    logs = elect_without_old_leader(is_wiped=True)
    folder = save({sid: logs[sid] for sid in (1, 2)}, tmp_path / "r")
    (folder / "s3/version-2").mkdir(parents=True)
    (folder / "s3/version-2/log.100000001").write_bytes(log_of(*range(FIRST, FIRST + count)))
    loss = validate(folder).incident.loss
    assert (loss and (loss.until, loss.still_on)) == (None if count == 1 else (FIRST + 3, (3,)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sync", "is_lost"),
    [("a diff from the leader 0x0", True), ("a snapshot from leader 0x200000000", False)],
)
def test_wiped_followers_show_what_a_leader_without_a_log_has(sync, is_lost, tmp_path):
    logs = serving(FIRST)
    del logs[3]
    for sid, log in logs.items():
        log.second = 600
        log.start(epoch=0)
        log.vote(sid)
        log.vote(3, 3, sid)
        log.say("QuorumPeer", "FOLLOWING")
        log.say("Learner", f"Getting {sync}")
        log.say("Learner", "Learner received NEWLEADER message")
        log.say("Learner", "Learner received UPTODATE message")
    outcome = validate(save(logs, tmp_path / "r"))
    assert outcome.status is (Status.DATA_LOSS if is_lost else Status.HEALTHY)
