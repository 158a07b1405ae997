"""Request handling in the leader and learner roles, and batching in `SyncRequestProcessor`."""

from __future__ import annotations

import asyncio
import re
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest

from tests.implementation.group import ensemble
from tests.implementation.tiny import TinyStateMachine, write
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.implementation import quorum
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

SYNC = Request(7, 1, OpCode.SYNC, b"\0\0\0\0")


@dataclass
class FakeOutbox:
    """An outbox that records the packets sent."""

    links: dict[int, object] = field(default_factory=dict)
    sent: list[tuple[int, object]] = field(default_factory=list)
    on_commit: Callable[[], None] = lambda: None

    def send_wire(self, to: int, packet: object) -> None:
        self.sent.append((to, packet))

    send = send_wire

    def observe(self, event: object) -> None:
        if isinstance(event, TxnCommitted):
            self.on_commit()


def make_server(role: Role, leader: int | None = None) -> Server:
    me = new_server(ensemble(3), 1)
    me.role, me.phase, me.leader = role, Phase.BROADCAST, leader
    return me


def txn(counter: int) -> Txn:
    return Txn(Zxid(1, counter), TxnEntry(1, counter, 0, OpCode.SET_DATA, b""))


def make_learner(outbox: FakeOutbox, machine: TinyStateMachine) -> LearnerRole:
    unused: Any = None
    return LearnerRole(make_server(Role.FOLLOWING, 3), outbox, machine, unused, {})  # type: ignore[arg-type]


def make_leader(me: Server, outbox: FakeOutbox, machine: TinyStateMachine) -> LeaderRole:
    unused: Any = None
    return LeaderRole(me, outbox, machine, unused, unused)  # type: ignore[arg-type]


def test_processor_map_in_the_package_docstring_names_existing_code() -> None:
    text = quorum.__doc__
    assert set(re.findall(r"`(\w+Processor)\b", text)) == {
        name for name in vars(disk_thread) if name.endswith("Processor")
    }
    methods = re.findall(r"`(LeaderRole|LearnerRole)\.(\w+)`", text)
    assert methods
    assert [name for role, name in methods if not hasattr(globals()[role], name)] == []


def test_learner_forwards_requests_and_completes_syncs_in_order(golden) -> None:
    outbox, machine = FakeOutbox(), TinyStateMachine()
    role = make_learner(outbox, machine)
    requests = [SYNC, write(2), Request(8, 3, OpCode.SYNC, b"")]
    for request in requests:
        role.submit(request)
    assert outbox.sent == [(3, request) for request in requests]
    role.handle_auxiliary(3, SyncResponse())
    assert machine.syncs == [(7, 1)]
    role.discard_pending()
    with pytest.raises(DecodeError) as error:
        role.handle_auxiliary(3, SyncResponse())
    golden(error.value)


def test_losing_leader_drops_revalidations_without_expiring_sessions() -> None:
    outbox = FakeOutbox()
    role = make_learner(outbox, TinyStateMachine())
    results: list[bool] = []
    role.touch_session(7, 1000)
    role.revalidate_session(7, 1000, results.append)
    role.discard_pending()
    role.handle_auxiliary(3, RevalidateResponse(7, valid=True))
    assert results == []
    role.handle_auxiliary(3, Ping())
    assert outbox.sent[-1] == (3, Ping(sessions=()))


def test_sync_response_is_sent_between_surrounding_commits() -> None:
    me, outbox = make_server(Role.LEADING), FakeOutbox({2: object()})
    me.handlers[2].stage = Stage.ACTIVE
    role = make_leader(me, outbox, TinyStateMachine())
    role.handle_auxiliary(2, SYNC)
    for cxid in (2, 3):
        role.handle_auxiliary(2, write(cxid))
        role.handle_auxiliary(2, SYNC)
    role.handle_auxiliary(2, write(4))
    for counter in (1, 2, 3):
        for sid in (1, 2):
            process_ack(me, sid, Zxid(0, counter), outbox)  # type: ignore[arg-type]
    sent = [packet for _, packet in outbox.sent if not isinstance(packet, Proposal)]
    commits = [Commit(Zxid(0, counter)) for counter in (1, 2, 3)]
    assert sent == [SyncResponse(), commits[0], SyncResponse(), commits[1], SyncResponse(), commits[2]]


