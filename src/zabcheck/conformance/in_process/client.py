"""The one client of an ensemble on a stage: it asks leaders for writes, and keeps what it was told.

It is connected to the leader that proposes its write, and is answered when that one has applied it
(``FinalRequestProcessor``); a leader that falls answers nothing. Its history is a file that the validator reads.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.conformance.in_process.writes import SESSION_ID, get_znode_path
from zabcheck.formats.zxids import pack_zxid
from zabcheck.traces.readers.client_history import format_line

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.transaction import Txn

HISTORY_FILE = "client.jsonl"


class InProcessClient:
    """The writes that wait for an answer, and the history of those that got one."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / HISTORY_FILE
        self._pending: dict[tuple[int, int], int] = {}
        """the moment, by leader and zxid"""
        self._clock = 0

    def on_proposed(self, leader: int, txn: Txn) -> None:
        """A leader has proposed a write."""
        self._clock += 1
        self._pending[leader, pack_zxid(txn.zxid)] = self._clock

    def on_applied(self, server: int, txn: Txn) -> None:
        """Answer the write that a server has applied, if it is the one that proposed it."""
        start = self._pending.pop((server, pack_zxid(txn.zxid)), None)
        if start is None:
            return
        self._clock += 1
        line = {
            "client": "client",
            "op": "create",
            "server": server,
            "start": start,
            "end": self._clock,
            "ok": True,
            "path": get_znode_path(txn.value.cxid),
            "value": str(txn.value.cxid),
            "zxid": hex(pack_zxid(txn.zxid)),
            "session": hex(SESSION_ID),
        }
        with self._path.open(
            "ab"
        ) as file:  # created here, because `validate` does not recognise an empty file
            file.write(format_line(line).encode())

    def drop_pending(self, server: int) -> None:
        """A server leads no more: what it was asked for is not answered."""
        self._pending = {key: moment for key, moment in self._pending.items() if key[0] != server}
