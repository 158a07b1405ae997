"""Reads the znodes of single disks, to find those that a plan gives up."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats import transactions
from zabcheck.formats.disk import native
from zabcheck.traces.disks.replica_rebuild import LoadedSnapshot, load_snapshot, rebuild_tree
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.log_index import LogSegment, read_segments
from zabcheck.traces.readers.disks.native_tree import NativeTree
from zabcheck.traces.readers.disks.replica_tree import AclTable, ReplicaTree, unpack_node
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from zabcheck.traces.restart.disks import Disk
    from zabcheck.traces.results.restart import ZxidRange


def _report(_count: int) -> None:
    report_progress("planning the recovery")


def _select_segments(disk: Disk, first: int, last: int) -> list[LogSegment]:
    segments = (LogSegment(run, max(run.first, first), min(run.last, last)) for run in disk.runs)
    return [each for each in segments if each.first <= each.last]


def build_tree(disk: Disk, acl_table: AclTable) -> Mapping[str, bytes]:
    """Return the packed znodes after an ideal replay of the readable records on the newest valid snapshot."""

    def build(tree: ReplicaTree | NativeTree) -> Mapping[str, bytes]:
        snapshot = LoadedSnapshot(tree)
        for zxid, source in sort_by_zxid(disk.files, "snapshot"):
            if source.basename == disk.snapshot_name:
                snapshot = load_snapshot(zxid, source, tree, {}, _report)
        segments = _select_segments(disk, disk.snapshot_zxid + 1, disk.last_zxid)
        return rebuild_tree(disk.server, snapshot, None, segments, _report).tree.packed

    if native.IS_AVAILABLE:
        with suppress(native.UnusualInputError):
            return build(NativeTree(acl_table))
    return build(ReplicaTree(acl_table))


def list_changed_paths(ranges: Sequence[ZxidRange], disks: Sequence[Disk]) -> Iterator[str]:
    """Yield the znodes that the transactions changed. Where no log has them all, the holders' trees show some."""
    unlogged = []
    for each in ranges:
        logged = (_select_segments(disk, each.first, each.last) for disk in disks)
        count = 0
        for count, (_, payload) in enumerate(read_segments(max(logged, key=_count_records)), 1):
            _report(count)
            txn = transactions.decode_txn(payload, "a transaction")
            yield from transactions.list_changed_paths(txn.effective_operations)
        if count < each.count or not each.is_count_exact:
            unlogged.append(each)
    for disk in disks:
        if held := [each for each in unlogged if disk.server in each.holders]:
            for path, node in sorted(build_tree(disk, AclTable()).items()):
                zxid = unpack_node(node).stat.mzxid
                if any(each.first <= zxid <= each.last for each in held):
                    yield path


def _count_records(segments: Iterable[LogSegment]) -> int:
    return sum(each.last - each.first + 1 for each in segments)


def may_precede(older: Disk, newer: Disk) -> bool:
    """Return whether the trees support that one history continues the other, for disks that no log links.

    Each znode of the newer disk that was created by the older one's last zxid must be on both, and there must be one.
    """

    def list_creations(disk: Disk) -> set[tuple[str, int, int]]:
        stats = ((path, unpack_node(node).stat) for path, node in build_tree(disk, AclTable()).items())
        return {(path, stat.czxid, stat.ctime) for path, stat in stats if 0 < stat.czxid <= last}

    last = older.covered_or_logged_zxid
    own, surviving = list_creations(older), list_creations(newer)
    return surviving <= own and bool(surviving or not own)


def list_other_znodes(kept: Disk, others: Iterable[Disk]) -> Iterator[str]:
    """Yield the znodes of ``others`` that ``kept`` lacks, or has with other data or another ACL."""

    def extract_content(node: bytes) -> tuple[object, ...]:
        stat, data, acl = unpack_node(node)
        return stat.mzxid, stat.mtime, data, acl

    acl_table = AclTable()
    tree = build_tree(kept, acl_table)
    for other in others:
        for path, node in sorted(build_tree(other, acl_table).items()):
            if (own := tree.get(path)) is None or extract_content(own) != extract_content(node):
                yield path
