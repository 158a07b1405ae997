"""Finds the disks whose replay skips the end of an epoch, which their zxids alone do not show."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, make_zxid
from zabcheck.traces.event import Hex
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from zabcheck.traces.disks.account import Disk

FIRST_ZXID = make_zxid(1) + 1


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
    ends = {
        link.before
        for other in others
        if other.server != disk.server
        for link in other.links
        if link.after == after
    }
    if invalid and any(map(get_counter, ends - {before})):
        return True
    # Releases before 3.5.3 replay any log on an empty tree.
    if not (before or disk.snapshot or 0 in ends) and (
        has_more or any(other.covered_zxid for other in others)
    ):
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


def may_fill_gap(other: Disk, disk: Disk) -> bool:
    """Return whether another disk has transactions that this one skips. Without digests, they may be discarded ones."""
    return any(_ends_epoch_later(other, *change) for change in _list_epoch_changes(disk))


def _ends_epoch_later(disk: Disk, before: int, after: int) -> bool:
    return any(
        link.after == after and link.before > before and get_counter(link.before) for link in disk.links
    )
