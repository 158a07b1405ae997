"""A log yields the same events in every layout and behind every collector prefix."""

from __future__ import annotations

import tarfile
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from tests.traces.layouts import FRONTS, LAYOUTS, NAMING, PACKAGE, WITHOUT_THREADS, Entry, entries, relaid
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.event import Missing
from zabcheck.traces.ingest.discovery import discover_files
from zabcheck.traces.readers.logs.files import split_server_logs
from zabcheck.traces.readers.logs.parser import parse_server_log
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable

RECORDINGS = Path(__file__).parents[3] / "data" / "recordings"


def recorded(recording: str, sid: int) -> list[Entry]:
    with tarfile.open(RECORDINGS / f"{recording}.tar.gz") as tar:
        member = tar.extractfile(f"{recording}/s{sid}/zookeeper.log")
        assert member is not None
        return list(entries(member.read().decode(errors="replace")))


LOG = recorded("five-leader-killed-twice", 5)
SHORT = LOG[: len(LOG) // 4]


def make_source(lines: Iterable[str], encoding: str = "utf-8") -> Any:
    return source_from_bytes("zookeeper.log", "".join(f"{line}\n" for line in lines).encode(encoding))


def parse_events(log: Any) -> list[tuple[str, dict[str, object]]]:
    """Return the kinds and fields of a log's events, without track and source location."""
    dropped = {"at", "track"}
    return [
        (type(event).__name__, {f: getattr(event, f) for f in event.__struct_fields__ if f not in dropped})
        for event in parse_server_log(log.read_lines(), Track("log", log.sid))
    ]


def assert_same(log: Any, original: list[Entry], layout: str = "upstream") -> None:
    (expected,) = split_server_logs(make_source(relaid(original, "upstream")))
    assert log.sid == expected.sid == 5
    for one, other in zip(parse_events(log), parse_events(expected), strict=True):
        if layout in ("Hadoop", "no time"):
            one[1]["wall"] = other[1]["wall"]  # Hadoop's has no milliseconds
        if layout in WITHOUT_THREADS and one[0] in ("LearnerCame", "LearnerLost"):
            one[1].update(address=other[1]["address"], learner=other[1]["learner"])
        if layout in WITHOUT_THREADS and one[0] == "Disconnected" and one[1]["is_quorum_port"]:
            one[1]["peer"] = other[1]["peer"]  # only the thread's name identifies the learner
        assert one == other


@pytest.mark.slow
@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout_yields_the_same_events(layout: str) -> None:
    (log,) = split_server_logs(make_source(relaid(LOG, layout)))
    assert_same(log, LOG, layout)


@pytest.mark.slow
@pytest.mark.parametrize("front", FRONTS)
@pytest.mark.parametrize("layout", ["upstream", "Kafka", "HBase", "ECS"])
def test_collector_prefix_does_not_change_events(front: str, layout: str) -> None:
    (log,) = split_server_logs(make_source(relaid(SHORT, layout, front, sid=5)))
    assert_same(log, SHORT, layout)


@pytest.mark.parametrize("seed", range(30))
def test_infers_any_field_order(seed: int) -> None:
    """Time, level, thread and class may come in any order, with any separators."""
    random = Random(seed)
    parts = random.sample(["{0.stamp}", "{0.level}", "[{0.thread}]", PACKAGE + "{0.name}"], 4)
    separator = random.choice([" ", "  ", " - ", " | "])
    message_separator = random.choice([" ", " - ", ": "])
    lines = [separator.join(parts).format(entry) + message_separator + entry.text for entry in SHORT]
    (log,) = split_server_logs(make_source(lines))
    (expected,) = split_server_logs(make_source(LAYOUTS["upstream"](entry) for entry in SHORT))
    assert parse_events(log) == parse_events(expected), lines[0]


@pytest.mark.slow
def test_reads_marked_and_newest_first_files() -> None:
    lines = relaid(SHORT, "upstream")
    (log,) = split_server_logs(make_source(lines, "utf-8-sig"))
    assert_same(log, SHORT)
    (log,) = split_server_logs(make_source(reversed(lines)))
    assert log.newest_first
    assert_same(log, SHORT)
    assert [line.number for line in log.read_lines()][::500] == [
        len(lines) - line.number + 1 for line in split_server_logs(make_source(lines))[0].read_lines()
    ][::500]


@pytest.mark.slow
@pytest.mark.parametrize("front", NAMING)
@pytest.mark.parametrize("layout", ["upstream", "Strimzi", "Logstash"])
def test_splits_servers_by_collector_prefix(front: str, layout: str) -> None:
    logs = {sid: recorded("five-leader-killed-twice", sid)[:300] for sid in (1, 4)}
    pairs = sorted(
        (entry.stamp, sid, number, line)
        for sid, log in logs.items()
        for number, entry in enumerate(log)
        for line in relaid([entry], layout, front, sid)
    )
    files = discover_files([make_source(line for *_, line in pairs)])
    assert sorted(files.logs) == [1, 4]
    for sid, rotation_groups in files.logs.items():
        ((log,),) = rotation_groups.values()
        (expected,) = split_server_logs(make_source(relaid(logs[sid], layout)))
        assert parse_events(log) == parse_events(expected)


@pytest.mark.slow
def test_handles_leading_noise_and_layout_change() -> None:
    noise = ["Preparing volume …"] * 10_000
    half = len(SHORT) // 2
    lines = noise + relaid(SHORT[:half], "Kafka") + relaid(SHORT[half:], "Strimzi")
    (log,) = discover_files([make_source(lines)]).logs[5].values()
    events = list(parse_server_log(log[0].read_lines(), Track("log", 5)))
    assert len(events) == len(parse_events(split_server_logs(make_source(relaid(SHORT, "upstream")))[0]))
    assert not any(isinstance(event, Missing) for event in events[1:])


@pytest.mark.slow
@pytest.mark.parametrize("order", ["one after another", "by time"])
@pytest.mark.parametrize("layout", ["upstream", "Kafka"])
def test_splits_servers_without_collector_prefix(order: str, layout: str, golden) -> None:
    """Lines are assigned by their own or a preceding server id. Interleaved lines without ids are an error."""
    lines = []
    for sid in (1, 4):
        for number, entry in enumerate(recorded("five-leader-killed-twice", sid)[:300]):
            (line, *_) = relaid([entry], layout)
            lines.append((entry.stamp, sid, number, line.replace("[myid:]", f"[myid:{sid}]")))
    read_errors: list[str] = []
    files = discover_files(
        [make_source(line for *_, line in (sorted(lines) if order == "by time" else lines))], read_errors
    )
    if layout == "Kafka" and order == "by time":
        golden(read_errors[0])
        return
    for sid, rotation_groups in files.logs.items():
        ((log,),) = rotation_groups.values()
        (expected,) = split_server_logs(make_source(line for _, owner, _, line in lines if owner == sid))
        assert parse_events(log) == parse_events(expected)
    assert sorted(files.logs) == [1, 4]


@pytest.mark.parametrize(
    "text", ["shutdown called", "Invalid snapshot of an index", "Disconnected from leader"]
)
def test_ignores_same_message_from_another_program(text: str) -> None:
    files = discover_files(
        [make_source([f"[2026-03-01 04:00:00,000] INFO {text} (kafka.server.KafkaServer)"])]
    )
    assert (files.is_empty, files.unrecognized) == (True, ["zookeeper.log"])
