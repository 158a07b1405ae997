"""Compares the tree of a disk with the one that its older snapshots and its logs give."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.disks.recovery import is_logged_since
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.results.recovery import LoadFaults
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.disks.account import Disk, DiskReader


def list_older_disks(reader: DiskReader, disk: Disk) -> Iterator[Disk]:
    """Yield the disk with each older snapshot from which it starts correctly, the oldest first."""
    for zxid, snapshot in sort_by_zxid(disk.files, "snapshot"):
        if zxid < disk.snapshot_zxid and is_logged_since(disk.directory, zxid):
            files = [
                each for each in disk.files if each is snapshot or not each.basename.startswith("snapshot.")
            ]
            if (older := reader.read_repaired(disk.server, files, DiskKind.COPIED)).is_sound:
                yield replace(older, cut=older.cut or disk.cut, is_combined=True)


def find_lost_znodes(reader: DiskReader, disk: Disk) -> tuple[LoadFaults, Disk] | None:
    """Return the znodes that a tree has lost although no record deletes them, and the older disk that has them."""
    with suppress(UnreadableError):
        for older in islice(list_older_disks(reader, disk), 1):
            own, whole = disk.build_tree(), older.build_tree()
            lost = {path: unpack_node(whole[path]).stat for path in sorted({*whole} - {*own})}
            if not lost or len(own) + len(lost) != len(whole):
                return None
            # A SNAP may have superseded the end of an epoch, so the tree must show that it has applied each create.
            zxids = sorted({disk.covered_zxid, *(unpack_node(node).stat.mzxid for node in own.values())})
            applied = {get_epoch(zxid): zxid for zxid in zxids}
            if all(
                not each.ephemeral_owner and each.czxid <= applied.get(get_epoch(each.czxid), 0)
                for each in lost.values()
            ):
                return LoadFaults(tuple(lost)), older
    return None
