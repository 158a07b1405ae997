"""Compares the trees of two disks that no log links, as after a purge.

Their Stats can show two histories, but never that there is only one.
"""

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.java_compat import wrap_int32

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk


def has_other_history(older: Disk, newer: Disk) -> bool:
    """Return whether the trees show that the newer disk does not continue the older one."""
    own, surviving = _list_creations(older, newer)
    return not surviving <= own or any(list_missed_writes(older, newer))


def _list_creations(older: Disk, newer: Disk) -> Iterator[set[tuple[int, int, str]]]:
    """Yield the znodes of each disk that were created by the last zxid of the older one."""
    for disk in (older, newer):
        stats, last = disk.read_stats(), older.covered_or_logged_zxid
        yield {(stat.czxid, stat.ctime, path) for path, stat in stats.items() if 0 < stat.czxid <= last}


def list_missed_writes(older: Disk, newer: Disk) -> Iterator[str]:
    """Yield the znodes with a write on the older disk that the history of the newer one cannot have.

    Their version has not advanced, or their parent shows that they were not deleted.
    """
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
