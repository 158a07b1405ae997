"""The one client of an ensemble on a stage: it asks leaders for writes, and keeps what it was told.

It is connected to the leader that proposes its write, and is answered when that one has applied it
(``FinalRequestProcessor``); a leader that falls answers nothing. Its history is a file that the validator reads.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.conformance.in_process.writes import SESSION, path_of
from zabcheck.formats.zxids import number
from zabcheck.traces.readers.client_history import format_line

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.transaction import Txn

NAME = "client.jsonl"


class StagedClient:
    """The writes that wait for an answer, and the history of those that got one."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / NAME
        self._asked: dict[tuple[int, int], int] = {}
        """the moment, by leader and zxid"""
        self._moment = 0

    def asked(self, leader: int, txn: Txn) -> None:
        """A leader has proposed a write."""
        self._moment += 1
        self._asked[leader, number(txn.zxid)] = self._moment

    def told(self, server: int, txn: Txn) -> None:
        """Answer the write that a server has applied, if it is the one that proposed it."""
        start = self._asked.pop((server, number(txn.zxid)), None)
        if start is None:
            return
        self._moment += 1
        line = {
            "client": "client",
            "op": "create",
            "server": server,
            "start": start,
            "end": self._moment,
            "ok": True,
            "path": path_of(txn.value.cxid),
            "value": str(txn.value.cxid),
            "zxid": hex(number(txn.zxid)),
            "session": hex(SESSION),
        }
        with self._path.open(
            "ab"
        ) as file:  # created here, because `validate` does not recognise an empty file
            file.write(format_line(line).encode())

    def left(self, server: int) -> None:
        """A server leads no more: what it was asked for is not answered."""
        self._asked = {key: moment for key, moment in self._asked.items() if key[0] != server}
