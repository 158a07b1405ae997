"""The diagram of what is wrong in a recording: the events that show it, at their times, and who sent what to whom."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.reports.diagram.data import Arrow, Diagram, Row, RowChange
from zabcheck.reports.diagram.from_trace import format_lane_title
from zabcheck.reports.text.events import (
    format_event_fields,
    format_event_kind,
    format_time_of_day,
    list_finding_facts,
)
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
from zabcheck.reports.tty.timeline import format_event_details, format_event_source
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

_DURABLE_EVENTS = (
    kinds.EpochSet,
    kinds.Logged,
    kinds.LoggedAgain,
    kinds.SnapshotTaken,
    kinds.LogFileOpened,
    kinds.Record,
)


def build_outcome_diagram(outcome: Outcome) -> Diagram:
    """The diagram of all findings at once: the events that show them, and at which something became of what is lost."""
    first, events = outcome.findings[0], [shown.event for shown in outcome.shown]
    lanes = _collect_lanes(events)
    titles = {lane: i for i, lane in enumerate(lanes)}
    followed = outcome.followed if outcome.followed and outcome.followed.moments else None
    happenings = {moment.number: moment.happening for moment in followed.moments} if followed else {}
    rows: list[Row] = []
    for number, (time, event) in enumerate(outcome.shown, 1):
        said = happenings.get(number) or f"{format_event_source(event)} {format_event_details(event)}"
        down = rows[-1].down if rows else frozenset()
        rows.append(
            _build_row(
                event,
                f"{format_time_of_day(time)} {said}".strip(),
                outcome.findings,
                titles[_get_lane(event)],
                down,
            )
        )
    return Diagram(
        headline=f"{sanitize_name(first.property)} is {'not decided' if first.doubt else 'violated'}",
        clause=sanitize_line(first.observed),
        facts=tuple(
            (name, sanitize_line(words)) for name, words in list_finding_facts(first) if name != "observed"
        ),
        lanes=tuple(format_lane_title(lane) for lane in lanes),
        initial=(),
        rows=tuple(rows),
        arrows=tuple(_build_arrows(events, titles)),
        followed=followed,
    )


def _build_row(event: Base, story: str, findings: Sequence[Finding], lane: int, down: frozenset[int]) -> Row:
    """An event as a row; ``down`` are the lanes of those that did not run before it."""
    is_end, detail = format_event_kind(event) == "stopped", sanitize_line(format_event_fields(event))
    place = "the last sign of life before it starts again" if is_end else event.at or event.track
    shows = {f.property: event == f.events[-1] for f in findings if event in f.events}
    return Row(
        name=sanitize_name(
            f"sent {event.type}" if isinstance(event, kinds.Sent) else format_event_kind(event)
        ),
        detail=detail,
        sentence=sanitize_line(place),
        kind="event" if shows else "context",
        lanes=(lane,),
        fault=any(shows.values()),
        changes=(RowChange("on disk", "", detail, durable=True),)
        if isinstance(event, _DURABLE_EVENTS)
        else (),
        down=down | {lane} if is_end else down - {lane},
        remark=sanitize_line(f"shows {', '.join(shows)}") if shows else "",
        story=sanitize_line(story),
    )


def _get_lane(event: Base) -> str:
    if isinstance(event, kinds.Operation | kinds.SessionState | kinds.Claim):
        return "clients"
    return event.track if event.server is None else str(event.server)


def _collect_lanes(events: Sequence[Base]) -> list[str]:
    """All servers that took part, by number, then all clients as one, and whatever else has a track."""
    servers = {str(sid) for event in events for sid in _get_endpoints(event) if sid is not None}
    return sorted(servers, key=int) + sorted({_get_lane(event) for event in events} - servers)


def _get_endpoints(event: Base) -> tuple[int | None, ...]:
    """The servers that an event is about."""
    other: Any = next(
        (getattr(event, name) for name in ("to", "sender", "learner") if hasattr(event, name)), None
    )
    return (event.server, other)


def _build_arrows(events: Sequence[Base], lanes: dict[str, int]) -> list[Arrow]:
    """The messages that the events tell of, each from the row that sent it if that is among them."""
    made: list[Arrow] = []
    sent: dict[object, int] = {}
    for row, event in enumerate(events, 1):
        server, other = _get_endpoints(event)
        if server is None or other is None or server == other:
            continue
        said = _format_message(event)
        if isinstance(event, kinds.NotificationSent | kinds.SyncSent):
            sent[said, server, other] = row
        elif isinstance(event, kinds.Notified | kinds.Counted | kinds.LearnerCame):
            begin = sent.pop((said, other, server), row)
            made.append(
                Arrow(lanes[str(other)], lanes[str(server)], sanitize_line(said), begin, row, received=True)
            )
        elif isinstance(event, kinds.Sent | kinds.Ballot):
            made.append(
                Arrow(lanes[str(server)], lanes[str(other)], sanitize_line(said), row, row, received=True)
            )
    return made


def _format_message(event: Base) -> str:
    """The message that an event tells of, the same for who sends it and who receives it."""
    if isinstance(event, kinds.Notified | kinds.NotificationSent | kinds.Ballot):
        return f"vote {event.leader} zxid={event.zxid} epoch={event.epoch} round={event.round}"
    if isinstance(event, kinds.Counted):
        return f"ack {event.zxid}"
    if isinstance(event, kinds.Sent):
        return event.type if event.zxid is None else f"{event.type} {event.zxid}"
    return format_event_kind(event)
