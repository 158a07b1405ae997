"""Outcomes of transactions, and what the clients that asked for them are answered (``FinalRequestProcessor``)."""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import CREATE_WITH_STAT_OPCODES, OpCode
from zabcheck.implementation.clients.reads import END_OF_RESULTS, encode_error_result, encode_multi_header


@dataclass(frozen=True, slots=True)
class TxnResult:
    """The outcome of a transaction (``ProcessTxnResult``)."""

    type: int
    code: int = 0
    path: str = ""
    stat: bytes = b""
    """of the node as it was right after, as clients are shown it"""
    multi_results: tuple[TxnResult, ...] = ()
    """those of a multi, each with its own code: the answer's header then has 0"""
    data: bytes | None = None
    """that was written; the answer to ``reconfig`` repeats it"""

    def encode_response(self) -> bytes:
        """The record behind the header of the answer; nothing if the request was refused."""
        if self.type == OpCode.MULTI:
            return b"".join(part.encode_multi_result() for part in self.multi_results) + END_OF_RESULTS
        if self.code:
            return b""
        if self.type == OpCode.CREATE:
            return jute.encode_string(self.path)
        if self.type in CREATE_WITH_STAT_OPCODES:
            return jute.encode_string(self.path) + self.stat
        if self.type == OpCode.RECONFIG:
            return jute.encode_buffer(self.data) + self.stat
        return self.stat if self.type in (OpCode.SET_DATA, OpCode.SET_ACL) else b""

    def encode_multi_result(self) -> bytes:
        """The answer to a part of a multi."""
        if self.type == OpCode.ERROR:
            return encode_error_result(self.code)
        kind = (
            OpCode.CREATE_2 if self.type in CREATE_WITH_STAT_OPCODES else self.type
        )  # all are a ``CreateResult``
        return encode_multi_header(kind) + self.encode_response()
