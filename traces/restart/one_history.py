"""Verifies that all supplied data files are parts of one history. It compares contents, and infers nothing.

The records of all logs, sorted by zxid, are the *chain*. The files are one history if these conditions hold:

1. The empty and unreadable disks are not a quorum. `objections` checks that, and that no file shows a later write.
2. Equal zxids have equal records, and the chain has no hole.
3. No folder began an epoch without a part of the chain.
4. Some server's own disk loads the whole chain.
5. Every valid snapshot, loaded or not, gives the same tree when the rest of the chain is replayed on it. The digests
   match, the versions continue into each epoch, and the records that precede all snapshots agree with that tree.

Add no exception. A harmless failover and a lost disk can leave the same files, so neither may pass.
"""

from collections.abc import Iterator, Sequence
from itertools import chain as concatenate
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.chain import Chain
from zabcheck.traces.disks.forks import list_different_records
from zabcheck.traces.disks.gaps import find_contradicted_end
from zabcheck.traces.restart.doubts import compare_logs
from zabcheck.traces.restart.one_tree import compare_snapshots
from zabcheck.traces.restart.ranges import Ranges
from zabcheck.traces.results.restart import Doubt, DoubtKind

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.disks.account import Disk


def find_failed_condition(
    folders: Sequence[Disk], starting: Sequence[Disk], quorums: QuorumVerifier
) -> Doubt | None:
    """Return the first of the conditions 2 to 5 that fails, or ``None``.

    Args:
        folders: all supplied disks, backups and copies.
        starting: the disks with which the servers could start, after the what-if options and repairs.
        quorums: those of the ensemble.
    """
    chain, holders = Chain.join(folders), list_holders(folders, starting)
    failures = concatenate(
        compare_logs(folders),
        _list_reused_zxids(folders),
        _list_holes(chain),
        _check_epochs(folders, holders, chain, quorums),
        () if holders else [Doubt(DoubtKind.NO_WHOLE_DISK, detail=f"{chain.end:#x}")],
        compare_snapshots(folders, chain),
        _check_versions(folders),
    )
    return next(failures, None)


def list_holders(folders: Sequence[Disk], starting: Sequence[Disk]) -> list[Disk]:
    """Return the starting disks that load the whole chain, and all that the folders' snapshots are known to have."""
    chain, ranges = Chain.join(folders), Ranges([*folders, *starting])
    known = {txn for folder in folders for txn in ranges.list_history(folder)}
    return [
        disk
        for disk in starting
        if disk.is_sound and _loads_all(disk, chain) and known <= {*ranges.list_history(disk)}
    ]


def _list_reused_zxids(folders: Sequence[Disk]) -> Iterator[Doubt]:
    """Yield the zxids that stand for two transactions within one folder."""
    for folder in folders:
        for zxid in list_different_records(folder, folder):
            yield Doubt(DoubtKind.DIFFERENT_DATA, (folder.server,), f"transaction {zxid:#x}")


def _list_holes(chain: Chain) -> Iterator[Doubt]:
    for before, after in pairwise(chain.segments):
        if not Chain.may_follow(before.last, after.first):
            yield Doubt(DoubtKind.HOLE, detail=f"{before.last + 1:#x}")


def _check_versions(folders: Sequence[Disk]) -> Iterator[Doubt]:
    """Without digests or a later snapshot, only the versions show that a log keeps what an epoch has omitted."""
    for folder in folders:
        if zxid := find_contradicted_end(folder):
            yield Doubt(DoubtKind.OMITTED_BY_EPOCH, (folder.server,), f"{zxid:#x}")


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
