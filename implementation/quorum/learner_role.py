"""The role of a follower or observer in a running server: the way to its leader, its clients' requests and sessions.

`model.zookeeper.protocol.learner` decides on agreement; this is the rest of ``Learner``, ``Follower``, ``Observer``
and ``LearnerZooKeeperServer``.
"""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict, deque
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.implementation.clients.opcodes import Op
from zabcheck.implementation.wire.quorum_connection import QuorumConnection
from zabcheck.implementation.wire.quorum_messages import Ping, Revalidate, Revalidated, Synced, from_leader
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.formats.config.ensemble import Address
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.replication import Request, StateMachine
    from zabcheck.implementation.tracing.tracer import Diary
    from zabcheck.implementation.wire.quorum_messages import Wire
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.server import Server

TRIES = 5
PAUSE = 0.2
"""Seconds between two tries to reach a leader, which may be late."""


class LearnerRole:
    """The learner's side of a server.

    It owns the search for the leader, requests for a ``sync`` that the leader has not answered (``pendingSyncs``), and
    sessions: those that were heard of since the last heartbeat, and those that the leader is asked about.
    """

    def __init__(
        self,
        me: Server,
        out: PeerOutbox,
        machine: StateMachine,
        diary: Diary,
        endpoints: Mapping[int, Address],
    ) -> None:
        self._me = me
        self._out = out
        self._machine = machine
        self._diary = diary
        self._endpoints = endpoints
        self._search: asyncio.Task[None] | None = None
        self._syncs: deque[Request] = deque()
        self._touched: dict[int, int] = {}
        self.latest = 0
        """the zxid that the leader had proposed last when it was asked about a session"""
        self._asking: defaultdict[int, list[Callable[[bool], None]]] = defaultdict(list)

    # Clients of this server

    def request(self, request: Request) -> None:
        """Hand on what a client of this server asks for (``FollowerRequestProcessor``)."""
        if request.type == Op.SYNC:
            self._syncs.append(request)
        self._out.send_wire(threads.learned_from(self._me), request)

    def touch(self, session: int, timeout: int) -> None:
        """Note that a client was heard of; the leader is told with the next heartbeat."""
        self._touched[session] = timeout

    def revalidate(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Ask the leader whether a session is alive that a client had elsewhere."""
        if self._me.is_learning:
            self._asking[session].append(answer)
            self._out.send_wire(threads.learned_from(self._me), Revalidate(session, timeout))

    def forget(self) -> None:
        """Answer nobody any more: without a leader, an answer would end the sessions."""
        self._syncs.clear()
        self._touched.clear()
        self._asking.clear()

    # The leader

    def look(
        self,
        patience: float,
        put: Callable[[Callable[[], None]], None],
        arrived: Callable[[QuorumConnection], None],
    ) -> None:
        """Search for the leader that an election named (``Learner.connectToLeader``), and join it through ``put``."""
        if not self._me.is_learning or self._me.connected:
            self.cancel()
        elif self._search is None:
            sid = threads.learned_from(self._me)

            async def search() -> None:
                at = self._endpoints.get(sid)
                put(partial(self._join, sid, await connect(at, patience) if at else None, arrived))

            self._search = asyncio.create_task(search())

    def cancel(self) -> None:
        """Search no more."""
        if self._search is not None:
            self._search.cancel()
            self._search = None

    def _join(
        self, sid: int, connection: QuorumConnection | None, arrived: Callable[[QuorumConnection], None]
    ) -> None:
        """Take the connection that a search found, or leave a leader that cannot be reached."""
        me = self._me
        self._search = None
        if not me.is_learning or me.connected or me.leader != sid:
            if connection is not None:
                connection.close()
        elif connection is None:
            learner.leave(me, self._out)
        else:
            self._diary.event(kinds.Connected, leader=sid)
            self._out.reached = connection
            learner.connect(me, self._out)
            connection.start(arrived)

    read = staticmethod(from_leader)
    """The reader of packets from the other end of a connection."""

    def handle(self, sender: int, packet: Wire) -> None:
        """Handle a packet of the leader that is not about agreement."""
        match packet:
            case Ping(zxid):
                if self._me.is_learning:
                    touched, self._touched = self._touched, {}
                    self._out.send_wire(sender, Ping(zxid, tuple(touched.items())))
            case Revalidated(session, valid, latest):
                self.latest = latest
                for answer in self._asking.pop(session, ()):
                    answer(valid)
            case Synced():
                if not self._syncs:
                    raise DecodeError("no client waits for a sync")
                request = self._syncs.popleft()
                self._machine.synced(request.session, request.cxid)
            case _:
                raise DecodeError(f"{type(packet).__name__} comes a second time")

    def lose(self, sid: int, reason: str) -> None:
        """End the connection with the leader, or one that was left behind."""
        if self._me.is_learning and self._me.leader == sid:
            self.give_up()
            self._diary.compare(self._me, reason)
        else:
            self._out.close(sid)

    # Disk and time

    def logged(self, _: Txn) -> None:
        """Acknowledge the next transaction, which is on disk (``SendAckRequestProcessor``); an observer does not."""
        threads.write_next(self._me, self._out)

    def is_served(self, _: int) -> bool:
        """True if the leader has told this server that it may serve."""
        return self._me.phase is Phase.BROADCAST

    def tick(self, _: float) -> None:
        """Do nothing: a learner waits to be asked by its leader."""

    def has_lost_quorum(self) -> bool:
        """False: a leader alone needs a quorum."""
        return False

    def give_up(self) -> None:
        """Follow this leader no more."""
        learner.leave(self._me, self._out)


async def connect(at: Address, patience: float) -> QuorumConnection | None:
    """A connection with a leader, or ``None`` if it cannot be reached within ``patience`` seconds."""
    end = time.monotonic() + patience
    for attempt in range(TRIES):
        left = end - time.monotonic()
        if left <= 0:
            break
        with suppress(OSError, TimeoutError):
            return QuorumConnection(
                *await asyncio.wait_for(asyncio.open_connection(at.host, at.quorum_port), timeout=left)
            )
        if attempt < TRIES - 1:
            await asyncio.sleep(PAUSE)
    return None
