"""Random pipelines: requests that clients send without waiting, and the answers that they get.

Each session works below a node of its own. So its answers depend neither on other sessions nor on time: they are the
same at every server that answers a session in the order of its requests.
"""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from itertools import zip_longest
from random import Random
from typing import TYPE_CHECKING, NamedTuple

from tests.implementation.client_requests import create, multi, set_acl, set_data, versioned
from zabcheck.formats import jute
from zabcheck.formats.jute import Acl, JuteReader
from zabcheck.implementation.clients.acl import OPEN_ACL_UNSAFE, authenticate
from zabcheck.implementation.clients.opcodes import CREATE_WITH_STAT_OPCODES, CreateMode, OpCode, Permission

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

PATIENCE = 20.0
"""Seconds without an answer after which a client is taken for forgotten."""
SESSIONS = 3
"""Sessions at each server at once."""
LENGTH = 60
"""Requests of a session."""
ONE_BY_ONE, AT_ONCE = "/one-", "/all-"
"""Beginnings of paths, of one length: the same requests may come to one tree twice."""
SECRET = b"user:secret"
OWN = (Acl(Permission.ALL, "auth", ""),)
HIDDEN = tuple(Acl(Permission.ALL, *identity) for identity in authenticate("digest", SECRET))
EVENT, PING, AUTH, SET_WATCHES = -1, -2, -4, -8
"""Numbers in place of a request's (``ClientCnxn``)."""


@dataclass(frozen=True)
class Asked:
    """A request; the path in its body is below ``{base}``."""

    xid: int
    kind: OpCode
    body: bytes


class Answer(NamedTuple):
    """An answer without what differs from run to run: zxids and times."""

    xid: int
    code: int
    record: object


async def differences(one_by_one: int, ports: Sequence[int], seed: int) -> list[str]:
    """Pipelines to several ports at once, where answered otherwise than the same requests one by one at another."""
    random = Random(seed)
    pipelines = [pipeline(random, f"{ONE_BY_ONE}{seed}-{n}", LENGTH) for n in range(SESSIONS * len(ports))]
    expected = await asyncio.gather(*(converse(one_by_one, each, random, 1) for each in pipelines))
    found = await asyncio.gather(
        *(
            converse(port, each, random, LENGTH)
            for port, each in zip([*ports] * SESSIONS, pipelines, strict=True)
        )
    )
    return [
        f"seed {seed}, port {ports[number % len(ports)]}, answer {place}: {one}, not {other}"
        for number, answers in enumerate(zip(found, expected, strict=True))
        for place, (one, other) in list(enumerate(zip_longest(*answers)))
        if one != other
    ]


def pipeline(random: Random, base: str, length: int) -> list[Asked]:
    """The requests of a session: its own node first, the end of the session last."""
    found = [Asked(1, OpCode.CREATE, create(base))]
    for xid in range(2, length):
        kind, body = _request(random, base)
        own = {OpCode.PING: PING, OpCode.AUTH: AUTH, OpCode.SET_WATCHES: SET_WATCHES}
        found.append(Asked(own.get(kind, xid), kind, body))
    return [*found, Asked(length, OpCode.CLOSE_SESSION, b"")]


def _request(random: Random, base: str) -> tuple[OpCode, bytes]:
    path = base + random.choice(("", "/a", "/a", "/b", "/a/x", "/none/x"))
    text, watch = jute.encode_string(path), jute.encode_bool(random.random() < 0.5)
    data, version = b"%d" % random.randrange(99), random.choice((-1, -1, 0, 1))
    modes = (CreateMode.PERSISTENT, CreateMode.EPHEMERAL, CreateMode.PERSISTENT_SEQUENTIAL)
    mode = random.choice(modes if path != base else modes[:2])
    writes = [
        (OpCode.CREATE, create(path, data, mode)),
        (OpCode.DELETE, versioned(path, version)),
        (OpCode.SET_DATA, set_data(path, data, version)),
    ]
    others = [
        (OpCode.SYNC, text),
        (OpCode.SYNC, text),
        (OpCode.CREATE_2, create(path, data, mode)),
        (
            OpCode.MULTI,
            multi(*random.choices([*writes, (OpCode.CHECK, versioned(path))], k=random.randrange(4))),
        ),
        (OpCode.SET_ACL, set_acl(path, OPEN_ACL_UNSAFE)),
        (OpCode.CREATE, create(f"{base}/own", acl=OWN)),
        (OpCode.CREATE, create(f"{base}/hidden", acl=HIDDEN)),
        (OpCode.GET_DATA, jute.encode_string(f"{base}/hidden") + watch),
        (OpCode.AUTH, jute.encode_int(0) + jute.encode_string("digest") + jute.encode_buffer(SECRET)),
        (OpCode.EXISTS, text + watch),
        (OpCode.GET_DATA, text + watch),
        (OpCode.GET_CHILDREN, text + watch),
        (OpCode.GET_CHILDREN_2, text + watch),
        (OpCode.GET_ACL, text),
        (OpCode.MULTI_READ, multi((OpCode.GET_DATA, text + b"\0"), (OpCode.GET_CHILDREN, text + b"\0"))),
        (
            OpCode.SET_WATCHES,
            jute.encode_long(2**60)
            + jute.encode_strings([path])
            + jute.encode_strings([])
            + jute.encode_strings([path]),
        ),
        (OpCode.REMOVE_WATCHES, text + jute.encode_int(3)),
        (OpCode.PING, b""),
    ]
    return random.choice(writes if random.random() < 0.5 else others)


