"""The results of applied transactions and their encoding as client responses (``FinalRequestProcessor``)."""

from dataclasses import dataclass

from zabcheck.formats import jute
from zabcheck.implementation.clients.opcodes import CREATE_WITH_STAT_OPCODES, OpCode
from zabcheck.implementation.clients.reads import END_OF_RESULTS, encode_error_result, encode_multi_header


@dataclass(frozen=True, slots=True)
class TxnResult:
    """The result of applying a transaction (``DataTree.ProcessTxnResult``)."""

    type: int
    code: int = 0
    path: str = ""
    # The znode's encoded Stat immediately after the operation.
    stat: bytes = b""
    # One result per operation of a multi, each with its own code. The reply header then has code 0.
    multi_results: tuple[TxnResult, ...] = ()
    # The data written, which the response to reconfig includes.
    data: bytes | None = None

    def encode_response(self) -> bytes:
        """Encode the response body that follows the reply header. It is empty for an error, except in a multi."""
        if self.type == OpCode.MULTI:
            return b"".join(result.encode_multi_result() for result in self.multi_results) + END_OF_RESULTS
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
        """Encode this result as one element of a multi response."""
        if self.type == OpCode.ERROR:
            return encode_error_result(self.code)
        # Every create that returns a Stat is sent as a CreateResult with the create2 opcode.
        opcode = OpCode.CREATE_2 if self.type in CREATE_WITH_STAT_OPCODES else self.type
        return encode_multi_header(opcode) + self.encode_response()
