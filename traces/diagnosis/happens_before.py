"""Happens-before edges between tracks (Lamport), and the clock skew that they imply.

Edges come from matching a cause with its effect: a vote is cast before it is received, a notification is captured
before it is received, a leader chooses DIFF, TRUNC or SNAP before the learner receives it, and a write is proposed
between the client's request and the response, and before it is logged. An edge is sound only if its cause is
unambiguous, so causes that occur more than once are discarded. The relation is therefore incomplete.

Each edge also bounds the offset between two clocks, from which `history.clocks` estimates the skew.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from functools import cache
from typing import Any, NamedTuple

from zabcheck.traces.event import (
    Ballot,
    Base,
    ElectionBegan,
    LogFileOpened,
    Logged,
    NotificationSent,
    Notified,
    Operation,
    Proposed,
    Record,
    Sent,
    SyncReceived,
    SyncSent,
)
from zabcheck.traces.history.clocks import UTC_OFFSETS, estimate_offset, propagate_offsets, round_to_zone
from zabcheck.traces.readers.disks.record_runs import RunGroup

# Causes and effects beyond this number are ignored, so only the start of a long recording is used.
MAX_TRACKED_EVENTS = 200_000
# Synchronized clocks can appear this far apart, because threads write their log lines late.
SKEW_TOLERANCE_SECONDS = 0.1
# An effect may be logged this long before its cause. A larger inversion indicates a wrong match.
MAX_INVERSION_SECONDS = 1.0

# Server logs are in local time; these clocks are not.
UTC_CLOCKS = ("client", "wire")


class TimedEvent(NamedTuple):
    """An event's identity and its uncorrected timestamp."""

    track: str
    seq: int
    time: float

    @property
    def clock(self) -> str:
        """The name of the clock that produced the timestamp."""
        return get_clock_name(self.track)


def get_clock_name(track: str) -> str:
    """Return the name of a track's clock: one per server (``s1``), one per capture, and one for all clients."""
    return track.partition("/")[0]


