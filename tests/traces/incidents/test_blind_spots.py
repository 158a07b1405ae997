"""A recording does not pass if its logs could not show a loss, and a pass says what it covers."""

import json
import re
import shutil

import pytest

from tests.stored_recordings import ROOT
from tests.traces.scripted_logs import ONE, TWO, Ensemble, serve
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.status import format_first_line
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.guarantees import OverwrittenLogs
from zabcheck.traces.results.status import ProblemKind, Status

pytestmark = pytest.mark.slow

DISKS = dict.fromkeys((1, 2, 3), (*range(ONE + 1, ONE + 6), TWO + 1))
SILENT_OUTPUT = """\
ZooKeeper JMX enabled by default
Using config: /etc/zookeeper/conf/zoo.cfg
SLF4J: Failed to load class "org.slf4j.impl.StaticLoggerBinder".
SLF4J: Defaulting to no-operation (NOP) logger implementation
"""


def restart_all(*overwritten):
    """Return an ensemble that serves epoch 2 since 04:00:20, after a restart that overwrites some logs."""
    ensemble = serve()
    for sid in overwritten:
        ensemble.logs[sid].lines.clear()
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 1, 3, 1, 2)
    return ensemble


@pytest.fixture
def restored(tmp_path):
    """A real ensemble that lost 400 writes when all its servers were restored from a backup."""
    shutil.unpack_archive(ROOT / "tests/data/operators/restored-backup.tar.gz", tmp_path)
    return tmp_path / "recording"


def keep_last_start(text):
    return text[text.rindex("\n", 0, text.rindex("Reading configuration from")) + 1 :]


def keep_errors(text):
    return SILENT_OUTPUT + "".join(line for line in text.splitlines(keepends=True) if " - ERROR " in line)


@pytest.mark.parametrize(
    ("shorten", "kind", "cause"),
    [
        (keep_last_start, "overwritten_logs", "Cause: the logs of servers 1, 2 and 3 begin at a restart"),
        (keep_errors, "no_info_log", "Cause: INFO logging is off on servers 1, 2 and 3"),
        (lambda _: SILENT_OUTPUT, "no_info_log", "Cause: INFO logging is off on servers 1, 2 and 3"),
        (None, "no_info_log", "Action: add the INFO logs of servers 1, 2 and 3"),
    ],
    ids=["overwritten", "errors only", "no logger", "no log"],
)
def test_a_restore_that_the_logs_hide_is_inconclusive(shorten, kind, cause, restored, tmp_path, capsys):
    for log in restored.glob("s?/zookeeper.log"):
        log.write_text(shorten(log.read_text())) if shorten else log.unlink()
    assert main(["validate", str(restored), "--json", "-"]) == 3
    document = json.loads(capsys.readouterr().out)
    assert (document["status"], document["safety"]) == ("inconclusive", "undecided")
    assert [each["kind"] for each in document["problems"]] == [kind]
    assert document["headline"].startswith("server 2 is the leader as of")
    assert document["action"]["kind"] == "compare_with_earlier"
    assert any(line.startswith(cause) for line in document["answer"])


def keep_only_the_late_joiner(log):
    log.write_text(keep_last_start(log.read_text())) if log.parent.name == "s3" else log.unlink()


def keep_a_stale_file(log):
    text = log.read_text()
    log.with_suffix(".log.1").write_text(
        text[: text.rindex("\n", 0, text.index("Creating new log file")) + 1]
    )
    log.write_text(keep_last_start(text))


def keep_a_stale_file_with_writes(log):
    text = log.read_text()
    log.with_suffix(".log.1").write_text(text[: text.index("\n", text.index("Creating new log file")) + 1])
    log.write_text(keep_last_start(text))


def drop_the_first_lines(log):
    log.write_text("".join(keep_last_start(log.read_text()).splitlines(keepends=True)[20:]))


def keep_only_a_tool(log):
    log.write_text(SILENT_OUTPUT)
    line = (
        "2026-12-30 01:25:39,000 [myid:] - INFO  [main:o.a.z.s.PurgeTxnLog@166] - Removing file: snapshot.0\n"
    )
    log.with_name("zkCleanup.log").write_text(line)


