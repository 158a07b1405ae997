"""Decides which transactions on the disks of a stopped ensemble may be committed.

A transaction is committed if a quorum has it on disk or in backups, if an observer has it, or if a probe showed it. It
is also committed if one of these follows it in a log: a transaction of a later epoch; a session's creation and first
request; or more requests than can have been in flight at once.

It *may be committed* if it is only in a backup, or if the servers that have it or may have lost it form a quorum. A
server may have lost it if:

- its disk is empty, missing or damaged;
- it has no transaction log, or that log ends in a partly written record; or
- its disk looks restored: its INFO log shows later data, or its ``currentEpoch`` is below that of a disk with the
  transaction.

Once a quorum has joined a later epoch that omits only a part of the history, dropping that part is no harm, but needs
the operator's choice.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.disks.log_tails import suggests_commit
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.ranges import Span


def shows_commit(
    zxid: int, holders: Sequence[Disk], quorums: QuorumVerifier, *, upgrades_sessions: bool | None
) -> bool:
    """Return whether the disks that have a transaction suggest its commit."""
    sids = frozenset(disk.server for disk in holders)
    # An observer receives only commits, and an established epoch commits all that precedes it.
    is_followed = any(get_epoch(disk.last_zxid) > get_epoch(zxid) for disk in holders)
    if quorums.contains_quorum(sids) or not sids <= quorums.voters or is_followed:
        return True
    tails = (disk.tail.list_records(zxid - 1, disk.last_zxid) for disk in holders)
    return any(suggests_commit(tail, upgrades_sessions=upgrades_sessions) for tail in tails)


def may_be_committed(
    span: Span,
    holders: Sequence[Disk],
    found: Mapping[int, Disk],
    quorums: QuorumVerifier,
    *,
    is_unrelated: bool,
    upgrades_sessions: bool | None = None,
) -> bool:
    """Return whether a client may have been told that a range was written.

    Args:
        span: the range.
        holders: the disks that have it.
        found: each server's disk, before any what-if option.
        quorums: those with which the servers have run.
        is_unrelated: whether the other disks lack even the beginning of the holders' history.
        upgrades_sessions: whether local sessions can be upgraded, if a zoo.cfg shows that.
    """
    sids, voters = frozenset(disk.server for disk in holders), quorums.voters
    if shows_commit(span.first, holders, quorums, upgrades_sessions=upgrades_sessions):
        return True
    # An intact disk shows that its server did not acknowledge the range, unless it may be a backup of an older epoch,
    # or its last record is torn.
    epoch = max(disk.current_epoch for disk in holders)
    witnesses = [
        disk
        for disk in (found[sid] for sid in (voters & found.keys()) - sids)
        if disk.kind is DiskKind.INTACT
        and disk.current_epoch >= epoch
        and not (disk.is_torn and span.first == disk.last_zxid + 1)
    ]
    later = frozenset(disk.server for disk in witnesses if disk.current_epoch > epoch)
    if quorums.contains_quorum(later) or any(get_epoch(disk.last_zxid) > epoch for disk in witnesses):
        # An established epoch has discarded it. If that kept nothing at all, its servers had probably lost their disks.
        return is_unrelated
    # If only backups have the range, the disks have been restored, and witness nothing.
    is_only_in_backups = all(disk.kind is DiskKind.RESTORED for disk in holders)
    return is_only_in_backups or quorums.contains_quorum(voters - {disk.server for disk in witnesses})
