"""Decides which of several differing trees lack committed changes, for the status, the reset and the plan.

More znodes do not make a tree right, since it may keep a discarded create or have missed a delete. Nor does a majority,
since a leader passes its tree on by SNAP. So each difference needs evidence of the right state.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import wrap_int32
from zabcheck.formats.transactions import (
    CloseSessionTxn,
    CreateTxn,
    SetAclTxn,
    SetDataTxn,
    decode_txn,
    list_changed_paths,
)
from zabcheck.formats.zxids import FIRST_ZXID, get_counter, get_epoch
from zabcheck.traces.disks.replay_plan import find_segments
from zabcheck.traces.disks.tree_diff import build_difference
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, read_segments
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.traces.disks.replay_plan import History, Link
    from zabcheck.traces.disks.tree_diff import TreeDiff
    from zabcheck.traces.readers.disks.log_index import LogRun, LogSegment
    from zabcheck.traces.results.replicas import PathDifference

    # By path. The value is ``None`` if the tree lacks the znode.
    _Stats = Mapping[str, StatPersisted | None]

# These identify the last create, change of data and change of ACL.
LOGGED_FIELDS = {"czxid", "mzxid", "aversion"}


def find_incomplete_servers(
    trees: Mapping[int, Mapping[str, bytes]],
    diff: TreeDiff,
    history: History,
    runs: Sequence[LogRun],
    ends: Collection[int],
) -> tuple[int, ...]:
    """Return the servers with another tree than the one that the evidence confirms in every difference, if any.

    ``ends`` has zxids that are certainly in the ``history``.
    """
    differences = [build_difference(path, trees) for path in diff.paths]
    changed = _select_direct_differences(differences)
    if not changed or not all(map(_can_be_logged, changed)):
        return ()
    # One entry for each group of equal trees.
    stats = [_read_stats(trees[group[0]], changed) for group in diff.groups]
    if (changes := _read_explaining_changes(stats, history, runs)) is None:
        return ()
    logged, writes = changes
    right = [
        group
        for group, own in zip(diff.groups, stats, strict=True)
        if _is_confirmed(own, logged, trees, differences)
    ]
    if len(right) != 1:
        return ()
    if any(_has_later_acl(own, stats[diff.groups.index(right[0])]) for own in stats):
        return ()
    wrong = sorted(trees.keys() - right[0])
    # One disk can show a wrong end of an epoch. A write after its confirmed end may have been discarded, not missed.
    missed = {zxid for _, zxid in writes}
    are_writes_committed = all(has_reached(trees[sid], missed, ends) for sid in wrong)
    return tuple(wrong) if are_writes_committed else ()


def _has_later_acl(stats: _Stats, right: _Stats) -> bool:
    """Return whether a tree has a setACL that no log has. It leaves no zxid that would show the end of a snapshot."""
    pairs = ((stat, right[path]) for path, stat in stats.items())
    return any(
        own and other and own.czxid == other.czxid and wrap_int32(own.aversion - other.aversion) > 0
        for own, other in pairs
    )


def may_have_unlogged_deletes(snapshot_zxid: int, runs: Iterable[LogRun], *, has_digest: bool) -> bool:
    """Return whether a snapshot may be ahead of all logs without a sign, so that deleted znodes look lost.

    A server begins a new log with each fuzzy snapshot. If that log is lost, only a digest shows where the snapshot
    ends: the parent of a deleted znode may have been written before the delete changed its pzxid.
    """
    may_be_fuzzy = get_counter(snapshot_zxid) > 0
    return may_be_fuzzy and not has_digest and all(run.first <= snapshot_zxid for run in runs)


def _select_direct_differences(differences: Sequence[PathDifference]) -> list[PathDifference]:
    """Return the differences without those that follow from another: a missed create leaves a cversion behind."""
    parents = {get_parent_path(each.path) for each in differences if each.missing_on}

    def follows_from_child(each: PathDifference) -> bool:
        return each.path in parents and each.fields == ("cversion",) and not each.missing_on

    return [each for each in differences if not follows_from_child(each)]


def _can_be_logged(difference: PathDifference) -> bool:
    """Return whether a transaction may explain the difference. None explains other data under the same Stat."""
    return not difference.fields or not LOGGED_FIELDS.isdisjoint(difference.fields)


def _read_stats(tree: Mapping[str, bytes], differences: Iterable[PathDifference]) -> _Stats:
    return {
        each.path: unpack_node(node).stat if (node := tree.get(each.path)) else None for each in differences
    }


def _read_explaining_changes(
    stats: Sequence[_Stats], history: History, runs: Sequence[LogRun]
) -> tuple[dict[str, dict[str, int]], set[tuple[str, int]]] | None:
    """Return `_read_changes` since the oldest version in ``stats``, or ``None`` if the logs lack one of them."""
    versions = [(path, stat) for own in stats for path, stat in own.items() if stat]
    created: dict[str, int] = {}
    for path, stat in versions:
        created[path] = min(stat.czxid, created.get(path, stat.czxid))
    segments = _select_suffix(history, min(stat.mzxid for _, stat in versions), runs)
    changes = _read_changes(created, segments)
    if changes is None or not segments:
        return changes
    _, writes = changes
    # A write that these logs lack is from another history, or from a part of this one that a disk has lost.
    has_unlogged_write = any(
        stat.mzxid >= segments[0].first and (path, stat.mzxid) not in writes for path, stat in versions
    )
    return None if has_unlogged_write else changes


def _is_confirmed(
    stats: _Stats,
    logged: Mapping[str, Mapping[str, int]],
    trees: Mapping[int, Mapping[str, bytes]],
    differences: Sequence[PathDifference],
) -> bool:
    """Return whether the evidence shows, for every difference, that the tree with these ``stats`` is right."""
    agrees_with_logs = all(_agrees(stats[path], fields) for path, fields in logged.items())
    if not agrees_with_logs:
        return False
    is_all_logged = all(
        each.path in logged and logged[each.path].keys() >= LOGGED_FIELDS.intersection(each.fields)
        for each in differences
        if each.path in stats
    )
    if is_all_logged:
        return True
    # Without the logs, a parent's pzxid can still show a lost create. Nothing shows a lost change of a field.
    is_only_missing = not any(each.fields for each in differences)
    return is_only_missing and all(_has_applied_creates(tree, stats) for tree in trees.values())


def has_reached(tree: Mapping[str, bytes], zxids: Iterable[int], ends: Collection[int]) -> bool:
    """Return whether some change of the tree, or one of the ``ends``, is at or after each zxid in its epoch."""

    def exclude(zxids: Iterable[int], reached: Iterable[int]) -> list[int]:
        last = {get_epoch(zxid): zxid for zxid in sorted(reached)}
        return [zxid for zxid in zxids if zxid > last.get(get_epoch(zxid), 0)]

    later = exclude(zxids, ends)
    return not (later and exclude(later, list_written_zxids(tree)))


def list_written_zxids(tree: Mapping[str, bytes]) -> list[int]:
    """Return the transactions that the Stats show, in order."""
    stats = (unpack_node(node).stat for node in tree.values())
    return sorted({zxid for stat in stats for zxid in (stat.czxid, stat.mzxid, stat.pzxid)})


def has_zxid_between(zxids: Sequence[int], before: int, after: int) -> bool:
    return bisect_right(zxids, before) < bisect_left(zxids, after)


def list_refuted_links(
    links: Iterable[Link], start: int, get_tree: Callable[[], Mapping[str, bytes]]
) -> list[Link]:
    """Return the links before a snapshot that skip writes which its tree has, because a log was deleted since."""
    earlier = [
        link
        for link in links
        if not link.is_certain and FIRST_ZXID < link.after <= start and get_counter(link.after) == 1
    ]
    zxids = list_written_zxids(get_tree()) if earlier else []
    return [link for link in earlier if has_zxid_between(zxids, link.before, link.after)]


def _shows_lost_child(tree: Mapping[str, bytes], path: str, stat: StatPersisted) -> bool:
    """Return whether the parent of a missing znode names its create as the last change to its children."""
    parent = tree.get(get_parent_path(path))
    # Before ZOOKEEPER-3145, the end of a session may leave no pzxid.
    return parent is not None and unpack_node(parent).stat.pzxid == stat.czxid and not stat.ephemeral_owner


def _has_applied_creates(tree: Mapping[str, bytes], stats: _Stats) -> bool:
    """Return whether all the znodes exist, and each parent that lacks some in ``tree`` shows a lost child."""
    is_proven: dict[str, bool] = {}
    for path, stat in stats.items():
        if stat is None:
            return False
        if path not in tree and (parent := get_parent_path(path)) in tree:
            is_proven[parent] = is_proven.get(parent, False) or _shows_lost_child(tree, path, stat)
    return all(is_proven.values())


def _select_suffix(history: History, first: int, runs: Sequence[LogRun]) -> list[LogSegment]:
    """Return the end of the history that the logs have without a gap, but nothing before ``first``."""
    segments: list[LogSegment] = []
    for start, last in reversed(history.list_ranges_after(first - 1)):
        starts = sorted({start, *(run.first for run in runs if start < run.first <= last)})
        segments[:0] = next(filter(None, (find_segments(each, last, runs) for each in starts)), [])
        if not segments or segments[0].first != start:
            break
    return segments


def _read_changes(
    created: Mapping[str, int], segments: Sequence[LogSegment]
) -> tuple[dict[str, dict[str, int]], set[tuple[str, int]]] | None:
    """Return the fields of the Stat that the transactions determine for some znodes, and each change with its zxid.

    A deleted znode has no field. ``created`` has the lowest czxid of each in any tree. The result is ``None`` if a
    znode is created again without a delete, since its leader may have lost the first one.
    """
    changes: dict[str, dict[str, int]] = {}
    writes: set[tuple[str, int]] = set()
    with suppress(UnreadableError):
        for zxid, payload in read_segments(segments):
            if zxid % PROGRESS_INTERVAL == 0:
                report_progress("searching the logs for the differing znodes")
            txn = decode_txn(payload, "a transaction")
            for part in txn.effective_operations:
                if isinstance(part, CloseSessionTxn) and part.paths is None:
                    # Without its create, a znode may be an ephemeral of this session.
                    changes = {
                        path: {} if each.get("ephemeral_owner") == txn.session else each
                        for path, each in changes.items()
                        if not each or "czxid" in each
                    }
                for path in filter(created.__contains__, list_changed_paths([part])):
                    writes.add((path, zxid))
                    if isinstance(part, SetDataTxn):
                        changes.setdefault(path, {})["mzxid"] = zxid
                    elif isinstance(part, SetAclTxn):
                        changes.setdefault(path, {})["aversion"] = part.version
                    elif isinstance(part, CreateTxn):
                        if created[path] < zxid and changes.get(path) != {}:
                            return None
                        owner = {"ephemeral_owner": txn.session} if part.ephemeral else {}
                        changes[path] = {"czxid": zxid, "mzxid": zxid, "aversion": 0, **owner}
                    else:
                        changes[path] = {}
        return changes, writes
    return None


def _agrees(stat: StatPersisted | None, logged: Mapping[str, int]) -> bool:
    return bool(stat) == bool(logged) and all(getattr(stat, name) == value for name, value in logged.items())
