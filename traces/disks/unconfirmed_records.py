"""Compares the logs of a disk that loads no whole tree, such as one without snapshots, with the tree of a sound disk.

Zxids alone suggest that the sound disk's snapshot includes such records. After a lost disk or a reset, it may not.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import CreateTxn, DeleteTxn, SetAclTxn, SetDataTxn
from zabcheck.traces.disks.forks import decode_segments, find_fork, have_different_records, share_record
from zabcheck.traces.disks.unlinked import list_shown_writes
from zabcheck.traces.readers.disks.log_index import clip_runs

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.readers.disks.log_index import LogSegment

    Write = CreateTxn | DeleteTxn | SetAclTxn | SetDataTxn


def list_unconfirmed_records(partial: Disk, sound: Disk, others: Iterable[Disk]) -> list[str]:
    """Return the persistent znodes with a write in the logs of ``partial`` that ``sound`` lacks, or may lack.

    A record that ``sound`` has logged, or whose zxid and time its tree shows, confirms the earlier ones. A missing
    znode counts unless the logs of ``sound``, or of those ``others`` that share its history, delete it.
    """
    partial, sound = partial.repaired or partial, sound.repaired or sound
    end = sound.covered_or_logged_zxid
    segments = clip_runs(partial.runs, partial.snapshot_zxid + 1, end)
    if partial.is_sound or not sound.is_sound or all(sound.has_records_from(each.first) for each in segments):
        return []
    with suppress(UnreadableError):  # the disk's damage is reported
        stats = sound.read_stats()
        writes = _find_last_writes(segments, sound, stats)
        if not writes or find_fork(partial, sound) is not None:
            deleted = {path for path, (_, write) in writes.items() if isinstance(write, DeleteTxn)}
            return sorted(writes.keys() - (deleted - stats.keys()))
        lacking = {path for path, (zxid, write) in writes.items() if _may_lack(stats.get(path), zxid, write)}
        relatives = [
            each for each in others if share_record(each, sound) and not have_different_records(each, sound)
        ]
        for disk in dict.fromkeys((sound, *relatives)) if lacking else ():
            for txn in decode_segments(clip_runs(disk.runs, min(zxid for zxid, _ in writes.values()), end)):
                deleted = {part.path for part in txn.effective_operations if isinstance(part, DeleteTxn)}
                lacking -= {path for path in deleted & lacking - stats.keys() if txn.zxid > writes[path][0]}
        return sorted(lacking)
    return []


def _find_last_writes(
    segments: Sequence[LogSegment], sound: Disk, stats: Mapping[str, StatPersisted]
) -> dict[str, tuple[int, Write]]:
    """Return the last write to each persistent znode after the last record that ``sound`` confirms, with its zxid."""
    shown = {(zxid, time) for zxid, time, _ in list_shown_writes(stats)}
    writes: dict[str, tuple[int, Write]] = {}
    ephemerals: set[str] = set()
    for txn in decode_segments(segments):
        for part in txn.effective_operations:
            if isinstance(part, CreateTxn):
                (ephemerals.add if part.ephemeral else ephemerals.discard)(part.path)
            if (
                isinstance(part, CreateTxn | DeleteTxn | SetAclTxn | SetDataTxn)
                and part.path not in ephemerals
            ):
                writes[part.path] = txn.zxid, part
        if (txn.zxid, txn.time) in shown or sound.has_record(txn.zxid):
            writes.clear()
    return writes


def _may_lack(stat: StatPersisted | None, zxid: int, write: Write) -> bool:
    """Return whether the Stat of a znode, or its absence, shows neither a write nor a later one that replaces it."""
    if isinstance(write, DeleteTxn):
        return stat is not None and stat.czxid <= zxid
    if stat is None:
        return True
    if isinstance(write, SetAclTxn):
        return stat.czxid <= zxid and stat.aversion < write.version
    return (stat.czxid if isinstance(write, CreateTxn) else stat.mzxid) < zxid
