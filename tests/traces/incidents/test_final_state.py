"""The status at the end of the logs: partial evidence, fatal errors, split brain and the only copy of the data.

`tests.real.diagnosis` checks the same decisions against live servers.
"""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

import pytest

from tests.traces.outages import ServerLog, save, serving
from tests.traces.zookeeper_files import log_of, snapshot
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.incident import SplitBrain, UnaccountedServer, UnknownStateReason
from zabcheck.traces.results.status import ProblemKind, Status

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck import Outcome

    Logs = dict[int, ServerLog]

WARNINGS = (
    "Exception when",
    "Cannot open channel",
    "Got zxid",
    "exiting abnormally",
    "maxCnxns",
    "java.",
    "\tat",
)
DISK_FULL = "java.io.IOException: No space left on device"


def list_problems(outcome: Outcome) -> list[tuple[ProblemKind, tuple[int, ...]]]:
    return [(problem.kind, problem.servers) for problem in outcome.problems]


def keep_warnings(logs: Logs) -> Logs:
    for log in logs.values():
        log.lines = [
            line.replace(" INFO ", " WARN ") for line in log.lines if any(text in line for text in WARNINGS)
        ]
    return logs


def lose_leader(log: ServerLog, second: float, *stopped: int) -> None:
    log.second = second
    log.say("Follower", "Exception when following the leader", "java.io.EOFException")
    log.look()
    log.cannot_reach(*stopped)


def elect(logs: Logs, leader: int, epoch: int, *followers: int) -> None:
    """Complete an election among servers that are LOOKING."""
    for sid in (leader, *followers):
        logs[sid].vote(leader, leader, *followers, epoch=epoch - 1)
    logs[leader].lead(epoch, *followers)
    for sid in followers:
        logs[sid].follow()


def fail_over() -> Logs:
    """Server 3 is killed, and server 2 takes over after a long election."""
    logs = serving(0x100000001)
    for sid in (1, 2):
        lose_leader(logs[sid], 60, 3)
        logs[sid].cannot_reach(3, times=10)
    elect(logs, 2, 2, 1)
    return logs


@pytest.mark.slow
def test_warnings_alone_leave_the_leader_unknown(tmp_path: Path) -> None:
    outcome = validate(save(keep_warnings(fail_over()), tmp_path / "logs"))
    assert outcome.status is Status.INCONCLUSIVE
    assert list_problems(outcome) == [(ProblemKind.LEADER_UNKNOWN, ())]


@pytest.mark.slow
def test_killed_leader_does_not_vouch_for_followers_that_lost_it(tmp_path: Path) -> None:
    logs = fail_over()
    keep_warnings({sid: logs[sid] for sid in (1, 2)})
    outcome = validate(save(logs, tmp_path / "logs"))
    assert list_problems(outcome) == [(ProblemKind.UNACCOUNTED_SERVER, (1, 2))]


@pytest.mark.slow
def test_warnings_show_a_stopped_quorum(tmp_path: Path) -> None:
    logs = serving(0x100000001)
    logs[3].say("ServerCnxnFactory", "maxCnxns is not configured")
    lose_leader(logs[1], 60)
    logs[1].cannot_reach(2, 3, times=10)
    assert validate(save(keep_warnings(logs), tmp_path / "logs")).incident.is_outage


@pytest.mark.parametrize(("restarts", "status"), [(False, Status.OUTAGE), (True, Status.INCONCLUSIVE)])
def test_fatal_error_among_warnings_counts_only_at_the_end(
    *, restarts: bool, status: Status, tmp_path: Path
) -> None:
    log = ServerLog(1)
    log.say(
        "QuorumPeerMain", "Unexpected exception, exiting abnormally", "java.io.IOException: CRC check failed"
    )
    if restarts:
        log.second = 30
        log.say("ServerCnxnFactory", "maxCnxns is not configured")
    assert validate(save(keep_warnings({1: log}), tmp_path / "logs")).status is status


@pytest.mark.slow
def test_sampled_logs_show_no_outage(tmp_path: Path) -> None:
    logs = fail_over()
    for sid in (1, 2):
        logs[sid].start(0x100000001)  # a second skipped step, since one lost line is tolerated
        lose_leader(logs[sid], 600, 3)
        dropped = ("- LOOKING", "- FOLLOWING", "- LEADING", "UPTODATE", "Have quorum", "Got zxid")
        logs[sid].lines = [line for line in logs[sid].lines if not any(text in line for text in dropped)]
        logs[sid].lines.insert(3, logs[sid].lines[0].replace("QuorumPeerConfig", "Other"))
    outcome = validate(save({sid: logs[sid] for sid in (1, 2)}, tmp_path / "logs"))
    assert (outcome.incident.needs_help, outcome.status) == (False, Status.INCONCLUSIVE)
    assert {item.reason for item in outcome.incident.unaccounted} == {UnknownStateReason.SAMPLED_LOG}


