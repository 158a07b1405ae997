"""A session that moves between servers never sees an older state, and keeps its ephemeral znodes."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import create, multi, set_data
from tests.implementation.raw_client import RawClient
from tests.waiting import wait_until_logged
from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.implementation.clients.opcodes import CreateMode, OpCode

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble

pytestmark = pytest.mark.servers
TIMEOUT = 60
GET = jute.encode_string("/moving") + jute.encode_bool(False)


class Session:
    """A client session that can move between servers. ``seen`` is the last zxid that it has seen."""

    def __init__(self, port: int) -> None:
        self.connection = RawClient(port)
        assert self.connection.connect(timeout=4000)
        self.id, self.password = self.connection.session, self.connection.password
        self.seen = 0

    def move(self, port: int) -> bool:
        """Reconnect to another server; return whether it accepted. A server that is behind the client must refuse."""
        other = RawClient(port)
        if not other.connect(self.seen, 4000, self.id, self.password):
            other.socket.close()
            return False
        assert other.session == self.id, "the session lives"
        self.connection.socket.close()
        self.connection = other
        return True

    def ask(self, opcode: OpCode, body: bytes) -> bytes:
        """Send a request, assert that it succeeds without the zxid going backwards, and return the response body."""
        self.connection.ask(1, opcode, body)
        reply = self.connection.reply()
        assert reply.code == 0
        assert reply.zxid >= self.seen
        self.seen = reply.zxid
        return reply.body

    def read(self) -> bytes:
        """Return the data of ``/moving``."""
        return JuteReader("an answer", self.ask(OpCode.GET_DATA, GET)).read_buffer() or b""


def test_a_session_sees_no_older_state_at_a_server_that_lags(shared_ensemble: LocalEnsemble) -> None:
    leader = shared_ensemble.settle(TIMEOUT)
    port = shared_ensemble.layout.port
    lagging = next(sid for sid in shared_ensemble.layout.sids if sid != leader)
    session = Session(port(leader))
    session.ask(OpCode.CREATE, create("/moving"))
    session.ask(OpCode.CREATE, create("/moving-ephemeral", flags=CreateMode.EPHEMERAL))
    for number in range(10):
        shared_ensemble.pause(lagging)
        for _ in range(5):
            session.ask(OpCode.SET_DATA, set_data("/moving", b"%d" % number))
        resuming = threading.Timer(0.05, shared_ensemble.resume, [lagging])
        resuming.start()  # the connect request races with the leader's queued packets
        accepted = session.move(port(lagging))
        resuming.join()
        if accepted:
            assert session.read() == b"%d" % number
        while accepted and not session.move(port(leader)):
            pass
    assert session.ask(OpCode.EXISTS, jute.encode_string("/moving-ephemeral") + jute.encode_bool(False))
    session.connection.ask(2, OpCode.CLOSE_SESSION)
    assert session.connection.reply().code == 0
    shared_ensemble.settle(TIMEOUT)
    other = Session(port(lagging))
    other.ask(OpCode.SYNC, jute.encode_string("/"))
    other.connection.ask(1, OpCode.EXISTS, jute.encode_string("/moving-ephemeral") + jute.encode_bool(False))
    assert other.connection.reply().code != 0, "the ephemeral znode was deleted with its session"
    other.connection.socket.close()


def test_request_on_old_connection_of_moved_session_closes_it(shared_ensemble: LocalEnsemble) -> None:
    """A follower detects the move only on a write; the leader detects it on any request (ZOOKEEPER-710)."""
    leader = shared_ensemble.settle(TIMEOUT)
    port = shared_ensemble.layout.port
    one, other = (sid for sid in shared_ensemble.layout.sids if sid != leader)
    write = (OpCode.SET_DATA, set_data("/none", b""))
    for old_sid, (opcode, body) in [
        (one, write),
        (one, (OpCode.MULTI, multi(write))),
        (leader, write),
        (leader, (OpCode.PING, b"")),
        (leader, (OpCode.EXISTS, jute.encode_string("/") + jute.encode_bool(False))),
    ]:
        session = Session(port(old_sid))
        old = session.connection
        moved = RawClient(port(other))
        assert moved.connect(0, 4000, session.id, session.password)
        old.ask(1, opcode, body)
        assert old.receive() is None, (old_sid, opcode)
        moved.ask(2, *write)
        assert moved.reply().code == ErrorCode.NO_NODE, "the new connection still works"
        moved.socket.close()


def test_session_reconnects_with_writes_in_flight(shared_ensemble: LocalEnsemble) -> None:
    """Reads wait for the writes in flight, even though the client restarts its xids, as kazoo does."""
    leader = shared_ensemble.settle(TIMEOUT)
    port = shared_ensemble.layout.port(leader)
    session = Session(port)
    followers = [sid for sid in shared_ensemble.layout.sids if sid != leader]
    for sid in followers:
        shared_ensemble.pause(sid)
    session.connection.ask(1, OpCode.CREATE, create("/under-way"))
    wait_until_logged(shared_ensemble.layout.home(leader), "/under-way")
    assert session.move(port), "reconnecting does not wait for a quorum"
    session.connection.ask(1, OpCode.EXISTS, jute.encode_string("/under-way") + jute.encode_bool(False))
    session.connection.ask(1, OpCode.CREATE, create("/under-way"))
    for sid in followers:
        shared_ensemble.resume(sid)
    assert session.connection.reply().code == 0
    assert session.connection.reply().code == ErrorCode.NODE_EXISTS, "the response is to the second create"


def test_session_moving_to_leader_sees_its_in_flight_write(shared_ensemble: LocalEnsemble) -> None:
    """The write, sent through a follower, is still uncommitted when the client reconnects."""
    leader = shared_ensemble.settle(TIMEOUT)
    follower, other = (sid for sid in shared_ensemble.layout.sids if sid != leader)
    session = Session(shared_ensemble.layout.port(follower))
    shared_ensemble.pause(other)
    # The follower's request reaches the leader, but no follower acknowledges the proposal.
    shared_ensemble.cut(leader, follower, one_way=True)
    resuming = threading.Timer(0.5, shared_ensemble.resume, [other])
    try:
        session.connection.ask(1, OpCode.CREATE, create("/late"))
        wait_until_logged(shared_ensemble.layout.home(leader), "/late")
        resuming.start()
        while not session.move(shared_ensemble.layout.port(leader)):
            pass
        session.ask(OpCode.EXISTS, jute.encode_string("/late") + jute.encode_bool(False))
        session.connection.ask(2, OpCode.CLOSE_SESSION)
    finally:
        resuming.join()
        shared_ensemble.heal()
