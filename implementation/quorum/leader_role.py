"""The role of a leader in a running server: clients' requests, and its port and side of the connection for learners.

`zabcheck.model.zookeeper.protocol.leader` decides on agreement; this is the rest of ``Leader``, ``LearnerHandler`` and
``LeaderZooKeeperServer``.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.clients.opcodes import OpCode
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
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.implementation.wire.quorum_messages import QuorumMessage
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.state.server import Server

PINGED_STAGES = (Stage.NEWLEADER, Stage.WAITING, Stage.ACTIVE)
"""Stages in which a handler has a thread that sends, so that heartbeats can be sent."""
MAX_UNIDENTIFIED_CONNECTIONS = 64
"""Connections at once whose learner has not sent its number."""


class LeaderRole:
    """The leader's side of a server.

    It owns the port for learners, the connections that are nobody's yet, and the answers that wait until all that was
    proposed before them is applied.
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
        self.touch_session = machine.touch_session
        self._listener: asyncio.Server | None = None
        self._unidentified: set[QuorumConnection] = set()
        self._pending_syncs: deque[tuple[Zxid, Callable[[], None]]] = deque()
        out.on_commit = self._complete_syncs

    # Clients

    def submit(self, request: Request) -> None:
        """Propose what a client asks for."""
        leader.propose(self._me, self._machine.prepare(request), self._out)

    def revalidate_session(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Let a client move to this server if its session is alive."""
        answer(self._try_move_session(session, timeout, self._me.sid))

    def _try_move_session(self, session: int, timeout: int, server: int) -> bool:
        """True if the session is alive; it belongs to ``server`` from now on."""
        valid = self.touch_session(session, timeout)
        if valid:
            self._machine.set_session_owner(session, server)
        return valid

    def _complete_syncs(self) -> None:
        while self._pending_syncs and has_committed(self._me, self._pending_syncs[0][0]):
            _, answer = self._pending_syncs.popleft()
            answer()

    def _send_after_commit(self, learner: int, packet: QuorumMessage) -> None:
        """Send ``packet`` right behind the COMMIT of the last proposal, before that of a later one (``processSync``).

        A learner that has another connection by then is not told.
        """
        link = self._out.links[learner]

        def send() -> None:
            if self._out.links.get(learner) is link:
                self._out.send_wire(learner, packet)

        self._pending_syncs.append((self._me.last_proposed, send))
        self._complete_syncs()

    def discard_pending(self) -> None:
        """Answer nobody any more."""
        self._pending_syncs.clear()

    # The port for learners (``Leader.LearnerCnxAcceptor``)

    async def start_listening(self, arrived: Callable[[QuorumConnection], None]) -> None:
        """Accept learners from now on; ``arrived`` is told when a connection has a packet, or has ended."""
        if self._listener is None:
            accept, at = partial(self._accept, arrived), self._endpoints[self._me.sid]
            self._listener = await asyncio.start_server(accept, at.host, at.quorum_port)

    def stop_listening(self) -> None:
        """Accept no more, and close the connections that are nobody's yet."""
        if self._listener is not None:
            self._listener.close()
            self._listener = None
        for stranger in tuple(self._unidentified):
            self._close_unidentified(stranger)

    def _accept(
        self,
        arrived: Callable[[QuorumConnection], None],
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        connection = QuorumConnection(reader, writer)
        if self._listener is not None and len(self._unidentified) < MAX_UNIDENTIFIED_CONNECTIONS:
            self._unidentified.add(connection)
            connection.start_reading(arrived)
        else:
            connection.close()

    def identify_learner(self, connection: QuorumConnection) -> None:
        """Give a connection to the learner that its first packet names."""
        if connection not in self._unidentified or not (connection.packets or connection.has_ended):
            return
        try:
            joined = decode_from_learner(connection.packets[0]) if connection.packets else None
        except DecodeError:
            joined = None
        if isinstance(joined, LearnerInfo) and self._me.membership and joined.sid != self._me.sid:
            # Any server may follow, to become a member later.
            self._me.handlers.setdefault(joined.sid, Handler())
            joined = add_reconfig_fields(joined, connection.packets[0])
        if (
            not isinstance(joined, LearnerInfo)
            or joined.sid not in self._me.handlers
            or not self._me.is_leading
        ):
            self._close_unidentified(connection)
            return
        connection.pop_packet()
        self._unidentified.discard(connection)
        sid = joined.sid
        if sid in self._out.links:
            self.disconnect(sid)
        self._out.links[sid] = connection
        self._tracer.emit(kinds.LearnerCame, learner=sid, observer=joined.observer)
        leader.on_followerinfo(self._me, sid, joined.info, self._out)

    def _close_unidentified(self, stranger: QuorumConnection) -> None:
        self._unidentified.discard(stranger)
        stranger.close()

    # Learners

    decode_packet = staticmethod(decode_from_learner)
    """The reader of packets from the other end of a connection."""

    def handle_auxiliary(self, sender: int, packet: QuorumMessage) -> None:
        """Handle a packet of a learner that is not about agreement."""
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
                valid, latest = (
                    self._try_move_session(session, timeout, sender),
                    pack_zxid(self._me.last_proposed),
                )
                self._out.send_wire(sender, RevalidateResponse(session, valid, latest))
            case _:
                raise DecodeError(f"{type(packet).__name__} comes a second time")

    def disconnect(self, sid: int, _: str = "") -> None:
        """End the connection with a learner, which records the reason itself."""
        self._tracer.emit(kinds.LearnerLost, learner=sid)
        if self._me.handlers[sid].stage is Stage.ABSENT:
            self._out.close(sid)
        else:
            leader.drop_learner(self._me, sid, self._out)

    # Disk and time

    def on_txn_logged(self, txn: Txn) -> None:
        """Count itself among the servers that have the next transaction on disk (``AckRequestProcessor``)."""
        self._tracer.emit(kinds.Counted, zxid=kinds.Hex(pack_zxid(txn.zxid)), sender=self._me.sid)
        threads.write_next(self._me, self._out)

    def is_link_synced(self, sid: int) -> bool:
        """True if a learner was told that it may serve."""
        return self._me.phase is Phase.BROADCAST and self._me.handlers[sid].stage is Stage.ACTIVE

    def tick(self, patience: float) -> None:
        """Send heartbeats (``LearnerHandler.ping``), and drop strangers that were silent for ``patience`` seconds."""
        for stranger in tuple(self._unidentified):
            if time.monotonic() - stranger.last_activity > patience:
                self._close_unidentified(stranger)
        if self._me.phase is Phase.BROADCAST:
            for request in self._machine.collect_expiry_requests():
                self.submit(request)
        for sid in self._me.list_learners(*PINGED_STAGES):
            self._out.send_wire(sid, Ping(self._me.last_proposed))

    def has_lost_quorum(self) -> bool:
        """True if too few learners are connected to go on."""
        heard = frozenset(self._me.list_learners(*set(Stage) - {Stage.ABSENT}))
        return self._me.phase is Phase.BROADCAST and not leader.keeps_quorum(self._me, heard)

    def shut_down(self) -> None:
        """Lead no more."""
        leader.resign(self._me, self._out)
