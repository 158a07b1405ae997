"""Floods of connections and bytes on all ports of an ensemble: memory stays bounded and writes continue."""

from __future__ import annotations

import socket
import struct
from contextlib import ExitStack, suppress
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import create, set_data
from tests.implementation.raw_client import RawClient
from tests.waiting import wait_until
from zabcheck.formats import jute
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.formats.wire.election_messages import encode_initial_message
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.wire.quorum_messages import encode_message
from zabcheck.model.zookeeper.state import messages

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble

pytestmark = [pytest.mark.servers, pytest.mark.linux("/proc")]
TIMEOUT = 60
# Simultaneous unidentified connections per port.
CONNECTIONS_PER_PORT = 150
# Bytes by which a server's memory may grow during a test.
MAX_GROWTH = 48 * 2**20
TCP_LISTEN = "0A"


def get_ports(ensemble: LocalEnsemble, sid: int) -> tuple[int, int, int]:
    """Return a server's client, quorum and election ports."""
    servers = read_ensemble(ensemble.layout.home(sid) / "zoo.cfg").voters
    (address,) = next(server.addresses for server in servers if server.sid == sid)
    return ensemble.layout.port(sid), address.quorum_port, address.election_port


def read_rss(ensemble: LocalEnsemble, sid: int) -> int:
    """Return a server's resident set size in bytes."""
    status = Path(f"/proc/{ensemble.pids[sid]}/status").read_text(encoding="ascii")
    return next(int(line.split()[1]) * 1024 for line in status.splitlines() if line.startswith("VmRSS:"))


def assert_writable(ensemble: LocalEnsemble) -> None:
    """Assert that every server serves and accepts a write."""
    ensemble.settle(TIMEOUT)
    for sid in ensemble.layout.sids:
        with RawClient(ensemble.layout.port(sid), TIMEOUT) as client:
            assert client.connect()
            client.ask(1, OpCode.CREATE, create(f"/w{client.session:x}"))
            assert client.reply().code == 0


def opens_session(port: int) -> bool:
    """Return whether a server opens a session, for which it needs a leader with a quorum."""
    with RawClient(port, TIMEOUT) as client:
        return client.connect()


def wait_until_consumed(connection: socket.socket) -> None:
    """End the input of a connection, and wait until the server has closed it."""
    connection.settimeout(TIMEOUT)
    with suppress(OSError):  # the server has already reset it
        connection.shutdown(socket.SHUT_WR)
    with suppress(ConnectionError):
        while connection.recv(1 << 16):
            pass


def flood(stack: ExitStack, port: int, data: bytes, count: int) -> list[socket.socket]:
    """Open ``count`` connections, send ``data`` on each and return them open. Refused connections are ignored."""
    connections = []
    for _ in range(count):
        with suppress(OSError):
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", port), 1))
            connection.settimeout(1)
            connection.sendall(data)
            connections.append(connection)
    return connections


def test_idle_connections_do_not_block_clients_or_rejoin(shared_ensemble: LocalEnsemble) -> None:
    leader = shared_ensemble.settle(TIMEOUT)
    before = {sid: read_rss(shared_ensemble, sid) for sid in shared_ensemble.layout.sids}
    with ExitStack() as stack:
        for port in (port for sid in shared_ensemble.layout.sids for port in get_ports(shared_ensemble, sid)):
            flood(stack, port, b"\0\0", CONNECTIONS_PER_PORT)
        assert_writable(shared_ensemble)
        follower = next(sid for sid in shared_ensemble.layout.sids if sid != leader)
        shared_ensemble.kill(follower)
        shared_ensemble.start(follower)
        assert_writable(shared_ensemble)  # the server rejoins once the idle connections time out
        assert read_rss(shared_ensemble, leader) < before[leader] + MAX_GROWTH
    assert_writable(shared_ensemble)


