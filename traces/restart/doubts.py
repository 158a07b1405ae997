"""Finds the reasons why the data on the disks does not allow a search of start orders, or does not allow a pass."""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from itertools import combinations, product, starmap
from operator import itemgetter
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH
from zabcheck.traces.disks.account import FINGERPRINT_SIZE
from zabcheck.traces.disks.equal_records import find_different_record
from zabcheck.traces.disks.replicas import compare_replicas
from zabcheck.traces.restart.losses import may_precede
from zabcheck.traces.results.recovery import LoadFaults
from zabcheck.traces.results.replicas import ReplicaComparison, SkipReason
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from zabcheck.formats.streams.source import Source
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.disks import WhatIf


def compare_logs(disks: Sequence[Disk]) -> Iterator[Doubt]:
    """Yield a doubt for each pair of logs in which a zxid has different records, as after an epoch was used twice."""
    for one, other in combinations(disks, 2):
        if all(starmap(_are_identical, product(one.fingerprints, other.fingerprints))):
            continue
        for run, other_run in product(one.runs, other.runs):
            first, last = max(run.first, other_run.first), min(run.last, other_run.last)
            if zxid := find_different_record(first, last, [run], [other_run]):
                yield Doubt(DoubtKind.DIFFERENT_DATA, (one.server, other.server), f"transaction {zxid:#x}")
                break


def _are_identical(*runs: tuple[int, bytearray]) -> bool:
    """Return whether two runs have equal fingerprints where they overlap, so that no record must be read."""
    (start, earlier), (first, later) = sorted(runs, key=itemgetter(0))
    return later.startswith(memoryview(earlier)[(first - start) * FINGERPRINT_SIZE :][: len(later)])


class TreeComparer:
    """Compares the trees of disks. It reuses a comparison for the same files or, if they agree, for some of them."""

    def __init__(self, found: Iterable[Disk], known: ReplicaComparison | None) -> None:
        """``known`` is the comparison of all disks as they were found, if it has been made."""
        self._may_precede = cache(may_precede)
        self._results = {} if known is None or known.is_diverged else {self._list_names(found): known}
        # The snapshot of each disk that fails no digest but those that another tree may have computed.
        self._cleared: set[Source | None] = set()

    def mark_incomplete(self, found: Mapping[int, Disk], what_if: WhatIf) -> dict[int, Disk]:
        """Return the disks with the damage that only their comparison shows, which later comparisons then respect."""
        trees = self.compare(found.values())
        cleared = set(trees.cleared_servers)
        # The difference itself prevents a pass, unless a server stays down.
        if trees.difference_count and not what_if.down:
            accused = {each.server for each in trees.digest_mismatches if each.is_in_snapshot}
            cleared = {each.server for each in trees.replicas} - accused
        self._cleared = {found[sid].snapshot for sid in cleared}
        lost = LoadFaults(tuple(each.path for each in trees.differences))

        def mark(disk: Disk) -> Disk:
            recovery = replace(disk.recovery, damage=disk.recovery.damage | lost)
            return replace(disk, recovery=recovery, repaired=disk.repaired and mark(disk.repaired))

        return {sid: mark(disk) if sid in trees.incomplete_servers else disk for sid, disk in found.items()}

    @staticmethod
    def _list_names(disks: Iterable[Disk]) -> frozenset[str]:
        return frozenset(
            file.name for disk in disks for file in disk.files if file.basename != ACCEPTED_EPOCH
        )

    def compare(self, disks: Iterable[Disk]) -> ReplicaComparison:
        """Compare disks whose logs agree. Those without a transaction in their snapshot need one replay."""
        distinct = {self._list_names([disk]): disk for disk in disks}.values()
        names = self._list_names(distinct)
        for compared, result in self._results.items():
            if names == compared or (
                names < compared and not (result.is_diverged or _list_other_histories(result))
            ):
                return result
        with_snapshot = [disk for disk in distinct if disk.covered_zxid]
        from_log = sorted(
            (disk for disk in distinct if not disk.covered_zxid), key=lambda disk: disk.last_zxid
        )
        chosen: dict[int, Disk] = {}
        for disk in (*with_snapshot, *from_log[-1:]) if with_snapshot else ():
            # A server may appear several times: with its disk, a backup and copies.
            chosen[-len(chosen) if disk.server in chosen else disk.server] = disk
        result = (
            compare_replicas({sid: disk.files for sid, disk in chosen.items()})
            if chosen
            else ReplicaComparison()
        )
        mismatches = (
            each for each in result.digest_mismatches if chosen[each.server].snapshot not in self._cleared
        )
        result = self._results[names] = replace(result, digest_mismatches=tuple(mismatches))
        return result

    def check(self, disks: Sequence[Disk]) -> Iterator[Doubt]:
        """Yield a doubt unless the comparison finishes without a difference, and the skipped disks fit the newest."""
        trees = self.compare(disks)
        if trees.is_diverged:
            servers = {each.server for each in trees.replicas} | {
                each.server for each in trees.digest_mismatches
            }
            yield Doubt(DoubtKind.DIFFERENT_DATA, tuple(sorted(servers)), f"the tree at {trees.zxid}")
        elif others := _list_other_histories(trees):
            yield Doubt(DoubtKind.DIFFERENT_DATA, others, "their histories")
        elif trees.unfinished:
            yield Doubt(DoubtKind.UNFINISHED, detail=trees.unfinished)
        elif any(each.reason is not SkipReason.EMPTY for each in trees.skipped):
            repaired = (disk.repaired or disk for disk in disks)
            whole = {id(disk.files): disk for disk in repaired if disk.is_sound or disk.recovery.faults}
            ordered = sorted(whole.values(), key=lambda disk: disk.covered_or_logged_zxid)
            for older, newer in product(ordered[:-1], ordered[-1:]):
                # A fuzzy snapshot may lack a znode that was deleted after the other disk's last zxid.
                if older.snapshot_end <= newer.last_zxid and not self._may_precede(older, newer):
                    detail = f"the znodes created up to {older.covered_or_logged_zxid:#x}"
                    yield Doubt(DoubtKind.DIFFERENT_DATA, tuple(sorted({older.server, newer.server})), detail)