@pytest.mark.parametrize(
    "change",
    [
        keep_only_the_late_joiner,
        keep_a_stale_file,
        keep_a_stale_file_with_writes,
        drop_the_first_lines,
        keep_only_a_tool,
    ],
)
def test_parts_of_logs_do_not_hide_a_restore(change, restored):
    for log in list(restored.glob("s?/zookeeper.log")):
        change(log)
    outcome = validate(restored)
    assert (outcome.status, outcome.safety) == (Status.INCONCLUSIVE, "undecided")
    assert outcome.blind_spot


@pytest.mark.parametrize("sids", [(1, 2, 3), (2,)])
def test_any_overwritten_log_leaves_a_restart_of_all_servers_open(sids, tmp_path):
    outcome = restart_all(*sids).validate(tmp_path, DISKS)
    assert outcome.overwritten_logs == OverwrittenLogs(sids, "2026-03-01 04:00:20")
    assert (outcome.status, outcome.safety) == (Status.INCONCLUSIVE, "undecided")
    assert (outcome.blind_spot.servers, outcome.advice.kind) == (sids, AdviceKind.COMPARE_WITH_EARLIER)


def test_following_the_logs_gives_the_same_doubt(tmp_path):
    restart_all(1, 2, 3).validate(tmp_path)
    live = LiveValidator(open_recording([str(tmp_path / "r")]))
    list(live.poll_events())
    assert live.finish().blind_spot.kind is ProblemKind.OVERWRITTEN_LOGS


def test_an_outage_behind_overwritten_logs_is_not_safe(tmp_path):
    ensemble = restart_all(1, 2, 3)
    ensemble.look(1, 2, 3)
    ensemble.look(1, 2, 3)
    outcome = ensemble.validate(tmp_path)
    assert (outcome.status, outcome.safety) == (Status.OUTAGE, "undecided")
    assert any("cannot be seen there" in line for line in describe_outcome(outcome))


def test_a_failover_with_an_overwritten_log_passes_since_that_restart(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2)
    ensemble.elect(2, 2, 1)
    ensemble.write(TWO + 1, 2, 1)
    for sid in (3, 1):
        ensemble.logs[sid].lines.clear()
        ensemble.start(sid)
        ensemble.logs[sid].vote(2, 2, state="LEADING")
        ensemble.logs[sid].follow(diff=TWO + 1)
    outcome = ensemble.validate(tmp_path, DISKS)
    assert format_first_line(outcome, ["r"]).startswith("r: healthy since 2026-03-01 04:00:40, server 2 is")
    assert sum("#keep-the-logs" in caveat.text for caveat in outcome.caveats) == 1


def test_an_overwritten_log_may_have_had_a_synchronization_after_a_reconfiguration(tmp_path):
    """A reconfiguration hands over to server 1 without an election, so the learner's votes name the former leader."""
    ensemble = serve()
    ensemble.step()
    ensemble.logs[2].say("QuorumPeer", "FOLLOWING")
    ensemble.logs[2].say("Learner", f"Getting a diff from the leader {ONE + 5:#x}")
    ensemble.logs[1].lines.clear()
    ensemble.start(1)
    ensemble.logs[3].say("PurgeTxnLog", "Purge task started.")
    assert "SyncAgreement" not in {each.property for each in ensemble.validate(tmp_path).findings}


def test_a_surviving_archive_lifts_the_doubt_for_its_own_writes(tmp_path, monkeypatch):
    shutil.unpack_archive(ROOT / "tests/data/recordings/leader-changes.tar.xz", tmp_path)
    monkeypatch.chdir(tmp_path / "leader-changes/full-restart")
    assert validate("after").blind_spot.kind is ProblemKind.OVERWRITTEN_LOGS
    outcome = validate(["before", "after"])
    assert (outcome.status, outcome.safety) == (Status.HEALTHY, "safe")
    assert "; only the writes in before were compared" in format_first_line(outcome, ["r"])


def test_info_lines_without_an_event_do_not_count_as_logging_that_is_off(restored):
    for log in restored.glob("s?/zookeeper.log"):
        lines = log.read_text().splitlines(keepends=True)
        log.write_text([line for line in lines if "Processing srvr command" in line][-1])
    outcome = validate(restored)
    assert (outcome.silent_servers, outcome.blind_spot) == ((), None)


