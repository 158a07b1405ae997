"""The timeline reports leaderless intervals and warnings, on one clock and in bounded memory.

``flapping.tar.xz`` holds trimmed INFO logs of Apache ZooKeeper 3.9.5 on loopback. The leader was paused three times
for 12 seconds, and then fsync was delayed twice by 7 seconds.
"""

from __future__ import annotations

import json
import re
import tarfile
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from tests.traces.layouts import entries, relaid
from tests.traces.outages import ZOO_CFG, ServerLog, firewall, no_quorum, serving
from zabcheck.reports.commands.timeline_json import build_timeline_document
from zabcheck.reports.diagram.incident_timeline import render_timeline_svg
from zabcheck.reports.diagram.page import render_page
from zabcheck.reports.html_validation import build_validation_page
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.timeline import find_precursor, list_timeline_fields
from zabcheck.traces import jsonl
from zabcheck.traces.event import Warned
from zabcheck.traces.history import reducer, warnings
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.results.status import Status
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.timeline import IncidentTimeline

ARCHIVE = Path(__file__).parents[2] / "data" / "flapping.tar.xz"
# From the second follower's exception to "Have quorum of supporters", read from the logs.
FLAPPING_SECONDS = [0.812, 0.72, 0.603, 2.168, 2.8]
FSYNC = (
    "fsync-ing the write ahead log in SyncThread:2 took 9100ms which will adversely effect operation latency"
)
MISMATCH = "First digest mismatch on txn: 216173077672886272,65,4294967362,1798198459929,1"


@pytest.fixture
def flapping(tmp_path: Path) -> Path:
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(tmp_path)
    return tmp_path / "flapping"


def validate(path: Path, redactor: Redactor | None = None) -> Outcome:
    return validate_recording(open_recording([str(path)], redaction=redactor))


def validate_logs(logs: dict[int, ServerLog], folder: Path, redactor: Redactor | None = None) -> Outcome:
    (folder / "zoo.cfg").write_text(ZOO_CFG)
    for sid, log in logs.items():
        (folder / f"s{sid}").mkdir(exist_ok=True)
        (folder / f"s{sid}" / "zookeeper.log").write_text("".join(log.lines))
    return validate(folder, redactor)


def get_timeline(outcome: Outcome) -> IncidentTimeline:
    assert outcome.timeline is not None
    return outcome.timeline


def list_lines(outcome: Outcome, *, verbose: bool = False) -> list[str]:
    return [
        ": ".join(field)
        for field in list_timeline_fields(outcome.timeline, outcome.incident, verbose=verbose)
    ]


def shift_clock(log: Path, seconds: float) -> None:
    def shift(match: re.Match[str]) -> str:
        return str(datetime.fromisoformat(match[0]) + timedelta(seconds=seconds))

    log.write_text(re.sub(r"(?m)^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", shift, log.read_text()))


def log_error(log: ServerLog, text: str, exception: str = "") -> None:
    log.say("UnlistedClass", text, exception)
    index = -2 if exception else -1
    log.lines[index] = log.lines[index].replace("INFO ", "ERROR")


def reelect(logs: dict[int, ServerLog], leader: int, epoch: int, start: float, end: float) -> None:
    """Append an election of the servers in ``logs`` that lasts from ``start`` to ``end``."""
    for sid, log in logs.items():
        log.second = start
        log.look()
        log.vote(sid)
        log.second = end
        if sid == leader:
            log.lead(epoch, *(logs.keys() - {leader}))
        else:
            log.vote(leader, leader, state="LEADING")
            log.follow(epoch << 32 | 1)


# Real logs


@pytest.mark.slow
def test_reports_each_interruption_of_a_recovered_ensemble(flapping: Path) -> None:
    outcome = validate(flapping)
    timeline = get_timeline(outcome)
    intervals = timeline.interruptions
    assert outcome.status is Status.HEALTHY
    assert [interval.is_startup for interval in timeline.intervals] == [True] + [False] * 5
    assert [interval.seconds for interval in intervals] == pytest.approx(FLAPPING_SECONDS, abs=0.05)
    assert [(i.old_leader, i.new_leader, i.epoch) for i in intervals] == [
        (3, 2, 2), (2, 3, 3), (3, 2, 4), (2, 3, 5), (3, 3, 6)
    ]  # fmt: skip
    assert [(burst.symptom, burst.server) for i in intervals if (burst := find_precursor(i))] == [
        ("jvm pause", 3), ("jvm pause", 2), ("jvm pause", 3), ("slow fsync", 2), ("slow fsync", 3)
    ]  # fmt: skip
    summary = "\n".join(list_lines(outcome))
    for text in (
        "5 intervals",
        "3 JVM pauses",
        "6 slow fsyncs",
        "10 expired sessions",
        "1 oversized request",
    ):
        assert text in summary
    assert len(list_lines(outcome)) == 2
    assert sum(line.startswith("Downtime") for line in list_lines(outcome, verbose=True)) == 6


