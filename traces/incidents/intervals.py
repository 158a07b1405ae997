"""Finds the intervals without a leader by replaying the servers' state changes in order of time.

An interval needs positive evidence: the leader stopped, the servers that may still serve are no quorum, or a new
epoch began. A server whose log shows nothing may be serving.
"""

import math
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.event import Activated, Notified, RoleTaken, Started, VoteTimeout
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.server import State
from zabcheck.traces.results.timeline import LeaderlessInterval

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.server import Period, ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.timeline import Precision

# With clock skew, a follower may appear to serve up to this long before its leader does.
REORDER_SECONDS = 5.0
# Followers notice a failed leader within syncLimit ticks. An older sign of its failure had another cause.
MAX_DETECTION_SECONDS = 120.0
# These show that a server does not serve, but not since when.
LATE_EVENTS = (Started, Notified, VoteTimeout, RoleTaken)


class StateChange(NamedTuple):
    """The start of a period in which a server begins or ceases to serve, on the reference clock."""

    time: float
    end: float  # if the server serves: the last time at which its log shows that
    server: int
    period: Period
    event: Base
    refused_by: int | None = None  # if set, the state is unchanged, and this peer refused a connection


def list_state_changes(history: ServerHistory, offset: float) -> list[StateChange]:
    """Return a server's changes in order of time, with ``offset`` subtracted. Its clock may have been set back."""
    changes: list[StateChange] = []
    time, state, log_end = -math.inf, State.UNKNOWN, (history.log_end_time or 0) - offset
    for period in history.logged_periods:
        event = period.start
        times = [max(wall - offset, time) for wall in (period.previous_time, period.time) if wall is not None]
        # A notification shows the role in the log's middle, and the role's leader may have failed already.
        if event is None or not times or (period.state is State.SERVING and isinstance(event, Notified)):
            continue
        if {state, period.state} & {State.SERVING, State.UNKNOWN}:
            time = times[0] if period.state is State.UNKNOWN else times[-1]
            if state is State.SERVING:
                changes[-1] = changes[-1]._replace(end=min(times) if isinstance(event, LATE_EVENTS) else time)
            state = period.state
            changes.append(StateChange(time, max(time, log_end), history.server, period, event))
        for peer, refusal in period.refusals.items():
            if refusal.wall is not None and state not in (State.SERVING, State.UNKNOWN):
                time = max(time, refusal.wall - offset)
                changes.append(StateChange(time, time, history.server, period, refusal, peer))
    return changes


