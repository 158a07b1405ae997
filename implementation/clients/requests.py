"""Parses the bodies of write and multi requests (module ``proto`` in ``zookeeper.jute``).

Most requests have the same fields as their transaction and reuse its class; a delete is parsed as a
`CheckVersionTxn`. In a request, ``version`` is the expected version, or -1 for any. In a transaction it is the new
version.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.formats.transactions import CheckVersionTxn, SetAclTxn, SetDataTxn
from zabcheck.implementation.clients.acl import read_requested_acl
from zabcheck.implementation.clients.opcodes import CREATE_OPCODES, CreateMode, OpCode
from zabcheck.implementation.clients.paths import read_path

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl, JuteReader


@dataclass(frozen=True, slots=True)
class CreateRequest:
    """A request to create a znode."""

    path: str
    data: bytes | None
    acl: tuple[Acl, ...]
    flags: int

    @property
    def mode(self) -> CreateMode:
        """The mode encoded by ``flags``; raises `KeeperError` (``BAD_ARGUMENTS``) if they are invalid."""
        if self.flags not in CreateMode:
            raise KeeperError(ErrorCode.BAD_ARGUMENTS)
        return CreateMode(self.flags)


@dataclass(frozen=True, slots=True)
class ReadOperation:
    """A ``getData`` or ``getChildren`` operation inside a ``multiRead``."""

    path: str


Operation = CreateRequest | CheckVersionTxn | SetDataTxn | SetAclTxn | ReadOperation


def read_operation(opcode: int, reader: JuteReader) -> Operation:
    """Read the request body for ``opcode``; raise `UnreadableError` if the opcode is unknown."""
    if opcode not in _READERS:
        raise reader.make_error(f"unknown opcode {opcode}")
    return _READERS[opcode](reader)


def read_multi(reader: JuteReader, allowed: frozenset[int]) -> list[tuple[int, Operation]]:
    """Read the (opcode, operation) pairs of a ``MultiOperationRecord``, whose opcodes must be in ``allowed``."""
    operations: list[tuple[int, Operation]] = []
    while True:
        opcode, done = reader.read_int(), reader.read_bool()
        reader.read_int()  # error code, unused in requests
        if done:
            return operations
        if opcode not in allowed:
            raise reader.make_error(f"opcode {opcode} is not allowed in a multi")
        operations.append((opcode, read_operation(opcode, reader)))


MULTI_OPCODES = frozenset({*CREATE_OPCODES, OpCode.DELETE, OpCode.SET_DATA, OpCode.CHECK})
MULTI_READ_OPCODES = frozenset({OpCode.GET_DATA, OpCode.GET_CHILDREN})


def _read_create(reader: JuteReader) -> CreateRequest:
    return CreateRequest(
        read_path(reader), reader.read_buffer(), read_requested_acl(reader), reader.read_int()
    )


def _read_create_ttl(reader: JuteReader) -> CreateRequest:
    request = _read_create(reader)
    reader.read_long()  # the TTL, which is not implemented
    return request


def _read_path_and_version(reader: JuteReader) -> CheckVersionTxn:
    return CheckVersionTxn(read_path(reader), reader.read_int())


def _read_path_and_watch(reader: JuteReader) -> ReadOperation:
    path = read_path(reader)
    reader.read_bool()  # the watch flag, which is ignored inside a multi
    return ReadOperation(path)


_READERS: dict[int, Callable[[JuteReader], Operation]] = {
    OpCode.CREATE: _read_create,
    OpCode.CREATE_2: _read_create,
    OpCode.CREATE_CONTAINER: _read_create,
    OpCode.CREATE_TTL: _read_create_ttl,
    OpCode.DELETE: _read_path_and_version,
    OpCode.CHECK: _read_path_and_version,
    OpCode.SET_DATA: lambda reader: SetDataTxn(read_path(reader), reader.read_buffer(), reader.read_int()),
    OpCode.SET_ACL: lambda reader: SetAclTxn(
        read_path(reader), read_requested_acl(reader), reader.read_int()
    ),
    OpCode.DELETE_CONTAINER: lambda reader: CheckVersionTxn(read_path(reader), -1),
    OpCode.GET_DATA: _read_path_and_watch,
    OpCode.GET_CHILDREN: _read_path_and_watch,
}