@pytest.mark.slow
@pytest.mark.parametrize("offsets", [(8 * 3600, -16200), (3600, 3600), (45, -170)])
def test_aligns_time_zones_and_skew(flapping: Path, offsets: tuple[int, int]) -> None:
    before = validate(flapping)
    for sid, seconds in zip((2, 3), offsets, strict=True):
        shift_clock(flapping / f"zk{sid}" / "zookeeper.log", seconds)
    after = validate(flapping)
    assert [clock.offset for clock in get_timeline(after).clocks] == [0, *offsets]
    assert list_lines(after)[:-1] == list_lines(before)
    assert list_lines(after)[-1].startswith("Clocks: times are on the clock of server 1; server 2 logs")
    assert after.incident == before.incident


@pytest.mark.slow
def test_finds_elections_in_a_single_log(flapping: Path) -> None:
    for sid in (2, 3):
        (flapping / f"zk{sid}" / "zookeeper.log").unlink()
    intervals = get_timeline(validate(flapping)).interruptions
    assert [interval.seconds for interval in intervals] == pytest.approx(FLAPPING_SECONDS, abs=0.25)
    assert {interval.precision for interval in intervals} == {"about"}


@pytest.mark.slow
def test_claims_no_interval_from_warn_level_logs(flapping: Path) -> None:
    for log in flapping.glob("*/zookeeper.log"):
        log.write_text(re.sub(r"(?m)^.* - INFO .*\n", "", log.read_text()))
    outcome = validate(flapping)
    assert get_timeline(outcome).intervals == ()
    assert "6 slow fsyncs" in list_lines(outcome)[0]


@pytest.mark.slow
def test_event_file_gives_the_same_timeline(flapping: Path, tmp_path: Path) -> None:
    (tmp_path / "events.jsonl").write_bytes(jsonl.lines(open_recording([str(flapping)]).export_events()))
    assert validate(tmp_path / "events.jsonl").timeline == validate(flapping).timeline


@pytest.mark.slow
def test_draws_intervals_in_the_html_report(flapping: Path) -> None:
    outcome = validate(flapping)
    svg = render_timeline_svg(outcome.timeline)
    tooltips = [element.text or "" for element in ET.fromstring(svg).iterfind(".//{*}title")]  # noqa: S314 - our own
    assert sum("no leader for" in text for text in tooltips) == 5
    assert sum("JVM pause" in text for text in tooltips) == 3
    assert svg.encode() in render_page(build_validation_page(outcome, ["flapping"]))


# Intervals


def test_uneventful_logs_add_no_output(tmp_path: Path) -> None:
    logs = serving()
    logs[3].say("ZooKeeperServer", "Expiring session 0x1, timeout of 10000ms exceeded")
    outcome = validate_logs(logs, tmp_path)
    assert (list_lines(outcome), render_timeline_svg(outcome.timeline)) == ([], "")


def test_reports_burst_of_expired_sessions(tmp_path: Path) -> None:
    logs = serving()
    for session in range(20):
        logs[3].say("ZooKeeperServer", f"Expiring session {session:#x}, timeout of 10000ms exceeded")
    assert list_lines(validate_logs(logs, tmp_path))[0].startswith("Logged: 20 expired sessions on server 3")


def test_follower_restart_is_no_interruption(tmp_path: Path) -> None:
    logs = serving(1 << 32 | 1)
    logs[1].second = 100
    logs[1].start()
    logs[1].second = 130
    logs[1].follow(1 << 32 | 9)
    assert get_timeline(validate_logs(logs, tmp_path)).interruptions == ()


@pytest.mark.slow
def test_measures_interval_after_leader_crash(tmp_path: Path) -> None:
    logs = serving()
    reelect({1: logs[1], 2: logs[2]}, leader=2, epoch=2, start=100, end=290)
    assert list_lines(validate_logs(logs, tmp_path)) == [
        "Downtime: no leader for 3 min 10 s from 2026-03-01 04:01:40 (leader 3, then leader 2 in epoch 2)"
    ]