class IntervalFinder:
    """Consumes the state changes of all servers in order of time, and collects `intervals`."""

    def __init__(self, members: RecordedEnsemble) -> None:
        self._term_end = math.inf  # the leader's last sign of life in its epoch, if its log shows that
        self.intervals: list[LeaderlessInterval] = []
        self._members = members
        # The change with which each server stopped serving.
        self._not_serving: dict[int, StateChange] = {}
        self._leader: int | None = None
        # True from a leader's activation until its own log shows that it stopped.
        self._is_leader_active = False
        self._epoch: int | None = None
        self._has_served = False
        # The first connection that the leader refused after the last sign that it was running.
        self._refusal: StateChange | None = None
        self._open: LeaderlessInterval | None = None
        # An interval that a follower ended, with the time. The leader's activation may still complete the interval.
        self._unconfirmed: LeaderlessInterval | None = None

    def apply(self, change: StateChange) -> None:
        """Process the next state change."""
        if change.refused_by is not None:
            self._on_refusal(change)
        elif isinstance(change.event, Activated):
            self._on_leading(change)
        elif change.period.state is State.SERVING:
            self._on_following(change)
        elif change.period.state is State.UNKNOWN:
            self._on_gap(change)
        else:
            self._on_stopped(change)

    def end_in_outage(self, start: float, end: float, last_service: float | None) -> None:
        """Record the last interval. ``start`` applies if the outage shows only in logs that were not replayed.

        ``last_service`` is the last time at which a server in a crash loop may have served.
        """
        is_recurring = last_service is not None and last_service > start
        start = max(start, self.intervals[-1].end) if self.intervals else start
        interval = (
            self._open
            or self._infer_interval()
            or LeaderlessInterval(start, end, "about", old_leader=self._leader)
        )
        if last_service is not None and not self._open:
            interval = replace(interval, start=max(interval.start, last_service))
        interval = replace(interval, end=max(end, interval.start), precision="at least")
        self.intervals.append(replace(interval, is_ongoing=True, is_recurring=is_recurring))

    def _on_refusal(self, change: StateChange) -> None:
        """Date the failure of a leader that logged no end. Idle followers may notice it only after a timeout."""
        is_silent = math.isinf(self._term_end) or self._term_end < change.time + TOLERANCE_SECONDS
        if change.refused_by == self._leader and is_silent and not self._find_recent_refusal(change):
            self._refusal = change

    def _find_recent_refusal(self, change: StateChange) -> StateChange | None:
        refusal = self._refusal
        return refusal if refusal and 0 <= change.time - refusal.time < MAX_DETECTION_SECONDS else None

    def _on_stopped(self, change: StateChange) -> None:
        """Open an interval if the server was the leader, or if the remaining servers are no quorum."""
        was_serving = change.server not in self._not_serving
        self._not_serving.setdefault(change.server, change)
        is_leader = change.server == self._leader and self._is_leader_active
        if is_leader:
            self._is_leader_active = False
        remaining = frozenset(self._members.voters).difference(self._not_serving)
        if self._open is None and (is_leader or not self._members.is_quorum(remaining)):
            is_first_start = isinstance(change.event, Started) and not self._has_served
            is_late = isinstance(change.event, LATE_EVENTS) and was_serving and not is_first_start
            witness = self._find_crash_witness() if is_late else change
            self._open = self._create_interval(witness or change, "exact" if witness else "at least")

    def _find_crash_witness(self) -> StateChange | None:
        """Return the first follower to leave after the leader's last event. A running leader would have logged that."""
        witnesses = (
            change
            for change in self._not_serving.values()
            if not isinstance(change.event, LATE_EVENTS) and change.time > self._term_end + TOLERANCE_SECONDS
        )
        return min(witnesses, key=lambda change: change.time, default=None)

    def _on_gap(self, change: StateChange) -> None:
        """Forget the server's state. A leader may have come and gone during the gap."""
        self._not_serving.pop(change.server, None)
        self._refusal = None
        if change.server == self._leader:
            self._is_leader_active, self._term_end = False, math.inf
        if self._open:
            self.intervals.append(replace(self._open, end=change.time, precision="at least"))
            self._open = None

    def _on_leading(self, change: StateChange) -> None:
        """End the current interval at a leader's activation."""
        interval = self._open
        if interval is None and self._unconfirmed and change.time - self._unconfirmed.end <= REORDER_SECONDS:
            interval = self._unconfirmed
            if self.intervals[-1:] == [interval]:
                self.intervals.pop()
        if interval := interval or self._infer_interval():
            self.intervals.append(
                replace(interval, end=change.time, new_leader=change.server, epoch=change.period.epoch)
            )
        self._not_serving.pop(change.server, None)
        self._leader, self._epoch, self._is_leader_active = change.server, change.period.epoch, True
        self._term_end = change.end
        self._open, self._unconfirmed, self._refusal, self._has_served = None, None, None, True

    def _on_following(self, change: StateChange) -> None:
        """End the current interval, since a follower serves only under an established leader."""
        is_new_epoch = (
            change.period.epoch is not None and self._epoch is not None and change.period.epoch > self._epoch
        )
        if interval := self._open or (self._infer_interval() if is_new_epoch else None):
            self._unconfirmed = replace(
                interval, end=change.time, new_leader=change.period.leader, epoch=change.period.epoch
            )
            # Otherwise the leader never stopped: the quorum returned in time, or the voters were different then.
            if is_new_epoch or not self._is_leader_active:
                self.intervals.append(self._unconfirmed)
                self._leader, self._is_leader_active, self._term_end = change.period.leader, False, math.inf
        if change.period.epoch is not None and (is_new_epoch or self._epoch is None):
            self._epoch = change.period.epoch
        if self._leader is None:
            self._leader = change.period.leader
        self._not_serving.pop(change.server, None)
        self._open, self._refusal, self._has_served = None, None, True

    def _infer_interval(self) -> LeaderlessInterval | None:
        """Return an interval whose cause is in no log, starting when the last server stopped serving."""
        latest = max(self._not_serving.values(), key=lambda change: change.time, default=None)
        if latest is None or (self.intervals and latest.time < self.intervals[-1].end):
            return None
        return self._create_interval(latest, "about")

    def _create_interval(self, start: StateChange, precision: Precision) -> LeaderlessInterval:
        start = self._find_recent_refusal(start) or start
        # A log that begins with the end of a role shows that there was a leader.
        is_startup = not self._has_served and all(
            isinstance(change.event, LATE_EVENTS) for change in self._not_serving.values()
        )
        return LeaderlessInterval(
            start.time,
            start.time,
            precision,
            is_startup=is_startup,
            old_leader=self._leader,
            at=start.event.at,
        )