def _list_other_histories(trees: ReplicaComparison) -> tuple[int, ...]:
    return tuple(each.server for each in trees.skipped if each.reason is SkipReason.OTHER_HISTORY)


def list_limitations(
    recording: OpenRecording,
    found: Mapping[int, Disk],
    disks: Mapping[int, Disk],
    down: Collection[int],
    former: Iterable[QuorumVerifier],
) -> Iterator[Doubt]:
    """Yield the reasons why a search that finds no harm is no pass. The servers have run with ``former``."""
    if recording.ensemble is None and not recording.is_standalone:
        yield Doubt(DoubtKind.UNKNOWN_VOTERS, recording.members.voters)
    damaged, faulty = (
        tuple(sid for sid, disk in disks.items() if disk.kind is kind and sid not in down)
        for kind in (DiskKind.DAMAGED, DiskKind.FAULTY)
    )
    yield from [Doubt(DoubtKind.CANNOT_START, damaged)] * bool(damaged)
    yield from [Doubt(DoubtKind.FAULTY_START, faulty)] * bool(faulty)
    if harmed := tuple(
        sid for sid, disk in disks.items() if disk.recovery.damage and sid not in (*down, *faulty)
    ):
        yield Doubt(DoubtKind.DAMAGED_TREE, harmed)
    # A copy or a backup does not show what the disk that it replaces once had.
    hiding = {
        sid
        for sid, disk in disks.items()
        if (found[sid].files and _may_hide_commits(found[sid]))
        or (disk.kind is not DiskKind.COPIED and _may_hide_commits(disk))
    }
    complete = {sid for sid, disk in found.items() if disk.runs and disk.kind is not DiskKind.OLDER} - hiding
    newest = max(disk.last_zxid for disk in (*found.values(), *disks.values()))
    epoch = max((found[sid].current_epoch for sid in complete), default=0)
    is_log_missing = any(
        found[sid].snapshot_end > newest or found[sid].current_epoch > epoch for sid in hiding
    )
    ahead = tuple(sid for sid, disk in disks.items() if disk.runs and disk.snapshot_end > newest)
    if ahead and any(
        disk.files is not disks[ahead[0]].files for sid, disk in disks.items() if sid not in down
    ):
        yield Doubt(DoubtKind.DIFFERENT_DATA, ahead, "a snapshot that is ahead of all logs")
    for quorums in former:
        unseen = tuple(sorted(hiding | (quorums.voters - found.keys())))
        if unseen and (is_log_missing or quorums.contains_quorum(quorums.voters - complete)):
            yield Doubt(DoubtKind.UNSEEN_COMMITS, unseen)


def _may_hide_commits(disk: Disk) -> bool:
    """Return whether the server may have logged transactions that its files do not show, besides a torn one."""
    disk = disk.repaired or disk
    directory = disk.directory
    # Logs without a dataDir, as between the renames of a plan, hide no more than an empty disk.
    if disk.runs and not (directory.snapshots or directory.epochs):
        return any(log.damage and log.damage.fault not in ("empty", "blank") for log in directory.logs)
    is_unreadable = disk.recovery.lacks_transactions or not (disk.recovery.starts or disk.recovery.faults)
    return disk.kind is DiskKind.MISSING or disk.lacks_logs or is_unreadable
