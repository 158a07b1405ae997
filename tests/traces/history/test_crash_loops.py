"""A server in a crash loop is unavailable between two crashes, and available once the loop is over."""

import tarfile
from pathlib import Path

import pytest

from tests.traces.degradations import read_entries
from tests.traces.outages import ServerLog, save, serving
from tests.traces.scaled_inputs import build_logs
from zabcheck import validate
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.status import Status

ARCHIVE = Path(__file__).parents[2] / "data" / "operators" / "full-disk-looping.tar.gz"
DISK_FULL = "java.io.IOException: No space left on device"


def lose_log_thread(log):
    log.say("ZooKeeperCriticalThread", "Severe unrecoverable error, from thread : SyncThread:1", DISK_FULL)


def exit_on_error(log):
    log.say("ZooKeeperServer", "Severe unrecoverable error, exiting", DISK_FULL)


def run_out_of_memory(log):
    log.lines.append("java.lang.OutOfMemoryError: Java heap space\n")


def get_killed(_log):
    pass


def rejoin(log, role="FOLLOWING"):
    log.vote(3, 3, state="LEADING", epoch=1)
    log.say("QuorumPeer", role)
    log.say("Learner", "Learner received NEWLEADER message")
    log.say("Learner", "Learner received UPTODATE message")


def restart(log, crash, times, *, role="FOLLOWING", uptime=20, backoff=10):
    for _ in range(times):
        log.second += uptime
        log.say("PurgeTxnLog", "Purge task completed.")
        crash(log)
        log.second += backoff
        log.start()
        rejoin(log, role)


def list_unavailable(logs, tmp_path):
    outcome = validate(save(logs, tmp_path / f"logs{len(list(tmp_path.iterdir()))}"))
    assert outcome.status is (Status.OUTAGE if outcome.incident.out else Status.HEALTHY)
    return outcome.incident.out


@pytest.mark.slow
def test_follower_with_a_full_disk_is_unavailable():
    outcome = validate(ARCHIVE)
    incident = outcome.incident
    assert (outcome.status, incident.out, incident.leader) == (Status.OUTAGE, (1,), 3)
    assert (outcome.advice.kind, outcome.advice.server) == (AdviceKind.FREE_DISK_SPACE, 1)


@pytest.mark.slow
@pytest.mark.parametrize("stride", [91, pytest.param(13, marks=pytest.mark.long)])
def test_recording_may_end_at_any_line_of_the_loop(stride, tmp_path):
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(tmp_path, [each for each in archive if "version-2" not in each.name])
    path = tmp_path / "recording" / "s1" / "zookeeper.log"
    entries = read_entries(path)
    second_crash = [index for index, entry in enumerate(entries) if b"Severe unrecoverable" in entry][1]
    for end in range(second_crash + 1, len(entries), stride):
        path.write_bytes(b"".join(entries[:end]))
        assert validate(tmp_path).incident.out == (1,), end


@pytest.mark.slow
@pytest.mark.parametrize("role", ["FOLLOWING", "OBSERVING"])
@pytest.mark.parametrize(
    ("crash", "times"), [(lose_log_thread, 3), (exit_on_error, 3), (run_out_of_memory, 3), (get_killed, 5)]
)
def test_supervisor_restarts_more_often_than_an_operator(crash, times, role, tmp_path):
    logs = serving()
    restart(logs[1], crash, times - 1, role=role)
    assert list_unavailable(logs, tmp_path) == ()
    restart(logs[1], crash, 1, role=role)
    assert list_unavailable(logs, tmp_path) == (1,)


@pytest.mark.parametrize("dropped", range(1, 9))
def test_server_is_unavailable_while_it_restarts(dropped, tmp_path):
    logs = serving()
    restart(logs[1], exit_on_error, 4, backoff=300)
    del logs[1].lines[-dropped:]
    assert list_unavailable(logs, tmp_path) == (1,)


@pytest.mark.slow
@pytest.mark.parametrize("witness", [1, 3], ids=["own log", "leader's log"])
@pytest.mark.parametrize(("uptime", "out"), [(35, (1,)), (45, ())])
def test_loop_is_over_when_the_next_crash_is_overdue(witness, uptime, out, tmp_path):
    logs = serving()
    restart(logs[1], exit_on_error, 4)
    logs[witness].second = logs[1].second + uptime
    logs[witness].say("PurgeTxnLog", "Purge task completed.")
    assert list_unavailable(logs, tmp_path) == out


