"""Orders the lines of a step log by their vector clocks.

A line *happens before* another if its clock is less: no counter is greater, and one is smaller. The lines are divided
into tracks in which the clocks ascend, and each line waits for a number of lines of every other track.

Lines of one node with equal clocks keep the order of the file. A clock may also be a string that contains the JSON, and
a counter that it omits is 0.

If any clock is missing, is malformed, or contradicts an earlier one of its node, file order and ``time`` apply. The
trace then passes if it matches both in that order and with the well-formed clocks as additional constraints.

The key may also be one of `AMBIGUOUS_CLOCK_KEYS`. If its values do not look like vector clocks, for example because
they do not advance, the trace is validated with and without them, and is inconclusive if the verdicts differ.
"""

import json
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import accumulate, pairwise
from operator import getitem, le
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.errors import UsageError
from zabcheck.traces.step_matching.json_values import format_logged

if TYPE_CHECKING:
    from decimal import Decimal

    from zabcheck.traces.step_matching.binding import BoundEntry

CLOCK_KEY = "vector_clock"
# These keys may also hold another kind of clock, or the version of a value.
AMBIGUOUS_CLOCK_KEYS = ("clock", "vc", "vclock", "vectorClock")
CLOCK_HINT = 'log the counter of each node, such as {"n1": 3, "n2": 1} or [3, 1]'
NODE_HINT = "a node's counters never decrease; give each thread, and each restart, its own node and counter"


class _Line(NamedTuple):
    """A line with its clock. The order of these tuples is a linear extension of happens-before."""

    total: int
    clock: tuple[int, ...]
    number: int
    bound: BoundEntry

    def is_at_most(self, other: _Line) -> bool:
        return all(map(le, self.clock, other.clock))


class ClockOrder(NamedTuple):
    """The tracks of a log with vector clocks."""

    key: str
    lines: list[list[_Line]]
    # By track and position: the number of lines of each track that happen before the line.
    pasts: list[list[tuple[int, ...]]]
    # By id() of a line: its position in the order to try first.
    ranks: dict[int, int]

    @property
    def tracks(self) -> list[list[BoundEntry]]:
        return [[line.bound for line in track] for track in self.lines]

    def resembles_other_clock(self) -> bool:
        """Return whether the key has the form of a timestamp or a version, which may look like concurrent counters.

        The parts of a timestamp, such as seconds and nanoseconds, ascend lexicographically in each file, and the first
        is not 0. A version need not have a counter for the node that logs it.
        """
        lines = sorted((line for track in self.lines for line in track), key=lambda line: line.number)
        if all(0 in (_get_counters(line.bound, self.key) or ()) for line in lines):
            return all(line.clock[0] for line in lines) and all(
                a.clock <= b.clock for a, b in pairwise(lines) if a.bound.entry.file == b.bound.entry.file
            )
        return any(
            line.bound.entry.node is not None and any(line.clock) and not _counts_nodes(line.bound, self.key)
            for line in lines
        )

    def find_contradiction(
        self, sequences: Iterable[Sequence[tuple[Decimal | int, BoundEntry]]], skew: Decimal | int = 0
    ) -> tuple[BoundEntry, BoundEntry] | None:
        """Return an earlier and a later line of a sequence, such that the later one's clock is less or equal.

        A sequence is sorted by its numbers, and those that differ by at most ``skew`` give no order. Equal clocks
        count, because a read has the same version as the write that it returns.
        """
        places = {id(line.bound): (t, line) for t, track in enumerate(self.lines) for line in track}
        for sequence in sequences:
            greatest: dict[int, _Line] = {}  # by track, among the first `count` lines
            count = 0
            for time, bound in sequence:
                while sequence[count][0] + skew < time:
                    t, line = places[id(sequence[count][1])]
                    greatest[t], count = max(greatest.get(t, line), line), count + 1
                if earlier := next(filter(places[id(bound)][1].is_at_most, greatest.values()), None):
                    return earlier.bound, bound
        return None


