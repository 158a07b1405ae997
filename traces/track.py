"""A track under construction: numbers the events of one source."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

E = TypeVar("E", bound="Base")


_LOG_TRACK_PATTERN = re.compile(r"s(\d+)/(?:(\d+)/)?log")


def format_log_track(sid: int, number: int) -> str:
    """The track of a server's log; ``number`` counts its logs from 1."""
    return f"s{sid}/log" if number == 1 else f"s{sid}/{number}/log"


def parse_log_track(track: str) -> tuple[int, int] | None:
    """The server and the number of the log that a track is; ``None`` if it is something else."""
    found = _LOG_TRACK_PATTERN.fullmatch(track)
    return (int(found[1]), int(found[2] or 1)) if found else None


@dataclass
class Track:
    """The name of a track, the server that it is about if there is one, and how many events it has."""

    name: str
    server: int | None = None
    length: int = 0

    def create_event(self, kind: type[E], at: str, **fields: Any) -> E:
        """The next event of the track, of class ``kind``, found ``at`` this place."""
        fields.setdefault("server", self.server)
        made = kind(track=self.name, seq=self.length, at=at, **fields)
        self.length += 1
        return made
