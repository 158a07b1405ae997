"""Finds an epoch that servers established after they had lost their transaction logs, as with an unmounted volume.

They started from their snapshots, so the epoch may lack the later commits, and no file shows those. Each such server's
first log then has the first record of the epoch, and its older snapshots have no log. A purge does not leave that
pattern, because it keeps the log that precedes the oldest snapshot. A SNAP leaves one such snapshot, but not two, and
the server that sent it has older logs.
"""

from __future__ import annotations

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
    """Return a quorum that has several snapshots before its first log, or all servers if each has one."""
    first_logs = {sid: disk.directory.logs[0].runs for sid, disk in disks.items() if disk.directory.logs}
    is_alone = not members.voters[1:]  # a standalone server continues its epoch
    starts = {
        sid: {first for first, _ in runs if is_alone or get_counter(first) == 1}
        for sid, runs in first_logs.items()
    }
    for start in sorted(set().union(*starts.values())):
        unlogged = {
            sid: {zxid: snapshot for zxid, snapshot in disks[sid].list_snapshots() if 0 < zxid < runs[0][0]}
            for sid, runs in first_logs.items()
            if start in starts[sid]
        }
        # Only a SNAP, or a release before 3.6, names a snapshot after the start of an epoch.
        suspects = [
            sid for sid, found in unlogged.items() if any(get_counter(each.zxid) for each in found.values())
        ]
        several = frozenset(sid for sid in suspects if len(unlogged[sid]) > 1)
        single = frozenset(sid for sid in suspects if first_logs[sid][0][0] == start)
        are_synchronized = all(sid in histories and histories[sid].disk.received_zxid for sid in single)
        if members.is_quorum(several):
            return tuple(sorted(several))
        if single >= {*disks, *members.voters} and not is_alone and not are_synchronized:
            return tuple(sorted(single))
    return ()
