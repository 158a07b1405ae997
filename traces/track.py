"""Track names and the numbering of events within a track."""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from zabcheck.traces.event import Base


_LOG_TRACK_PATTERN = re.compile(r"s(\d{1,20})/(?:(\d{1,9})/)?log")


def format_log_track(sid: int, number: int) -> str:
    """Return the track name of a server's log. ``number`` counts the server's logs from 1."""
    return f"s{sid}/log" if number == 1 else f"s{sid}/{number}/log"


def parse_log_track(track: str) -> tuple[int, int] | None:
    """Return the server id and log number in a track name, or ``None`` if the track is not a server log."""
    match = _LOG_TRACK_PATTERN.fullmatch(track)
    return (int(match[1]), int(match[2] or 1)) if match else None


def get_source(track: str) -> str:
    """Return the last component of a track name: ``log`` for ``s1/log``."""
    return track.rpartition("/")[2]


def is_log_track(track: str) -> bool:
    return track.endswith("/log")


def is_disk_track(track: str) -> bool:
    return track.endswith("/disk")


@dataclass
class Track:
    """An event factory that assigns consecutive sequence numbers on one track."""

    name: str
    server: int | None = None
    length: int = 0

    def create_event[E: Base](self, kind: type[E], at: str, **fields: Any) -> E:
        """Create the track's next event, of class ``kind``, with source location ``at``."""
        fields.setdefault("server", self.server)
        event = kind(track=self.name, seq=self.length, at=at, **fields)
        self.length += 1
        return event
