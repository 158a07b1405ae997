"""The story of a rejected recording: its findings, the cause first, and what became of the transaction in them."""

from __future__ import annotations

import math
from dataclasses import replace
from operator import itemgetter
from typing import TYPE_CHECKING, TypeGuard

from zabcheck.checker.counterexample.lifecycle import Lifecycle, LifecycleEvent, Standing
from zabcheck.traces import event as e
from zabcheck.traces.diagnosis.happens_before import UTC_CLOCKS, get_clock_name
from zabcheck.traces.diagnosis.lifecycle import (
    EVENT_HANDLERS,
    LifecycleStep,
    LifecycleTracker,
    ProcessStopped,
    format_server_name,
)
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.results.finding import find_view_index
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.outcome import RelevantEvent

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

MAX_EVENTS = 2_000_000
"""Events of a recording whose story is told: it is read twice more for that."""
MAX_FINDINGS = 50
"""Findings whose events are shown; more of them have the same causes."""
MAX_STEPS_PER_SIDE = 20
"""Turns that are told before the turning point, at most, and after it."""
MAX_CONTEXT_STEPS = 3
"""Turns in a row that are told though they do not touch the transaction: the last ones before one that does."""


def add_root_cause(outcome: Outcome, whole: OpenRecording) -> Outcome:
    """The outcome with findings and events in order, and what became of the transaction that they are about."""
    certain = [finding for finding in outcome.findings if not finding.doubt]
    if not certain or outcome.events > MAX_EVENTS:
        return add_finding_events(outcome)
    timeline = Timeline.from_recording(whole, max(map(find_view_index, certain)))
    findings = sorted(
        outcome.findings, key=lambda finding: (bool(finding.doubt), _compute_finding_time(finding, timeline))
    )
    subject, meaning, course = _track_lifecycle(findings, timeline)
    turns, turning = _select_steps(course, findings[0], _compute_finding_time(findings[0], timeline))
    shown = _merge_displayed_events(turns, findings[:MAX_FINDINGS], timeline)
    places = {(event.track, event.seq): number for number, (_, event) in enumerate(shown, 1)}
    moments = _build_lifecycle_events(turns, places)
    followed = Lifecycle(
        subject=subject,
        lanes=tuple(turns[-1].actor_states),
        moments=moments,
        meaning=meaning,
        turning_point=moments[turning].number,
        reason=findings[0].observed if turns[turning].actors else "",
        expected=findings[0].allowed,
        clock=_format_date_and_zone(
            next((turn.time for turn in turns if turn.time is not None), None),
            timeline.happens_before.utc_offset,
        ),
    )
    return replace(outcome, findings=tuple(findings), followed=followed, shown=shown)


def add_finding_events(outcome: Outcome) -> Outcome:
    """The outcome with the events of its findings, at the times of their own clocks."""
    return replace(outcome, shown=_merge_displayed_events([], outcome.findings[:MAX_FINDINGS], None))


def _track_lifecycle(findings: Sequence[Finding], timeline: Timeline) -> tuple[str, str, LifecycleTracker]:
    """The name and the meaning of what went wrong, and its course: of a lock, or else of a transaction."""
    members = timeline.recording.members
    held = next((event.of for event in findings[0].events if isinstance(event, e.Claim)), None)
    zxid = next((finding.zxid for finding in findings if finding.zxid is not None), None)
    entries = _collect_lifecycle_inputs(timeline, zxid)
    if held is not None:
        course = LifecycleTracker((), members.is_quorum, None, held)
        entries = [entry for entry in entries if isinstance(entry[1], (e.Claim, e.SessionState))]
        subject, meaning = held, ""
    else:
        path = next((event.path for _, event in entries if _has_transaction_path(event, zxid)), None)
        course = LifecycleTracker(members.sids, members.for_zxid(zxid or 0).is_quorum, zxid, path)
        subject, meaning = f"transaction {zxid}" if zxid else "", f"a write to {path}" if path else ""
    for time, event in entries:
        course.process_event(time, event)
    return subject, meaning, course


def _build_lifecycle_events(
    turns: Sequence[LifecycleStep], places: Mapping[tuple[str, int], int]
) -> tuple[LifecycleEvent, ...]:
    """The turns as moments, each with the number of its first event among those that are shown."""
    lanes = tuple(turns[-1].actor_states)
    return tuple(
        LifecycleEvent(
            number=places[turn.events[0].track, turn.events[0].seq] if place else 0,
            happening=turn.description if place or turn.affects_subject else "",
            standings=tuple(turn.actor_states.get(lane, Standing()) for lane in lanes),
            status=turn.status,
            time=format_log_time(turn.time).rpartition(" ")[2],
        )
        for place, turn in enumerate(turns)
    )


def _merge_displayed_events(
    turns: Sequence[LifecycleStep], findings: Iterable[Finding], timeline: Timeline | None
) -> tuple[RelevantEvent, ...]:
    """The events of the turns, in their order, and those of the findings at their times; each once."""
    found: dict[tuple[str, int], tuple[float, RelevantEvent]] = {}
    now = 0.0
    for event in (event for turn in turns for event in turn.events):
        time = _compute_display_time(event, timeline)
        now = max(now, time or 0)
        found.setdefault((event.track, event.seq), (now, RelevantEvent(time, event)))
    for event in (event for finding in findings for event in finding.events):
        time = _compute_display_time(event, timeline)
        found.setdefault(
            (event.track, event.seq), (math.inf if time is None else time, RelevantEvent(time, event))
        )
    return tuple(shown for _, shown in sorted(found.values(), key=itemgetter(0)))