@pytest.mark.parametrize(("silence", "status"), [(8, Status.OUTAGE), (600, Status.INCONCLUSIVE)])
def test_long_silence_is_not_one_election(silence: int, status: Status, tmp_path: Path) -> None:
    log = ServerLog(1)
    log.start()
    log.cannot_reach(2, 3, times=2, every=silence)
    assert validate(save({1: log}, tmp_path / "logs")).status is status


def test_session_after_an_election_refutes_an_outage(tmp_path: Path) -> None:
    log = ServerLog(1)
    log.start()
    log.cannot_reach(2, 3, times=10)
    log.second = 3600
    log.say(
        "ZooKeeperServer", "Established session 0x1000000000000001 with negotiated timeout 4000 for client /a"
    )
    assert validate(save({1: log}, tmp_path / "logs")).status is Status.INCONCLUSIVE


def test_follower_names_a_leader_whose_log_is_missing(tmp_path: Path) -> None:
    """The log of the killed leader ends while it still leads."""
    folder = save(fail_over(), tmp_path / "logs")
    (folder / "s2" / "zookeeper.log").unlink()
    incident = validate(folder).incident
    assert (incident.leader, incident.followers, incident.absent, incident.unaccounted) == (2, (1,), (3,), ())


@pytest.mark.slow
def test_leader_serves_under_its_own_server_list(tmp_path: Path) -> None:
    """Halfway through growing to four servers, those with the new list cannot form a quorum."""
    logs = serving() | {4: ServerLog(4)}
    for sid in (1, 4):
        logs[sid].second = 60
        logs[sid].start()
        logs[sid].cannot_reach(5, times=10, why="java.net.SocketTimeoutException: connect timed out")
    folder = save(logs, tmp_path / "logs")
    (folder / "s1" / "zoo.cfg").write_text("".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in range(1, 5)))
    incident = validate(folder).incident
    assert (incident.leader, incident.is_outage, incident.out) == (3, False, (1, 4))


@pytest.mark.slow
@pytest.mark.parametrize(("timeouts", "status"), [(1, Status.HEALTHY), (3, Status.OUTAGE)])
def test_timeouts_without_a_running_quorum_are_an_outage(
    timeouts: int, status: Status, tmp_path: Path
) -> None:
    logs = serving()
    lose_leader(logs[1], 60)
    logs[1].second = 60
    for number in range(timeouts):
        logs[1].second += 0.2 * 2**number
        logs[1].say("FastLeaderElection", f"Notification time out: {400 * 2**number} ms")
        logs[1].cannot_reach(2, 3, every=0)
    assert validate(save(logs, tmp_path / "logs")).status is status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("logger", "message", "exception"),
    [
        ("ZooKeeperServer", "Severe unrecoverable error, exiting", DISK_FULL),
        ("ServiceUtils", "Exiting JVM with code 12", ""),
    ],
)
@pytest.mark.parametrize("restarts", [False, True])
def test_fatal_exit_is_an_outage_until_the_server_rejoins(
    *, logger: str, message: str, exception: str, restarts: bool, tmp_path: Path
) -> None:
    logs = serving()
    log = logs[1]
    log.second = 60
    log.say(logger, message, exception)
    log.say("Follower", "Got zxid 0x100000001 expected 0x1")  # from another thread, before the JVM halts
    if restarts:
        log.start()
        log.vote(3, 3, state="LEADING", epoch=1)
        log.follow()
    assert validate(save(logs, tmp_path / "logs")).incident.out == (() if restarts else (1,))


@pytest.mark.slow
def test_full_disk_fails_the_first_attempt_to_join(tmp_path: Path) -> None:
    logs = serving()
    logs[1].start()
    logs[1].say("QuorumPeer", "FOLLOWING")
    logs[1].say("Follower", "Exception when following the leader", DISK_FULL)
    logs[1].lines[-2] = logs[1].lines[-2].replace(" INFO ", " WARN ")
    assert validate(save(logs, tmp_path / "logs")).incident.out == (1,)


