"""The parts of a follower or observer that the model omits: connecting, forwarding requests, sessions and pings.

`zabcheck.model.zookeeper.protocol.learner` contains the protocol logic. This module covers the rest of ``Learner``,
``Follower``, ``Observer`` and ``LearnerZooKeeperServer``.
"""

import asyncio
from collections import defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.quorum.base_role import BaseRole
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
from zabcheck.traces import event as trace_events

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.implementation.replication import Request
    from zabcheck.implementation.wire.quorum_messages import QuorumMessage
    from zabcheck.model.transaction import Txn

CONNECT_ATTEMPTS = 5
# In seconds. A newly elected leader may not be listening yet.
CONNECT_RETRY_DELAY = 0.2


class LearnerRole(BaseRole):
    """The learner's I/O: the connection attempt, forwarded client requests, and session activity reports."""

    def __post_init__(self) -> None:
        self._connect_task: asyncio.Task[None] | None = None
        # Forwarded sync requests, in the order in which the leader will respond.
        self._pending_syncs: deque[Request] = deque()
        # Timeouts by id of the sessions that have been active since the last ping.
        self._touched_sessions: dict[int, int] = {}
        # The leader's last proposed zxid, as reported in its latest revalidation response.
        self.leader_last_proposed = 0
        self._pending_revalidations: defaultdict[int, list[Callable[[bool], None]]] = defaultdict(list)

    # Client requests

    def submit(self, request: Request) -> None:
        """Forward a client request to the leader (``FollowerRequestProcessor``)."""
        if request.type == OpCode.SYNC:
            self._pending_syncs.append(request)
        self._out.send_wire(threads.get_leader(self._me), request)

    def touch_session(self, session: int, timeout: int) -> None:
        """Record client activity, to be reported in the reply to the leader's next ping."""
        self._touched_sessions[session] = timeout

    def revalidate_session(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        """Ask the leader to validate a session that is moving to this server; pass the verdict to ``on_result``."""
        if self._me.is_learner:
            self._pending_revalidations[session].append(on_result)
            self._out.send_wire(threads.get_leader(self._me), RevalidateRequest(session, timeout))

    def discard_pending(self) -> None:
        """Drop pending syncs, touches and revalidations without responding: a negative response would end a session."""
        self._pending_syncs.clear()
        self._touched_sessions.clear()
        self._pending_revalidations.clear()

    # The connection to the leader

    def maybe_connect(
        self,
        timeout: float,
        enqueue: Callable[[Callable[[], None]], None],
        on_readable: Callable[[QuorumConnection], None],
    ) -> None:
        """Start connecting to the elected leader if necessary, or cancel an attempt that is no longer needed.

        The attempt may take ``timeout`` seconds (``Learner.connectToLeader``). Its result is passed to the peer's
        task through ``enqueue``. ``on_readable`` is called when the new connection has input or ends.
        """
        if not self._me.is_learner or self._me.connected:
            self.cancel_connect()
        elif self._connect_task is None:
            sid = threads.get_leader(self._me)

            async def attempt_connection() -> None:
                address = self._endpoints.get(sid)
                connection = await connect_to_leader(address, timeout) if address else None
                enqueue(partial(self._finish_connect, sid, connection, on_readable))

            self._connect_task = asyncio.create_task(attempt_connection())

    def cancel_connect(self) -> None:
        """Cancel the connection attempt, if there is one."""
        if self._connect_task is not None:
            self._connect_task.cancel()
            self._connect_task = None

    def _finish_connect(
        self, sid: int, connection: QuorumConnection | None, on_readable: Callable[[QuorumConnection], None]
    ) -> None:
        """Register with leader ``sid`` over ``connection``, or give up on the leader if that is ``None``.

        The connection is discarded if the server's role or leader changed during the attempt.
        """
        me = self._me
        self._connect_task = None
        if not me.is_learner or me.connected or me.leader != sid:
            if connection is not None:
                connection.close()
        elif connection is None:
            learner.leave_leader(me, self._out)
        else:
            self._tracer.emit(trace_events.Connected, leader=sid)
            self._out.new_leader_connection = connection
            learner.connect(me, self._out)
            connection.start_reading(on_readable)

    decode_packet = staticmethod(decode_from_leader)

    def handle_auxiliary(self, sender: int, packet: QuorumMessage) -> None:
        """Handle the leader's ping, or its response to a revalidation or ``sync``; else raise `DecodeError`."""
        match packet:
            case Ping(zxid):
                if self._me.is_learner:
                    touched, self._touched_sessions = self._touched_sessions, {}
                    self._out.send_wire(sender, Ping(zxid, tuple(touched.items())))
            case RevalidateResponse(session, valid, last_proposed):
                self.leader_last_proposed = last_proposed
                for on_result in self._pending_revalidations.pop(session, ()):
                    on_result(valid)
            case SyncResponse():
                if not self._pending_syncs:
                    raise DecodeError("SYNC without a pending sync request")
                request = self._pending_syncs.popleft()
                self._machine.complete_sync(request.session, request.cxid)
            case _:
                raise DecodeError(f"duplicate {type(packet).__name__}")

    def disconnect(self, sid: int, reason: str) -> None:
        """Drop the connection to ``sid``. If it is the current leader, stop following and trace ``reason``."""
        if self._me.is_learner and self._me.leader == sid:
            self.shut_down()
            self._tracer.trace_state_changes(self._me, reason)
        else:
            self._out.close(sid)

    # Disk and timer events

    def on_txn_logged(self, _: Txn) -> None:
        """Run the model's log step for a durable transaction; a follower sends ACK (``SendAckRequestProcessor``)."""
        threads.write_next(self._me, self._out)

    def is_link_synced(self, _: int) -> bool:
        """Return whether this learner has finished synchronizing, so that ``syncLimit`` applies to its leader."""
        return self._me.phase is Phase.BROADCAST

    def tick(self, _: float) -> None:
        """Do nothing: a learner only replies to the leader's pings."""

    def has_lost_quorum(self) -> bool:
        """Return ``False``: only a leader needs a quorum."""
        return False

    def shut_down(self) -> None:
        """Stop following or observing the current leader."""
        learner.leave_leader(self._me, self._out)


async def connect_to_leader(address: PeerAddress, max_seconds: float) -> QuorumConnection | None:
    """Connect to the leader's quorum port, with retries; return ``None`` on failure or after ``max_seconds``."""
    with suppress(TimeoutError):
        async with asyncio.timeout(max_seconds):
            for attempt in range(CONNECT_ATTEMPTS):
                if attempt:
                    await asyncio.sleep(CONNECT_RETRY_DELAY)
                with suppress(OSError):
                    return QuorumConnection(*await asyncio.open_connection(address.host, address.quorum_port))
    return None
