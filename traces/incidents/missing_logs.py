"""Finds the sign that servers started without their transaction logs, as with an unmounted volume.

They started from their snapshots, so the next epoch may lack later commits, and no file shows those. A quorum has
logged each commit, and a purge keeps all logs since the oldest snapshot. So logs are missing if a snapshot precedes
every server's first log, although a quorum keeps an older one. Replacing each disk of an idle ensemble in turn looks
the same, unless the text logs show the SNAPs. If a minority has kept its logs, the files of each other server must show
the loss by themselves, or the minority must have a record that the next epoch omits.

The loss shows only if a snapshot has a transaction. Without the server logs, the new epoch must have one too.
"""

from collections.abc import Mapping
from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def find_epoch_without_logs(
    disks: Mapping[int, DiskHistory], histories: Mapping[int, ServerHistory], members: RecordedEnsemble
) -> tuple[int, ...]:
    """Return the servers whose logs lack transactions that follow their snapshots, if those may have been commits."""
    first = min((log.zxid for disk in disks.values() for log in disk.directory.logs), default=inf)
    # A disk without logs may be an incomplete copy, unless its server serves and has created no log since its start.
    oldest = {
        sid: disk.snapshot_zxids[0]
        for sid, disk in disks.items()
        if disk.snapshot_zxids and (disk.directory.logs or _serves_without_log(histories.get(sid)))
    }
    several = frozenset(sid for sid, disk in disks.items() if _has_lost_logs(disk))
    if members.is_quorum(several):
        return tuple(sorted(several))
    if holders := _find_former_holders(disks, several, members):
        return holders
    if all(sid in histories and histories[sid].disk.received_zxid for sid in oldest):
        return ()
    for zxid in sorted({zxid for disk in disks.values() for zxid in disk.snapshot_zxids}):
        # An empty server that gets a SNAP keeps its snapshot.0, and logs from the next zxid on.
        older = frozenset(sid for sid, own in oldest.items() if own < zxid < first - (own == 0))
        if get_counter(zxid) and members.is_quorum(older) and not _is_end_logged(disks, get_epoch(zxid)):
            return tuple(sorted(older))
    return ()


def _list_logged_ends(disks: Mapping[int, DiskHistory], epoch: int) -> dict[int, int]:
    """Return, by server, the last record of an epoch in its logs."""
    ends = ((sid, last.zxid) for sid, disk in disks.items() for _, last in disk.contiguous_ranges)
    return {sid: zxid for sid, zxid in ends if get_epoch(zxid) == epoch}


def _is_end_logged(disks: Mapping[int, DiskHistory], epoch: int) -> bool:
    """Return whether the next epoch began with an epoch's last record, so that only its earlier logs are missing."""
    starts = {each.link.before for disk in disks.values() for each in disk.epoch_starts}
    ends = _list_logged_ends(disks, epoch).values()
    return bool(ends) and {each for each in starts if get_epoch(each) == epoch} == {max(ends)}


def _find_former_holders(
    disks: Mapping[int, DiskHistory], without_logs: frozenset[int], members: RecordedEnsemble
) -> tuple[int, ...]:
    """Return the servers without logs if they began an epoch without a record that a quorum may have had."""
    for disk in (disks[sid] for sid in sorted(without_logs)):
        start = next(
            (
                each.link.before
                for each in disk.epoch_starts
                if each.link.after == disk.directory.logs[0].zxid
            ),
            0,
        )
        holders = {sid for sid, end in _list_logged_ends(disks, get_epoch(start)).items() if end > start}
        # A server that was empty until a later epoch may have been added since.
        voters = {sid for sid in members.voters if sid not in disks or not _began_after(disks[sid], start)}
        possible = without_logs | holders
        if start and holders and (members.is_quorum(possible) or 2 * len(possible & voters) > len(voters)):
            return tuple(sorted(without_logs))
    return ()


def _began_after(disk: DiskHistory, zxid: int) -> bool:
    zxids = (*disk.snapshot_zxids, *(log.zxid for log in disk.directory.logs))
    return 0 in zxids and not any(0 < get_epoch(each) <= get_epoch(zxid) for each in zxids)


def _has_lost_logs(disk: DiskHistory) -> bool:
    """Return whether several snapshots precede the disk's own first log, which begins an epoch. A SNAP leaves one."""
    first = disk.directory.logs[0].zxid if disk.directory.logs else 0
    unlogged = [zxid for zxid in disk.snapshot_zxids if 0 < zxid < first]
    return get_counter(first) == 1 and len(unlogged) > 1 and any(map(get_counter, unlogged))


def _serves_without_log(history: ServerHistory | None) -> bool:
    return bool(
        history and history.is_serving and history.is_contiguous_since_start and not history.disk.file_count
    )
