"""Compares the trees of two disks that no log links, as after a purge. Only their Stats can show two histories.

The last write that both trees show *confirms* the transactions before it. The operator must choose in these cases:

- The Stats conflict.
- The newer disk has logged all later transactions, and lacks a persistent znode that none of them deletes.
- The newer tree lacks a persistent znode of the older one, because a lost znode looks like a deleted one. For a copy,
  which no start touches, this applies only if the znode's creation is not confirmed.
- The servers' logs show a lost or restored disk or a digest mismatch, or an epoch's times contradict its zxids. Every
  missing znode and every unconfirmed write then counts.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.java_compat import wrap_int32
from zabcheck.formats.transactions import DeleteTxn
from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.disks.forks import decode_segments
from zabcheck.traces.readers.disks.log_index import clip_runs

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.traces.disks.account import Disk


def may_precede(older: Disk, newer: Disk) -> bool:
    """Return whether the trees support that one history continues the other.

    The older disk must have each znode of the newer that was created by its last zxid, and there must be one.
    """
    own, surviving = _list_creations(older, newer)
    return bool(surviving or not own) and not has_other_history(older, newer)


def has_other_history(older: Disk, newer: Disk) -> bool:
    """Return whether the trees show that the newer disk does not continue the older one."""
    own, surviving = _list_creations(older, newer)
    return not surviving <= own or bool(list_missed_writes(older, newer))


def have_same_beginning(older: Disk, newer: Disk) -> bool:
    """Return whether the trees share a znode, and have no different ones that were created by one zxid."""
    own, surviving = _list_creations(older, newer)
    return bool(own & surviving) and {czxid for czxid, *_ in own}.isdisjoint(
        czxid for czxid, *_ in surviving - own
    )


def list_unconfirmed_writes(older: Disk, newer: Disk, *, is_suspect: bool) -> list[str]:
    """Return the persistent znodes with a write on the older disk that the newer one may have lost, and not undone.

    The newer history has all writes up to the last one that both trees show. Its later zxids of an epoch suggest that
    it has the rest too, but a restored quorum repeats them. And no Stat tells a lost znode from a deleted one. So a
    missing znode counts, unless it is a confirmed one of a copy, which no start touches. If other evidence shows that
    the newer disk ``is_suspect``, every missing znode and every later write counts.
    """
    old, new = older.read_stats(), newer.read_stats()
    confirmed = find_last_common_write(old, new)

    def is_passed(zxid: int) -> bool:
        epoch = get_epoch(zxid)
        return zxid <= newer.last_writes.get(epoch, 0) or get_epoch(newer.covered_zxid) == epoch

    def is_unconfirmed(path: str, stat: StatPersisted) -> bool:
        is_missing = path not in new or new[path].czxid != stat.czxid
        is_at_risk = is_missing and (is_suspect or older.is_as_found or stat.czxid > confirmed)
        if stat.mzxid <= confirmed:
            return is_at_risk
        return is_passed(stat.mzxid) and (is_at_risk or is_suspect)

    return sorted(
        path
        for path, stat in old.items()
        if stat.mzxid <= older.covered_or_logged_zxid
        and not stat.ephemeral_owner
        and is_unconfirmed(path, stat)
    )


def list_undeleted_znodes(older: Disk, newer: Disk) -> list[str]:
    """Return the persistent znodes that the newer disk lacks, although it has all later records and no delete."""
    end = older.covered_or_logged_zxid
    may_have_unlogged_deletes = newer.snapshot_end > newer.last_zxid
    if may_have_unlogged_deletes or not logs_all_changes(older, newer):
        return []
    tree = newer.build_tree()
    missing = {
        path
        for path, stat in older.read_stats().items()
        if path not in tree and stat.czxid <= end and not stat.ephemeral_owner
    }
    for txn in decode_segments(clip_runs(newer.runs, end + 1, newer.last_zxid) if missing else ()):
        missing -= {part.path for part in txn.effective_operations if isinstance(part, DeleteTxn)}
    return sorted(missing)


def logs_all_changes(older: Disk, newer: Disk) -> bool:
    """Return whether the logs of the newer disk have the last record of the older one, and all that follow."""
    end = older.covered_or_logged_zxid
    return older.has_record(end) and newer.has_records_from(end)


def find_last_common_write(one: Mapping[str, StatPersisted], other: Mapping[str, StatPersisted]) -> int:
    """Return the last zxid that two trees show with the same time and znode, or 0."""
    return max((zxid for zxid, *_ in list_shown_writes(one) & list_shown_writes(other)), default=0)


def list_shown_writes(stats: Mapping[str, StatPersisted]) -> set[tuple[int, int, str]]:
    """Return the zxid, the time and the znode of each write that a tree shows."""
    return {
        (*each, path)
        for path, stat in stats.items()
        for each in ((stat.czxid, stat.ctime), (stat.mzxid, stat.mtime))
    }


def _list_creations(older: Disk, newer: Disk) -> Iterator[set[tuple[int, int, str]]]:
    """Yield the znodes of each disk that were created by the last zxid of the older one."""
    for disk in (older, newer):
        stats, last = disk.read_stats(), older.covered_or_logged_zxid
        yield {(stat.czxid, stat.ctime, path) for path, stat in stats.items() if 0 < stat.czxid <= last}


def list_missed_writes(older: Disk, newer: Disk) -> list[str]:
    """Return the znodes with a write on the older disk that the history of the newer one cannot have."""
    return sorted(_list_missed(older, newer))


def _list_missed(older: Disk, newer: Disk) -> Iterator[str]:
    """Yield the znodes whose version has not advanced, or whose parent shows that they were not deleted."""
    old, new = older.read_stats(), newer.read_stats()
    last, end = older.covered_or_logged_zxid, newer.covered_or_logged_zxid
    kept = {path for path, stat in old.items() if path in new and new[path].czxid == stat.czxid}
    added = Counter(
        parent
        for path, stat in new.items()
        if (parent := get_parent_path(path)) in kept and stat.czxid > max(last, old[parent].pzxid)
    )
    parents_of_gone = {get_parent_path(path) for path in old.keys() - kept if not old[path].ephemeral_owner}
    for path, stat in old.items():
        if stat.mzxid > end:
            continue  # it entered a fuzzy snapshot
        if path in kept:
            later = new[path]
            is_changed = (later.mzxid, later.mtime) != (stat.mzxid, stat.mtime)
            # No field has the zxid of a setACL, so the newer disk must be past all that entered the older snapshot.
            lacks_acl = wrap_int32(later.aversion - stat.aversion) < 0 and older.snapshot_end <= last <= end
            is_behind = later.mzxid <= stat.mzxid or wrap_int32(later.version - stat.version) <= 0
            # Children that were created and deleted again leave only the cversion.
            creates = wrap_int32(later.cversion - stat.cversion)
            lacks_create = creates < added[path] and stat.pzxid <= last <= end and path not in parents_of_gone
            if lacks_acl or lacks_create or (is_changed and is_behind):
                yield path
        # Before ZOOKEEPER-3145, the end of a session may leave no pzxid. A cversion counts only the creates.
        elif (parent := get_parent_path(path)) in kept and not stat.ephemeral_owner:
            creates = wrap_int32(new[parent].cversion - old[parent].cversion)
            if new[parent].pzxid <= last or (creates < added[parent] and old[parent].pzxid <= end):
                yield path
