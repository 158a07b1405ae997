"""The state of an ensemble at the end of its logs, and what must not be taken for a fault of the protocol."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.traces.layouts import entries, relaid
from tests.traces.outages import CASES, ServerLog, save, serving, write
from tests.traces.zookeeper_files import log_of
from zabcheck import validate
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.main import main
from zabcheck.cli.validation.validate import compute_exit_status
from zabcheck.reports.commands.validate_suite import build_validation_suite
from zabcheck.reports.text.incident import describe_incident

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from zabcheck import Outcome


@pytest.mark.parametrize("name", CASES)
def test_no_case_is_a_violation(name: str, tmp_path: Path) -> None:
    outcome = validate(write(name, tmp_path))
    assert (outcome.verdict, outcome.findings) == ("conforms", ())


@pytest.mark.parametrize("name", ["healthy", "stopped", "emptied"])
def test_a_release_that_prints_less(name: str, tmp_path: Path) -> None:
    """3.4 prints neither NEWLEADER nor UPTODATE."""
    folder = write(name, tmp_path)
    for log in folder.glob("*/zookeeper.log"):
        lines = log.read_text().replace("version=3.8.0", "version=3.4.14").splitlines(keepends=True)
        log.write_text("".join(line for line in lines if "Learner received" not in line))
    assert validate(folder).findings == ()


def test_an_emptied_follower_loses_nothing(tmp_path: Path) -> None:
    folder = write("emptied", tmp_path)
    for sid in (2, 3):
        log = folder / f"s{sid}" / "zookeeper.log"
        log.write_text(
            "".join(line for line in log.read_text().splitlines(keepends=True) if " 04:1" not in line)
        )
    incident = validate(folder).incident
    assert incident is not None
    assert [found.server for found in incident.replaced] == [1]
    assert (incident.loss, incident.leader) == (None, 3)


def test_a_quorum_that_was_killed(tmp_path: Path) -> None:
    """The logs of two servers end while they serve; the third is refused by them afterwards."""
    logs = serving()
    logs[1].second = 60
    logs[1].say("Follower", "Exception when following the leader", "java.io.EOFException")
    logs[1].look()
    logs[1].cannot_reach(2, 3, times=14)
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert (incident.is_outage, incident.leader, incident.since) == (True, None, "2026-03-01 04:01:00")


def test_one_log_names_the_ensemble(tmp_path: Path) -> None:
    """As of ``kubectl logs``: there is no zoo.cfg, and the others are known as those that cannot be reached."""
    folder = write("no-quorum", tmp_path)
    (folder / "zoo.cfg").unlink()
    incident = validate(folder).incident
    assert incident is not None
    assert (incident.is_outage, incident.voters, incident.needed) == (True, (1, 2, 3), 2)


def test_a_server_that_joins_with_a_vote_for_itself(tmp_path: Path) -> None:
    """The leader's word arrives before its own vote, which it then need not change."""
    logs = serving()
    logs[1].second = 60
    logs[1].start()
    logs[1].vote(3, 3, state="LEADING", epoch=1)
    logs[1].vote(1)
    logs[1].follow()
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert (incident.leader, incident.followers) == (3, (1, 2))


def test_a_server_that_is_cut_off(tmp_path: Path) -> None:
    """The others serve, and have nothing to log."""
    logs = serving()
    logs[1].second = 60
    logs[1].look()
    logs[1].cannot_reach(2, 3, times=14, why="java.net.SocketTimeoutException: connect timed out")
    incident = validate(save(logs, tmp_path / "logs")).incident
    assert incident is not None
    assert (incident.is_outage, incident.leader, incident.out) == (False, 3, (1,))


def test_a_server_that_still_has_what_is_lost(tmp_path: Path) -> None:
    """The two others were emptied, and have an ensemble of their own, which it cannot join."""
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


def test_a_backup_is_no_fault_of_the_protocol(tmp_path: Path) -> None:
    def restore(log: ServerLog) -> None:
        log.second = 60
        log.start(0x200000007)
        log.vote(1, zxid=0x200000007, epoch=2)
        log.second = 120
        log.start(0x100000003)
        log.vote(1, zxid=0x100000003, epoch=1)

    outcome = _changed(tmp_path, "healthy", restore)
    assert outcome.findings == ()
    assert any(
        "Server 1 came back with an older disk at 2026-03-01 04:02:00" in said
        for said in describe_incident(outcome)
    )


def test_a_crash_loop_is_counted(tmp_path: Path) -> None:
    folder = write("damaged-disk", tmp_path)
    log = folder / "s2" / "zookeeper.log"
    begun = log.read_text().index("2026-03-01 04:01")
    log.write_text(log.read_text() + 2 * log.read_text()[begun:])
    incident = validate(folder).incident
    assert incident is not None
    assert [(found.server, found.about, found.times) for found in incident.complaints] == [(2, "start", 3)]


