"""Writes a server's trace events as JSON Lines to rotating segment files.

The server flushes the trace before it sends messages, so the trace of a killed process covers everything that its
peers observed. The files are not fsynced, so a machine failure can lose events. Each segment starts with the
ensemble's membership, because earlier segments may have been deleted.
"""

import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, BinaryIO

from zabcheck.formats import json_lines
from zabcheck.traces import jsonl
from zabcheck.traces.event import Missing, Recording
from zabcheck.traces.membership.config_events import encode_membership
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.members import RecordedEnsemble

MAX_SEGMENT_BYTES = 1 << 25
MAX_SEGMENTS = 8
SEGMENT_NAME = re.compile(r"^events-(\d{8})\.jsonl$")
# How much of a segment's end to search for the last event after a restart.
TAIL_BYTES = 1 << 16


class TraceWriter:
    """Buffers one server's events and appends them to its trace, continuing the sequence numbers after a restart.

    ``clock`` returns the seconds since the Unix epoch.
    """

    def __init__(
        self, directory: Path, members: RecordedEnsemble, sid: int, clock: Callable[[], float]
    ) -> None:
        self._directory = directory
        self._members = members
        self._sid = sid
        self._clock = clock
        self._events: list[Base] = []
        self._size = 0
        self._track = Track(f"s{sid}/log", sid)
        directory.mkdir(parents=True, exist_ok=True)
        existing = self._list_segments()
        self._segment_number = existing[-1][0] if existing else 0
        if existing:
            self._track.length = _recover_next_seq(existing[-1][1])
        self._file = self._reopen_last_segment(existing) or self._open_next_segment()

    def _reopen_last_segment(self, existing: list[tuple[int, Path]]) -> BinaryIO | None:
        """Open the last segment for appending; return ``None`` if there is none, it is full or its header differs."""
        if not existing or existing[-1][1].stat().st_size >= MAX_SEGMENT_BYTES:
            return None
        path = existing[-1][1]
        with path.open("rb") as stream:
            header = stream.readline()
        if header != jsonl.line(self._make_header()):
            return None
        self._size = path.stat().st_size
        return path.open("ab")

    def _list_segments(self) -> list[tuple[int, Path]]:
        """Return (number, path) for each segment, oldest first."""
        segments = [
            (int(match[1]), path)
            for path in self._directory.iterdir()
            if (match := SEGMENT_NAME.match(path.name))
        ]
        return sorted(segments)

    def _open_next_segment(self) -> BinaryIO:
        """Create the next segment with its header, and delete the oldest segments beyond the limit."""
        self._segment_number += 1
        file = (self._directory / f"events-{self._segment_number:08}.jsonl").open("ab")
        file.write(jsonl.line(self._make_header()))
        existing = self._list_segments()
        for _, path in existing[:-MAX_SEGMENTS]:
            path.unlink()
        if len(existing) > MAX_SEGMENTS:
            self._insert_missing_event(existing[-MAX_SEGMENTS][1])
        file.flush()
        self._size = file.tell()
        return file

    def _insert_missing_event(self, path: Path) -> None:
        """Insert a `Missing` event after a segment's header, if absent, to show that earlier segments were deleted."""
        lines = path.read_bytes().split(b"\n", 2)
        if len(lines) == 3 and b'"missing"' not in lines[1]:
            event = Missing(
                track=f"s{self._sid}/log",
                seq=0,
                server=self._sid,
                what="older events were deleted by rotation",
            )
            temporary = path.with_name(f"{path.name}.tmp")
            temporary.write_bytes(b"\n".join([lines[0], jsonl.line(event).rstrip(b"\n"), *lines[1:]]))
            temporary.replace(path)

    def _make_header(self) -> Recording:
        """Return the `Recording` event that starts the current segment."""
        return Recording(
            track=f"s{self._sid}/part{self._segment_number}",
            seq=0,
            server=self._sid,
            release=self._members.release,
            **encode_membership(self._members.configuration),
            made_by="zabcheck server",
        )

    def emit[E: Base](self, event_type: type[E], **fields: Any) -> None:
        """Buffer an event of class ``event_type``, adding its track, sequence number, server id and timestamp."""
        track = self._track
        new_event = event_type(
            track=track.name, seq=track.length, server=self._sid, wall=self._clock(), **fields
        )
        track.length += 1
        self._events.append(new_event)

    def savepoint(self) -> tuple[int, int]:
        """Return a position for `roll_back`, which is valid until the next `flush`."""
        return len(self._events), self._track.length

    def roll_back(self, savepoint: tuple[int, int]) -> None:
        """Discard the events emitted since ``savepoint``, because their step turned out not to be enabled."""
        event_count, self._track.length = savepoint
        del self._events[event_count:]

    def discard(self) -> None:
        """Discard the events emitted since the last `flush`."""
        self.roll_back((0, self._track.length - len(self._events)))

    def flush(self) -> None:
        """Write the buffered events to the operating system, without fsync, and rotate the segment if it is full."""
        if not self._events:
            return
        data = jsonl.lines(self._events)
        self._events.clear()
        self._file.write(data)
        self._file.flush()
        self._size += len(data)
        if self._size > MAX_SEGMENT_BYTES:
            self._file.close()
            self._file = self._open_next_segment()

    def close(self) -> None:
        """Flush the buffered events and close the file."""
        self.flush()
        self._file.close()


def _recover_next_seq(path: Path) -> int:
    """End the segment at ``path`` after its last complete line, and return the next event's sequence number."""
    with path.open("rb+") as file:
        size = file.seek(0, 2)
        file.seek(max(0, size - TAIL_BYTES))
        tail = file.read()
        if json_lines.is_complete(tail.rpartition(b"\n")[2]) and tail.endswith(b"}"):
            file.write(b"\n")
            size, tail = size + 1, tail + b"\n"
        complete_size = tail.rfind(b"\n") + 1
        file.truncate(size - len(tail) + complete_size)
    if numbers := re.findall(rb'"track":"s\d+/log","seq":(\d+)', tail[:complete_size]):
        return int(numbers[-1]) + 1
    # The segment has only its header, so look in the previous one.
    match = SEGMENT_NAME.match(path.name)
    previous = path.with_name(f"events-{int(match[1]) - 1:08}.jsonl") if match else path
    return _recover_next_seq(previous) if previous.exists() and previous != path else 0
