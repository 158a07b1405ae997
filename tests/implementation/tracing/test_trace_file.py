"""A server's trace files: segment headers, rotation, rollback and recovery after a crash."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import PeerGroup, ensemble
from tests.implementation.quorum.test_peers import assert_conforms, validated
from zabcheck.implementation.tracing import trace_file
from zabcheck.implementation.tracing.trace_file import TraceWriter
from zabcheck.traces import jsonl
from zabcheck.traces.event import Hex, Logged, Missing, Recording, Started

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.event import Base

pytestmark = pytest.mark.servers


def make_writer(folder: Path) -> TraceWriter:
    return TraceWriter(folder, ensemble(3), 1, lambda: 1_700_000_000.0)


def read_events(folder: Path) -> list[Base]:
    all_events: list[Base] = []
    for path in sorted(folder.iterdir()):
        with path.open("rb") as stream:
            all_events += jsonl.read(stream, path.name)
    return all_events


def test_segment_starts_with_membership(tmp_path: Path) -> None:
    writer = make_writer(tmp_path)
    writer.emit(Started, release="fixed")
    writer.close()
    first, second = read_events(tmp_path)
    assert isinstance(first, Recording)
    assert first.voters == (1, 2, 3)
    assert isinstance(second, Started)


def test_sequence_continues_after_crash_and_torn_line_is_dropped(tmp_path: Path) -> None:
    writer = make_writer(tmp_path)
    for number in range(5):
        writer.emit(Logged, zxid=Hex(number))
    writer.close()
    (segment,) = tmp_path.iterdir()
    segment.write_bytes(segment.read_bytes()[:-9])
    restarted = make_writer(tmp_path)
    restarted.emit(Started)
    restarted.close()
    assert [event.seq for event in read_events(tmp_path) if event.track == "s1/log"] == [0, 1, 2, 3, 4]


def test_restart_keeps_a_complete_last_line_without_a_line_end(tmp_path: Path) -> None:
    writer = make_writer(tmp_path)
    writer.emit(Logged, zxid=Hex(1))
    writer.close()
    (segment,) = tmp_path.iterdir()
    segment.write_bytes(segment.read_bytes().removesuffix(b"\n"))
    restarted = make_writer(tmp_path)
    restarted.emit(Started)
    restarted.close()
    assert [(type(event), event.seq) for event in read_events(tmp_path)[1:]] == [(Logged, 0), (Started, 1)]


def test_roll_back_discards_events_and_reuses_sequence_numbers(tmp_path: Path) -> None:
    writer = make_writer(tmp_path)
    writer.emit(Logged, zxid=Hex(1))
    savepoint = writer.savepoint()
    writer.emit(Logged, zxid=Hex(2))
    writer.roll_back(savepoint)
    writer.emit(Logged, zxid=Hex(3))
    writer.close()
    seen = [event for event in read_events(tmp_path) if isinstance(event, Logged)]
    assert [(event.seq, event.zxid) for event in seen] == [(0, 1), (1, 3)]


def test_rotation_deletes_old_segments_and_inserts_missing_event(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(trace_file, "MAX_SEGMENT_BYTES", 2000)
    monkeypatch.setattr(trace_file, "MAX_SEGMENTS", 3)
    writer = make_writer(tmp_path)
    for number in range(500):
        writer.emit(Logged, zxid=Hex(number))
        writer.flush()
    writer.close()
    assert len(list(tmp_path.iterdir())) <= 3
    assert sum(path.stat().st_size for path in tmp_path.iterdir()) < 3 * 3000
    all_events = read_events(tmp_path)
    assert isinstance(all_events[1], Missing)
    numbers = [event.seq for event in all_events if isinstance(event, Logged)]
    assert numbers == list(range(numbers[0], 500))


def test_rotated_trace_is_not_reported_as_violation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace_file, "MAX_SEGMENT_BYTES", 5000)
    monkeypatch.setattr(trace_file, "MAX_SEGMENTS", 3)

    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        group.start()
        for _ in range(3):
            leader = await group.wait_for_leader()
            group.write(leader, 100)
            await group.wait_until_replicated(group.cxid)
            await group.stop(leader)
            group.start(leader)
        leader = await group.wait_for_leader()
        group.write(leader, 20)
        await group.wait_until_replicated(group.cxid)
        await group.stop()

    asyncio.run(run())
    assert validated(tmp_path).verdict != "violates"


def test_complete_trace_conforms_across_restarts(tmp_path: Path) -> None:
    async def run() -> None:
        group = PeerGroup(tmp_path, ensemble(3))
        for _ in range(3):
            group.start()
            group.write(await group.wait_for_leader(), 30)
            await group.wait_until_replicated(group.cxid)
            await group.stop()

    asyncio.run(run())
    assert_conforms(tmp_path)
