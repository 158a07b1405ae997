"""Merges the servers' periods and warnings into an `IncidentTimeline`, on one clock."""

import heapq
import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import zip_longest
from typing import TYPE_CHECKING

from zabcheck.traces.event import Activated, Looking, Refused, RoleTaken
from zabcheck.traces.history.clocks import MAX_DELAY_SECONDS
from zabcheck.traces.history.server import State
from zabcheck.traces.history.warnings import SEVERITY_RANK
from zabcheck.traces.incidents.intervals import IntervalFinder, list_state_changes
from zabcheck.traces.results.timeline import IncidentTimeline, ServerClock, ServingPeriod

if TYPE_CHECKING:
    from zabcheck.traces.history.gaps import EvidenceGaps
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.history.warnings import WarningHistory
    from zabcheck.traces.incidents.intervals import StateChange
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.timeline import LeaderlessInterval, SymptomSummary, WarningBurst

# A warning is listed with an interval that starts at most this long after it.
LOOKBACK_SECONDS = 30.0
MAX_BURSTS_PER_INTERVAL = 20


def build_timeline(
    histories: Mapping[int, ServerHistory],
    warnings: Mapping[int, WarningHistory],
    gaps: EvidenceGaps,
    members: RecordedEnsemble,
    incident: Incident | None,
) -> IncidentTimeline | None:
    """Return the timeline of the largest group of servers with aligned clocks, or ``None`` without server logs."""
    logged = sorted(sid for sid, history in histories.items() if history.clock_offsets)
    if not logged:
        return None
    # By sid: seconds ahead of the reference clock, which is that of the group's first server.
    offsets = _select_aligned_group(histories, logged, incident)
    reference = min(offsets)
    changes = {
        sid: list_state_changes(histories[sid], offsets[sid])
        for sid in sorted(offsets)
        if _logs_roles(histories[sid])
    }
    horizon = _find_horizon(histories, changes)
    end = max((histories[sid].log_end_time or 0) - offsets[sid] for sid in offsets)
    services = (time - offsets[sid] for sid in offsets for time in _list_loop_services(histories[sid]))
    intervals = _list_intervals(changes, members, incident, horizon, end, max(services, default=None))
    bursts, symptoms = _merge_warnings(warnings, offsets)
    aligned_bursts = (burst for burst in bursts if burst.server in offsets)
    return IncidentTimeline(
        reference=reference,
        clocks=tuple(ServerClock(sid, offsets.get(sid), _overlaps(gaps, sid, reference)) for sid in logged),
        intervals=tuple(attach_warnings(intervals, aligned_bursts)),
        symptoms=symptoms,
        bursts=bursts,
        serving=tuple(_list_serving_periods(changes, incident)),
        is_truncated=horizon is not None or any(log.is_truncated for log in warnings.values()),
    )


def _select_aligned_group(
    histories: Mapping[int, ServerHistory], logged: Iterable[int], incident: Incident | None
) -> Mapping[int, float]:
    """Return the clock offsets of the largest group. Among equals, prefer the one that shows more of the incident."""
    out = set(incident.out if incident else ())

    def rank(group: Mapping[int, float]) -> tuple[int, bool, int]:
        has_unavailable_server = not out.isdisjoint(group)
        served = sum(period.state is State.SERVING for sid in group for period in histories[sid].periods)
        return len(group), has_unavailable_server, served

    return max((histories[sid].clock_offsets for sid in logged), key=rank)


def _logs_roles(history: ServerHistory) -> bool:
    """Return whether the log shows when roles begin. One at WARN level shows the end of a role but not the next."""
    return history.find_last(Looking, RoleTaken, Activated) is not None


def _list_loop_services(history: ServerHistory) -> Iterator[float]:
    """Yield the time until which each run of a crash loop served. A standalone server whose start fails never did."""
    for period, following in zip_longest(history.loop_periods, history.loop_periods[1:]):
        if period.state is State.SERVING and not (following and isinstance(following.start, Refused)):
            end = following.time if following else history.log_end_time
            if end is not None:
                yield end


