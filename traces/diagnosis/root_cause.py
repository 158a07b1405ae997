"""The story of a rejected recording: its findings, the cause first, and what became of the transaction in them."""

from __future__ import annotations

import math
from dataclasses import replace
from operator import itemgetter
from typing import TYPE_CHECKING, TypeGuard

from zabcheck.checker.counterexample.lifecycle import Followed, Moment, Standing
from zabcheck.traces import event as e
from zabcheck.traces.diagnosis.happens_before import UTC_CLOCKS, clock_of
from zabcheck.traces.diagnosis.lifecycle import HANDLED, Course, Stopped, Turn, name
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.results.finding import view_of
from zabcheck.traces.results.incident import clock
from zabcheck.traces.results.outcome import Shown

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import Whole
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

MOST_EVENTS = 2_000_000
"""Events of a recording whose story is told: it is read twice more for that."""
MOST_FINDINGS = 50
"""Findings whose events are shown; more of them have the same causes."""
LONGEST = 20
"""Turns that are told before the turning point, at most, and after it."""
MOST_ASIDE = 3
"""Turns in a row that are told though they do not touch the transaction: the last ones before one that does."""


def with_story(outcome: Outcome, whole: Whole) -> Outcome:
    """The outcome with findings and events in order, and what became of the transaction that they are about."""
    certain = [finding for finding in outcome.findings if not finding.doubt]
    if not certain or outcome.events > MOST_EVENTS:
        return with_events(outcome)
    timeline = Timeline.of(whole, max(map(view_of, certain)))
    findings = sorted(
        outcome.findings, key=lambda finding: (bool(finding.doubt), _time_of(finding, timeline))
    )
    subject, meaning, course = _course(findings, timeline)
    turns, turning = _told(course, findings[0], _time_of(findings[0], timeline))
    shown = _side_by_side(turns, findings[:MOST_FINDINGS], timeline)
    places = {(event.track, event.seq): number for number, (_, event) in enumerate(shown, 1)}
    moments = _moments(turns, places)
    followed = Followed(
        subject=subject,
        lanes=tuple(turns[-1].standings),
        moments=moments,
        meaning=meaning,
        turning_point=moments[turning].number,
        reason=findings[0].observed if turns[turning].who else "",
        expected=findings[0].allowed,
        clock=_clock(
            next((turn.time for turn in turns if turn.time is not None), None), timeline.causes.zone
        ),
    )
    return replace(outcome, findings=tuple(findings), followed=followed, shown=shown)


def with_events(outcome: Outcome) -> Outcome:
    """The outcome with the events of its findings, at the times of their own clocks."""
    return replace(outcome, shown=_side_by_side([], outcome.findings[:MOST_FINDINGS], None))


def _course(findings: Sequence[Finding], timeline: Timeline) -> tuple[str, str, Course]:
    """The name and the meaning of what went wrong, and its course: of a lock, or else of a transaction."""
    members = timeline.whole.members
    held = next((event.of for event in findings[0].events if isinstance(event, e.Claim)), None)
    zxid = next((finding.zxid for finding in findings if finding.zxid is not None), None)
    entries = _relevant(timeline, zxid)
    if held is not None:
        course = Course((), members.is_quorum, None, held)
        entries = [entry for entry in entries if isinstance(entry[1], (e.Claim, e.SessionState))]
        subject, meaning = held, ""
    else:
        path = next((event.path for _, event in entries if _names(event, zxid)), None)
        course = Course(members.sids, members.at(zxid or 0).is_quorum, zxid, path)
        subject, meaning = f"transaction {zxid}" if zxid else "", f"a write to {path}" if path else ""
    for time, event in entries:
        course.take(time, event)
    return subject, meaning, course


def _moments(turns: Sequence[Turn], places: Mapping[tuple[str, int], int]) -> tuple[Moment, ...]:
    """The turns as moments, each with the number of its first event among those that are shown."""
    lanes = tuple(turns[-1].standings)
    return tuple(
        Moment(
            number=places[turn.events[0].track, turn.events[0].seq] if place else 0,
            happening=turn.words if place or turn.touches else "",
            standings=tuple(turn.standings.get(lane, Standing()) for lane in lanes),
            status=turn.status,
            time=clock(turn.time).rpartition(" ")[2],
        )
        for place, turn in enumerate(turns)
    )


