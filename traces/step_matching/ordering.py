"""Splits a trace into tracks, and decides which track may take the next step.

The lines of a file are in order. Times order the lines of different files, and of different nodes within a file in
which every line has a time, as when per-node files were concatenated. The entries of an event file without positions
are ordered only within each actor's track, and after the initial state in its header. All other orders are possible.
If the lines have vector clocks, those alone order them.

In an event file, ``position`` is each event's index in the whole run. If any event lacks it, ``seq`` orders the events
of each actor. A skipped number then stands for one unlogged step. An event of the kind ``missing`` stands for any
number of unlogged steps.
"""

import heapq
import math
import re
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from decimal import Decimal
from enum import Enum, auto
from functools import partial
from itertools import accumulate, pairwise
from operator import ge, itemgetter
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.traces.log_entry import EntryKind
from zabcheck.traces.step_matching.json_values import format_logged
from zabcheck.traces.step_matching.vector_clocks import CLOCK_KEY, order_by_clocks, salvage_pasts

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.traces.log_entry import LogEntry
    from zabcheck.traces.step_matching.binding import BoundEntry

# The number of entries consumed from each track.
Cut = tuple[int, ...]

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_UNTIMED = Decimal("Infinity")


class ClockUse(Enum):
    """The effect of vector clocks on the order."""

    ORDER = auto()  # usable clocks alone order the lines
    IGNORE = auto()
    # The well-formed clocks of a dropped key order the lines that files and times leave unordered.
    SALVAGE = auto()


class EntryOrder:
    """The partial order of a log's entries. Times that differ by at most ``clock_skew`` give no order.

    With ``as_listed``, the tracks of an event file form one sequence, in the order of the file.
    """

    def __init__(
        self,
        entries: Sequence[BoundEntry],
        clock_skew: float = 0,
        clock_use: ClockUse = ClockUse.ORDER,
        *,
        as_listed: bool = False,
    ) -> None:
        self.skew = Decimal(str(clock_skew))
        self._first_timed: LogEntry | None = None
        sources: dict[tuple[str, str], list[BoundEntry]] = {}
        for bound in entries if as_listed else sorted(entries, key=lambda bound: bound.entry.seq):
            sources.setdefault((bound.entry.file, "" if as_listed else bound.entry.track), []).append(bound)
        self.files = list(sources.values())
        clocks, self.dropped_clocks = order_by_clocks(entries)
        self.clocks = clocks = clocks if clock_use is ClockUse.ORDER else None
        self.tracks = (
            clocks.tracks
            if clocks
            else [track for lines in sources.values() for track in self._split_file(lines)]
        )
        self._pasts = clocks.pasts if clocks else []
        if clock_use is ClockUse.SALVAGE and self.dropped_clocks:
            self._pasts = salvage_pasts(self.tracks, self.dropped_clocks.key)
        has_actor_tracks = any(track for _, track in sources)
        self._has_header_track = has_actor_tracks and not entries[0].entry.track
        self.has_gaps = any(bound.entry.kind is EntryKind.GAP for bound in entries)
        self.final_cut = tuple(map(len, self.tracks))
        # A single track needs no times, so their format does not matter.
        needs_times = len(self.tracks) > 1 and not clocks
        self._times = [
            [self._parse_time(b.entry) if needs_times else None for b in track] for track in self.tracks
        ]
        # By track and position: the time of the next entry that has one.
        self._next_times = [_fill_backwards(times) for times in self._times]
        # An event file is usually written in the order of the run, so that order is tried first.
        line_numbers = {id(bound): n for n, bound in enumerate(entries)} if has_actor_tracks else {}
        self._ranks = clocks.ranks if clocks else line_numbers

    @property
    def uses_times(self) -> bool:
        return self._first_timed is not None

    def describe_missing_times(self) -> Iterator[str]:
        """Yield a sentence for each way in which lines without a time weaken the order of a step log."""
        if self.clocks or self.dropped_clocks or self._ranks:
            return
        places = []
        for lines in self.files:
            untimed = [bound.entry for bound in lines if bound.entry.time is None]
            if len(untimed) == len(lines):
                places.append(untimed[0].file)
            elif untimed:
                places.append(untimed[0].at + f" (and {len(untimed) - 1:,} more)" * (len(untimed) > 1))
                if len({str(bound.entry.node) for bound in lines}) > 1:
                    yield f"times did not order the nodes within {untimed[0].file}, because {untimed[0].at} has none"
        if places and len(self.files) > 1:
            yield (
                f"any interleaving of {', '.join(places)} with other files was allowed; "
                f"to order the lines, log the key 'time' or '{CLOCK_KEY}'"
            )

    def find_inversion(self, run: Sequence[BoundEntry]) -> tuple[BoundEntry, BoundEntry] | None:
        """Return an earlier and a later line that ``run`` has in the opposite order.

        Times tell which is earlier. So does the order of a file, if the clocks resemble another kind of clock.
        """
        timed = [(time, bound) for bound in run if (time := convert_time(bound.entry.time)) is not None]
        pair = _find_descent(timed, self.skew)
        if pair or not (run and self.clocks and self.clocks.resembles_other_clock()):
            return pair
        positions = {id(bound): position for position, bound in enumerate(run)}
        neighbors = (pair for lines in self.files for pair in pairwise(lines))
        return next(((a, b) for a, b in neighbors if positions[id(a)] > positions[id(b)]), None)

    def find_clock_contradiction(self) -> tuple[BoundEntry, BoundEntry] | None:
        """Return two lines whose clocks contradict their times or, if those give no order, the order of their file."""
        if not self.clocks:
            return None
        timed, files = [], []
        for lines in self.files:
            own = [(time, bound) for bound in lines if (time := convert_time(bound.entry.time)) is not None]
            timed += own
            is_timed = len(own) == len(lines)
            files.append(
                list(enumerate([b for _, b in sorted(own, key=itemgetter(0))] if is_timed else lines))
            )
        by_time = self.clocks.find_contradiction([sorted(timed, key=itemgetter(0))], self.skew)
        return by_time or self.clocks.find_contradiction(files)

    def _split_file(self, lines: list[BoundEntry]) -> list[list[BoundEntry]]:
        nodes: dict[str, list[int]] = {}
        for number, bound in enumerate(lines):
            nodes.setdefault(str(bound.entry.node), []).append(number)
        if len(nodes) == 1 or any(bound.entry.time is None for bound in lines):
            return [lines]
        orders = list(nodes.values())
        if not self.skew:  # equal times keep the order of the file
            times = [self._parse_time(bound.entry) for bound in lines]
            orders = [list(heapq.merge(*orders, key=lambda number: (times[number], number)))]
        return [[lines[number] for number in order] for order in orders]

    def _parse_time(self, entry: LogEntry) -> Decimal | None:
        if entry.time is None:
            return None
        time = convert_time(entry.time)
        if time is None:
            raise UsageError(
                f"{entry.at}: invalid time {format_logged(entry.time)}",
                hint='use a number, or an RFC 3339 timestamp such as "2026-01-31T12:00:00.123Z"',
            )
        first = self._first_timed = self._first_timed or entry
        if (":" in str(first.time)) != (":" in str(entry.time)):
            raise UsageError(
                f"{entry.at}: the time has a different format than in {first.at}",
                hint="use either numbers or RFC 3339 timestamps in all files",
            )
        return time

    def list_ready(self, cut: Cut) -> list[int]:
        """Return the tracks whose next entry need not wait for another track, the likeliest first."""
        if self._has_header_track and not cut[0]:
            return [0]
        ready = [t for t, end in enumerate(self.final_cut) if cut[t] < end]
        if self._ranks:
            ready.sort(key=lambda t: self._ranks[id(self.tracks[t][cut[t]])])
        elif len(ready) > 1:
            latest = min(self._next_times[t][cut[t]] for t in ready) + self.skew
            ready = [t for t in ready if (time := self._times[t][cut[t]]) is None or time <= latest]
            ready.sort(key=lambda t: (self._next_times[t][cut[t]], cut[t] / self.final_cut[t]))
        if self._pasts:  # no track remains only if salvaged clocks contradict the times, which then prevail
            ready = [t for t in ready if all(map(ge, cut, self._pasts[t][cut[t]]))] or ready
        return ready

    def waits_for(self, t: int, position: int, other: int, cut: Cut) -> bool:
        """Return whether vector clocks put an entry of track ``t`` after the next entry of track ``other``."""
        return bool(self._pasts) and self._pasts[t][position][other] > cut[other]

    def list_gap_steps(self, cut: Cut) -> tuple[Instance, ...]:
        """Return the steps of the actors whose next entry is a gap."""
        ready = [self.tracks[t][cut[t]] for t in self.list_ready(cut)] if self.has_gaps else []
        return tuple(
            step for bound in ready if bound.entry.kind is EntryKind.GAP for step in bound.candidates
        )


