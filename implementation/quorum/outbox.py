"""The messages of a server, kept back until what they promise is on disk (`model.zookeeper.state.server.Outbox`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.wire.quorum_packets import append_signature
from zabcheck.implementation.disk.txn_log_sync import LogRange
from zabcheck.implementation.wire import notifications, quorum_messages
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.events import TxnCommitted

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.implementation.wire.election_channel import ElectionChannel
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection
    from zabcheck.implementation.wire.quorum_messages import QuorumMessage
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.server import Server


class PeerOutbox:
    """The outbox of one server, and the connections that it has with its leader or learners."""

    def __init__(
        self, configuration: PeerConfiguration, me: Server, machine: StateMachine, diary: Tracer
    ) -> None:
        self.links: dict[int, QuorumConnection] = {}
        """by the number of the server at the other end"""
        self.new_leader_connection: QuorumConnection | None = None
        """with a leader, before the server's function opens it"""
        self.on_commit: Callable[[], None] = lambda: None
        """called right behind each COMMIT"""
        self._configuration = configuration
        self._me = me
        self._machine = machine
        self._tracer = diary
        self._votes: dict[int, bytes] = {}
        self._packets: dict[QuorumConnection, list[bytes | Iterator[bytes]]] = {}
        self._last_encoded: tuple[QuorumMessage | None, bytes] = (None, b"")
        """the packet that was sent last: a leader sends the same to one learner after another"""
        self._to_close: list[QuorumConnection] = []

    def send(self, to: int, packet: messages.Packet) -> None:
        """Put a packet on the connection with a leader or learner; lost if there is none."""
        if to in self.links:
            self._tracer.on_packet_sent(self._me, to, packet)
        self.send_wire(to, packet)

    def send_wire(self, to: int, packet: QuorumMessage) -> None:
        """Send a message that the model does not have."""
        if to not in self.links:
            return
        sent = self._packets.setdefault(self.links[to], [])
        if packet is self._last_encoded[0]:
            sent.append(self._last_encoded[1])
            return
        if isinstance(packet, messages.Proposal) and isinstance(packet.txn.value, LogRange):
            sent.append(quorum_messages.encode_log_records(packet.txn.value))
            return
        observer, config = not self._me.is_participant, self._configuration.config_text
        data = quorum_messages.encode_message(packet, sid=self._me.sid, observer=observer, config=config)
        sent.append(data)
        if isinstance(packet, messages.Snap):
            sent.append(append_signature(self._machine.serialize()))
        else:
            self._last_encoded = packet, data

    def open(self, leader: int) -> None:
        """Connect to a leader."""
        assert self.new_leader_connection is not None  # noqa: S101 - the leader was found before
        self.links[leader], self.new_leader_connection = self.new_leader_connection, None

    def close(self, peer: int) -> None:
        """End the connection with a leader or learner, if there is one."""
        if peer in self.links:
            self._to_close.append(self.links.pop(peer))

    def notify(self, to: int, notification: messages.Notification) -> None:
        """Send a vote."""
        self._votes[to] = notifications.encode_notification(notification, self._configuration.config_text)

    def observe(self, event: Event) -> None:
        """Record an event of the model's functions."""
        self._tracer.on_model_event(self._me, event)
        if isinstance(event, TxnCommitted):
            self.on_commit()

    @property
    def is_empty(self) -> bool:
        """True if nothing waits to leave."""
        return not (self._votes or self._packets or self._to_close)

    def flush(self, channel: ElectionChannel) -> None:
        """Let all of it go."""
        for to, vote in self._votes.items():
            channel.send(to, vote)
        for connection, sent in self._packets.items():
            ready: list[bytes] = []
            for part in sent:
                if isinstance(part, bytes):
                    ready.append(part)
                else:
                    connection.send(b"".join(ready))
                    connection.send_stream(part)
                    ready.clear()
            connection.send(b"".join(ready))
        for connection in self._to_close:
            connection.close()
        self._votes.clear()
        self._packets.clear()
        self._to_close.clear()
