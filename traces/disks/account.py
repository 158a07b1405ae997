"""The account of a stopped server's disk: its history, its epochs, its next start and its repair."""

import sys
from array import array
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import dropwhile
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH, CURRENT_EPOCH
from zabcheck.formats.disk.transaction_log import find_last_intact_zxid, read_without_torn_record
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.zxids import find_snapshot_start, get_counter, get_epoch, make_zxid, select_last_epoch
from zabcheck.traces.disks.autopurge import add_purge
from zabcheck.traces.disks.directory_loads import open_directory
from zabcheck.traces.disks.log_tails import LogTail
from zabcheck.traces.disks.next_start import find_release, predict_next_start
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.replay_plan import Link, find_links
from zabcheck.traces.disks.wrong_replicas import list_written_zxids
from zabcheck.traces.event import Configured, Record
from zabcheck.traces.history.data_directory import FILE_EVENTS, DataDirectory
from zabcheck.traces.readers.disks.data_dir import read_data_dir, scan_snapshots, sort_by_zxid
from zabcheck.traces.readers.disks.log_index import clip_runs, index_logs
from zabcheck.traces.readers.disks.record_runs import RecordRun
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.readers.supervision import report_progress
from zabcheck.traces.results.recovery import Recovery, StartFailure
from zabcheck.traces.results.restart import UNABLE_KINDS, DiskKind
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.real_loads import RealBuild
    from zabcheck.traces.disks.replica_rebuild import RebuiltTree
    from zabcheck.traces.history.data_directory import SnapshotSummary
    from zabcheck.traces.history.disk import DiskState
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.disks.log_index import LogRun
    from zabcheck.traces.readers.disks.replica_tree import AclTable
    from zabcheck.traces.results.replicas import DigestMismatch


FINGERPRINT_SIZE = 8
PARTIAL_KINDS = (DiskKind.EMPTY, DiskKind.WIPED, DiskKind.MISSING, DiskKind.OLDER, DiskKind.DAMAGED)


class DigestChecks(NamedTuple):
    """The fields of a `RebuiltTree` that are kept without its tree."""

    mismatch: DigestMismatch | None = None
    verified_epoch_starts: frozenset[int] = frozenset()
    digest: int | None = None
    matches_last_record: bool = False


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
    directory: DataDirectory = field(default_factory=DataDirectory)
    tail: LogTail = field(default_factory=LogTail)

    @property
    def last_zxid(self) -> int:
        return max([self.snapshot_zxid, *(run.last for run in self.runs)])

    @property
    def covered_or_logged_zxid(self) -> int:
        """The last transaction. Unlike `last_zxid`, it is not the start of an epoch if the snapshot shows more."""
        return max([self.covered_zxid, *(run.last for run in self.runs)])

    @cached_property
    def shown_zxid(self) -> int:
        """Like `last_zxid`, but with the intact records after the damage of a log, which no server reads."""
        damaged = {log.name for log in self.directory.logs if log.damage}
        return max(
            [self.last_zxid, *(find_last_intact_zxid(log) for log in self.files if log.basename in damaged)]
        )

    @property
    def last_link(self) -> Link | None:
        """A server that has joined an epoch, but logged nothing in it, has all that precedes its first transaction."""
        start = make_zxid(self.current_epoch)
        is_idle = self.is_whole and 0 < self.last_zxid <= start
        return Link(self.covered_or_logged_zxid, start + 1, is_certain=False) if is_idle else None

    @property
    def all_links(self) -> list[Link]:
        return [*self.links, *filter(None, [self.last_link])]

    @property
    def possible_epoch(self) -> int:
        """The last epoch that the server may have joined, also by the names of unreadable files."""
        directory = self.directory
        named = (*(log.zxid for log in directory.logs), *(each.event.zxid for each in directory.snapshots))
        is_known = isinstance(directory.epochs.get(CURRENT_EPOCH), int)
        return select_last_epoch(
            self.current_epoch if is_known else self.accepted_epoch, *map(get_epoch, named)
        )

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

    @property
    def is_whole(self) -> bool:
        """Whether nothing suggests that the server had more transactions than the files show, besides a torn one."""
        return (self.repaired or self).kind not in PARTIAL_KINDS and not (
            self.lacks_logs or self.recovery.lacks_transactions
        )

    @property
    def snapshot(self) -> Source | None:
        return next((file for file in self.files if file.basename == self.snapshot_name), None)

    def has_record(self, zxid: int) -> bool:
        return any(run.first <= zxid <= run.last for run in self.runs)

    @property
    def tree_input(self) -> TreeInput:
        """The newest valid snapshot, and the readable records after it."""
        return TreeInput(self.snapshot, clip_runs(self.runs, self.snapshot_zxid + 1, self.last_zxid))

    def build_tree(self, acl_table: AclTable | None = None) -> Mapping[str, bytes]:
        """Return the packed znodes after an ideal replay of the readable records on the newest valid snapshot."""
        return self._rebuild(acl_table).tree.packed

    def read_stats(self) -> dict[str, StatPersisted]:
        return {path: unpack_node(node).stat for path, node in self.build_tree().items()}

    @cached_property
    def digests(self) -> DigestChecks:
        """The comparison of the tree of `build_tree` with ZooKeeper's digests."""
        with suppress(UnreadableError):
            tree = self._rebuild(None)
            starts = frozenset(tree.verified_epoch_starts)
            return DigestChecks(tree.mismatch, starts, tree.tree.digest, tree.excess == 0)
        return DigestChecks()

    @property
    def mismatch(self) -> DigestMismatch | None:
        return self.digests.mismatch

    @property
    def ends_in_snapshot(self) -> bool:
        return all(run.last < self.covered_zxid for run in self.runs) and bool(self.covered_zxid)

    def _rebuild(self, acl_table: AclTable | None) -> RebuiltTree:
        return build_trees(self.tree_input, acl_table=acl_table)[0]

    def measure_longest_record(self) -> int:
        """Return the length in bytes of the longest record, which is the second half of its fingerprint."""
        longest = 0
        for _, bodies in self.fingerprints:
            halves = array("I", bodies)
            if sys.byteorder == "little":
                halves.byteswap()
            longest = max(longest, max(halves[1::2]))  # noqa: PLW3301 - unpacking millions is slow
        return longest


