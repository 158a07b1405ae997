"""A restart without a snapshot that does not load is told from a restart with another disk."""

import pytest

from tests.traces import outages
from tests.traces.diagnosis.test_advice import run_validate
from tests.traces.incidents.test_reconfig_stalls import DISKS, edit_logs, unpack
from zabcheck import validate

pytestmark = pytest.mark.slow

BUG = "overwritten-snapshot"
OLD, SNAP, EPOCH_START = 0x100000002, 0x100000009, 0x200000000
NO_WRITE = edit_logs(r".*28:28,884 .*Snapshotting.*\n", "", "3")


@pytest.mark.parametrize(
    ("changes", "bug"),
    [
        pytest.param((), BUG, id="all"),
        pytest.param((DISKS,), BUG, id="logs"),
        pytest.param(("s3/data/version-2/snapshot.10000000e",), BUG, id="purged"),
        pytest.param((NO_WRITE,), None, id="only on disk"),
    ],
)
def test_overwritten_snapshot_is_the_cause_of_the_loss(changes, bug, tmp_path, capsys):
    _, text, report = run_validate(unpack("overwritten-snapshot", tmp_path, *changes), capsys)
    assert (report["status"], report["action"]["kind"]) == ("data loss", "preserve_all_volumes")
    assert "with zxid 0x0 instead of 0x10000000e, because its snapshot.10000000e was damaged" in text
    assert [disk["known_bug"] for disk in report["incident"]["replaced"]] == [bug]
    assert (f"Cause: probably {BUG} (" in text) == bool(bug)
    assert "empty data directory" not in text
    assert "ZOOKEEPER-1549" not in text


CUT = "SnapStream", "Invalid snapshot snapshot.{:x}. len = 4096, byte = 0"
CORRUPT = "FileSnap", "problem reading snap file /data/version-2/snapshot.{:x}.snappy"
EMPTY = "SnapStream", "Read incorrect number of bytes from snapshot.{:x}.gz"
# The zxid of the SNAP, the progress of its rewrite, the message at the restart, the zxid and epoch after it, and the
# expected snapshot and bug.
CASES = {
    "empty": (SNAP, "begun", None, 0, 2, (SNAP, BUG)),
    "cut": (SNAP, "begun", CUT, OLD, 2, (SNAP, BUG)),
    "empty and compressed": (SNAP, "begun", EMPTY, 0, 2, (SNAP, BUG)),
    "corrupt": (SNAP, None, CORRUPT, OLD, 2, (SNAP, None)),
    "corrupt after the rewrite": (SNAP, "finished", CORRUPT, OLD, 2, (SNAP, None)),
    "start of an epoch": (EPOCH_START, "begun", None, OLD, 2, (EPOCH_START, BUG)),
    "wiped": (SNAP, "begun", None, 0, 0, (None, None)),
    "backup with a cut snapshot": (SNAP, None, CUT, OLD, 1, (None, None)),
    "deleted after the rewrite": (SNAP, "finished", None, OLD, 2, (None, None)),
}


@pytest.mark.parametrize(
    ("snap", "rewrite", "message", "has", "epoch", "expected"), CASES.values(), ids=CASES
)
def test_log_shows_why_a_server_restarted_with_less(snap, rewrite, message, has, epoch, expected, tmp_path):
    log = outages.ServerLog(1)
    snapshotting = "FileTxnSnapLog", f"Snapshotting: {snap:#x} to /data/version-2/snapshot.{snap:x}"
    log.start(OLD)
    log.vote(1, zxid=OLD, epoch=1)
    log.vote(3, 2, 3, 1, zxid=snap, epoch=1)
    log.say("QuorumPeer", "FOLLOWING")
    log.say("Learner", f"Getting a snapshot from leader {snap:#x}")
    log.say("Learner", "Learner received NEWLEADER message")
    log.say(*snapshotting)
    log.say("Learner", "Set the current epoch to 2")
    log.say("Learner", "Learner received UPTODATE message")
    log.second = 60
    log.look(snap)
    log.vote(1, 1, 2, zxid=snap, epoch=2)
    if rewrite:
        log.say("QuorumPeer", "LEADING")
        log.say(*snapshotting)
    if rewrite == "finished":
        log.say("LearnerHandler", "Follower sid: 2 : info : x", thread="LearnerHandler-/10.0.0.2:5")
    log.second = 120
    log.start(has, epoch)
    if message:
        log.say(message[0], message[1].format(snap))
        log.lines.insert(-2, log.lines.pop())  # before the election
    log.vote(1, zxid=has, epoch=epoch)
    log.cannot_reach(2, 3, times=8)
    outcome = validate(outages.save({1: log}, tmp_path / "logs"))
    assert [(disk.damaged_snapshot, disk.known_bug) for disk in outcome.incident.replaced] == [expected]
    assert not outcome.advice.changes_server
