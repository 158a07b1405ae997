"""Finds the disks whose replay skips the end of an epoch, which their zxids alone do not show."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from heapq import nsmallest
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import CreateTxn, SetDataTxn, decode_txn, list_changed_paths
from zabcheck.formats.zxids import FIRST_ZXID, get_counter
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.wrong_replicas import has_zxid_between, list_refuted_links, list_written_zxids
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.log_index import clip_runs, read_segments
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from zabcheck.formats.transactions import TxnBody
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.results.replicas import ReplicaComparison

# The records of an epoch in which versions are compared. They are decoded in Python.
MAX_COMPARED_RECORDS = 10_000
# The possible ends of an epoch for which a tree is built.
MAX_ENDS = 12


def mark_gaps(disks: Mapping[int, Disk], replicas: ReplicaComparison) -> dict[int, Disk]:
    """Return the disks without refuted links, and with `mark_gap` unless a digest confirms their trees."""
    disks = {sid: drop_refuted_links(disk) for sid, disk in disks.items()}
    verified = () if replicas.is_diverged else replicas.verified_snapshots
    return {sid: disk if sid in verified else mark_gap(disk, disks.values()) for sid, disk in disks.items()}


def drop_refuted_links(disk: Disk) -> Disk:
    with suppress(UnreadableError):
        if refuted := list_refuted_links(disk.links, disk.covered_zxid, disk.build_tree):
            links = [link for link in disk.links if link not in refuted]
            return replace(disk, links=links, repaired=disk.repaired and drop_refuted_links(disk.repaired))
    return disk


def mark_gap(disk: Disk, others: Collection[Disk]) -> Disk:
    """Return the disk as an incomplete one if it has lost a log, or the snapshot of a SNAP, before some epoch."""
    own = disk.repaired or disk
    for before, after in _list_epoch_changes(own) if own.is_sound else ():
        if _is_gap(own, before, after, others):
            reason = f"version-2: a log or a snapshot before {after:#x} is missing"
            recovery = replace(own.recovery, reason=reason, last_readable=Hex(before), resumes_at=Hex(after))
            kind = disk.kind if disk.repaired else DiskKind.INCOMPLETE
            links = [link for link in disk.links if link.after != after]
            return replace(disk, kind=kind, links=links, reason=reason, recovery=recovery, repaired=None)
    return disk


def _list_epoch_changes(disk: Disk) -> Iterator[tuple[int, int]]:
    """Yield the first zxid of each epoch that the server replays, after the zxid that precedes it in that replay."""
    before = disk.covered_zxid
    for run in disk.runs:
        if run.first > max(before, FIRST_ZXID) and get_counter(run.first) == 1:
            yield before, run.first
        before = max(before, run.last)


def _is_gap(disk: Disk, before: int, after: int, others: Collection[Disk]) -> bool:
    finished = (each.event for each in disk.directory.snapshots if not each.name.endswith(".tmp"))
    invalid = [each.zxid for each in finished if not each.valid and disk.snapshot_zxid < each.zxid < after]
    has_more = any(_ends_epoch_later(other, before, after) for other in others)
    has_more = has_more or bool(
        disk.mismatch and any(find_end_by_digest(o, disk, after) > before for o in others)
    )
    ends = {
        link.before
        for other in others
        if other.server != disk.server
        for link in other.links
        if link.after == after
    }
    # The disk's own fuzzy snapshot has a write that its log skips, and nothing shows that the epoch omits it.
    is_confirmed = before in ends or after in disk.digests.verified_epoch_starts
    if (has_more or not is_confirmed) and before < disk.snapshot_end < after:
        return True
    if invalid and any(map(get_counter, ends - {before})):
        return True
    # Releases before 3.5.3 replay any log on an empty tree.
    if not (before or disk.snapshot or 0 in ends) and (
        has_more or any(other.covered_zxid for other in others)
    ):
        return True
    if (before, after, True) not in disk.links and after not in disk.digests.verified_epoch_starts:
        # One tree may have kept a discarded write (ZOOKEEPER-1549), unless a digest speaks for it.
        holders = {other.server for other in others if _has_applied_between(other, before, after)}
        holders |= {
            other.server for other in others if has_more and clip_runs(other.runs, before + 1, after - 1)
        }
        if len(holders) > (not disk.mismatch) or _skips_version(disk, before, after):
            return True
    if (mismatch := disk.mismatch) is None or mismatch.zxid != after:
        return False
    if invalid or has_more:
        return True
    # The leader may be at fault if it had fewer znodes, or if another disk has its tree after the same records.
    peers = (
        other for other in others for link in other.links if link[:2] == (before, after) and other.is_sound
    )
    return mismatch.actual < mismatch.expected and all(other.mismatch for other in peers)


@lru_cache(maxsize=8)
def find_end_by_digest(earlier: Disk, disk: Disk, after: int) -> int:
    """Return the transaction of an earlier disk that the digest of the disk's record ``after`` continues, or 0."""
    last, record = earlier.last_zxid, clip_runs(disk.runs, after, after)
    valid = {each.name for each in earlier.directory.snapshots if each.event.valid}
    snapshots = {
        zxid: file for zxid, file in sort_by_zxid(earlier.files, "snapshot") if file.basename in valid
    }

    def compute_excess(end: int) -> int | None:
        start = max((zxid for zxid in snapshots if zxid <= end), default=0)
        segments = [*clip_runs(earlier.runs, start + 1, end), *record]
        return build_trees(TreeInput(snapshots.get(start), segments))[0].excess

    with suppress(UnreadableError):
        excess = compute_excess(last) if earlier.is_sound and 0 < last < after and record else None
        if not (excess and earlier.digests.digest):
            return last if excess == 0 else 0
        # A digest is a sum over the znodes, so the record adds nearly the same amount without a discarded tail.
        wanted = earlier.digests.digest - excess
        tail = read_segments(clip_runs(earlier.runs, last - MAX_COMPARED_RECORDS, last - 1))
        distances = (
            (abs((decode_txn(each, "a transaction").digest or 0) - wanted), -zxid) for zxid, each in tail
        )
        return next((-end for _, end in nsmallest(MAX_ENDS, distances) if compute_excess(-end) == 0), 0)
    return 0


