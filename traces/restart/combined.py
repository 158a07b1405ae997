"""Combines the last logs of one disk, the *holder*, with the snapshot of another, the *base*."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.disks.recovery import is_logged_since
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.restart.doubts import compare_logs
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.account import Disk, DiskReader


def combine(reader: DiskReader, holder: Disk, bases: Iterable[Disk]) -> Disk | None:
    """Return a sound disk with the end and the epochs of ``holder``, and the first snapshot that leads to that end."""
    epochs = [file for file in holder.files if file.basename in EPOCH_FILES]
    for base in bases:
        if not base.snapshot or base.recovery.damage or any(compare_logs([base, holder])):
            continue
        for zxid in _list_junctions(holder, base):
            if zxid + 1 < (holder.recovery.resumes_at or 0) or (base.recovery.resumes_at or zxid + 1) <= zxid:
                continue
            if not is_logged_since(holder.directory, zxid):
                continue
            earlier, overlap = _cut_logs(base, zxid) if zxid > base.snapshot_zxid else ([], None)
            files = [base.snapshot, *earlier, *_select_logs(holder, zxid).values(), *epochs]
            if (disk := reader.read_repaired(holder.server, files, DiskKind.COPIED)).is_sound:
                return replace(disk, cut=disk.cut or holder.cut, overlap=overlap, is_combined=True)
    return None


def _list_junctions(holder: Disk, base: Disk) -> Iterator[int]:
    """Yield the zxids from which the holder's logs may take over: that of the snapshot, or the start of a later log."""
    zxid = base.covered_zxid
    is_linked = any(
        run.first - 1 <= zxid <= run.last if zxid else get_epoch(run.first) <= 1 == get_counter(run.first)
        for run in holder.runs
    )
    # Two sound disks with different trees may have two histories, so they must share a record since the snapshot.
    if is_linked and not holder.is_sound:
        yield base.snapshot_zxid
    for run in (each for each in reversed(holder.runs) if not each.index):
        # A base that has joined an epoch, but logged nothing in it, has all that precedes it.
        if base.is_whole and base.last_zxid < run.first == make_zxid(base.current_epoch) + 1:
            yield run.first
        first = max(run.first, zxid)
        if any(
            max(first, each.first) <= min(run.last, each.last + (not holder.is_sound)) for each in base.runs
        ):
            yield max(run.first, base.snapshot_zxid)
            return


def _select_logs(disk: Disk, zxid: int) -> dict[int, Source]:
    """Return, by first zxid, the logs that a server reads from ``zxid`` on."""
    logs = dict(sort_by_zxid(disk.files, "log"))
    oldest = max((first for first in logs if first <= zxid), default=0)
    return {first: log for first, log in logs.items() if first >= oldest}


def _cut_logs(base: Disk, zxid: int) -> tuple[list[Source], tuple[str, int] | None]:
    """Return the logs from the snapshot up to just before ``zxid``, and `Disk.overlap`."""
    logs = [log for first, log in _select_logs(base, base.snapshot_zxid).items() if first < zxid]
    for run in base.runs:
        if run.source in logs[-1:] and run.first <= zxid <= run.last:
            size = next(islice(TxnLogReader(run.source), run.index + zxid - run.first, None))[0]
            with run.source.open() as stream:
                return [*logs[:-1], source_from_bytes(run.source.name, stream.read(size))], (
                    run.source.basename,
                    size,
                )
    return logs, base.cut if base.cut and base.cut[0] in (log.basename for log in logs) else None
