"""Reads the copies of disks, and compares them with the disks."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import CURRENT_EPOCH
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.forks import find_fork, have_different_records, list_inherited_forks
from zabcheck.traces.disks.gaps import drop_refuted_links, mark_gap
from zabcheck.traces.disks.unconfirmed_records import list_unconfirmed_records
from zabcheck.traces.disks.unlinked import (
    has_other_history,
    have_same_beginning,
    list_missed_writes,
    list_undeleted_znodes,
)
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.restart.combined import has_false_link
from zabcheck.traces.restart.ranges import Ranges
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from zabcheck.traces.disks.account import Disk, DiskReader
    from zabcheck.traces.restart.doubts import TreeComparer
    from zabcheck.traces.restart.epochs import Epochs


def read_copies(reader: DiskReader, found: Mapping[int, Disk]) -> dict[Disk, str]:
    """Return the folder of each copy, by the disk that its restore would give."""
    folders: dict[Disk, str] = {}
    sids = sorted(found.keys() & reader.recording.layouts.keys())
    by_server = {sid: dict(_read_folders(reader, found[sid])) for sid in sids}
    supplied = [*found.values(), *chain(*by_server.values())]
    for sid, own in by_server.items():
        parts = [copy for copy in own if bool(copy.runs) != bool(copy.snapshot)]
        if parts and (whole := _put_back(reader, found[sid], parts, supplied)):
            for part in (each for each in parts if {*each.files} & {*whole.files}):
                shows_later_epoch = part.accepted_epoch > whole.accepted_epoch
                own[whole] = own[part] if shows_later_epoch else own.pop(part)
        folders |= {
            mark_gap(drop_refuted_links(copy), found.values()): folder for copy, folder in own.items()
        }
    return folders


def _read_folders(reader: DiskReader, disk: Disk) -> Iterator[tuple[Disk, str]]:
    """Yield the copies of one server, each with its folder."""
    layout = reader.recording.layouts[disk.server]
    read = partial(reader.read_repaired, disk.server, kind=DiskKind.RESTORED)
    for folder, files in layout.join_copies().items():
        copy = read(files)
        parts = {name: part for name, part in layout.copies.items() if {*part} & {*files}}
        may_be_unrelated = disk.lacks_logs or len({PurePosixPath(name).name for name in parts}) > 1
        # Joined with a later snapshot, logs that were moved out of a disk would not count.
        if copy.ends_in_snapshot and may_be_unrelated and len(parts) > 1:
            yield from ((read(part), name) for name, part in parts.items())
        else:
            yield copy, folder


def _put_back(reader: DiskReader, disk: Disk, parts: Sequence[Disk], others: Sequence[Disk]) -> Disk | None:
    """Return the disk with the logs or snapshots that were moved out of it, unless its server has run without them."""
    logged = max((run.last for each in (disk, *parts) for run in each.runs), default=0)
    reached = [each for each in (disk, *parts) if (each.snapshot_end or each.covered_zxid) <= logged]
    ordered = sorted(dict.fromkeys((disk, *reached)), key=lambda each: (each.last_zxid, each is disk))
    logs = {zxid: log for each in ordered for zxid, log in sort_by_zxid(each.files, "log")}
    epochs = next((each.epoch_files for each in (disk, *reversed(ordered)) if each.epoch_files), [])
    pooled = reader.read(disk.server, [*logs.values(), *epochs], is_changed=True)
    is_gain = pooled.last_zxid > disk.last_zxid or not disk.is_whole
    if not is_gain or get_epoch(pooled.last_zxid) < max(disk.current_epoch, pooled.current_epoch):
        return None
    bases = (each for each in ordered if each.snapshot and each in reached)
    for base in sorted(bases, key=lambda each: -each.snapshot_zxid):
        snapshots = (file for _, file in sort_by_zxid(base.files, "snapshot"))
        whole = reader.read_repaired(disk.server, [*snapshots, *pooled.files], DiskKind.RESTORED)
        if whole.is_sound and find_fork(whole, whole) is None and not has_false_link(whole, others):
            return replace(whole, is_combined=True)
    return None


class Copies:
    """The copies in a recording, compared with the servers' disks and backups."""

    def __init__(
        self, folders: Mapping[Disk, str], disks: Sequence[Disk], epochs: Epochs, trees: TreeComparer
    ) -> None:
        self.folders, self._disks, self._trees = folders, disks, trees
        self._newest = max((max(disk.last_zxid, disk.snapshot_end) for disk in disks), default=0)
        # The results of `_put_back`, unless a later transaction suggests that they are only an older backup.
        self.completed = {
            copy.server: copy
            for copy in folders
            if copy.is_combined and not copy.recovery.reason and copy.last_zxid >= self._newest
        }
        self.needed: list[Disk] = []  # they are from the last epoch, or have data that no sound disk has
        self.ahead: list[Disk] = []  # of those, the ones whose end no disk has at all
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

    def outlasts_disks(self, disk: Disk) -> bool:
        """Return whether this is a copy with data from a later epoch than all disks, which have thus been replaced."""
        is_later = all(self.find_joined_epoch(each) < disk.current_epoch for each in self._disks)
        return disk in self.folders and bool(disk.last_zxid) and is_later

    def list_loggers(self, zxid: int) -> set[int]:
        """Return the servers that have logged a transaction, according to their copies."""
        return {copy.server for copy in self.folders if copy.has_record(zxid)}

    def _has_own_znodes(self, copy: Disk) -> bool:
        """Return whether the copy and the later logs give znodes that a disk lacks, or has in another state."""
        if not (copy.is_sound and copy.last_zxid):
            return False
        compared = [*self._disks, copy]
        key = next(key for key, each in self._trees.number(compared).items() if each is copy)
        trees = self._trees.compare(compared)
        if any(key not in each.missing_on for each in trees.differences):
            return True
        is_skipped = any(each.server == key for each in trees.skipped)
        return is_skipped and any(list_undeleted_znodes(copy, disk) for disk in self._disks if disk.is_sound)

    def _classify(self, copy: Disk, disks: Sequence[Disk], epochs: Epochs) -> None:
        holders = list_holders(copy, disks, [*self.folders])
        is_empty = not get_counter(copy.covered_or_logged_zxid) and holders == [*disks]
        if is_empty or any((disk.repaired or disk).is_sound for disk in holders):
            if copy.snapshot_end > self._newest:
                self.unlogged.append(copy)
            is_from_last_epoch = copy.is_whole and not epochs.is_established_after(copy.current_epoch, disks)
            if is_from_last_epoch or self.outlasts_disks(copy) or self._has_own_znodes(copy):
                self.needed.append(copy)
        else:
            self.needed.append(copy)
            if not holders:
                self.ahead.append(copy)


