"""Causes between servers, and the skew of their clocks that follows from them.

A vote is received after it was cast, a packet after it was seen on its way, a synchronization after the leader's
decision, UPTODATE after a quorum acknowledged the epoch. Causes in both directions bound how far two clocks are apart,
as in NTP. What a clock says is believed unless that is impossible.
"""

from __future__ import annotations

import math
from collections import Counter, deque
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.traces import event as e

if TYPE_CHECKING:
    from collections.abc import Iterable


MAX_TRACKED_EVENTS = 200_000
"""Causes and effects that are remembered, of the beginning of a recording."""
SKEW_TOLERANCE_SECONDS = 0.1
"""Seconds by which clocks that agree may seem apart, since threads write late."""
MAX_INVERSION_SECONDS = 1.0
"""Seconds that an effect may be written before its cause; more of it is another one's effect."""
UTC_OFFSET_STEP_SECONDS = 900
"""Seconds that time zones differ by, or a multiple."""


UTC_CLOCKS = ("client", "wire")
"""Clocks that do not depend on a zone."""


class TimedEvent(NamedTuple):
    """An event, and the time that its own clock showed."""

    track: str
    seq: int
    time: float

    @property
    def clock(self) -> str:
        """The clock that was read."""
        return get_clock_name(self.track)


def get_clock_name(track: str) -> str:
    """The clock of a track: that of the server ``s1``, of all clients, or of a capture."""
    return track.partition("/")[0]


class HappensBefore:
    """Causes in a recording, and their effects on other tracks."""

    def __init__(self, events: Iterable[e.Base]) -> None:
        self._causes: dict[tuple[Any, ...], TimedEvent] = {}
        self._cause_counts: Counter[tuple[Any, ...]] = Counter()
        """the number of times that there was such a cause; of several, nobody knows which it was"""
        self._effects: dict[tuple[Any, ...], TimedEvent] = {}
        self._vote_triggers: dict[tuple[Any, ...], TimedEvent] = {}
        """the reason why a server votes as it does: it began an election, or heard of such a vote"""
        self._log_file_openings: dict[int, TimedEvent] = {}
        self._utc_offset_counts: Counter[int] = Counter()
        for event in events:
            if event.wall is not None and len(self._causes) + len(self._effects) < MAX_TRACKED_EVENTS:
                self._index_event(event, TimedEvent(event.track, event.seq, event.wall))
        pairs = [
            (self._causes[key], effect)
            for (*parts, clock), effect in self._effects.items()
            if self._cause_counts[key := tuple(parts)] == 1 and self._causes[key].clock != clock
        ]
        self.skews = _estimate_skews(pairs)
        """seconds to add to what each clock shows"""
        self.utc_offset = self._estimate_utc_offset()
        """seconds that the logs' times are ahead of UTC, if that is known"""
        for clock in UTC_CLOCKS:
            self.skews.setdefault(clock, self.utc_offset or 0)
        self.ordering_constraints = {
            (effect.track, effect.seq): (cause.track, cause.seq)
            for cause, effect in pairs
            if 0 <= self.correct_time(cause) - self.correct_time(effect) < MAX_INVERSION_SECONDS
        }
        """the cause of each effect that clocks do not put behind it"""

    @property
    def significant_skews(self) -> dict[int, float]:
        """The skews of the servers whose clocks are noticeably wrong."""
        servers = {
            name[1:]: skew
            for name, skew in self.skews.items()
            if name[0] == "s" and abs(skew) >= SKEW_TOLERANCE_SECONDS
        }
        return {int(sid): skew for sid, skew in servers.items() if sid.isdigit()}

    def correct_time(self, moment: TimedEvent) -> float:
        """The time of a moment by a common clock."""
        return moment.time + self.skews.get(moment.clock, 0)

    def _estimate_utc_offset(self) -> int | None:
        """The zone by the records of transactions, whose times are in UTC, or else by a capture or by clients."""
        if self._utc_offset_counts:
            return self._utc_offset_counts.most_common(1)[0][0]
        known = [self.skews[clock] for clock in UTC_CLOCKS if clock in self.skews and len(self.skews) > 1]
        return round(known[0] / UTC_OFFSET_STEP_SECONDS) * UTC_OFFSET_STEP_SECONDS if known else None

    def _index_event(self, event: e.Base, moment: TimedEvent) -> None:
        if isinstance(event, e.ElectionBegan):
            self._vote_triggers[event.server, event.server] = moment
        elif isinstance(event, e.Notified):
            vote = (event.leader, event.zxid, event.epoch, event.round)
            if event.sender != event.server:
                self._vote_triggers.setdefault((event.server, *vote), moment)
                self._add_effect(moment, "vote", event.sender, event.state, *vote)
                self._add_effect(moment, "ballot", event.sender, event.server, event.state, *vote)
            else:
                own = (event.server,) if event.leader == event.server else vote
                if reason := self._vote_triggers.get((event.server, *own)):
                    self._add_cause(reason, "vote", event.sender, event.state, *vote)
        elif isinstance(event, (e.NotificationSent, e.Ballot)):
            ballot = (event.state, event.leader, event.zxid, event.epoch, event.round)
            self._add_cause(moment, "ballot", event.server, event.to, *ballot)
            if isinstance(event, e.Ballot):
                self._add_effect(moment, "vote", event.server, *ballot)
        elif isinstance(event, e.Operation):
            if event.zxid and event.start is not None:
                self._add_cause(moment._replace(time=event.start), "asked", event.zxid)
                self._add_effect(moment, "proposed", event.zxid)
        elif isinstance(event, e.Sent):
            if event.type == "PROPOSAL":
                self._add_effect(moment, "asked", event.zxid)
                if ("proposed", event.zxid) not in self._causes:
                    self._add_cause(moment, "proposed", event.zxid)
        elif isinstance(event, e.LogFileOpened):
            self._log_file_openings.setdefault(event.zxid, moment)
        elif isinstance(event, e.Record):
            if opened := self._log_file_openings.pop(event.zxid, None):
                self._utc_offset_counts[
                    round((opened.time - moment.time) / UTC_OFFSET_STEP_SECONDS) * UTC_OFFSET_STEP_SECONDS
                ] += 1
        elif isinstance(event, e.SyncSent):
            self._add_cause(moment, "sync", event.learner, event.mode, event.zxid)
        elif isinstance(event, e.SyncReceived):
            self._add_effect(moment, "sync", event.server, event.mode, event.zxid)

    def _add_cause(self, moment: TimedEvent, *key: Any) -> None:
        if self._causes.setdefault(key, moment) is moment or self._causes[key] != moment:
            self._cause_counts[key] += 1

    def _add_effect(self, moment: TimedEvent, *key: Any) -> None:
        """Only the first of a server counts: the others are repetitions."""
        self._effects.setdefault((*key, moment.clock), moment)


