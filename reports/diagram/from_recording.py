"""Builds the sequence diagram of a recording from the events that are relevant to its findings."""

from collections.abc import Sequence
from dataclasses import replace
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
from zabcheck.traces import event as event_types

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

_DURABLE_EVENTS = (
    event_types.EpochSet,
    event_types.Logged,
    event_types.LoggedAgain,
    event_types.SnapshotTaken,
    event_types.LogFileOpened,
    event_types.Record,
)


def build_outcome_diagram(outcome: Outcome) -> Diagram:
    """Build one diagram for all findings, from their evidence and the lifecycle of any lost transaction."""
    first, events = outcome.findings[0], [entry.event for entry in outcome.shown]
    lanes = _collect_lanes(events)
    lane_indices = {lane: i for i, lane in enumerate(lanes)}
    lifecycle = outcome.followed if outcome.followed and outcome.followed.moments else None
    descriptions = {entry.number: entry.happening for entry in lifecycle.moments} if lifecycle else {}
    rows: list[Row] = []
    for number, (time, event) in enumerate(outcome.shown, 1):
        description = (
            descriptions.get(number) or f"{format_event_source(event)} {format_event_details(event)}"
        )
        down = rows[-1].down if rows else frozenset()
        row = _build_row(event, description.strip(), outcome.findings, lane_indices[_get_lane(event)], down)
        rows.append(replace(row, time=format_time_of_day(time)))
    facts = list_finding_facts(first, with_observation=False, with_expectation=not lifecycle, with_bug=False)
    return Diagram(
        headline=f"{sanitize_name(outcome.labels[first.property])} is {'inconclusive' if first.doubt else 'violated'}",
        clause=sanitize_line(first.observed),
        facts=tuple((name, sanitize_line(text)) for name, text in facts),
        lanes=tuple(format_lane_title(lane) for lane in lanes),
        initial=(),
        rows=tuple(rows),
        arrows=tuple(_build_arrows(events, lane_indices)),
        lifecycle=lifecycle,
    )


def _build_row(
    event: Base, description: str, findings: Sequence[Finding], lane: int, down: frozenset[int]
) -> Row:
    """Build the row of ``event``. ``down`` holds the lanes that were not running before the event."""
    # `ProcessStopped` is defined in a layer that reports may not import, so compare its JSON kind.
    is_stop = event_types.get_kind_name(type(event)) == "Stopped"
    detail = sanitize_line(format_event_fields(event))
    location = "inferred from the server's last activity" if is_stop else event.at or event.track
    # For each finding with this event as evidence: was the violation detected here?
    is_violation_at = {
        finding.property: event == finding.events[-1] for finding in findings if event in finding.events
    }
    return Row(
        name=sanitize_name(
            f"sent {event.type}" if isinstance(event, event_types.Sent) else format_event_kind(event)
        ),
        detail=detail,
        sentence=sanitize_line(location),
        kind="event" if is_violation_at else "context",
        lanes=(lane,),
        fault=any(is_violation_at.values()),
        changes=(RowChange("on disk", "", detail, durable=True),)
        if isinstance(event, _DURABLE_EVENTS)
        else (),
        down=down | {lane} if is_stop else down - {lane},
        remark=sanitize_line(f"Evidence for {', '.join(is_violation_at)}") if is_violation_at else "",
        description=sanitize_line(description),
    )


def _get_lane(event: Base) -> str:
    """Return the name of the lane that shows ``event``. All clients share one lane."""
    if isinstance(event, event_types.Operation | event_types.SessionState | event_types.Claim):
        return "clients"
    return event.track if event.server is None else str(event.server)


def _collect_lanes(events: Sequence[Base]) -> list[str]:
    """Return the lane names: servers in numeric order, then the clients' lane and any other tracks."""
    servers = {str(sid) for event in events for sid in _get_endpoints(event) if sid is not None}
    return sorted(servers, key=int) + sorted({_get_lane(event) for event in events} - servers)


def _get_endpoints(event: Base) -> tuple[int | None, ...]:
    """Return the event's server and, for a message, its peer."""
    peer: Any = next(
        (getattr(event, name) for name in ("to", "sender", "learner") if hasattr(event, name)), None
    )
    return (event.server, peer)


def _build_arrows(events: Sequence[Base], lanes: dict[str, int]) -> list[Arrow]:
    """Build an arrow for each message event. The arrow starts at the matching send event if that is shown."""
    arrows: list[Arrow] = []
    send_rows: dict[object, int] = {}
    for row, event in enumerate(events, 1):
        server, peer = _get_endpoints(event)
        if server is None or peer is None or server == peer:
            continue
        message = _format_message(event)
        if isinstance(event, event_types.NotificationSent | event_types.SyncSent):
            send_rows[message, server, peer] = row
        elif isinstance(event, event_types.Notified | event_types.Counted | event_types.LearnerCame):
            sent_row = send_rows.pop((message, peer, server), row)
            arrows.append(
                Arrow(
                    lanes[str(peer)], lanes[str(server)], sanitize_line(message), sent_row, row, received=True
                )
            )
        elif isinstance(event, event_types.Sent | event_types.Ballot):
            arrows.append(
                Arrow(lanes[str(server)], lanes[str(peer)], sanitize_line(message), row, row, received=True)
            )
    return arrows


def _format_message(event: Base) -> str:
    """Format the message in ``event``. Send and receive events yield the same text, so that they can be matched."""
    if isinstance(event, event_types.Notified | event_types.NotificationSent | event_types.Ballot):
        return f"vote {event.leader} zxid={event.zxid} epoch={event.epoch} round={event.round}"
    if isinstance(event, event_types.Counted):
        return f"ack {event.zxid}"
    if isinstance(event, event_types.Sent):
        return event.type if event.zxid is None else f"{event.type} {event.zxid}"
    return format_event_kind(event)
