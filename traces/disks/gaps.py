"""Finds the disks whose replay skips the end of an epoch, which their zxids alone do not show.

Without digests, a gap that all disks share shows only if one of the next `MAX_COMPARED_RECORDS` transactions touches a
znode that the missing ones changed, or creates a sibling of a znode that they created.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from heapq import nsmallest
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import CreateTxn, SetDataTxn, decode_txn, list_changed_paths
from zabcheck.formats.zxids import FIRST_ZXID, get_counter
from zabcheck.traces.disks.equal_records import replays_reused_zxid
from zabcheck.traces.disks.forks import list_different_records
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.replay_plan import Link
from zabcheck.traces.disks.wrong_replicas import has_zxid_between, list_refuted_links, list_written_zxids
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.log_index import clip_runs, read_segments
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from zabcheck.formats.transactions import TxnBody
    from zabcheck.traces.disks.account import Disk

# The records of an epoch in which versions are compared. They are decoded in Python.
MAX_COMPARED_RECORDS = 10_000
# The possible ends of an epoch for which a tree is built.
MAX_ENDS = 12


def mark_gaps(disks: Sequence[Disk]) -> dict[Disk, Disk]:
    """Return each disk without refuted links, and with `_mark_gap` unless the digests confirm its tree."""
    linked = {disk: _drop_refuted_links(disk) for disk in disks}
    marked = {}
    for found, disk in linked.items():
        with_gap = _mark_gap(disk, linked.values())
        is_confirmed = with_gap is disk or (disk.digests.matches_last_record and not disk.mismatch)
        marked[found] = disk if is_confirmed else with_gap
    return marked


def _drop_refuted_links(disk: Disk) -> Disk:
    with suppress(UnreadableError):
        if refuted := list_refuted_links(disk.links, disk.covered_zxid, disk.build_tree):
            links = [link for link in disk.links if link not in refuted]
            return replace(disk, links=links, repaired=disk.repaired and _drop_refuted_links(disk.repaired))
    return disk


def _mark_gap(disk: Disk, others: Collection[Disk]) -> Disk:
    """Return the disk as an incomplete one if it has lost a log, or the snapshot of a SNAP, before some epoch."""
    own = disk.repaired or disk
    for before, after in _list_epoch_changes(own) if own.is_sound else ():
        related = [each for each in others if _may_have_epoch(each, own, after)]
        if _is_gap(_EpochChange(own, before, after, related)):
            reason = f"version-2: a log or a snapshot before {after:#x} is missing"
            recovery = replace(own.recovery, reason=reason, last_readable=Hex(before), resumes_at=Hex(after))
            kind = disk.kind if disk.repaired else DiskKind.INCOMPLETE
            links = [link for link in disk.links if link.after != after]
            return replace(disk, kind=kind, links=links, reason=reason, recovery=recovery, repaired=None)
    return disk


def _may_have_epoch(other: Disk, disk: Disk, start: int) -> bool:
    """Return whether another disk can show where an epoch began. After a restore, it may have another history."""
    if other is disk:
        return True
    # Its earlier transactions are then no evidence, unless the disk also fails a digest.
    if any(link.before < start < link.after for link in other.links) and not disk.mismatch:
        return False
    with suppress(UnreadableError):
        return all(zxid > start for zxid in list_different_records(other, disk))
    return True


def _list_epoch_changes(disk: Disk) -> Iterator[tuple[int, int]]:
    """Yield the first zxid of each epoch that the server replays, after the zxid that precedes it in that replay."""
    before = disk.covered_zxid
    for run in disk.runs:
        if run.first > max(before, FIRST_ZXID) and get_counter(run.first) == 1:
            yield before, run.first
        before = max(before, run.last)


@dataclass(frozen=True)
class _EpochChange:
    """A disk's replay of ``after``, the first zxid of an epoch, directly after ``before``."""

    disk: Disk
    before: int
    after: int
    others: Collection[Disk]  # may include the disk itself, and its server's copies

    @cached_property
    def other_ends(self) -> set[int]:
        """The zxids that precede `after` on the disks of other servers."""
        links = (link for other in self.others if other.server != self.disk.server for link in other.links)
        return {link.before for link in links if link.after == self.after}

    @cached_property
    def has_later_logged_end(self) -> bool:
        """Whether some disk has the record `after`, and continues transactions after `before` with it."""
        return any(_ends_epoch_later(other.links, self.before, self.after) for other in self.others)

    @cached_property
    def has_later_end(self) -> bool:
        """Whether some disk shows that the epoch began with transactions after `before`."""
        if any(_ends_epoch_later(other.all_links, self.before, self.after) for other in self.others):
            return True
        # A disk that never reached the epoch has no link to it. Its tree may still fit the digest that this one fails.
        return self.disk.mismatch is not None and any(
            _find_end_by_digest(other, self.disk, self.after) > self.before for other in self.others
        )

    @property
    def has_invalid_snapshot(self) -> bool:
        """Whether the server skips a snapshot before the epoch, which may be that of a SNAP."""
        finished = (each.event for each in self.disk.directory.snapshots if not each.name.endswith(".tmp"))
        return any(not each.valid and self.disk.snapshot_zxid < each.zxid < self.after for each in finished)

    @property
    def is_verified_by_digest(self) -> bool:
        return self.after in self.disk.digests.verified_epoch_starts


def _is_gap(change: _EpochChange) -> bool:
    """Return whether the replay skips transactions, which takes evidence: any zxid may be the last of its epoch."""
    return (
        _skips_write_of_own_snapshot(change)
        or _has_lost_received_snapshot(change)
        or _starts_from_empty_tree(change)
        or _may_lack_log_with_writes(change)
        or _fails_digest_by_own_fault(change)
    )


