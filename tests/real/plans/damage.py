"""Changes to the files of stopped servers. No server runs between the damage and the plan."""

from __future__ import annotations

import os
import struct
import zlib
from typing import TYPE_CHECKING

from tests.real.diagnosis.disk import END_MARK, FILE_HEADER_SIZE, FRAME, get_zxid, read_content, read_log

if TYPE_CHECKING:
    import random

    from tests.real.diagnosis.cluster import Server

BACKUP_NAME = "backup"
RECENT_NAME = "recent"  # has a backup of each server, usually from the last epoch
ACL_AND_STAT_SIZE = 68


def tear_last_record(server: Server, rng: random.Random) -> str:
    """Leave the last record half written. ZooKeeper exits if its last byte is there, and otherwise ignores it."""
    for log in reversed(server.list_logs()):
        if ends := [record.end for record in read_log(log.read_bytes())]:
            start, end = [FILE_HEADER_SIZE, *ends][-2:]
            middle = rng.randrange(start + FRAME.size, (start + end) // 2)
            kind = rng.choice(("hole", "hole", "hole", "zeros", "short"))
            with log.open("r+b") as file:
                file.seek(middle)
                file.write(bytes(end - middle - (kind == "hole")))
            if kind == "short":
                os.truncate(log, middle)
            return kind
    return "no record"


def spoil_epoch_files(server: Server, rng: random.Random) -> str:
    names = rng.choice((["currentEpoch"], ["acceptedEpoch"], ["acceptedEpoch", "currentEpoch"]))
    content = rng.choice(("0", "0", "1", "", "9"))
    for name in names if server.data_dir.exists() else ():
        (server.data_dir / name).write_text(content)
    return f"{' and '.join(names)} = {content!r}"


def lose_logs(server: Server, _rng: random.Random) -> str:
    for log in server.list_logs():
        log.unlink()
    return "all"


def wipe(server: Server, _rng: random.Random) -> str:
    server.wipe()
    return "all"


def restore(server: Server, _rng: random.Random) -> str:
    server.restore(server.home.with_name(BACKUP_NAME))
    return "all"


def restore_recent(server: Server, _rng: random.Random) -> str:
    server.restore(server.home.with_name(RECENT_NAME) / server.home.name)
    return "all"


def set_aside(server: Server, rng: random.Random) -> str:
    """Rename the folders, and usually put the recent backup in their place."""
    for folder in (server.data_dir, server.log_dir):
        if folder.exists() and not folder.with_name("version-2.bak").exists():
            folder.rename(folder.with_name("version-2.bak"))
    return restore_recent(server, rng) if rng.random() < 0.8 else "left empty"


def lose_znode(server: Server, path: str) -> None:
    """Remove a leaf from the newest snapshot, as a faulty replay does. The snapshot loses its digest too."""
    snapshot = server.list_snapshots()[-1]
    content, name = read_content(snapshot), struct.pack(">i", len(path)) + path.encode()
    before, _, rest = content[: content.index(END_MARK, content.index(name))].partition(name)
    body = before + rest[4 + max(struct.unpack_from(">i", rest)[0], 0) + ACL_AND_STAT_SIZE :] + END_MARK
    snapshot.unlink()
    sealed = body + struct.pack(">q", zlib.adler32(body)) + END_MARK
    snapshot.with_name(f"snapshot.{get_zxid(snapshot):x}").write_bytes(sealed)


WEIGHTS = {
    tear_last_record: 3,
    spoil_epoch_files: 2,
    lose_logs: 2,
    wipe: 3,
    restore: 1,
    restore_recent: 4,
    set_aside: 4,
}
