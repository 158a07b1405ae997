"""Finds the signs that the disks lack later writes. An ordinary failover leaves none, and no tree is built for them.

Server logs and probes can prevent a plan without a choice, but never allow one.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import StoppedEnsemble


def list_objections(ensemble: StoppedEnsemble) -> Iterator[Doubt]:
    """Yield the signs, those that call for a backup first."""
    yield from _check_readable_quorum(ensemble)
    yield from _check_later_files(ensemble)
    yield from _check_logs_and_probes(ensemble)


def _check_readable_quorum(ensemble: StoppedEnsemble) -> Iterator[Doubt]:
    """Every commit is on a readable disk only if each quorum has one, and none of them is behind in its epoch."""
    found = ensemble.found
    readable = {sid for sid, disk in found.items() if _is_readable(disk.repaired or disk)}
    for quorums in ensemble.former_quorums:
        if quorums.contains_quorum(unreadable := quorums.voters - readable):
            yield Doubt(DoubtKind.LOST_QUORUM, tuple(sorted(unreadable)))
    epoch = max((found[sid].current_epoch for sid in readable), default=0)
    if ahead := tuple(sid for sid, disk in found.items() if disk.current_epoch > epoch):
        yield Doubt(DoubtKind.UNSEEN_COMMITS, ahead)


def _is_readable(disk: Disk) -> bool:
    """Return whether the logs have all that the server has acknowledged, as far as the recording shows."""
    is_damaged = any(log.damage and not log.is_empty_or_blank for log in disk.directory.logs)
    has_lost_records = disk.kind is DiskKind.OLDER or disk.recovery.lacks_transactions
    return bool(disk.runs) and not (is_damaged or has_lost_records)


def _check_later_files(ensemble: StoppedEnsemble) -> Iterator[Doubt]:
    on_disks = max((disk.covered_or_logged_zxid for disk in ensemble.supplied), default=0)
    for copy, folder in ensemble.copies.items():
        if get_counter(zxid := copy.covered_or_logged_zxid) and zxid > on_disks:
            yield Doubt(DoubtKind.LATER_COPY, (copy.server,), folder)
    logged = max((run.last for folder in ensemble.folders for run in folder.runs), default=0)
    for disk in ensemble.folders:
        if (zxid := _find_last_shown(disk)) > logged:
            place = ensemble.copies.get(disk, f"server {disk.server}")
            yield Doubt(DoubtKind.LATER_FILE, detail=f"{place} has transaction {zxid:#x}")


def _find_last_shown(folder: Disk) -> int:
    """Return the last transaction that a folder shows, also by a fuzzy snapshot or the name of an unreadable file."""
    logs = (log.zxid - 1 for log in folder.directory.logs if not log.is_empty_or_blank)
    snapshots = [each.event for each in folder.directory.snapshots]
    shown = (
        *(folder.shown_zxid, folder.covered_zxid, folder.snapshot_end, folder.recovery.had or 0),
        *logs,
        *(each.zxid for each in snapshots),
        *(each.digest_zxid or 0 for each in snapshots),
    )
    return max(filter(get_counter, shown), default=0)


def _check_logs_and_probes(ensemble: StoppedEnsemble) -> Iterator[Doubt]:
    folders, epochs = ensemble.folders, ensemble.epochs
    end = max((folder.covered_or_logged_zxid for folder in folders), default=0)
    if (probed := max(epochs.probed_commits, default=0)) > end:
        yield Doubt(DoubtKind.LATER_PROBE, detail=f"{probed:#x}")
    # While clients write, the text logs may have been copied later than the disks.
    probes = ensemble.recording.files.probes
    written = (history.disk.durable_zxid for history in ensemble.reader.histories.values())
    logged = max(filter(get_counter, written), default=0)
    last_epoch = epochs.find_last_joined(folders)
    if logged > end and get_epoch(logged) >= last_epoch and not (probes and probes.writers):
        yield Doubt(DoubtKind.LATER_LOG, detail=f"{logged:#x}")
    if all(folder.possible_epoch < last_epoch for folder in folders):
        yield Doubt(DoubtKind.LATER_EPOCH, detail=str(last_epoch))
