"""The records of requests that change something, as clients send them (``zookeeper.jute``, module ``proto``).

Most have the fields of the transaction that they become. Their ``version`` is the one that the client expects, or -1
for any; that of the transaction is the new one.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import CheckVersionTxn, SetAclTxn, SetDataTxn
from zabcheck.implementation.clients.opcodes import CREATE_OPCODES, CreateMode, OpCode
from zabcheck.implementation.clients.paths import read_path
from zabcheck.implementation.errors import ErrorCode, KeeperError

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.formats.jute import Acl, JuteReader


@dataclass(frozen=True, slots=True)
class CreateRequest:
    """A request to make a node."""

    path: str
    data: bytes | None
    acl: tuple[Acl, ...]
    flags: int
    time_to_live: int = -1

    @property
    def mode(self) -> CreateMode:
        """The kind of the new node, if there is such a mode."""
        if self.flags not in CreateMode.__members__.values():
            raise KeeperError(ErrorCode.BAD_ARGUMENTS)
        return CreateMode(self.flags)


@dataclass(frozen=True, slots=True)
class ReadOperation:
    """A part of a read of several nodes."""

    path: str


Operation = CreateRequest | CheckVersionTxn | SetDataTxn | SetAclTxn | ReadOperation


def read_operation(kind: int, cursor: JuteReader) -> Operation:
    """The record of an operation of this type."""
    if kind not in _READERS:
        raise cursor.make_error(f"no operation of type {kind}")
    return _READERS[kind](cursor)


def read_multi(cursor: JuteReader, allowed: frozenset[int]) -> list[tuple[int, Operation]]:
    """The operations of a multi with their types (``MultiOperationRecord``)."""
    found: list[tuple[int, Operation]] = []
    while True:
        kind, done = cursor.read_int(), cursor.read_bool()
        cursor.read_int()
        if done:
            return found
        if kind not in allowed:
            raise cursor.make_error(f"no operation of type {kind} inside of a multi")
        found.append((kind, read_operation(kind, cursor)))


MULTI_OPCODES = frozenset({*CREATE_OPCODES, OpCode.DELETE, OpCode.SET_DATA, OpCode.CHECK})
MULTI_READ_OPCODES = frozenset({OpCode.GET_DATA, OpCode.GET_CHILDREN})


def _read_create(cursor: JuteReader) -> CreateRequest:
    return CreateRequest(read_path(cursor), cursor.read_buffer(), cursor.read_acl(), cursor.read_int())


def _read_create_ttl(cursor: JuteReader) -> CreateRequest:
    return CreateRequest(
        read_path(cursor), cursor.read_buffer(), cursor.read_acl(), cursor.read_int(), cursor.read_long()
    )


def _read_path_and_version(cursor: JuteReader) -> CheckVersionTxn:
    return CheckVersionTxn(read_path(cursor), cursor.read_int())


def _read_path_and_watch(cursor: JuteReader) -> ReadOperation:
    path = read_path(cursor)
    cursor.read_bool()  # a watch, which has no effect inside of a multi
    return ReadOperation(path)


_READERS: dict[int, Callable[[JuteReader], Operation]] = {
    OpCode.CREATE: _read_create,
    OpCode.CREATE_2: _read_create,
    OpCode.CREATE_CONTAINER: _read_create,
    OpCode.CREATE_TTL: _read_create_ttl,
    OpCode.DELETE: _read_path_and_version,
    OpCode.CHECK: _read_path_and_version,
    OpCode.SET_DATA: lambda cursor: SetDataTxn(read_path(cursor), cursor.read_buffer(), cursor.read_int()),
    OpCode.SET_ACL: lambda cursor: SetAclTxn(read_path(cursor), cursor.read_acl(), cursor.read_int()),
    OpCode.DELETE_CONTAINER: lambda cursor: CheckVersionTxn(read_path(cursor), -1),
    OpCode.GET_DATA: _read_path_and_watch,
    OpCode.GET_CHILDREN: _read_path_and_watch,
}
