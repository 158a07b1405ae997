"""The proxy between servers: forwarding, blocking, healing and resetting links."""

from __future__ import annotations

import socket
import time
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING

import pytest

from tests.implementation.quorum.test_peers import assert_conforms
from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.formats.wire.election_messages import encode_initial_message
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports
from zabcheck.implementation.local.links import ProxyThread
from zabcheck.implementation.local.proxy import ProxyRoute
from zabcheck.implementation.wire.quorum_messages import encode_message
from zabcheck.model.zookeeper.state.messages import FollowerInfo

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.servers
TIMEOUT = 10
# Seconds to wait before concluding that nothing arrives.
QUIET_PERIOD = 0.2


class ProxiedPair:
    """A proxy between two fake servers, which are plain sockets. Server 1 connects to server 2."""

    def __init__(self, stack: ExitStack) -> None:
        ports = free_ports(8)
        self.routes = [
            ProxyRoute(
                sid, PeerAddress(HOST, ports.pop(), ports.pop()), PeerAddress(HOST, ports.pop(), ports.pop())
            )
            for sid in (1, 2)
        ]
        self.links = ProxyThread(self.routes)
        self.links.open()
        stack.callback(self.links.close)
        self._stack = stack

    def listen(self, port: int) -> socket.socket:
        listening = self._stack.enter_context(socket.create_server((HOST, port)))
        listening.settimeout(TIMEOUT)
        return listening

    def call(self, port: int, data: bytes) -> socket.socket:
        connection = self._stack.enter_context(socket.create_connection((HOST, port), TIMEOUT))
        connection.sendall(data)
        return connection

    def accept(self, listening: socket.socket) -> socket.socket:
        connection, _ = listening.accept()
        self._stack.enter_context(connection)
        connection.settimeout(TIMEOUT)
        return connection

    def connect_learner(self) -> tuple[socket.socket, socket.socket]:
        """Establish a quorum connection through the proxy, and return the sockets of server 1 and server 2."""
        _, other = self.routes
        listening = self.listen(other.server.quorum_port)
        caller = self.call(other.proxy.quorum_port, FOLLOWERINFO)
        callee = self.accept(listening)
        assert callee.recv(100) == FOLLOWERINFO
        return caller, callee


VOTE = b"\0\0\0\4vote"
FOLLOWERINFO = encode_message(FollowerInfo(1), sid=1)


@pytest.fixture
def pair() -> Iterator[ProxiedPair]:
    with ExitStack() as stack:
        yield ProxiedPair(stack)


def assert_receives(connection: socket.socket, expected: bytes) -> None:
    seen = b""
    while len(seen) < len(expected):
        chunk = connection.recv(100)
        assert chunk, seen
        seen += chunk
    assert seen == expected


def assert_silent(connection: socket.socket) -> None:
    connection.settimeout(QUIET_PERIOD)
    with pytest.raises(TimeoutError):
        connection.recv(100)
    connection.settimeout(TIMEOUT)


def test_forwards_data_and_eof_in_both_directions(pair: ProxiedPair) -> None:
    caller, callee = pair.connect_learner()
    caller.sendall(b"there")
    callee.sendall(b"back")
    assert_receives(callee, b"there")
    assert_receives(caller, b"back")
    callee.close()
    assert caller.recv(100) == b""


def test_election_handshake_is_rewritten_to_proxy_address(pair: ProxiedPair) -> None:
    one, other = pair.routes
    listening = pair.listen(other.server.election_port)
    pair.call(other.proxy.election_port, encode_initial_message(1, HOST, one.server.election_port) + VOTE)
    assert_receives(pair.accept(listening), encode_initial_message(1, HOST, one.proxy.election_port) + VOTE)


def test_blocked_data_is_delivered_after_heal(pair: ProxiedPair) -> None:
    caller, callee = pair.connect_learner()
    pair.links.set_blocked({(1, 2), (2, 1)})
    caller.sendall(b"there")
    callee.sendall(b"back")
    assert_silent(caller)
    assert_silent(callee)
    pair.links.set_blocked(())
    assert_receives(callee, b"there")
    assert_receives(caller, b"back")


