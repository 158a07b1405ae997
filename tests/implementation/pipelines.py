"""Random pipelines (requests sent without waiting for responses), and comparison of the responses.

Each session works under its own znode, so its responses depend neither on other sessions nor on timing. They are
the same on every server that processes a session's requests in order.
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
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.formats.jute import Acl, JuteReader
from zabcheck.implementation.clients.acl import authenticate
from zabcheck.implementation.clients.opcodes import CREATE_WITH_STAT_OPCODES, CreateMode, OpCode, Permission

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

# Seconds after which a response counts as missing.
TIMEOUT = 20.0
SESSIONS_PER_SERVER = 3
REQUESTS_PER_SESSION = 60
# Path prefixes that let both runs share one tree. They have equal lengths, so one can replace the other in encoded
# data.
SEQUENTIAL_PREFIX, PIPELINED_PREFIX = "/one-", "/all-"
SECRET = b"user:secret"
AUTH_ACL = (Acl(Permission.ALL, "auth", ""),)
DIGEST_ACL = tuple(Acl(Permission.ALL, *identity) for identity in authenticate("digest", SECRET))
# Reserved xids (ClientCnxn).
EVENT, PING, AUTH, SET_WATCHES = -1, -2, -4, -8


@dataclass(frozen=True)
class PipelineRequest:
    """One encoded request of a pipeline."""

    xid: int
    kind: OpCode
    body: bytes


class Response(NamedTuple):
    """A response without the fields that vary between runs: zxids and times."""

    xid: int
    code: int
    record: object


async def find_differences(reference_port: int, ports: Sequence[int], seed: int) -> list[str]:
    """Run random pipelines concurrently on ``ports`` and sequentially on ``reference_port``; list the differences."""
    random = Random(seed)
    pipelines = [
        make_pipeline(random, f"{SEQUENTIAL_PREFIX}{seed}-{n}", REQUESTS_PER_SESSION)
        for n in range(SESSIONS_PER_SERVER * len(ports))
    ]
    expected = await asyncio.gather(
        *(exchange(reference_port, requests, random, 1) for requests in pipelines)
    )
    actual = await asyncio.gather(
        *(
            exchange(port, requests, random, REQUESTS_PER_SESSION)
            for port, requests in zip([*ports] * SESSIONS_PER_SERVER, pipelines, strict=True)
        )
    )
    return [
        f"seed {seed}, port {ports[number % len(ports)]}, answer {index}: {one}, not {other}"
        for number, responses in enumerate(zip(actual, expected, strict=True))
        for index, (one, other) in list(enumerate(zip_longest(*responses)))
        if one != other
    ]


def make_pipeline(random: Random, base: str, length: int) -> list[PipelineRequest]:
    """Return one session's random requests, which start by creating ``base`` and end by closing the session."""
    requests = [PipelineRequest(1, OpCode.CREATE, create(base))]
    for xid in range(2, length):
        kind, body = _make_random_request(random, base)
        reserved_xids = {OpCode.PING: PING, OpCode.AUTH: AUTH, OpCode.SET_WATCHES: SET_WATCHES}
        requests.append(PipelineRequest(reserved_xids.get(kind, xid), kind, body))
    return [*requests, PipelineRequest(length, OpCode.CLOSE_SESSION, b"")]


def _make_random_request(random: Random, base: str) -> tuple[OpCode, bytes]:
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
        (OpCode.CREATE, create(f"{base}/own", acl=AUTH_ACL)),
        (OpCode.CREATE, create(f"{base}/hidden", acl=DIGEST_ACL)),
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


async def exchange(
    port: int, requests: Sequence[PipelineRequest], random: Random, max_in_flight: int
) -> list[Response]:
    """Send ``requests`` with up to ``max_in_flight`` outstanding; return the responses and watch events.

    AUTH responses are omitted, because they may arrive out of order. If a response is missing, the result ends
    before it.
    """
    responses: list[Response] = []
    with suppress(OSError, EOFError, TimeoutError):
        await _exchange(port, requests, random, max_in_flight, responses)
    return responses