@pytest.mark.slow
def test_rare_crashes_are_no_loop(tmp_path):
    logs = serving()
    restart(logs[1], exit_on_error, 4, uptime=86_400)
    assert list_unavailable(logs, tmp_path) == ()


def test_server_that_failed_to_start_is_available_once_it_serves(tmp_path):
    logs = serving()
    for _ in range(6):
        logs[1].second += 10
        logs[1].say("QuorumPeerMain", "Starting quorum peer, myid=1")
        logs[1].say("QuorumPeer", "Unable to load database on disk", "java.io.IOException: CRC check failed")
    restart(logs[1], get_killed, 1)
    assert list_unavailable(logs, tmp_path) == ()


@pytest.mark.slow
def test_rolling_restarts_are_no_loop(tmp_path):
    logs = serving()
    logs[2].second = 15
    for sid in (1, 2):
        restart(logs[sid], get_killed, 8)
    assert list_unavailable(logs, tmp_path) == ()


@pytest.mark.slow
@pytest.mark.parametrize(
    "crashes",
    [
        [exit_on_error, get_killed] * 2,
        [exit_on_error] * 3 + [get_killed],
        [get_killed, get_killed, exit_on_error, get_killed, get_killed],
        [run_out_of_memory, run_out_of_memory, get_killed, run_out_of_memory],
    ],
)
def test_crashes_of_different_kinds_add_up(crashes, tmp_path):
    logs = serving()
    for crash in crashes:
        restart(logs[1], crash, 1)
    assert list_unavailable(logs, tmp_path) == (1,)


@pytest.mark.slow
@pytest.mark.parametrize(("times", "out"), [(1, (1,)), (10, (1, 2))])
def test_restarts_of_a_peer_do_not_hide_a_loop(times, out, tmp_path):
    logs = serving()
    restart(logs[1], get_killed, 10)
    logs[2].second = logs[1].second - 15 - 30 * times
    restart(logs[2], get_killed, times)
    assert list_unavailable(logs, tmp_path) == out


@pytest.mark.slow
@pytest.mark.parametrize("uptime", [300, 540])
def test_restarts_minutes_apart_are_maintenance(uptime, tmp_path):
    logs = serving()
    restart(logs[1], get_killed, 6, uptime=uptime)
    assert list_unavailable(logs, tmp_path) == ()


@pytest.mark.slow
def test_ten_minutes_of_service_end_any_loop(tmp_path):
    logs = serving()
    restart(logs[1], exit_on_error, 4, uptime=500)
    assert list_unavailable(logs, tmp_path) == (1,)
    logs[1].second += 601
    logs[1].say("PurgeTxnLog", "Purge task completed.")
    assert list_unavailable(logs, tmp_path) == ()


@pytest.mark.slow
def test_silent_loop_is_not_described_as_a_fatal_error(tmp_path):
    logs = serving()
    restart(logs[1], get_killed, 5)
    outcome = validate(save(logs, tmp_path / "logs"))
    assert "server 1 stopped and restarted: no error was logged (5 times" in " ".join(
        describe_outcome(outcome)
    )
    assert (outcome.advice.kind, outcome.advice.peers) == (
        AdviceKind.FIND_STOP_REASON,
        (1,),
    )


@pytest.mark.slow
@pytest.mark.parametrize(("was_serving", "out"), [(True, (1,)), (False, ())])
def test_errors_while_joining_end_when_the_server_joins(was_serving, out, tmp_path):
    logs = serving()
    if not was_serving:
        logs[1].look()
    for _ in range(3):
        logs[1].second += 1
        lose_log_thread(logs[1])
        logs[1].look()
    rejoin(logs[1])
    assert list_unavailable(logs, tmp_path) == out


