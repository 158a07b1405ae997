"""Timelines order causes before effects, even if the servers' clocks are skewed."""

from __future__ import annotations

import io
from random import Random
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from tests.traces.story import legal
from zabcheck.reports.text.events import format_time_of_day
from zabcheck.reports.tty.console import PlainConsole
from zabcheck.reports.tty.timeline import print_timeline
from zabcheck.traces import jsonl
from zabcheck.traces.diagnosis.happens_before import HappensBefore, get_clock_name
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.event import ElectionBegan, Looking, Notified, Recording, SyncReceived, SyncSent
from zabcheck.traces.ingest.opening import open_recording

if TYPE_CHECKING:
    from pathlib import Path
    from typing import Any

    from zabcheck.traces.event import Base


@pytest.fixture(scope="module")
def real_events() -> list[Base]:
    """The events of real servers that ran on one machine."""
    recording = open_recording(["tests/data/recordings/zxid-rollover.tar.gz"])
    return [recording.build_header(), *recording.read_events()]


def build_timeline(events: list[Base], path: Path, skews: dict[str, float]) -> Timeline:
    """Return the timeline of these events after shifting the clocks in ``skews`` by that many seconds."""
    with path.open("wb") as stream:
        jsonl.write(
            (
                event
                if event.wall is None
                else replace(event, wall=event.wall + skews.get(get_clock_name(event.track), 0))
                for event in events
            ),
            stream,
        )
    return Timeline.from_recording(open_recording([str(path)]))


@pytest.mark.slow
def test_synchronized_clocks_need_no_correction(real_events: list[Base], tmp_path: Path) -> None:
    timeline = build_timeline(real_events, tmp_path / "events.jsonl", {})
    assert not any(timeline.happens_before.skews.values())
    entries = list(timeline)
    assert {(e.event.track, e.event.seq) for e in entries} == {(e.track, e.seq) for e in real_events[1:]}
    times = [format_time_of_day(entry.time) for entry in entries if not entry.event.track.endswith("/disk")]
    assert times == sorted(times)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_estimates_skew_and_orders_causes_first(real_events: list[Base], tmp_path: Path, seed: int) -> None:
    random = Random(seed)
    server, skew = random.choice((1, 2, 3)), random.choice((-1, 1)) * random.uniform(0.5, 5000)
    timeline = build_timeline(real_events, tmp_path / "events.jsonl", {f"s{server}": skew})
    skews = timeline.happens_before.skews
    assert skews[f"s{server}"] == pytest.approx(-skew, abs=0.1)
    assert not any(skew for clock, skew in skews.items() if clock != f"s{server}")
    events = [entry.event for entry in timeline]
    elections: set[int | None] = set()
    sent: set[tuple[Any, ...]] = set()
    for event in events:
        if isinstance(event, ElectionBegan):
            elections.add(event.server)
        elif isinstance(event, Notified):
            assert event.sender in elections
        elif isinstance(event, SyncSent):
            sent.add((event.learner, event.mode, event.zxid))
        elif isinstance(event, SyncReceived):
            assert (event.server, event.mode, event.zxid) in sent


def test_sorts_late_lines_by_timestamp(tmp_path: Path) -> None:
    """Late lines are sorted by timestamp, but lines are not reordered across a clock reset."""
    times = (5.0, 5.2, 5.1, 7.0, 7.3, -4000.0, -3999.0)
    events = [Looking(track="s1/log", seq=i, server=1, wall=1e9 + time) for i, time in enumerate(times)]
    header = Recording(track="recording", seq=0, voters=(1, 2, 3))
    seqs = [entry.event.seq for entry in build_timeline([header, *events], tmp_path / "events.jsonl", {})]
    assert seqs == [0, 2, 1, 3, 4, 5, 6]


def test_events_without_timestamps_add_no_constraints() -> None:
    events = list(legal().events())
    assert not HappensBefore(events).ordering_constraints


@pytest.mark.slow
def test_prints_sorted_times_and_reports_skew_once(real_events: list[Base], tmp_path: Path, golden) -> None:
    """Times are sorted, and the notes on the time zone and on a skewed clock appear once."""

    def render(skews: dict[str, float]) -> str:
        timeline, stream = build_timeline(real_events, tmp_path / "events.jsonl", skews), io.StringIO()
        print_timeline(
            PlainConsole(stream, 80),
            timeline,
            timeline.happens_before.utc_offset,
            timeline.happens_before.significant_skews,
        )
        return stream.getvalue()

    first = [line.split()[0] for line in render({}).splitlines()]
    assert first == sorted(first)
    golden("\n".join(line for line in render({"s2": 30}).splitlines() if line.startswith("--")))
