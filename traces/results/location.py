"""The typed form of `Base.at`, which stored events keep as text."""

import re
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

UNIT_BY_SEPARATOR = {":": "line", ", frame ": "frame", " at byte ": "byte"}
LOCATION_PATTERN = re.compile("(.+?)(:|, frame | at byte )([0-9]{1,19})", re.DOTALL)


class EventLocation(NamedTuple):
    """A line of a text file, a frame of a packet capture, or a byte offset in a ZooKeeper data file."""

    file: str
    unit: str = ""
    """``line``, ``frame`` or ``byte``; empty if the location is a whole file"""
    number: int = 0


def parse_event_location(at: str) -> EventLocation:
    match = LOCATION_PATTERN.fullmatch(at)
    return EventLocation(match[1], UNIT_BY_SEPARATOR[match[2]], int(match[3])) if match else EventLocation(at)


def is_from_text_log(event: Base) -> bool:
    """Return whether an event of a log track was parsed from a text log, which can omit lines unnoticed."""
    location = parse_event_location(event.at)
    return location.unit == "line" and location.file != event.track
