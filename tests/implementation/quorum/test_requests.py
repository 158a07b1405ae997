"""The way of requests through a server: what it hands on, what it keeps back, what it forgets."""

from __future__ import annotations

import asyncio
import re
from concurrent.futures import Future
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.implementation.group import ensemble
from tests.implementation.tiny import Tiny, write
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.disk import disk_thread
from zabcheck.implementation.disk.disk_thread import SyncRequestProcessor
from zabcheck.implementation.quorum.leader_role import LeaderRole
from zabcheck.implementation.quorum.learner_role import LearnerRole
from zabcheck.implementation.quorum.roles import RoleManager
from zabcheck.implementation.replication import Request, TxnEntry
from zabcheck.implementation.wire.quorum_messages import Ping, RevalidateResponse, SyncResponse
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.protocol.commit import process_ack
from zabcheck.model.zookeeper.state.events import TxnCommitted
from zabcheck.model.zookeeper.state.messages import Commit, Proposal, Role
from zabcheck.model.zookeeper.state.server import Phase, Server, Stage

if TYPE_CHECKING:
    from collections.abc import Callable

TABLE = Path(__file__).parents[3] / "docs" / "server.md"
SYNC = Request(7, 1, OpCode.SYNC, b"\0\0\0\0")


@dataclass
class Wire:
    """An outbox that keeps what was sent."""

    links: dict[int, object] = field(default_factory=dict)
    sent: list[tuple[int, object]] = field(default_factory=list)
    committed: Callable[[], None] = lambda: None

    def send_wire(self, to: int, packet: object) -> None:
        self.sent.append((to, packet))

    send = send_wire

    def observe(self, event: object) -> None:
        if isinstance(event, TxnCommitted):
            self.committed()


def server(role: Role, leader: int | None = None) -> Server:
    me = new_server(ensemble(3), 1)
    me.role, me.phase, me.leader = role, Phase.BROADCAST, leader
    return me


def txn(counter: int) -> Txn:
    return Txn(Zxid(1, counter), TxnEntry(1, counter, 0, OpCode.SET_DATA, b""))


def learning(wire: Wire, machine: Tiny) -> LearnerRole:
    unused: Any = None
    return LearnerRole(server(Role.FOLLOWING, 3), wire, machine, unused, {})  # type: ignore[arg-type]


def leading(me: Server, wire: Wire, machine: Tiny) -> LeaderRole:
    unused: Any = None
    return LeaderRole(me, wire, machine, unused, unused)  # type: ignore[arg-type]


def test_the_table_of_the_documentation_names_what_there_is() -> None:
    text = TABLE.read_text(encoding="utf-8")
    assert set(re.findall(r"`(\w+Processor)\b", text)) == {
        name for name in vars(disk_thread) if name.endswith("Processor")
    }
    methods = re.findall(r"`(LeaderRole|LearnerRole)\.(\w+)`", text)
    assert methods
    assert [name for role, name in methods if not hasattr(globals()[role], name)] == []


def test_a_learner_hands_everything_to_its_leader_and_answers_syncs_in_their_order() -> None:
    wire, machine = Wire(), Tiny()
    role = learning(wire, machine)
    requests = [SYNC, write(2), Request(8, 3, OpCode.SYNC, b"")]
    for request in requests:
        role.submit(request)
    assert wire.sent == [(3, request) for request in requests]
    role.handle_auxiliary(3, SyncResponse())
    assert machine.syncs == [(7, 1)]
    role.discard_pending()
    with pytest.raises(DecodeError, match="no client waits"):
        role.handle_auxiliary(3, SyncResponse())


def test_a_leader_that_is_lost_says_of_no_session_that_it_is_dead() -> None:
    wire = Wire()
    role = learning(wire, Tiny())
    answers: list[bool] = []
    role.touch_session(7, 1000)
    role.revalidate_session(7, 1000, answers.append)
    role.discard_pending()
    role.handle_auxiliary(3, RevalidateResponse(7, valid=True))
    assert answers == []
    role.handle_auxiliary(3, Ping())
    assert wire.sent[-1] == (3, Ping(sessions=()))


