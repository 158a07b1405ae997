"""The port of the clients: requests and answers, byte by byte."""

from __future__ import annotations

import struct
from contextlib import suppress
from typing import TYPE_CHECKING
from unittest.mock import Mock

import pytest

from tests.implementation.client_requests import create, set_data, versioned
from tests.implementation.raw_client import RawClient
from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.client_port import ClientPort, ClientSettings
from zabcheck.implementation.clients.connection import PendingRequest
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import CreateMode, EventType, OpCode
from zabcheck.implementation.clients.results import TxnResult
from zabcheck.implementation.clients.sessions import generate_password, generate_session_ids
from zabcheck.implementation.errors import ErrorCode
from zabcheck.implementation.replication import TxnEntry

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.implementation.servers import ServerProcess

pytestmark = pytest.mark.servers


@pytest.fixture
def client(shared_server: ServerProcess) -> Iterator[RawClient]:
    with RawClient(shared_server.port) as made:
        assert made.connect()
        yield made


def alive(server: ServerProcess) -> bool:
    with RawClient(server.port) as client:
        return client.connect() and client.session != 0


@pytest.mark.parametrize(("asked", "given"), [(1, 400), (1000, 1000), (10**6, 4000), (-5, 400)])
def test_the_time_out_is_kept_within_bounds(shared_server: ServerProcess, asked: int, given: int) -> None:
    with RawClient(shared_server.port) as client:
        assert client.connect(timeout=asked)
        assert client.timeout == given


def test_a_client_that_has_seen_more_is_refused(shared_server: ServerProcess) -> None:
    with RawClient(shared_server.port) as client:
        assert not client.connect(seen=2**40)
    assert alive(shared_server)


def test_a_session_moves_to_a_new_connection(shared_server: ServerProcess, client: RawClient) -> None:
    with RawClient(shared_server.port) as other:
        assert other.connect(session=client.session, password=client.password)
        assert (other.session, other.timeout) == (client.session, 1000)
        assert client.receive() is None
        other.ask(7, OpCode.EXISTS, jute.encode_string("/") + jute.encode_bool(False))
        assert other.reply().code == 0


def test_a_wrong_password_or_an_unknown_session_ends_it(
    shared_server: ServerProcess, client: RawClient
) -> None:
    for session, given in [
        (client.session, bytes(16)),
        (client.session + 99, generate_password(client.session + 99)),
    ]:
        with RawClient(shared_server.port) as other:
            assert other.connect(session=session, password=given)
            assert (other.session, other.timeout) == (0, 0)
            assert other.receive() is None
    assert client.receive() is None, "whoever asks for a session ends its former connection, as there"
    with RawClient(shared_server.port) as other:
        assert other.connect(session=client.session, password=client.password)
        assert other.session == client.session, "and not the session"


def test_a_read_waits_for_the_writes_before_it(client: RawClient) -> None:
    node = f"/order-{client.session:x}"
    client.ask(1, OpCode.CREATE, create(node))
    for number in range(2, 100, 2):
        client.ask(number, OpCode.SET_DATA, set_data(node, str(number).encode()))
        client.ask(number + 1, OpCode.GET_DATA, jute.encode_string(node) + jute.encode_bool(False))
    client.ask(100, OpCode.SYNC, jute.encode_string(node))
    client.ask(-2, OpCode.PING)
    assert client.reply().xid == 1
    for number in range(2, 100, 2):
        assert client.reply().xid == number
        answer = client.reply()
        assert answer.xid == number + 1
        assert JuteReader("data", answer.body).read_buffer() == str(number).encode()
    assert client.reply().body == jute.encode_string(node)
    assert client.reply().xid == -2


def test_watches_are_set_again_and_what_was_missed_is_told(client: RawClient) -> None:
    base = f"/again-{client.session:x}"
    client.ask(1, OpCode.CREATE, create(base))
    zxid = client.reply().zxid
    client.ask(2, OpCode.CREATE, create(f"{base}/new"))
    client.reply()
    lists = [[base, "/gone"], [f"{base}/new", f"{base}/later"], [base]]
    client.ask(-8, OpCode.SET_WATCHES, jute.encode_long(zxid) + b"".join(map(jute.encode_strings, lists)))
    told = set()
    while (reply := client.reply()).xid == -1:
        cursor = JuteReader("an event", reply.body)
        kind, state, path = cursor.read_int(), cursor.read_int(), cursor.read_string()
        told.add((kind, path))
        assert state == 3
    assert reply.xid == -8
    assert told == {
        (EventType.DELETED, "/gone"),
        (EventType.CREATED, f"{base}/new"),
        (EventType.CHILDREN_CHANGED, base),
    }
    client.ask(3, OpCode.CREATE, create(f"{base}/later"))
    assert client.reply().xid == -1
    assert client.reply().xid == 3
    client.ask(4, OpCode.SET_DATA, set_data(base, b"x"))
    assert client.reply().xid == -1


def test_a_persistent_recursive_watch_stays(client: RawClient) -> None:
    base = f"/recursive-{client.session:x}"
    client.ask(1, OpCode.CREATE, create(base))
    client.reply()
    client.ask(2, OpCode.ADD_WATCH, jute.encode_string(base) + jute.encode_int(1))
    assert client.reply().code == 0
    for xid, kind, body in [
        (3, OpCode.CREATE, create(f"{base}/a")),
        (4, OpCode.CREATE, create(f"{base}/a/b")),
        (5, OpCode.DELETE, versioned(f"{base}/a/b")),
    ]:
        client.ask(xid, kind, body)
        assert (client.reply().xid, client.reply().xid) == (-1, xid)
    client.ask(6, OpCode.REMOVE_WATCHES, jute.encode_string(base) + jute.encode_int(3))
    assert client.reply().code == 0
    client.ask(7, OpCode.DELETE, versioned(f"{base}/a"))
    assert client.reply().xid == 7
    client.ask(8, OpCode.REMOVE_WATCHES, jute.encode_string(base) + jute.encode_int(3))
    assert client.reply().code == ErrorCode.NO_WATCHER


