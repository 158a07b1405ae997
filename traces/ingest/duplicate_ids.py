"""Detects servers that share an id, from their ``myid`` files or their logs."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, combinations, islice
from math import inf
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker import UsageError
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.ingest.archive_paths import unpack_path
from zabcheck.traces.ingest.settings import BACKUP_NAME_PATTERN, count_shared, measure_fit
from zabcheck.traces.readers.logs.patterns import STARTING_PEER_MESSAGE

if TYPE_CHECKING:
    from zabcheck.traces.ingest.archive_paths import RealFolders
    from zabcheck.traces.ingest.settings import Settings
    from zabcheck.traces.readers.logs.files import ServerLog

MAX_COMPARED_LINES = 100_000
# Less than 1, because a collector may drop lines. Two processes with one id log many equal lines by coincidence.
MIN_SHARED_FRACTION = 0.9


class LogTimeSpan(NamedTuple):
    """The first and last timestamp of a log, and the times at which its server started."""

    first: float
    last: float
    starts: frozenset[float]

    def overlaps(self, other: LogTimeSpan) -> bool:
        return self.first < other.last and other.first < self.last


def measure_time_span(logs: Iterable[ServerLog]) -> LogTimeSpan:
    """Return the combined time span of the logs."""
    first, last, starts = inf, -inf, set()
    for log in logs:
        for line in log.read_outline():
            if line.wall is not None:
                first, last = min(first, line.wall), max(last, line.wall)
                if line.text.startswith(STARTING_PEER_MESSAGE):
                    starts.add(line.wall)
    return LogTimeSpan(first, last, frozenset(starts))


def _are_concurrent_processes(logs: Sequence[list[ServerLog]], spans: Sequence[LogTimeSpan]) -> bool:
    """Return whether two logs overlap in time but come from different processes.

    Two logs of one process share its start time or, if one lacks that, the lines of the less verbose one.
    """
    one, other = spans
    if not one.overlaps(other):
        return False
    if one.starts and other.starts:
        return not one.starts & other.starts
    first, last = max(one.first, other.first), min(one.last, other.last)

    def read_overlap(files: list[ServerLog], end: float) -> Iterator[tuple[int, str]]:
        lines = chain.from_iterable(log.read_lines() for log in files)
        return ((int(line.wall), line.text) for line in lines if line.wall and first <= line.wall <= end)

    # Sample the log that starts later, since it has at least one line in the overlap.
    later, earlier = logs if one.first > other.first else reversed(logs)
    sample = list(islice(read_overlap(later, last), MAX_COMPARED_LINES))
    if len(sample) == MAX_COMPARED_LINES:
        last = sample[-1][0]
    distinct, shared, matched, total = set(sample), set(), 0, 0
    for line in read_overlap(earlier, last):
        total += 1
        if line in distinct:
            shared.add(line)
            matched += 1
    return not shared or max(len(shared) / len(distinct), matched / total) < MIN_SHARED_FRACTION


def find_running_duplicates(report_folders: set[str], logs: Iterable[ServerLog]) -> list[str]:
    """Return the folders that ``srvr`` or ``mntr`` output shows to be different servers, given one id's files.

    Only a running server answers. Its id is therefore also in use if a log elsewhere starts after its own log ends.
    """
    by_folder: dict[str, list[ServerLog]] = defaultdict(list)
    for log in logs:
        by_folder[log.location].append(log)
    running = sorted(report_folders & by_folder.keys())
    if len(running) != 1 or len(by_folder) == 1:
        return running if len(running) > 1 else []
    (home,) = running
    end = measure_time_span(by_folder[home]).last
    later = [
        folder
        for folder, folder_logs in by_folder.items()
        if not f"{folder}/".startswith(f"{home}/") and -inf < end < measure_time_span(folder_logs).first < inf
    ]
    return sorted([home, *later]) if later else []


def is_copied_myid(folder: str, myids: Mapping[str, int], settings: Settings, real: RealFolders) -> bool:
    """Return whether a ``myid`` is in a copy of a more likely ``dataDir``, with no other id around the two."""
    configured = [PurePosixPath(each.get("dataDir", "")) for each in settings.by_path.values()]
    path, sids = real.resolve(folder), {real.resolve(each): sid for each, sid in myids.items()}
    if real.has_original(folder) and sids.get(unpack_path(folder)) == myids[folder]:
        return True

    def rank(each: PurePosixPath, shared: int) -> tuple[int, ...]:
        fit, own = measure_fit(each, configured), each.parts[shared:]
        return not any(map(BACKUP_NAME_PATTERN.search, own)), fit, len(own) <= bool(fit)

    for other in (each for each, sid in sids.items() if sid == sids[path]):
        shared = count_shared(path.parts, other.parts)
        around = {sid for each, sid in sids.items() if each.parts[:shared] == path.parts[:shared]}
        if len(around) == 1 and rank(other, shared) > rank(path, shared):
            return True
    return False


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
                if _are_concurrent_processes((locations[one], locations[other]), (spans[one], spans[other])):
                    duplicates[sid] |= {one, other}
    return {sid: sorted(locations) for sid, locations in sorted(duplicates.items())}


def _reject_multiple_recordings(sid: int, folders: list[str]) -> None:
    """Raise `UsageError` if two folders have the same name (``a/s1``, ``b/s1``), which suggests two recordings."""
    if len({unpack_path(folder).name for folder in folders}) < len(folders):
        raise UsageError(
            f"'{folders[0]}' and '{folders[1]}' both belong to server {sid}, so the input contains several recordings",
            hint="pass the directory of one recording, or one directory per recording with --each; to compare "
            "archives of one ensemble, pass exactly two, each with dated probes; some server must "
            "have the same id and address in both",
        )


def describe_duplicate_id(sid: int, locations: list[str]) -> str:
    """Return the message that tells the user which servers share an id and how to fix that."""
    names = join_with_and(locations)
    return f"{names} use the same server id {sid}; give each server a unique myid"
