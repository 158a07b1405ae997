"""A session that moves between servers, of which one lags: it sees no older state, and its ephemeral nodes stay."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import create, multi, set_data
from tests.implementation.raw_client import RawClient
from tests.waiting import wait_until_logged
from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.opcodes import CreateMode, OpCode
from zabcheck.implementation.errors import ErrorCode

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble

pytestmark = pytest.mark.servers
PATIENCE = 60
GET = jute.encode_string("/moving") + jute.encode_bool(False)


class Session:
    """A session, wherever it is, with what its client has seen."""

    def __init__(self, port: int) -> None:
        self.connection = RawClient(port)
        assert self.connection.connect(timeout=4000)
        self.id, self.password = self.connection.session, self.connection.password
        self.seen = 0

    def move(self, port: int) -> bool:
        """Go to another server; whether it takes the session. One that is behind the client must not."""
        other = RawClient(port)
        if not other.connect(self.seen, 4000, self.id, self.password):
            other.socket.close()
            return False
        assert other.session == self.id, "the session lives"
        self.connection.socket.close()
        self.connection = other
        return True

    def ask(self, kind: OpCode, body: bytes) -> bytes:
        """Ask, and see at least what was seen before."""
        self.connection.ask(1, kind, body)
        reply = self.connection.reply()
        assert reply.code == 0
        assert reply.zxid >= self.seen
        self.seen = reply.zxid
        return reply.body

    def read(self) -> bytes:
        """The node's data."""
        return JuteReader("an answer", self.ask(OpCode.GET_DATA, GET)).read_buffer() or b""


def test_a_session_sees_no_older_state_at_a_server_that_lags(shared_ensemble: LocalEnsemble) -> None:
    leader = shared_ensemble.settle(PATIENCE)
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
        resuming.start()  # what the client asks waits there, beside what the leader has sent
        taken = session.move(port(lagging))
        resuming.join()
        if taken:
            assert session.read() == b"%d" % number
        while taken and not session.move(port(leader)):
            pass
    assert session.ask(OpCode.EXISTS, jute.encode_string("/moving-ephemeral") + jute.encode_bool(False))
    session.connection.ask(2, OpCode.CLOSE_SESSION)
    assert session.connection.reply().code == 0
    shared_ensemble.settle(PATIENCE)
    other = Session(port(lagging))
    other.ask(OpCode.SYNC, jute.encode_string("/"))
    other.connection.ask(1, OpCode.EXISTS, jute.encode_string("/moving-ephemeral") + jute.encode_bool(False))
    assert other.connection.reply().code != 0, "it has ended with its session"
    other.connection.socket.close()


def test_a_session_that_moved_ends_its_former_connection(shared_ensemble: LocalEnsemble) -> None:
    """By a write anywhere; a leader notices it by any request (ZOOKEEPER-710)."""
    leader = shared_ensemble.settle(PATIENCE)
    port = shared_ensemble.layout.port
    one, other = (sid for sid in shared_ensemble.layout.sids if sid != leader)
    write = (OpCode.SET_DATA, set_data("/none", b""))
    for former, (kind, body) in [
        (one, write),
        (one, (OpCode.MULTI, multi(write))),
        (leader, write),
        (leader, (OpCode.PING, b"")),
        (leader, (OpCode.EXISTS, jute.encode_string("/") + jute.encode_bool(False))),
    ]:
        session = Session(port(former))
        old = session.connection
        moved = RawClient(port(other))
        assert moved.connect(0, 4000, session.id, session.password)
        old.ask(1, kind, body)
        assert old.receive() is None, (former, kind)
        moved.ask(2, *write)
        assert moved.reply().code == ErrorCode.NO_NODE, "the client goes on where it is"
        moved.socket.close()


def test_a_session_moves_while_its_writes_are_under_way(shared_ensemble: LocalEnsemble) -> None:
    """Its reads wait for them, and it may count its requests from 1 again, as kazoo does."""
    leader = shared_ensemble.settle(PATIENCE)
    port = shared_ensemble.layout.port(leader)
    session = Session(port)
    followers = [sid for sid in shared_ensemble.layout.sids if sid != leader]
    for sid in followers:
        shared_ensemble.pause(sid)
    session.connection.ask(1, OpCode.CREATE, create("/under-way"))
    wait_until_logged(shared_ensemble.layout.home(leader), "/under-way")
    assert session.move(port), "it does not wait for a quorum"
    session.connection.ask(1, OpCode.EXISTS, jute.encode_string("/under-way") + jute.encode_bool(False))
    session.connection.ask(1, OpCode.CREATE, create("/under-way"))
    for sid in followers:
        shared_ensemble.resume(sid)
    assert session.connection.reply().code == 0
    assert session.connection.reply().code == ErrorCode.NODE_EXISTS, (
        "the answer is that to the second request"
    )


def test_a_session_that_comes_to_the_leader_finds_its_write(shared_ensemble: LocalEnsemble) -> None:
    """A write that it sent through a follower is under way when the client loses its connection."""
    leader = shared_ensemble.settle(PATIENCE)
    follower, other = (sid for sid in shared_ensemble.layout.sids if sid != leader)
    session = Session(shared_ensemble.layout.port(follower))
    shared_ensemble.pause(other)
    shared_ensemble.cut(
        leader, follower, one_way=True
    )  # it is asked for a proposal, and nobody acknowledges it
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
