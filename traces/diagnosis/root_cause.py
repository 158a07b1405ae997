"""Root cause analysis of a violation: orders the findings by time and locates the first faulty step.

That step is the first that violates the protocol or, if its note says "probably", an earlier one that may explain the
violation.
"""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta, timezone
from operator import itemgetter
from typing import TYPE_CHECKING, NamedTuple, TypeGuard

from zabcheck.checker.dsl.report_data import Standing
from zabcheck.formats.zxids import get_epoch
from zabcheck.model.properties import GUARANTEE_LABELS
from zabcheck.traces.diagnosis.happens_before import UTC_CLOCKS, get_clock_name
from zabcheck.traces.diagnosis.lifecycle import (
    EVENT_HANDLERS,
    LifecycleAction,
    LifecycleStep,
    LifecycleTracker,
    ProcessStopped,
)
from zabcheck.traces.diagnosis.timeline import Timeline
from zabcheck.traces.event import Activated, Claim, Closed, Loaded, Operation, Record, SessionState, Started
from zabcheck.traces.history.steps import STEP_EVENTS
from zabcheck.traces.results.finding import Fate, find_view_index
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.outcome import GUARANTEES, LOST, RelevantEvent
from zabcheck.traces.track import is_disk_track, is_log_track

if TYPE_CHECKING:
    from zabcheck.checker.result import LifecycleEvent
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

# Larger recordings are not analyzed, because the analysis reads the recording twice more.
MAX_EVENTS = 2_000_000
# Only the events of this many findings are displayed. Further findings tend to share their causes.
MAX_FINDINGS = 50
# Lifecycle steps that are reported before the faulty step, and after it.
MAX_STEPS_PER_SIDE = 20
# Unrelated steps that are reported immediately before a step that affects the subject.
MAX_CONTEXT_STEPS = 3
# Each step stores the state of every client. With more clients, only those in the first findings are followed.
MAX_LOCK_CLIENTS = 20
# Steps that no rule rejects, but that leave a server's log at odds with the history that the ensemble chooses.
SUSPECT_ACTIONS = (LifecycleAction.VOTE_BEHIND_LOG, LifecycleAction.RECEIVE_DIFF)


def add_root_cause(outcome: Outcome, recording: OpenRecording) -> Outcome:
    """Return the outcome with its findings in time order and the lifecycle of the affected transaction or lock.

    The earliest conclusive finding is taken as the root cause. Falls back to `add_finding_events` if there is no
    such finding or the recording is too large.
    """
    conclusive = [finding for finding in outcome.findings if not finding.doubt]
    if not conclusive or outcome.events > MAX_EVENTS:
        return add_finding_events(outcome)
    from zabcheck.checker.result import Lifecycle  # noqa: PLC0415 - slow to import

    timeline = Timeline.from_recording(recording, max(map(find_view_index, conclusive)))
    findings = sorted(
        outcome.findings, key=lambda finding: (bool(finding.doubt), _compute_finding_time(finding, timeline))
    )
    zxid = next((finding.zxid for finding in findings if finding.zxid is not None), None)
    entries, activity_by_stop = _collect_lifecycle_inputs(timeline, zxid)
    kind, name, meaning, tracker = _track_lifecycle(findings, entries, zxid, timeline.recording.members.sids)
    steps, faulty = _select_steps(tracker, findings[0], _compute_finding_time(findings[0], timeline))
    shown = _merge_displayed_events(steps, findings[:MAX_FINDINGS], timeline)
    event_numbers = {(event.track, event.seq): number for number, (_, event) in enumerate(shown, 1)}
    lifecycle_events = _build_lifecycle_events(steps, event_numbers)
    lifecycle = Lifecycle(
        subject=f"{kind} {name}" if kind else name,
        subject_name=name,
        lanes=tuple(map(str, steps[-1].actor_states)),
        moments=lifecycle_events,
        meaning=meaning,
        turning_point=lifecycle_events[faulty].number,
        reason=_explain_faulty_step(steps[faulty], findings[0]),
        expected=findings[0].allowed,
        clock=_format_date_and_zone(
            next((step.time for step in steps if step.time is not None), None),
            timeline.happens_before.utc_offset,
        ),
        is_recorded=True,
    )
    first_events = (step.events[0] for step in steps)
    recorded = tuple(activity_by_stop.get((event.track, event.seq), event) for event in first_events)
    return replace(outcome, findings=tuple(findings), followed=lifecycle, shown=shown, moment_events=recorded)


