"""The simulated client of an in-process ensemble, which writes a client history for the validator.

The client is connected to the leader that proposes its write, and gets a reply when that leader applies the write
(``FinalRequestProcessor``). A leader that steps down first never replies.
"""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.conformance.in_process.writes import SESSION_ID, get_znode_path
from zabcheck.formats.zxids import pack_zxid
from zabcheck.traces.readers.client_history import format_line

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.transaction import Txn

HISTORY_FILE = "client.jsonl"


class InProcessClient:
    """A simulated client that tracks pending writes and appends each acknowledged one to its history file."""

    def __init__(self, folder: Path, clock: Callable[[], float] = time.time) -> None:
        self._path = folder / HISTORY_FILE
        # Start time by (leader, zxid).
        self._pending: dict[tuple[int, int], float] = {}
        self._clock = clock

    def on_proposed(self, leader: int, txn: Txn) -> None:
        """Record the start of a write that ``leader`` has proposed."""
        self._pending[leader, pack_zxid(txn.zxid)] = self._clock()

    def on_applied(self, server: int, txn: Txn) -> None:
        """Record a successful reply if the server that applied ``txn`` is the leader that proposed it."""
        start = self._pending.pop((server, pack_zxid(txn.zxid)), None)
        if start is None:
            return
        entry = {
            "client": "client",
            "op": "create",
            "server": server,
            "start": start,
            "end": self._clock(),
            "ok": True,
            "path": get_znode_path(txn.value.cxid),
            "value": str(txn.value.cxid),
            "zxid": hex(pack_zxid(txn.zxid)),
            "session": hex(SESSION_ID),
        }
        # Created on first use, because `validate` does not recognize an empty file.
        with self._path.open("ab") as file:
            file.write(format_line(entry).encode())

    def drop_pending(self, server: int) -> None:
        """Forget the pending writes at a server that no longer leads; they get no reply."""
        self._pending = {key: started_at for key, started_at in self._pending.items() if key[0] != server}
