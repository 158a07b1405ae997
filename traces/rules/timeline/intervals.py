"""Finds the intervals without a leader by replaying the servers' state changes in order of time.

An interval needs positive evidence: the leader stopped, the servers that may still serve are no quorum, or a new
epoch began. A server whose log shows nothing may be serving.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import TYPE_CHECKING

from zabcheck.traces.results.timeline import LeaderlessInterval, ServingPeriod
from zabcheck.traces.rules.timeline.clocks import TOLERANCE_SECONDS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.timeline import Precision

# With clock skew, a follower may appear to serve up to this long before its leader does.
REORDER_SECONDS = 5.0


class ServerState(Enum):
    """A server's state as far as the timeline is concerned."""

    LEADING = auto()
    FOLLOWING = auto()
    NOT_SERVING = auto()
    RESTARTED = auto()  # not serving; the previous process ended at an unknown time
    UNKNOWN = auto()  # after a gap in the log


@dataclass(slots=True)
class StateChange:
    """A server's entry into a state."""

    server: int
    state: ServerState
    time: float
    at: str
    # The time of the server's previous event, which is the last evidence of its previous state.
    previous_time: float
    leader: int | None = None
    # A follower's epoch is often logged later, with its first proposal.
    epoch: int | None = None


class IntervalFinder:
    """Consumes the state changes of all servers in order of time, and collects `intervals`."""

    def __init__(self, members: RecordedEnsemble, serving: Iterable[ServingPeriod]) -> None:
        # By leader and time of activation: its last sign of life in that epoch.
        self._term_ends = {
            (period.server, period.start): period.end for period in serving if period.is_leader
        }
        self._term_end = math.inf
        self.intervals: list[LeaderlessInterval] = []
        self._members = members
        # The change with which each server stopped serving.
        self._not_serving: dict[int, StateChange] = {}
        self._leader: int | None = None
        # True from a leader's activation until its own log shows that it stopped.
        self._is_leader_active = False
        self._epoch: int | None = None
        self._has_served = False
        self._open: LeaderlessInterval | None = None
        # An interval that a follower ended, with the time. The leader's activation may still complete the interval.
        self._unconfirmed: LeaderlessInterval | None = None

    def apply(self, change: StateChange) -> None:
        """Process the next state change."""
        if change.state is ServerState.LEADING:
            self._on_leading(change)
        elif change.state is ServerState.FOLLOWING:
            self._on_following(change)
        elif change.state is ServerState.UNKNOWN:
            self._on_gap(change)
        else:
            self._on_stopped(change)

    def end_open_interval(self, end: float) -> None:
        """Record the last interval of logs that end in an outage."""
        if interval := self._open or self._infer_interval():
            self.intervals.append(replace(interval, end=end, precision="at least", is_ongoing=True))

    def _on_stopped(self, change: StateChange) -> None:
        """Open an interval if the server was the leader, or if the remaining servers are no quorum."""
        was_serving = change.server not in self._not_serving
        self._not_serving.setdefault(change.server, change)
        is_leader = change.server == self._leader and self._is_leader_active
        if is_leader:
            self._is_leader_active = False
        remaining = frozenset(self._members.voters).difference(self._not_serving)
        if self._open is None and (is_leader or not self._members.is_quorum(remaining)):
            is_late = change.state is ServerState.RESTARTED and was_serving and self._has_served
            witness = self._find_crash_witness() if is_late else change
            self._open = self._create_interval(witness or change, "exact" if witness else "at least")

    def _find_crash_witness(self) -> StateChange | None:
        """Return the first follower to leave after the leader's last event. A running leader would have logged that."""
        witnesses = (
            change
            for change in self._not_serving.values()
            if change.state is ServerState.NOT_SERVING and change.time > self._term_end + TOLERANCE_SECONDS
        )
        return min(witnesses, key=lambda change: change.time, default=None)

    def _on_gap(self, change: StateChange) -> None:
        """Forget the server's state. A leader may have come and gone during the gap."""
        self._not_serving.pop(change.server, None)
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
                replace(interval, end=change.time, new_leader=change.server, epoch=change.epoch)
            )
        self._not_serving.pop(change.server, None)
        self._leader, self._epoch, self._is_leader_active = change.server, change.epoch, True
        self._term_end = self._term_ends.get((change.server, change.time), math.inf)
        self._open, self._unconfirmed, self._has_served = None, None, True

    def _on_following(self, change: StateChange) -> None:
        """End the current interval, since a follower serves only under an established leader."""
        is_new_epoch = change.epoch is not None and self._epoch is not None and change.epoch > self._epoch
        if interval := self._open or (self._infer_interval() if is_new_epoch else None):
            self._unconfirmed = replace(
                interval, end=change.time, new_leader=change.leader, epoch=change.epoch
            )
            # Otherwise the leader never stopped: the quorum returned in time, or the voters were different then.
            if is_new_epoch or not self._is_leader_active:
                self.intervals.append(self._unconfirmed)
                self._leader, self._is_leader_active, self._term_end = change.leader, False, math.inf
        if change.epoch is not None and (is_new_epoch or self._epoch is None):
            self._epoch = change.epoch
        if self._leader is None:
            self._leader = change.leader
        self._not_serving.pop(change.server, None)
        self._open, self._has_served = None, True

    def _infer_interval(self) -> LeaderlessInterval | None:
        """Return an interval whose cause is in no log, starting when the last server stopped serving."""
        latest = max(self._not_serving.values(), key=lambda change: change.time, default=None)
        if latest is None or (self.intervals and latest.time < self.intervals[-1].end):
            return None
        return self._create_interval(latest, "about")

    def _create_interval(self, start: StateChange, precision: Precision) -> LeaderlessInterval:
        # A log that begins with the end of a role shows that there was a leader.
        is_startup = not self._has_served and all(
            change.state is ServerState.RESTARTED for change in self._not_serving.values()
        )
        return LeaderlessInterval(
            start.time, start.time, precision, is_startup=is_startup, old_leader=self._leader, at=start.at
        )


def list_serving_periods(changes: Sequence[StateChange], end: float) -> Iterator[ServingPeriod]:
    """Yield the periods in which one server served. ``end`` is the time of its last event."""
    for change, following in zip(changes, [*changes[1:], None], strict=False):
        if change.state in (ServerState.LEADING, ServerState.FOLLOWING):
            if following is None:
                until = end
            else:
                is_logged = following.state not in (ServerState.RESTARTED, ServerState.UNKNOWN)
                until = following.time if is_logged else following.previous_time
            yield ServingPeriod(change.server, change.state is ServerState.LEADING, change.time, until)