@pytest.mark.slow
def test_proposal_of_an_earlier_diff_is_no_sign_of_service(tmp_path):
    logs = serving()
    log = logs[1]
    lose_log_thread(log)
    log.say("Learner", "Getting a diff from the leader 0x100000091")
    log.say("Follower", "Exception when following the leader", "java.io.EOFException")
    log.look()
    log.second += 3
    log.say("Learner", "Got zxid 0x10000006b expected 0x1")
    assert list_unavailable(logs, tmp_path) == (1,)


@pytest.mark.slow
def test_link_that_has_healed_is_no_loop(tmp_path):
    logs = serving()
    for _ in range(8):
        logs[1].second += 6
        logs[1].say(
            "Follower", "Exception when following the leader", "java.net.SocketException: Connection reset"
        )
        logs[1].look()
        rejoin(logs[1])
    assert list_unavailable(logs, tmp_path) == ()


@pytest.mark.slow
def test_leader_that_is_elected_after_each_crash_is_unavailable(tmp_path):
    logs = serving()
    for epoch in range(2, 6):
        for sid, log in logs.items():
            log.second += 20
            zxid = (epoch - 1) << 32
            if sid == 3:
                exit_on_error(log)
                log.start(zxid)
            else:
                log.say("Follower", "Exception when following the leader", "java.io.EOFException")
                log.look(zxid)
            log.vote(3, 1, 2, 3, zxid=zxid, epoch=epoch - 1)
            log.lead(epoch) if sid == 3 else log.follow()
    assert list_unavailable(logs, tmp_path) == (3,)


def start_standalone(log):
    log.second += 10
    log.say("QuorumPeerConfig", "Reading configuration from: zoo.cfg")
    log.say("QuorumPeerMain", "Either no config or no quorum defined in config, running in standalone mode")
    log.say("ZooKeeperServerMain", "Starting server")


@pytest.mark.parametrize(("uptime", "out"), [(0, (1,)), (600, ())])
def test_standalone_server_that_keeps_crashing_is_unavailable(uptime, out, tmp_path):
    log = ServerLog(1)
    for _ in range(3):
        start_standalone(log)
        log.second += 5
        lose_log_thread(log)
    start_standalone(log)
    log.second += uptime
    log.say("PurgeTxnLog", "Purge task completed.")
    folder = save({1: log}, tmp_path / "logs")
    assert validate(folder / "s1").incident.out == out


@pytest.mark.parametrize("has_loaded", [False, True])
def test_standalone_server_that_failed_to_start_is_available_once_it_has_loaded(has_loaded, tmp_path):
    log = ServerLog(1)
    for _ in range(3):
        start_standalone(log)
        log.say("ZooKeeperServerMain", "Unexpected exception, exiting abnormally", "java.io.EOFException")
    start_standalone(log)
    if has_loaded:
        log.say("FileTxnSnapLog", "Snapshotting: 0x0 to /data/version-2/snapshot.0")
    folder = save({1: log}, tmp_path / "logs")
    assert validate(folder / "s1").status is (Status.HEALTHY if has_loaded else Status.OUTAGE)


@pytest.mark.parametrize("ends_with_leader", [False, True])
def test_downtime_counts_no_time_with_a_leader(tmp_path, ends_with_leader):
    """All servers restart every 61 seconds, and elect a leader in one."""
    logs = build_logs(7, lambda _: False)
    if not ends_with_leader:
        for log in logs:
            log.start()
            log.cannot_reach(*({1, 2, 3} - {log.sid}), times=21)
    outcome = validate(save({log.sid: log for log in logs}, tmp_path / "r"))
    seconds = [interval.seconds for interval in outcome.timeline.interruptions]
    assert (outcome.status, seconds) == (Status.OUTAGE, [1] * 6 + [0 if ends_with_leader else 20])
    assert describe_outcome(outcome)[0].startswith("No lasting leader since 2026-03-01 04:01:01")


def test_servers_that_never_serve_between_their_crashes_have_one_downtime(tmp_path):
    logs = serving()
    for log in logs.values():
        for _ in range(4):
            log.second += 20
            exit_on_error(log)
            log.start()
    outcome = validate(save(logs, tmp_path / "r"))
    assert [interval.seconds for interval in outcome.timeline.interruptions] == [60]
    assert describe_outcome(outcome)[0].startswith("No leader since 2026-03-01 04:00:21")
