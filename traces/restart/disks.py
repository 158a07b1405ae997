"""Reads what each server would recover from its data directory, as found and after the what-if options."""

from __future__ import annotations

import sys
from array import array
from dataclasses import dataclass, field, replace
from itertools import dropwhile
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH, CURRENT_EPOCH
from zabcheck.formats.disk.transaction_log import read_without_torn_record
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.zxids import find_snapshot_start, get_epoch
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.disks.directory_loads import open_directory
from zabcheck.traces.disks.log_tails import LogTail
from zabcheck.traces.disks.next_start import predict_next_start
from zabcheck.traces.disks.replay_plan import find_links
from zabcheck.traces.event import Configured, Record
from zabcheck.traces.history.data_directory import FILE_EVENTS, DataDirectory
from zabcheck.traces.ingest.inventory import build_inventory
from zabcheck.traces.ingest.recording import merge_by_wall_clock
from zabcheck.traces.readers.disks.data_dir import read_data_dir, scan_snapshots, sort_by_zxid
from zabcheck.traces.readers.disks.log_index import index_logs
from zabcheck.traces.readers.disks.record_runs import RecordRun
from zabcheck.traces.readers.supervision import report_progress
from zabcheck.traces.results.recovery import Recovery, StartFailure
from zabcheck.traces.results.restart import UNABLE_KINDS, DiskKind
from zabcheck.traces.rules.base import ValidationContext
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.replay_plan import Link
    from zabcheck.traces.history.disk import DiskState
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.disks.log_index import LogRun


FINGERPRINT_SIZE = 8


@dataclass(frozen=True)
class WhatIf:
    """The changes that the operator makes before the restart, by server id."""

    down: tuple[int, ...] = ()
    wipe: tuple[int, ...] = ()
    restore: Mapping[int, Sequence[Source]] = field(default_factory=dict)
    """The files of a backup, which replace the server's directory."""
    repair: tuple[int, ...] = ()
    """The servers that start with `Disk.repaired`."""


@dataclass(frozen=True, eq=False)
class Disk:
    """A data directory. For a damaged one, the fields describe the parts that can be read."""

    server: int
    kind: DiskKind
    files: Sequence[Source] = ()
    accepted_epoch: int = 0
    current_epoch: int = 0
    snapshot_name: str = ""  # of the newest valid one
    snapshot_zxid: int = 0  # in that name
    covered_zxid: int = 0  # of the last transaction in that snapshot, if known; otherwise `snapshot_zxid`
    snapshot_end: int = 0  # the last transaction that the fuzzy snapshot reflects, if known
    runs: Sequence[LogRun] = ()
    links: Sequence[Link] = ()
    # For each run of consecutive records: its first zxid, and the `Record.body` of each in `FINGERPRINT_SIZE` bytes.
    fingerprints: Sequence[tuple[int, bytearray]] = ()
    reconfigurations: Sequence[Configured] = ()  # in the logs
    reason: str = ""
    repair: tuple[str, ...] = ()
    cut: tuple[str, int] | None = None  # the log that a repair has truncated, and its new size
    repaired: Disk | None = None  # after the repair that keeps all intact records, if there is one
    is_torn: bool = False  # whether the last log ends within a record
    recovery: Recovery = Recovery(0)  # noqa: RUF009 - it is frozen
    histories: Mapping[int, ServerHistory] = field(default_factory=dict)  # of all servers
    tail: LogTail = field(default_factory=LogTail)

    @property
    def last_zxid(self) -> int:
        return max([self.snapshot_zxid, *(run.last for run in self.runs)])

    @property
    def covered_or_logged_zxid(self) -> int:
        """The last transaction. Unlike `last_zxid`, it is not the start of an epoch if the snapshot shows more."""
        return max([self.covered_zxid, *(run.last for run in self.runs)])

    @property
    def is_as_found(self) -> bool:
        return self.kind not in (DiskKind.WIPED, DiskKind.RESTORED, DiskKind.COPIED)

    @property
    def is_sound(self) -> bool:
        """Whether the server starts with a correct tree."""
        return self.kind not in UNABLE_KINDS and not (self.recovery.reason or self.recovery.damage)

    @property
    def lacks_logs(self) -> bool:
        """Whether the server has had data or an epoch, but has no logged transaction."""
        return not self.runs and bool(self.last_zxid or self.current_epoch)

    def copy_to(self, server: int) -> Disk:
        return replace(self, server=server, kind=DiskKind.COPIED, reason="", repair=(), cut=None)

    def measure_longest_record(self) -> int:
        """Return the length in bytes of the longest record, which is the second half of its fingerprint."""
        longest = 0
        for _, bodies in self.fingerprints:
            halves = array("I", bodies)
            if sys.byteorder == "little":
                halves.byteswap()
            longest = max(longest, max(halves[1::2]))  # noqa: PLW3301 - unpacking millions is slow
        return longest


