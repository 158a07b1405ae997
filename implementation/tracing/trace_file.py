"""The file in which a server records what it does: events of the traces, a line each, in parts that are thrown away.

A line is with the kernel before anything that it tells of can be seen elsewhere, so a killed process has recorded
what others saw of it; only a machine that fails can lose lines. Each part begins with the members of the ensemble,
since the one before may be gone.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, BinaryIO, TypeVar

from zabcheck.traces import jsonl
from zabcheck.traces.event import Missing, Recording
from zabcheck.traces.membership.config_events import encode_membership
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.members import RecordedEnsemble

E = TypeVar("E", bound="Base")
MAX_SEGMENT_BYTES = 1 << 25
"""Bytes of a part."""
MAX_SEGMENTS = 8
"""Parts that are kept."""
SEGMENT_NAME = re.compile(r"^events-(\d{8})\.jsonl$")
TAIL_BYTES = 1 << 16


class TraceWriter:
    """The writer of one server's recording; ``clock`` gives the seconds since 1970."""

    def __init__(
        self,
        folder: Path,
        members: RecordedEnsemble,
        sid: int,
        clock: Callable[[], float],
        *,
        max_segment_bytes: int = MAX_SEGMENT_BYTES,
        max_segments: int = MAX_SEGMENTS,
    ) -> None:
        self._directory = folder
        self._members = members
        self._sid = sid
        self._clock = clock
        self._max_segment_bytes = max_segment_bytes
        self._max_segments = max_segments
        self._events: list[Base] = []
        self._size = 0
        self._track = Track(f"s{sid}/log", sid)
        folder.mkdir(parents=True, exist_ok=True)
        existing = self._list_segments()
        self._segment_number = existing[-1][0] if existing else 0
        if existing:
            self._track.length = _recover_next_seq(existing[-1][1])
        self._file = self._reopen_last_segment(existing) or self._open_next_segment()

    def _reopen_last_segment(self, existing: list[tuple[int, Path]]) -> BinaryIO | None:
        """The last part, if it has room and is about the same ensemble."""
        if not existing or existing[-1][1].stat().st_size >= self._max_segment_bytes:
            return None
        path = existing[-1][1]
        with path.open("rb") as stream:
            header = stream.readline()
        if header != jsonl.line(self._make_header()):
            return None
        self._size = path.stat().st_size
        return path.open("ab")

    def _list_segments(self) -> list[tuple[int, Path]]:
        found = [(int(m[1]), p) for p in self._directory.iterdir() if (m := SEGMENT_NAME.match(p.name))]
        return sorted(found)

    def _open_next_segment(self) -> BinaryIO:
        """Open the next part, and throw the oldest away if there are too many."""
        self._segment_number += 1
        file = (self._directory / f"events-{self._segment_number:08}.jsonl").open("ab")
        file.write(jsonl.line(self._make_header()))
        existing = self._list_segments()
        for _, path in existing[: -self._max_segments]:
            path.unlink()
        if len(existing) > self._max_segments:
            self._insert_missing_event(existing[-self._max_segments][1])
        file.flush()
        self._size = file.tell()
        return file

    def _insert_missing_event(self, path: Path) -> None:
        """Say in the part that is the first now that something was before it, unless it says so."""
        lines = path.read_bytes().split(b"\n", 2)
        if len(lines) == 3 and b'"missing"' not in lines[1]:
            event = Missing(
                track=f"s{self._sid}/log", seq=0, server=self._sid, what="earlier parts were thrown away"
            )
            temporary = path.with_name(f"{path.name}.tmp")
            temporary.write_bytes(b"\n".join([lines[0], jsonl.line(event).rstrip(b"\n"), *lines[1:]]))
            temporary.replace(path)

    def _make_header(self) -> Recording:
        return Recording(
            track=f"s{self._sid}/part{self._segment_number}",
            seq=0,
            server=self._sid,
            release=self._members.release,
            **encode_membership(self._members.configuration),
            made_by="zabcheck server",
        )

    def emit(self, kind: type[E], **fields: Any) -> None:
        """Write an event."""
        track = self._track
        made = kind(track=track.name, seq=track.length, server=self._sid, wall=self._clock(), **fields)
        track.length += 1
        self._events.append(made)

    def savepoint(self) -> tuple[int, int]:
        """The place in the recording, for `undo`."""
        return len(self._events), self._track.length

    def roll_back(self, mark: tuple[int, int]) -> None:
        """Take back all since a `mark`: it did not happen after all."""
        events, self._track.length = mark
        del self._events[events:]

    def flush(self) -> None:
        """Hand over to the kernel what was recorded."""
        if not self._events:
            return
        data = jsonl.lines(self._events)
        self._events.clear()
        self._file.write(data)
        self._file.flush()
        self._size += len(data)
        if self._size > self._max_segment_bytes:
            self._file.close()
            self._file = self._open_next_segment()

    def close(self) -> None:
        """Hand over the rest."""
        self.flush()
        self._file.close()


def _recover_next_seq(path: Path) -> int:
    """The number after that of the last whole line; what a crash left of a line is cut off."""
    with path.open("rb+") as file:
        size = file.seek(0, 2)
        file.seek(max(0, size - TAIL_BYTES))
        tail = file.read()
        whole = tail.rfind(b"\n") + 1
        file.truncate(size - len(tail) + whole)
    if numbers := re.findall(rb'"track":"s\d+/log","seq":(\d+)', tail[:whole]):
        return int(numbers[-1]) + 1
    # a part without an event but its first: the one before it has the number
    match = SEGMENT_NAME.match(path.name)
    before = path.with_name(f"events-{int(match[1]) - 1:08}.jsonl") if match else path
    return _recover_next_seq(before) if before.exists() and before != path else 0
