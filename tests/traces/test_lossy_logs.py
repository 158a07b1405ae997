"""Lost, repeated and reordered lines do not make a healthy recording fail, or a broken one pass."""

import io
import re
import tarfile
from collections import Counter
from pathlib import Path

import pytest

from tests.traces.evidence_mutations import keep_sources
from tests.traces.lossy_logs import FAILED, RANDOM_CHANGES, Sweep
from tests.traces.mutations import unpacked
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.readers.logs.lines import read_log_lines
from zabcheck.traces.readers.logs.repeats import WINDOW_LINES, RepeatFilter
from zabcheck.traces.results.details.anomalies import CheckSkipped
from zabcheck.traces.results.details.doubts import LinesMayBeLost
from zabcheck.traces.results.status import Status

ARCHIVE = Path(__file__).parents[1] / "data" / "maintenance.tar.xz"
HEALTHY = ("observer-no-config", "host-replaced", "grown-3-to-5", "current-pod-logs")
REPEATS = ("repeat_one_percent", "resend_batch", "repeat_every_line")


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    folder = tmp_path_factory.mktemp("cases")
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(folder)
    return folder


@pytest.fixture(scope="module")
def sweep(cases):
    return Sweep(cases / "observer-no-config")


def find_lines(sweep, pattern):
    places = [
        (path, index)
        for path, lines in sweep.logs.items()
        for index, line in enumerate(lines)
        if re.search(pattern, line)
    ]
    assert places
    return places


def count_statuses(sweep, change, trials=None):
    assert sweep.original.status is Status.HEALTHY
    outcomes = dict(sweep.run(change, trials=trials))
    assert [name for name, outcome in outcomes.items() if outcome.status in FAILED] == []
    return Counter(outcome.status for outcome in outcomes.values())


@pytest.mark.slow
@pytest.mark.parametrize("change", RANDOM_CHANGES)
def test_random_change_is_no_failure(change, sweep):
    statuses = count_statuses(sweep, change, trials=2)
    assert change not in REPEATS or set(statuses) == {Status.HEALTHY}


@pytest.mark.slow
@pytest.mark.parametrize(
    "pattern",
    [
        rb"received NEWLEADER",
        rb"Have quorum of supporters",
        rb"Follower sid: ",
        rb"Synchronizing with",
        rb"- LOOKING",
    ],
)
def test_step_that_other_lines_imply_is_no_finding(pattern, sweep):
    for path, index in find_lines(sweep, pattern)[-3:]:
        lines = sweep.logs[path]
        outcome = sweep.validate({path: lines[:index] + lines[index + 1 :]})
        assert (outcome.status, outcome.findings) == (Status.HEALTHY, ())
        assert outcome.incident.leader == sweep.original.incident.leader


@pytest.mark.slow
def test_implied_step_leaves_its_property_unchecked(sweep):
    changed = {
        path: [x for x in lines if b"received NEWLEADER" not in x] for path, lines in sweep.logs.items()
    }
    outcome = sweep.validate(changed)
    skipped = {
        (a.detail.property_name, type(a.detail.reason))
        for a in outcome.anomalies
        if isinstance(a.detail, CheckSkipped)
    }
    assert ("ActivationSupport", LinesMayBeLost) in skipped
    assert not any(
        p.property.name == "ActivationSupport" and p.verdict == "holds" for p in outcome.properties
    )


@pytest.mark.slow
def test_absent_step_that_nothing_implies_is_inconclusive(sweep):
    pattern = re.compile(rb"received (?:NEWLEADER|UPTODATE)|NEWLEADER ack")
    outcome = sweep.validate(
        {path: [x for x in lines if not pattern.search(x)] for path, lines in sweep.logs.items()}
    )
    assert outcome.status is Status.INCONCLUSIVE
    assert {type(finding.doubt_reason) for finding in outcome.findings} == {LinesMayBeLost}


@pytest.mark.slow
def test_gap_between_a_load_and_a_later_election_is_no_violation(cases):
    sweep = Sweep(cases / "host-replaced")
    gaps = [
        (path, start, end)
        for path, start in find_lines(sweep, rb"Snapshot loaded")
        for other, end in find_lines(sweep, rb"- LOOKING")
        if other == path and start < end
    ]
    outcomes = [
        sweep.validate({p: sweep.logs[p][: start + 1] + sweep.logs[p][end:]}) for p, start, end in gaps
    ]
    findings = [
        f for outcome in outcomes for f in outcome.findings if f.kind.name == "VOTE_DIFFERS_FROM_DISK"
    ]
    assert {type(finding.doubt_reason) for finding in findings} == {LinesMayBeLost}