def _find_descent(
    timed: list[tuple[Decimal, BoundEntry]], skew: Decimal
) -> tuple[BoundEntry, BoundEntry] | None:
    """Return the first line whose time is more than ``skew`` less than that of a preceding line, and that line."""
    latest = accumulate(timed, partial(max, key=itemgetter(0)))
    pairs = zip(timed, latest, strict=True)
    return next(((bound, other) for (time, bound), (limit, other) in pairs if time + skew < limit), None)


def _fill_backwards(times: list[Decimal | None]) -> list[Decimal]:
    filled = [_UNTIMED]
    for time in reversed(times):
        filled.append(filled[-1] if time is None else time)
    return filled[::-1]


def convert_time(time: Any) -> Decimal | None:
    """Return a number exactly, since nanoseconds since 1970 exceed a float's precision, and a timestamp in seconds."""
    if type(time) is int or (type(time) is float and math.isfinite(time)):
        return Decimal(str(time))
    if not isinstance(time, str):
        return None
    if re.fullmatch(r"[0-9]{1,30}(\.[0-9]{1,30})?", time):
        return Decimal(time)
    try:
        moment = datetime.fromisoformat(time.partition("[")[0])  # Java appends the zone's name in brackets
    except ValueError:
        return None
    elapsed = moment.replace(tzinfo=moment.tzinfo or UTC) - _EPOCH
    # `datetime` drops nanoseconds, which would turn different times into a tie.
    fraction = re.search(r"\.[0-9]{7,}", time.replace(",", "."))
    return (
        elapsed.days * 86400
        + elapsed.seconds
        + (Decimal(fraction[0]) if fraction else Decimal(elapsed.microseconds) / 10**6)
    )
