"""Detects servers that share an id, from their ``myid`` files or their logs."""

from __future__ import annotations

from collections import defaultdict
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker import UsageError
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.readers.logs.patterns import LOGGER_CLASSES, STARTING_PEER_MESSAGE

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from zabcheck.traces.readers.logs.files import ServerLog


class LogTimeSpan(NamedTuple):
    """The first and last timestamp of a log, and the times at which its server started."""

    first: float
    last: float
    starts: frozenset[float]

    def is_concurrent_process(self, other: LogTimeSpan) -> bool:
        """Return whether the logs come from two concurrent processes: they overlap but share no start time."""
        overlap = self.first < other.last and other.first < self.last
        return overlap and bool(self.starts and other.starts) and not self.starts & other.starts


def measure_time_span(logs: Iterable[ServerLog]) -> LogTimeSpan:
    """Return the combined time span of the logs."""
    first, last, starts = float("inf"), float("-inf"), set()
    for log in logs:
        for line in log.read_lines(LOGGER_CLASSES):
            if line.wall is not None:
                first, last = min(first, line.wall), max(last, line.wall)
                if line.text.startswith(STARTING_PEER_MESSAGE):
                    starts.add(line.wall)
    return LogTimeSpan(first, last, frozenset(starts))


def find_duplicate_ids(
    myid_folders: Mapping[int, set[str]], logs: Mapping[int, list[ServerLog]]
) -> dict[int, list[str]]:
    """Return, for each id that several servers share, the locations of those servers.

    Args:
        myid_folders: by id, the folders whose ``myid`` contains it.
        logs: by id, the logs that name it.
    """
    duplicates: dict[int, set[str]] = defaultdict(set)
    for sid, folders in myid_folders.items():
        if len(folders) > 1:
            _reject_multiple_recordings(sid, sorted(folders))
            duplicates[sid] |= folders
    for sid, server_logs in logs.items():
        locations: dict[str, list[ServerLog]] = defaultdict(list)
        for log in server_logs:
            locations[log.location].append(log)
        if len(locations) > 1:
            spans = {
                location: measure_time_span(location_logs) for location, location_logs in locations.items()
            }
            for one, other in combinations(spans, 2):
                if spans[one].is_concurrent_process(spans[other]):
                    duplicates[sid] |= {one, other}
    return {sid: sorted(locations) for sid, locations in sorted(duplicates.items())}


def _reject_multiple_recordings(sid: int, folders: list[str]) -> None:
    """Raise `UsageError` if two folders have the same name (``a/s1``, ``b/s1``), which suggests two recordings."""
    if len({folder.rpartition("/")[2] for folder in folders}) < len(folders):
        raise UsageError(
            f"'{folders[0]}' and '{folders[1]}' both belong to server {sid}, so the input contains several recordings",
            hint="pass the directory of one recording, or one directory per recording with --each",
        )


def describe_duplicate_id(sid: int, locations: list[str]) -> str:
    """Return the message that tells the user which servers share an id and how to fix that."""
    names = join_with_and(locations)
    return f"{names} use the same server id {sid}; give each server a unique myid"
