"""The client protocol at the level of individual frames."""

from __future__ import annotations

import struct
from contextlib import suppress
from typing import TYPE_CHECKING
from unittest.mock import Mock

import pytest

from tests.implementation.client_requests import create, set_data, versioned
from tests.implementation.raw_client import RawClient
from tests.java_values import SERVER_IDS, UPTIMES, make_session_id
from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.implementation.clients.client_port import ClientPort, ClientSettings
from zabcheck.implementation.clients.connection import PendingRequest
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import CreateMode, EventType, OpCode
from zabcheck.implementation.clients.results import TxnResult
from zabcheck.implementation.clients.sessions import generate_password, generate_session_ids
from zabcheck.implementation.replication import TxnEntry

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.implementation.servers import ServerProcess

pytestmark = pytest.mark.servers


@pytest.fixture
def client(shared_server: ServerProcess) -> Iterator[RawClient]:
    with RawClient(shared_server.port) as connection:
        assert connection.connect()
        yield connection


def accepts_sessions(server: ServerProcess) -> bool:
    with RawClient(server.port) as client:
        return client.connect() and client.session != 0


@pytest.mark.parametrize(("requested", "negotiated"), [(1, 400), (1000, 1000), (10**6, 4000), (-5, 400)])
def test_session_timeout_is_clamped(shared_server: ServerProcess, requested: int, negotiated: int) -> None:
    with RawClient(shared_server.port) as client:
        assert client.connect(timeout=requested)
        assert client.timeout == negotiated


def test_client_with_newer_zxid_is_refused(shared_server: ServerProcess) -> None:
    with RawClient(shared_server.port) as client:
        assert not client.connect(seen=2**40)
    assert accepts_sessions(shared_server)


def test_reopening_session_closes_old_connection(shared_server: ServerProcess, client: RawClient) -> None:
    with RawClient(shared_server.port) as other:
        assert other.connect(session=client.session, password=client.password)
        assert (other.session, other.timeout) == (client.session, 1000)
        assert client.receive() is None
        other.ask(7, OpCode.EXISTS, jute.encode_string("/") + jute.encode_bool(False))
        assert other.reply().code == 0


def test_wrong_password_or_unknown_session_reports_expiry(
    shared_server: ServerProcess, client: RawClient
) -> None:
    for session, password in [
        (client.session, bytes(16)),
        (client.session + 99, generate_password(client.session + 99)),
    ]:
        with RawClient(shared_server.port) as other:
            assert other.connect(session=session, password=password)
            assert (other.session, other.timeout) == (0, 0)
            assert other.receive() is None
    assert client.receive() is None, "as in ZooKeeper, any attempt to reopen closes the old connection"
    with RawClient(shared_server.port) as other:
        assert other.connect(session=client.session, password=client.password)
        assert other.session == client.session, "the session itself survives"


def test_read_waits_for_earlier_writes(client: RawClient) -> None:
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
        read_reply = client.reply()
        assert read_reply.xid == number + 1
        assert JuteReader("data", read_reply.body).read_buffer() == str(number).encode()
    assert client.reply().body == jute.encode_string(node)
    assert client.reply().xid == -2


def test_set_watches_restores_watches_and_fires_missed_events(client: RawClient) -> None:
    base = f"/again-{client.session:x}"
    client.ask(1, OpCode.CREATE, create(base))
    zxid = client.reply().zxid
    client.ask(2, OpCode.CREATE, create(f"{base}/new"))
    client.reply()
    lists = [[base, "/gone"], [f"{base}/new", f"{base}/later"], [base]]
    client.ask(-8, OpCode.SET_WATCHES, jute.encode_long(zxid) + b"".join(map(jute.encode_strings, lists)))
    events = set()
    while (reply := client.reply()).xid == -1:
        reader = JuteReader("an event", reply.body)
        kind, state, path = reader.read_int(), reader.read_int(), reader.read_string()
        events.add((kind, path))
        assert state == 3
    assert reply.xid == -8
    assert events == {
        (EventType.DELETED, "/gone"),
        (EventType.CREATED, f"{base}/new"),
        (EventType.CHILDREN_CHANGED, base),
    }
    client.ask(3, OpCode.CREATE, create(f"{base}/later"))
    assert client.reply().xid == -1
    assert client.reply().xid == 3
    client.ask(4, OpCode.SET_DATA, set_data(base, b"x"))
    assert client.reply().xid == -1