def form_two_ensembles(*, is_concurrent: bool) -> Logs:
    logs = {sid: ServerLog(sid, second=0 if sid < 3 else 60) for sid in (1, 2, 4, 5)}
    for log in logs.values():
        log.start()
    elect(logs, 2, 1, 1)
    elect(logs, 5, 2, 4)
    if is_concurrent:
        logs[2].second = 60
        logs[2].vote(5, 5, epoch=1)  # aligns the clocks
        logs[2].lines[-1] = logs[2].lines[-1].replace("my state:LOOKING", "my state:LEADING")
        logs[2].second = 90
        logs[2].say("PurgeTxnLog", "Purge task completed.")
    return logs


@pytest.mark.slow
@pytest.mark.parametrize("is_concurrent", [False, True])
def test_split_brain_needs_concurrent_leaders(*, is_concurrent: bool, tmp_path: Path) -> None:
    folder = save(form_two_ensembles(is_concurrent=is_concurrent), tmp_path / "logs")
    (folder / "s5" / "zoo.cfg").write_text("".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in (3, 4, 5)))
    outcome = validate(folder)
    expected = SplitBrain(((2, (1,)), (5, (4,)))) if is_concurrent else None
    assert outcome.incident.split_brain == expected
    assert outcome.status is (Status.VIOLATION if is_concurrent else Status.INCONCLUSIVE)


@pytest.mark.slow
def test_leader_of_a_superseded_configuration_suggests_a_known_bug(tmp_path: Path) -> None:
    logs = {sid: ServerLog(sid, second=60 if sid < 3 else 0) for sid in (1, 2, 3, 4)}
    for log in logs.values():
        log.start()
    elect(logs, 3, 1, 2, 4)
    logs[3].lines = [line.replace("[3,4]", "[2,3]") for line in logs[3].lines]
    logs[2].start()
    elect(logs, 2, 2, 1)
    folder = save(logs, tmp_path / "logs")
    (folder / "zoo.cfg").unlink()
    for version, sids in (("100000000", (1, 2, 3)), ("100000002", (2, 3, 4))):
        lines = "".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in sids)
        (folder / "s3" / f"zoo.cfg.dynamic.{version}").write_text(lines)
    assert validate(folder).incident.split_brain == SplitBrain(
        ((2, (1,)), (3, (4,))), (), "reconfig-forgotten"
    )


