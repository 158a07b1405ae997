"""Finds the znodes that a tree has lost. All the trees that the servers load may have, so older snapshots count too.

That needs the log with the znode's creation or an older snapshot with the znode, and all later logs.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import CreateTxn, DeleteTxn
from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.disks.forks import decode_segments
from zabcheck.traces.disks.replay_plan import list_confirmed_ends, may_follow_lost_log
from zabcheck.traces.disks.wrong_replicas import has_reached, has_zxid_between, list_written_zxids
from zabcheck.traces.readers.disks.log_index import clip_runs
from zabcheck.traces.restart.combined import LogChain, has_one_history, list_older_disks

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from zabcheck.traces.disks.account import Disk, DiskReader
    from zabcheck.traces.disks.replay_plan import Link
    from zabcheck.traces.readers.disks.log_index import LogSegment


def find_better_tree(reader: DiskReader, disk: Disk, supplied: Sequence[Disk]) -> Disk | None:
    """Return the disk with an older snapshot that gives it further znodes, or the digests that its own tree fails."""
    with suppress(UnreadableError):
        for older in list_older_disks(reader, disk, supplied, disk.covered_zxid):
            if older.digests.digest == disk.digests.digest:
                continue
            fits_digests = disk.mismatch and not older.mismatch
            is_better = fits_digests or (
                not list_lacking(older, disk) and _lacks_undeleted_znodes(disk, older, supplied)
            )
            if is_better and has_one_history(older, disk, supplied):
                return older
    return None


def list_lost_creates(disk: Disk, supplied: Sequence[Disk]) -> list[str]:
    """Return the znodes that a disk lacks, which the logs create before its oldest snapshot and never delete."""
    chain = LogChain(disk, disk, supplied, guess_from=disk)
    start = min(chain.snapshots.values(), default=0)
    if not start:
        return []
    tree, lost, previous = disk.build_tree(), dict[str, int](), 0
    known = cache(lambda: sorted([*list_written_zxids(tree), *(r.last for d in supplied for r in d.runs)]))
    for txn in decode_segments(reversed(chain.segments)):
        zxid = txn.zxid
        if lost and zxid != previous + 1 and has_zxid_between(known(), previous, zxid):
            lost.clear()  # the transactions that the chain skips may have deleted them
        if zxid > start and not lost:
            break
        for part in txn.effective_operations:
            if isinstance(part, DeleteTxn):
                lost.pop(part.path, None)
            elif isinstance(part, CreateTxn) and zxid <= start and not (part.ephemeral or part.path in tree):
                lost[part.path] = zxid
        previous = zxid
    ends = {start, disk.covered_zxid, disk.covered_or_logged_zxid}
    return sorted(path for path, zxid in lost.items() if _has_applied(tree, [zxid], ends, supplied))


def _has_applied(
    tree: Mapping[str, bytes], zxids: Iterable[int], ends: Collection[int], supplied: Sequence[Disk]
) -> bool:
    """Return whether a tree must have applied the transactions. A SNAP may supersede a minority's records."""
    servers = {each.server for each in supplied}

    def is_on_majority(zxid: int) -> bool:
        loggers = {each.server for each in supplied if each.has_record(zxid)}
        return len(loggers) > max(len(servers) // 2, 1)

    return has_reached(tree, (zxid for zxid in zxids if not is_on_majority(zxid)), ends)


def _list_undone_creates(
    tree: Mapping[str, bytes], ends: Collection[int], segments: Iterable[LogSegment]
) -> set[int]:
    """Return the creates that a tree must have applied, because it has applied a delete of their znodes."""
    created, undone = dict[str, int](), list[tuple[int, int]]()
    for txn in decode_segments(segments):
        for part in txn.effective_operations:
            if isinstance(part, CreateTxn):
                created[part.path] = txn.zxid
            elif isinstance(part, DeleteTxn) and part.path in created:
                undone.append((txn.zxid, created.pop(part.path)))
    reached = {get_epoch(zxid): zxid for zxid in sorted({*ends, *list_written_zxids(tree)})}
    for delete, create in reversed(undone):
        if delete <= reached.get(get_epoch(delete), 0):
            reached[get_epoch(create)] = max(create, reached.get(get_epoch(create), 0))
    return {*reached.values()}


def list_lacking(disk: Disk, other: Disk) -> list[str]:
    """Return the znodes of the other that a disk lacks, although they were created by its last zxid."""
    own, last = disk.build_tree(), disk.covered_or_logged_zxid
    return sorted(path for path, stat in other.read_stats().items() if path not in own and stat.czxid <= last)


def has_lost_znodes(disk: Disk, other: Disk, supplied: Sequence[Disk]) -> bool:
    """Return whether a disk lacks znodes of the other, and not even a lost log may have deleted them."""
    may_lack_log = other.mismatch and may_follow_lost_log(other.mismatch.zxid, other.links, disk.links)
    return not may_lack_log and _lacks_undeleted_znodes(disk, other, supplied)


def _lacks_undeleted_znodes(disk: Disk, other: Disk, supplied: Sequence[Disk]) -> bool:
    """Return whether a disk lacks znodes of the other, has applied their creates, and nothing suggests a delete."""
    own, whole, last = disk.read_stats(), other.read_stats(), disk.covered_or_logged_zxid
    lost = {path: whole[path] for path in list_lacking(disk, other)}
    parents = {path: parent for path in lost if (parent := get_parent_path(path)) in own}
    if not lost or any(stat.ephemeral_owner for stat in lost.values()):
        return False
    # A delete would leave a pzxid that neither the other tree nor a create explains.
    czxids = {stat.czxid for stat in own.values()}
    pzxids = ((lost[path].czxid, own[each].pzxid, whole[each].pzxid) for path, each in parents.items())
    if not all(
        czxid <= pzxid and (pzxid <= other_pzxid or pzxid in czxids) for czxid, pzxid, other_pzxid in pzxids
    ):
        return False
    links: dict[int, list[Link]] = defaultdict(list)
    for each in supplied:
        links[each.server] += (link for link in each.links if link.after <= last)
    ends = {disk.covered_zxid, last, *list_confirmed_ends(links, ())}
    ends |= list_confirmed_ends({other.server: other.links}, other.digests.verified_epoch_starts)
    count_kept = cache(lambda each: len(lost.keys() & each.build_tree().keys()))
    ends |= {each.covered_zxid for each in supplied if each.is_sound and not count_kept(each)}
    creates = [stat.czxid for stat in lost.values()]
    # A discarded create stays in the snapshot of one server (ZOOKEEPER-1549).
    holders = {
        each.server
        for each in supplied
        if each.covered_zxid >= max(creates) and count_kept(each) == len(lost)
    }
    if len(holders) < 2 and not _has_applied(tree := disk.build_tree(), creates, ends, supplied):
        ends |= _list_undone_creates(tree, ends, clip_runs(other.runs, min(creates), last))
        if not _has_applied(tree, creates, ends, supplied):
            return False
    segments = (part for each in supplied for part in clip_runs(each.runs, min(creates), last))
    return not any(
        isinstance(part, DeleteTxn) and part.path in lost and txn.zxid > lost[part.path].czxid
        for txn in decode_segments(segments)
        for part in txn.effective_operations
    )
