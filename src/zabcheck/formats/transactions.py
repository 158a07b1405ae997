"""Transactions as ZooKeeper writes them, in a record of its log and in a PROPOSAL alike: header, body, digest.

``zookeeper.jute`` has the fields; which body goes with which type, and what older servers left out, is in
``SerializeUtils.deserializeTxn``.
"""

from __future__ import annotations

from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING
from zlib import adler32

from zabcheck.formats import jute
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import JuteReader

if TYPE_CHECKING:
    from collections.abc import Callable

TXN_HEADER = Struct(">QiQqi")
"""Session, cxid, zxid, time in milliseconds, type."""

TXN_DIGEST = Struct(">iq")
"""Version, and the digest of the tree as it will be."""

TYPE_NAMES = {
    -11: "closeSession",
    -10: "createSession",
    -1: "error",
    1: "create",
    2: "delete",
    5: "setData",
    7: "setACL",
    13: "check",
    14: "multi",
    15: "create2",
    16: "reconfig",
    19: "createContainer",
    20: "deleteContainer",
    21: "createTTL",
}


def get_type_name(kind: int) -> str:
    """The name of a type of transaction in ``ZooDefs.OpCode``, or its number if it has none."""
    return TYPE_NAMES.get(kind, str(kind))


def fingerprint_bytes(payload: bytes) -> int:
    """The number by which bytes are compared: their Adler-32, then their length."""
    return adler32(payload) << 32 | len(payload)


def may_differ_only_by_digest(one: int, other: int) -> bool:
    """True if one of two transactions, known by their `identity`, may be the other without its digest.

    An older release leaves it out of a proposal that it reads from its log.
    """
    return abs((one & 0xFFFFFFFF) - (other & 0xFFFFFFFF)) == TXN_DIGEST.size


MULTI, RECONFIG = 14, 16
_TYPES_WITH_EPHEMERAL_FLAG = (1, 15)
"""Creations whose record says whether the node is ephemeral."""


def fingerprint_txn(payload: bytes) -> int:
    """The number by which transactions are compared; of a refused multi, that of its header.

    A server that applies a multi with a refused part marks the other parts as refused too, in the object that it may
    not have written to its log yet (``DataTree.processTxn``). So the bytes of such a transaction differ between logs,
    and mean the same.
    """
    if (
        len(payload) >= TXN_HEADER.size
        and TXN_HEADER.unpack_from(payload)[4] == MULTI
        and _is_failed_multi(payload)
    ):
        return fingerprint_bytes(payload[: TXN_HEADER.size])
    return fingerprint_bytes(payload)


def _is_failed_multi(payload: bytes) -> bool:
    try:
        body = decode_txn(payload, "").body
    except UnreadableError:
        return False
    return isinstance(body, MultiTxn) and any(isinstance(part, ErrorTxn) for _, part in body.operations)


@dataclass(frozen=True, slots=True)
class CreateTxn:
    """A node is made. Only those that are made with a time to live have one; a container is of its own type."""

    path: str
    data: bytes | None
    acl: tuple[jute.Acl, ...]
    ephemeral: bool = False
    parent_cversion: int = -1
    time_to_live: int | None = None


@dataclass(frozen=True, slots=True)
class DeleteTxn:
    """A node is removed."""

    path: str


@dataclass(frozen=True, slots=True)
class SetDataTxn:
    """A node gets other data; ``version`` is the new one."""

    path: str
    data: bytes | None
    version: int


@dataclass(frozen=True, slots=True)
class SetAclTxn:
    """A node gets other permissions."""

    path: str
    acl: tuple[jute.Acl, ...]
    version: int


@dataclass(frozen=True, slots=True)
class CheckVersionTxn:
    """A node has this version; only inside of `Multi`."""

    path: str
    version: int


@dataclass(frozen=True, slots=True)
class CreateSessionTxn:
    """A client connects; the time-out is in milliseconds."""

    timeout: int


