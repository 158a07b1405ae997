"""A log says the same in every layout, and behind whatever a tool put in front."""

from __future__ import annotations

import tarfile
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from tests.traces.layouts import FRONTS, LAYOUTS, NAMING, PACKAGE, WITHOUT_THREADS, Entry, entries, relaid
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces import event as e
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


def source(lines: Iterable[str], encoding: str = "utf-8") -> Any:
    return source_from_bytes("zookeeper.log", "".join(f"{line}\n" for line in lines).encode(encoding))


def told(log: Any) -> list[tuple[str, dict[str, object]]]:
    """The events of a log, without the places of their lines."""
    dropped = {"at", "track"}
    return [
        (type(event).__name__, {f: getattr(event, f) for f in event.__struct_fields__ if f not in dropped})
        for event in parse_server_log(log.lines(), Track("log", log.sid))
    ]


def assert_same(log: Any, original: list[Entry], layout: str = "upstream") -> None:
    (expected,) = split_server_logs(source(relaid(original, "upstream")))
    assert log.sid == expected.sid == 5
    for one, other in zip(told(log), told(expected), strict=True):
        if layout in ("Hadoop", "no time"):
            one[1]["wall"] = other[1]["wall"]  # Hadoop's has no milliseconds
        if layout in WITHOUT_THREADS and one[0] in ("LearnerCame", "LearnerLost"):
            one[1].update(address=other[1]["address"], learner=other[1]["learner"])
        assert one == other


@pytest.mark.parametrize("layout", LAYOUTS)
def test_layouts(layout: str) -> None:
    (log,) = split_server_logs(source(relaid(LOG, layout)))
    assert_same(log, LOG, layout)


@pytest.mark.parametrize("front", FRONTS)
@pytest.mark.parametrize("layout", ["upstream", "Kafka", "HBase", "ECS"])
def test_fronts(front: str, layout: str) -> None:
    (log,) = split_server_logs(source(relaid(SHORT, layout, front, sid=5)))
    assert_same(log, SHORT, layout)


@pytest.mark.parametrize("seed", range(30))
def test_any_order(seed: int) -> None:
    """Time, level, thread and class in any order, with any signs between them."""
    random = Random(seed)
    parts = random.sample(["{0.stamp}", "{0.level}", "[{0.thread}]", PACKAGE + "{0.name}"], 4)
    between = random.choice([" ", "  ", " - ", " | "])
    behind = random.choice([" ", " - ", ": "])
    lines = [between.join(parts).format(entry) + behind + entry.text for entry in SHORT]
    (log,) = split_server_logs(source(lines))
    (expected,) = split_server_logs(source(LAYOUTS["upstream"](entry) for entry in SHORT))
    assert told(log) == told(expected), lines[0]


def test_utf_16_and_newest_first() -> None:
    lines = relaid(SHORT, "upstream")
    (log,) = split_server_logs(source(lines, "utf-16"))
    assert_same(log, SHORT)
    (log,) = split_server_logs(source(reversed(lines)))
    assert log.newest_first
    assert_same(log, SHORT)
    assert [line.number for line in log.read_lines()][::500] == [
        len(lines) - line.number + 1 for line in split_server_logs(source(lines))[0].read_lines()
    ][::500]


@pytest.mark.parametrize("front", NAMING)
@pytest.mark.parametrize("layout", ["upstream", "Strimzi", "Logstash"])
def test_several_servers_in_one_file(front: str, layout: str) -> None:
    logs = {sid: recorded("five-leader-killed-twice", sid)[:300] for sid in (1, 4)}
    pairs = sorted(
        (entry.stamp, sid, number, line)
        for sid, log in logs.items()
        for number, entry in enumerate(log)
        for line in relaid([entry], layout, front, sid)
    )
    found = discover_files([source(line for *_, line in pairs)])
    assert sorted(found.logs) == [1, 4]
    for sid, families in found.logs.items():
        ((log,),) = families.values()
        (expected,) = split_server_logs(source(relaid(logs[sid], layout)))
        assert told(log) == told(expected)


def test_other_output_first_and_another_layout_later() -> None:
    noise = ["Preparing volume …"] * 10_000
    half = len(SHORT) // 2
    lines = noise + relaid(SHORT[:half], "Kafka") + relaid(SHORT[half:], "Strimzi")
    (log,) = discover_files([source(lines)]).logs[5].values()
    events = list(parse_server_log(log[0].read_lines(), Track("log", 5)))
    assert len(events) == len(told(split_server_logs(source(relaid(SHORT, "upstream")))[0]))
    assert not any(isinstance(event, e.Missing) for event in events[1:])


@pytest.mark.parametrize("order", ["one after another", "by time"])
@pytest.mark.parametrize("layout", ["upstream", "Kafka"])
def test_several_servers_without_any_front(order: str, layout: str) -> None:
    """Lines say whose they are, or follow one that does. If they are mixed and do not, that is said."""
    lines = []
    for sid in (1, 4):
        for number, entry in enumerate(recorded("five-leader-killed-twice", sid)[:300]):
            (line, *_) = relaid([entry], layout)
            lines.append((entry.stamp, sid, number, line.replace("[myid:]", f"[myid:{sid}]")))
    unread: list[str] = []
    found = discover_files(
        [source(line for *_, line in (sorted(lines) if order == "by time" else lines))], unread
    )
    if layout == "Kafka" and order == "by time":
        assert "mixed" in unread[0]
        return
    for sid, families in found.logs.items():
        ((log,),) = families.values()
        (expected,) = split_server_logs(source(line for _, owner, _, line in lines if owner == sid))
        assert told(log) == told(expected)
    assert sorted(found.logs) == [1, 4]


@pytest.mark.parametrize(
    "text", ["shutdown called", "Invalid snapshot of an index", "Disconnected from leader"]
)
def test_another_program_may_say_the_same(text: str) -> None:
    found = discover_files([source([f"[2026-03-01 04:00:00,000] INFO {text} (kafka.server.KafkaServer)"])])
    assert (found.is_empty, found.unrecognized) == (True, ["zookeeper.log"])
