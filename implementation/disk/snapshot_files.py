"""Writes, loads and purges ``snapshot.<zxid>`` files (``FileSnap``).

The database serializes the body; this module adds the header and the seal. No digest is written, so a snapshot has
a single seal.
"""

import random
from collections.abc import Iterator
from itertools import chain
from typing import TYPE_CHECKING
from zlib import adler32

from zabcheck.durable_sync import sync_durably
from zabcheck.formats.disk.snapshot import HEADER_BYTES, encode_seal, open_snapshot
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_file
from zabcheck.formats.zxids import list_files_by_zxid
from zabcheck.implementation.disk.directory import fsync_directory

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.replication import StateMachine


def write_snapshot(snap_dir: Path, zxid: int, body: Iterator[bytes]) -> Path:
    """Atomically and durably write a snapshot for ``zxid`` and return its path. May run on a background thread.

    By default ZooKeeper writes directly to the final name, so a crash leaves a partial snapshot. This function
    writes a temporary file, fsyncs it and then renames it. A compressed snapshot of the same zxid is deleted, because
    it could be loaded in place of the new one.
    """
    path = snap_dir / f"snapshot.{zxid:x}"
    temporary = snap_dir / f"{path.name.replace('.', '-')}.tmp"
    with temporary.open("wb") as file:
        checksum = 1
        for chunk in chain([HEADER_BYTES], body):
            checksum = adler32(chunk, checksum)
            file.write(chunk)
        file.write(encode_seal(checksum))
        file.flush()
        sync_durably(file.fileno())
    temporary.rename(path)
    fsync_directory(snap_dir)
    for other_zxid, other in list_snapshots(snap_dir):
        if other_zxid == zxid and other.suffix.lower() in (".gz", ".snappy"):
            other.unlink(missing_ok=True)
            fsync_directory(snap_dir)
    return path


def pick_snapshot_threshold(snap_count: int) -> int:
    """Return the number of transactions until the next snapshot, at random in the upper half of ``snap_count``.

    The jitter keeps servers from taking snapshots at the same time (``SyncRequestProcessor.resetSnapshotStats``).
    """
    return snap_count // 2 + random.randint(1, max(snap_count // 2, 1))


def list_snapshots(snap_dir: Path) -> list[tuple[int, Path]]:
    """Return (zxid, path) for each snapshot, newest first."""
    return list_files_by_zxid(snap_dir, "snapshot")[::-1]


def load_newest_snapshot(snap_dir: Path, database: StateMachine) -> int | None:
    """Load the newest valid snapshot into ``database`` and return its zxid, or ``None`` if none is valid.

    Only the 100 newest are tried (``FileSnap.deserialize``).
    """
    for zxid, path in list_snapshots(snap_dir)[:100]:
        try:
            with open_snapshot(source_from_file(path)).open_body() as reader:
                database.deserialize(reader, zxid)
        except UnreadableError:
            continue
        return zxid
    return None


def purge_old_files(snap_dir: Path, log_dir: Path, keep: int) -> list[Path]:
    """Delete all but the newest ``keep`` snapshots and the logs that those do not need; return the deleted paths.

    As in ``PurgeTxnLog``, the last log file that starts at or before the oldest kept snapshot is retained, because
    it may contain later transactions. So is another snapshot with the zxid of the oldest kept one.
    """
    newest_first = list_snapshots(snap_dir)
    if len(newest_first) <= keep:
        return []
    oldest_kept = newest_first[keep - 1][0]
    logs = list_files_by_zxid(log_dir, "log")
    first_needed_log = max((zxid for zxid, _ in logs if zxid <= oldest_kept), default=0)
    removed = [path for zxid, path in newest_first if zxid < oldest_kept] + [
        path for zxid, path in logs if zxid < first_needed_log
    ]
    for path in removed:
        path.unlink(missing_ok=True)
    return removed
