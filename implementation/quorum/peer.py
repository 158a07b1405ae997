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

from zabcheck.formats.zxids import number
from zabcheck.implementation.disk.disk_thread import SyncRequestProcessor
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.quorum.assertions import Checks, ViolationError
from zabcheck.implementation.quorum.candidate import ElectionCandidate
from zabcheck.implementation.quorum.dynamic_config import StoredMembership
from zabcheck.implementation.quorum.leader_role import LeaderRole
from zabcheck.implementation.quorum.learner_role import LearnerRole
from zabcheck.implementation.quorum.outbox import PeerOutbox
from zabcheck.implementation.quorum.persistent_state import StoredServer
from zabcheck.implementation.quorum.roles import Roles
from zabcheck.implementation.quorum.server_threads import AT_ONCE, ServerThreads
from zabcheck.implementation.quorum.timeouts import Patience
from zabcheck.implementation.wire.election_channel import ElectionChannel
from zabcheck.model.zookeeper.protocol import threads
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.formats.config.ensemble import Ensemble
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import Request, StateMachine
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection
    from zabcheck.model.transaction import Txn

LAST_EPOCH = 2**31 - 1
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
        told: Callable[[bool], None] = lambda _: None,
        changed: Callable[[Ensemble], None] = lambda _: None,
    ) -> None:
        self.configuration = configuration
        self.machine = machine
        scope = configuration.members
        self._stored = stored = StoredServer(configuration, machine, scope, scope.window)
        self.me, self._diary = me, diary = stored.me, stored.diary
        self._inbox: asyncio.Queue[Callable[[], None]] = asyncio.Queue()
        self._put = self._inbox.put_nowait
        self._is_loaded = asyncio.Event()
        sid, endpoints = configuration.sid, dict(configuration.endpoints)
        self._changed = changed
        self._membership = (
            StoredMembership(configuration.static, sid, endpoints) if configuration.static else None
        )
        me.membership = self._membership.record if self._membership else None
        self._checks = Checks(scope.switches, diary.failed)
        self._out = out = PeerOutbox(configuration, me, machine, diary)
        self._leader = LeaderRole(me, out, machine, diary, endpoints)
        self._learner = LearnerRole(me, out, machine, diary, endpoints)
        self._roles = Roles(me, machine, self._leader, self._learner, told)
        stored.tree.leaves = self._roles.end
        self._sync = SyncRequestProcessor(
            lambda: stored.to_log.items,
            stored.disk.write_ahead,
            stored.disk.thread,
            configuration.snapshot_after,
            lambda txns: self._put(partial(self._logged, txns)),
        )
        self._threads = ServerThreads(stored, out, self._roles)
        self._patience = Patience(configuration.tick, configuration.init_limit, configuration.sync_limit)
        self._channel = ElectionChannel(
            sid,
            endpoints,
            lambda *vote: self._put(partial(self._candidate.hear, *vote)),
            is_open=bool(me.membership),
        )
        self._candidate = ElectionCandidate(me, out, diary, self._channel, self._patience)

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
        return number(self.me.tree.zxid)

    @property
    def latest(self) -> int:
        """The zxid of the last transaction that the server knows of, applied or not."""
        me = self.me
        waiting = (txn.zxid for txn in (me.pending.last, me.to_apply.last) if txn)
        return max(number(max(me.tree.zxid, me.last_proposed, *waiting)), self._learner.latest)

    def is_serving(self) -> bool:
        """True if clients may be served."""
        return self._roles.is_serving()

    def submit(self, request: Request) -> None:
        """Ask for a write; it comes back as a transaction to apply, or never."""
        self._put(partial(self._request, request))

    def touch(self, session: int, timeout: int) -> None:
        """Note that a client of this server was heard of."""
        self._roles.current.touch(session, timeout)

    def revalidate(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Ask the leader whether a session is alive that a client brings from another server."""
        self._put(partial(self._revalidate, session, timeout, answer))

    # Life

    def load(self) -> None:
        """Read the disk, and refuse to start from one that is inconsistent (``QuorumPeer.loadDataBase``)."""
        me = self.me
        self._stored.tree.restore()
        self._stored.read_epochs()
        me.role = Role.DOWN
        if not threads.can_start(me) or me.accepted_epoch >= LAST_EPOCH:
            why = (
                f"the current epoch is {me.current_epoch}, the accepted one {me.accepted_epoch}, "
                f"and the last transaction is {me.disk.zxid}"
            )
            self._diary.event(kinds.Refused, reason=why)
            self._diary.flush()
            raise ServerError(f"{self.configuration.snapshots}: not consistent, {why}")
        threads.start(me)
        self._stored.begin()

    async def loaded(self, task: asyncio.Task[None]) -> None:
        """Wait until the database is there, or ``task``, which runs the server, has failed."""
        waiting = asyncio.create_task(self._is_loaded.wait())
        await asyncio.wait([waiting, task], return_when=asyncio.FIRST_COMPLETED)
        waiting.cancel()
        if task.done():
            task.result()

    async def run(self) -> None:
        """Be a server, until cancelled or until the disk fails."""
        ticker = asyncio.create_task(self._tick())
        try:
            self.load()
            self._is_loaded.set()
            await self._channel.start()
            await self._release()
            while True:
                await self._settle()
                self._candidate.arm(self._wake)
                first = await self._inbox.get()
                more = [self._inbox.get_nowait() for _ in range(min(self._inbox.qsize(), AT_ONCE))]
                with self._checks.watching():
                    for event in (first, *more):
                        self._handle(event)
                await self._release()
        except ViolationError as error:
            raise ServerError(f"a step of this server itself broke {error}: it cannot go on") from error
        finally:
            ticker.cancel()
            self._candidate.cancel()
            self._learner.cancel()
            self._channel.close()
            self._leader.close()
            for connection in self._out.links.values():
                connection.close()
            self._stored.close()

    # Inputs

    def _handle(self, event: Callable[[], None]) -> None:
        """Let the server take an event; its effects are put on disk and sent with those of others."""
        if self.me.role is not Role.DOWN:
            event()
            self._roles.look()
            self._diary.compare(self.me)

    def _wake(self) -> None:
        self._put(self._candidate.waited)

    def _arrived(self, connection: QuorumConnection) -> None:
        """Wake up for a packet, or the end of a connection; learners that are known are read when the server can."""
        self._put(partial(self._leader.introduce, connection))

    def _request(self, request: Request) -> None:
        if self.is_serving():
            self._roles.current.request(request)

    def _revalidate(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        if self.is_serving():
            self._roles.current.revalidate(session, timeout, answer)

    def _logged(self, txns: tuple[Txn, ...]) -> None:
        self._sync.flushed(txns, self._roles.current.logged)

    async def _tick(self) -> None:
        for whole in cycle((False, True)):
            await asyncio.sleep(self.configuration.tick / 2)
            self._put(partial(self._beat, whole=whole))

    def _beat(self, *, whole: bool) -> None:
        """End silent connections, send heartbeats, and at every ``whole`` tick look for a quorum (``Leader.lead``)."""
        me, now, role = self.me, time.monotonic(), self._roles.current
        if me.role in (Role.LOOKING, Role.DOWN):
            return
        for sid, link in tuple(self._out.links.items()):
            if now - link.heard > self._patience.allowed_silence(serving=role.is_served(sid)):
                role.lose(sid, "nothing was heard of it for too long")
        if me.role in (Role.LOOKING, Role.DOWN):
            return
        role.tick(self._patience.initial)
        if self._patience.is_stuck(me, now) or (whole and role.has_lost_quorum()):
            role.give_up()
            self._diary.compare(me, "it took too long")

    # After an input: steps of the server's threads, then the disk, then the outbox

    async def _settle(self) -> None:
        """Let the threads of the server do what they can, one step at a time."""
        while self._step():
            await self._release()
        self._patience.looked_at(self.me, time.monotonic())
        self._sync.flush()
        if self.me.is_leading:
            await self._leader.open(self._arrived)
        else:
            self._leader.close()
        self._learner.look(self._patience.initial, self._put, self._arrived)
        if self._sync.save_if_due(self.me.tree.zxid):
            self._diary.event(kinds.SnapshotTaken, zxid=kinds.Hex(self.zxid))
        await self._release()

    def _step(self) -> bool:
        with self._checks.watching():
            return self._threads.step()

    async def _release(self) -> None:
        """Put on disk what the record says is there, then let the outbox go."""
        if self.me.role is Role.DOWN:
            self._diary.flush()
            raise ServerError("told to commit another transaction than the next, the server has ended itself")
        self._roles.look()
        self._diary.compare(self.me)
        if self._membership and (ensemble := self._membership.settle()):
            self._changed(ensemble)
            await self._channel.start()
        for future in (self._stored.disk.unsettled(), self._stored.write_epochs()):
            if future is not None:
                await asyncio.wrap_future(future)
        self._diary.flush()
        if not self._out.is_empty:
            self._out.release(self._channel)