@pytest.mark.slow
def test_names_a_standalone_server_beside_the_ensemble(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    logs = serving()
    logs[1] = ServerLog(1)
    logs[1].say(
        "QuorumPeerMain", "Either no config or no quorum defined in config, running in standalone mode"
    )
    assert main(["validate", str(save(logs, tmp_path / "logs"))]) == 1
    assert "split brain: server 1 runs standalone" in " ".join(capsys.readouterr().out.split())
    assert validate(tmp_path / "logs").advice == Advice(AdviceKind.CHECK_STANDALONE_SERVER)


def start_empty_quorum() -> Logs:
    logs = {sid: ServerLog(sid, second=600) for sid in (2, 3)}
    for log in logs.values():
        log.start(epoch=0)
    elect(logs, 3, 1, 2)
    return logs


@pytest.mark.slow
@pytest.mark.parametrize(("zxid", "holders"), [(0x300000018, (1,)), (0x100000018, None), (0, None)])
def test_server_ahead_of_its_leader_has_the_only_copy(
    zxid: int, holders: tuple[int] | None, tmp_path: Path
) -> None:
    """A higher accepted epoch alone does not show that the server has any data of its own."""
    logs = start_empty_quorum() | {1: ServerLog(1, second=660)}
    logs[1].start(zxid)
    logs[1].say("QuorumPeer", "FOLLOWING")
    why = "java.io.IOException: Leaders epoch, 1 is less than accepted epoch, 3"
    logs[1].say("Follower", "Exception when following the leader", why)
    outcome = validate(save(logs, tmp_path / "logs"))
    assert (outcome.incident.loss and outcome.incident.loss.still_on) == holders
    assert (outcome.status is Status.DATA_LOSS) == bool(holders)


@pytest.mark.slow
@pytest.mark.parametrize("has_disk", [False, True])
def test_epoch_before_a_gap_in_the_leaders_log_is_not_its_current_one(
    tmp_path: Path, *, has_disk: bool
) -> None:
    """Server 2 became the leader of epoch 2 in a rotated file that is missing."""
    logs = serving(0x100000001)
    older, logs[2] = logs[2], ServerLog(2, second=120)
    logs[2].say(
        "FastLeaderElection",
        "Notification: my state:LEADING; n.sid:3, n.state:LOOKING, n.leader:3, n.round:0x1, "
        "n.peerEpoch:0x1, n.zxid:0x0",
    )
    logs[2].say("LearnerHandler", "Follower sid: 3 : info : x", thread="LearnerHandler-/10.0.0.3:5")
    logs[3].second = 120
    logs[3].start(0x100000001)
    logs[3].vote(2, 3)
    logs[3].follow()
    folder = save(logs, tmp_path / "logs")
    (newest,) = (folder / "s2").glob("*.log")
    newest.with_suffix(".log.2").write_text("".join(older.lines))
    for sid in (1, 2) if has_disk else (1,):
        (folder / f"s{sid}/version-2").mkdir()
        (folder / f"s{sid}/version-2/log.100000001").write_bytes(log_of(0x100000001, 0x200000001))
    incident = validate(folder).incident
    assert (incident.leader, incident.loss) == (2, None)


def reject_empty_quorum() -> Logs:
    """Return logs in which server 1 rejects the leader of an empty quorum, and all servers then start an election."""
    logs = start_empty_quorum() | {1: ServerLog(1, second=660)}
    logs[1].start(0x300000018)
    logs[1].say("QuorumPeer", "FOLLOWING")
    why = "java.io.IOException: Leaders epoch, 1 is less than accepted epoch, 3"
    logs[1].say("Follower", "Exception when following the leader", why)
    for log in logs.values():
        log.second = 670
    logs[1].look(0x300000018)
    return logs


@pytest.mark.slow
@pytest.mark.parametrize(("peer_zxid", "lost"), [(0x100000003, 0x100000003), (0x100000000, None), (0, None)])
def test_returning_history_displaces_the_transactions_of_an_empty_quorum(
    peer_zxid: int, lost: int | None, tmp_path: Path
) -> None:
    logs = reject_empty_quorum()
    logs[1].say("QuorumPeer", "LEADING")
    zxids = (
        f"maxCommittedLog=0x0 minCommittedLog=0x0 lastProcessedZxid=0x300000018 peerLastZxid={peer_zxid:#x}"
    )
    for sid in (2, 3):
        logs[sid].look(peer_zxid)
        logs[sid].follow()
        thread = f"LearnerHandler-/10.0.0.{sid}:5"
        logs[1].say("LearnerHandler", f"Follower sid: {sid} : info : x", thread=thread)
        logs[1].say("LearnerHandler", f"Synchronizing with Learner sid: {sid} {zxids}", thread=thread)
    activation = (
        "Have quorum of supporters, sids: [[1,2]]; starting up and setting last processed zxid: 0x400000000"
    )
    logs[1].say("Leader", activation)
    outcome = validate(save(logs, tmp_path / "logs"))
    assert (outcome.incident.loss and outcome.incident.loss.until) == lost
    assert outcome.status is (Status.DATA_LOSS if lost else Status.HEALTHY)


@pytest.mark.slow
def test_two_histories_with_an_unknown_survivor_are_inconclusive(tmp_path: Path) -> None:
    logs = reject_empty_quorum()
    for sid in (2, 3):
        logs[sid].look()
    elect(logs, 3, 4, 1, 2)
    outcome = validate(save(logs, tmp_path / "logs"))
    assert (outcome.status, list_problems(outcome)) == (
        Status.INCONCLUSIVE,
        [(ProblemKind.TWO_HISTORIES, (1,))],
    )


@pytest.mark.parametrize(("second", "is_suspect"), [(0, True), (6000, False)])
def test_higher_epoch_on_an_unrelated_clock_is_no_loss(
    *, second: int, is_suspect: bool, tmp_path: Path
) -> None:
    logs = start_empty_quorum() | {1: ServerLog(1, second=second)}
    logs[1].start(0x300000018)
    outcome = validate(save(logs, tmp_path / "logs"))
    assert not outcome.has_lost
    assert ((ProblemKind.UNMATCHED_WRITES, (1,)) in list_problems(outcome)) == is_suspect


def test_leader_that_had_the_higher_epoch_on_its_earlier_disk_needs_no_clock(tmp_path: Path) -> None:
    logs = start_empty_quorum() | {1: ServerLog(1)}
    logs[1].start(0x300000018)
    earlier = ServerLog(3)
    earlier.start(0x300000018)
    logs[3].lines[:0] = earlier.lines
    assert validate(save(logs, tmp_path / "logs")).incident.loss.still_on == (1,)


@pytest.mark.parametrize(("learner", "is_lost"), [(1, True), (2, False)])
def test_new_learner_with_transactions_of_the_current_epoch_shows_a_loss(
    *, learner: int, is_lost: bool, tmp_path: Path
) -> None:
    """Server 2 may have logged proposals of this leader that are not committed yet."""
    logs = start_empty_quorum()
    thread = "LearnerHandler-/10.0.0.9:5"
    logs[3].say("LearnerHandler", f"Follower sid: {learner} : info : x", thread=thread)
    zxids = "maxCommittedLog=0x0 minCommittedLog=0x0 lastProcessedZxid=0x100000000 peerLastZxid=0x100000018"
    logs[3].say("LearnerHandler", f"Synchronizing with Learner sid: {learner} {zxids}", thread=thread)
    assert validate(save(logs, tmp_path / "logs")).has_lost == is_lost


def test_srvr_output_dates_the_leader_for_a_data_directory(tmp_path: Path) -> None:
    folder = save({sid: ServerLog(sid) for sid in (1, 2, 3)}, tmp_path / "logs")
    (folder / "s1" / "version-2").mkdir()
    (folder / "s1" / "version-2" / "log.300000001").write_bytes(log_of(0x300000001))
    for sid, mode in ((2, "follower"), (3, "leader")):
        (folder / f"srvr-{sid}.txt").write_text(
            f"Zookeeper version: 3.8.0\nZxid: 0x100000000\nMode: {mode}\n"
        )
    outcome = validate(folder)
    assert (outcome.status, outcome.incident.loss.still_on) == (Status.DATA_LOSS, (1,))


def test_names_a_supplied_server_without_evidence(tmp_path: Path) -> None:
    logs = {sid: ServerLog(sid) for sid in (1, 2, 3)}
    for sid in (2, 3):
        logs[sid].start()
    elect(logs, 3, 1, 2)
    folder = save(logs, tmp_path / "logs")
    outcome = validate(folder)
    assert outcome.incident.unaccounted == (UnaccountedServer(1, UnknownStateReason.NO_EVIDENCE),)
    assert outcome.status is Status.INCONCLUSIVE
    shutil.rmtree(folder / "s1")
    assert validate(folder).incident.unaccounted == ()


def test_differing_server_lists_are_never_healthy(tmp_path: Path) -> None:
    folder = save(serving(), tmp_path / "logs")
    (folder / "s1" / "zoo.cfg").write_text("".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in range(1, 5)))
    assert (ProblemKind.CONFLICTING_SERVER_LISTS, ()) in list_problems(validate(folder))