def _find_horizon(
    histories: Mapping[int, ServerHistory], changes: Mapping[int, Sequence[StateChange]]
) -> float | None:
    """Return the time before which the periods of some server were dropped, if any were."""

    def has_dropped_periods(sid: int) -> bool:
        # Only the initial period starts without an event.
        return histories[sid].periods[0].start is not None

    return max(
        (kept[0].time for sid, kept in changes.items() if kept and has_dropped_periods(sid)), default=None
    )


def _list_intervals(
    changes: Mapping[int, Sequence[StateChange]],
    members: RecordedEnsemble,
    incident: Incident | None,
    horizon: float | None,
    end: float,
    last_service: float | None,
) -> list[LeaderlessInterval]:
    """Return the intervals without a leader, up to the ``end`` of the logs, which is not positive if unknown."""
    finder = IntervalFinder(members)
    for change in heapq.merge(*changes.values(), key=lambda change: change.time):
        finder.apply(change)
    # A last interval that is no outage is the shutdown of the ensemble.
    if incident and incident.is_outage and end > 0:
        finder.end_in_outage(incident.outage_start or end, end, last_service)
    if horizon is None:
        return finder.intervals
    # A dropped period may have had a leader. But an outage always has its ongoing interval.
    return [interval for interval in finder.intervals if interval.start > horizon or interval.is_ongoing]


def _list_serving_periods(
    changes: Mapping[int, Sequence[StateChange]], incident: Incident | None
) -> Iterator[ServingPeriod]:
    still_serving = (incident.leader, *incident.followers) if incident else ()
    for sid, own in changes.items():
        for index, change in enumerate(own):
            if change.period.state is State.SERVING:
                # A server that still serves may have logged nothing for a long time.
                is_ongoing = sid in still_serving and index == len(own) - 1
                end = math.inf if is_ongoing else change.end
                yield ServingPeriod(sid, change.period.role == "leading", change.time, end)


def _merge_warnings(
    warnings: Mapping[int, WarningHistory], offsets: Mapping[int, float]
) -> tuple[tuple[WarningBurst, ...], tuple[SymptomSummary, ...]]:
    """Return the bursts by time and the totals by severity. A server without an offset keeps its own clock."""
    logs = [(warnings[sid], offsets.get(sid, 0)) for sid in sorted(warnings)]
    bursts = (burst for log, offset in logs for burst in log.list_bursts(offset))
    totals = (total for log, offset in logs for total in log.summarize(offset))
    return (
        tuple(sorted(bursts, key=lambda burst: burst.start)),
        tuple(sorted(totals, key=lambda total: (SEVERITY_RANK[total.symptom], -total.count))),
    )


def _overlaps(gaps: EvidenceGaps, *sids: int) -> bool:
    """Return whether the servers' logs have a time in common, as logged. True if a log has no timestamps."""
    starts, ends = ([*filter(None, times)] for times in zip(*map(gaps.get_log_span, sids), strict=True))
    return not (starts and ends) or max(starts) <= min(ends) + MAX_DELAY_SECONDS


def attach_warnings(
    intervals: Sequence[LeaderlessInterval], bursts: Iterable[WarningBurst]
) -> Iterator[LeaderlessInterval]:
    """Yield the intervals with their warnings. A burst belongs to the first interval that ends after its start."""
    ends = [interval.end for interval in intervals]
    attached = defaultdict(list)
    for burst in bursts:
        index = bisect_left(ends, burst.start)
        if index < len(intervals) and burst.end >= intervals[index].start - LOOKBACK_SECONDS:
            attached[index].append(burst)
    for index, interval in enumerate(intervals):
        ranked = sorted(
            attached[index],
            key=lambda burst: (
                SEVERITY_RANK[burst.symptom],
                burst.server != interval.old_leader,
                -(burst.max_milliseconds or 0),
            ),
        )
        yield replace(interval, warnings=tuple(ranked[:MAX_BURSTS_PER_INTERVAL]))
