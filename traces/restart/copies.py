"""Reads the copies of disks, and compares them with the disks."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import CURRENT_EPOCH, EPOCH_FILES
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.gaps import drop_refuted_links, mark_gap
from zabcheck.traces.disks.unlinked import list_missed_writes
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.restart.doubts import compare_logs
from zabcheck.traces.restart.ranges import Ranges
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.traces.disks.account import Disk, DiskReader
    from zabcheck.traces.restart.epochs import Epochs


def read_copies(reader: DiskReader, found: Mapping[int, Disk]) -> dict[Disk, str]:
    """Return the folder of each copy, by the disk that its restore would give."""
    folders: dict[Disk, str] = {}
    for sid in sorted(found.keys() & reader.recording.layouts.keys()):
        copies = reader.recording.layouts[sid].join_copies().items()
        own = {reader.read_repaired(sid, files, DiskKind.RESTORED): folder for folder, files in copies}
        parts = [copy for copy in own if bool(copy.runs) != bool(copy.snapshot)]
        if parts and (whole := _put_back(reader, found[sid], parts)):
            for part in (each for each in parts if {*each.files} & {*whole.files}):
                own[whole] = own.pop(part)
        folders |= {
            mark_gap(drop_refuted_links(copy), found.values()): folder for copy, folder in own.items()
        }
    return folders


def _put_back(reader: DiskReader, disk: Disk, parts: Sequence[Disk]) -> Disk | None:
    """Return the disk with the logs or snapshots that were moved out of it, unless its server has run without them."""
    ordered = sorted((disk, *parts), key=lambda each: (each.last_zxid, each is disk))
    logs = {zxid: log for each in ordered for zxid, log in sort_by_zxid(each.files, "log")}
    epochs = [file for file in disk.files if file.basename in EPOCH_FILES]
    pooled = reader.read(disk.server, [*logs.values(), *epochs], is_changed=True)
    is_gain = pooled.last_zxid > disk.last_zxid or not disk.is_whole
    if not is_gain or get_epoch(pooled.last_zxid) < disk.current_epoch:
        return None
    bases = (each for each in ordered if each.snapshot and each.snapshot_end <= pooled.last_zxid)
    for base in sorted(bases, key=lambda each: -each.snapshot_zxid):
        snapshots = (file for _, file in sort_by_zxid(base.files, "snapshot"))
        whole = reader.read_repaired(disk.server, [*snapshots, *pooled.files], DiskKind.RESTORED)
        if whole.is_sound:
            return replace(whole, is_combined=True)
    return None


class Copies:
    """The copies in a recording, compared with the servers' disks and backups."""

    def __init__(self, folders: Mapping[Disk, str], disks: Sequence[Disk], epochs: Epochs) -> None:
        self.folders, self._disks = folders, disks
        self._newest = max((max(disk.last_zxid, disk.snapshot_end) for disk in disks), default=0)
        # The results of `_put_back`, unless a later transaction suggests that they are only an older backup.
        self.completed = {
            copy.server: copy
            for copy in folders
            if copy.is_combined and not copy.recovery.reason and copy.last_zxid >= self._newest
        }
        self.needed: list[Disk] = []  # they are from the last epoch, or no sound disk has their end
        self.ahead: list[Disk] = []  # of those, the ones whose end no disk has at all
        self.omitted: list[Disk] = []  # instead of `needed`, if an established epoch omits their end
        self.unlogged: list[Disk] = []  # ahead only by the writes that entered a fuzzy snapshot
        for copy in folders:
            self._classify(copy, disks, epochs)

    def find_joined_epoch(self, disk: Disk) -> int:
        """Return the ``currentEpoch`` of a disk or a copy, also if that file was moved away or was left behind."""
        if any(file.basename == CURRENT_EPOCH for file in disk.files):
            return disk.current_epoch
        if disk in self.folders:
            others = [each for each in self._disks if get_epoch(each.last_zxid) <= disk.current_epoch]
        else:
            others = [copy for copy in self.folders if not copy.last_zxid]
        return max(each.current_epoch for each in (disk, *others) if each.server == disk.server)

    def list_loggers(self, zxid: int) -> set[int]:
        """Return the servers that have logged a transaction, according to their copies."""
        return {copy.server for copy in self.folders for run in copy.runs if run.first <= zxid <= run.last}

    def _classify(self, copy: Disk, disks: Sequence[Disk], epochs: Epochs) -> None:
        ranges, epoch = Ranges([*disks, copy]), self.find_joined_epoch(copy)

        def is_contradicted(disk: Disk) -> bool:
            """Return whether a disk lacks writes of the copy that the ranges do not show."""
            starts = (link for link in disk.links if get_counter(link.after) == 1)
            if copy.shown_zxid > copy.last_zxid and any(
                link.before < copy.shown_zxid < link.after for link in starts
            ):
                return True
            is_unlinked = ranges.is_assumed(disk, copy.last_zxid) and copy.is_sound
            return any(compare_logs([disk, copy])) or (is_unlinked and bool(list_missed_writes(copy, disk)))

        end = {*ranges.list_history(copy)[-1:]}
        holders = [
            disk for disk in disks if end <= {*ranges.list_history(disk)} and not is_contradicted(disk)
        ]
        later = [disk for disk in disks if disk.is_whole and disk not in holders]
        if not end or any((disk.repaired or disk).is_sound for disk in holders):
            self.unlogged += [copy] * (copy.snapshot_end > self._newest)
            self.needed += [copy] * (
                copy.is_whole and not epochs.is_established_after(copy.current_epoch, disks)
            )
        elif not holders and epochs.is_established_after(epoch, later) and not _continues_fork(copy, disks):
            self.omitted.append(copy)
        else:
            self.needed.append(copy)
            self.ahead += [copy] * (not holders)


def _continues_fork(copy: Disk, disks: Sequence[Disk]) -> bool:
    """Return whether a copy continues a disk whose log contradicts a later epoch's. That disk is a choice anyway."""
    earlier = [disk for disk in disks if disk.runs and disk.current_epoch <= copy.current_epoch]
    own = (disk for disk in earlier if not any(compare_logs([disk, copy])))
    return any(any(compare_logs([disk, other])) for disk in own for other in disks if other not in earlier)