@dataclass(frozen=True, slots=True)
class CloseSessionTxn:
    """A session ends, and its ephemeral nodes with it: ``paths``, unless the server did not write them."""

    paths: tuple[str, ...] | None


@dataclass(frozen=True, slots=True)
class ErrorTxn:
    """An operation that was refused; it took a zxid, and did nothing else."""

    error: int


@dataclass(frozen=True, slots=True)
class MultiTxn:
    """Several operations, each with its type. If one of them `Failed`, none of them happened."""

    operations: tuple[tuple[int, TxnBody], ...]


TxnBody = (
    CreateTxn
    | DeleteTxn
    | SetDataTxn
    | SetAclTxn
    | CheckVersionTxn
    | CreateSessionTxn
    | CloseSessionTxn
    | ErrorTxn
    | MultiTxn
)


@dataclass(frozen=True, slots=True)
class DecodedTxn:
    """A whole one, taken apart."""

    session: int
    cxid: int
    zxid: int
    time: int
    """the leader's clock as it prepared the request, in milliseconds"""
    type: int
    body: TxnBody | None
    """``None`` if the type is not known"""
    digest: int | None
    trailing_bytes: int
    """bytes behind it all, which a server does not look at"""

    @property
    def path(self) -> str | None:
        """The node that it is about, if it is one."""
        return getattr(self.body, "path", None)

    @property
    def created_paths(self) -> tuple[str, ...]:
        """The paths of the nodes that it makes."""
        return tuple(part.path for part in self._effective_operations if isinstance(part, CreateTxn))

    @property
    def deleted_paths(self) -> tuple[str, ...]:
        """The paths of the nodes that it deletes, as far as it names them."""
        if isinstance(self.body, CloseSessionTxn):
            return self.body.paths or ()
        return tuple(part.path for part in self._effective_operations if isinstance(part, DeleteTxn))

    @property
    def _effective_operations(self) -> tuple[TxnBody | None, ...]:
        if not isinstance(self.body, MultiTxn):
            return (self.body,)
        parts = tuple(part for _, part in self.body.operations)
        return () if any(isinstance(part, ErrorTxn) for part in parts) else parts

    @property
    def data_fingerprint(self) -> int | None:
        """The number of the data that it writes (`body_of`)."""
        data = getattr(self.body, "data", None)
        return None if data is None else fingerprint_bytes(data)


def decode_txn(payload: bytes, file: str, start: int = 0) -> DecodedTxn:
    """A transaction; ``file`` and ``start`` are where it was found."""
    cursor = JuteReader(file, payload, start=start)
    session, cxid, zxid, time, kind = cursor.unpack(TXN_HEADER)
    body = _read_body(kind, cursor, start) if kind in _BODY_READERS else None
    digest = None
    if body is not None and cursor.fill(TXN_DIGEST.size) >= TXN_DIGEST.size:
        digest = cursor.unpack(TXN_DIGEST)[1]
    return DecodedTxn(session, cxid, zxid, time, kind, body, digest, len(payload) - cursor.at)


def decode_body(kind: int, payload: bytes) -> TxnBody:
    """The body of a transaction of this type; bytes behind it are not looked at."""
    return _read_body(kind, JuteReader("a transaction", payload), 0)


def encode_body(kind: int, body: TxnBody) -> bytes:
    """The bytes that `decode_body` reads."""
    match body:
        case CreateTxn():
            found = jute.encode_string(body.path) + jute.encode_buffer(body.data) + jute.encode_acl(body.acl)
            if kind in _TYPES_WITH_EPHEMERAL_FLAG:
                found += jute.encode_bool(body.ephemeral)
            found += jute.encode_int(body.parent_cversion)
            return found if body.time_to_live is None else found + jute.encode_long(body.time_to_live)
        case DeleteTxn():
            return jute.encode_string(body.path)
        case SetDataTxn():
            return (
                jute.encode_string(body.path) + jute.encode_buffer(body.data) + jute.encode_int(body.version)
            )
        case SetAclTxn():
            return jute.encode_string(body.path) + jute.encode_acl(body.acl) + jute.encode_int(body.version)
        case CheckVersionTxn():
            return jute.encode_string(body.path) + jute.encode_int(body.version)
        case CreateSessionTxn():
            return jute.encode_int(body.timeout)
        case CloseSessionTxn():
            return b"" if body.paths is None else jute.encode_strings(body.paths)
        case ErrorTxn():
            return jute.encode_int(body.error)
        case MultiTxn():
            parts = [
                jute.encode_int(kind) + jute.encode_buffer(encode_body(kind, part))
                for kind, part in body.operations
            ]
            return jute.encode_vector(parts)


