"""Finds the keys that may hold the times of lines without ``time``.

A key qualifies by its name, by the form of its values, or because they ascend in the lines of each writer. That is a
guess, and so such a key never orders the lines for a verdict: it only shows whether the verdict depends on it. If its
values cannot be read, that remains unknown.
"""

import re
from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from zabcheck.traces.step_matching.ordering import convert_time
from zabcheck.traces.step_matching.vector_clocks import AMBIGUOUS_CLOCK_KEYS, CLOCK_KEY

if TYPE_CHECKING:
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.ordering import EntryOrder

_TIME_NAME = re.compile(r"(^|\.)[\W_]*(t|ts|time|(time|date)_?(stamp|time)?)$", re.IGNORECASE)
# These also occur in the names of durations and counters.
_TIME_WORD = re.compile(
    r"time|stamp|clock|lamport|(^|[\W_])(ts|at|when|now|ticks?|[mnu]s|millis|micros|nanos|secs?|seconds)$",
    re.IGNORECASE,
)
_TIME_TEXT = re.compile(r"\d\d:\d\d:\d\d|\d{4}([-/])\d\d\1\d\d")
_NUMBER = re.compile(r"[0-9]+(?:\.[0-9]+)?")
# The seconds from 1970 to 2001.
MIN_UNIX_TIME = 10**9
# Threads may write their lines slightly out of order, so one time in this many may descend.
LINES_PER_DESCENT = 10


def iter_time_keys(
    order: EntryOrder, fields: Container[str], *, includes_counters: bool
) -> Iterator[tuple[str, ...]]:
    """Yield each key that may change the order, followed by the keys that stand in for it in lines that lack it.

    ``fields`` are keys that are known to be no times. With ``includes_counters``, a key qualifies if it ascends.
    """
    lines = [bound for file in order.files for bound in file]
    if order.clocks or len({_get_writer(bound) for bound in lines}) < 2:
        return
    # By key and writer.
    values: dict[str, dict[tuple[str, str], list[Any]]] = defaultdict(lambda: defaultdict(list))
    for bound in lines:
        for key, value in _list_values(bound).items() if bound.entry.time is None else ():
            if key not in fields:
                values[key][_get_writer(bound)].append(value)
    sequences = {key: list(by_writer.values()) for key, by_writer in values.items()}
    keys = [key for key in values if _resembles_time(key, sequences[key])]
    is_timed = any(bound.entry.time is not None for bound in lines)
    for key in values:
        is_counter = includes_counters and not is_timed and _is_shared_counter(sequences[key])
        if (key in keys or is_counter) and not _repeats_file_order(order, key):
            yield (key, *(other for other in keys if other != key))


def supply_times(entries: Sequence[BoundEntry], keys: Sequence[str]) -> None:
    """Give each entry without a time the value of the first of ``keys`` that it has."""
    for bound in entries if keys else ():
        if bound.entry.time is None:
            values = _list_values(bound)
            bound.entry = replace(bound.entry, time=next((values[k] for k in keys if k in values), None))


def _get_writer(bound: BoundEntry) -> tuple[str, str]:
    return bound.entry.file, str(bound.entry.node)


def _list_values(bound: BoundEntry) -> dict[str, Any]:
    """Return the values of a line that are no arguments or vector clocks, by paths such as ``meta.ts``."""
    values = {}
    pending = [(key, value) for key, value in bound.entry.other_keys.items() if key not in bound.arguments]
    for path, value in pending:
        is_clock = path in (CLOCK_KEY, *AMBIGUOUS_CLOCK_KEYS) and isinstance(value, (dict, list))
        if value is not None and not is_clock:
            values[path] = value
            if isinstance(value, dict):
                pending += ((f"{path}.{key}", item) for key, item in value.items())
    return values


def _estimate_time(value: Any) -> list[Decimal]:
    """Return a key that probably sorts times: in an unknown format, such as ``"1.5s"``, the numbers that it has."""
    time = convert_time(value)
    return list(map(Decimal, _NUMBER.findall(str(value)))) if time is None else [time]


def _resembles_time(key: str, sequences: list[list[Any]]) -> bool:
    first = sequences[0][0]
    if _TIME_NAME.search(key):
        return any(_estimate_time(value) for values in sequences for value in values)
    if isinstance(first, str) and _TIME_TEXT.search(first):
        return True
    is_unix_time = (convert_time(first) or 0) >= MIN_UNIX_TIME
    return (is_unix_time or bool(_TIME_WORD.search(key))) and _ascends(sequences)


def _is_shared_counter(sequences: list[list[Any]]) -> bool:
    """Return whether the numbers ascend, and do not just count the lines of each writer."""
    is_numeric = all(convert_time(value) is not None for values in sequences for value in values)
    if len(sequences) < 2 or max(map(len, sequences)) < 2 or not (is_numeric and _ascends(sequences)):
        return False
    return not any(
        all(values == list(range(start, start + len(values))) for values in sequences) for start in (0, 1)
    )


def _ascends(sequences: list[list[Any]]) -> bool:
    """Return whether the values grow in the lines of each writer, as far as those show."""
    times = [list(map(_estimate_time, values)) for values in sequences]
    pairs = [pair for values in times for pair in pairwise(values)]
    is_constant = bool(pairs) and all(earlier == later for earlier, later in pairs)
    descents = sum(later < earlier for earlier, later in pairs)
    return all(map(all, times)) and not is_constant and descents * LINES_PER_DESCENT <= len(pairs)


def _repeats_file_order(order: EntryOrder, key: str) -> bool:
    """Return whether the trace is one file that is sorted by this key, even if its format is unknown."""
    if len(order.files) > 1 or order.skew:
        return False
    values = [_list_values(bound).get(key) for bound in order.files[0]]
    # Numbers with different units, as in "2s" and "900ms", are not comparable.
    formats = {_NUMBER.sub("0", str(value)) if convert_time(value) is None else "" for value in values}
    times = list(map(_estimate_time, values))
    return len(formats) == 1 and times == sorted(times)
