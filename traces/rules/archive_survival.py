"""Finds out whether the commits in an earlier archive are in the ensemble's last history.

They have survived if a later transaction log still has the last of them, every epoch since has started with it, and the
data trees agree. They are lost if the later history or tree contradicts the archive. Unless they have survived,
``CommittedSurvives`` is not reported to hold. Only an earlier archive reveals that every server's data was replaced
before its oldest remaining snapshot.
"""

from collections.abc import Mapping, Sequence
from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.event import Hex
from zabcheck.traces.results.guarantees import ArchiveComparison

if TYPE_CHECKING:
    from zabcheck.traces.results.inventory import EarlierArchive
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory
    from zabcheck.traces.rules.epoch_order import EpochOrder


def compare_archive(
    archive: EarlierArchive,
    copies: Sequence[DiskHistory],
    disks: Mapping[int, DiskHistory],
    order: EpochOrder,
    last_epoch: int,
    served_zxid: int,
    *,
    has_equal_records: bool,
) -> ArchiveComparison:
    """Follow the initial histories back from the last epoch to the last transaction that may have been committed.

    The disk rule compares the records that a copy shares with a disk, so a shared record excludes a reused zxid.
    ``served_zxid`` is that of the leader's probe in the later archive, or 0.
    """
    earlier = {each.server: each for each in copies if each.image.track in archive.tracks}
    if (zxid := _bound_commits(archive, earlier)) is None:
        return ArchiveComparison(archive.name)
    ends = [disk.find_last_transaction() for disk in disks.values() if _is_complete(disk)]
    # An epoch has one leader, so another one has established it again, on restored or empty disks.
    leaders = {
        (each.epoch, each.leader) for _, each in order.list_initial_histories() if each.leader is not None
    }
    is_reused = any(epoch == own and sid != other for epoch, sid in archive.leaders for own, other in leaders)
    is_omitted, is_behind = order.find_omitting(zxid, 0) is not None, 0 < served_zxid < archive.probed_zxid
    if is_omitted and has_equal_records and not is_behind and _is_back_on_disks(zxid, disks, order):
        return ArchiveComparison(archive.name, zxid=zxid, is_history_continued=True)
    if (
        is_reused
        or is_behind
        or is_omitted
        or (last_epoch <= get_epoch(zxid) and max(ends, default=inf) < zxid)
    ):
        return ArchiveComparison(archive.name, zxid=zxid, is_history_continued=False)
    epoch, histories = last_epoch, order.find_histories(zxid)
    while epoch > get_epoch(zxid):
        if (history := histories.get(epoch)) is None or get_epoch(history.zxid) >= epoch:
            return ArchiveComparison(archive.name, zxid=zxid, unlinked_epoch=epoch)
        epoch = get_epoch(history.zxid)
    holders = {sid for sid, disk in disks.items() if _is_complete(disk) and disk.last_zxid >= zxid}
    is_shared = any(_has_record(disk, zxid) for disk in disks.values())
    is_kept = is_shared and not order.has_reused_numbers and order.members.is_quorum(frozenset(holders))
    return ArchiveComparison(archive.name, zxid=zxid, is_history_continued=is_kept or None)


def _is_back_on_disks(zxid: int, disks: Mapping[int, DiskHistory], order: EpochOrder) -> bool:
    """Return whether the last epoch has a transaction that some epoch omits, as after a restore of the archive."""
    *_, (_, last) = order.list_initial_histories()
    holders = frozenset(
        sid
        for sid, disk in disks.items()
        if _has_record(disk, zxid)
        and not any(start.link.before < zxid < start.link.after for start in disk.epoch_starts)
    )
    return (last.zxid >= zxid or last.epoch == get_epoch(zxid)) and order.members.is_quorum(holders)


def _has_record(disk: DiskHistory, zxid: int) -> bool:
    return any(first.zxid <= zxid <= last.zxid for first, last in disk.contiguous_ranges)


def _bound_commits(archive: EarlierArchive, disks: Mapping[int, DiskHistory]) -> Hex | None:
    """Return the last zxid that a probe shows, or that a quorum may have had. A missing disk may have had any."""
    ends = {sid: disk.find_last_transaction() for sid, disk in disks.items() if _is_complete(disk)}
    zxids = sorted(filter(get_counter, ends.values()))
    # Some quorum has established the last epoch, even if the server list says that too few have its records.
    for zxid in [each for each in zxids if get_epoch(each) == get_epoch(zxids[-1])]:
        beyond = frozenset(sid for sid in archive.members.voters if ends.get(sid, inf) > zxid)
        if not (archive.members.is_quorum(beyond) if archive.has_one_list else beyond or zxid < zxids[-1]):
            return Hex(max(zxid, archive.probed_zxid))
    return None


def _is_complete(disk: DiskHistory) -> bool:
    """Return whether the end of a disk is known. A copy of a running server may end within a record."""
    logs = disk.directory.logs
    # ZooKeeper creates a log only to write a record, so an empty one has lost at least that.
    return bool(logs and logs[-1].runs) and all(log.is_torn or not log.damage for log in logs)