async def _exchange(
    port: int,
    requests: Sequence[PipelineRequest],
    random: Random,
    max_in_flight: int,
    responses: list[Response],
) -> None:
    prefix = (SEQUENTIAL_PREFIX if max_in_flight == 1 else PIPELINED_PREFIX).encode()
    kinds = {request.xid: request.kind for request in requests}
    events: list[Response] = []
    sent = responded = 0
    async with open_session(port, Session()) as (reader, writer):
        while responded < len(requests):
            if sent == responded:
                burst = requests[sent : sent + random.randint(1, max_in_flight)]
                sent += len(burst)
                for request in burst:
                    body = request.body.replace(SEQUENTIAL_PREFIX.encode(), prefix)
                    writer.write(
                        jute.encode_buffer(
                            jute.encode_int(request.xid) + jute.encode_int(request.kind) + body
                        )
                    )
                    if max_in_flight > 1 and random.random() < 0.1:
                        await asyncio.sleep(random.random() / 200)
            response = _decode_response(
                (await read_frame(reader)).replace(prefix, SEQUENTIAL_PREFIX.encode()), kinds
            )
            responded += response.xid != EVENT
            if response.xid == EVENT:
                events.append(response)
            elif response.xid != AUTH:
                responses += [*sorted(events), response]  # a transaction's events may come in any order
                events.clear()


@dataclass
class Session:
    """A session's credentials, which its first connection fills in."""

    id: int = 0
    password: bytes = bytes(16)


@asynccontextmanager
async def open_session(
    port: int, session: Session
) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
    """Connect to ``port``, creating or reopening ``session``, and yield the streams."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        connect_request = (
            jute.encode_int(0) + jute.encode_long(0) + jute.encode_int(30_000) + jute.encode_long(session.id)
        )
        writer.write(
            jute.encode_buffer(
                connect_request + jute.encode_buffer(session.password) + jute.encode_bool(False)
            )
        )
        response = JuteReader("a response", await read_frame(reader))
        response.skip(8)
        session.id, session.password = response.read_long(), response.read_buffer() or b""
        yield reader, writer
    finally:
        writer.close()


async def read_frame(reader: asyncio.StreamReader) -> bytes:
    """Read the next frame from the server."""
    async with asyncio.timeout(TIMEOUT):
        return await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))


def _decode_response(frame: bytes, kinds: dict[int, OpCode]) -> Response:
    reader = JuteReader("a response", frame)
    xid, _, code = reader.read_int(), reader.read_long(), reader.read_int()
    if xid == EVENT:
        return Response(xid, code, (reader.read_int(), reader.read_int(), reader.read_string()))
    return Response(xid, code, _decode_body(kinds[xid], reader) if reader.fill(1) else None)


def _decode_body(kind: int, reader: JuteReader) -> object:
    """Decode a response body. Children are sorted, because a server may list them in any order."""
    match kind:
        case OpCode.MULTI | OpCode.MULTI_READ:
            return _read_multi_results(reader)
        case OpCode.CREATE | OpCode.SYNC:
            return reader.read_string()
        case OpCode.GET_CHILDREN:
            return _read_children(reader)
        case OpCode.GET_CHILDREN_2:
            return _read_children(reader), _read_stat(reader)
        case OpCode.GET_DATA:
            return reader.read_buffer(), _read_stat(reader)
        case OpCode.GET_ACL:
            return reader.read_acl(), _read_stat(reader)
        case OpCode.EXISTS | OpCode.SET_DATA | OpCode.SET_ACL:
            return _read_stat(reader)
        case _ if kind in CREATE_WITH_STAT_OPCODES:
            return reader.read_string(), _read_stat(reader)
        case OpCode.ERROR:
            return reader.read_int()
    return None


def _read_multi_results(reader: JuteReader) -> list[object]:
    fields: list[object] = []
    while True:
        kind, done, code = reader.read_int(), reader.read_bool(), reader.read_int()
        if done:
            return fields
        fields.append((kind, code, _decode_body(kind, reader)))


def _read_children(reader: JuteReader) -> list[str]:
    return sorted(reader.read_string() for _ in range(reader.read_vector_length()))


def _read_stat(reader: JuteReader) -> tuple[int, ...]:
    """Read a ``Stat``; return its three versions, whether it is ephemeral, its data length and child count."""
    for _ in range(4):
        reader.read_long()
    versions = tuple(reader.read_int() for _ in range(3))
    fields = (*versions, reader.read_long() != 0, reader.read_int(), reader.read_int())
    reader.read_long()
    return fields
