"""Formats the events and findings of a recording as text."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

import msgspec

from zabcheck.reports.text.servers import format_sid
from zabcheck.traces.event import Ballot, Sent
from zabcheck.traces.results.details.steps import StepRejected
from zabcheck.traces.results.finding import describe_bug_name, find_consistent_prefix
from zabcheck.traces.results.incident import to_datetime

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding

_COMMON_FIELDS = frozenset({"track", "seq", "server", "wall", "at", "kind", "occurrences"})
_MAX_VALUE_CHARS = 60


def describe_event(event: Base) -> str:
    """Return a one-line description of an event: its server, its kind, and its observed fields."""
    server = f"server {event.server}" if event.server is not None else ""
    return " ".join(filter(None, (server, format_event_kind(event), format_event_fields(event))))


def format_event_kind(event: Base) -> str:
    """Return the event's tag with spaces, such as ``role taken``."""
    return str(type(event).__struct_config__.tag).replace("_", " ")


def format_event_fields(event: Base, exclude: frozenset[str] = frozenset()) -> str:
    """Return ``name=value`` for each kind-specific field that is neither at its default nor in ``exclude``."""
    fields = serialize_event(event).items()
    return " ".join(
        f"{name}={_format_value(value)}" for name, value in fields if name not in _COMMON_FIELDS | exclude
    )


def format_time_of_day(wall: float | None) -> str:
    """Format a timestamp as ``HH:MM:SS.mmm``. Empty if it is absent or out of range."""
    return "" if (time := to_datetime(wall)) is None else f"{time:%H:%M:%S}.{time.microsecond // 1000:03}"


def format_date(wall: float | None) -> str:
    """Format a timestamp's date. Empty if it is absent, or if the log has no dates (year 1970)."""
    return "" if (time := to_datetime(wall)) is None or time.year == 1970 else f"{time:%Y-%m-%d}"


def _format_value(value: object) -> str:
    """Format a field value for display, truncating it if it is long."""
    if isinstance(value, float):  # Every float field is a timestamp.
        return format_time_of_day(value)
    text = ",".join(map(str, value)) if isinstance(value, (list, tuple)) else str(value)
    return text if len(text) <= _MAX_VALUE_CHARS else text[: _MAX_VALUE_CHARS - 1] + "…"


def format_track_title(event: Base) -> str:
    """Return a readable title for the event's track, such as ``server 1, log`` or ``s1 → s2, connection 3``."""
    _, *parts = event.track.split("/")
    if isinstance(event, (Sent, Ballot)):
        ends = f"s{format_sid(event.server)} → s{format_sid(event.to)}"
        return f"{ends}, connection {parts[0] if parts else event.track}"
    if event.server is None or not event.track.startswith(f"s{event.server}/"):
        return event.track.replace("/", " ", 1) if len(parts) == 1 else event.track
    return f"server {event.server}, {' '.join(reversed(parts))}"


def map_track_titles(events: Iterable[Base]) -> dict[str, str]:
    """Return one title per track. A connection gets that of its messages, since its handshake names no receiver."""
    examples: dict[str, Base] = {}
    for event in events:
        if not isinstance(examples.get(event.track), (Sent, Ballot)):
            examples[event.track] = event
    return {track: format_track_title(event) for track, event in examples.items()}


def list_finding_facts(
    finding: Finding, *, with_observation: bool = True, with_expectation: bool = True, with_bug: bool = True
) -> list[tuple[str, str]]:
    """Return the (label, text) pairs that describe a finding, omitting empty ones."""
    facts = (
        ("Actual", finding.observed if with_observation else ""),
        ("Expected", finding.allowed if with_expectation else ""),
        ("Reason" if isinstance(finding.detail, StepRejected) else "Required", finding.guard),
        ("Undecided", finding.doubt),
        ("Likely bug", describe_bug_name(finding.known_bug) if with_bug and finding.known_bug else ""),
    )
    return [(label, text) for label, text in facts if text]


def describe_consistent_prefix(finding: Finding) -> str:
    """Describe the last event of each track up to which the recording is consistent with the property."""
    titles = map_track_titles(finding.events)
    before = [
        f"{seq} ({titles[track]})" for track, seq in find_consistent_prefix(finding).items() if seq >= 0
    ]
    return f"up to event {', '.join(before)}" if before else "no earlier events"


def serialize_event(event: Base) -> dict[str, object]:
    """Return the event as JSON-compatible values, as stored in a recording."""
    fields: dict[str, object] = msgspec.to_builtins(event, enc_hook=str)
    return fields
