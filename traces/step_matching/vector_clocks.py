"""Orders the lines of a step log by their vector clocks.

A line *happens before* another if its clock is less: no counter is greater, and one is smaller. The lines are divided
into tracks in which the clocks ascend, and each line waits for a number of lines of every other track.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from operator import le
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.errors import UsageError
from zabcheck.traces.step_matching.json_values import format_logged

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.traces.step_matching.binding import BoundEntry

CLOCK_KEY = "vector_clock"
# Logs also have other clocks under these keys, so they count only if they are evidently vector clocks.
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

    tracks: list[list[BoundEntry]]
    # By track and position: the number of lines of each track that happen before the line.
    pasts: list[list[tuple[int, ...]]]
    # By id() of a line: its position in the order to try first.
    ranks: dict[int, int]


def order_by_clocks(entries: Sequence[BoundEntry]) -> tuple[ClockOrder | None, str]:
    """Return the order of the vector clocks, if there are any, or else why a key that may hold them is ignored.

    A clock that is malformed, missing or contradicts another is no error, since released versions accept such a log.
    """
    remark = ""
    for key in (CLOCK_KEY, *AMBIGUOUS_CLOCK_KEYS):
        having = [bound for bound in entries if bound.entry.other_keys.get(key) is not None]
        is_argument = any(bound.entry.arguments is None and key in bound.arguments for bound in having)
        if is_argument or not any(key == CLOCK_KEY or _get_counters(bound, key) for bound in having):
            continue
        try:
            return _build_order(entries, key), ""
        except UsageError as error:
            remark = f"'{key}' was not used as a vector clock: {error.message}; {error.hint}"
    return None, remark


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
        [[line.bound for line in track] for track in tracks],
        [list(zip(*(_count_earlier(track, other) for other in tracks), strict=True)) for track in tracks],
        {id(bound): rank for rank, bound in enumerate(likeliest)},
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


def _count_earlier(track: list[_Line], other: list[_Line]) -> list[int]:
    """Return, for each line of ``track``, the number of lines of ``other`` that happen before it."""
    counts, count = [], 0
    for line in track:
        while count < len(other) and other[count].total < line.total and other[count].is_at_most(line):
            count += 1
        counts.append(count)
    return counts
