"""The ensemble's state at the end of its logs, and operational faults that are not protocol violations."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.traces.incidents.summary import describe_incident
from tests.traces.layouts import entries, relaid
from tests.traces.outages import CASES, ServerLog, save, serving, write
from tests.traces.zookeeper_files import log_of
from zabcheck import validate
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.main import main
from zabcheck.cli.validation.validate import compute_exit_status
from zabcheck.reports.commands.validate_suite import build_validation_suite
from zabcheck.traces.results.details.anomalies import AnomalyKind

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from zabcheck import Outcome


def diagnose(outcome: Outcome) -> str:
    return "\n".join(describe_incident(outcome))


@pytest.mark.parametrize("name", CASES)
def test_outage_is_not_a_violation(name: str, tmp_path: Path) -> None:
    outcome = validate(write(name, tmp_path))
    assert (outcome.verdict, outcome.findings) == ("conforms", ())


@pytest.mark.slow
@pytest.mark.parametrize("name", ["healthy", "stopped", "emptied"])
def test_release_3_4_logs_yield_no_findings(name: str, tmp_path: Path) -> None:
    """Release 3.4 logs neither NEWLEADER nor UPTODATE."""
    folder = write(name, tmp_path)
    for log in folder.glob("*/zookeeper.log"):
        lines = log.read_text().replace("version=3.8.0", "version=3.4.14").splitlines(keepends=True)
        log.write_text("".join(line for line in lines if "Learner received" not in line))
    assert validate(folder).findings == ()


def test_release_3_4_follower_that_served_completed_its_synchronization(tmp_path: Path) -> None:
    log = ServerLog(1)
    log.start()
    log.say("QuorumPeer", "FOLLOWING")
    log.say("Learner", "Getting a diff from the leader 0x0")
    log.look()
    log.lines = [line.replace("3.8.0", "3.4.14") for line in log.lines]
    kinds = {anomaly.kind for anomaly in validate(save({1: log}, tmp_path / "logs")).anomalies}
    assert AnomalyKind.SYNC_NOT_COMPLETED not in kinds


@pytest.mark.slow
def test_wiped_follower_causes_no_data_loss(tmp_path: Path) -> None:
    folder = write("emptied", tmp_path)
    for sid in (2, 3):
        log = folder / f"s{sid}" / "zookeeper.log"
        log.write_text(
            "".join(line for line in log.read_text().splitlines(keepends=True) if " 04:1" not in line)
        )
    # The follower's own log still shows that the leader was empty too.
    assert validate(folder).incident.loss.is_probable
    log = folder / "s1/zookeeper.log"
    before, after = log.read_text().split("currentEpoch not found")
    after = after.replace(
        "n.leader:3, n.round:0x1, n.peerEpoch:0x0, n.zxid:0x0",
        "n.leader:3, n.round:0x1, n.peerEpoch:0x1, n.zxid:0x100000001",
    )
    after = after.replace("diff from the leader 0x0", "diff from the leader 0x100000001")
    log.write_text(f"{before}currentEpoch not found{after}")
    incident = validate(folder).incident
    assert incident is not None
    assert [item.server for item in incident.replaced] == [1]
    assert (incident.loss, incident.leader) == (None, 3)


@pytest.mark.parametrize("own_vote", [None, 0x100000001, 0])
def test_loss_needs_the_zxid_with_which_the_leader_was_elected(own_vote: int | None, tmp_path: Path) -> None:
    """Server 1 is wiped. Server 3 then leads again, but its log lacks the start of that election."""
    logs = serving(0x100000001)
    logs[3].say("FileTxnLog", "Creating new log file: log.100000001")
    logs[1].second, logs[3].second = 600, 700
    logs[1].start(epoch=0)
    if own_vote is not None:
        logs[3].vote(3, zxid=own_vote, epoch=1)
    logs[3].lead(2, 1)
    assert (validate(save(logs, tmp_path / "logs")).incident.loss is not None) == (own_vote == 0)


def test_earlier_server_list_explains_an_election_whose_peer_voted_first(tmp_path: Path) -> None:
    """Two of the three voters of that time elect a leader. The supplied ``zoo.cfg`` has four."""
    logs = {1: serving()[1]}
    del logs[1].lines[-2:]  # the synchronization, whose missing DIFF line would count as a gap
    logs[1].second, first_round = 60, len(logs[1].lines)
    logs[1].say("Follower", "Exception when following the leader", "java.io.EOFException")
    logs[1].say("QuorumPeer", "LOOKING")
    logs[1].vote(3, 3, epoch=1)
    logs[1].say("FastLeaderElection", "New election. My id = 1, proposed zxid=0x0")
    logs[1].vote(1, epoch=1)
    logs[1].vote(3, epoch=1)
    logs[1].say("QuorumPeer", "FOLLOWING")
    logs[1].lines[first_round:] = [
        line.replace("round:0x1", "round:0x2") for line in logs[1].lines[first_round:]
    ]
    folder = save(logs, tmp_path / "logs")
    with (folder / "zoo.cfg").open("a") as config:
        config.write("server.4=10.0.0.4:2888:3888\n")
    outcome = validate(folder)
    assert not outcome.violates("DecisionSupport")
    assert any(
        "DecisionSupport" in anomaly.text and "voters" in anomaly.text for anomaly in outcome.anomalies
    )


def test_killed_quorum_is_an_outage(tmp_path: Path) -> None:
    """The logs of two servers end while they serve, and they later refuse the third one's connections."""
    logs = serving()
    logs[1].second = 60
    logs[1].say("Follower", "Exception when following the leader", "java.io.EOFException")
    logs[1].look()
    logs[1].cannot_reach(2, 3, times=14)
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert (incident.is_outage, incident.leader, incident.since) == (True, None, "2026-03-01 04:01:00")


