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
from zabcheck.formats.jute import Acl, Cursor
from zabcheck.implementation.clients.acl import OPEN, authenticate
from zabcheck.implementation.clients.opcodes import CREATED_WITH_STAT, Mode, Op, Permission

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
    kind: Op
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
    found = [Asked(1, Op.CREATE, create(base))]
    for xid in range(2, length):
        kind, body = _request(random, base)
        own = {Op.PING: PING, Op.AUTH: AUTH, Op.SET_WATCHES: SET_WATCHES}
        found.append(Asked(own.get(kind, xid), kind, body))
    return [*found, Asked(length, Op.CLOSE_SESSION, b"")]


def _request(random: Random, base: str) -> tuple[Op, bytes]:
    path = base + random.choice(("", "/a", "/a", "/b", "/a/x", "/none/x"))
    text, watch = jute.text(path), jute.boolean(random.random() < 0.5)
    data, version = b"%d" % random.randrange(99), random.choice((-1, -1, 0, 1))
    modes = (Mode.PERSISTENT, Mode.EPHEMERAL, Mode.PERSISTENT_SEQUENTIAL)
    mode = random.choice(modes if path != base else modes[:2])
    writes = [
        (Op.CREATE, create(path, data, mode)),
        (Op.DELETE, versioned(path, version)),
        (Op.SET_DATA, set_data(path, data, version)),
    ]
    others = [
        (Op.SYNC, text),
        (Op.SYNC, text),
        (Op.CREATE_2, create(path, data, mode)),
        (Op.MULTI, multi(*random.choices([*writes, (Op.CHECK, versioned(path))], k=random.randrange(4)))),
        (Op.SET_ACL, set_acl(path, OPEN)),
        (Op.CREATE, create(f"{base}/own", acl=OWN)),
        (Op.CREATE, create(f"{base}/hidden", acl=HIDDEN)),
        (Op.GET_DATA, jute.text(f"{base}/hidden") + watch),
        (Op.AUTH, jute.integer(0) + jute.text("digest") + jute.buffer(SECRET)),
        (Op.EXISTS, text + watch),
        (Op.GET_DATA, text + watch),
        (Op.GET_CHILDREN, text + watch),
        (Op.GET_CHILDREN_2, text + watch),
        (Op.GET_ACL, text),
        (Op.MULTI_READ, multi((Op.GET_DATA, text + b"\0"), (Op.GET_CHILDREN, text + b"\0"))),
        (Op.SET_WATCHES, jute.long(2**60) + jute.texts([path]) + jute.texts([]) + jute.texts([path])),
        (Op.REMOVE_WATCHES, text + jute.integer(3)),
        (Op.PING, b""),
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
                    writer.write(jute.buffer(jute.integer(each.xid) + jute.integer(each.kind) + body))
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
        wanted = jute.integer(0) + jute.long(0) + jute.integer(30_000) + jute.long(session.id)
        writer.write(jute.buffer(wanted + jute.buffer(session.password) + jute.boolean(False)))
        cursor = Cursor("an answer", await frame(reader))
        cursor.skip(8)
        session.id, session.password = cursor.long(), cursor.buffer() or b""
        yield reader, writer
    finally:
        writer.close()


async def frame(reader: asyncio.StreamReader) -> bytes:
    """The next frame that a server sends."""
    async with asyncio.timeout(PATIENCE):
        return await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))


def _answer(frame: bytes, kinds: dict[int, Op]) -> Answer:
    cursor = Cursor("an answer", frame)
    xid, _, code = cursor.integer(), cursor.long(), cursor.integer()
    if xid == EVENT:
        return Answer(xid, code, (cursor.integer(), cursor.integer(), cursor.text()))
    return Answer(xid, code, _record(kinds[xid], cursor) if cursor.left(1) else None)


def _record(kind: int, cursor: Cursor) -> object:
    """The record of an answer; children in the order of their names, since a server may give any."""
    match kind:
        case Op.MULTI | Op.MULTI_READ:
            return _parts(cursor)
        case Op.CREATE | Op.SYNC:
            return cursor.text()
        case Op.GET_CHILDREN:
            return _children(cursor)
        case Op.GET_CHILDREN_2:
            return _children(cursor), _stat(cursor)
        case Op.GET_DATA:
            return cursor.buffer(), _stat(cursor)
        case Op.GET_ACL:
            return cursor.acl(), _stat(cursor)
        case Op.EXISTS | Op.SET_DATA | Op.SET_ACL:
            return _stat(cursor)
        case _ if kind in CREATED_WITH_STAT:
            return cursor.text(), _stat(cursor)
        case Op.ERROR:
            return cursor.integer()
    return None


def _parts(cursor: Cursor) -> list[object]:
    found: list[object] = []
    while True:
        kind, done, code = cursor.integer(), cursor.boolean(), cursor.integer()
        if done:
            return found
        found.append((kind, code, _record(kind, cursor)))


def _children(cursor: Cursor) -> list[str]:
    return sorted(cursor.text() for _ in range(cursor.count()))


def _stat(cursor: Cursor) -> tuple[int, ...]:
    """Three versions, true for an ephemeral node, the length of the data, and the number of children."""
    for _ in range(4):
        cursor.long()
    versions = tuple(cursor.integer() for _ in range(3))
    found = (*versions, cursor.long() != 0, cursor.integer(), cursor.integer())
    cursor.long()
    return found
