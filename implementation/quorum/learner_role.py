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
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.wire.quorum_connection import QuorumConnection
from zabcheck.implementation.wire.quorum_messages import (
    Ping,
    RevalidateRequest,
    RevalidateResponse,
    SyncResponse,
    decode_from_leader,
)
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.replication import Request, StateMachine
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.implementation.wire.quorum_messages import QuorumMessage
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.server import Server

CONNECT_ATTEMPTS = 5
CONNECT_RETRY_DELAY = 0.2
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
        diary: Tracer,
        endpoints: Mapping[int, PeerAddress],
    ) -> None:
        self._me = me
        self._out = out
        self._machine = machine
        self._tracer = diary
        self._endpoints = endpoints
        self._connect_task: asyncio.Task[None] | None = None
        self._pending_syncs: deque[Request] = deque()
        self._touched_sessions: dict[int, int] = {}
        self.leader_last_proposed = 0
        """the zxid that the leader had proposed last when it was asked about a session"""
        self._pending_revalidations: defaultdict[int, list[Callable[[bool], None]]] = defaultdict(list)

    # Clients of this server

    def submit(self, request: Request) -> None:
        """Hand on what a client of this server asks for (``FollowerRequestProcessor``)."""
        if request.type == OpCode.SYNC:
            self._pending_syncs.append(request)
        self._out.send_wire(threads.get_leader(self._me), request)

    def touch_session(self, session: int, timeout: int) -> None:
        """Note that a client was heard of; the leader is told with the next heartbeat."""
        self._touched_sessions[session] = timeout

    def revalidate_session(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Ask the leader whether a session is alive that a client had elsewhere."""
        if self._me.is_learner:
            self._pending_revalidations[session].append(answer)
            self._out.send_wire(threads.get_leader(self._me), RevalidateRequest(session, timeout))

    def discard_pending(self) -> None:
        """Answer nobody any more: without a leader, an answer would end the sessions."""
        self._pending_syncs.clear()
        self._touched_sessions.clear()
        self._pending_revalidations.clear()

    # The leader

    def maybe_connect(
        self,
        patience: float,
        put: Callable[[Callable[[], None]], None],
        arrived: Callable[[QuorumConnection], None],
    ) -> None:
        """Search for the leader that an election named (``Learner.connectToLeader``), and join it through ``put``."""
        if not self._me.is_learner or self._me.connected:
            self.cancel_connect()
        elif self._connect_task is None:
            sid = threads.get_leader(self._me)

            async def search() -> None:
                at = self._endpoints.get(sid)
                put(
                    partial(
                        self._finish_connect,
                        sid,
                        await connect_to_leader(at, patience) if at else None,
                        arrived,
                    )
                )

            self._connect_task = asyncio.create_task(search())

    def cancel_connect(self) -> None:
        """Search no more."""
        if self._connect_task is not None:
            self._connect_task.cancel()
            self._connect_task = None

    def _finish_connect(
        self, sid: int, connection: QuorumConnection | None, arrived: Callable[[QuorumConnection], None]
    ) -> None:
        """Take the connection that a search found, or leave a leader that cannot be reached."""
        me = self._me
        self._connect_task = None
        if not me.is_learner or me.connected or me.leader != sid:
            if connection is not None:
                connection.close()
        elif connection is None:
            learner.leave_leader(me, self._out)
        else:
            self._tracer.emit(kinds.Connected, leader=sid)
            self._out.new_leader_connection = connection
            learner.connect(me, self._out)
            connection.start_reading(arrived)

    decode_packet = staticmethod(decode_from_leader)
    """The reader of packets from the other end of a connection."""

    def handle_auxiliary(self, sender: int, packet: QuorumMessage) -> None:
        """Handle a packet of the leader that is not about agreement."""
        match packet:
            case Ping(zxid):
                if self._me.is_learner:
                    touched, self._touched_sessions = self._touched_sessions, {}
                    self._out.send_wire(sender, Ping(zxid, tuple(touched.items())))
            case RevalidateResponse(session, valid, latest):
                self.leader_last_proposed = latest
                for answer in self._pending_revalidations.pop(session, ()):
                    answer(valid)
            case SyncResponse():
                if not self._pending_syncs:
                    raise DecodeError("no client waits for a sync")
                request = self._pending_syncs.popleft()
                self._machine.complete_sync(request.session, request.cxid)
            case _:
                raise DecodeError(f"{type(packet).__name__} comes a second time")

    def disconnect(self, sid: int, reason: str) -> None:
        """End the connection with the leader, or one that was left behind."""
        if self._me.is_learner and self._me.leader == sid:
            self.shut_down()
            self._tracer.trace_state_changes(self._me, reason)
        else:
            self._out.close(sid)

    # Disk and time

    def on_txn_logged(self, _: Txn) -> None:
        """Acknowledge the next transaction, which is on disk (``SendAckRequestProcessor``); an observer does not."""
        threads.write_next(self._me, self._out)

    def is_link_synced(self, _: int) -> bool:
        """True if the leader has told this server that it may serve."""
        return self._me.phase is Phase.BROADCAST

    def tick(self, _: float) -> None:
        """Do nothing: a learner waits to be asked by its leader."""

    def has_lost_quorum(self) -> bool:
        """False: a leader alone needs a quorum."""
        return False

    def shut_down(self) -> None:
        """Follow this leader no more."""
        learner.leave_leader(self._me, self._out)


async def connect_to_leader(at: PeerAddress, patience: float) -> QuorumConnection | None:
    """A connection with a leader, or ``None`` if it cannot be reached within ``patience`` seconds."""
    end = time.monotonic() + patience
    for attempt in range(CONNECT_ATTEMPTS):
        left = end - time.monotonic()
        if left <= 0:
            break
        with suppress(OSError, TimeoutError):
            return QuorumConnection(
                *await asyncio.wait_for(asyncio.open_connection(at.host, at.quorum_port), timeout=left)
            )
        if attempt < CONNECT_ATTEMPTS - 1:
            await asyncio.sleep(CONNECT_RETRY_DELAY)
    return None