def test_connection_from_the_own_id_is_never_healthy(tmp_path: Path) -> None:
    logs = serving()
    logs[1].say(
        "QuorumCnxManager", "We got a connection request from a server with our own ID. This should be"
    )
    assert list_problems(validate(save(logs, tmp_path / "logs"))) == [(ProblemKind.DUPLICATE_ID, (1,))]


@pytest.mark.parametrize(("seconds", "status"), [(1, Status.HEALTHY), (3, Status.INCONCLUSIVE)])
def test_stalled_election_is_not_a_shutdown(seconds: int, status: Status, tmp_path: Path) -> None:
    """Servers 1 and 2 seem to be a quorum, but cannot elect a leader: the actual voters may differ."""
    logs = serving(0x100000001)
    for sid in (1, 2):
        lose_leader(logs[sid], 60)
        logs[sid].say("FastLeaderElection", "Notification time out: 400")
        logs[sid].second = 60
        logs[sid].cannot_reach(3, times=seconds)
    assert validate(save(logs, tmp_path / "logs")).status is status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("empty", "expected"), [((3,), []), ((2, 3), [(ProblemKind.DETACHED_QUORUM, (2, 3))])]
)
def test_quorum_of_empty_data_directories_is_not_healthy(
    empty: tuple[int, ...], expected: list[object], tmp_path: Path
) -> None:
    folder = save({sid: ServerLog(sid) for sid in (1, 2, 3)}, tmp_path / "disks")
    for sid in (1, 2, 3):
        (folder / f"s{sid}" / "zookeeper.log").unlink()
        data = folder / f"s{sid}" / "version-2"
        data.mkdir()
        (data / "snapshot.0").write_bytes(snapshot(digest_zxid=None))
        for name in ("acceptedEpoch", "currentEpoch"):
            (data / name).write_text("1")
        if sid not in empty:
            (data / "log.100000001").write_bytes(log_of(0x100000001))
    assert list_problems(validate(folder)) == expected