def test_infers_voters_from_a_single_log(tmp_path: Path) -> None:
    """As with ``kubectl logs``, there is no zoo.cfg; the peers are only known from connection errors."""
    folder = write("no-quorum", tmp_path)
    (folder / "zoo.cfg").unlink()
    incident = validate(folder).incident
    assert incident is not None
    assert (incident.is_outage, incident.voters, incident.needed) == (True, (1, 2, 3), 2)


def test_follower_may_join_without_changing_its_vote(tmp_path: Path) -> None:
    """The leader's notification arrives before the server's own vote, which it therefore never changes."""
    logs = serving()
    logs[1].second = 60
    logs[1].start()
    logs[1].vote(3, 3, state="LEADING", epoch=1)
    logs[1].vote(1)
    logs[1].follow()
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert (incident.leader, incident.followers) == (3, (1, 2))


def test_partitioned_follower_is_not_an_outage(tmp_path: Path) -> None:
    """The other servers keep serving and log nothing."""
    logs = serving()
    logs[1].second = 60
    logs[1].look()
    logs[1].cannot_reach(2, 3, times=14, why="java.net.SocketTimeoutException: connect timed out")
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert (incident.is_outage, incident.leader, incident.out) == (False, 3, (1,))


@pytest.mark.slow
def test_names_server_that_still_has_lost_data(tmp_path: Path) -> None:
    """The other two servers were wiped and formed an ensemble that server 3 cannot join."""
    last = 0x100000001
    logs = serving(last)
    logs[3].say("FileTxnLog", f"Creating new log file: log.{last:x}")
    for sid in (1, 2):
        logs[sid].second = 600
        logs[sid].start(epoch=0)
        logs[sid].vote(sid)
        logs[sid].vote(2, 3 - sid, *([1] if sid == 1 else []))
        logs[sid].second += 2
    logs[2].lead(1, 1)
    logs[1].follow()
    logs[3].second = 660
    logs[3].start(last)
    for _ in range(4):
        logs[3].say(
            "Follower", "Exception when following the leader", "java.io.IOException: Leaders epoch, 1 is less"
        )
        logs[3].say("QuorumPeer", "FOLLOWING")
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert incident.loss is not None
    assert incident.loss.still_on == (3,)


def test_restored_backup_is_not_a_violation(tmp_path: Path, golden) -> None:
    def restore(log: ServerLog) -> None:
        log.second = 60
        log.start(0x200000007)
        log.vote(1, zxid=0x200000007, epoch=2)
        log.second = 120
        log.start(0x100000003)
        log.vote(1, zxid=0x100000003, epoch=1)

    outcome = validate_extended_case(tmp_path, "healthy", restore)
    assert outcome.findings == ()
    golden(diagnose(outcome))


def test_counts_repeated_start_failures(tmp_path: Path) -> None:
    folder = write("damaged-disk", tmp_path)
    log = folder / "s2" / "zookeeper.log"
    restart_offset = log.read_text().index("2026-03-01 04:01")
    log.write_text(log.read_text() + 2 * log.read_text()[restart_offset:])
    incident = validate(folder).incident
    assert incident is not None
    assert [(item.server, item.about, item.times) for item in incident.complaints] == [(2, "start", 3)]


def validate_extended_case(
    folder: Path, name: str, change: Callable[[ServerLog], None], sid: int = 1
) -> Outcome:
    """Validate a case after appending events to one server's log."""
    log = CASES[name]()[sid]
    change(log)
    (write(name, folder) / f"s{sid}" / "zookeeper.log").write_text("".join(log.lines))
    return validate(folder / name)


def test_diagnoses_bind_failure(tmp_path: Path, golden) -> None:
    why = "java.net.BindException: Cannot assign requested address"
    outcome = validate_extended_case(
        tmp_path, "no-quorum", lambda log: log.say("QuorumCnxManager", "Exception while listening", why)
    )
    golden(diagnose(outcome))
    assert compute_exit_status(outcome) == ExitStatus.OUTAGE


def test_draws_no_conclusion_from_a_missing_complaint(tmp_path: Path, golden) -> None:
    folder = write("firewall", tmp_path)
    log = folder / "s2" / "zookeeper.log"
    log.write_text(log.read_text().replace("channel to 1 at", "channel to 3 at"))
    golden(diagnose(validate(folder)))


