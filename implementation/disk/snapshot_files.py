"""Snapshots of the database on disk, ``snapshot.<zxid>`` (``FileSnap``).

The body comes from the database; here are the header, the seal, and a file that appears under its name only when it
is complete and durable. No digest is written: without one the format has a single seal.
"""

from __future__ import annotations

import os
import random
from itertools import chain
from typing import TYPE_CHECKING
from zlib import adler32

from zabcheck.formats.disk.snapshot import HEADER_BYTES, check_header, encode_seal, read_trailer
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.streams.source import source_from_file
from zabcheck.formats.zxids import list_files_by_zxid
from zabcheck.implementation.disk.directory import fsync_directory

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.implementation.replication import StateMachine


def write_snapshot(folder: Path, zxid: int, body: Iterator[bytes]) -> Path:
    """Write a snapshot of the state at ``zxid``; may run in a thread of its own.

    ZooKeeper writes to the file's own name unless told otherwise, and a crash leaves half of one. Ours is written
    beside it, so that the newest file with that name is whole.
    """
    path = folder / f"snapshot.{zxid:x}"
    unfinished = folder / f"{path.name.replace('.', '-')}.tmp"
    with unfinished.open("wb") as file:
        checksum = 1
        for piece in chain([HEADER_BYTES], body):
            checksum = adler32(piece, checksum)
            file.write(piece)
        file.write(encode_seal(checksum))
        file.flush()
        os.fsync(file.fileno())
    unfinished.rename(path)
    fsync_directory(folder)
    return path


def pick_snapshot_threshold(count: int) -> int:
    """The number of transactions until the next snapshot.

    At random between half and the whole of what is configured, so that servers do not all write at once
    (``SyncRequestProcessor.resetSnapshotStats``).
    """
    return count // 2 + random.randint(1, max(count // 2, 1))


def list_snapshots(folder: Path) -> list[tuple[int, Path]]:
    """All snapshots of a folder with their zxids, the newest first."""
    return list_files_by_zxid(folder, "snapshot")[::-1]


def load_newest_snapshot(folder: Path, database: StateMachine) -> int | None:
    """Load the newest snapshot that is valid; its zxid, or ``None`` if there is none.

    Of more than a hundred, the older ones are not tried (``FileSnap.deserialize``).
    """
    for zxid, path in list_snapshots(folder)[:100]:
        source = source_from_file(path)
        try:
            with source.open() as stream:
                cursor = JuteReader(source.name, stream=stream)
                check_header(cursor)
                database.deserialize(cursor, zxid)
                read_trailer(cursor)
        except UnreadableError:
            continue
        return zxid
    return None


def purge_old_files(folder: Path, log_folder: Path, keep: int) -> list[Path]:
    """Remove all snapshots but the newest ``keep``, and the logs that none of those needs (``PurgeTxnLog``).

    The log file that holds the first transaction behind the oldest kept snapshot may begin before it, so the last
    file that begins at or before it stays.
    """
    found = list_snapshots(folder)
    if len(found) <= keep:
        return []
    oldest = found[keep - 1][0]
    logs = list_files_by_zxid(log_folder, "log")
    needed = max((zxid for zxid, _ in logs if zxid <= oldest), default=0)
    removed = [path for _, path in found[keep:]] + [path for zxid, path in logs if zxid < needed]
    for path in removed:
        path.unlink(missing_ok=True)
    return removed