@dataclass(frozen=True)
class DiskReader:
    """Reads the disks of one recording. The servers' ``histories`` show their releases and their failures to load."""

    recording: OpenRecording
    histories: Mapping[int, ServerHistory]
    real_build: RealBuild | None = None
    _snapshot_ends: dict[Source, int] = field(default_factory=dict, init=False, repr=False)
    _last_writes: dict[Source, int] = field(default_factory=dict, init=False, repr=False)

    def read_all(self) -> dict[int, Disk]:
        """Return the disk of each member, and of each other server that has files."""
        recording = self.recording
        disks = {
            sid: self._add_repaired(self.read(sid, layout.files))
            if (layout := recording.layouts.get(sid))
            else Disk(sid, DiskKind.MISSING)
            for sid in sorted({*recording.list_members(), *recording.files.disks})
        }
        newest = max((disk.last_zxid for disk in disks.values()), default=0)
        for sid, history in self.histories.items():
            disk = disks.get(sid)
            if (
                disk
                and disk.kind is DiskKind.INTACT
                and disk.last_zxid < newest
                and disk.last_zxid < _find_synced_zxid(history.disk)
            ):
                disks[sid] = replace(disk, kind=DiskKind.OLDER)
        return disks

    def read_copy(self, server: int, files: Sequence[Source]) -> Disk:
        """Return the disk from files that the server does not have yet."""
        return self._add_repaired(self.read(server, files, is_changed=True))

    def _add_repaired(self, disk: Disk) -> Disk:
        """Return the disk with the sound one that results from cutting off a torn record and moving files aside."""

        def read(files: Iterable[Source]) -> Disk:
            return self.read(disk.server, list(files), is_changed=True)

        repaired, cut = disk, None
        if disk.recovery.failure is StartFailure.LOG and not disk.repair:
            logs = [log for _, log in sort_by_zxid(disk.files, "log")]
            log, *later = dropwhile(lambda each: each.basename != disk.recovery.file, logs)
            if not any(run.source in later for run in disk.runs) and (
                intact := read_without_torn_record(log)
            ):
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

    def read(self, server: int, files: Sequence[Source], *, is_changed: bool = False) -> Disk:
        """Return what a server would recover from ``files``; see `predict_next_start` for ``is_changed``."""
        scans = self.recording.snapshot_scans
        directory, reconfigurations, tail = DataDirectory(), [], LogTail()
        fingerprints: list[tuple[int, bytearray]] = []
        scan_snapshots(files, scans)
        for event in read_data_dir(files, Track("disk", server), has_runs=True, scans=scans):
            if isinstance(event, FILE_EVENTS):
                directory.add_file_event(event)
            elif isinstance(event, Record | RecordRun):
                bodies = (
                    event.fingerprints
                    if isinstance(event, RecordRun)
                    else event.body.to_bytes(FINGERPRINT_SIZE)
                )
                directory.add_record(event.zxid, len(bodies) // FINGERPRINT_SIZE)
                if directory.logs[-1].runs[-1][0] == event.zxid:
                    fingerprints.append((event.zxid, bytearray()))
                fingerprints[-1][1].extend(bodies)
                tail.add(event)
            elif isinstance(event, Configured) and directory.logs:
                reconfigurations.append(event)
        recovery = self._predict(server, files, directory, is_changed=is_changed)
        snapshot = newest.event if (newest := directory.newest_valid_snapshot) else None
        named = int(snapshot.zxid) if snapshot else 0
        covered = find_snapshot_start(named, snapshot.digest_zxid if snapshot else None)
        if newest and covered and not get_counter(covered):
            covered = self._find_unlogged_write(files, newest) or covered
        logs = [log for _, log in sort_by_zxid(files, "log")]
        runs = index_logs(logs, lambda count: report_progress(f"indexing server {server}, {count:,} records"))
        links = find_links(runs, [each.event.zxid for each in directory.snapshots], {named: covered})
        last = max([named, *(run.last for run in runs)])
        # A missing epoch file defaults to the epoch of the last zxid.
        epochs = {name: epoch for name, epoch in directory.epochs.items() if isinstance(epoch, int)}
        current = max(epochs.get(CURRENT_EPOCH, 0), get_epoch(last))
        accepted = max(epochs.get(ACCEPTED_EPOCH, 0), current)
        kind = DiskKind.INTACT if runs else DiskKind.NO_LOG if last or current else DiskKind.EMPTY
        return Disk(
            server,
            _classify_damage(recovery) if recovery.reason else kind,
            files,
            accepted_epoch=accepted,
            current_epoch=current,
            snapshot_name=newest.name if newest else "",
            snapshot_zxid=named,
            covered_zxid=covered,
            snapshot_end=self._find_snapshot_end(files, newest) if newest else 0,
            runs=runs,
            links=tuple(links),
            fingerprints=fingerprints,
            reconfigurations=reconfigurations,
            reason=recovery.reason,
            repair=recovery.repair,
            is_torn=any(log.is_torn for log in directory.logs[-1:]),
            recovery=recovery,
            directory=directory,
            tail=tail,
        )

    def _find_unlogged_write(self, files: Sequence[Source], snapshot: SnapshotSummary) -> int:
        """Return the last write in a snapshot from the start of an epoch, if no supplied file reaches it; else 0.

        An idle leader sends such a snapshot, and neither its name nor a digest says where the earlier epoch ended. The
        znodes give only a lower bound, which must not replace the end that a log shows.
        """
        source = next(file for file in files if file.basename == snapshot.name)
        if source not in self._last_writes:
            with suppress(UnreadableError):
                written = list_written_zxids(build_trees(TreeInput(source))[0].tree.packed)
                self._last_writes[source] = max(
                    written[: bisect_left(written, snapshot.event.zxid)], default=0
                )
        write = self._last_writes.get(source, 0)
        is_reached = not write or any(
            write <= end for end in self._supplied_ends if get_epoch(end) == get_epoch(write)
        )
        return 0 if is_reached else write

    @cached_property
    def _supplied_ends(self) -> set[int]:
        """The zxids that the logs and the names of the snapshots reach, in all disks and copies."""
        ends = set[int]()
        for layout in self.recording.layouts.values():
            for files in (layout.files, *layout.copies.values()):
                logs = [log for _, log in sort_by_zxid(files, "log")]
                ends.update(run.last for run in index_logs(logs, lambda _count: None))
                ends.update(zxid for zxid, _ in sort_by_zxid(files, "snapshot"))
        return ends

    def _find_snapshot_end(self, files: Sequence[Source], snapshot: SnapshotSummary) -> int:
        """Return `Disk.snapshot_end`. Without a digest, the znodes show it."""
        if snapshot.event.digest_zxid is not None:
            return snapshot.event.digest_zxid
        source = next(file for file in files if file.basename == snapshot.name)
        if source not in self._snapshot_ends:
            with suppress(UnreadableError):
                self._snapshot_ends[source] = build_trees(TreeInput(source))[0].snapshot_end
        end = self._snapshot_ends.get(source, 0)
        return end if end > snapshot.event.zxid else 0

    def copy(self, source: Disk, server: int) -> Disk:
        """Return the disk of ``server`` with the files of another, which its release or settings may load wrongly."""
        disk = replace(source, server=server, kind=DiskKind.COPIED, reason="", repair=(), cut=None)
        if (
            self.real_build
            or len({find_release(self.histories.get(sid)) for sid in (server, source.server)}) > 1
        ):
            recovery = self._predict(server, source.files, source.directory, is_changed=True)
            if recovery.reason:
                return replace(
                    disk, kind=_classify_damage(recovery), recovery=recovery, reason=recovery.reason
                )
        return disk

    def _predict(
        self, server: int, files: Sequence[Source], directory: DataDirectory, *, is_changed: bool
    ) -> Recovery:
        members, loads = self.recording.members, open_directory(server, files, self.recording)
        predict = partial(
            predict_next_start, is_changed=is_changed, is_stopped=True, real_build=self.real_build
        )
        recovery = predict(server, directory, members, self.histories, loads)
        return add_purge(recovery, directory, self.recording.files.settings, members.release)


def _classify_damage(recovery: Recovery) -> DiskKind:
    if not recovery.starts:
        return DiskKind.DAMAGED
    return DiskKind.FAULTY if recovery.faults else DiskKind.INCOMPLETE


def _find_synced_zxid(state: DiskState) -> int:
    """Return the highest zxid that a server's log shows it to have had on disk, even on one that was replaced."""
    earlier = (each.old for each in state.replacements)
    return max(
        max(each.synced_zxid, int(each.opened.zxid) if each.opened else 0) for each in (state, *earlier)
    )
