"""Counts one server's warnings in bounded memory."""

import re
from collections import defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass

from zabcheck.traces.event import Alarm, SymptomName, Warned
from zabcheck.traces.results.timeline import SymptomSummary, WarningBurst
from zabcheck.traces.symptoms import SYMPTOMS

SEVERITY_RANK = {symptom: rank for rank, symptom in enumerate(SYMPTOMS)}
# A burst ends at a longer pause between two lines, or after `MAX_BURST_SECONDS`.
BURST_GAP_SECONDS = 5.0
MAX_BURST_SECONDS = 30.0
# Per server and symptom, so that frequent warnings do not displace rare ones. The oldest are dropped.
MAX_BURSTS = 500
# Per server. Further causes are counted together.
MAX_DISTINCT_ERRORS = 50
# Errors that differ only in ids, ports or sizes have the same cause. A pseudonym's number identifies its cause.
VARIABLE_PART_PATTERN = re.compile(r"0x[0-9a-f]+|(?<!message-)(?<!\d)\d+")


@dataclass(slots=True)
class _Tally:
    """A run of occurrences of one symptom."""

    first: Warned
    last_time: float | None = None
    count: int = 0
    max_milliseconds: int | None = None
    largest_burst: int = 0

    def add(self, event: Warned) -> None:
        self.last_time, self.count = event.wall, self.count + event.count
        if event.milliseconds is not None:
            self.max_milliseconds = max(self.max_milliseconds or 0, event.milliseconds)


class WarningHistory:
    """The totals and the latest bursts of one server's warnings."""

    def __init__(self, server: int) -> None:
        self.server = server
        self.is_truncated = False
        self._last_warning: Warned | None = None
        # By symptom and, for errors, cause. The cause is ``None`` beyond `MAX_DISTINCT_ERRORS`.
        self._totals: dict[tuple[SymptomName, str | None], _Tally] = {}
        self._bursts: defaultdict[SymptomName, deque[_Tally]] = defaultdict(lambda: deque(maxlen=MAX_BURSTS))

    def add(self, event: Warned | Alarm) -> None:
        """Count a warning, or an OutOfMemoryError that was not already the exception of the preceding line."""
        if isinstance(event, Alarm):
            last = self._last_warning
            if event.what != "out of memory" or (
                last and (last.symptom, last.wall) == (event.what, event.wall)
            ):
                return
            event = Warned(
                event.what, event.text, track=event.track, seq=event.seq, wall=event.wall, at=event.at
            )
        self._last_warning = event
        cause: str | None = (
            VARIABLE_PART_PATTERN.sub("", event.text or "") if event.symptom == "error" else ""
        )
        if cause and (event.symptom, cause) not in self._totals and len(self._totals) >= MAX_DISTINCT_ERRORS:
            cause = None
        total = self._totals.get((event.symptom, cause))
        if total is None:
            total = self._totals[event.symptom, cause] = _Tally(event.select_occurrence(0))
        total.add(event)
        if event.wall is None:
            total.largest_burst = total.count
            return
        bursts = self._bursts[event.symptom]
        burst, largest = bursts[-1] if bursts else None, 0
        for index, (time, _) in enumerate(event.occurrences or [(event.wall, 0)]):
            if not (
                burst
                and -BURST_GAP_SECONDS <= time - (burst.last_time or 0) <= BURST_GAP_SECONDS
                and time - (burst.first.wall or 0) <= MAX_BURST_SECONDS
            ):
                largest = max(largest, burst.count) if burst and index else largest
                self.is_truncated |= len(bursts) == MAX_BURSTS
                bursts.append(burst := _Tally(event.select_occurrence(index)))
            if event.occurrences:
                burst.last_time = time
                burst.count += 1
            else:
                burst.add(event)
        total.largest_burst = max(total.largest_burst, min(max(largest, bursts[-1].count), total.count))

    def summarize(self, offset: float) -> Iterator[SymptomSummary]:
        """Yield the totals, with ``offset`` seconds subtracted from their times."""
        for (symptom, cause), total in self._totals.items():
            first, last = (
                None if time is None else time - offset for time in (total.first.wall, total.last_time)
            )
            text = "" if cause is None else total.first.text or ""
            yield SymptomSummary(
                self.server, symptom, total.count, first, last, total.max_milliseconds, total.largest_burst, text,
                total.first.at,
            )  # fmt: skip

    def list_bursts(self, offset: float) -> Iterator[WarningBurst]:
        """Yield the bursts, with ``offset`` seconds subtracted from their times."""
        for symptom, bursts in self._bursts.items():
            for burst in bursts:
                start = (burst.first.wall or 0) - max(burst.first.milliseconds or 0, 0) / 1000 - offset
                end = (burst.last_time or 0) - offset
                yield WarningBurst(
                    self.server, symptom, start, end, burst.count, burst.max_milliseconds, burst.first.at
                )
