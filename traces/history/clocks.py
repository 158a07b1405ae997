"""Estimates the offsets between servers' clocks from the messages that both the sender and the receiver log.

A message is received after it is sent, so each one bounds the offset from one side, as in NTP. The estimate is the
offset that contradicts the fewest messages, preferring zero and then the difference between two time zones.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import TYPE_CHECKING

from zabcheck.traces.event import FirstProposal, Notified, SyncReceived, SyncSent

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

# All time zones differ by multiples of this.
ZONE_STEP_SECONDS = 900
UTC_OFFSETS = range(-12 * 3600, 14 * 3600 + 1, ZONE_STEP_SECONDS)
# A sender may log a message this long after the receiver does. Smaller offsets are not corrected.
TOLERANCE_SECONDS = 2.0
# An offset is accepted only if some message then took less than this to arrive.
MAX_DELAY_SECONDS = 60.0
# Per server and direction; the oldest are dropped.
MAX_MESSAGES = 256

MessageTimes = dict["Hashable", float]


def estimate_offset(lower: Sequence[float], upper: Sequence[float], tolerance: float) -> float | None:
    """Return the offset that fits these bounds best, each of which may be wrong by ``tolerance`` seconds."""

    def rank(offset: float) -> tuple[int, bool, float]:
        contradicted = sum(offset > bound + tolerance for bound in upper)
        contradicted += sum(offset < bound - tolerance for bound in lower)
        return contradicted, offset % ZONE_STEP_SECONDS != 0, abs(offset)

    def is_supported(offset: float) -> bool:
        return any(abs(bound - offset) < MAX_DELAY_SECONDS for bound in (*lower, *upper))

    candidates: set[float] = set(map(round_to_zone, (*lower, *upper)))
    if upper and lower:
        # Skew needs bounds from both sides, since a late message looks the same.
        candidates.add((min(upper) + max(lower)) / 2)
    return min(filter(is_supported, sorted(candidates)), key=rank, default=None)


def propagate_offsets[ClockT](
    root: ClockT, clocks: Sequence[ClockT], estimate: Callable[[ClockT, ClockT], float | None]
) -> dict[ClockT, float]:
    """Return the seconds by which each clock is ahead of ``root``, by breadth-first search over pairwise estimates."""
    offsets, queue = {root: 0.0}, [root]
    for known in queue:
        for clock in clocks:
            if clock not in offsets and (offset := estimate(known, clock)) is not None:
                offsets[clock] = offsets[known] + offset
                queue.append(clock)
    return offsets


class ClockAligner:
    """Collects the times at which each server sent and received identifiable messages."""

    def __init__(self) -> None:
        # A message may be repeated, so only its first send is known to precede its last receipt.
        self._first_sent: defaultdict[int, MessageTimes] = defaultdict(dict)
        self._last_received: defaultdict[int, MessageTimes] = defaultdict(dict)
        self._first_proposals: defaultdict[int, MessageTimes] = defaultdict(dict)

    def add(self, event: Base) -> None:
        """Record the message that an event shows, if any. A server's vote to itself marks the time of sending."""
        match event:
            case Notified(state="looking"):
                key = event.sender, event.round, event.leader, event.zxid, event.epoch
                is_own = event.sender == event.server
                _record(self._first_sent if is_own else self._last_received, event, key, overwrite=not is_own)
            case SyncSent():
                _record(self._first_sent, event, (event.learner, event.mode, event.zxid), overwrite=False)
            case SyncReceived():
                _record(self._last_received, event, (event.server, event.mode, event.zxid), overwrite=True)
            case FirstProposal():
                _record(self._first_proposals, event, event.zxid, overwrite=False)

    def align(self, sids: Iterable[int]) -> list[dict[int, float]]:
        """Partition the servers into groups with known offsets, in seconds ahead of the group's first server."""
        remaining, groups = sorted(sids), []
        while remaining:
            groups.append(propagate_offsets(remaining[0], remaining, self._estimate_offset))
            remaining = [sid for sid in remaining if sid not in groups[-1]]
        return groups

    def _estimate_offset(self, base: int, other: int) -> float | None:
        """Return the seconds by which the clock of ``other`` is ahead of that of ``base``, if the logs show that."""
        upper = _subtract_times(self._last_received[other], self._first_sent[base])
        lower = _subtract_times(self._first_sent[other], self._last_received[base])
        if not (upper or lower):
            # Logs at WARN level have only this: followers receive a proposal at about the same time.
            differences = _subtract_times(self._first_proposals[other], self._first_proposals[base])
            zones = [round_to_zone(d) for d in differences if abs(d - round_to_zone(d)) < MAX_DELAY_SECONDS]
            return max(zones, key=zones.count, default=None)
        offset = estimate_offset(lower, upper, TOLERANCE_SECONDS)
        return None if offset is None else round(offset, 0)


def _record(tables: defaultdict[int, MessageTimes], event: Base, key: Hashable, *, overwrite: bool) -> None:
    times = tables[event.server or 0]
    if event.wall is not None and (overwrite or key not in times):
        times[key] = event.wall
        if len(times) > MAX_MESSAGES:
            del times[next(iter(times))]


def _subtract_times(left: MessageTimes, right: MessageTimes) -> list[float]:
    """Return the time difference for each message that is in both tables."""
    return [time - right[key] for key, time in left.items() if key in right]


def round_to_zone(seconds: float) -> int:
    return round(seconds / ZONE_STEP_SECONDS) * ZONE_STEP_SECONDS
