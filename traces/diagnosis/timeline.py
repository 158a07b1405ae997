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

from zabcheck.traces.diagnosis.happens_before import UTC_CLOCKS, Causes, clock_of
from zabcheck.traces.event import Recording
from zabcheck.traces.ingest.recording import by_clock
from zabcheck.traces.track import log_of, log_track

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import Whole

STEP = 60.0
"""Seconds by which the clock of a log goes back only if it was set, such as at the end of summer."""

LATE = 1.0
"""Seconds after which a thread has written its line."""


class Entry(NamedTuple):
    """An event of a timeline."""

    time: float | None
    """as the logs show it, also for what has another clock than a log; of the event before it, if it has none"""
    event: Base


@dataclass(frozen=True)
class Timeline:
    """The events of a recording in the order in which they happened, of several logs of a server those of one view."""

    whole: Whole
    causes: Causes
    view: int = 0
    all_logs: bool = False
    """true if the other logs of servers that have several are there too"""

    @classmethod
    def of(cls, whole: Whole, view: int = 0) -> Timeline:
        """The timeline; the recording is read once to compare the clocks."""
        return cls(whole, Causes(whole.events(view)), view)

    def __iter__(self) -> Iterator[Entry]:
        whole = self.whole
        tracks = _by_track(chain(whole.clients(), whole.written(None if self.all_logs else self.view)))
        mixed: dict[str, list[Iterator[Base]]] = defaultdict(list)
        for track, events in tracks:
            if not track.endswith("/disk"):
                log = log_of(track)
                mixed[log_track(log[0], 1) if log else track].append(iter(events))
        streams = [*self._logs(), whole.wire(), *map(by_clock, mixed.values())]
        yield from self._merged([self._timed(stream) for stream in streams])
        kept = [events for track, events in tracks if track.endswith("/disk")]
        for event in chain.from_iterable([*kept, *whole.disks()]):
            yield Entry(None if event.wall is None else event.wall + (self.causes.zone or 0), event)

    def _logs(self) -> list[Iterator[Base]]:
        """The logs of each server as one stream, so that no other log shows an effect before its cause."""
        if not self.all_logs:
            return self.whole.logs(self.view)
        views = zip(*map(self.whole.logs, range(self.whole.views)), strict=True)
        counts = (len(families) for _, families in sorted(self.whole.found.logs.items()))
        return [by_clock([*logs[:count]]) for count, logs in zip(counts, views, strict=True)]

    def _timed(self, events: Iterable[Base]) -> Iterator[tuple[float, Entry]]:
        """Events of one stream, each with its time by a common clock, which never goes back."""
        now, shift, shown = 0.0, 0.0, None
        waiting: list[Base] = []
        for event in _by_time(events):
            if event.wall is None:
                if shown is None:
                    waiting.append(event)
                else:
                    yield now, Entry(shown, event)
                continue
            clock = clock_of(event.track)
            skew = self.causes.skews.get(clock, 0)
            shown = event.wall + (skew if clock in UTC_CLOCKS else 0)
            if event.wall + skew + shift < now - STEP:
                shift = now - event.wall - skew
            now = max(now, event.wall + skew + shift)
            for earlier in waiting:
                yield now, Entry(shown, earlier)
            waiting.clear()
            yield now, Entry(shown, event)
        for event in waiting:
            yield now, Entry(None, event)

    def _merged(self, streams: list[Iterator[tuple[float, Entry]]]) -> Iterator[Entry]:
        """The streams by time, but an effect waits for its cause."""
        wanted = set(self.causes.before.values())
        held: dict[tuple[str, int], list[int]] = defaultdict(list)
        heads: list[tuple[float, int, Entry]] = []
        blocked: dict[int, tuple[float, Entry]] = {}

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
                cause = self.causes.before.get((entry.event.track, entry.event.seq))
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


def told_once(entries: Iterable[Entry]) -> Iterator[Entry]:
    """A timeline without the lines of a server's log that another of its logs has too."""
    said: dict[int | None, list[Base]] = defaultdict(list)
    """by server, the events of its logs at the time of the last one"""
    for entry in entries:
        event = entry.event
        if event.wall is not None and log_of(event.track):
            others = said[event.server]
            if others and others[0].wall != event.wall:
                others.clear()
            if any(other.track != event.track and _is_copy(event, other) for other in others):
                continue
            others.append(event)
        yield entry


def _is_copy(one: Base, other: Base) -> bool:
    return one == structs.replace(other, track=one.track, seq=one.seq, at=one.at)


def _by_time(events: Iterable[Base]) -> Iterator[Base]:
    """Events of one stream by the times of their lines: a thread may write its line a moment after it made it."""
    held: list[tuple[float, int, Base]] = []
    newest = last = 0.0
    for number, event in enumerate(events):
        last = last if event.wall is None else event.wall
        if last < newest - LATE:  # the clock was set
            yield from (event for *_, event in sorted(held))
            held, newest = [], last
        newest = max(newest, last)
        heapq.heappush(held, (last, number, event))
        while held[0][0] < newest - LATE:
            yield heapq.heappop(held)[2]
    yield from (event for *_, event in sorted(held))


def _by_track(events: Iterable[Base]) -> list[tuple[str, list[Base]]]:
    """The events of each track, the tracks by name."""
    tracks: dict[str, list[Base]] = defaultdict(list)
    for event in events:
        if not isinstance(event, Recording):
            tracks[event.track].append(event)
    return sorted(tracks.items())