@pytest.mark.slow
@pytest.mark.parametrize(("opens_file", "status"), [(True, Status.HEALTHY), (False, Status.DIVERGED)])
def test_new_log_file_shows_that_a_digest_warning_at_startup_was_transient(opens_file, status, sweep):
    path, index = find_lines(sweep, rb"following - broadcast")[0]
    lines = [
        x for x in sweep.logs[path] if not re.search(rb"Got zxid |Creating new log file|first proposal", x)
    ]
    load = max(n for n, line in enumerate(lines) if b"Snapshot loaded" in line and b"[main:" in line)
    warning = b" - WARN  [main:RateLogger@87] - Message:Digests are not matching. Value is Zxid. Value:1\n"
    lines.insert(load, lines[load][:23] + warning.replace(b":1\n", b":%d\n" % (9 << 32)))
    opened = b" - INFO  [SyncThread:1:FileTxnLog@285] - Creating new log file: log.100000001\n"
    lines += [sweep.logs[path][index][:23] + opened] * opens_file
    assert sweep.validate({path: lines}).status is status


@pytest.mark.slow
def test_repeats_leave_the_events_unchanged(sweep):
    for change in REPEATS:
        for _, outcome in sweep.run(change, trials=1):
            assert outcome.kinds == sweep.original.kinds


@pytest.mark.slow
def test_discards_the_overlap_of_rotated_files_and_a_batch_that_arrives_while_following(sweep, tmp_path):
    for path, lines in sweep.logs.items():
        (tmp_path / path.parent.name).mkdir()
        (tmp_path / path.parent.name / "zookeeper.log.1").write_bytes(b"".join(lines[:-5]))
        (tmp_path / path.parent.name / "zookeeper.log").write_bytes(b"".join(lines[len(lines) // 2 :]))
    assert Sweep(tmp_path).original.kinds == sweep.original.kinds
    live = LiveValidator(open_recording([str(tmp_path)]))
    assert list(live.poll_events())
    for path, lines in sweep.logs.items():
        with (tmp_path / path.parent.name / "zookeeper.log").open("ab") as file:
            file.writelines(lines)
    assert list(live.poll_events()) == []
    assert live.finish().kinds == sweep.original.kinds


def filter_lines(*lines):
    return list(RepeatFilter().filter(read_log_lines(io.BytesIO("\n".join([*lines, ""]).encode()))))


def test_repeated_line_keeps_its_stack_trace():
    header = "2026-01-01 00:00:00,001 - WARN  [main:Follower@1] - Exception when following the leader"
    trace = ("java.io.EOFException", "\tat java.io.DataInputStream.readInt(DataInputStream.java:386)")
    (line,) = filter_lines(header, header, trace[0], trace[0], trace[1], trace[1])
    assert line.continuation == trace


def test_keeps_equal_lines_of_one_second_unless_they_go_back_in_time():
    def line(second, text):
        return f"2026-01-01 00:00:0{second} INFO QuorumPeer: Peer state changed: {text}"

    cycle = [line(1, "looking"), line(1, "following")]
    lines = [*cycle, *cycle, line(2, "looking"), line(2, "leading")]
    assert [each.number for each in filter_lines(*lines, lines[-1], *lines[2:])] == [1, 2, 3, 4, 5, 6]


def test_keeps_equal_lines_without_a_timestamp():
    assert len(filter_lines(*["INFO QuorumPeer: Peer state changed: looking"] * 2)) == 2


@pytest.mark.slow
def test_remembers_a_bounded_number_of_lines_of_each_verbosity():
    (info,) = filter_lines("2026-01-01 00:00:00,001 - INFO  [main:QuorumPeer@1] - LOOKING")
    debug = [info._replace(level="DEBUG", text=str(number)) for number in range(2 * WINDOW_LINES + 1)]
    kept = list(RepeatFilter().filter([info, *debug, info, debug[-1], debug[0]]))
    assert kept == [info, *debug, debug[0]]


@pytest.mark.slow
@pytest.mark.parametrize("lines", [10, pytest.param(60, marks=pytest.mark.long)])
def test_no_single_line_decides(lines, cases):
    sweep = Sweep(cases / "host-replaced")
    assert set(count_statuses(sweep, "repeat_each_line", lines)) == {Status.HEALTHY}
    statuses = count_statuses(sweep, "drop_each_line", lines)
    assert statuses[Status.HEALTHY] >= 0.9 * statuses.total()


@pytest.mark.slow
@pytest.mark.long_except("current-pod-logs")
@pytest.mark.parametrize("name", HEALTHY)
def test_no_random_change_is_a_failure(name, cases):
    sweep = Sweep(cases / name)
    for change in RANDOM_CHANGES:
        statuses = count_statuses(sweep, change, trials=5)
        assert change not in REPEATS or set(statuses) == {Status.HEALTHY}


@pytest.mark.slow
@pytest.mark.parametrize("trials", [1, pytest.param(5, marks=pytest.mark.long)])
def test_no_random_change_of_trace_logs_is_a_failure(trials, tmp_path):
    folder = next(path for path in unpacked(tmp_path) if path.name == "trunc-then-snap")
    keep_sources(folder, "log", "disk")
    for path in folder.glob("*/zookeeper_trace.log"):
        path.replace(path.with_name("zookeeper.log"))
    sweep = Sweep(folder)
    assert any(b"Ack zxid" in line for lines in sweep.logs.values() for line in lines)
    for change in RANDOM_CHANGES:
        count_statuses(sweep, change, trials)
