"""Records when a server logged each error and each contact with a peer, in bounded memory."""

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.event import (
    CallbackRequested,
    LearnerCame,
    LearnerLost,
    Looking,
    Notified,
    SyncReceived,
    SyncSent,
    VoteTimeout,
    Warned,
)
from zabcheck.traces.history.errors import ErrorKey, ErrorOccurrences, identify_error

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.server import ServerHistory

# Repetitions within this time form one run, so that a server in a tight loop needs no more memory.
RUN_GAP_SECONDS = 1.0
# Per key. On overflow, the older half is dropped.
MAX_RUNS = 2000
# Per server. On overflow, the key that was logged least recently is dropped.
MAX_KEYS = 300


class ContactKind(Enum):
    """The kinds of communication with peers that a log shows."""

    LOOKING = auto()  # has no peer
    BROADCAST = auto()  # at a notification timeout, it sent its vote to all voters again; has no peer
    HEARD = auto()  # a notification arrived
    CALLBACK_REQUESTED = auto()
    LEARNER_CAME = auto()
    LEARNER_LOST = auto()
    SNAPSHOT_SENT = auto()
    SNAPSHOT_RECEIVED = auto()


class ContactKey(NamedTuple):
    """The identity of a recurring contact."""

    kind: ContactKind
    peer: int | None = None


@dataclass(slots=True)
class _Run:
    first: Base
    last: Base
    start: float
    end: float
    times: int = 1


class Journal:
    """The errors and contacts of one server. Times are on its clock, and 0 in a log without timestamps."""

    def __init__(self) -> None:
        self.horizon = -math.inf  # contacts before this time may have been dropped
        self._runs: dict[ErrorKey | ContactKey, list[_Run]] = {}

    def add(self, history: ServerHistory, event: Base) -> None:
        """Record an event, given the server's history before it."""
        key = _identify_contact(history, event) or identify_error(history, event)
        if key is None:
            return
        runs = self._runs[key] = self._runs.pop(key, [])
        if not (isinstance(event, Warned) and event.occurrences):
            self._extend(key, event, event, event.wall or 0.0, 1)
            return
        first, end = 0, runs[-1].end if runs else -math.inf
        for index, (time, _) in enumerate([*event.occurrences, (math.inf, 0)]):
            if time - end > RUN_GAP_SECONDS and index:
                self._extend(
                    key,
                    event.select_occurrence(first),
                    event.select_occurrence(index - 1),
                    end,
                    index - first,
                )
                first = index
            end = time if time > end else end  # noqa: FURB136 - `max` is slower

    def _extend(self, key: ErrorKey | ContactKey, first: Base, last: Base, end: float, times: int) -> None:
        """Record occurrences that have no gap between them. ``end`` is the latest of their times."""
        runs = self._runs[key]
        previous_end = runs[-1].end if runs else -math.inf  # the clock may have been set back
        start, end = max(first.wall or 0.0, previous_end), max(end, previous_end)
        if start - previous_end <= RUN_GAP_SECONDS:
            run = runs[-1]
            run.last, run.end, run.times = last, end, run.times + times
            return
        runs.append(_Run(first, last, start, end, times))
        if len(runs) > MAX_RUNS:
            del runs[: MAX_RUNS // 2]
            self._forget_before(runs[0].start, key)
        if len(self._runs) > MAX_KEYS:
            oldest = next(iter(self._runs))
            self._forget_before(self._runs.pop(oldest)[-1].end, oldest)

    def _forget_before(self, time: float, key: ErrorKey | ContactKey) -> None:
        if isinstance(key, ContactKey):
            self.horizon = max(self.horizon, time)

    def _find_runs(self, key: ErrorKey | ContactKey, start: float, end: float) -> list[_Run]:
        runs = self._runs.get(key, [])
        first = bisect_left(runs, start, key=lambda run: run.end)
        return runs[first : bisect_right(runs, end, key=lambda run: run.start)]

    def list_times(self, key: ContactKey, start: float, end: float) -> list[float]:
        """Return the times of a contact in an interval. Of each run, only the first and the last are known."""
        runs = self._find_runs(key, start, end)
        return sorted({min(max(time, start), end) for run in runs for time in (run.start, run.end)})

    def list_peers(self, kind: ContactKind) -> list[int | None]:
        """Return the peers of all contacts of one kind."""
        return [key.peer for key in self._runs if isinstance(key, ContactKey) and key.kind is kind]

    def count_errors(self, start: float, end: float) -> dict[ErrorKey, ErrorOccurrences]:
        """Return the errors whose runs overlap an interval, in order of their first occurrence."""
        found = [
            (key, runs)
            for key in self._runs
            if isinstance(key, ErrorKey) and (runs := self._find_runs(key, start, end))
        ]
        return {
            key: ErrorOccurrences(runs[0].first, runs[-1].last, sum(run.times for run in runs))
            for key, runs in sorted(found, key=lambda item: item[1][0].first.seq)
        }

    def find_first_time(self, start: float) -> float:
        """Return the time of the first entry at or after ``start``, or infinity."""
        return min(
            (
                max(runs[index].start, start)
                for runs in self._runs.values()
                if (index := bisect_left(runs, start, key=lambda run: run.end)) < len(runs)
            ),
            default=math.inf,
        )


def _identify_contact(history: ServerHistory, event: Base) -> ContactKey | None:
    match event:
        case Notified():
            return ContactKey(ContactKind.HEARD, event.sender)
        case Looking():
            return ContactKey(ContactKind.LOOKING)
        case VoteTimeout():
            return ContactKey(ContactKind.BROADCAST)
        case CallbackRequested():
            return ContactKey(ContactKind.CALLBACK_REQUESTED, event.peer)
        case LearnerCame():
            return ContactKey(ContactKind.LEARNER_CAME, event.learner)
        case LearnerLost() if history.is_current_connection(event):
            return ContactKey(ContactKind.LEARNER_LOST, event.learner)
        case SyncSent(mode="snap"):
            return ContactKey(ContactKind.SNAPSHOT_SENT, event.learner)
        case SyncReceived(mode="snap"):
            return ContactKey(ContactKind.SNAPSHOT_RECEIVED)
    return None