def test_smaller_requests(client: RawClient) -> None:
    node = f"/own-{client.session:x}"
    client.ask(1, OpCode.CREATE, create(node, flags=CreateMode.EPHEMERAL))
    client.reply()
    client.ask(2, OpCode.GET_EPHEMERALS, jute.encode_string("/own"))
    assert client.reply().body == jute.encode_strings([node])
    client.ask(3, OpCode.WHO_AM_I)
    assert client.reply().body == jute.encode_int(1) + jute.encode_string("ip") + jute.encode_string(
        "127.0.0.1"
    )
    client.ask(4, OpCode.GET_ALL_CHILDREN_NUMBER, jute.encode_string("/zookeeper"))
    assert client.reply().body == jute.encode_int(2)
    client.ask(5, OpCode.RECONFIG)
    assert client.reply().code == ErrorCode.RECONFIG_DISABLED
    client.ask(6, OpCode.SASL, jute.encode_buffer(b""))
    assert client.reply().body == jute.NULL
    client.ask(7, OpCode.CLOSE_SESSION)
    assert client.reply().xid == 7
    assert client.receive() is None


UNKNOWN = [
    (kind, b"", ErrorCode.UNIMPLEMENTED)
    for kind in (4711, 0, OpCode.ERROR, OpCode.CREATE_SESSION, OpCode.CHECK)
]
STRANGER = jute.encode_int(0) + jute.encode_string("unheard-of") + jute.encode_buffer(b"")


@pytest.mark.parametrize(("kind", "body", "code"), [*UNKNOWN, (OpCode.AUTH, STRANGER, ErrorCode.AUTH_FAILED)])
def test_an_error_of_the_connection_is_told_and_ends_it(
    client: RawClient, kind: int, body: bytes, code: ErrorCode
) -> None:
    client.ask(1, kind, body)
    assert client.reply().code == code
    assert client.receive() is None


@pytest.mark.parametrize(
    "garbage",
    [
        b"\xff\xff\xff\xff",
        struct.pack(">i", 2**31 - 1),
        struct.pack(">i", 2**20),
        struct.pack(">i", 5) + b"hello",
        struct.pack(">i", 0),
        b"GET / HTTP/1.1\r\n\r\n",
    ],
)
def test_garbage_ends_the_connection_and_not_the_server(shared_server: ServerProcess, garbage: bytes) -> None:
    with RawClient(shared_server.port) as client:
        client.socket.sendall(garbage)
        assert client.receive() is None
    with RawClient(shared_server.port) as client:
        assert client.connect()
        client.socket.sendall(garbage[:4] if garbage[:1] == b"\xff" else struct.pack(">i", 2**20))
        assert client.receive() is None
    assert alive(shared_server)


def test_a_broken_request_is_answered_and_the_connection_stays(client: RawClient) -> None:
    for kind in (
        OpCode.EXISTS,
        OpCode.CREATE,
        OpCode.GET_DATA,
        OpCode.MULTI,
        OpCode.SET_WATCHES,
        OpCode.SYNC,
    ):
        client.ask(1, kind, b"\0\0\0\x7fabc")
        assert client.reply().code == ErrorCode.MARSHALLING_ERROR
    client.ask(2, OpCode.PING)
    assert client.reply().code == 0


def test_many_half_open_connections_hinder_nobody(shared_server: ServerProcess) -> None:
    half = [RawClient(shared_server.port) for _ in range(200)]
    for one in half:
        one.socket.sendall(b"\0\0")
    assert alive(shared_server)
    for one in half:
        one.socket.close()


def test_a_flood_of_requests_that_nobody_reads_is_held_back(shared_server: ServerProcess) -> None:
    with RawClient(shared_server.port, timeout=1) as client:
        assert client.connect()
        node = f"/flood-{client.session:x}"
        client.ask(1, OpCode.CREATE, create(node, b"x" * 100_000))
        client.reply()
        frame = jute.encode_buffer(
            jute.encode_int(2) + jute.encode_int(OpCode.GET_DATA) + jute.encode_string(node) + b"\0"
        )
        sent = 0
        with suppress(TimeoutError):
            while sent < 2**26:
                sent += client.socket.send(frame * 1000)
        assert sent < 2**25
        assert alive(shared_server)


def test_an_answer_through_another_server_is_not_taken_for_ones_own() -> None:
    """A client that counts from 1 again came here when transaction 5 was under way."""
    port = ClientPort(Database(), Mock(server_id=1), ClientSettings())
    client = Mock(session=7, since=5)
    port.submit(client, PendingRequest(1, OpCode.CREATE, b"", (), needs_commit=True))
    assert port.database.on_txn_applied is not None
    for zxid in (5, 6):
        port.database.on_txn_applied(zxid, TxnEntry(7, 1, 0, OpCode.CREATE, b""), TxnResult(OpCode.CREATE))
        assert client.applied.called is (zxid == 6)


def test_passwords_are_those_of_the_java_server() -> None:
    """The first bytes of ``java.util.Random`` for the seed 0 are known: 60 b4 20 bb."""
    assert generate_password(0xB3415C00)[:4].hex() == "60b420bb"
    assert len(generate_password(-5)) == 16
    assert generate_password(1) != generate_password(2)


def test_ids_of_sessions_have_the_server_on_top() -> None:
    ids = generate_session_ids(200, 1_700_000_000_000)
    first, second = next(ids), next(ids)
    assert second == first + 1
    assert first >> 56 & 0xFF == 200
    assert first < 0