def read_disks(recording: OpenRecording) -> dict[int, Disk]:
    """Return the disk of each member and of each other server that has files. A ``myid`` alone marks an empty one."""
    files, histories = (
        {sid: each.files for sid, each in recording.layouts.items()},
        _read_histories(recording),
    )
    sids = sorted({*recording.list_members(), *recording.files.disks})
    disks = {
        sid: _add_repaired(read_disk(sid, files[sid], recording, histories), recording)
        if sid in files
        else Disk(sid, DiskKind.MISSING, histories=histories)
        for sid in sids
    }
    newest = max((disk.last_zxid for disk in disks.values()), default=0)
    for sid, history in histories.items():
        disk = disks.get(sid)
        if (
            disk
            and disk.kind is DiskKind.INTACT
            and disk.last_zxid < newest
            and disk.last_zxid < _find_synced_zxid(history.disk)
        ):
            disks[sid] = replace(disk, kind=DiskKind.OLDER)
    return disks


def _add_repaired(disk: Disk, recording: OpenRecording) -> Disk:
    """Return the disk with the sound one that results from cutting off a torn record and moving files aside."""

    def read(files: Iterable[Source]) -> Disk:
        return read_disk(disk.server, list(files), recording, disk.histories, is_changed=True)

    repaired, cut = disk, None
    if disk.recovery.failure is StartFailure.LOG and not disk.repair:
        logs = [log for _, log in sort_by_zxid(disk.files, "log")]
        log, *later = dropwhile(lambda each: each.basename != disk.recovery.file, logs)
        if not any(run.source in later for run in disk.runs) and (intact := read_without_torn_record(log)):
            repaired = read(
                source_from_bytes(log.name, intact) if each is log else each for each in disk.files
            )
            cut = log.basename, len(intact)
    if moved := repaired.repair:
        repaired = read(file for file in repaired.files if file.basename not in moved)
    if repaired is disk or repaired.recovery.reason:
        return disk
    repaired = replace(repaired, kind=DiskKind.REPAIRED, reason=disk.reason, repair=moved, cut=cut)
    return replace(disk, repaired=repaired)


def _read_histories(recording: OpenRecording) -> dict[int, ServerHistory]:
    """Return what the logs and the probes show about each server."""
    context = ValidationContext(recording.members, build_inventory(recording))
    handlers = context.histories.get_handlers()
    for event in merge_by_wall_clock(recording.read_server_logs(0)):
        context.gaps.log_tracks.setdefault(event.server, event.track)
        if handler := handlers.get(type(event)):
            handler(event)
        context.gaps.last_events[event.track] = event
    return context.histories.complete()


def _find_synced_zxid(state: DiskState) -> int:
    """Return the highest zxid that a server's log shows it to have had on disk, even on one that was replaced."""
    earlier = (each.old for each in state.replacements)
    return max(
        max(each.synced_zxid, int(each.opened.zxid) if each.opened else 0) for each in (state, *earlier)
    )