def _compute_display_time(event: Base, timeline: Timeline | None) -> float | None:
    """The time of an event as the logs show it; as its own clock has it where nothing is known of the others."""
    if event.wall is None or timeline is None:
        return event.wall
    if event.track.endswith("/disk"):
        return event.wall + (timeline.happens_before.utc_offset or 0)
    read = get_clock_name(event.track)
    return event.wall + (timeline.happens_before.skews.get(read, 0) if read in UTC_CLOCKS else 0)


def _has_transaction_path(event: Base, zxid: int | None) -> TypeGuard[e.Record | e.Operation]:
    """True if the event names the node that the transaction wrote."""
    if isinstance(event, e.Operation):
        return zxid is not None and zxid in (event.zxid, event.mzxid)
    return isinstance(event, e.Record)


def _collect_lifecycle_inputs(timeline: Timeline, zxid: int | None) -> list[tuple[float | None, Base]]:
    """The events that the course depends on, with the ends of processes and the record of the transaction in place."""
    found: list[tuple[float | None, Base]] = []
    signs: dict[int | None, tuple[int, float | None]] = {}
    """by server, its last sign of life: a place among those found, and the time"""
    stops: list[tuple[int, float | None, int | None]] = []
    records: list[tuple[float | None, e.Record]] = []
    for time, event in timeline:
        if event.track.endswith("/disk"):
            if isinstance(event, e.Record) and event.zxid == zxid:
                records.append((time, event))
            continue
        if isinstance(event, e.Started) and event.server in signs:
            stops.append((*signs[event.server], event.server))
        if type(event) in EVENT_HANDLERS:
            found.append((time, event))
        if event.track.endswith("/log") or isinstance(event, e.Closed):
            signs[event.server] = len(found), time
    for place, time, server in sorted(stops, key=lambda stop: stop[0], reverse=True):
        found.insert(
            place, (time, ProcessStopped(track=f"s{server}/end", seq=place, server=server, wall=time))
        )
    if records:
        time, record = min(
            records, key=lambda pair: (pair[0] or math.inf, pair[1].server != _find_epoch_leader(found, zxid))
        )
        place = next((i for i, (t, _) in enumerate(found) if t and time and t >= time), len(found))
        found.insert(place, (time, record))
    return found


def _find_epoch_leader(entries: Iterable[tuple[float | None, Base]], zxid: int | None) -> int | None:
    """The leader of the epoch of a transaction."""
    epoch = (zxid or 0) >> 32
    return next((x.server for _, x in entries if isinstance(x, e.Activated) and x.epoch == epoch), None)


def _compute_finding_time(finding: Finding, timeline: Timeline) -> float:
    """The time of the last event that shows a finding; infinite if none has a time."""
    return max(
        (time for event in finding.events if (time := _compute_display_time(event, timeline)) is not None),
        default=math.inf,
    )


def _select_steps(course: LifecycleTracker, cause: Finding, time: float) -> tuple[list[LifecycleStep], int]:
    """The turns that are told, and the place of the turning point: those that touch the transaction, and some before.

    The turning point is the last turn that has an event of the cause, or else the last one before it in which its
    server gets or loses the transaction. Where there is none, the cause is a turn of its own.
    """
    turns = course.steps
    decisive = (cause.cause,) if cause.cause else cause.events
    own = [turn for turn in turns if any(event in decisive for event in turn.events)]
    of_server = [
        turn for turn in turns if turn.affects_subject and format_server_name(cause.server) in turn.actors
    ]
    turning = next(reversed(own or [turn for turn in of_server if (turn.time or 0) <= time]), None)
    if turning is None:
        place = sum((turn.time or 0) <= time for turn in turns)
        standings, status = (turns[place - 1].actor_states, turns[place - 1].status) if place else ({}, "")
        turning = LifecycleStep(
            cause.observed,
            [],
            True,
            [cause.events[-1], *cause.events[:-1]],
            None if math.isinf(time) else time,
            standings,
            status,
        )
        turns.insert(place, turning)
    touching = [place for place, turn in enumerate(turns) if turn.affects_subject or turn is turning]
    first = touching[0]
    if first and course.initial_states is not None:
        turns[first - 1].actor_states = course.initial_states
    kept = [
        turn
        for place, turn in enumerate(turns)
        if place == first - 1
        or (place >= first and any(0 <= near - place <= MAX_CONTEXT_STEPS for near in touching))
    ]
    begin = max(kept.index(turning) - MAX_STEPS_PER_SIDE, 0)
    kept = kept[begin : begin + 2 * MAX_STEPS_PER_SIDE]
    return kept, kept.index(turning)


def _format_date_and_zone(time: float | None, zone: int | None) -> str:
    """The date, and the zone of the logs if that is known."""
    hours, minutes = divmod(abs(zone or 0) // 60, 60)
    named = "" if zone is None else f"UTC{'-' if zone < 0 else '+'}{hours:02}:{minutes:02}" if zone else "UTC"
    return ", ".join(filter(None, (format_log_time(time).rpartition(" ")[0], named)))