def test_a_learner_is_told_of_its_sync_between_the_commits_around_it() -> None:
    me, wire = server(Role.LEADING), Wire({2: object()})
    me.handlers[2].stage = Stage.ACTIVE
    role = leading(me, wire, Tiny())
    role.handle_auxiliary(2, SYNC)
    for cxid in (2, 3):
        role.handle_auxiliary(2, write(cxid))
        role.handle_auxiliary(2, SYNC)
    role.handle_auxiliary(2, write(4))
    for counter in (1, 2, 3):
        for sid in (1, 2):
            process_ack(me, sid, Zxid(0, counter), wire)  # type: ignore[arg-type]
    sent = [packet for _, packet in wire.sent if not isinstance(packet, Proposal)]
    commits = [Commit(Zxid(0, counter)) for counter in (1, 2, 3)]
    assert sent == [SyncResponse(), commits[0], SyncResponse(), commits[1], SyncResponse(), commits[2]]


def test_a_learner_that_comes_anew_is_not_told_of_what_it_asked_before() -> None:
    me, wire = server(Role.LEADING), Wire({2: object()})
    role = leading(me, wire, Tiny())
    role.handle_auxiliary(2, write(1))
    role.handle_auxiliary(2, SYNC)
    wire.links[2] = object()
    for sid in (1, 2):
        process_ack(me, sid, Zxid(0, 1), wire)  # type: ignore[arg-type]
    assert wire.sent == []


@dataclass
class Thread:
    """A thread that writes when the test says so."""

    unsaved: int = 0
    batches: list[tuple[Txn, ...]] = field(default_factory=list)
    futures: list[Future[None]] = field(default_factory=list)
    failure: Exception | None = None
    snapshots: list[Zxid] = field(default_factory=list)

    def append(self, txns: tuple[Txn, ...]) -> Future[None]:
        self.batches.append(txns)
        self.futures.append(Future())
        return self.futures[-1]

    def raise_failure(self) -> None:
        if self.failure is not None:
            raise self.failure

    def begin_snapshot(self, at: Zxid) -> bool:
        self.snapshots.append(at)
        self.unsaved = 0
        return True


def test_one_write_is_under_way_and_takes_all_that_waits() -> None:
    async def run() -> None:
        thread, waiting = Thread(), [txn(1)]
        told: list[tuple[Txn, ...]] = []
        handed: list[Txn] = []

        def following(each: Txn) -> None:
            handed.append(each)
            assert waiting.pop(0) is each

        sync = SyncRequestProcessor(lambda: waiting, thread.append, thread, 10, told.append)  # type: ignore[arg-type]
        sync.start_flush()
        waiting += [txn(2), txn(3)]
        sync.start_flush()
        assert thread.batches == [(waiting[0],)]
        thread.futures[0].set_result(None)
        await asyncio.sleep(0)
        assert told == thread.batches
        sync.finish_flush(told[0], following)
        assert tuple(handed) == told[0]
        sync.start_flush()
        assert thread.batches[1:] == [tuple(waiting)]

    asyncio.run(run())


def test_what_does_not_wait_any_more_is_not_handed_on() -> None:
    async def run() -> None:
        thread, waiting = Thread(), [txn(1), txn(2)]
        handed: list[Txn] = []
        sync = SyncRequestProcessor(lambda: waiting, thread.append, thread, 10, lambda _: None)  # type: ignore[arg-type]
        sync.start_flush()
        waiting = [txn(1)]  # another server of the same name, after another election
        sync.finish_flush(thread.batches[0], handed.append)
        assert handed == []
        thread.failure = OSError(28, "No space left on device")
        with pytest.raises(OSError, match="No space left"):
            sync.finish_flush((waiting[0],), handed.append)
        assert handed == []

    asyncio.run(run())


def test_a_snapshot_is_due_between_half_and_all_of_what_is_configured() -> None:
    thread = Thread()
    sync = SyncRequestProcessor(list, thread.append, thread, 10, lambda _: None)  # type: ignore[arg-type]
    thread.unsaved = 5
    assert not sync.maybe_start_snapshot(Zxid(1, 5))
    thread.unsaved = 10
    assert sync.maybe_start_snapshot(Zxid(1, 10))
    assert thread.snapshots == [Zxid(1, 10)]


def test_a_leader_shows_its_clients_that_the_epoch_has_begun() -> None:
    """As there, a follower has seen less until something is written, and refuses who comes from the leader."""
    me, database = server(Role.LEADING), Database()
    me.last_proposed = Zxid(3, 0)
    unused: Any = None
    RoleManager(me, database, leading(me, Wire(), Tiny()), unused, lambda _: None).update_serving()
    assert database.last_zxid == 3 * 2**32
