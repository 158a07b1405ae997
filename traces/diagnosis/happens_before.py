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


MOST = 200_000
"""Causes and effects that are remembered, of the beginning of a recording."""
ROUGH = 0.1
"""Seconds by which clocks that agree may seem apart, since threads write late."""
RACE = 1.0
"""Seconds that an effect may be written before its cause; more of it is another one's effect."""
ZONE = 900
"""Seconds that time zones differ by, or a multiple."""


UTC_CLOCKS = ("client", "wire")
"""Clocks that do not depend on a zone."""


class Moment(NamedTuple):
    """An event, and the time that its own clock showed."""

    track: str
    seq: int
    time: float

    @property
    def clock(self) -> str:
        """The clock that was read."""
        return clock_of(self.track)


def clock_of(track: str) -> str:
    """The clock of a track: that of the server ``s1``, of all clients, or of a capture."""
    return track.partition("/")[0]


class Causes:
    """Causes in a recording, and their effects on other tracks."""

    def __init__(self, events: Iterable[e.Base]) -> None:
        self._causes: dict[tuple[Any, ...], Moment] = {}
        self._times: Counter[tuple[Any, ...]] = Counter()
        """the number of times that there was such a cause; of several, nobody knows which it was"""
        self._effects: dict[tuple[Any, ...], Moment] = {}
        self._reasons: dict[tuple[Any, ...], Moment] = {}
        """the reason why a server votes as it does: it began an election, or heard of such a vote"""
        self._opened: dict[int, Moment] = {}
        self._zones: Counter[int] = Counter()
        for event in events:
            if event.wall is not None and len(self._causes) + len(self._effects) < MOST:
                self._take(event, Moment(event.track, event.seq, event.wall))
        pairs = [
            (self._causes[key], effect)
            for (*parts, clock), effect in self._effects.items()
            if self._times[key := tuple(parts)] == 1 and self._causes[key].clock != clock
        ]
        self.skews = _skews(pairs)
        """seconds to add to what each clock shows"""
        self.zone = self._zone()
        """seconds that the logs' times are ahead of UTC, if that is known"""
        for clock in UTC_CLOCKS:
            self.skews.setdefault(clock, self.zone or 0)
        self.before = {
            (effect.track, effect.seq): (cause.track, cause.seq)
            for cause, effect in pairs
            if 0 <= self.right(cause) - self.right(effect) < RACE
        }
        """the cause of each effect that clocks do not put behind it"""

    @property
    def wrong(self) -> dict[int, float]:
        """The skews of the servers whose clocks are noticeably wrong."""
        servers = {
            name[1:]: skew for name, skew in self.skews.items() if name[0] == "s" and abs(skew) >= ROUGH
        }
        return {int(sid): skew for sid, skew in servers.items() if sid.isdigit()}

    def right(self, moment: Moment) -> float:
        """The time of a moment by a common clock."""
        return moment.time + self.skews.get(moment.clock, 0)

    def _zone(self) -> int | None:
        """The zone by the records of transactions, whose times are in UTC, or else by a capture or by clients."""
        if self._zones:
            return self._zones.most_common(1)[0][0]
        known = [self.skews[clock] for clock in UTC_CLOCKS if clock in self.skews and len(self.skews) > 1]
        return round(known[0] / ZONE) * ZONE if known else None

    def _take(self, event: e.Base, moment: Moment) -> None:
        if isinstance(event, e.ElectionBegan):
            self._reasons[event.server, event.server] = moment
        elif isinstance(event, e.Notified):
            vote = (event.leader, event.zxid, event.epoch, event.round)
            if event.sender != event.server:
                self._reasons.setdefault((event.server, *vote), moment)
                self._effect(moment, "vote", event.sender, event.state, *vote)
                self._effect(moment, "ballot", event.sender, event.server, event.state, *vote)
            else:
                own = (event.server,) if event.leader == event.server else vote
                if reason := self._reasons.get((event.server, *own)):
                    self._cause(reason, "vote", event.sender, event.state, *vote)
        elif isinstance(event, (e.NotificationSent, e.Ballot)):
            ballot = (event.state, event.leader, event.zxid, event.epoch, event.round)
            self._cause(moment, "ballot", event.server, event.to, *ballot)
            if isinstance(event, e.Ballot):
                self._effect(moment, "vote", event.server, *ballot)
        elif isinstance(event, e.Operation):
            if event.zxid and event.start is not None:
                self._cause(moment._replace(time=event.start), "asked", event.zxid)
                self._effect(moment, "proposed", event.zxid)
        elif isinstance(event, e.Sent):
            if event.type == "PROPOSAL":
                self._effect(moment, "asked", event.zxid)
                if ("proposed", event.zxid) not in self._causes:
                    self._cause(moment, "proposed", event.zxid)
        elif isinstance(event, e.LogFileOpened):
            self._opened.setdefault(event.zxid, moment)
        elif isinstance(event, e.Record):
            if opened := self._opened.pop(event.zxid, None):
                self._zones[round((opened.time - moment.time) / ZONE) * ZONE] += 1
        elif isinstance(event, e.SyncSent):
            self._cause(moment, "sync", event.learner, event.mode, event.zxid)
        elif isinstance(event, e.SyncReceived):
            self._effect(moment, "sync", event.server, event.mode, event.zxid)

    def _cause(self, moment: Moment, *key: Any) -> None:
        if self._causes.setdefault(key, moment) is moment or self._causes[key] != moment:
            self._times[key] += 1

    def _effect(self, moment: Moment, *key: Any) -> None:
        """Only the first of a server counts: the others are repetitions."""
        self._effects.setdefault((*key, moment.clock), moment)


def _skews(pairs: Iterable[tuple[Moment, Moment]]) -> dict[str, float]:
    """Seconds to add to each clock. The clock that most others agree with is right."""
    ahead: dict[tuple[str, str], float] = {}
    """seconds by which the first clock is ahead of the second at least"""
    for cause, effect in pairs:
        clocks, by = (cause.clock, effect.clock), cause.time - effect.time
        ahead[clocks] = max(ahead.get(clocks, by), by)
    near: dict[str, dict[str, float]] = {}
    for (one, other), least in ahead.items():
        most = -ahead.get((other, one), math.inf)
        if least <= most + ROUGH:
            agree = least <= ROUGH and most >= -ROUGH
            near.setdefault(one, {})[other] = 0 if agree else (least + most) / 2
    found = [_from(root, near) for root in sorted(near)]
    return min(found, key=lambda skews: (-len(skews), sum(map(bool, skews.values()))), default={})


def _from(root: str, near: dict[str, dict[str, float]]) -> dict[str, float]:
    """The skews of all clocks that can be compared with this one, directly or by others."""
    skews, waiting = {root: 0.0}, deque([root])
    while waiting:
        one = waiting.popleft()
        for other, skew in near[one].items():
            if other not in skews:
                skews[other] = skews[one] + skew
                waiting.append(other)
    return skews
