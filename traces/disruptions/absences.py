"""Finds the intervals in which each server did not serve.

A killed or frozen server logs nothing, so its own log shows it serving until it returns. Its absence starts when its
leader loses it, or when the ensemble loses its leader.
"""

import math
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.event import Left, Refused, Standalone
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.journal import ContactKind
from zabcheck.traces.history.server import State

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.evidence import ServerEvidence
    from zabcheck.traces.history.server import Period
    from zabcheck.traces.results.timeline import LeaderlessInterval

# The two ends of a failed connection notice the failure within this time of each other, including clock error.
NOTICE_SECONDS = TOLERANCE_SECONDS + 1.0


class Absence(NamedTuple):
    """An interval in which one server did not serve, on the reference clock."""

    server: int
    start: float
    end: float = math.inf
    silent_until: float = -math.inf  # if later than `start`: the server logged nothing until then
    is_startup: bool = False
    is_start_known: bool = True  # otherwise the absence began at some time after `start`

    @property
    def is_silent(self) -> bool:
        return self.silent_until > self.start

    @property
    def is_ongoing(self) -> bool:
        return math.isinf(self.end)


def list_absences(
    server: ServerEvidence, servers: Mapping[int, ServerEvidence], intervals: Sequence[LeaderlessInterval]
) -> Iterator[Absence]:
    """Yield a server's absences in order of time. A gap in its log ends an absence."""
    periods, current, has_served = server.history.periods, None, False
    ends = [*server.period_starts[1:], math.inf]
    for index, (period, start, end) in enumerate(zip(periods, server.period_starts, ends, strict=True)):
        following = periods[index + 1].start if index + 1 < len(periods) else None
        has_failed_to_start = isinstance(period.start, Standalone) and isinstance(following, Refused)
        if period.state not in (State.SERVING, State.UNKNOWN) or has_failed_to_start:
            current = current or Absence(
                server.sid, start, is_startup=not (has_served or isinstance(period.start, Left))
            )
            continue
        if current:
            yield current._replace(end=start)
        current, has_served = None, has_served or period.state is State.SERVING
        returns = _list_returns(server.sid, servers, intervals, start, end - NOTICE_SECONDS)
        returned = start
        for loss in _list_losses(server.sid, period, servers, intervals, start, end):
            if loss < returned:
                continue
            if (position := bisect_right(returns, loss)) == len(returns):
                current = Absence(server.sid, loss, silent_until=_find_silence_end(server, loss, end))
                break
            returned = returns[position]
            yield Absence(
                server.sid, loss, returned, returned if period.state is State.UNKNOWN else -math.inf
            )
    if current:
        yield current


def _list_losses(
    sid: int,
    period: Period,
    servers: Mapping[int, ServerEvidence],
    intervals: Sequence[LeaderlessInterval],
    start: float,
    end: float,
) -> list[float]:
    """Return the times within a period at which other servers' logs show that the server did not serve."""
    # With clock error, the losses of the previous period may appear shortly after the start of this one.
    start += TOLERANCE_SECONDS
    losses = [
        time
        for leader in servers.values()
        if period.leader in (None, leader.sid)
        for time in leader.list_times(ContactKind.LEARNER_LOST, sid, start, end)
        if period.leader is not None or not _has_other_leader(leader.sid, intervals, time)
    ]
    first = bisect_right(intervals, start, key=lambda interval: interval.start)
    last = bisect_right(intervals, end, key=lambda interval: interval.start)
    losses += (
        interval.start
        for interval in intervals[first:last]
        if period.state is State.SERVING or interval.old_leader == sid
    )
    return sorted(losses)


def _has_other_leader(sid: int, intervals: Sequence[LeaderlessInterval], time: float) -> bool:
    """Return whether another server led at a time. A leader that resumes after a pause then logs stale losses."""
    index = bisect_right(intervals, time, key=lambda interval: interval.end)
    return index > 0 and intervals[index - 1].new_leader not in (None, sid)


def _list_returns(
    sid: int,
    servers: Mapping[int, ServerEvidence],
    intervals: Sequence[LeaderlessInterval],
    start: float,
    end: float,
) -> list[float]:
    """Return the times at which other servers' logs show that the server joined a leader, or became one."""
    if end < start:
        return []
    joins = (
        time
        for leader in servers.values()
        for time in leader.list_times(ContactKind.LEARNER_CAME, sid, start, end)
    )
    first, last = (bisect_right(intervals, time, key=lambda interval: interval.end) for time in (start, end))
    elections = (interval.end for interval in intervals[first:last] if interval.new_leader == sid)
    return sorted((*joins, *elections))


def _find_silence_end(server: ServerEvidence, loss: float, period_end: float) -> float:
    """Return the time until which the server logged nothing after the others lost it, unless it reacted in time."""
    end = min(period_end, server.find_next_entry(loss - TOLERANCE_SECONDS))
    if end - loss <= NOTICE_SECONDS:
        return -math.inf
    # A server that waits for its own timeout is running. A frozen one finds its connections closed.
    is_waiting = end < math.inf and any(
        error.about == "leave" and error.is_stall for error in server.list_errors(end, end)
    )
    return -math.inf if is_waiting else end