def add_finding_events(outcome: Outcome) -> Outcome:
    """Return the outcome with the events of its findings selected for display, at uncorrected times."""
    return replace(outcome, shown=_merge_displayed_events([], outcome.findings[:MAX_FINDINGS], None))


def _explain_faulty_step(step: LifecycleStep, finding: Finding) -> str:
    if step.action is LifecycleAction.VIOLATE:  # the step is the finding's own sentence
        return f"this violates {GUARANTEE_LABELS[finding.property]}"
    return f"{'probably this step; ' * (step.action in SUSPECT_ACTIONS)}{finding.observed}"


def _track_lifecycle(
    findings: Sequence[Finding],
    entries: Sequence[tuple[float | None, Base]],
    zxid: int | None,
    servers: Collection[int],
) -> tuple[str, str, str, LifecycleTracker]:
    """Follow the subject of the findings, a lock or else the transaction ``zxid``, along the entries.

    Returns the subject's kind (empty for a lock), its name, a short description of it, and the finished tracker.
    """
    lock_path = next((event.of for event in findings[0].events if isinstance(event, Claim)), None)
    if lock_path is not None:
        tracker = LifecycleTracker((), None, lock_path)
        clients = _select_lock_clients(findings, (event for _, event in entries), lock_path)
        entries = [
            (time, event)
            for time, event in entries
            if isinstance(event, (Claim, SessionState)) and event.client in clients
        ]
        kind, name, description = "", lock_path, ""
    else:
        path = next((event.path for _, event in entries if _has_transaction_path(event, zxid)), None)
        tracker = LifecycleTracker(servers, zxid, path)
        kind, name = ("transaction", f"{zxid}") if zxid else ("", "")
        description = f"a write to {path}" if path else ""
    for time, event in entries:
        tracker.process_event(time, event)
    is_lost = any(finding.zxid == zxid and finding.fate is Fate.LOST for finding in findings)
    if is_lost and lock_path is None and all(step.status != LOST for step in tracker.steps):
        # No event is the commit itself, as when only votes or disks show it.
        tracker = LifecycleTracker(servers, zxid, path, is_committed=True)
        for time, event in entries:
            tracker.process_event(time, event)
    return kind, name, description, tracker


