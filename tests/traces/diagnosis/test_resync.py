"""A server is reset only if the logs of a healthy quorum show that the quorum has the server's data."""

from __future__ import annotations

import pytest

from tests.traces import outages
from zabcheck import validate
from zabcheck.traces.results.advice import AdviceKind

NO_SNAPSHOT = "java.io.IOException: No snapshot found, but there are log entries. Something is broken!"


def fail_to_load(log):
    log.second += 60
    log.say("QuorumPeerMain", f"Starting quorum peer, myid={log.sid}")
    log.say("QuorumPeer", "Unable to load database on disk", NO_SNAPSHOT)


def log_digest_mismatch(log):
    log.say("DataTree", "First digest mismatch on txn: 1,2,4294967297,3,1")


def rejoin(log):
    log.second += 60
    log.say("QuorumPeerConfig", "Reading configuration from: zoo.cfg")
    log.say("QuorumPeerMain", f"Starting quorum peer, myid={log.sid}")
    log_digest_mismatch(log)
    log.look(0x100000001)
    log.vote(3, 2, state="FOLLOWING", epoch=1)
    log.vote(3, 3, state="LEADING", epoch=1)
    log.follow()


def serve(first=0):
    """Return the logs of a serving ensemble, whose leader has synchronized both followers."""
    logs = outages.serving(first)
    logs[3].send_diff(1)
    return logs


def advise(logs, tmp_path):
    return validate(outages.save(logs, tmp_path / "logs")).advice


def test_resets_a_server_that_the_current_leader_synchronized(tmp_path):
    logs = serve()
    fail_to_load(logs[1])
    advice = advise(logs, tmp_path)
    assert (advice.kind, advice.server, advice.peers) == (AdviceKind.RESYNC_FROM_LEADER, 1, (2, 3))


def test_keeps_a_server_that_never_joined_the_quorum_of_the_same_epoch(tmp_path):
    """Servers 2 and 3 lost their disks and their earlier logs, and counted from epoch 1 again."""
    logs = serve(0x100000001)
    fail_to_load(logs[1])
    for sid in (2, 3):
        log = logs[sid] = outages.ServerLog(sid, second=30)
        log.start(epoch=0)
        log.vote(3, 2, 3)
    logs[3].lead(1, 2)
    logs[2].follow()
    assert advise(logs, tmp_path).kind is AdviceKind.BACK_UP_BEFORE_REPAIR


@pytest.mark.parametrize(
    ("epoch", "has_probes", "is_reset"), [(2, True, True), (2, False, False), (1, True, False)]
)
def test_resets_a_looping_server_whose_log_has_only_the_error(epoch, has_probes, is_reset, tmp_path):
    """A quorum in epoch 1 may have lost its disks."""
    logs = {sid: outages.ServerLog(sid) for sid in (1, 2, 3)}
    fail_to_load(logs[1])
    for sid in (2, 3):
        logs[sid].look((epoch - 1 << 32) + 9)
    logs[3].lead(epoch, 2)
    logs[2].follow()
    folder = outages.save(logs, tmp_path / "logs")
    for sid, mode in ((2, "follower"), (3, "leader")) * has_probes:
        (folder / f"s{sid}/srvr.txt").write_text(f"Zookeeper version: 3.8.0\nMode: {mode}\n")
    advice = validate(folder).advice
    assert ((advice.kind, advice.server) == (AdviceKind.RESYNC_FROM_LEADER, 1)) == is_reset


@pytest.mark.parametrize("absent", [2, 3])
def test_keeps_a_server_if_the_logs_show_no_healthy_quorum(tmp_path, absent):
    logs = serve()
    fail_to_load(logs[1])
    del logs[absent]
    assert advise(logs, tmp_path).kind is AdviceKind.BACK_UP_BEFORE_REPAIR


def test_keeps_both_of_two_damaged_servers(tmp_path):
    logs = serve()
    fail_to_load(logs[1])
    fail_to_load(logs[2])
    assert advise(logs, tmp_path).kind is AdviceKind.BACK_UP_BEFORE_REPAIR


def test_keeps_a_server_that_was_ahead_of_the_leader(tmp_path):
    logs = serve()
    logs[1].start(zxid=0x300000001)
    fail_to_load(logs[1])
    assert advise(logs, tmp_path).kind is not AdviceKind.RESYNC_FROM_LEADER


def test_resets_a_diverged_server_that_started_without_its_snapshot(tmp_path):
    logs = serve(0x100000001)
    fail_to_load(logs[1])
    rejoin(logs[1])
    assert advise(logs, tmp_path).kind is AdviceKind.RESYNC_FROM_LEADER


def test_keeps_a_diverged_server_that_may_have_the_only_correct_tree(tmp_path):
    logs = serve(0x100000001)
    log_digest_mismatch(logs[1])
    assert advise(logs, tmp_path).kind is AdviceKind.PRESERVE_DIVERGED_REPLICAS
