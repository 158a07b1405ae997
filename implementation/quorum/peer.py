"""One server of an ensemble: sockets, a disk and clocks around the functions of the model (``QuorumPeer``).

One task owns the server's record. Each event (a vote, a packet, the end of a connection, a tick, a client's request,
records that are on disk) is a call that it takes from a queue; the model's function for it is called, then what the
record promises is put on disk, and only then what is in the outbox leaves. No decision of the protocol is taken here.
Where something must be decided that the model does not know of, such as a time-out, the place says so.
"""

from __future__ import annotations

import asyncio
import time
from functools import partial
from itertools import cycle
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.disk_thread import SyncRequestProcessor
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.quorum.assertions import RuntimeAssertions, ViolationError
from zabcheck.implementation.quorum.candidate import ElectionDriver
from zabcheck.implementation.quorum.dynamic_config import PersistentMembership
from zabcheck.implementation.quorum.leader_role import LeaderRole
from zabcheck.implementation.quorum.learner_role import LearnerRole
from zabcheck.implementation.quorum.outbox import PeerOutbox
from zabcheck.implementation.quorum.persistent_state import PersistentServer
from zabcheck.implementation.quorum.roles import RoleManager
from zabcheck.implementation.quorum.server_threads import BATCH_SIZE, ServerThreads
from zabcheck.implementation.quorum.timeouts import Timeouts
from zabcheck.implementation.wire.election_channel import ElectionChannel
from zabcheck.model.zookeeper.protocol import threads
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import Request, StateMachine
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection
    from zabcheck.model.transaction import Txn

MAX_EPOCH = 2**31 - 1
"""There is no epoch behind it: zxids would be negative numbers in Java."""
MODES = {Role.LEADING: "leader", Role.FOLLOWING: "follower", Role.OBSERVING: "observer"}