def _side_by_side(
    turns: Sequence[Turn], findings: Iterable[Finding], timeline: Timeline | None
) -> tuple[Shown, ...]:
    """The events of the turns, in their order, and those of the findings at their times; each once."""
    found: dict[tuple[str, int], tuple[float, Shown]] = {}
    now = 0.0
    for event in (event for turn in turns for event in turn.events):
        time = _shown_time(event, timeline)
        now = max(now, time or 0)
        found.setdefault((event.track, event.seq), (now, Shown(time, event)))
    for event in (event for finding in findings for event in finding.events):
        time = _shown_time(event, timeline)
        found.setdefault((event.track, event.seq), (math.inf if time is None else time, Shown(time, event)))
    return tuple(shown for _, shown in sorted(found.values(), key=itemgetter(0)))


def _shown_time(event: Base, timeline: Timeline | None) -> float | None:
    """The time of an event as the logs show it; as its own clock has it where nothing is known of the others."""
    if event.wall is None or timeline is None:
        return event.wall
    if event.track.endswith("/disk"):
        return event.wall + (timeline.causes.zone or 0)
    read = clock_of(event.track)
    return event.wall + (timeline.causes.skews.get(read, 0) if read in UTC_CLOCKS else 0)


def _names(event: Base, zxid: int | None) -> TypeGuard[e.Record | e.Operation]:
    """True if the event names the node that the transaction wrote."""
    if isinstance(event, e.Operation):
        return zxid is not None and zxid in (event.zxid, event.mzxid)
    return isinstance(event, e.Record)


def _relevant(timeline: Timeline, zxid: int | None) -> list[tuple[float | None, Base]]:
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
        if type(event) in HANDLED:
            found.append((time, event))
        if event.track.endswith("/log") or isinstance(event, e.Closed):
            signs[event.server] = len(found), time
    for place, time, server in sorted(stops, key=lambda stop: stop[0], reverse=True):
        found.insert(place, (time, Stopped(track=f"s{server}/end", seq=place, server=server, wall=time)))
    if records:
        time, record = min(
            records, key=lambda pair: (pair[0] or math.inf, pair[1].server != _leader(found, zxid))
        )
        place = next((i for i, (t, _) in enumerate(found) if t and time and t >= time), len(found))
        found.insert(place, (time, record))
    return found


def _leader(entries: Iterable[tuple[float | None, Base]], zxid: int | None) -> int | None:
    """The leader of the epoch of a transaction."""
    epoch = (zxid or 0) >> 32
    return next((x.server for _, x in entries if isinstance(x, e.Activated) and x.epoch == epoch), None)


def _time_of(finding: Finding, timeline: Timeline) -> float:
    """The time of the last event that shows a finding; infinite if none has a time."""
    return max(
        (time for event in finding.events if (time := _shown_time(event, timeline)) is not None),
        default=math.inf,
    )


def _told(course: Course, cause: Finding, time: float) -> tuple[list[Turn], int]:
    """The turns that are told, and the place of the turning point: those that touch the transaction, and some before.

    The turning point is the last turn that has an event of the cause, or else the last one before it in which its
    server gets or loses the transaction. Where there is none, the cause is a turn of its own.
    """
    turns = course.turns
    decisive = (cause.cause,) if cause.cause else cause.events
    own = [turn for turn in turns if any(event in decisive for event in turn.events)]
    of_server = [turn for turn in turns if turn.touches and name(cause.server) in turn.who]
    turning = next(reversed(own or [turn for turn in of_server if (turn.time or 0) <= time]), None)
    if turning is None:
        place = sum((turn.time or 0) <= time for turn in turns)
        standings, status = (turns[place - 1].standings, turns[place - 1].status) if place else ({}, "")
        turning = Turn(
            cause.observed,
            [],
            True,
            [cause.events[-1], *cause.events[:-1]],
            None if math.isinf(time) else time,
            standings,
            status,
        )
        turns.insert(place, turning)
    touching = [place for place, turn in enumerate(turns) if turn.touches or turn is turning]
    first = touching[0]
    if first and course.began is not None:
        turns[first - 1].standings = course.began
    kept = [
        turn
        for place, turn in enumerate(turns)
        if place == first - 1
        or (place >= first and any(0 <= near - place <= MOST_ASIDE for near in touching))
    ]
    begin = max(kept.index(turning) - LONGEST, 0)
    kept = kept[begin : begin + 2 * LONGEST]
    return kept, kept.index(turning)


def _clock(time: float | None, zone: int | None) -> str:
    """The date, and the zone of the logs if that is known."""
    hours, minutes = divmod(abs(zone or 0) // 60, 60)
    named = "" if zone is None else f"UTC{'-' if zone < 0 else '+'}{hours:02}:{minutes:02}" if zone else "UTC"
    return ", ".join(filter(None, (clock(time).rpartition(" ")[0], named)))