class HappensBefore:
    """The cause-effect pairs between the tracks of a recording, and the clock corrections derived from them."""

    def __init__(self, events: Iterable[Base]) -> None:
        self._causes: dict[tuple[Any, ...], TimedEvent] = {}
        # A cause that occurs more than once is ambiguous and yields no edge.
        self._cause_counts: Counter[tuple[Any, ...]] = Counter()
        self._effects: dict[tuple[Any, ...], TimedEvent] = {}
        # The event that triggered each vote: the start of the election, or the first receipt of that vote.
        self._vote_triggers: dict[tuple[Any, ...], TimedEvent] = {}
        self._log_file_openings: dict[int, TimedEvent] = {}
        self._utc_offset_counts: Counter[int] = Counter()
        for event in self._select_records(events):
            if event.wall is not None and len(self._causes) + len(self._effects) < MAX_TRACKED_EVENTS:
                self._index_event(event, TimedEvent(event.track, event.seq, event.wall))
        pairs = [
            (self._causes[key], effect)
            for (*parts, clock), effect in self._effects.items()
            if self._cause_counts[key := tuple(parts)] == 1 and self._causes[key].clock != clock
        ]
        # Seconds to add to each clock's timestamps.
        self.skews = _estimate_skews(pairs)
        # Seconds by which log timestamps are ahead of UTC, if known.
        self.utc_offset = self._estimate_utc_offset()
        for clock in UTC_CLOCKS:
            self.skews.setdefault(clock, self.utc_offset or 0)
        # Effect -> cause, as (track, seq), for the pairs that corrected timestamps alone would misorder.
        self.ordering_constraints = {
            (effect.track, effect.seq): (cause.track, cause.seq)
            for cause, effect in pairs
            if 0 <= self.correct_time(cause) - self.correct_time(effect) < MAX_INVERSION_SECONDS
        }

    @property
    def significant_skews(self) -> dict[int, float]:
        """The skew in seconds, by server id, of each clock that is off by at least the tolerance."""
        servers = {
            name[1:]: skew
            for name, skew in self.skews.items()
            if name[0] == "s" and abs(skew) >= SKEW_TOLERANCE_SECONDS
        }
        return {int(sid): skew for sid, skew in servers.items() if sid.isdigit()}

    def correct_time(self, timed: TimedEvent) -> float:
        """Return the event's timestamp corrected for clock skew."""
        return timed.time + self.skews.get(timed.clock, 0)

    def _select_records(self, events: Iterable[Base]) -> Iterator[Base]:
        """Replace each `RunGroup` by the records in it that `_index_event` uses."""
        for event in events:
            if isinstance(event, RunGroup):
                run = event.runs[0]
                zxids = sorted(zxid for zxid in self._log_file_openings if run.zxid <= zxid <= run.last_zxid)
                yield from map(run.create_record, zxids)
            else:
                yield event

    def _estimate_utc_offset(self) -> int | None:
        """Estimate the logs' UTC offset from transaction records, which are in UTC, else from captures or clients.

        A server can log a record long after its creation, so a difference that no time zone has is ignored.
        """
        skews = [self.skews[clock] for clock in UTC_CLOCKS if clock in self.skews and len(self.skews) > 1]
        offsets = [
            *(offset for offset, _ in self._utc_offset_counts.most_common()),
            *map(round_to_zone, skews),
        ]
        return next((offset for offset in offsets if offset in UTC_OFFSETS), None)

    def _index_event(self, event: Base, timed: TimedEvent) -> None:
        """Register the event as a cause, an effect or both, keyed by its message."""
        if isinstance(event, ElectionBegan):
            self._vote_triggers[event.server, event.server] = timed
        elif isinstance(event, Notified):
            vote = (event.leader, event.zxid, event.epoch, event.round)
            if event.sender != event.server:
                self._vote_triggers.setdefault((event.server, *vote), timed)
                self._add_effect(timed, "vote", event.sender, event.state, *vote)
                self._add_effect(timed, "ballot", event.sender, event.server, event.state, *vote)
            else:
                vote_key = (event.server,) if event.leader == event.server else vote
                if trigger := self._vote_triggers.get((event.server, *vote_key)):
                    self._add_cause(trigger, "vote", event.sender, event.state, *vote)
        elif isinstance(event, (NotificationSent, Ballot)):
            ballot = (event.state, event.leader, event.zxid, event.epoch, event.round)
            self._add_cause(timed, "ballot", event.server, event.to, *ballot)
            if isinstance(event, Ballot):
                self._add_effect(timed, "vote", event.server, *ballot)
        elif isinstance(event, Operation):
            if event.zxid and event.start is not None:
                self._add_cause(timed._replace(time=event.start), "asked", event.zxid)
                self._add_effect(timed, "proposed", event.zxid)
        elif isinstance(event, Sent):
            if event.type == "PROPOSAL":
                self._add_effect(timed, "asked", event.zxid)
                if ("proposed", event.zxid) not in self._causes:
                    self._add_cause(timed, "proposed", event.zxid)
        elif isinstance(event, Proposed):
            self._add_cause(timed, "proposal", event.zxid, event.body)
        elif isinstance(event, Logged):
            self._add_effect(timed, "proposal", event.zxid, event.body)
        elif isinstance(event, LogFileOpened):
            self._log_file_openings.setdefault(event.zxid, timed)
        elif isinstance(event, Record):
            if opened := self._log_file_openings.pop(event.zxid, None):
                self._utc_offset_counts[round_to_zone(opened.time - timed.time)] += 1
        elif isinstance(event, SyncSent):
            self._add_cause(timed, "sync", event.learner, event.mode, event.zxid)
        elif isinstance(event, SyncReceived):
            self._add_effect(timed, "sync", event.server, event.mode, event.zxid)

    def _add_cause(self, timed: TimedEvent, *key: Any) -> None:
        """Register a cause and count the distinct events that share its key."""
        if self._causes.setdefault(key, timed) is timed or self._causes[key] != timed:
            self._cause_counts[key] += 1

    def _add_effect(self, timed: TimedEvent, *key: Any) -> None:
        """Register an effect. Only the first per clock counts; later ones are retransmissions."""
        self._effects.setdefault((*key, timed.clock), timed)


def _estimate_skews(pairs: Iterable[tuple[TimedEvent, TimedEvent]]) -> dict[str, float]:
    """Return the seconds to add to each clock, given (cause, effect) pairs.

    The reference is the clock that is comparable with the most others and needs the fewest of them corrected.
    """
    # By the clocks of the cause and the effect.
    delays: dict[tuple[str, str], list[float]] = defaultdict(list)
    for cause, effect in pairs:
        delays[cause.clock, effect.clock].append(effect.time - cause.time)

    @cache
    def estimate_skew(base: str, other: str) -> float | None:
        lower, upper = [-delay for delay in delays.get((base, other), ())], delays.get((other, base), ())
        return estimate_offset(lower, upper, SKEW_TOLERANCE_SECONDS)

    clocks = sorted({clock for pair in delays for clock in pair})
    candidates = [propagate_offsets(root, clocks, estimate_skew) for root in clocks]
    return min(candidates, key=lambda skews: (-len(skews), sum(map(bool, skews.values()))), default={})