@pytest.mark.slow
def test_summary_omits_intervals_too_short_to_print(flapping: Path) -> None:
    outcome = validate(flapping)
    timeline = get_timeline(outcome)
    short = [
        replace(interval, end=interval.start + 0.001, precision=precision)
        for interval, precision in zip(timeline.interruptions, ("exact", "about", "at least"), strict=False)
    ]
    (line,) = (
        line
        for line in list_lines(replace(outcome, timeline=replace(timeline, intervals=tuple(short))))
        if line.startswith("Downtime")
    )
    assert line.startswith("Downtime: no leader for an unknown time ")


@pytest.mark.slow
def test_crash_of_all_servers_gives_a_lower_bound(tmp_path: Path) -> None:
    logs = serving()
    for log in logs.values():
        log.second = 100
        log.start()
    reelect(logs, leader=3, epoch=2, start=101, end=104)
    (interval,) = get_timeline(validate_logs(logs, tmp_path)).interruptions
    assert (interval.seconds, interval.precision) == (4, "at least")


def test_surviving_follower_dates_the_crash_of_a_quorum(tmp_path: Path) -> None:
    logs = serving()
    logs[1].second, logs[2].second = 40, 100
    logs[1].look()
    logs[2].start()
    reelect({1: logs[1], 2: logs[2]}, leader=2, epoch=2, start=101, end=104)
    (interval,) = get_timeline(validate_logs(logs, tmp_path)).interruptions
    assert (interval.seconds, interval.precision) == (64, "exact")


def test_outage_is_an_ongoing_interval_and_shutdown_is_none(tmp_path: Path) -> None:
    (interval,) = get_timeline(validate_logs(no_quorum(), tmp_path)).intervals
    assert (interval.is_ongoing, interval.seconds) == (True, 7)
    logs = serving()
    for sid in (1, 2):
        logs[sid].second = 100
        logs[sid].look()
    assert get_timeline(validate_logs(logs, tmp_path)).interruptions == ()


@pytest.mark.slow
def test_labels_clocks_that_cannot_be_aligned(tmp_path: Path) -> None:
    validate_logs(firewall(), tmp_path)
    shift_clock(tmp_path / "s2" / "zookeeper.log", 5 * 3600)
    text = " ".join(describe_outcome(validate(tmp_path)))
    assert "unknown offset" in text
    assert "to 09:00" not in text


# Warnings


@pytest.mark.parametrize("layout", ["upstream", "Kafka", "Strimzi", "HBase", "ECS"])
@pytest.mark.parametrize(
    ("logger", "message", "expected"),
    [
        ("FileTxnLog", FSYNC, "1 slow fsync of 9.1 s"),
        ("NIOServerCnxn", "Close of session 0x0\njava.io.IOException: Len error 3000000", "jute.maxbuffer"),
        (
            "RateLogger",
            "[9 times] Message: Error accepting new connection: Too many connections from /h",
            "9 refused",
        ),
        ("NettyServerCnxnFactory", "Exception caught\njavax.net.ssl.SSLException: expired", "1 TLS failure"),
    ],
    ids=["fsync", "length", "connections", "tls"],
)
def test_names_the_cause_in_an_excerpt(
    tmp_path: Path, layout: str, logger: str, message: str, expected: str
) -> None:
    text = f"2026-03-01 04:00:00,100 [myid:] - WARN  [worker:{logger}@1] - {message}\n"
    (tmp_path / "excerpt.log").write_text("\n".join(relaid(entries(text), layout)) + "\n")
    assert expected in list_lines(validate(tmp_path / "excerpt.log"))[0]


def test_groups_unknown_errors_by_innermost_cause(tmp_path: Path) -> None:
    logs = serving()
    for number in range(3):
        log_error(
            logs[1], f"Step {number}", f"java.lang.Exception: x\nCaused by: java.lang.Error: slot {number}"
        )
    assert list_lines(validate_logs(logs, tmp_path)) == [
        "Logged: 3 errors on server 1, 2026-03-01 04:00:01: java.lang.Error: slot 0"
    ]