def _select_lock_clients(findings: Sequence[Finding], events: Iterable[Base], path: str) -> set[str]:
    """Return the clients that claim a lock or, if there are too many, those in the first findings."""
    clients = {event.client for event in events if isinstance(event, Claim) and event.of == path}
    if len(clients) <= MAX_LOCK_CLIENTS:
        return clients
    cited = (event for finding in findings[: MAX_LOCK_CLIENTS // 2] for event in finding.events)
    return {event.client for event in cited if isinstance(event, Claim)}


def _build_lifecycle_events(
    steps: Sequence[LifecycleStep], event_numbers: Mapping[tuple[str, int], int]
) -> tuple[LifecycleEvent, ...]:
    """Convert steps to lifecycle events, numbered by the position of their first event among those displayed.

    The first step describes the initial state and gets the number 0.
    """
    from zabcheck.checker.result import LifecycleEvent  # noqa: PLC0415 - slow to import

    actors = tuple(steps[-1].actor_states)
    return tuple(
        LifecycleEvent(
            number=event_numbers[step.events[0].track, step.events[0].seq] if index else 0,
            happening=step.description,
            standings=tuple(step.actor_states.get(actor, Standing()) for actor in actors),
            status=step.status,
            time=format_log_time(step.time).rpartition(" ")[2],
            has_problem=step.status == LOST,
        )
        for index, step in enumerate(steps)
    )


def _merge_displayed_events(
    steps: Sequence[LifecycleStep], findings: Iterable[Finding], timeline: Timeline | None
) -> tuple[RelevantEvent, ...]:
    """Merge the events of the steps (in step order) and of the findings (by time), without duplicates."""
    by_id: dict[tuple[str, int], tuple[float, RelevantEvent]] = {}
    now = 0.0
    for event in (event for step in steps for event in step.events):
        time = _compute_display_time(event, timeline)
        now = max(now, time or 0)
        by_id.setdefault((event.track, event.seq), (now, RelevantEvent(time, event)))
    for event in (event for finding in findings for event in finding.events):
        time = _compute_display_time(event, timeline)
        by_id.setdefault(
            (event.track, event.seq), (math.inf if time is None else time, RelevantEvent(time, event))
        )
    return tuple(shown for _, shown in sorted(by_id.values(), key=itemgetter(0)))


def _compute_display_time(event: Base, timeline: Timeline | None) -> float | None:
    """Return the event's timestamp in the logs' time zone, or unchanged if there is no timeline."""
    if event.wall is None or timeline is None:
        return event.wall
    if is_disk_track(event.track):
        return event.wall + (timeline.happens_before.utc_offset or 0)
    clock_name = get_clock_name(event.track)
    return event.wall + (timeline.happens_before.skews.get(clock_name, 0) if clock_name in UTC_CLOCKS else 0)


def _has_transaction_path(event: Base, zxid: int | None) -> TypeGuard[Record | Operation]:
    """Return whether the event gives the znode path that transaction ``zxid`` wrote.

    The caller has already dropped the records of other transactions.
    """
    if isinstance(event, Operation):
        return zxid is not None and zxid in (event.zxid, event.mzxid)
    return isinstance(event, Record)


class _Stop(NamedTuple):
    """The last sign that a process was running, and its position among the entries."""

    position: int
    time: float | None
    activity: Base


def _collect_lifecycle_inputs(
    timeline: Timeline, zxid: int | None
) -> tuple[list[tuple[float | None, Base]], dict[tuple[str, int], Base]]:
    """Return the timed events that `LifecycleTracker` needs, in timeline order, and the last activity before each stop.

    Inserts a `ProcessStopped` after a server's last activity before each restart, and the earliest on-disk record
    of ``zxid`` at its timestamp.
    """
    entries: list[tuple[float | None, Base]] = []
    last_activity: dict[int | None, _Stop] = {}  # by server
    # The servers with a connection that closed after their last log event.
    closed: set[int | None] = set()
    stops: list[tuple[_Stop, int]] = []  # each with the position of the restart
    records: list[tuple[float | None, Record]] = []
    for time, event in replace(timeline, record_zxids=range(0) if zxid is None else range(zxid, zxid + 1)):
        if is_disk_track(event.track):
            if isinstance(event, Record) and event.zxid == zxid:
                records.append((time, event))
            continue
        if isinstance(event, Started) and event.server in last_activity:
            stops.append((last_activity[event.server], len(entries)))
        if type(event) in EVENT_HANDLERS or type(event) in STEP_EVENTS:
            entries.append((time, event))
        if is_log_track(event.track):
            last_activity[event.server] = _Stop(len(entries), time, event)
            closed.discard(event.server)
        elif isinstance(event, Closed) and event.server not in closed:
            # Only the first close dates a crash: the kernel delays a FIN until a slow peer has read all data.
            last_activity[event.server] = _Stop(len(entries), time, event)
            closed.add(event.server)
    leader = _find_epoch_leader(entries, zxid)
    first = min(records, key=lambda pair: (pair[0] or math.inf, pair[1].server != leader), default=None)
    probes = [
        (probe.server, probe.utc_time + (timeline.happens_before.utc_offset or 0))
        for _, probe in timeline.recording.list_served_zxids()
        if probe.utc_time
    ]
    postponed = []
    for stop, restart in stops:
        # An idle server logs nothing, but it still ran when it answered a probe or logged the transaction.
        sid = stop.activity.server
        times = [time for server, time in probes if server == sid]
        if first and first[0] and (sid == leader or _restarts_with(entries, restart, first[1].zxid)):
            times.append(first[0])
        postponed.append(_postpone(stop, times, entries[stop.position : restart + 1]))
    activity_by_stop = {}
    for position, time, activity in sorted(postponed, key=lambda stop: (stop.position, stop.time or 0))[::-1]:
        track = f"s{activity.server}/end"
        entries.insert(
            position, (time, ProcessStopped(track=track, seq=position, server=activity.server, wall=time))
        )
        activity_by_stop[track, position] = activity
    if first:
        time = first[0]
        entries.insert(
            next((i for i, (t, _) in enumerate(entries) if t and time and t >= time), len(entries)), first
        )
    return entries, activity_by_stop


def _restarts_with(entries: Sequence[tuple[float | None, Base]], restart: int, zxid: int) -> bool:
    """Return whether the history that a server loads at a restart has a transaction, and ends in its epoch."""
    sid, later = entries[restart][1].server, (entries[index][1] for index in range(restart, len(entries)))
    loaded = next((each.zxid for each in later if isinstance(each, Loaded) and each.server == sid), 0)
    return loaded >= zxid and get_epoch(loaded) == get_epoch(zxid)


def _postpone(
    stop: _Stop, times: Iterable[float], until_restart: Sequence[tuple[float | None, Base]]
) -> _Stop:
    """Move a stop to the last of the times that precede the restart, which is the last of the following entries."""
    start, end = stop.time or math.inf, until_restart[-1][0] or 0
    last = max((time for time in times if start < time < end), default=None)
    if last is None:
        return stop
    passed = next(index for index, (time, _) in enumerate(until_restart) if time and time > last)
    return _Stop(stop.position + passed, last, stop.activity)


def _find_epoch_leader(entries: Iterable[tuple[float | None, Base]], zxid: int | None) -> int | None:
    """Return the server that established the epoch of ``zxid``, if known."""
    epoch = get_epoch(zxid or 0)
    return next(
        (event.server for _, event in entries if isinstance(event, Activated) and event.epoch == epoch),
        None,
    )


def _compute_finding_time(finding: Finding, timeline: Timeline) -> float:
    """Return the display time of the finding's latest event, or infinity if no event has a time."""
    return max(
        (time for event in finding.events if (time := _compute_display_time(event, timeline)) is not None),
        default=math.inf,
    )


def _select_steps(tracker: LifecycleTracker, cause: Finding, time: float) -> tuple[list[LifecycleStep], int]:
    """Return the steps to report and the index of the faulty step among them.

    The faulty step is the one with the event at which the finding ``cause`` arose, unless one of `SUSPECT_ACTIONS`
    precedes the violation of a guarantee. Failing that, it is the step that loses the commit, or else the finding
    itself, inserted at ``time``. The result keeps the steps that affect the subject and a few steps before each.
    """
    steps, decisive = tracker.steps, cause.cause or cause.events[-1]
    suspect_actions = SUSPECT_ACTIONS if cause.property in GUARANTEES and not cause.cause else ()
    faulty = next((step for step in steps if decisive in step.events or step.action in suspect_actions), None)
    if faulty is None and cause.fate is Fate.LOST:
        faulty = next((step for step in steps if step.status == LOST), None)
    if faulty is None:
        index = sum((step.time or 0) <= time for step in steps)
        states, status = (steps[index - 1].actor_states, steps[index - 1].status) if index else ({}, "")
        faulty = LifecycleStep(
            LifecycleAction.VIOLATE,
            cause.observed,
            [],
            True,
            [cause.events[-1], *cause.events[:-1]],
            None if math.isinf(time) else time,
            states,
            status,
        )
        steps.insert(index, faulty)
    relevant = [index for index, step in enumerate(steps) if step.affects_subject or step is faulty]
    first = relevant[0]
    if first and tracker.initial_states is not None:
        steps[first - 1].actor_states = tracker.initial_states
    nearby = {index - distance for index in relevant for distance in range(MAX_CONTEXT_STEPS + 1)}
    kept = [
        step for index, step in enumerate(steps) if index == first - 1 or (index >= first and index in nearby)
    ]
    start = max(kept.index(faulty) - MAX_STEPS_PER_SIDE, 0)
    kept = kept[start : start + 2 * MAX_STEPS_PER_SIDE]
    return kept, kept.index(faulty)


def _format_date_and_zone(time: float | None, utc_offset: int | None) -> str:
    """Format the date of ``time`` and, if known, the UTC offset (in seconds): ``2026-11-22, UTC+01:00``."""
    zone_name = "" if utc_offset is None else timezone(timedelta(seconds=utc_offset)).tzname(None)
    return ", ".join(filter(None, (format_log_time(time).rpartition(" ")[0], zone_name)))
