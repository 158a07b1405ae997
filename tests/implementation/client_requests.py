"""Builders for the bodies of client requests."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.java_values import make_session_id
from zabcheck.formats import jute
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.implementation.clients.opcodes import CreateMode, OpCode
from zabcheck.implementation.replication import Request

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl

SESSION = make_session_id(255)


def create(
    path: str,
    data: bytes | None = b"",
    flags: int = CreateMode.PERSISTENT,
    acl: tuple[Acl, ...] = OPEN_ACL_UNSAFE,
) -> bytes:
    return jute.encode_string(path) + jute.encode_buffer(data) + jute.encode_acl(acl) + jute.encode_int(flags)


def versioned(path: str, version: int = -1) -> bytes:
    """Encode a path and expected version, the body of ``delete`` and ``check``."""
    return jute.encode_string(path) + jute.encode_int(version)


def set_data(path: str, data: bytes | None, version: int = -1) -> bytes:
    return jute.encode_string(path) + jute.encode_buffer(data) + jute.encode_int(version)


def set_acl(path: str, acl: tuple[Acl, ...], version: int = -1) -> bytes:
    return jute.encode_string(path) + jute.encode_acl(acl) + jute.encode_int(version)


def multi(*parts: tuple[int, bytes]) -> bytes:
    body_bytes = b"".join(
        jute.encode_int(opcode) + jute.encode_bool(False) + jute.encode_int(-1) + body
        for opcode, body in parts
    )
    return body_bytes + jute.encode_int(-1) + jute.encode_bool(True) + jute.encode_int(-1)


def request(
    opcode: int, body: bytes, session: int = SESSION, auth: tuple[tuple[str, str], ...] = ()
) -> Request:
    return Request(session, 1, opcode, body, auth)


def opening(session: int = SESSION, timeout: int = 10_000) -> Request:
    """Return a ``createSession`` request."""
    return Request(session, 0, OpCode.CREATE_SESSION, jute.encode_int(timeout))
