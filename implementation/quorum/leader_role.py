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
from zabcheck.formats.zxids import number
from zabcheck.implementation.clients.opcodes import Op
from zabcheck.implementation.replication import Request
from zabcheck.implementation.wire.quorum_connection import QuorumConnection
from zabcheck.implementation.wire.quorum_messages import (
    Joined,
    Ping,
    Revalidate,
    Revalidated,
    Synced,
    from_learner,
    with_configuration,
)
from zabcheck.model.zookeeper.protocol import leader, threads
from zabcheck.model.zookeeper.protocol.commit import has_committed
from zabcheck.model.zookeeper.state.server import Handler, Phase, Stage
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.formats.config.ensemble import Address
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.implementation.tracing.tracer import Diary
    from zabcheck.implementation.wire.quorum_messages import Wire
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.state.server import Server

HEARD = (Stage.NEWLEADER, Stage.WAITING, Stage.ACTIVE)
"""Stages in which a handler has a thread that sends, so that heartbeats can be sent."""
MOST_STRANGERS = 64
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
        diary: Diary,
        endpoints: Mapping[int, Address],
    ) -> None:
        self._me = me
        self._out = out
        self._machine = machine
        self._diary = diary
        self._endpoints = endpoints
        self.touch = machine.touch
        self._port: asyncio.Server | None = None
        self._strangers: set[QuorumConnection] = set()
        self._waiting: deque[tuple[Zxid, Callable[[], None]]] = deque()
        out.committed = self._release

    # Clients

    def request(self, request: Request) -> None:
        """Propose what a client asks for."""
        leader.propose(self._me, self._machine.prepare(request), self._out)

    def revalidate(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Let a client move to this server if its session is alive."""
        answer(self._moves(session, timeout, self._me.sid))

    def _moves(self, session: int, timeout: int, server: int) -> bool:
        """True if the session is alive; it belongs to ``server`` from now on."""
        valid = self.touch(session, timeout)
        if valid:
            self._machine.move(session, server)
        return valid

    def _release(self) -> None:
        while self._waiting and has_committed(self._me, self._waiting[0][0]):
            _, answer = self._waiting.popleft()
            answer()

    def _tell(self, learner: int, packet: Wire) -> None:
        """Send ``packet`` right behind the COMMIT of the last proposal, before that of a later one (``processSync``).

        A learner that has another connection by then is not told.
        """
        link = self._out.links[learner]

        def send() -> None:
            if self._out.links.get(learner) is link:
                self._out.send_wire(learner, packet)

        self._waiting.append((self._me.last_proposed, send))
        self._release()

    def forget(self) -> None:
        """Answer nobody any more."""
        self._waiting.clear()

    # The port for learners (``Leader.LearnerCnxAcceptor``)

    async def open(self, arrived: Callable[[QuorumConnection], None]) -> None:
        """Accept learners from now on; ``arrived`` is told when a connection has a packet, or has ended."""
        if self._port is None:
            accept, at = partial(self._accept, arrived), self._endpoints[self._me.sid]
            self._port = await asyncio.start_server(accept, at.host, at.quorum_port)

    def close(self) -> None:
        """Accept no more, and close the connections that are nobody's yet."""
        if self._port is not None:
            self._port.close()
            self._port = None
        for stranger in tuple(self._strangers):
            self._drop(stranger)

    def _accept(
        self,
        arrived: Callable[[QuorumConnection], None],
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        connection = QuorumConnection(reader, writer)
        if self._port is not None and len(self._strangers) < MOST_STRANGERS:
            self._strangers.add(connection)
            connection.start(arrived)
        else:
            connection.close()

    def introduce(self, connection: QuorumConnection) -> None:
        """Give a connection to the learner that its first packet names."""
        if connection not in self._strangers or not (connection.packets or connection.has_ended):
            return
        try:
            joined = from_learner(connection.packets[0]) if connection.packets else None
        except DecodeError:
            joined = None
        if isinstance(joined, Joined) and self._me.membership and joined.sid != self._me.sid:
            # Any server may follow, to become a member later.
            self._me.handlers.setdefault(joined.sid, Handler())
            joined = with_configuration(joined, connection.packets[0])
        if not isinstance(joined, Joined) or joined.sid not in self._me.handlers or not self._me.is_leading:
            self._drop(connection)
            return
        connection.take()
        self._strangers.discard(connection)
        sid = joined.sid
        if sid in self._out.links:
            self.lose(sid)
        self._out.links[sid] = connection
        self._diary.event(kinds.LearnerCame, learner=sid, observer=joined.observer)
        leader.on_followerinfo(self._me, sid, joined.info, self._out)

    def _drop(self, stranger: QuorumConnection) -> None:
        self._strangers.discard(stranger)
        stranger.close()

    # Learners

    read = staticmethod(from_learner)
    """The reader of packets from the other end of a connection."""

    def handle(self, sender: int, packet: Wire) -> None:
        """Handle a packet of a learner that is not about agreement."""
        match packet:
            case Ping(_, sessions):
                for session, timeout in sessions or ():
                    self.touch(session, timeout)
            case Request() if self._me.phase is not Phase.BROADCAST:
                pass
            case Request(type=Op.SYNC):
                self._tell(sender, Synced())
            case Request():
                self.request(packet._replace(owner=sender))
            case Revalidate(session, timeout):
                valid, latest = self._moves(session, timeout, sender), number(self._me.last_proposed)
                self._out.send_wire(sender, Revalidated(session, valid, latest))
            case _:
                raise DecodeError(f"{type(packet).__name__} comes a second time")

    def lose(self, sid: int, _: str = "") -> None:
        """End the connection with a learner, which records the reason itself."""
        self._diary.event(kinds.LearnerLost, learner=sid)
        if self._me.handlers[sid].stage is Stage.ABSENT:
            self._out.close(sid)
        else:
            leader.drop(self._me, sid, self._out)

    # Disk and time

    def logged(self, txn: Txn) -> None:
        """Count itself among the servers that have the next transaction on disk (``AckRequestProcessor``)."""
        self._diary.event(kinds.Counted, zxid=kinds.Hex(number(txn.zxid)), sender=self._me.sid)
        threads.write_next(self._me, self._out)

    def is_served(self, sid: int) -> bool:
        """True if a learner was told that it may serve."""
        return self._me.phase is Phase.BROADCAST and self._me.handlers[sid].stage is Stage.ACTIVE

    def tick(self, patience: float) -> None:
        """Send heartbeats (``LearnerHandler.ping``), and drop strangers that were silent for ``patience`` seconds."""
        for stranger in tuple(self._strangers):
            if time.monotonic() - stranger.heard > patience:
                self._drop(stranger)
        if self._me.phase is Phase.BROADCAST:
            for request in self._machine.due():
                self.request(request)
        for sid in self._me.handled(*HEARD):
            self._out.send_wire(sid, Ping(self._me.last_proposed))

    def has_lost_quorum(self) -> bool:
        """True if too few learners are connected to go on."""
        heard = frozenset(self._me.handled(*set(Stage) - {Stage.ABSENT}))
        return self._me.phase is Phase.BROADCAST and not leader.keeps_quorum(self._me, heard)

    def give_up(self) -> None:
        """Lead no more."""
        leader.resign(self._me, self._out)