def _has_applied_between(disk: Disk, before: int, after: int) -> bool:
    """Return whether a disk that has reached ``after`` shows a write before it, and fails no digest."""
    if not (before < disk.snapshot_zxid and after <= disk.last_zxid and disk.is_sound) or disk.mismatch:
        return False
    with suppress(UnreadableError):
        return has_zxid_between(list_written_zxids(disk.build_tree()), before, after)
    return False


def _skips_version(disk: Disk, before: int, after: int) -> bool:
    """Return whether an epoch continues a version or a cversion that the disk has not reached. It needs no digest."""
    with suppress(UnreadableError):
        earlier = TreeInput(disk.snapshot, clip_runs(disk.runs, disk.snapshot_zxid + 1, before))
        tree, changed = build_trees(earlier)[0].tree.packed, set[str]()
        records = read_segments(clip_runs(disk.runs, after, disk.last_zxid))
        for _, payload in islice(records, MAX_COMPARED_RECORDS):
            for part in decode_txn(payload, "a transaction").effective_operations:
                path, field, value = _get_counter_update(part)
                if field and path in tree and path not in changed:
                    stat = unpack_node(tree[path]).stat
                    if stat.czxid <= before and value > getattr(stat, field) + 1:
                        return True
                changed.update(list_changed_paths([part]), [path])
    return False


def _get_counter_update(operation: TxnBody | None) -> tuple[str, str, int]:
    """Return the znode and the field of its Stat that an operation increments, if any, and the new value."""
    if isinstance(operation, CreateTxn):
        return get_parent_path(operation.path), "cversion", operation.parent_cversion
    return (
        (operation.path, "version", operation.version) if isinstance(operation, SetDataTxn) else ("", "", 0)
    )


def may_fill_gap(other: Disk, disk: Disk) -> bool:
    """Return whether another disk has transactions that this one skips. Without digests, they may be discarded ones."""
    return any(_ends_epoch_later(other, *change) for change in _list_epoch_changes(disk))


def _ends_epoch_later(disk: Disk, before: int, after: int) -> bool:
    ends = (link.before for link in (*disk.links, disk.last_link) if link and link.after == after)
    return any(end > before and get_counter(end) for end in ends)