class DroppedClocks(NamedTuple):
    """A key whose clocks cannot order the lines."""

    key: str
    problem: str


def order_by_clocks(entries: Sequence[BoundEntry]) -> tuple[ClockOrder | None, DroppedClocks | None]:
    """Return the order of the first key with usable vector clocks, and the first key before it that was dropped.

    A clock that is malformed, missing or contradicts another is no error, since released versions accept such a log.
    """
    dropped = None
    for key in (CLOCK_KEY, *AMBIGUOUS_CLOCK_KEYS):
        having = [bound for bound in entries if bound.entry.other_keys.get(key) is not None]
        is_argument = any(bound.entry.arguments is None and key in bound.arguments for bound in having)
        values = (value for bound in having for value in (_get_counters(bound, key) or {}).values())
        if is_argument or not having or not (key == CLOCK_KEY or any(map(_is_counter, values))):
            continue
        try:
            # Beside usable clocks, an ambiguous key that was dropped has another meaning.
            return _build_order(entries, key), dropped if dropped and dropped.key == CLOCK_KEY else None
        except UsageError as error:
            dropped = dropped or DroppedClocks(key, f"{error.message}; {error.hint}")
    return None, dropped


def salvage_pasts(tracks: list[list[BoundEntry]], key: str) -> list[list[tuple[int, ...]]]:
    """Return `ClockOrder.pasts` for given tracks from those clocks of a dropped key that are well-formed.

    Each line also inherits the counters of the lines before it in its track, so that the order has no cycle.
    """
    logged = [[_get_counters(bound, key) or {} for bound in track] for track in tracks]
    logged = [[each if all(map(_is_counter, each.values())) else {} for each in track] for track in logged]
    nodes = list({node: None for track in logged for counters in track for node in counters})
    lines = []
    for track, track_counters in zip(tracks, logged, strict=True):
        own = (tuple(int(counters.get(node, 0)) for node in nodes) for counters in track_counters)
        clocks = list(accumulate(own, lambda earlier, later: tuple(map(max, earlier, later))))
        lines.append(list(map(_Line, map(sum, clocks), clocks, range(len(track)), track)))
    # A line without a clock need not precede the lines that its predecessor does, so a past never ends with one.
    ends = [
        list(accumulate((n * bool(c) for n, c in enumerate(track, 1)), max, initial=0)) for track in logged
    ]
    return [[tuple(map(getitem, ends, past)) for past in track] for track in _list_pasts(lines)]


def _get_counters(bound: BoundEntry, key: str) -> dict[Any, Any] | None:
    """Return the items of a line's clock, or ``None`` if it is neither an object nor an array."""
    clock = bound.entry.other_keys.get(key)
    if isinstance(clock, str):  # GoVector formats a clock as JSON text
        with suppress(ValueError, RecursionError):
            clock = json.loads(clock)
    return dict(enumerate(clock)) if isinstance(clock, list) else clock if isinstance(clock, dict) else None


def _parse_clocks(entries: Sequence[BoundEntry], key: str) -> list[tuple[int, ...]]:
    """Return the counters of each line, in the same order of nodes. An absent counter is 0."""
    clocks: list[dict[Any, int]] = []
    nodes: dict[Any, None] = {}
    for bound in entries:
        at, logged, counters = bound.entry.at, bound.entry.other_keys.get(key), _get_counters(bound, key)
        if logged is None:
            raise UsageError(
                f"{at}: the line has no '{key}', but other lines do", hint="log it in every line, or in none"
            )
        if counters is None or not all(map(_is_counter, counters.values())):
            raise UsageError(f"{at}: invalid vector clock {format_logged(logged)}", hint=CLOCK_HINT)
        if counters and nodes and type(next(iter(counters))) is not type(next(iter(nodes))):
            raise UsageError(
                f"{at}: the vector clock has a different form than in earlier lines",
                hint="use either objects or arrays in all files",
            )
        nodes |= dict.fromkeys(counters)
        clocks.append(counters)
    return [tuple([int(clock.get(node, 0)) for node in nodes]) for clock in clocks]


