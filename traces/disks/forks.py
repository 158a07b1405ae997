"""Finds the zxids that stand for two transactions, as they do after a reset or a restore of a quorum.

A transaction has one time, which its record has, and which it leaves in the Stat of each znode that it writes. So a
snapshot can show a fork although the logs were purged. A delete shows one only if the other history's log has its zxid.
"""

from __future__ import annotations

import math
from contextlib import suppress
from itertools import product, starmap
from operator import itemgetter
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import TXN_HEADER, DeleteTxn, decode_txn, get_type_name
from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.disks.account import FINGERPRINT_SIZE
from zabcheck.traces.disks.equal_records import find_different_record
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, clip_runs, read_segments
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.formats.transactions import DecodedTxn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.readers.disks.log_index import LogSegment

# Each server writes its configuration below this path at its own time.
SYSTEM_PREFIX = "/zookeeper/"


def find_fork(one: Disk, other: Disk) -> int | None:
    """Return the first zxid for which two disks show different transactions. This builds both trees.

    A disk that was put together from two histories has a fork with itself.
    """
    stats = _read_stats(one)
    times = _list_write_times(stats)
    forks = [*_compare_with_log(times, other)]
    if one is not other:
        other_stats = _read_stats(other)
        other_times = _list_write_times(other_stats)
        forks += _compare_deletes(stats, other_stats, other)
        forks += _compare_deletes(other_stats, stats, one)
        forks += (zxid for zxid, time in times.items() if other_times.get(zxid, time) != time)
        forks += _compare_with_log(other_times, one)
        forks += list_different_records(one, other)
    return min(forks, default=None)


def list_different_records(one: Disk, other: Disk) -> Iterator[int]:
    """Yield the first zxid with different records for each pair of runs that has one."""
    if all(starmap(_are_identical, product(one.fingerprints, other.fingerprints))):
        return
    for run, other_run in product(one.runs, other.runs):
        first, last = max(run.first, other_run.first), min(run.last, other_run.last)
        if zxid := find_different_record(first, last, [run], [other_run]):
            yield zxid


def have_different_records(one: Disk, other: Disk) -> bool:
    return any(list_different_records(one, other))


def list_inherited_forks(
    one: Disk,
    other: Disk,
    thirds: Iterable[Disk],
    list_different: Callable[[Disk, Disk], Iterable[int]] = list_different_records,
) -> Iterator[int]:
    """Yield the forks between ``other`` and a third log, before a record that this log shares with ``one``."""
    for third in thirds:
        for fork in list_different(third, other):
            later = clip_runs(third.runs, fork, third.last_zxid)
            is_shared = any(clip_runs(one.runs, each.first, each.last) for each in later)
            if is_shared and not any(list_different(third, one)):
                yield fork


def _are_identical(*runs: tuple[int, bytearray]) -> bool:
    """Return whether two runs have equal fingerprints where they overlap, so that no record must be read."""
    (start, earlier), (first, later) = sorted(runs, key=itemgetter(0))
    return later.startswith(memoryview(earlier)[(first - start) * FINGERPRINT_SIZE :][: len(later)])


def share_record(one: Disk, other: Disk) -> bool:
    """Return whether both logs have some zxid."""
    return any(clip_runs(other.runs, run.first, run.last) for run in one.runs)


def has_reversed_times(older: Disk, newer: Disk) -> bool:
    """Return whether the older disk's last transaction has a later time than a higher zxid of its epoch on the newer.

    One clock gives all times of an epoch, so its number was used twice, or that clock was set back.
    """
    end = older.covered_or_logged_zxid

    def list_times(disk: Disk, zxids: Iterable[int]) -> Iterator[tuple[int, int]]:
        logged = ((zxid, time) for zxid in zxids if (time := read_time(disk, zxid)) is not None)
        both = (*logged, *_list_write_times(_read_stats(disk)).items())
        return ((zxid, time) for zxid, time in both if get_epoch(zxid) == get_epoch(end))

    own = (time for zxid, time in list_times(older, [end]) if zxid <= end)
    later = (time for zxid, time in list_times(newer, (run.first for run in newer.runs)) if zxid > end)
    return max(own, default=-math.inf) > min(later, default=math.inf)


def read_time(disk: Disk, zxid: int) -> int | None:
    """Return the time of a record in milliseconds, if the disk's log has it."""
    with suppress(UnreadableError):
        for _, payload in read_segments(clip_runs(disk.runs, zxid, zxid)):
            return decode_txn(payload, "a transaction").time
    return None


def decode_segments(segments: Iterable[LogSegment]) -> Iterator[DecodedTxn]:
    for zxid, payload in read_segments(segments):
        if zxid % PROGRESS_INTERVAL == 0:
            report_progress("comparing the transaction logs")
        yield decode_txn(payload, "a transaction")


def _read_stats(disk: Disk) -> dict[str, StatPersisted]:
    with suppress(UnreadableError):
        return {path: stat for path, stat in disk.read_stats().items() if not path.startswith(SYSTEM_PREFIX)}
    return {}


def _list_write_times(stats: Mapping[str, StatPersisted]) -> dict[int, int]:
    """Return the time of each transaction that a tree shows, by zxid."""
    times: dict[int, int] = {}
    for stat in stats.values():
        times[stat.czxid], times[stat.mzxid] = stat.ctime, stat.mtime
    times.pop(0, None)
    return times


def _compare_deletes(
    stats: Mapping[str, StatPersisted], other_stats: Mapping[str, StatPersisted], other: Disk
) -> Iterator[int]:
    """Yield the zxids at which a tree has deleted a znode that ``other`` still has, if its record there is no delete.

    A delete leaves no time, but it leaves a pzxid that is not the czxid of a child.
    """
    created = {stat.czxid for stat in stats.values()}
    deletes = {
        parent.pzxid
        for path, stat in other_stats.items()
        if path not in stats and (parent := stats.get(get_parent_path(path))) and stat.czxid < parent.pzxid
    }
    for zxid in deletes - created:
        for txn in decode_segments(clip_runs(other.runs, zxid, zxid)):
            has_delete = any(isinstance(each, DeleteTxn) for each in txn.effective_operations)
            if not (has_delete or get_type_name(txn.type) == "closeSession"):
                yield zxid


def _compare_with_log(times: Mapping[int, int], disk: Disk) -> Iterator[int]:
    """Yield the first zxid whose record has another time, if any."""
    for zxid, payload in read_segments(clip_runs(disk.runs, min(times, default=1), max(times, default=0))):
        if zxid % PROGRESS_INTERVAL == 0:
            report_progress("comparing the transaction logs")
        if zxid in times:
            _session, _cxid, _zxid, time, _type = TXN_HEADER.unpack_from(payload)
            if time != times[zxid]:
                yield zxid
                return
