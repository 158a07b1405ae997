"""Detects probable data loss from a server that is ahead of its leader.

A transaction of epoch e proves that a quorum accepted e, so every later leader has a higher epoch. A leader with a
lower one was elected by servers that lost their data. The logs need not show that loss, or the commits.
"""

import re
from collections.abc import Mapping
from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.event import Hex
from zabcheck.traces.results.incident import DataLoss, format_log_time

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.incidents.leadership import LeaderGroup
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.server_reports import ServerReport
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory

STALE_LEADER_PATTERN = re.compile(r"Leaders epoch, ([0-9a-f]{1,16}) is less than accepted epoch")


def find_only_copy(
    histories: Mapping[int, ServerHistory],
    group: LeaderGroup | None,
    disk_zxids: Mapping[int, int],
    *,
    trusts_clocks: bool = False,
) -> DataLoss | None:
    """Return the loss if servers outside the leader's ``group`` have transactions of a later epoch than the leader's.

    ``disk_zxids`` has the last zxid of each supplied data directory. With ``trusts_clocks``, clocks whose offset is
    unknown are taken to agree, so that the result is only a suspicion.
    """
    zxids = {sid: history.disk.last_zxid for sid, history in histories.items()}
    zxids |= {sid: max(zxid, zxids.get(sid, 0)) for sid, zxid in disk_zxids.items()}
    ahead = {
        sid: zxid
        for sid, zxid in zxids.items()
        if (epoch := _find_leader_epoch(histories.get(sid), group, disk_zxids, trusts_clocks=trusts_clocks))
        is not None
        and get_epoch(zxid) > epoch
    }
    if not ahead or (group and ahead.keys() & group.sids):
        return None  # a disk that is ahead of its own server's log was copied later than the log
    return DataLoss(
        after=Hex((group and group.leader.current.election_zxid) or 0),
        until=Hex(max(ahead.values())),
        when=format_log_time(
            group.leader.to_reference_time(group.leader.last_served.time) if group else None
        ),
        still_on=tuple(sorted(ahead)),
        is_probable=True,
    )


def find_only_copy_on_disk(disks: Mapping[int, DiskHistory], members: RecordedEnsemble) -> tuple[int, ...]:
    """Return the servers with transactions of an epoch that a quorum of empty data directories never accepted.

    Directories that merely lag do not count, because they may have been copied earlier.
    """
    empty = find_empty_quorum(disks, members)
    epoch = max(empty.values(), default=0)
    return tuple(sorted(sid for sid, disk in disks.items() if empty and get_epoch(disk.last_zxid) > epoch))


def find_ahead_of_leader(
    incident: Incident, disks: Mapping[int, DiskHistory], reports: Mapping[int, ServerReport]
) -> tuple[int, ...]:
    """Return the servers that had more of the leader's epoch than the leader had at a later time.

    A quorum that is restored from a backup can establish an epoch again. The times of records are all from their
    leader's clock. That of a probe may be from another, so it counts only for a server that is known to be down.
    """
    if incident.leader is None or incident.leader not in disks:
        return ()
    own, probe = disks[incident.leader], reports.get(incident.leader)
    logged_at = (own.contiguous_ranges[-1][1].wall or 0) if own.contiguous_ranges else 0
    last_zxid, probed_at = own.last_zxid, logged_at
    if probe and probe.zxid:
        last_zxid, probed_at = max(last_zxid, probe.zxid), max(logged_at, probe.utc_time or inf)
    return tuple(
        sid
        for sid, disk in sorted(disks.items())
        if disk.contiguous_ranges
        and (last := disk.contiguous_ranges[-1][1]).zxid > last_zxid
        and get_epoch(last.zxid) == get_epoch(last_zxid)
        and (last.wall or 0) < (probed_at if sid in incident.down else logged_at)
    )


def find_empty_quorum(disks: Mapping[int, DiskHistory], members: RecordedEnsemble) -> dict[int, int]:
    """Return the accepted epoch of each directory without transactions, if those are a quorum and another has some."""
    empty = {
        sid: disk.epoch_files.accepted
        for sid, disk in disks.items()
        if disk.snapshot and not disk.last_zxid and disk.epoch_files and disk.epoch_files.accepted
    }
    # A SNAP in the first epoch leaves the zxid 0x100000000 without any transaction.
    has_data = any(disk.last_zxid > make_zxid(1) for disk in disks.values())
    return empty if has_data and members.is_quorum(frozenset(empty) & frozenset(members.voters)) else {}


def find_detached_quorum(disks: Mapping[int, DiskHistory], members: RecordedEnsemble) -> frozenset[int]:
    """Return a quorum of directories that end before another's log starts; else an empty set.

    Such directories are much older copies, or were wiped and began a new history, possibly in the same epoch. The
    disks cannot show which.
    """
    for ahead in disks.values():
        start = ahead.contiguous_ranges[0][0].zxid if ahead.contiguous_ranges else ahead.snapshot_zxid
        detached = frozenset(
            sid
            for sid, disk in disks.items()
            if disk.epoch_files
            and (disk.directory.logs or (disk.epoch_files.accepted or 0) < get_epoch(ahead.last_zxid))
            and get_counter(ahead.last_zxid)
            and 0 < (disk.epoch_files.accepted or 0) <= get_epoch(ahead.last_zxid)
            and disk.last_zxid + 1 < start
        )
        if members.is_quorum(detached & frozenset(members.voters)):
            return detached
    return frozenset()


def parse_rejected_epoch(reason: str) -> int | None:
    """Return the leader's epoch from the message with which a learner rejects that epoch as too old."""
    match = STALE_LEADER_PATTERN.search(reason)
    return int(match[1]) if match and match[1].isdigit() else None


def _find_leader_epoch(
    history: ServerHistory | None,
    group: LeaderGroup | None,
    disk_zxids: Mapping[int, int],
    *,
    trusts_clocks: bool,
) -> int | None:
    """Return the epoch of a leader that is not older than the server's data, if the evidence shows one."""
    for key in reversed([*history.errors] if history else []):
        if key.activity == "join" and STALE_LEADER_PATTERN.search(key.message):
            return parse_rejected_epoch(key.message)
    if group is None or not group.leader.disk.epoch:
        return None
    leader, epoch = group.leader, group.leader.disk.epoch
    if not (leader.activation or leader.reported_mode):
        # A gap in the log may hide an election, so the logged epoch may be that of an earlier role.
        if leader.server not in disk_zxids:
            return None
        epoch = max(epoch, get_epoch(disk_zxids[leader.server]))
    if history is None or history.log_end_time is None or leader.reported_mode:
        return epoch
    # The leader's log may simply end earlier than this server's, unless it shows the later epoch on an earlier disk.
    has_lost_epoch = any(each.old.epoch >= history.disk.epoch for each in leader.disk.replacements)
    if not (trusts_clocks or has_lost_epoch or history.server in leader.clock_offsets):
        return None
    start = leader.convert_time(leader.last_served.time, history.server)
    return epoch if (history.last_served.time or history.log_end_time) < start else None
