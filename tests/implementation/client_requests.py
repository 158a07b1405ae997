"""Requests as clients write them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.implementation.clients.acl import OPEN_ACL_UNSAFE
from zabcheck.implementation.clients.opcodes import CreateMode, OpCode
from zabcheck.implementation.replication import Request

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl

SESSION = 0x1000


def create(
    path: str,
    data: bytes | None = b"",
    flags: int = CreateMode.PERSISTENT,
    acl: tuple[Acl, ...] = OPEN_ACL_UNSAFE,
) -> bytes:
    return jute.encode_string(path) + jute.encode_buffer(data) + jute.encode_acl(acl) + jute.encode_int(flags)


def versioned(path: str, version: int = -1) -> bytes:
    return jute.encode_string(path) + jute.encode_int(version)


def set_data(path: str, data: bytes | None, version: int = -1) -> bytes:
    return jute.encode_string(path) + jute.encode_buffer(data) + jute.encode_int(version)


def set_acl(path: str, acl: tuple[Acl, ...], version: int = -1) -> bytes:
    return jute.encode_string(path) + jute.encode_acl(acl) + jute.encode_int(version)


def multi(*parts: tuple[int, bytes]) -> bytes:
    found = b"".join(
        jute.encode_int(kind) + jute.encode_bool(False) + jute.encode_int(-1) + body for kind, body in parts
    )
    return found + jute.encode_int(-1) + jute.encode_bool(True) + jute.encode_int(-1)


def request(
    kind: int, body: bytes, session: int = SESSION, auth: tuple[tuple[str, str], ...] = ()
) -> Request:
    return Request(session, 1, kind, body, auth)


def opening(session: int = SESSION, timeout: int = 10_000) -> Request:
    return Request(session, 0, OpCode.CREATE_SESSION, jute.encode_int(timeout))