@pytest.mark.parametrize(("pattern", "suffix"), [("version-2", ""), ("*.log", " UTC")])
def test_a_pass_says_when_the_history_began_on_empty_disks(pattern, suffix, tmp_path):
    serve().validate(tmp_path, dict.fromkeys((1, 2, 3), (ONE + 1, ONE + 2, ONE + 3, ONE + 4, ONE + 5)))
    for path in list(tmp_path.glob(f"r/**/{pattern}")):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    outcome = validate(tmp_path / "r")
    assert outcome.status is Status.HEALTHY
    assert re.search(rf"; the ensemble was created at [-\d :]+{suffix}$", format_first_line(outcome, ["r"]))


def test_the_time_of_creation_is_on_the_clock_of_the_other_times(tmp_path):
    ensemble = Ensemble()
    ensemble.logs[3].second = 5 * 3600
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 1, 1, 2)
    outcome = ensemble.validate(tmp_path)
    assert outcome.created_at == outcome.incident.since == "2026-03-01 04:00:10"


def test_a_history_that_begins_with_data_has_no_time_of_creation(tmp_path):
    assert restart_all(1, 2, 3).validate(tmp_path).created_at is None


@pytest.mark.parametrize("disks", [DISKS, None], ids=["with disks", "logs alone"])
def test_complete_logs_do_not_pass_a_sudden_stop_of_all_servers(disks, tmp_path):
    """A restore from a backup that has the last logged zxid leaves the same files."""
    outcome = restart_all().validate(tmp_path, disks)
    assert (outcome.status, outcome.safety) == (Status.INCONCLUSIVE, "undecided")
    assert (outcome.blind_spot.kind, outcome.overwritten_logs) == (ProblemKind.FULL_RESTART, None)
    assert outcome.advice.kind is AdviceKind.COMPARE_WITH_EARLIER


@pytest.mark.parametrize("disks", [DISKS, None], ids=["with disks", "logs alone"])
def test_a_restart_of_all_servers_passes_if_the_leader_logged_its_last_zxid(disks, tmp_path):
    ensemble = serve()
    ensemble.look(3)
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 1, 3, 1, 2)
    outcome = ensemble.validate(tmp_path, disks)
    assert (outcome.status, outcome.leader_changes[0].is_full_restart) == (Status.HEALTHY, True)


def test_log_that_is_appended_since_a_restart_gets_no_warning(tmp_path):
    ensemble = restart_all(1)
    ensemble.start(1)
    ensemble.logs[1].follow(diff=TWO + 1)
    assert ensemble.validate(tmp_path, DISKS).overwritten_logs is None


def test_rotated_log_gets_no_warning(tmp_path):
    ensemble = restart_all(1)
    del ensemble.logs[1].lines[:3]
    assert ensemble.validate(tmp_path, DISKS).overwritten_logs is None


@pytest.mark.parametrize("has_later_change", [False, True])
def test_restart_that_hides_no_leader_change_gets_no_warning(has_later_change, tmp_path):
    ensemble = serve()
    ensemble.logs[1].lines.clear()
    ensemble.start(1)
    ensemble.logs[1].follow(diff=ONE + 5)
    if has_later_change:  # which is undecided without the disks
        ensemble.look(1, 2, 3)
        ensemble.elect(3, 2, 1, 2)
    outcome = ensemble.validate(tmp_path)
    assert (len(outcome.leader_changes), outcome.overwritten_logs) == (has_later_change, None)


def test_appended_log_beside_the_overwritten_one_suffices(tmp_path):
    restart_all().validate(tmp_path, DISKS)
    for sid, log in restart_all(1, 2, 3).logs.items():
        (tmp_path / f"r/s{sid}/zookeeper.out").write_text("".join(log.lines))
    assert validate(tmp_path / "r").overwritten_logs is None


def test_previous_container_does_not_make_a_log_appended(tmp_path):
    ensemble = restart_all(1)
    previous = "".join(ensemble.logs[1].lines)
    ensemble.logs[1].lines.clear()
    ensemble.start(1)
    ensemble.logs[1].follow(diff=TWO + 1)
    ensemble.validate(tmp_path, DISKS)
    (tmp_path / "r/s1/zookeeper.log.1").write_text(previous)
    assert validate(tmp_path / "r").overwritten_logs.servers == (1,)
