"""The parts of a leader that the model omits: accepting learners, client requests, sessions and pings.

`zabcheck.model.zookeeper.protocol.leader` contains the protocol logic. This module covers the rest of ``Leader``,
``LearnerHandler`` and ``LeaderZooKeeperServer``.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.quorum.base_role import BaseRole
from zabcheck.implementation.replication import Request
from zabcheck.implementation.wire.quorum_connection import QuorumConnection
from zabcheck.implementation.wire.quorum_messages import (
    LearnerInfo,
    Ping,
    RevalidateRequest,
    RevalidateResponse,
    SyncResponse,
    add_reconfig_fields,
    decode_from_learner,
)
from zabcheck.model.zookeeper.protocol import leader, threads
from zabcheck.model.zookeeper.protocol.commit import has_committed
from zabcheck.model.zookeeper.state.server import Handler, Phase, Stage
from zabcheck.traces import event as trace_events

if TYPE_CHECKING:
    from zabcheck.implementation.wire.quorum_messages import QuorumMessage
    from zabcheck.model.transaction import Txn, Zxid

# The stages in which ZooKeeper's LearnerHandler has started its sender thread, and so can send pings.
PINGED_STAGES = (Stage.NEWLEADER, Stage.WAITING, Stage.ACTIVE)
# Limit on connections that have not yet sent FOLLOWERINFO or OBSERVERINFO.
MAX_UNIDENTIFIED_CONNECTIONS = 64


class LeaderRole(BaseRole):
    """The leader's I/O: the quorum port, connections of unidentified learners, and pending ``sync`` responses."""

    def __post_init__(self) -> None:
        # The leader owns the session tracker, so a touch takes effect directly.
        self.touch_session = self._machine.touch_session
        self._listener: asyncio.Server | None = None
        self._unidentified: set[QuorumConnection] = set()
        # Each callback sends a sync response, and runs once its zxid is committed.
        self._pending_syncs: deque[tuple[Zxid, Callable[[], None]]] = deque()
        self._out.on_commit = self._complete_syncs

    # Client requests

    def submit(self, request: Request) -> None:
        """Convert a client request to a transaction and propose it."""
        leader.propose(self._me, self._machine.prepare(request), self._out)

    def revalidate_session(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        """Move a session to this server if it is alive, and pass the verdict to ``on_result``."""
        on_result(self._try_move_session(session, timeout, self._me.sid))

    def _try_move_session(self, session: int, timeout: int, server: int) -> bool:
        """Touch the session and, if it is alive, make ``server`` its owner; return whether it is alive."""
        valid = self.touch_session(session, timeout)
        if valid:
            self._machine.set_session_owner(session, server)
        return valid

    def _complete_syncs(self) -> None:
        """Send the pending ``sync`` responses whose preceding proposals have all been committed."""
        while self._pending_syncs and has_committed(self._me, self._pending_syncs[0][0]):
            _, respond = self._pending_syncs.popleft()
            respond()

    def _send_after_commit(self, learner: int, packet: QuorumMessage) -> None:
        """Send ``packet`` right after the COMMIT of the latest proposal, before any later COMMIT (``processSync``).

        The packet is dropped if the learner has reconnected by then.
        """
        link = self._out.links[learner]

        def send() -> None:
            if self._out.links.get(learner) is link:
                self._out.send_wire(learner, packet)

        self._pending_syncs.append((self._me.last_proposed, send))
        self._complete_syncs()

    def discard_pending(self) -> None:
        """Drop the pending ``sync`` responses."""
        self._pending_syncs.clear()

    # The quorum port (Leader.LearnerCnxAcceptor)

    async def start_listening(self, on_readable: Callable[[QuorumConnection], None]) -> None:
        """Listen on the quorum port, if not already. ``on_readable`` is called when a connection has input or ends."""
        if self._listener is None:
            accept, address = partial(self._accept, on_readable), self._endpoints[self._me.sid]
            self._listener = await asyncio.start_server(accept, address.host, address.quorum_port)

    def stop_listening(self) -> None:
        """Close the quorum port and the connections of unidentified learners."""
        if self._listener is not None:
            self._listener.close()
            self._listener = None
        for connection in tuple(self._unidentified):
            self._close_unidentified(connection)

    def _accept(
        self,
        on_readable: Callable[[QuorumConnection], None],
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        """Start reading a new learner connection, unless too many others have yet to identify themselves."""
        connection = QuorumConnection(reader, writer)
        if self._listener is not None and len(self._unidentified) < MAX_UNIDENTIFIED_CONNECTIONS:
            self._unidentified.add(connection)
            connection.start_reading(on_readable)
        else:
            if self._listener is not None:
                reason = f"{MAX_UNIDENTIFIED_CONNECTIONS} other connections have not identified themselves"
                self._out.drops.record(str(connection), reason)
            connection.close()

    def identify_learner(self, connection: QuorumConnection) -> None:
        """Handle a new connection's FOLLOWERINFO or OBSERVERINFO, replacing any older connection to that learner.

        The connection is closed if its first packet is invalid or this server is no longer leading. Does nothing if
        the learner is already identified.
        """
        if connection not in self._unidentified or not (connection.packets or connection.has_ended):
            return
        try:
            learner_info = decode_from_learner(connection.packets[0]) if connection.packets else None
        except DecodeError:
            learner_info = None
        if isinstance(learner_info, LearnerInfo) and self._me.membership and learner_info.sid != self._me.sid:
            # With reconfiguration enabled, a non-member may follow in order to join later.
            self._me.handlers.setdefault(learner_info.sid, Handler())
            learner_info = add_reconfig_fields(learner_info, connection.packets[0])
        if (
            not isinstance(learner_info, LearnerInfo)
            or learner_info.sid not in self._me.handlers
            or not self._me.is_leading
        ):
            if self._me.is_leading and (connection.packets or connection.drop_reason):
                reason = connection.drop_reason or "the first packet does not identify a peer of this server"
                self._out.drops.record(str(connection), reason)
            self._close_unidentified(connection)
            return
        connection.pop_packet()
        self._unidentified.discard(connection)
        sid = learner_info.sid
        if sid in self._out.links:
            self.disconnect(sid)
        self._out.links[sid] = connection
        self._tracer.emit(trace_events.LearnerCame, learner=sid, observer=learner_info.observer)
        leader.on_followerinfo(self._me, sid, learner_info.info, self._out)

    def _close_unidentified(self, connection: QuorumConnection) -> None:
        self._unidentified.discard(connection)
        connection.close()

    # Packets from learners

    decode_packet = staticmethod(decode_from_learner)

    def handle_auxiliary(self, sender: int, packet: QuorumMessage) -> None:
        """Handle a learner's ping, forwarded request or session revalidation; raise `DecodeError` for anything else."""
        match packet:
            case Ping(_, sessions):
                for session, timeout in sessions or ():
                    self.touch_session(session, timeout)
            case Request() if self._me.phase is not Phase.BROADCAST:
                pass
            case Request(type=OpCode.SYNC):
                self._send_after_commit(sender, SyncResponse())
            case Request():
                self.submit(packet._replace(owner=sender))
            case RevalidateRequest(session, timeout):
                valid, last_proposed = (
                    self._try_move_session(session, timeout, sender),
                    pack_zxid(self._me.last_proposed),
                )
                self._out.send_wire(sender, RevalidateResponse(session, valid, last_proposed))
            case _:
                raise DecodeError(f"duplicate {type(packet).__name__}")

    def disconnect(self, sid: int, _: str = "") -> None:
        """Drop the connection to learner ``sid``. The reason is not traced here; the learner traces its own."""
        self._tracer.emit(trace_events.LearnerLost, learner=sid)
        if self._me.handlers[sid].stage is Stage.ABSENT:
            self._out.close(sid)
        else:
            leader.drop_learner(self._me, sid, self._out)

    # Disk and timer events

    def on_txn_logged(self, txn: Txn) -> None:
        """Count the leader's own acknowledgement of ``txn``, which is now durable (``AckRequestProcessor``)."""
        self._tracer.emit(
            trace_events.Counted, zxid=trace_events.Hex(pack_zxid(txn.zxid)), sender=self._me.sid
        )
        threads.write_next(self._me, self._out)

    def is_link_synced(self, sid: int) -> bool:
        """Return whether learner ``sid`` has finished synchronizing, so that ``syncLimit`` applies to it."""
        return self._me.phase is Phase.BROADCAST and self._me.handlers[sid].stage is Stage.ACTIVE

    def tick(self, init_timeout: float) -> None:
        """Ping the learners, expire sessions, and close unidentified connections idle for ``init_timeout`` seconds."""
        for connection in tuple(self._unidentified):
            if time.monotonic() - connection.last_activity > init_timeout:
                self._close_unidentified(connection)
        if self._me.phase is Phase.BROADCAST:
            for request in self._machine.collect_expiry_requests():
                self.submit(request)
        for sid in self._me.list_learners(*PINGED_STAGES):
            self._out.send_wire(sid, Ping(self._me.last_proposed))

    def has_lost_quorum(self) -> bool:
        """Return whether the leader is broadcasting without a quorum of connected learners."""
        connected = frozenset(self._me.list_learners(*set(Stage) - {Stage.ABSENT}))
        return self._me.phase is Phase.BROADCAST and not leader.keeps_quorum(self._me, connected)

    def shut_down(self) -> None:
        """Stop leading."""
        leader.resign(self._me, self._out)