def _estimate_skews(pairs: Iterable[tuple[TimedEvent, TimedEvent]]) -> dict[str, float]:
    """Seconds to add to each clock. The clock that most others agree with is right."""
    ahead: dict[tuple[str, str], float] = {}
    """seconds by which the first clock is ahead of the second at least"""
    for cause, effect in pairs:
        clocks, by = (cause.clock, effect.clock), cause.time - effect.time
        ahead[clocks] = max(ahead.get(clocks, by), by)
    near: dict[str, dict[str, float]] = {}
    for (one, other), least in ahead.items():
        most = -ahead.get((other, one), math.inf)
        if least <= most + SKEW_TOLERANCE_SECONDS:
            agree = least <= SKEW_TOLERANCE_SECONDS and most >= -SKEW_TOLERANCE_SECONDS
            near.setdefault(one, {})[other] = 0 if agree else (least + most) / 2
    found = [_propagate_skews(root, near) for root in sorted(near)]
    return min(found, key=lambda skews: (-len(skews), sum(map(bool, skews.values()))), default={})


def _propagate_skews(root: str, near: dict[str, dict[str, float]]) -> dict[str, float]:
    """The skews of all clocks that can be compared with this one, directly or by others."""
    skews, waiting = {root: 0.0}, deque([root])
    while waiting:
        one = waiting.popleft()
        for other, skew in near[one].items():
            if other not in skews:
                skews[other] = skews[one] + skew
                waiting.append(other)
    return skews