def test_counts_out_of_memory_once(tmp_path: Path) -> None:
    logs = serving()
    log_error(logs[1], "Thread died", "java.lang.OutOfMemoryError: Java heap space")
    symptoms = get_timeline(validate_logs(logs, tmp_path)).symptoms
    assert [(total.symptom, total.count) for total in symptoms] == [("out of memory", 1)]


@pytest.mark.slow
def test_redacts_and_escapes_quoted_errors(tmp_path: Path) -> None:
    logs = serving()
    log_error(logs[1], "User 'secret' sent <script>secret</script>")
    log_error(logs[2], "Failed", "java.io.IOException: secret")
    assert b"<script>secret" not in render_page(
        build_validation_page(validate_logs(logs, tmp_path), ["logs"])
    )
    outcome = validate_logs(logs, tmp_path, Redactor())
    text = "".join(list_lines(outcome, verbose=True)) + json.dumps(build_timeline_document(outcome.timeline))
    assert "java.io.IOException: message-2" in text
    for output in (text, render_page(build_validation_page(outcome, ["logs"])).decode()):
        assert "secret" not in output
        assert str(tmp_path) not in output


def test_bounds_warnings_but_counts_all() -> None:
    history, count = warnings.WarningHistory(1), 3 * warnings.MAX_BURSTS
    for number in range(count):
        text = "".join(chr(ord("a") + int(digit)) for digit in str(number))
        history.add(Warned("error", text, track="s1/log", seq=number, wall=60.0 * number))
    totals = list(history.summarize(0))
    assert (len(totals), sum(total.count for total in totals)) == (warnings.MAX_DISTINCT_ERRORS + 1, count)
    assert len(list(history.list_bursts(0))) == warnings.MAX_BURSTS
    assert history.is_truncated


@pytest.mark.slow
def test_keeps_the_latest_intervals(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reducer, "MAX_PERIODS", 12)
    logs = serving()
    for epoch in range(2, 20):
        reelect(logs, leader=3, epoch=epoch, start=100 * epoch, end=100 * epoch + 2)
    timeline = get_timeline(validate_logs(logs, tmp_path))
    assert [(interval.epoch, interval.seconds) for interval in timeline.intervals] == [
        (17, 2),
        (18, 2),
        (19, 2),
    ]
    assert timeline.is_truncated


# Logged digest mismatches


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sync", "first_proposal", "later", "status"),
    [
        ("diff from the leader", 0, "", Status.DIVERGED),
        ("diff from the leader", 1 << 32 | 99, MISMATCH, Status.DIVERGED),
        ("diff from the leader", 1 << 32 | 99, "", Status.HEALTHY),
        ("snapshot from leader", 0, "", Status.HEALTHY),
        ("snapshot from leader", 0, "[9 times] Message: Digests are not matching. Value is Zxid. Last value:4294967362",
         Status.HEALTHY),
        ("snapshot from leader", 0, MISMATCH.replace("4294967362", "4294967500"), Status.DIVERGED),
    ],
    ids=["restart", "logged again", "new digests match", "snap", "late message", "mismatch after snap"],
)  # fmt: skip
def test_digest_mismatch_counts_until_repaired(
    tmp_path: Path, sync: str, first_proposal: int, later: str, status: Status
) -> None:
    logs = serving()
    log = logs[1]
    log.say("DataTree", MISMATCH)
    log.start()
    log.vote(3, 2, state="FOLLOWING", epoch=1)
    log.vote(3, 3, state="LEADING", epoch=1)
    log.say("QuorumPeer", "FOLLOWING")
    log.say("Learner", f"Getting a {sync} 0x100000050")
    log.follow(first_proposal)
    if later:
        log.say("DataTree", later)
    problems = validate_logs(logs, tmp_path).problems
    diverged = [problem.servers for problem in problems if problem.status is Status.DIVERGED]
    assert diverged == [(1,)] * (status is Status.DIVERGED)


@pytest.mark.parametrize(("delay", "status"), [(1, Status.HEALTHY), (15 * 60, Status.DIVERGED)])
def test_early_summary_shows_that_digests_match_again(tmp_path: Path, delay: int, status: Status) -> None:
    logs = serving()
    logs[1].say("RateLogger", "Message:Digests are not matching. Value is Zxid. Value:4294967362")
    logs[1].say("DataTree", MISMATCH)
    logs[1].second += delay
    logs[1].say("RateLogger", "Message: Digests are not matching. Value is Zxid. Last value:4294967362")
    assert validate_logs(logs, tmp_path).status is status