def read_disk(
    server: int,
    files: Sequence[Source],
    recording: OpenRecording,
    histories: Mapping[int, ServerHistory],
    *,
    is_changed: bool = False,
) -> Disk:
    """Return what a server would recover from ``files``.

    Its log may show its build and, unless the directory ``is_changed`` since, that it cannot load these files.
    """
    directory, reconfigurations, tail = DataDirectory(), [], LogTail()
    fingerprints: list[tuple[int, bytearray]] = []
    scan_snapshots(files, recording.snapshot_scans)
    for event in read_data_dir(files, Track("disk", server), has_runs=True, scans=recording.snapshot_scans):
        if isinstance(event, FILE_EVENTS):
            directory.add_file_event(event)
        elif isinstance(event, Record | RecordRun):
            bodies = (
                event.fingerprints if isinstance(event, RecordRun) else event.body.to_bytes(FINGERPRINT_SIZE)
            )
            directory.add_record(event.zxid, len(bodies) // FINGERPRINT_SIZE)
            if directory.logs[-1].runs[-1][0] == event.zxid:
                fingerprints.append((event.zxid, bytearray()))
            fingerprints[-1][1].extend(bodies)
            tail.add(event)
        elif isinstance(event, Configured) and directory.logs:
            reconfigurations.append(event)
    loads = open_directory(server, files, recording)
    recovery = predict_next_start(
        server, directory, recording.members, histories, loads, is_changed=is_changed
    )
    # Only the running process lacks these changes. Its log has them.
    recovery = replace(recovery, damage=replace(recovery.damage, unapplied=()))
    snapshot = newest.event if (newest := directory.newest_valid_snapshot) else None
    named = int(snapshot.zxid) if snapshot else 0
    covered = find_snapshot_start(named, snapshot.digest_zxid if snapshot else None)
    logs = [log for _, log in sort_by_zxid(files, "log")]
    runs = index_logs(logs, lambda count: report_progress(f"indexing server {server}, {count:,} records"))
    links = find_links(runs, [each.event.zxid for each in directory.snapshots], {named: covered})
    last = max([named, *(run.last for run in runs)])
    # A missing epoch file defaults to the epoch of the last zxid.
    epochs = {name: epoch for name, epoch in directory.epochs.items() if isinstance(epoch, int)}
    current = max(epochs.get(CURRENT_EPOCH, 0), get_epoch(last))
    accepted = max(epochs.get(ACCEPTED_EPOCH, 0), current)
    if recovery.faults and recovery.starts:
        kind = DiskKind.FAULTY
    elif recovery.reason:
        kind = DiskKind.INCOMPLETE if recovery.starts else DiskKind.DAMAGED
    else:
        kind = DiskKind.INTACT if runs else DiskKind.NO_LOG if last or current else DiskKind.EMPTY
    return Disk(
        server,
        kind,
        files,
        accepted_epoch=accepted,
        current_epoch=current,
        snapshot_name=newest.name if newest else "",
        snapshot_zxid=named,
        covered_zxid=covered,
        snapshot_end=(snapshot and snapshot.digest_zxid) or 0,
        runs=runs,
        links=tuple(links),
        fingerprints=fingerprints,
        reconfigurations=reconfigurations,
        reason=recovery.reason,
        repair=recovery.repair,
        is_torn=any(log.is_torn for log in directory.logs[-1:]),
        recovery=recovery,
        histories=histories,
        tail=tail,
    )


def apply_what_if(found: Mapping[int, Disk], what_if: WhatIf, recording: OpenRecording) -> dict[int, Disk]:
    """Return the disks with which the servers start; raise `UsageError` for a change that is impossible."""
    changes = {"wipe": what_if.wipe, "restore": tuple(what_if.restore), "repair": what_if.repair}
    require_members({"down": what_if.down, **changes}, found)
    for sid in found:
        if len(names := [f"--{name}" for name, sids in changes.items() if sid in sids]) > 1:
            raise UsageError(f"{join_with_and(names)} both name server {sid}", hint="omit one of them")
    disks = {**found, **{sid: Disk(sid, DiskKind.WIPED) for sid in what_if.wipe}}
    for sid, files in what_if.restore.items():
        backup = read_disk(sid, files, recording, found[sid].histories, is_changed=True)
        disks[sid] = backup if backup.kind in UNABLE_KINDS else replace(backup, kind=DiskKind.RESTORED)
    for sid in what_if.repair:
        if (disk := found[sid]).repaired:
            disks[sid] = disk.repaired
        elif disk.kind in (DiskKind.DAMAGED, DiskKind.FAULTY):
            raise UsageError(
                f"--repair {sid}: no repair keeps all transactions of server {sid} ({disk.reason})",
                hint="omit the option; the plan then replaces this disk if another has its data",
            )
    return disks


def require_members(sids_by_option: Mapping[str, Sequence[int]], disks: Mapping[int, Disk]) -> None:
    """Raise `UsageError` if an option names a server that is not in the ensemble."""
    for name, sids in sids_by_option.items():
        if unknown := [sid for sid in sids if sid not in disks]:
            raise UsageError(
                f"--{name}: the ensemble has no server {unknown[0]}",
                hint=f"its servers are {join_with_and(disks)}",
            )