def _changed(folder: Path, name: str, change: Callable[[ServerLog], None], sid: int = 1) -> Outcome:
    """The outcome of a case when more happened to one server."""
    log = CASES[name]()[sid]
    change(log)
    (write(name, folder) / f"s{sid}" / "zookeeper.log").write_text("".join(log.lines))
    return validate(folder / name)


def test_a_server_that_cannot_listen(tmp_path: Path) -> None:
    why = "java.net.BindException: Cannot assign requested address"
    outcome = _changed(
        tmp_path, "no-quorum", lambda log: log.say("QuorumCnxManager", "Exception while listening", why)
    )
    said = describe_incident(outcome)
    assert "Server 1 cannot listen for elections: Cannot assign requested address (at 04:00:08)." in said
    assert said[-1].startswith("Next: see that the address in the line server.1")
    assert compute_exit_status(outcome) == ExitStatus.OUTAGE


def test_a_way_that_is_blocked_in_one_direction(tmp_path: Path) -> None:
    folder = write("firewall", tmp_path)
    log = folder / "s2" / "zookeeper.log"
    log.write_text(log.read_text().replace("channel to 1 at", "channel to 3 at"))
    assert "Server 2 does reach server 1: the way from 1 to 2 is blocked." in describe_incident(
        validate(folder)
    )


def test_groups_without_a_majority(tmp_path: Path) -> None:
    folder = write("no-quorum", tmp_path)
    with (folder / "zoo.cfg").open("a") as file:
        file.write("group.1=1\ngroup.2=2\ngroup.3=3\n")
    said = describe_incident(validate(folder))
    assert "Server 1 may be up: no quorum, which is a majority in each of most groups." in said


def test_an_outage_without_times(tmp_path: Path) -> None:
    log = write("no-quorum", tmp_path) / "s1" / "zookeeper.log"
    log.write_text("\n".join(relaid(entries(log.read_text()), "no time")) + "\n")
    said = describe_incident(validate(tmp_path))
    assert said[:2] == (
        "No leader; nothing is known to be lost.",
        "Server 1 cannot reach 2 and 3: Connection refused (16 times).",
    )


def test_lists_that_differ(tmp_path: Path) -> None:
    folder = write("no-quorum", tmp_path)
    lines = (folder / "zoo.cfg").read_text().splitlines(keepends=True)
    (folder / "s1" / "zoo.cfg").write_text("".join(lines[:2]))
    assert any("give all servers the same list" in said for said in describe_incident(validate(folder)))


def test_ten_lines_are_enough_for_five_servers(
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
    told, _, size = capsys.readouterr().out.partition(" properties could be decided")
    assert size
    assert len(told.splitlines()) <= 10


def test_what_a_damaged_disk_had_is_looked_for_on_the_others(tmp_path: Path) -> None:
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
    said = describe_incident(validate(folder))
    assert "Server 1 has all that can be read there, up to 0x100000002." in said
    assert any(sentence.startswith("Server 2 does not start: log.100000001 at byte ") for sentence in said)


def test_a_loss_fails_in_ci_too(tmp_path: Path) -> None:
    cases = build_validation_suite(validate(write("emptied", tmp_path)), ["emptied"]).cases
    assert [(case.name, case.status) for case in cases if case.status not in ("passed", "skipped")] == [
        ("data", "failed")
    ]


@pytest.mark.parametrize(
    ("lost", "said"),
    [
        ({}, "Servers 1 and 2 follow it, since 2026-03-01 04:00:01."),
        ({2: 60}, "Server 1 follows it, since 2026-03-01 04:00:01."),
        ({2: 60, 1: 90}, "Server 1 follows it, since 2026-03-01 04:00:01."),
        ({2: 60, 1: 61}, "Servers 1 and 2 follow it, since 2026-03-01 04:00:01."),
    ],
    ids=["none", "one", "one and then all", "all at once"],
)
def test_a_follower_that_the_leader_lost(lost: dict[int, int], said: str, tmp_path: Path) -> None:
    logs = serving()
    for sid, second in lost.items():
        logs[3].second = second
        where = f"/10.0.0.{sid}:5"
        logs[3].say("LearnerHandler", f"******* GOODBYE {where} ********", thread=f"LearnerHandler-{where}")
    sentences = describe_incident(validate(save(logs, tmp_path / "lost")))
    assert sentences[1] == said
    gone = "Server 2 followed it until 2026-03-01 04:01:00, and did not come back."
    assert (gone in sentences) == said.startswith("Server 1 ")


@pytest.mark.parametrize(("epoch", "verdict"), [(1, "inconclusive"), (2, "violates")])
def test_disks_that_were_copied_early(epoch: int, verdict: str, tmp_path: Path) -> None:
    """The epoch on disk tells a copy from before the last election from a disk that lost something."""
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
