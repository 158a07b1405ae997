"""Events and findings of a recording in words."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import msgspec

from zabcheck.traces.event import Ballot, Sent
from zabcheck.traces.results.finding import describe_known_bug, find_consistent_prefix

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding

_COMMON_FIELDS = frozenset({"track", "seq", "server", "wall", "at", "kind"})
_MAX_VALUE_CHARS = 60


def describe_event(event: Base) -> str:
    """The event as a sentence: its server, its kind, and every observed field."""
    server = f"server {event.server}" if event.server is not None else ""
    return " ".join(filter(None, (server, format_event_kind(event), format_event_fields(event))))


def format_event_kind(event: Base) -> str:
    """The kind of an event, in words."""
    return str(type(event).__struct_config__.tag).replace("_", " ")


def format_event_fields(event: Base, known: frozenset[str] = frozenset()) -> str:
    """Every observed field that is not ``known``, with its value; not those that are as always."""
    given = serialize_event(event).items()
    return " ".join(
        f"{name}={_format_value(value)}" for name, value in given if name not in _COMMON_FIELDS | known
    )


def format_time_of_day(wall: float | None) -> str:
    """The time of day as logs write it; empty if there is none."""
    return (
        "" if (moment := _to_datetime(wall)) is None else f"{moment:%H:%M:%S}.{moment.microsecond // 1000:03}"
    )


def format_date(wall: float | None) -> str:
    """The date; empty if there is none, or if the log writes times without dates."""
    return "" if (moment := _to_datetime(wall)) is None or moment.year == 1970 else f"{moment:%Y-%m-%d}"


def _to_datetime(wall: float | None) -> datetime | None:
    """The time, or none if no calendar has it."""
    try:
        return None if wall is None else datetime.fromtimestamp(wall, UTC)
    except (ValueError, OverflowError, OSError):
        return None


def _format_value(value: object) -> str:
    if isinstance(value, float):  # all of them are times
        return format_time_of_day(value)
    text = ",".join(map(str, value)) if isinstance(value, (list, tuple)) else str(value)
    return text if len(text) <= _MAX_VALUE_CHARS else text[: _MAX_VALUE_CHARS - 1] + "…"


def format_track_title(event: Base) -> str:
    """The track of an event in words: whose it is, and what kind of evidence."""
    _, *parts = event.track.split("/")
    if isinstance(event, (Sent, Ballot)):
        return f"s{event.server or '?'} → s{event.to or '?'}, connection {parts[0] if parts else event.track}"
    if event.server is None or not event.track.startswith(f"s{event.server}/"):
        return event.track.replace("/", " ", 1) if len(parts) == 1 else event.track
    return f"server {event.server}, {' '.join(reversed(parts))}"


def list_finding_facts(finding: Finding) -> list[tuple[str, str]]:
    """The facts of a finding, each with its label; those that are empty are left out."""
    facts = (
        ("observed", finding.observed),
        ("allowed", finding.allowed),
        ("required", finding.guard),
        ("unless", finding.doubt),
        ("looks like", describe_known_bug(finding)),
    )
    return [(label, words) for label, words in facts if words]


def describe_consistent_prefix(finding: Finding) -> str:
    """The last event of each track up to which a recording is consistent."""
    titles = {event.track: format_track_title(event) for event in finding.events}
    before = [
        f"{seq} of {titles[track]}" for track, seq in find_consistent_prefix(finding).items() if seq >= 0
    ]
    return f"up to event {', '.join(before)}" if before else "with nothing before it"


def serialize_event(event: Base) -> dict[str, object]:
    """The event as it stands in a recording, as plain JSON values."""
    made: dict[str, object] = msgspec.to_builtins(event, enc_hook=str)
    return made