def test_recursive_watch_fires_until_removed(client: RawClient) -> None:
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


def test_serves_miscellaneous_requests(client: RawClient) -> None:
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


UNKNOWN_OPCODES = [
    (kind, b"", ErrorCode.UNIMPLEMENTED)
    for kind in (4711, 0, OpCode.ERROR, OpCode.CREATE_SESSION, OpCode.CHECK)
]
UNKNOWN_SCHEME_AUTH = jute.encode_int(0) + jute.encode_string("unheard-of") + jute.encode_buffer(b"")


@pytest.mark.parametrize(
    ("kind", "body", "code"), [*UNKNOWN_OPCODES, (OpCode.AUTH, UNKNOWN_SCHEME_AUTH, ErrorCode.AUTH_FAILED)]
)
def test_unknown_opcode_or_auth_scheme_gets_error_and_disconnect(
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
def test_malformed_frame_closes_only_its_connection(shared_server: ServerProcess, garbage: bytes) -> None:
    with RawClient(shared_server.port) as client:
        client.socket.sendall(garbage)
        assert client.receive() is None
    with RawClient(shared_server.port) as client:
        assert client.connect()
        client.socket.sendall(garbage[:4] if garbage[:1] == b"\xff" else struct.pack(">i", 2**20))
        assert client.receive() is None
    assert accepts_sessions(shared_server)


def test_malformed_body_gets_marshalling_error_and_connection_stays(client: RawClient) -> None:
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


def test_stalled_connections_do_not_block_other_clients(shared_server: ServerProcess) -> None:
    stalled = [RawClient(shared_server.port) for _ in range(200)]
    for connection in stalled:
        connection.socket.sendall(b"\0\0")
    assert accepts_sessions(shared_server)
    for connection in stalled:
        connection.socket.close()


def test_client_that_does_not_read_gets_backpressure(shared_server: ServerProcess) -> None:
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
        assert accepts_sessions(shared_server)


def test_txn_in_flight_before_reconnect_does_not_complete_new_request() -> None:
    """The client reconnected while zxid 5 was in flight, and restarted its cxids from 1."""
    port = ClientPort(Database(), Mock(server_id=1), ClientSettings())
    client = Mock(session=7, reopen_zxid=5)
    port.submit(client, PendingRequest(1, OpCode.CREATE, b"", (), needs_commit=True))
    assert port.database.on_txn_applied is not None
    for zxid in (5, 6):
        port.database.on_txn_applied(zxid, TxnEntry(7, 1, 0, OpCode.CREATE, b""), TxnResult(OpCode.CREATE))
        assert client.on_txn_applied.called is (zxid == 6)


def test_password_matches_java_random() -> None:
    """For seed 0, ``java.util.Random`` starts with the bytes 60 b4 20 bb."""
    assert generate_password(0xB3415C00)[:4].hex() == "60b420bb"
    assert len(generate_password(-5)) == 16
    assert generate_password(1) != generate_password(2)


@pytest.mark.parametrize("server", SERVER_IDS)
def test_session_ids_count_from_server_id_and_time(server: int) -> None:
    for uptime in UPTIMES:
        # 0 denotes a persistent znode, and Long.MIN_VALUE a container.
        first = int(make_session_id(server, uptime, 0) in (0, -(2**63)))
        ids = generate_session_ids(server, uptime)
        assert [next(ids), next(ids)] == [make_session_id(server, uptime, first + n) for n in (0, 1)]