def list_holders(copy: Disk, disks: Sequence[Disk], others: Sequence[Disk] = ()) -> list[Disk]:
    """Return the disks whose history has the last transaction of a copy. ``others`` may show where epochs end."""
    ranges = Ranges([*disks, *others, copy])
    if not (end := {*ranges.list_history(copy)[-1:]}):
        return [*disks]
    return [
        disk
        for disk in disks
        if end <= {*ranges.list_history(disk)}
        and not (_is_contradicted(disk, copy) or list_unconfirmed_records(copy, disk, disks))
        and not any(list_inherited_forks(disk, copy, disks))
    ]


def _is_contradicted(disk: Disk, copy: Disk) -> bool:
    """Return whether a disk lacks writes of the copy, although its zxids include them."""
    starts = (link for link in disk.links if get_counter(link.after) == 1)
    has_unloaded_records = copy.shown_zxid > copy.last_zxid
    if has_unloaded_records and any(link.before < copy.shown_zxid < link.after for link in starts):
        return True
    if have_different_records(disk, copy):
        return True
    end = copy.covered_or_logged_zxid
    if disk.has_record(end) and copy.has_record(end):
        return False
    # Zxids repeat after a reset or a restore. Without a common record, only the trees show that.
    if find_fork(disk, copy) is not None:
        return True
    if copy.recovery.reason or not (disk.repaired or disk).is_sound:
        return False
    # A copy that has lost znodes can still have writes that the disk lacks.
    is_other_life = copy.is_sound and has_other_history(copy, disk) and not have_same_beginning(copy, disk)
    return is_other_life or bool(list_missed_writes(copy, disk))