def _skips_write_of_own_snapshot(change: _EpochChange) -> bool:
    """Return whether the fuzzy snapshot has a write that the log skips, and the epoch is not known to omit it."""
    if not change.before < change.disk.snapshot_end < change.after:
        return False
    is_end_confirmed = change.before in change.other_ends or change.is_verified_by_digest
    return change.has_later_end or not is_end_confirmed


def _has_lost_received_snapshot(change: _EpochChange) -> bool:
    """Return whether a snapshot is invalid, and another server or a version shows another start of the epoch.

    A log lacks what a SNAP delivered, and keeps the proposals that it superseded, so that end may be later or earlier.
    """
    if not change.has_invalid_snapshot:
        return False
    # A zxid with counter 0 only names a snapshot, and does not show which transaction was the last.
    if any(get_counter(end) for end in change.other_ends - {change.before}):
        return True
    return not change.is_verified_by_digest and _repeats_version(change.disk, change.before, change.after)


def _starts_from_empty_tree(change: _EpochChange) -> bool:
    """Return whether the log is replayed on nothing, as releases before 3.5.3 do, although the ensemble had data."""
    has_earlier_data = change.before or change.disk.snapshot
    is_first_epoch_with_data = 0 in change.other_ends
    if has_earlier_data or is_first_epoch_with_data:
        return False
    return change.has_later_end or any(other.covered_zxid for other in change.others)


def _may_lack_log_with_writes(change: _EpochChange) -> bool:
    """Return whether a log file may be missing here, and other disks or the znodes' versions show writes in it."""
    disk, before, after = change.disk, change.before, change.after
    are_adjacent_in_one_file = Link(before, after, is_certain=True) in disk.links
    if are_adjacent_in_one_file or change.is_verified_by_digest:
        return False
    # A record may be a discarded proposal, so it counts only if the epoch is known to begin later. An idle disk does
    # not show that by itself, because a restored quorum may have used the epoch's number again.
    begins_later = change.has_later_end if disk.mismatch else change.has_later_logged_end
    holders = {
        other.server
        for other in change.others
        if _has_applied_between(other, before, after)
        or (begins_later and clip_runs(other.runs, before + 1, after - 1))
    }
    # One tree may have kept a discarded write (ZOOKEEPER-1549). It suffices only if this disk also fails a digest.
    needed_holders = 1 if disk.mismatch else 2
    return len(holders) >= needed_holders or _skips_version(disk, before, after)


def _fails_digest_by_own_fault(change: _EpochChange) -> bool:
    """Return whether the digests begin to differ with the epoch, and not because the leader's tree was wrong."""
    mismatch = change.disk.mismatch
    if mismatch is None or mismatch.zxid != change.after:
        return False
    if change.has_invalid_snapshot or change.has_later_end:
        return True
    # A leader that loaded a later snapshot has skipped the second record of a reused zxid.
    if replays_reused_zxid(change.disk.runs, change.disk.covered_zxid):
        return False
    # A digest is a sum over the znodes, so the leader may have lacked some unless its digest is the larger one.
    has_fewer_znodes = mismatch.actual < mismatch.expected
    # If the same two records give another disk the leader's tree, no record is missing between them.
    is_link_confirmed = any(
        link[:2] == (change.before, change.after) and other.is_sound and not other.mismatch
        for other in change.others
        for link in other.links
    )
    return has_fewer_znodes and not is_link_confirmed


@lru_cache(maxsize=8)
def _find_end_by_digest(earlier: Disk, disk: Disk, after: int) -> int:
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
    return any(step > 1 for step in _list_version_steps(disk, before, after))


def find_contradicted_end(disk: Disk) -> int | None:
    """Return a transaction that the disk replays last before an epoch, although that epoch's versions omit a write."""
    for before, after in _list_epoch_changes(disk):
        if after not in disk.digests.verified_epoch_starts and _repeats_version(disk, before, after):
            return before
    return None


def _repeats_version(disk: Disk, before: int, after: int) -> bool:
    """Return whether an epoch gives a znode a version or a cversion that it had before, so that it omits a write."""
    is_fuzzy = disk.snapshot_end > before
    return not is_fuzzy and any(step < 1 for step in _list_version_steps(disk, before, after))


def _list_version_steps(disk: Disk, before: int, after: int) -> Iterator[int]:
    """Yield the amount by which the first write to each znode from ``after`` on advances its counter at ``before``.

    A write to a missing znode advances nothing.
    """
    with suppress(UnreadableError):
        earlier = TreeInput(disk.snapshot, clip_runs(disk.runs, disk.snapshot_zxid + 1, before))
        tree, changed = build_trees(earlier)[0].tree.packed, set[str]()
        records = read_segments(clip_runs(disk.runs, after, disk.last_zxid))
        for _, payload in islice(records, MAX_COMPARED_RECORDS):
            for part in decode_txn(payload, "a transaction").effective_operations:
                path, field, value = _get_counter_update(part)
                if field and path not in changed:
                    stat = unpack_node(tree[path]).stat if path in tree else None
                    if stat is None or stat.czxid <= before:
                        yield value - getattr(stat, field) if stat else 0
                changed.update(list_changed_paths([part]), [path])


def _get_counter_update(operation: TxnBody | None) -> tuple[str, str, int]:
    """Return the znode and the field of its Stat that an operation increments, if any, and the new value."""
    if isinstance(operation, CreateTxn):
        return get_parent_path(operation.path), "cversion", operation.parent_cversion
    return (
        (operation.path, "version", operation.version) if isinstance(operation, SetDataTxn) else ("", "", 0)
    )


def _ends_epoch_later(links: Iterable[Link], before: int, after: int) -> bool:
    ends = (link.before for link in links if link.after == after)
    return any(end > before and get_counter(end) for end in ends)
