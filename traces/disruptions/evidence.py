"""A server's history and journal as queries on the reference clock."""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable
from itertools import accumulate
from typing import TYPE_CHECKING

from zabcheck.traces.history.errors import report_errors
from zabcheck.traces.history.journal import ContactKey
from zabcheck.traces.history.server import State

if TYPE_CHECKING:
    from zabcheck.traces.history.journal import ContactKind, Journal
    from zabcheck.traces.history.server import Period, ServerHistory
    from zabcheck.traces.results.incident import ReportedError


class ServerEvidence:
    """One server's states and errors over time. A server without a log is in the state UNKNOWN throughout."""

    def __init__(
        self, history: ServerHistory, journal: Journal, read_last_sign: Callable[[], float | None]
    ) -> None:
        """``read_last_sign`` returns the time of the last line or probe that shows the process, on its clock."""
        self.sid = history.server
        self.history = history
        self._journal = journal
        self._read_last_sign = read_last_sign
        self._offset = history.to_reference_time(0.0) or 0.0
        self.horizon = journal.horizon + self._offset
        self.log_end = history.to_reference_time(history.log_end_time)
        # A state that only a probe shows starts at the end of the log.
        times = (
            (history.log_end_time if period.start is None else period.time) or 0.0
            for period in history.periods[1:]
        )
        self.period_starts = list(accumulate((time + self._offset for time in times), max, initial=-math.inf))

    def get_period(self, time: float) -> Period:
        return self.history.periods[bisect_right(self.period_starts, time) - 1]

    def find_previous_start(self, time: float) -> float:
        """Return the start of the period that lasted until just before ``time``."""
        return self.period_starts[bisect_left(self.period_starts, time) - 1]

    def list_starts(self, start: float, end: float) -> list[float]:
        """Return the times in an interval at which a process started."""
        indexes = range(bisect_left(self.period_starts, start), bisect_right(self.period_starts, end))
        return [self.period_starts[i] for i in indexes if self.history.periods[i].state is State.STARTING]

    def find_process_span(self, time: float) -> tuple[float, float]:
        """Return the first entry and the last sign of life of the process that was the latest at a time."""
        first = self.find_next_entry(max(self.list_starts(-math.inf, time), default=-math.inf))
        later = self.list_starts(math.nextafter(time, math.inf), math.inf)
        last = (
            self.history.periods[bisect_left(self.period_starts, later[0])].previous_time
            if later
            else self._read_last_sign()
        )
        return first, self.history.to_reference_time(last) or -math.inf

    def is_between_processes(self, time: float) -> bool:
        """Return whether a process had ended at a time, and the next one did not listen yet."""
        periods, index = self.history.periods, bisect_right(self.period_starts, time)
        state = periods[index - 1].state
        if state in (State.STARTING, State.STOPPED):
            return True
        if state is State.SERVING or index == len(periods) or periods[index].state is not State.STARTING:
            return False
        # Only a serving process is silent for long.
        return (self.history.to_reference_time(periods[index].previous_time) or -math.inf) < time

    def list_times(self, kind: ContactKind, peer: int | None, start: float, end: float) -> list[float]:
        """Return the times of a contact in an interval."""
        times = self._journal.list_times(ContactKey(kind, peer), start - self._offset, end - self._offset)
        return [time + self._offset for time in times]

    def list_peers(self, kind: ContactKind) -> list[int]:
        return [peer for peer in self._journal.list_peers(kind) if peer is not None]

    def list_errors(self, start: float, end: float) -> list[ReportedError]:
        """Return the errors in an interval, in order of their first occurrence."""
        errors = self._journal.count_errors(start - self._offset, end - self._offset)
        if math.isinf(end):
            # Some errors prove to be fatal only because the log ends with them.
            errors |= {
                key: occurrences
                for key, occurrences in self.history.errors.items()
                if key.activity in ("stop", "write") and key not in errors
            }
        return list(report_errors(self.history, errors))

    def find_next_entry(self, time: float) -> float:
        """Return the time of the first error or contact at or after ``time``, or infinity."""
        return self._journal.find_first_time(time - self._offset) + self._offset