def test_blocks_one_direction_only(pair: ProxiedPair) -> None:
    caller, callee = pair.connect_learner()
    pair.links.set_blocked({(1, 2)})
    caller.sendall(b"there")
    callee.sendall(b"back")
    assert_receives(caller, b"back")
    assert_silent(callee)


def test_eof_is_delayed_while_link_is_blocked(pair: ProxiedPair) -> None:
    caller, callee = pair.connect_learner()
    pair.links.set_blocked({(1, 2), (2, 1)})
    caller.close()
    assert_silent(callee)
    pair.links.set_blocked(())
    assert callee.recv(100) == b""


def test_connection_opened_during_partition_waits_unless_abandoned(pair: ProxiedPair) -> None:
    _, other = pair.routes
    listening = pair.listen(other.server.quorum_port)
    pair.links.set_blocked({(2, 1)})
    pair.call(other.proxy.quorum_port, FOLLOWERINFO + b"given up").close()
    patient = pair.call(other.proxy.quorum_port, FOLLOWERINFO + b"patient")
    assert_silent(patient)
    pair.links.set_blocked(())
    assert_receives(pair.accept(listening), FOLLOWERINFO + b"patient")
    listening.settimeout(QUIET_PERIOD)
    with pytest.raises(TimeoutError):
        listening.accept()


def test_a_reset_is_seen_at_both_ends(pair: ProxiedPair) -> None:
    caller, callee = pair.connect_learner()
    pair.links.reset(2, 1)
    for end in (caller, callee):
        with suppress(ConnectionResetError):
            assert end.recv(100) == b""


def test_proxy_retries_late_server_and_then_gives_up(pair: ProxiedPair) -> None:
    _, other = pair.routes
    early = pair.call(other.proxy.quorum_port, FOLLOWERINFO)
    time.sleep(QUIET_PERIOD)
    assert_receives(pair.accept(pair.listen(other.server.quorum_port)), FOLLOWERINFO)
    nobody = pair.call(pair.routes[0].proxy.quorum_port, encode_message(FollowerInfo(1), sid=2))
    assert nobody.recv(100) == b""
    assert_silent(early)


@pytest.mark.parametrize(
    "data", [encode_message(FollowerInfo(1), sid=3), encode_message(FollowerInfo(1), sid=2), b"\xff" * 99]
)
def test_unknown_sender_is_disconnected(pair: ProxiedPair, data: bytes) -> None:
    assert pair.call(pair.routes[1].proxy.quorum_port, data).recv(100) == b""


def test_links_stay_blocked_after_reopening(pair: ProxiedPair) -> None:
    pair.links.set_blocked({(1, 2), (2, 1)})
    pair.links.close()
    pair.links.open()
    _, other = pair.routes
    assert_silent(pair.call(other.proxy.quorum_port, FOLLOWERINFO))
    assert pair.links.blocked == {(1, 2), (2, 1)}


def test_error_names_port_in_use(pair: ProxiedPair) -> None:
    second = ProxyThread(pair.routes)
    with pytest.raises(ServerError, match=str(pair.routes[0].proxy.election_port)):
        second.open()


def list_leaders(ensemble: LocalEnsemble) -> list[int]:
    return [state.sid for state in ensemble.states() if state.role == "leader"]


def test_isolated_leader_is_replaced_and_rejoins(tmp_path: Path) -> None:
    ensemble = LocalEnsemble(EnsembleLayout(tmp_path, client_port=free_ports(3)[0], tick=200, sync_limit=4))
    ensemble.start()
    try:
        old = ensemble.settle()
        ensemble.isolate(old)
        deadline = time.monotonic() + 60
        while (leading := list_leaders(ensemble)) == [] or old in leading:
            assert time.monotonic() < deadline
            time.sleep(0.05)
        ensemble.heal(old)
        assert ensemble.settle() != old
    finally:
        ensemble.stop()
    assert_conforms(tmp_path)
