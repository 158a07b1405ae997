"""A recording as one timeline: servers, clients and packets side by side, causes before effects.

What is on a disk has no time of its own, so it comes last.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from msgspec import structs

from zabcheck.traces.diagnosis.happens_before import UTC_CLOCKS, HappensBefore, get_clock_name
from zabcheck.traces.event import Recording
from zabcheck.traces.ingest.recording import merge_by_wall_clock
from zabcheck.traces.track import format_log_track, parse_log_track

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording

CLOCK_RESET_SECONDS = 60.0
"""Seconds by which the clock of a log goes back only if it was set, such as at the end of summer."""

MAX_WRITE_DELAY_SECONDS = 1.0
"""Seconds after which a thread has written its line."""


class TimelineEntry(NamedTuple):
    """An event of a timeline."""

    time: float | None
    """as the logs show it, also for what has another clock than a log; of the event before it, if it has none"""
    event: Base


@dataclass(frozen=True)
class Timeline:
    """The events of a recording in the order in which they happened, of several logs of a server those of one view."""

    recording: OpenRecording
    happens_before: HappensBefore
    view: int = 0
    all_logs: bool = False
    """true if the other logs of servers that have several are there too"""

    @classmethod
    def from_recording(cls, whole: OpenRecording, view: int = 0) -> Timeline:
        """The timeline; the recording is read once to compare the clocks."""
        return cls(whole, HappensBefore(whole.read_events(view)), view)

    def __iter__(self) -> Iterator[TimelineEntry]:
        whole = self.recording
        tracks = _group_by_track(
            chain(
                whole.read_client_histories(), whole.read_stored_events(None if self.all_logs else self.view)
            )
        )
        mixed: dict[str, list[Iterator[Base]]] = defaultdict(list)
        for track, events in tracks:
            if not track.endswith("/disk"):
                log = parse_log_track(track)
                mixed[format_log_track(log[0], 1) if log else track].append(iter(events))
        streams = [
            *self._open_log_streams(),
            whole.read_captures(),
            *map(merge_by_wall_clock, mixed.values()),
        ]
        yield from self._merge_streams([self._assign_times(stream) for stream in streams])
        kept = [events for track, events in tracks if track.endswith("/disk")]
        for event in chain.from_iterable([*kept, *whole.read_disks()]):
            yield TimelineEntry(
                None if event.wall is None else event.wall + (self.happens_before.utc_offset or 0), event
            )

    def _open_log_streams(self) -> list[Iterator[Base]]:
        """The logs of each server as one stream, so that no other log shows an effect before its cause."""
        if not self.all_logs:
            return self.recording.read_server_logs(self.view)
        views = zip(*map(self.recording.read_server_logs, range(self.recording.view_count)), strict=True)
        counts = (len(families) for _, families in sorted(self.recording.files.logs.items()))
        return [merge_by_wall_clock([*logs[:count]]) for count, logs in zip(counts, views, strict=True)]

    def _assign_times(self, events: Iterable[Base]) -> Iterator[tuple[float, TimelineEntry]]:
        """Events of one stream, each with its time by a common clock, which never goes back."""
        now, shift, shown = 0.0, 0.0, None
        waiting: list[Base] = []
        for event in _sort_delayed_events(events):
            if event.wall is None:
                if shown is None:
                    waiting.append(event)
                else:
                    yield now, TimelineEntry(shown, event)
                continue
            clock = get_clock_name(event.track)
            skew = self.happens_before.skews.get(clock, 0)
            shown = event.wall + (skew if clock in UTC_CLOCKS else 0)
            if event.wall + skew + shift < now - CLOCK_RESET_SECONDS:
                shift = now - event.wall - skew
            now = max(now, event.wall + skew + shift)
            for earlier in waiting:
                yield now, TimelineEntry(shown, earlier)
            waiting.clear()
            yield now, TimelineEntry(shown, event)
        for event in waiting:
            yield now, TimelineEntry(None, event)

    def _merge_streams(self, streams: list[Iterator[tuple[float, TimelineEntry]]]) -> Iterator[TimelineEntry]:
        """The streams by time, but an effect waits for its cause."""
        wanted = set(self.happens_before.ordering_constraints.values())
        held: dict[tuple[str, int], list[int]] = defaultdict(list)
        heads: list[tuple[float, int, TimelineEntry]] = []
        blocked: dict[int, tuple[float, TimelineEntry]] = {}

        def advance(number: int) -> None:
            if (head := next(streams[number], None)) is not None:
                heapq.heappush(heads, (head[0], number, head[1]))

        for number in range(len(streams)):
            advance(number)
        while heads or blocked:
            if not heads:  # causes in a circle: the clocks decide
                number = min(blocked, key=lambda number: blocked[number][0])
                time, entry = blocked.pop(number)
            else:
                time, number, entry = heapq.heappop(heads)
                cause = self.happens_before.ordering_constraints.get((entry.event.track, entry.event.seq))
                if cause is not None and cause in wanted:
                    held[cause].append(number)
                    blocked[number] = time, entry
                    continue
            yield entry
            place = entry.event.track, entry.event.seq
            wanted.discard(place)
            for waiter in held.pop(place, ()):
                if waiter in blocked:
                    heapq.heappush(heads, (blocked[waiter][0], waiter, blocked.pop(waiter)[1]))
            advance(number)


def drop_duplicate_log_events(entries: Iterable[TimelineEntry]) -> Iterator[TimelineEntry]:
    """A timeline without the lines of a server's log that another of its logs has too."""
    said: dict[int | None, list[Base]] = defaultdict(list)
    """by server, the events of its logs at the time of the last one"""
    for entry in entries:
        event = entry.event
        if event.wall is not None and parse_log_track(event.track):
            others = said[event.server]
            if others and others[0].wall != event.wall:
                others.clear()
            if any(other.track != event.track and _is_duplicate(event, other) for other in others):
                continue
            others.append(event)
        yield entry


def _is_duplicate(one: Base, other: Base) -> bool:
    return one == structs.replace(other, track=one.track, seq=one.seq, at=one.at)


def _sort_delayed_events(events: Iterable[Base]) -> Iterator[Base]:
    """Events of one stream by the times of their lines: a thread may write its line a moment after it made it."""
    held: list[tuple[float, int, Base]] = []
    newest = last = 0.0
    for number, event in enumerate(events):
        last = last if event.wall is None else event.wall
        if last < newest - MAX_WRITE_DELAY_SECONDS:  # the clock was set
            yield from (event for *_, event in sorted(held))
            held, newest = [], last
        newest = max(newest, last)
        heapq.heappush(held, (last, number, event))
        while held[0][0] < newest - MAX_WRITE_DELAY_SECONDS:
            yield heapq.heappop(held)[2]
    yield from (event for *_, event in sorted(held))


def _group_by_track(events: Iterable[Base]) -> list[tuple[str, list[Base]]]:
    """The events of each track, the tracks by name."""
    tracks: dict[str, list[Base]] = defaultdict(list)
    for event in events:
        if not isinstance(event, Recording):
            tracks[event.track].append(event)
    return sorted(tracks.items())
