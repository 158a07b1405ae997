"""Buffers a server's outgoing messages until the state that they report is durable."""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.wire.quorum_packets import append_signature
from zabcheck.implementation.disk.txn_log_sync import LogRange
from zabcheck.implementation.drop_log import DropLog
from zabcheck.implementation.wire import notifications, quorum_messages
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.events import TxnCommitted

if TYPE_CHECKING:
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.implementation.wire.election_channel import ElectionChannel
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection
    from zabcheck.implementation.wire.quorum_messages import QuorumMessage
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.server import Server


class PeerOutbox:
    """The model's `Outbox` for a running server, and the registry of its quorum connections.

    Nothing is written to a socket until `flush`. Messages are encoded when they are queued, so a SNAP captures the
    database as of that moment.
    """

    def __init__(
        self, configuration: PeerConfiguration, me: Server, machine: StateMachine, tracer: Tracer
    ) -> None:
        # Connections by the id of the server at the other end.
        self.links: dict[int, QuorumConnection] = {}
        self.drops = DropLog()
        # Set by LearnerRole just before the model calls open().
        self.new_leader_connection: QuorumConnection | None = None
        # Called right after a transaction commits and its COMMIT is queued. Assigned by LeaderRole, to send sync
        # responses.
        self.on_commit: Callable[[], None] = lambda: None
        self._configuration = configuration
        self._me = me
        self._machine = machine
        self._tracer = tracer
        # Only the latest vote for each server is kept.
        self._votes: dict[int, bytes] = {}
        self._packets: dict[QuorumConnection, list[bytes | Iterator[bytes]]] = {}
        # A leader sends the same packet object to each learner in turn, so its encoding is cached.
        self._last_encoded: tuple[QuorumMessage | None, bytes] = (None, b"")
        self._to_close: list[QuorumConnection] = []

    def send(self, to: int, packet: messages.Packet) -> None:
        """Trace and queue a model packet for server ``to``. It is dropped if there is no connection."""
        if to in self.links:
            self._tracer.on_packet_sent(self._me, to, packet)
        self.send_wire(to, packet)

    def send_wire(self, to: int, packet: QuorumMessage) -> None:
        """Queue any quorum message without tracing it, streaming log ranges and snapshots."""
        if to not in self.links:
            return
        queued = self._packets.setdefault(self.links[to], [])
        if packet is self._last_encoded[0]:
            queued.append(self._last_encoded[1])
            return
        if isinstance(packet, messages.Proposal) and isinstance(packet.txn.value, LogRange):
            queued.append(quorum_messages.encode_log_records(packet.txn.value))
            return
        observer, config = not self._me.is_participant, self._configuration.config_text
        data = quorum_messages.encode_message(packet, sid=self._me.sid, observer=observer, config=config)
        queued.append(data)
        if isinstance(packet, messages.Snap):
            queued.append(append_signature(self._machine.serialize()))
        else:
            self._last_encoded = packet, data

    def open(self, leader: int) -> None:
        """Adopt ``new_leader_connection`` as the link to ``leader``."""
        assert self.new_leader_connection is not None  # noqa: S101 - set by LearnerRole
        self.links[leader], self.new_leader_connection = self.new_leader_connection, None

    def close(self, peer: int) -> None:
        """Unregister the connection to ``peer``, if any. `flush` closes it after writing its queued packets."""
        if peer in self.links:
            self._to_close.append(self.links.pop(peer))

    def notify(self, to: int, notification: messages.Notification) -> None:
        """Queue a vote for server ``to``, replacing any queued one."""
        self._votes[to] = notifications.encode_notification(notification, self._configuration.config_text)

    def observe(self, event: Event) -> None:
        """Trace a model event, and call ``on_commit`` if it is a commit."""
        self._tracer.on_model_event(self._me, event)
        if isinstance(event, TxnCommitted):
            self.on_commit()

    def flush(self, channel: ElectionChannel) -> None:
        """Send the queued votes and packets, then close unregistered connections.

        The caller must first make the server's state durable; see `QuorumPeer._persist_then_send`.
        """
        for to, vote in self._votes.items():
            channel.send(to, vote)
        for connection, queued in self._packets.items():
            ready: list[bytes] = []
            for part in queued:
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