def test_diagnoses_missing_hierarchical_quorum(tmp_path: Path, golden) -> None:
    folder = write("no-quorum", tmp_path)
    with (folder / "zoo.cfg").open("a") as file:
        file.write("group.1=1\ngroup.2=2\ngroup.3=3\n")
    golden(diagnose(validate(folder)))


def test_diagnoses_outage_without_timestamps(tmp_path: Path, golden) -> None:
    log = write("no-quorum", tmp_path) / "s1" / "zookeeper.log"
    log.write_text("\n".join(relaid(entries(log.read_text()), "no time")) + "\n")
    golden(diagnose(validate(tmp_path)))


def test_diagnoses_differing_server_lists(tmp_path: Path, golden) -> None:
    folder = write("no-quorum", tmp_path)
    lines = (folder / "zoo.cfg").read_text().splitlines(keepends=True)
    (folder / "s1" / "zoo.cfg").write_text("".join(lines[:2]))
    golden(diagnose(validate(folder)))


@pytest.mark.slow
def test_summary_of_five_servers_fits_ten_lines(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    folder = write("firewall", tmp_path)
    (folder / "zoo.cfg").write_text("".join(f"server.{sid}=10.0.0.{sid}:2888:3888\n" for sid in range(1, 6)))
    for sid in range(1, 6):
        log = ServerLog(sid)
        log.start()
        log.vote(sid)
        others = {1, 2, 3, 4, 5} - {sid}
        log.cannot_reach(*others, why="java.net.SocketTimeoutException: connect timed out", every=9, times=2)
        (folder / f"s{sid}").mkdir(exist_ok=True)
        (folder / f"s{sid}" / "myid").write_text(f"{sid}\n")
        (folder / f"s{sid}" / "zookeeper.log").write_text("".join(log.lines))
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.chdir(folder.parent)
    main(["validate", folder.name])
    summary, _, size = capsys.readouterr().out.partition("  Validated:")
    assert size
    assert len(summary.splitlines()) <= 10


def test_names_server_that_covers_a_damaged_disk(tmp_path: Path, golden) -> None:
    folder = write("damaged-disk", tmp_path)
    first = 0x100000001
    for sid, data in (
        (1, log_of(first, first + 1)),
        (2, log_of(first)[:-100] + b"\xff" * 100),
        (3, log_of(first)),
    ):
        disk = folder / f"s{sid}" / "version-2"
        disk.mkdir()
        (disk / f"log.{first:x}").write_bytes(data)
    golden(diagnose(validate(folder)))


def test_data_loss_fails_the_ci_suite(tmp_path: Path) -> None:
    cases = build_validation_suite(validate(write("emptied", tmp_path)), ["emptied"]).cases
    assert [(case.name, case.status) for case in cases if case.status not in ("passed", "skipped")] == [
        ("data", "failed")
    ]


@pytest.mark.parametrize(
    ("lost", "followers"),
    [({}, (1, 2)), ({2: 60}, (1,)), ({2: 60, 1: 90}, (1,)), ({2: 60, 1: 61}, (1, 2))],
    ids=["none", "one", "one and then all", "all at once"],
)
def test_distinguishes_lost_follower_from_shutdown(
    lost: dict[int, int], followers: tuple[int, ...], tmp_path: Path, golden
) -> None:
    logs = serving()
    for sid, second in lost.items():
        logs[3].second = second
        where = f"/10.0.0.{sid}:5"
        logs[3].say("LearnerHandler", f"******* GOODBYE {where} ********", thread=f"LearnerHandler-{where}")
    outcome = validate(save(logs, tmp_path / "lost"))
    assert outcome.incident.followers == followers
    golden(diagnose(outcome))


@pytest.mark.slow
@pytest.mark.parametrize(("epoch", "verdict"), [(1, "inconclusive"), (2, "violates")])
def test_early_disk_copies_make_loss_inconclusive(epoch: int, verdict: str, tmp_path: Path) -> None:
    """The epoch on disk distinguishes a copy made before the last election from a disk that lost data."""
    last = 0x100000002
    logs = {sid: ServerLog(sid) for sid in (1, 2, 3)}
    for sid, log in logs.items():
        log.start(last)
        log.vote(sid, zxid=last, epoch=1)
        log.vote(3, *({1, 2, 3} - {sid}), *([sid] if sid != 3 else []), zxid=last, epoch=1)
        if sid == 3:
            log.lead(2)
        else:
            log.follow()
    folder = save(logs, tmp_path / "logs")
    for sid in (1, 2, 3):
        disk = folder / f"s{sid}" / "version-2"
        disk.mkdir()
        (disk / "log.100000001").write_bytes(log_of(last - 1, last) if sid == 3 else log_of(last - 1))
        for name in ("acceptedEpoch", "currentEpoch"):
            (disk / name).write_text(str(epoch))
    outcome = validate(folder)
    assert outcome.verdict == verdict, outcome.findings
