"""Outcomes of transactions, and what the clients that asked for them are answered (``FinalRequestProcessor``)."""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import CREATED_WITH_STAT, Op
from zabcheck.implementation.clients.reads import END_OF_RESULTS, failed_part, result_header


@dataclass(frozen=True, slots=True)
class Result:
    """The outcome of a transaction (``ProcessTxnResult``)."""

    type: int
    code: int = 0
    path: str = ""
    stat: bytes = b""
    """of the node as it was right after, as clients are shown it"""
    parts: tuple[Result, ...] = ()
    """those of a multi, each with its own code: the answer's header then has 0"""
    data: bytes | None = None
    """that was written; the answer to ``reconfig`` repeats it"""

    def record(self) -> bytes:
        """The record behind the header of the answer; nothing if the request was refused."""
        if self.type == Op.MULTI:
            return b"".join(part.as_part() for part in self.parts) + END_OF_RESULTS
        if self.code:
            return b""
        if self.type == Op.CREATE:
            return jute.text(self.path)
        if self.type in CREATED_WITH_STAT:
            return jute.text(self.path) + self.stat
        if self.type == Op.RECONFIG:
            return jute.buffer(self.data) + self.stat
        return self.stat if self.type in (Op.SET_DATA, Op.SET_ACL) else b""

    def as_part(self) -> bytes:
        """The answer to a part of a multi."""
        if self.type == Op.ERROR:
            return failed_part(self.code)
        kind = Op.CREATE_2 if self.type in CREATED_WITH_STAT else self.type  # all are a ``CreateResult``
        return result_header(kind) + self.record()