class QuorumPeer:
    """A server of an ensemble, which a client port sees as a `Replication`; it owns the record and the queue.

    ``told`` hears when the server begins to serve clients, and when it ends; ``changed`` of each new configuration.
    """

    def __init__(
        self,
        configuration: PeerConfiguration,
        machine: StateMachine,
        on_serving_changed: Callable[[bool], None] = lambda _: None,
        on_reconfigured: Callable[[EnsembleConfig], None] = lambda _: None,
    ) -> None:
        self.configuration = configuration
        self.machine = machine
        scope = configuration.members
        self._persistent = stored = PersistentServer(configuration, machine, scope, scope.window)
        self.me, self._tracer = me, diary = stored.me, stored.tracer
        self._inbox: asyncio.Queue[Callable[[], None]] = asyncio.Queue()
        self._enqueue = self._inbox.put_nowait
        self._is_loaded = asyncio.Event()
        sid, endpoints = configuration.sid, dict(configuration.endpoints)
        self._on_reconfigured = on_reconfigured
        self._membership = (
            PersistentMembership(configuration.static_config_path, sid, endpoints)
            if configuration.static_config_path
            else None
        )
        me.membership = self._membership.state if self._membership else None
        self._assertions = RuntimeAssertions(scope.switches, diary.on_assertion_failed)
        self._out = out = PeerOutbox(configuration, me, machine, diary)
        self._leader = LeaderRole(me, out, machine, diary, endpoints)
        self._learner = LearnerRole(me, out, machine, diary, endpoints)
        self._roles = RoleManager(me, machine, self._leader, self._learner, on_serving_changed)
        stored.tree.on_uncommitted_change = self._roles.stop_serving
        self._sync_processor = SyncRequestProcessor(
            lambda: stored.to_log.items,
            stored.disk.write_ahead,
            stored.disk.thread,
            configuration.snap_count,
            lambda txns: self._enqueue(partial(self._on_batch_logged, txns)),
        )
        self._threads = ServerThreads(stored, out, self._roles)
        self._timeouts = Timeouts(
            configuration.tick_seconds, configuration.init_limit, configuration.sync_limit
        )
        self._channel = ElectionChannel(
            sid,
            endpoints,
            lambda *vote: self._enqueue(partial(self._election.on_vote, *vote)),
            accepts_non_members=bool(me.membership),
        )
        self._election = ElectionDriver(me, out, diary, self._channel, self._timeouts)

    # The side of the client port (`Replication`)

    @property
    def role(self) -> str:
        """The mode that clients are shown."""
        return MODES.get(self.me.role, self.me.role.value)

    @property
    def server_id(self) -> int:
        """The number of the server."""
        return self.me.sid

    @property
    def epoch(self) -> int:
        """The epoch that it is in."""
        return self.me.current_epoch

    @property
    def zxid(self) -> int:
        """The zxid of the last applied transaction."""
        return pack_zxid(self.me.tree.zxid)

    @property
    def last_seen_zxid(self) -> int:
        """The zxid of the last transaction that the server knows of, applied or not."""
        me = self.me
        waiting = (txn.zxid for txn in (me.pending.last, me.to_apply.last) if txn)
        return max(
            pack_zxid(max(me.tree.zxid, me.last_proposed, *waiting)), self._learner.leader_last_proposed
        )

    def is_serving(self) -> bool:
        """True if clients may be served."""
        return self._roles.is_serving()

    def submit(self, request: Request) -> None:
        """Ask for a write; it comes back as a transaction to apply, or never."""
        self._enqueue(partial(self._submit_if_serving, request))

    def touch_session(self, session: int, timeout: int) -> None:
        """Note that a client of this server was heard of."""
        self._roles.current.touch_session(session, timeout)

    def revalidate_session(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Ask the leader whether a session is alive that a client brings from another server."""
        self._enqueue(partial(self._revalidate_if_serving, session, timeout, answer))

    # Life

    def load(self) -> None:
        """Read the disk, and refuse to start from one that is inconsistent (``QuorumPeer.loadDataBase``)."""
        me = self.me
        self._persistent.tree.restore()
        self._persistent.read_epochs()
        me.role = Role.DOWN
        if not threads.can_start(me) or me.accepted_epoch >= MAX_EPOCH:
            why = (
                f"the current epoch is {me.current_epoch}, the accepted one {me.accepted_epoch}, "
                f"and the last transaction is {me.disk.zxid}"
            )
            self._tracer.emit(kinds.Refused, reason=why)
            self._tracer.flush()
            raise ServerError(f"{self.configuration.snap_dir}: not consistent, {why}")
        threads.start(me)
        self._persistent.start_tracing()

    async def wait_until_loaded(self, task: asyncio.Task[None]) -> None:
        """Wait until the database is there, or ``task``, which runs the server, has failed."""
        waiting = asyncio.create_task(self._is_loaded.wait())
        await asyncio.wait([waiting, task], return_when=asyncio.FIRST_COMPLETED)
        waiting.cancel()
        if task.done():
            task.result()

    async def run(self) -> None:
        """Be a server, until cancelled or until the disk fails."""
        ticker = asyncio.create_task(self._run_ticker())
        try:
            self.load()
            self._is_loaded.set()
            await self._channel.start()
            await self._persist_then_send()
            while True:
                await self._run_until_idle()
                self._election.arm_timer(self._on_election_timer)
                first = await self._inbox.get()
                more = [self._inbox.get_nowait() for _ in range(min(self._inbox.qsize(), BATCH_SIZE))]
                with self._assertions.activate():
                    for event in (first, *more):
                        self._handle_event(event)
                await self._persist_then_send()
        except ViolationError as error:
            raise ServerError(f"a step of this server itself broke {error}: it cannot go on") from error
        finally:
            ticker.cancel()
            self._election.cancel_timer()
            self._learner.cancel_connect()
            self._channel.close()
            self._leader.stop_listening()
            for connection in self._out.links.values():
                connection.close()
            self._persistent.close()

    # Inputs

    def _handle_event(self, event: Callable[[], None]) -> None:
        """Let the server take an event; its effects are put on disk and sent with those of others."""
        if self.me.role is not Role.DOWN:
            event()
            self._roles.update_serving()
            self._tracer.trace_state_changes(self.me)

    def _on_election_timer(self) -> None:
        self._enqueue(self._election.on_timeout)

    def _on_connection_readable(self, connection: QuorumConnection) -> None:
        """Wake up for a packet, or the end of a connection; learners that are known are read when the server can."""
        self._enqueue(partial(self._leader.identify_learner, connection))

    def _submit_if_serving(self, request: Request) -> None:
        if self.is_serving():
            self._roles.current.submit(request)

    def _revalidate_if_serving(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        if self.is_serving():
            self._roles.current.revalidate_session(session, timeout, answer)

    def _on_batch_logged(self, txns: tuple[Txn, ...]) -> None:
        self._sync_processor.finish_flush(txns, self._roles.current.on_txn_logged)

    async def _run_ticker(self) -> None:
        for whole in cycle((False, True)):
            await asyncio.sleep(self.configuration.tick_seconds / 2)
            self._enqueue(partial(self._on_half_tick, whole=whole))

    def _on_half_tick(self, *, whole: bool) -> None:
        """End silent connections, send heartbeats, and at every ``whole`` tick look for a quorum (``Leader.lead``)."""
        me, now, role = self.me, time.monotonic(), self._roles.current
        if me.role in (Role.LOOKING, Role.DOWN):
            return
        for sid, link in tuple(self._out.links.items()):
            if now - link.last_activity > self._timeouts.get_read_timeout(serving=role.is_link_synced(sid)):
                role.disconnect(sid, "nothing was heard of it for too long")
        if me.role in (Role.LOOKING, Role.DOWN):
            return
        role.tick(self._timeouts.init_timeout)
        if self._timeouts.has_exceeded_init_limit(me, now) or (whole and role.has_lost_quorum()):
            role.shut_down()
            self._tracer.trace_state_changes(me, "it took too long")

    # After an input: steps of the server's threads, then the disk, then the outbox

    async def _run_until_idle(self) -> None:
        """Let the threads of the server do what they can, one step at a time."""
        while self._step():
            await self._persist_then_send()
        self._timeouts.observe_state(self.me, time.monotonic())
        self._sync_processor.start_flush()
        if self.me.is_leading:
            await self._leader.start_listening(self._on_connection_readable)
        else:
            self._leader.stop_listening()
        self._learner.maybe_connect(self._timeouts.init_timeout, self._enqueue, self._on_connection_readable)
        if self._sync_processor.maybe_start_snapshot(self.me.tree.zxid):
            self._tracer.emit(kinds.SnapshotTaken, zxid=kinds.Hex(self.zxid))
        await self._persist_then_send()

    def _step(self) -> bool:
        with self._assertions.activate():
            return self._threads.step()

    async def _persist_then_send(self) -> None:
        """Put on disk what the record says is there, then let the outbox go."""
        if self.me.role is Role.DOWN:
            self._tracer.flush()
            raise ServerError("told to commit another transaction than the next, the server has ended itself")
        self._roles.update_serving()
        self._tracer.trace_state_changes(self.me)
        if self._membership and (ensemble := self._membership.persist()):
            self._on_reconfigured(ensemble)
            await self._channel.start()
        for future in (self._persistent.disk.flush_pending(), self._persistent.write_epochs()):
            if future is not None:
                await asyncio.wrap_future(future)
        self._tracer.flush()
        if not self._out.is_empty:
            self._out.flush(self._channel)
