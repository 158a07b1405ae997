"""Merges the servers' periods and warnings into an `IncidentTimeline`, on one clock."""

from __future__ import annotations

import heapq
import math
from bisect import bisect_left
from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.traces.event import Activated, Looking, RoleTaken
from zabcheck.traces.history.clocks import MAX_DELAY_SECONDS
from zabcheck.traces.history.server import State
from zabcheck.traces.history.warnings import SEVERITY_RANK
from zabcheck.traces.incidents.intervals import IntervalFinder, list_state_changes
from zabcheck.traces.results.timeline import IncidentTimeline, ServerClock, ServingPeriod

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from zabcheck.traces.history.gaps import EvidenceGaps
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.history.warnings import WarningHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.timeline import LeaderlessInterval, WarningBurst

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
    out = set(incident.out if incident else ())

    def rank(group: Mapping[int, float]) -> tuple[int, bool, int]:
        served = sum(period.state is State.SERVING for sid in group for period in histories[sid].periods)
        return len(group), not out.isdisjoint(group), served

    # By sid: seconds ahead of the reference clock, which is that of the group's first server.
    offsets = max((histories[sid].clock_offsets for sid in logged), key=rank)
    # A log at WARN level shows the end of a role but not the next one.
    changes = {
        sid: list_state_changes(histories[sid], offsets[sid])
        for sid in sorted(offsets)
        if histories[sid].find_last(Looking, RoleTaken, Activated)
    }
    finder = IntervalFinder(members)
    for change in heapq.merge(*changes.values(), key=lambda change: change.time):
        finder.apply(change)
    # A last interval that is no outage is the shutdown of the ensemble.
    end = max((histories[sid].log_end_time or 0) - offsets[sid] for sid in offsets)
    if incident and incident.is_outage and end > 0:
        finder.end_in_outage(incident.outage_start or end, end)
    # Before this time, the periods of some server were dropped.
    horizon = max(
        (kept[0].time for sid, kept in changes.items() if kept and histories[sid].periods[0].start),
        default=None,
    )
    intervals = [
        item for item in finder.intervals if horizon is None or item.start > horizon or item.is_ongoing
    ]
    # A server that still serves may have logged nothing for a long time.
    for sid in changes.keys() & ((incident.leader, *incident.followers) if incident else ()):
        changes[sid][-1:] = [change._replace(end=math.inf) for change in changes[sid][-1:]]
    logs = [(warnings[sid], offsets.get(sid, 0)) for sid in sorted(warnings)]
    bursts = sorted(
        (burst for log, offset in logs for burst in log.list_bursts(offset)), key=lambda burst: burst.start
    )
    symptoms = (total for log, offset in logs for total in log.summarize(offset))
    return IncidentTimeline(
        reference=min(offsets),
        clocks=tuple(
            ServerClock(sid, offsets.get(sid), _overlaps(gaps, sid, min(offsets))) for sid in logged
        ),
        intervals=tuple(attach_warnings(intervals, (burst for burst in bursts if burst.server in offsets))),
        symptoms=tuple(sorted(symptoms, key=lambda total: (SEVERITY_RANK[total.symptom], -total.count))),
        bursts=tuple(bursts),
        serving=tuple(
            ServingPeriod(sid, change.period.role == "leading", change.time, change.end)
            for sid, kept in changes.items()
            for change in kept
            if change.period.state is State.SERVING
        ),
        is_truncated=horizon is not None or any(log.is_truncated for log, _ in logs),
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
