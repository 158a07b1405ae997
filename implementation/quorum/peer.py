"""The event loop of one member of an ensemble (``QuorumPeer``).

A single task owns the server state. Every input (a vote, a packet, a closed connection, a tick, a client request or
a completed log write) is a callback in that task's queue. The task runs a batch of callbacks, which call the
model's handlers, then makes the resulting state durable, and only then flushes the outbox.

All protocol decisions are the model's. This module decides only when a timeout has expired.
"""

import asyncio
import time
from collections.abc import Callable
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
from zabcheck.traces import event as trace_events

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import Request, StateMachine
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection
    from zabcheck.model.transaction import Txn

# With a higher epoch, zxids would be negative as Java longs.
MAX_EPOCH = 2**31 - 1
MODES = {Role.LEADING: "leader", Role.FOLLOWING: "follower", Role.OBSERVING: "observer"}


class QuorumPeer:
    """A member of an ensemble, which implements `Replication` for the client port.

    ``on_serving_changed`` is called when the peer starts or stops serving clients. ``on_reconfigured`` is called
    with each newly committed configuration, after it has been written to disk.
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
        self._persistent = persistent = PersistentServer(configuration, machine, scope, scope.window)
        self.me, self._tracer = me, tracer = persistent.me, persistent.tracer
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
        self._assertions = RuntimeAssertions(scope.switches, tracer.on_assertion_failed)
        self._out = out = PeerOutbox(configuration, me, machine, tracer)
        self.drops = out.drops
        self._leader = LeaderRole(me, out, machine, tracer, endpoints)
        self._learner = LearnerRole(me, out, machine, tracer, endpoints)
        self._roles = RoleManager(me, machine, self._leader, self._learner, on_serving_changed)
        persistent.tree.on_uncommitted_change = self._roles.stop_serving
        self._sync_processor = SyncRequestProcessor(
            lambda: persistent.to_log.items,
            persistent.disk.write_ahead,
            persistent.disk.thread,
            configuration.snap_count,
            lambda txns: self._enqueue(partial(self._on_batch_logged, txns)),
        )
        self._threads = ServerThreads(persistent, out, self._roles)
        self._timeouts = Timeouts(
            configuration.tick_seconds, configuration.init_limit, configuration.sync_limit
        )
        self._channel = ElectionChannel(
            sid,
            endpoints,
            lambda *vote: self._enqueue(partial(self._election.on_vote, *vote)),
            accepts_non_members=bool(me.membership),
            drops=out.drops,
        )
        self._election = ElectionDriver(me, out, tracer, self._channel, self._timeouts)

    # The Replication interface

    @property
    def role(self) -> str:
        """The mode reported to clients."""
        return MODES.get(self.me.role, self.me.role.value)

    @property
    def server_id(self) -> int:
        return self.me.sid

    @property
    def epoch(self) -> int:
        """The server's ``currentEpoch``."""
        return self.me.current_epoch

    @property
    def zxid(self) -> int:
        """The zxid of the last applied transaction."""
        return pack_zxid(self.me.tree.zxid)

    @property
    def last_seen_zxid(self) -> int:
        """The highest zxid that this server has seen, whether applied or not."""
        me = self.me
        queued = (txn.zxid for txn in (me.pending.last, me.to_apply.last) if txn)
        return max(
            pack_zxid(max(me.tree.zxid, me.last_proposed, *queued)), self._learner.leader_last_proposed
        )

    def is_serving(self) -> bool:
        return self._roles.is_serving()

    def submit(self, request: Request) -> None:
        """Queue a client request. It is dropped if the peer is not serving when its turn comes."""
        self._enqueue(partial(self._submit_if_serving, request))

    def touch_session(self, session: int, timeout: int) -> None:
        """Report activity of a local client's session."""
        self._roles.current.touch_session(session, timeout)

    def revalidate_session(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        """Queue the validation of a session that is moving to this server; pass the verdict to ``on_result``."""
        self._enqueue(partial(self._revalidate_if_serving, session, timeout, on_result))

    # Startup and main loop

    def load(self) -> None:
        """Load the database and epochs; raise `ServerError` if they are inconsistent (``QuorumPeer.loadDataBase``)."""
        me = self.me
        self._persistent.tree.restore()
        self._persistent.read_epochs()
        me.role = Role.DOWN
        if not threads.can_start(me) or me.accepted_epoch >= MAX_EPOCH:
            reason = (
                f"currentEpoch is {me.current_epoch}, acceptedEpoch is {me.accepted_epoch}, "
                f"and the last transaction is {me.disk.zxid}"
            )
            self._tracer.emit(trace_events.Refused, reason=reason)
            self._tracer.flush()
            raise ServerError(f"{self.configuration.snap_dir} is inconsistent: {reason}")
        threads.start(me)
        self._persistent.start_tracing()

    async def wait_until_loaded(self, task: asyncio.Task[None]) -> None:
        """Wait until the database is loaded; re-raise the error if ``task``, which executes `run`, fails first."""
        load_waiter = asyncio.create_task(self._is_loaded.wait())
        await asyncio.wait([load_waiter, task], return_when=asyncio.FIRST_COMPLETED)
        load_waiter.cancel()
        if task.done():
            task.result()

    async def run(self) -> None:
        """Load the database and process events until cancelled or until a fatal error such as a failed write."""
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
            self._tracer.flush()
            raise ServerError(f"the server stopped because one of its own steps violated {error}") from error
        finally:
            # As after a kill, the trace must not report state whose write has failed or was cancelled.
            self._tracer.discard()
            ticker.cancel()
            self._election.cancel_timer()
            self._learner.cancel_connect()
            self._channel.close()
            self._leader.stop_listening()
            for connection in self._out.links.values():
                connection.close()
            self._persistent.close()

    # Event handlers

    def _handle_event(self, event: Callable[[], None]) -> None:
        """Run one queued callback, then update the serving status and the trace. The caller persists the batch."""
        if self.me.role is not Role.DOWN:
            event()
            self._roles.update_serving()
            self._tracer.trace_state_changes(self.me)

    def _on_election_timer(self) -> None:
        self._enqueue(self._election.on_timeout)

    def _on_connection_readable(self, connection: QuorumConnection) -> None:
        """Wake the main loop and identify a new learner. `ServerThreads` reads the packets of known connections."""
        self._enqueue(partial(self._leader.identify_learner, connection))

    def _submit_if_serving(self, request: Request) -> None:
        if self.is_serving():
            self._roles.current.submit(request)

    def _revalidate_if_serving(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        if self.is_serving():
            self._roles.current.revalidate_session(session, timeout, on_result)

    def _on_batch_logged(self, txns: tuple[Txn, ...]) -> None:
        """Run the model's log step, which acknowledges, for each transaction of a batch that is now durable."""
        self._sync_processor.finish_flush(txns, self._roles.current.on_txn_logged)

    async def _run_ticker(self) -> None:
        """Queue `_on_half_tick` twice per tick."""
        for is_full_tick in cycle((False, True)):
            await asyncio.sleep(self.configuration.tick_seconds / 2)
            self._enqueue(partial(self._on_half_tick, is_full_tick=is_full_tick))

    def _on_half_tick(self, *, is_full_tick: bool) -> None:
        """Time out idle connections and stalled phases, and send pings.

        On every second call, marked by ``is_full_tick``, a leader also checks that it still has a quorum
        (``Leader.lead``).
        """
        me, now, role = self.me, time.monotonic(), self._roles.current
        if me.role in (Role.LOOKING, Role.DOWN):
            return
        for sid, link in tuple(self._out.links.items()):
            if now - link.last_activity > self._timeouts.get_read_timeout(serving=role.is_link_synced(sid)):
                reason = "no packet received within the read timeout"
                self.drops.record(f"the quorum connection with server {sid}", reason)
                role.disconnect(sid, reason)
        if me.role in (Role.LOOKING, Role.DOWN):
            return
        role.tick(self._timeouts.init_timeout)
        if self._timeouts.has_exceeded_init_limit(me, now) or (is_full_tick and role.has_lost_quorum()):
            role.shut_down()
            self._tracer.trace_state_changes(me, "initLimit exceeded or quorum lost")

    # After each batch: internal steps, then the disk, then the outbox

    async def _run_until_idle(self) -> None:
        """Run internal steps until none is enabled, then start any log write, connection or snapshot that is due."""
        # Persist after every step, so that the steps of a synchronization reach the disk in the model's order.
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
            self._tracer.emit(trace_events.SnapshotTaken, zxid=trace_events.Hex(self.zxid))
        await self._persist_then_send()

    def _step(self) -> bool:
        """Run one internal step with assertions active; return ``False`` if none is enabled."""
        with self._assertions.activate():
            return self._threads.step()

    async def _persist_then_send(self) -> None:
        """Wait for pending configuration, log and epoch writes, flush the trace, then send queued messages.

        The order is a safety requirement: an acknowledgement must not leave before the state that it reports is
        durable. Raises `ServerError` if the model has shut the server down.
        """
        if self.me.role is Role.DOWN:
            self._tracer.flush()
            raise ServerError(
                "the server stopped because a COMMIT did not match the next pending transaction"
            )
        self._roles.update_serving()
        self._tracer.trace_state_changes(self.me)
        if self._membership and (ensemble := self._membership.persist()):
            self._on_reconfigured(ensemble)
            await self._channel.start()
        # The disk thread runs writes in submission order, so the log is synced before the epoch files change.
        for future in (self._persistent.disk.flush_pending(), self._persistent.write_epochs()):
            if future is not None:
                await asyncio.wrap_future(future)
        self._tracer.flush()
        self._out.flush(self._channel)