async def converse(port: int, asked: Sequence[Asked], random: Random, together: int) -> list[Answer]:
    """The answers to all requests but AUTH, whose place is free; up to ``together`` requests wait at a time.

    If one does not come, those before it.
    """
    found: list[Answer] = []
    with suppress(OSError, EOFError, TimeoutError):
        await _converse(port, asked, random, together, found)
    return found


async def _converse(
    port: int, asked: Sequence[Asked], random: Random, together: int, found: list[Answer]
) -> None:
    top = (ONE_BY_ONE if together == 1 else AT_ONCE).encode()
    kinds = {each.xid: each.kind for each in asked}
    events: list[Answer] = []
    sent = answered = 0
    async with connected(port, Session()) as (reader, writer):
        while answered < len(asked):
            if sent == answered:
                burst = asked[sent : sent + random.randint(1, together)]
                sent += len(burst)
                for each in burst:
                    body = each.body.replace(ONE_BY_ONE.encode(), top)
                    writer.write(
                        jute.encode_buffer(jute.encode_int(each.xid) + jute.encode_int(each.kind) + body)
                    )
                    if together > 1 and random.random() < 0.1:
                        await asyncio.sleep(random.random() / 200)
            answer = _answer((await frame(reader)).replace(top, ONE_BY_ONE.encode()), kinds)
            answered += answer.xid != EVENT
            if answer.xid == EVENT:
                events.append(answer)
            elif answer.xid != AUTH:
                found += [*sorted(events), answer]  # one transaction may have several, in any order
                events.clear()


@dataclass
class Session:
    """A session, which the first connection begins."""

    id: int = 0
    password: bytes = bytes(16)


@asynccontextmanager
async def connected(
    port: int, session: Session
) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
    """A connection of a session."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        wanted = (
            jute.encode_int(0) + jute.encode_long(0) + jute.encode_int(30_000) + jute.encode_long(session.id)
        )
        writer.write(
            jute.encode_buffer(wanted + jute.encode_buffer(session.password) + jute.encode_bool(False))
        )
        cursor = JuteReader("an answer", await frame(reader))
        cursor.skip(8)
        session.id, session.password = cursor.read_long(), cursor.read_buffer() or b""
        yield reader, writer
    finally:
        writer.close()


async def frame(reader: asyncio.StreamReader) -> bytes:
    """The next frame that a server sends."""
    async with asyncio.timeout(PATIENCE):
        return await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))


def _answer(frame: bytes, kinds: dict[int, OpCode]) -> Answer:
    cursor = JuteReader("an answer", frame)
    xid, _, code = cursor.read_int(), cursor.read_long(), cursor.read_int()
    if xid == EVENT:
        return Answer(xid, code, (cursor.read_int(), cursor.read_int(), cursor.read_string()))
    return Answer(xid, code, _record(kinds[xid], cursor) if cursor.fill(1) else None)


def _record(kind: int, cursor: JuteReader) -> object:
    """The record of an answer; children in the order of their names, since a server may give any."""
    match kind:
        case OpCode.MULTI | OpCode.MULTI_READ:
            return _parts(cursor)
        case OpCode.CREATE | OpCode.SYNC:
            return cursor.read_string()
        case OpCode.GET_CHILDREN:
            return _children(cursor)
        case OpCode.GET_CHILDREN_2:
            return _children(cursor), _stat(cursor)
        case OpCode.GET_DATA:
            return cursor.read_buffer(), _stat(cursor)
        case OpCode.GET_ACL:
            return cursor.read_acl(), _stat(cursor)
        case OpCode.EXISTS | OpCode.SET_DATA | OpCode.SET_ACL:
            return _stat(cursor)
        case _ if kind in CREATE_WITH_STAT_OPCODES:
            return cursor.read_string(), _stat(cursor)
        case OpCode.ERROR:
            return cursor.read_int()
    return None


def _parts(cursor: JuteReader) -> list[object]:
    found: list[object] = []
    while True:
        kind, done, code = cursor.read_int(), cursor.read_bool(), cursor.read_int()
        if done:
            return found
        found.append((kind, code, _record(kind, cursor)))


def _children(cursor: JuteReader) -> list[str]:
    return sorted(cursor.read_string() for _ in range(cursor.read_vector_length()))


def _stat(cursor: JuteReader) -> tuple[int, ...]:
    """Three versions, true for an ephemeral node, the length of the data, and the number of children."""
    for _ in range(4):
        cursor.read_long()
    versions = tuple(cursor.read_int() for _ in range(3))
    found = (*versions, cursor.read_long() != 0, cursor.read_int(), cursor.read_int())
    cursor.read_long()
    return found
