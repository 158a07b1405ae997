"""Servers that were given the same id: by their ``myid``, or by what their logs say."""

from __future__ import annotations

from collections import defaultdict
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker import UsageError
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES, STARTING_PEER_MESSAGE

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from zabcheck.traces.readers.logs.files import ServerLog


class LogTimeSpan(NamedTuple):
    """The time that a log is about, and the times at which its server started."""

    first: float
    last: float
    starts: frozenset[float]

    def is_concurrent_process(self, other: LogTimeSpan) -> bool:
        """True if these are logs of two processes at one time, not two logs of one, nor one after another."""
        overlap = self.first < other.last and other.first < self.last
        return overlap and bool(self.starts and other.starts) and not self.starts & other.starts


def measure_time_span(logs: Iterable[ServerLog]) -> LogTimeSpan:
    """The time of the logs of one place."""
    first, last, starts = float("inf"), float("-inf"), set()
    for log in logs:
        for line in log.read_lines(LOGGER_CLASSES):
            if line.wall is not None:
                first, last = min(first, line.wall), max(last, line.wall)
                if line.text.startswith(STARTING_PEER_MESSAGE):
                    starts.add(line.wall)
    return LogTimeSpan(first, last, frozenset(starts))


def find_duplicate_ids(
    identified: Mapping[int, set[str]], logs: Mapping[int, list[ServerLog]]
) -> dict[int, list[str]]:
    """By id, the places of servers that all have it.

    Args:
        identified: by id, the folders with such a ``myid``.
        logs: by id, the logs whose lines name it.
    """
    found: dict[int, set[str]] = defaultdict(set)
    for sid, homes in identified.items():
        if len(homes) > 1:
            _reject_multiple_recordings(sid, sorted(homes))
            found[sid] |= homes
    for sid, named in logs.items():
        places: dict[str, list[ServerLog]] = defaultdict(list)
        for log in named:
            places[log.location].append(log)
        if len(places) > 1:
            spans = {place: measure_time_span(parts) for place, parts in places.items()}
            for one, other in combinations(spans, 2):
                if spans[one].is_concurrent_process(spans[other]):
                    found[sid] |= {one, other}
    return {sid: sorted(places) for sid, places in sorted(found.items())}


def _reject_multiple_recordings(sid: int, homes: list[str]) -> None:
    """Folders of one name, such as ``a/s1`` and ``b/s1``, are of two recordings."""
    if len({home.rpartition("/")[2] for home in homes}) < len(homes):
        raise UsageError(
            f"{homes[0]} and {homes[1]} are both of server {sid}: this is more than one recording; "
            f"name the folder of one, or of several with --each"
        )


def describe_duplicate_id(sid: int, places: list[str]) -> str:
    """The advice about servers with one id."""
    names = f"{', '.join(places[:-1])} and {places[-1]}"
    return f"{names} are all server {sid}, which only one may be: give each a myid of its own"
