"""Verifies that all supplied data files are parts of one history. It compares contents, and infers nothing.

The records of all logs, sorted by zxid, are the *chain*. The files are one history if these conditions hold:

1. The empty and unreadable disks are not a quorum.
2. Equal zxids have equal records, and the chain has no hole.
3. No folder began an epoch without a part of the chain.
4. Some server's own disk loads the whole chain.
5. Every valid snapshot, loaded or not, gives the same tree when the rest of the chain is replayed on it. The digests
   match, and the records that precede all snapshots agree with that tree.

Add no exception. A harmless failover and a lost disk can leave the same files, so neither may pass.
"""

from __future__ import annotations

from itertools import chain as concatenate
from itertools import combinations, pairwise
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.chain import Chain
from zabcheck.traces.disks.forks import list_different_records
from zabcheck.traces.restart.one_tree import compare_snapshots
from zabcheck.traces.results.restart import Doubt, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.disks.account import Disk


def find_failed_condition(
    found: Mapping[int, Disk], starting: Sequence[Disk], copies: Sequence[Disk], quorums: QuorumVerifier
) -> Doubt | None:
    """Return the first condition that fails, or ``None`` if the files are one history.

    Args:
        found: the disks in the recording.
        starting: the disks with which the servers could start, after the what-if options and repairs.
        copies: all other supplied folders.
        quorums: those of the ensemble.
    """
    folders = [*found.values(), *copies]
    chain = Chain.join(folders)
    holders = [disk for disk in starting if disk.is_sound and _loads_all(disk, chain)]
    failures = concatenate(
        _check_readable_quorum(found, quorums),
        _check_records(folders, chain),
        _check_epochs(folders, holders, chain, quorums),
        () if holders else [Doubt(DoubtKind.NO_WHOLE_DISK, detail=f"{chain.end:#x}")],
        compare_snapshots(folders, chain),
    )
    return next(failures, None)


def _check_readable_quorum(found: Mapping[int, Disk], quorums: QuorumVerifier) -> Iterator[Doubt]:
    unreadable = quorums.voters - {sid for sid, disk in found.items() if _is_readable(disk.repaired or disk)}
    if quorums.contains_quorum(unreadable):
        yield Doubt(DoubtKind.LOST_QUORUM, tuple(sorted(unreadable)))


def _is_readable(disk: Disk) -> bool:
    is_damaged = any(log.damage and not log.is_empty_or_blank for log in disk.directory.logs)
    return bool(disk.runs) and not is_damaged


def _check_records(folders: Sequence[Disk], chain: Chain) -> Iterator[Doubt]:
    for one, other in combinations(folders, 2):
        servers = tuple(sorted({one.server, other.server}))
        for zxid in list_different_records(one, other):
            yield Doubt(DoubtKind.REUSED_ZXID, servers, f"{zxid:#x}")
    for before, after in pairwise(chain.segments):
        if not Chain.may_follow(before.last, after.first):
            yield Doubt(DoubtKind.HOLE, detail=f"{before.last + 1:#x}")
    for folder in folders:
        zxid = _find_last_shown(folder)
        if get_counter(zxid) and zxid > chain.end:
            yield Doubt(DoubtKind.HOLE, detail=f"{zxid:#x}")


def _find_last_shown(folder: Disk) -> int:
    """Return the last transaction that a folder shows, also by the names of unreadable files."""
    logs = (log.zxid - 1 for log in folder.directory.logs if not log.is_empty_or_blank)
    snapshots = (max(each.event.zxid, each.event.digest_zxid or 0) for each in folder.directory.snapshots)
    return max(folder.shown_zxid, *logs, *snapshots, 0)


def _check_epochs(
    folders: Sequence[Disk], holders: Sequence[Disk], chain: Chain, quorums: QuorumVerifier
) -> Iterator[Doubt]:
    for folder in folders:
        if zxid := _find_skipped(folder, chain):
            yield Doubt(DoubtKind.OMITTED_BY_EPOCH, (folder.server,), f"{zxid:#x}")
    # If a quorum has the whole chain in the last epoch, no leader can have omitted a part of it.
    last_epoch = max(folder.current_epoch for folder in folders)
    if quorums.contains_quorum(
        frozenset(disk.server for disk in holders if disk.current_epoch == last_epoch)
    ):
        return
    for folder in folders:
        if folder.possible_epoch > get_epoch(chain.end) and folder.last_zxid < chain.end:
            yield Doubt(DoubtKind.OMITTED_BY_EPOCH, (folder.server,), f"{chain.end:#x}")


def _find_skipped(folder: Disk, chain: Chain) -> int | None:
    """Return a transaction of the chain that a folder skips before the first of an epoch, with no snapshot between."""
    snapshots = (each.event.zxid for each in folder.directory.snapshots if each.event.valid)
    ends = [*snapshots, *(run.last for run in folder.runs)]
    for start in (run.first for run in folder.runs if get_counter(run.first) == 1):
        previous = max((zxid for zxid in ends if zxid < start), default=0)
        if previous and (skipped := chain.clip(previous + 1, start - 1)):
            return skipped[0].first
    return None


def _loads_all(disk: Disk, chain: Chain) -> bool:
    """Return whether the disk itself has every record of the chain that follows its snapshot."""
    start = disk.snapshot_zxid + 1
    return bool(disk.last_zxid) and Chain.join([disk]).count_from(start) == chain.count_from(start)
