"""Finds the sign that servers started without their transaction logs, as with an unmounted volume.

They started from their snapshots, so the next epoch may lack later commits, and no file shows those. A quorum has
logged each commit, and a purge keeps all logs since the oldest snapshot. So logs are missing if a snapshot precedes
every server's first log, although a quorum keeps an older one. Replacing each disk of an idle ensemble in turn looks
the same, unless the text logs show the SNAPs. If a minority has kept its logs, the files of each other server must show
the loss by themselves.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def find_epoch_without_logs(
    disks: Mapping[int, DiskHistory], histories: Mapping[int, ServerHistory], members: RecordedEnsemble
) -> tuple[int, ...]:
    """Return a quorum whose logs lack transactions that follow its snapshots."""
    first = min((log.zxid for disk in disks.values() for log in disk.directory.logs), default=inf)
    # A disk without logs may be an incomplete copy, unless its server serves and has created no log since its start.
    oldest = {
        sid: disk.snapshot_zxids[0]
        for sid, disk in disks.items()
        if disk.snapshot_zxids and (disk.directory.logs or _serves_without_log(histories.get(sid)))
    }
    if members.is_quorum(frozenset(several := [sid for sid, disk in disks.items() if _has_lost_logs(disk)])):
        return tuple(sorted(several))
    if all(sid in histories and histories[sid].disk.received_zxid for sid in oldest):
        return ()
    for zxid in sorted({zxid for disk in disks.values() for zxid in disk.snapshot_zxids}):
        # An empty server that gets a SNAP keeps its snapshot.0, and logs from the next zxid on.
        older = frozenset(sid for sid, own in oldest.items() if own < zxid < first - (own == 0))
        if get_counter(zxid) and members.is_quorum(older):
            return tuple(sorted(older))
    return ()


def _has_lost_logs(disk: DiskHistory) -> bool:
    """Return whether several snapshots precede the disk's own first log, which begins an epoch. A SNAP leaves one."""
    first = disk.directory.logs[0].zxid if disk.directory.logs else 0
    unlogged = [zxid for zxid in disk.snapshot_zxids if 0 < zxid < first]
    return get_counter(first) == 1 and len(unlogged) > 1 and any(map(get_counter, unlogged))


def _serves_without_log(history: ServerHistory | None) -> bool:
    return bool(
        history and history.is_serving and history.is_contiguous_since_start and not history.disk.file_count
    )