def _read_body(kind: int, cursor: JuteReader, start: int) -> TxnBody:
    if kind not in _BODY_READERS:
        raise cursor.make_error(f"there is no transaction of type {kind}", back=cursor.offset - start)
    return _BODY_READERS[kind](cursor)


def _read_create(cursor: JuteReader) -> CreateTxn:
    path, data, acl, ephemeral = (
        cursor.read_string(),
        cursor.read_buffer(),
        cursor.read_acl(),
        cursor.read_bool(),
    )
    parent_cversion = cursor.read_int() if cursor.fill(4) >= 4 else -1  # ``CreateTxnV0`` has none
    return CreateTxn(path, data, acl, ephemeral, parent_cversion)


def _read_create_container(cursor: JuteReader) -> CreateTxn:
    return CreateTxn(
        cursor.read_string(), cursor.read_buffer(), cursor.read_acl(), parent_cversion=cursor.read_int()
    )


def _read_create_ttl(cursor: JuteReader) -> CreateTxn:
    path, data, acl, parent_cversion = (
        cursor.read_string(),
        cursor.read_buffer(),
        cursor.read_acl(),
        cursor.read_int(),
    )
    return CreateTxn(path, data, acl, parent_cversion=parent_cversion, time_to_live=cursor.read_long())


def _read_close_session(cursor: JuteReader) -> CloseSessionTxn:
    """The paths, unless there are none: then nothing follows, or only the digest, whose version is 2."""
    left = cursor.fill(TXN_DIGEST.size + 1)
    if left < 4 or (left == TXN_DIGEST.size and cursor.data[cursor.at : cursor.at + 4] == b"\0\0\0\2"):
        return CloseSessionTxn(None)
    return CloseSessionTxn(tuple(cursor.read_string() for _ in range(cursor.read_vector_length())))


def _read_multi(cursor: JuteReader) -> MultiTxn:
    found = []
    for _ in range(cursor.read_vector_length()):
        start = cursor.offset
        kind = cursor.read_int()
        data = cursor.read_buffer() or b""
        inner = JuteReader(cursor.file, data, start=cursor.offset - len(data))
        if kind == MULTI:
            raise inner.make_error("a multi inside of a multi")
        found.append((kind, _read_body(kind, inner, start)))
    return MultiTxn(tuple(found))


_BODY_READERS: dict[int, Callable[[JuteReader], TxnBody]] = {
    -11: _read_close_session,
    -10: lambda cursor: CreateSessionTxn(cursor.read_int()),
    -1: lambda cursor: ErrorTxn(cursor.read_int()),
    1: _read_create,
    2: lambda cursor: DeleteTxn(cursor.read_string()),
    5: lambda cursor: SetDataTxn(cursor.read_string(), cursor.read_buffer(), cursor.read_int()),
    7: lambda cursor: SetAclTxn(cursor.read_string(), cursor.read_acl(), cursor.read_int()),
    13: lambda cursor: CheckVersionTxn(cursor.read_string(), cursor.read_int()),
    14: _read_multi,
    15: _read_create,
    16: lambda cursor: SetDataTxn(cursor.read_string(), cursor.read_buffer(), cursor.read_int()),
    19: _read_create_container,
    20: lambda cursor: DeleteTxn(cursor.read_string()),
    21: _read_create_ttl,
}
