"""Changes to the files of stopped servers. No server runs between the damage and the plan."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from tests.real.diagnosis.disk import FILE_HEADER_SIZE, FRAME, read_log

if TYPE_CHECKING:
    import random

    from tests.real.diagnosis.cluster import Server

BACKUP_NAME = "backup"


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


WEIGHTS = {tear_last_record: 5, spoil_epoch_files: 4, lose_logs: 3, wipe: 3, restore: 1}
