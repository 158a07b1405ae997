"""A recording as a timeline: one event to a line, a colour for each server; restarts and gaps are drawn."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.events import (
    format_date,
    format_event_fields,
    format_event_kind,
    format_time_of_day,
)
from zabcheck.reports.text.humanize import format_duration
from zabcheck.reports.tty.console import print_truncated, print_wrapped
from zabcheck.traces.event import (
    Ballot,
    Image,
    Missing,
    Notified,
    Operation,
    Refused,
    Sent,
    SessionState,
    Started,
    Step,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from rich.console import Console

    from zabcheck.traces.event import Base

_COLOURS = ("cyan", "green", "magenta", "yellow", "blue", "red")
_BOUNDARY_EVENTS = (Started, Missing, Refused, Image)
_LABEL_FIELDS = frozenset({"client", "connection", "to", "start", "end"})
"""Fields that the label or the time tells, of what clients and captures say."""
MIN_GAP_SECONDS = 10.0
"""Seconds without any event that are drawn."""


def print_timeline(
    console: Console,
    entries: Iterable[tuple[float | None, Base]],
    zone: int | None = None,
    skews: Mapping[int, float] | None = None,
) -> None:
    """Print events in the order given, each with its time.

    Everything but the date begins with a time, or comes after all that has one. ``zone`` is how many seconds the times
    are ahead of UTC, ``skews`` what is to be added to the clocks of servers that are wrong.
    """
    today, before, met = "", None, set[int | None]()
    for time, event in entries:
        on_disk = event.track.endswith("/disk")
        if time is not None and not on_disk:
            if before is None:
                _print_clock_notes(console, format_date(time), zone, skews or {})
            elif format_date(time) != today:
                print_truncated(console, Text(f"-- {format_date(time)}", style="bold"))
            elif time - before >= MIN_GAP_SECONDS:
                print_truncated(
                    console,
                    Text(
                        f"{format_time_of_day(before)} ┆ {format_duration(time - before)} without an event",
                        style="dim",
                    ),
                )
            today, before = format_date(time), time
        again = event.server in met
        met |= {event.server} if event.track.endswith("/log") else set()
        line = Text("" if on_disk or time is None else f"{format_time_of_day(time)} ", style="dim")
        colour = _COLOURS[event.server % len(_COLOURS)] if event.server is not None else "default"
        line.append(f"{format_event_source(event):<8} ", style=f"not dim {colour}")
        if isinstance(event, _BOUNDARY_EVENTS):
            words = f"══ {_describe_boundary(event, again=again)} "
            line.append(words.ljust(console.width - line.cell_len, "═"), style=f"not dim bold {colour}")
        else:
            line.append(format_event_details(event), style="not dim default")
        print_truncated(console, line)


def format_event_source(event: Base) -> str:
    """The server, client or connection that an event is of."""
    if isinstance(event, (Sent, Ballot)):
        return f"{event.server or '?'} → {event.to or '?'}"
    if isinstance(event, (Operation, SessionState)):
        return f"client {event.client}"
    return event.track if event.server is None else f"server {event.server}"


def format_event_details(event: Base) -> str:
    """The event in words, without what its label says."""
    if isinstance(event, Sent):
        return f"{event.type} {format_event_fields(event, _LABEL_FIELDS | {'type'})}"
    if isinstance(event, (Notified, Ballot)):
        caster = f" of {event.sender}" if isinstance(event, Notified) else ""
        state = "" if event.state == "looking" else f", {event.state}"
        return f"vote{caster} for {event.leader}{state}, zxid {event.zxid}, epoch {event.epoch}, round {event.round}"
    if isinstance(event, Step) and event.transition:
        return f"{event.transition}({', '.join(event.arguments.values())})"
    known = _LABEL_FIELDS if isinstance(event, (Operation, SessionState)) else frozenset()
    return f"{format_event_kind(event)} {format_event_fields(event, known)}"


def _describe_boundary(event: Started | Missing | Refused | Image, *, again: bool) -> str:
    if isinstance(event, Started):
        release = f", release {event.release}" if event.release else ""
        return f"{'starts again' if again else 'starts'}{release}"
    if isinstance(event, Image):
        return f"copy {event.name.rpartition('/')[2]} of its disk" if event.name else "its disk at the end"
    return event.what if isinstance(event, Missing) else f"does not start: {event.reason}"


def _print_clock_notes(console: Console, date: str, zone: int | None, skews: Mapping[int, float]) -> None:
    """Print the date, the zone, and the clocks that are wrong."""
    named = "whose zone is not known"
    if zone is not None:
        hours, minutes = divmod(abs(zone) // 60, 60)
        named = f"in UTC{'-' if zone < 0 else '+'}{hours:02}:{minutes:02}" if zone else "in UTC"
    print_wrapped(
        console, Text(f"-- {date or 'no date'}, times as in the logs, {named}", style="bold"), indent=0
    )
    for server, skew in sorted(skews.items()):
        words = f"-- the clock of server {server} is {format_duration(abs(skew))} {'behind' if skew > 0 else 'ahead'}; "
        print_wrapped(console, Text(f"{words}its lines stand where they belong"), indent=0)
