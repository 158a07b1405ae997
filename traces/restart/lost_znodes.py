"""Finds the znodes that a tree has lost. All the trees that the servers load may have, so older snapshots count too."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.restart.combined import LogChain

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.disks.account import Disk, DiskReader


def find_better_tree(reader: DiskReader, disk: Disk, supplied: Sequence[Disk]) -> Disk | None:
    """Return the disk with an older snapshot that gives it further znodes, or the digests that its own tree fails."""
    with suppress(UnreadableError):
        for older in _list_older_disks(reader, disk, supplied):
            if disk.mismatch and not older.mismatch:
                return older
            if {*disk.build_tree()} < {*older.build_tree()} and has_lost_znodes(disk, older, supplied):
                return older
    return None


def _list_older_disks(reader: DiskReader, disk: Disk, supplied: Sequence[Disk]) -> Iterator[Disk]:
    """Yield the disk with the oldest snapshot of each supplied one from which the logs lead to its end."""
    chains = (LogChain(disk, base, supplied) for base in dict.fromkeys((disk, *supplied)))
    oldest = [(start, file, chain) for chain in chains for file, start in [*chain.snapshots.items()][:1]]
    for start, snapshot, chain in sorted(oldest, key=lambda each: each[0]):
        older = chain.build_disk(reader, snapshot) if start < disk.covered_zxid else None
        if older and older.snapshot_end <= disk.last_zxid:
            yield older
            if not start:
                return  # no snapshot is better than that of the empty tree


def list_lacking(disk: Disk, other: Disk) -> list[str]:
    """Return the znodes of the other that a disk lacks, although they were created by its last zxid."""
    own, last = disk.build_tree(), disk.covered_or_logged_zxid
    return sorted(path for path, stat in other.read_stats().items() if path not in own and stat.czxid <= last)


def has_lost_znodes(disk: Disk, other: Disk, supplied: Sequence[Disk]) -> bool:
    """Return whether a disk lacks znodes of the other, and all are persistent ones whose creates it has applied."""
    own, whole, last = disk.read_stats(), other.read_stats(), disk.covered_or_logged_zxid
    lost = {path: whole[path] for path in list_lacking(disk, other)}
    # A later pzxid shows a delete that the other has missed.
    parents = {*map(get_parent_path, lost)} & own.keys()
    if not lost or any(own[path].pzxid > whole[path].pzxid for path in parents):
        return False
    # A log keeps the proposals that a SNAP has superseded, so one disk alone does not show where an epoch ends.
    links = {(each.server, link) for each in (other, *supplied) for link in each.links if link.after <= last}
    ends = (
        link.before
        for server, link in links
        if link.is_certain
        or any(each[:2] == link[:2] and sid != server for sid, each in links)
        or (link in other.links and link.after in other.digests.verified_epoch_starts)
    )
    changes = (max(stat.mzxid, stat.pzxid) for stat in own.values())
    applied = {get_epoch(zxid): zxid for zxid in sorted({disk.covered_zxid, last, *ends, *changes})}
    return all(
        not each.ephemeral_owner and each.czxid <= applied.get(get_epoch(each.czxid), 0)
        for each in lost.values()
    )