def test_sync_response_is_dropped_if_learner_reconnected() -> None:
    me, outbox = make_server(Role.LEADING), FakeOutbox({2: object()})
    role = make_leader(me, outbox, TinyStateMachine())
    role.handle_auxiliary(2, write(1))
    role.handle_auxiliary(2, SYNC)
    outbox.links[2] = object()
    for sid in (1, 2):
        process_ack(me, sid, Zxid(0, 1), outbox)  # type: ignore[arg-type]
    assert outbox.sent == []


@dataclass
class FakeDiskThread:
    """A disk thread whose writes complete when the test resolves their futures."""

    txns_since_snapshot: int = 0
    batches: list[tuple[Txn, ...]] = field(default_factory=list)
    futures: list[Future[None]] = field(default_factory=list)
    failure: Exception | None = None
    snapshots: list[Zxid] = field(default_factory=list)

    def append(self, txns: tuple[Txn, ...]) -> Future[None]:
        self.batches.append(txns)
        self.futures.append(Future())
        return self.futures[-1]

    def raise_if_failed(self) -> None:
        if self.failure is not None:
            raise self.failure

    def start_background_snapshot(self, zxid: Zxid) -> bool:
        self.snapshots.append(zxid)
        self.txns_since_snapshot = 0
        return True


def test_one_batch_is_in_flight_and_next_takes_all_queued() -> None:
    async def run() -> None:
        thread, queued = FakeDiskThread(), [txn(1)]
        flushed: list[tuple[Txn, ...]] = []
        durable: list[Txn] = []

        def on_durable(logged: Txn) -> None:
            durable.append(logged)
            assert queued.pop(0) is logged

        sync = SyncRequestProcessor(lambda: queued, thread.append, thread, 10, flushed.append)  # type: ignore[arg-type]
        sync.start_flush()
        queued += [txn(2), txn(3)]
        sync.start_flush()
        assert thread.batches == [(queued[0],)]
        thread.futures[0].set_result(None)
        await asyncio.sleep(0)
        assert flushed == thread.batches
        sync.finish_flush(flushed[0], on_durable)
        assert tuple(durable) == flushed[0]
        sync.start_flush()
        assert thread.batches[1:] == [tuple(queued)]

    asyncio.run(run())


def test_dequeued_or_failed_batch_is_not_reported_durable() -> None:
    async def run() -> None:
        thread, queued = FakeDiskThread(), [txn(1), txn(2)]
        durable: list[Txn] = []
        sync = SyncRequestProcessor(lambda: queued, thread.append, thread, 10, lambda _: None)  # type: ignore[arg-type]
        sync.start_flush()
        queued = [txn(1)]  # an equal but distinct transaction, as after a new election
        sync.finish_flush(thread.batches[0], durable.append)
        assert durable == []
        thread.failure = OSError(28, "No space left on device")
        with pytest.raises(OSError, match="No space left"):
            sync.finish_flush((queued[0],), durable.append)
        assert durable == []

    asyncio.run(run())


def test_snapshot_is_due_between_half_and_all_of_snap_count() -> None:
    thread = FakeDiskThread()
    sync = SyncRequestProcessor(list, thread.append, thread, 10, lambda _: None)  # type: ignore[arg-type]
    thread.txns_since_snapshot = 5
    assert not sync.maybe_start_snapshot(Zxid(1, 5))
    thread.txns_since_snapshot = 10
    assert sync.maybe_start_snapshot(Zxid(1, 10))
    assert thread.snapshots == [Zxid(1, 10)]


def test_leader_advances_last_zxid_to_new_epoch() -> None:
    """As in ZooKeeper, followers lag until the first write, and refuse clients that come from the leader."""
    me, database = make_server(Role.LEADING), Database()
    me.last_proposed = Zxid(3, 0)
    unused: Any = None
    RoleManager(
        me, database, make_leader(me, FakeOutbox(), TinyStateMachine()), unused, lambda _: None
    ).update_serving()
    assert database.last_zxid == 3 * 2**32