def _is_counter(value: Any) -> bool:
    """Accept a natural number, also as a string, which is how Protocol Buffers write a uint64."""
    return (type(value) is int and value >= 0) or (
        type(value) is str and len(value) <= 20 and value.isdecimal()
    )


def _counts_nodes(bound: BoundEntry, key: str) -> bool:
    """Return whether the clock is an array, or the file or a value of the line names a counter, as 1 does ``n1``."""
    entry = bound.entry
    names = (Path(entry.file).stem, entry.node, *bound.arguments.values(), *entry.other_keys.values())
    values = set(map(str, names))
    return any(
        isinstance(node, int) or not values.isdisjoint((node, *re.findall(r"[0-9]+$", node)))
        for node in _get_counters(bound, key) or ()
    )


def _build_order(entries: Sequence[BoundEntry], key: str) -> ClockOrder:
    clocks = _parse_clocks(entries, key)
    lines = sorted(map(_Line, map(sum, clocks), clocks, range(len(entries)), entries))
    # The parts of a hybrid or wall clock also make lines look concurrent, but they are not named after nodes.
    if key != CLOCK_KEY and not any(_counts_nodes(bound, key) for bound in entries):
        raise UsageError(
            f"{entries[0].entry.at}: its keys name no node", hint=f"if it is one, name it '{CLOCK_KEY}'"
        )
    _require_no_return(lines)
    tracks = _divide_lines(lines)
    # A single file is usually close to the order of the run.
    is_one_file = entries[0].entry.file == entries[-1].entry.file
    likeliest = entries if is_one_file else [line.bound for line in lines]
    return ClockOrder(
        key, tracks, _list_pasts(tracks), {id(bound): rank for rank, bound in enumerate(likeliest)}
    )


def _require_no_return(lines: list[_Line]) -> None:
    """Refuse a clock that a node has had and left, as after a restart, or if it is the version of a value."""
    previous: dict[tuple[str, str], tuple[int, ...]] = {}
    seen: set[tuple[object, tuple[int, ...]]] = set()
    for line in sorted(lines, key=lambda line: line.number):
        entry = line.bound.entry
        writer = entry.file, str(entry.node)
        if entry.node is not None and (writer, line.clock) in seen and line.clock != previous[writer]:
            raise UsageError(f"{entry.at}: the node returns to an earlier clock", hint=NODE_HINT)
        previous[writer] = line.clock
        seen.add((writer, line.clock))


def _divide_lines(lines: list[_Line]) -> list[list[_Line]]:
    """Make one track of each node's lines. Divide a file's lines without a node greedily into ascending chains."""
    writers: dict[tuple[bool, str], list[list[_Line]]] = {}
    for line in lines:
        entry = line.bound.entry
        has_node = entry.node is not None
        tracks = writers.setdefault((has_node, str(entry.node) if has_node else entry.file), [])
        if earlier := [track for track in tracks if track[-1].is_at_most(line)]:
            max(earlier, key=lambda track: track[-1]).append(line)
        elif tracks and has_node:
            raise UsageError(
                f"{entry.at}: the vector clock is concurrent with that of {tracks[0][-1].bound.entry.at}, "
                f"although both lines are of node {format_logged(entry.node)}",
                hint=NODE_HINT,
            )
        else:
            tracks.append([line])
    return [track for tracks in writers.values() for track in tracks]


def _list_pasts(tracks: list[list[_Line]]) -> list[list[tuple[int, ...]]]:
    return [list(zip(*(_count_earlier(track, other) for other in tracks), strict=True)) for track in tracks]


def _count_earlier(track: list[_Line], other: list[_Line]) -> list[int]:
    """Return, for each line of ``track``, the number of lines of ``other`` that happen before it."""
    counts, count = [], 0
    for line in track:
        while count < len(other) and other[count].total < line.total and other[count].is_at_most(line):
            count += 1
        counts.append(count)
    return counts