def test_random_bytes_after_valid_handshake_are_harmless(shared_ensemble: LocalEnsemble) -> None:
    """Pure garbage is rejected at once, so each connection starts like a real client, learner or voter."""
    random = Random(7)
    session = (
        jute.encode_int(0)
        + jute.encode_long(0)
        + jute.encode_int(1000)
        + jute.encode_long(0)
        + jute.encode_buffer(bytes(16))
    )
    prefixes = [
        (0, b""),
        (0, jute.encode_buffer(session)),
        (0, jute.encode_buffer(session) + struct.pack(">iii", 2**19, 1, OpCode.MULTI)),
        (1, encode_message(messages.FollowerInfo(1), sid=1)),
        (1, encode_message(messages.FollowerInfo(1), sid=2)),
        (2, encode_initial_message(1, "127.0.0.1", 1)),
        (2, encode_initial_message(3, "127.0.0.1", 1) + struct.pack(">i", 40)),
    ]
    shared_ensemble.settle(TIMEOUT)
    before = {sid: read_rss(shared_ensemble, sid) for sid in shared_ensemble.layout.sids}
    with ExitStack() as stack:
        connections = []
        for _ in range(60):
            port_index, prefix = random.choice(prefixes)
            port = get_ports(shared_ensemble, random.choice(shared_ensemble.layout.sids))[port_index]
            data = prefix + random.randbytes(random.choice((1, 16, 100, 5000)))
            connections += flood(stack, port, data, 1)
        for connection in connections:
            wait_until_consumed(connection)
    # A handshake with a follower's id replaces that follower, which still reports its role until it notices.
    ports = [shared_ensemble.layout.port(sid) for sid in shared_ensemble.layout.sids]
    wait_until(lambda: all(map(opens_session, ports)), "the followers have rejoined")
    assert_writable(shared_ensemble)
    assert all(read_rss(shared_ensemble, sid) < size + MAX_GROWTH for sid, size in before.items())


def test_client_that_never_reads_watch_events_is_disconnected(shared_ensemble: LocalEnsemble) -> None:
    leader = shared_ensemble.settle(TIMEOUT)
    before = read_rss(shared_ensemble, leader)
    node = "/" + "x" * 200_000
    with RawClient(shared_ensemble.layout.port(leader), 10) as writer, socket.socket() as slow:
        assert writer.connect(timeout=4000)
        writer.ask(1, OpCode.CREATE, create(node))
        assert writer.reply().code == 0
        slow.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 14)
        slow.connect(("127.0.0.1", shared_ensemble.layout.port(leader)))
        session = (
            jute.encode_int(0)
            + jute.encode_long(0)
            + jute.encode_int(4000)
            + jute.encode_long(0)
            + jute.encode_buffer(bytes(16))
        )
        slow.sendall(jute.encode_buffer(session + jute.encode_bool(False)))
        watch = (
            jute.encode_int(1)
            + jute.encode_int(OpCode.ADD_WATCH)
            + jute.encode_string("/")
            + jute.encode_int(1)
        )
        slow.sendall(jute.encode_buffer(watch))
        largest = 0
        for number in range(2, 200):
            writer.ask(number, OpCode.SET_DATA, set_data(node, b""))
            assert writer.reply().code == 0
            largest = max(largest, read_rss(shared_ensemble, leader))
        assert largest < before + MAX_GROWTH + 2**24
        slow.settimeout(TIMEOUT)
        received = 0
        with suppress(ConnectionError):
            while data := slow.recv(1 << 20):
                received += len(data)
        assert received < 198 * len(node), "the client was disconnected before it got all events"
    assert_writable(shared_ensemble)


def test_all_ports_are_on_loopback(shared_ensemble: LocalEnsemble) -> None:
    leader = shared_ensemble.settle(TIMEOUT)
    expected = {port for sid in shared_ensemble.layout.sids for port in get_ports(shared_ensemble, sid)}
    expected -= {get_ports(shared_ensemble, sid)[1] for sid in shared_ensemble.layout.sids if sid != leader}
    listening = set()
    for table in ("tcp", "tcp6"):
        for line in Path(f"/proc/net/{table}").read_text(encoding="ascii").splitlines()[1:]:
            _, local, _, state = line.split()[:4]
            host, port = local.split(":")
            if state == TCP_LISTEN and int(port, 16) in expected:
                assert host == "0100007F"
                listening.add(int(port, 16))
    assert listening == expected
