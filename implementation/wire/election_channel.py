"""The election port, with at most one connection per pair of servers (``QuorumCnxManager``).

Only a connection opened by the server with the higher id is kept. When the lower id connects, the other server
closes the connection and connects back, so either side can initiate. A new connection replaces an old one.

Only the latest vote for each peer is queued. The last vote sent is repeated on a new connection, because the old
one may have lost it.
"""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import (
    ElectionDecoder,
    InitialMessage,
    VoteMessage,
    encode_initial_message,
)
from zabcheck.implementation.drop_log import DropLog, format_peer

CHUNK_SIZE = 1 << 16
# Seconds allowed for connecting, and for receiving the handshake (cnxTO).
CONNECT_TIMEOUT = 5.0
# Limits both the connections that await a handshake and the non-members remembered.
MAX_UNKNOWN_PEERS = 64


@dataclass(eq=False)
class ElectionConnection:
    """An established election connection with its reader and writer tasks."""

    writer: asyncio.StreamWriter
    tasks: list[asyncio.Task[None]] = field(default_factory=list)

    def close(self) -> None:
        """Cancel the tasks and close the socket."""
        for task in self.tasks:
            task.cancel()
        with suppress(OSError, RuntimeError):
            self.writer.close()


@dataclass(eq=False)
class VoteSlot:
    """The send queue for one peer, which holds at most one encoded vote."""

    pending: bytes | None = None
    last_sent: bytes | None = None
    filled: asyncio.Event = field(default_factory=asyncio.Event)


class ElectionChannel:
    """A server's election connections to all of its peers.

    ``on_vote`` is called with the sender's id and each received vote. With ``accepts_non_members``, which
    reconfiguration needs, servers outside ``endpoints`` may connect too.
    """

    def __init__(
        self,
        sid: int,
        endpoints: Mapping[int, PeerAddress],
        on_vote: Callable[[int, VoteMessage], None],
        *,
        accepts_non_members: bool = False,
        drops: DropLog | None = None,
    ) -> None:
        self._drops = drops or DropLog()
        self._accepts_non_members = accepts_non_members
        # Addresses of non-members, taken from their handshakes.
        self._non_members: dict[int, PeerAddress] = {}
        self._listen_address: PeerAddress | None = None
        self._sid = sid
        self._endpoints = endpoints
        self._on_vote = on_vote
        self._connections: dict[int, ElectionConnection] = {}
        self._slots = {other: VoteSlot() for other in endpoints if other != sid}
        self._connect_tasks: dict[int, asyncio.Task[None]] = {}
        self._unidentified: set[asyncio.StreamWriter] = set()
        self._server: asyncio.Server | None = None

    async def start(self) -> None:
        """Listen on this server's election address. Call again to rebind after a reconfiguration changes it."""
        own_address = self._endpoints[self._sid]
        if own_address != self._listen_address:
            if self._server is not None:
                self._server.close()
            self._listen_address = own_address
            self._server = await asyncio.start_server(
                self._accept, own_address.host, own_address.election_port
            )

    def close(self) -> None:
        """Stop listening and close all connections."""
        if self._server is not None:
            self._server.close()
        for connect_task in self._connect_tasks.values():
            connect_task.cancel()
        for connection in self._connections.values():
            connection.close()
        self._connections.clear()
        for writer in self._unidentified:
            writer.close()

    def send(self, to: int, message: bytes) -> None:
        """Queue an encoded vote for server ``to``, replacing any unsent one, and connect if necessary."""
        slot = self._slots.setdefault(to, VoteSlot())
        slot.pending = message
        slot.filled.set()
        self._ensure_connected(to)

    @property
    def has_delivered(self) -> bool:
        """Whether at least one peer has no unsent vote (``haveDelivered``). If not, no peer is reachable."""
        return any(slot.pending is None for slot in self._slots.values())

    def connect_all(self) -> None:
        """Start connecting to every known peer that is not connected."""
        for sid in self._slots:
            self._ensure_connected(sid)

    def _ensure_connected(self, sid: int) -> None:
        """Start connecting to ``sid``, unless a connection exists or is being opened."""
        if sid not in self._connections and sid not in self._connect_tasks:
            connect_task = asyncio.create_task(self._initiate_connection(sid))
            self._connect_tasks[sid] = connect_task
            connect_task.add_done_callback(lambda _: self._connect_tasks.pop(sid, None))

    async def _initiate_connection(self, sid: int) -> None:
        """Connect to ``sid`` and send the handshake. If its id is higher, disconnect so that it connects back."""
        address, own_address = (
            self._endpoints.get(sid) or self._non_members.get(sid),
            self._endpoints[self._sid],
        )
        if address is None:
            return
        with suppress(OSError, TimeoutError, ValueError):
            reader, writer = await asyncio.wait_for(
                asyncio.open_connection(address.host, address.election_port), CONNECT_TIMEOUT
            )
            writer.write(encode_initial_message(self._sid, own_address.host, own_address.election_port))
            if sid > self._sid:
                await writer.drain()
                writer.close()
            else:
                self._start_workers(sid, reader, writer, ElectionDecoder(from_initiator=False))

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Read the handshake of an incoming connection; keep it if the peer's id is higher, else connect back."""
        if len(self._unidentified) >= MAX_UNKNOWN_PEERS:
            self._log_drop(writer, f"{MAX_UNKNOWN_PEERS} other connections have not sent a handshake")
            writer.close()
            return
        self._unidentified.add(writer)
        decoder = ElectionDecoder(from_initiator=True)
        try:
            messages = await asyncio.wait_for(self._read_first_messages(reader, decoder), CONNECT_TIMEOUT)
        except (DecodeError, TimeoutError) as error:
            self._log_drop(writer, str(error) or f"no handshake within {CONNECT_TIMEOUT:g} seconds")
            messages = []
        except OSError, asyncio.IncompleteReadError:
            messages = []
        finally:
            self._unidentified.discard(writer)
        first = messages[0] if messages else None
        if isinstance(first, InitialMessage) and self._accepts_non_members and first.sid != self._sid:
            self._register_peer(first)
        if not isinstance(first, InitialMessage) or first.sid not in self._slots:
            if isinstance(first, InitialMessage):
                self._log_drop(writer, f"server {first.sid} is not a peer of this server")
            writer.close()
        elif first.sid < self._sid:
            self._disconnect(first.sid)
            writer.close()
            self._ensure_connected(first.sid)
        else:
            self._start_workers(first.sid, reader, writer, decoder)
            for message in messages[1:]:
                if isinstance(message, VoteMessage):
                    self._on_vote(first.sid, message)

    def _log_drop(self, writer: asyncio.StreamWriter, reason: str) -> None:
        self._drops.record(f"the election connection with {format_peer(writer)}", reason)

    def _register_peer(self, handshake: InitialMessage) -> None:
        """Create a send slot for a peer that may be about to join, remembering its address if it is not a member."""
        host, _, port = handshake.address.partition("|")[0].rpartition(":")
        if handshake.sid not in self._endpoints:
            if (
                not (port.isdecimal() and len(port) < 6 and int(port) < 2**16)
                or len(self._non_members) >= MAX_UNKNOWN_PEERS
            ):
                return
            self._non_members[handshake.sid] = PeerAddress(host.strip("[]"), 0, int(port))
        self._slots.setdefault(handshake.sid, VoteSlot())

    @staticmethod
    async def _read_first_messages(reader: asyncio.StreamReader, decoder: ElectionDecoder) -> list[object]:
        """Read until at least one message is decoded; the result is empty if the stream ends first."""
        messages: list[object] = []
        while not messages and (data := await reader.read(CHUNK_SIZE)):
            messages += decoder.feed(data)
        return messages

    def _start_workers(
        self, sid: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, decoder: ElectionDecoder
    ) -> None:
        """Make this the connection to ``sid``, requeue the last vote, and start the reader and writer tasks."""
        self._disconnect(sid)
        connection, slot = ElectionConnection(writer), self._slots[sid]
        self._connections[sid] = connection
        if slot.pending is None and slot.last_sent is not None:
            slot.pending = slot.last_sent
        if slot.pending is not None:
            slot.filled.set()
        connection.tasks = [
            asyncio.create_task(self._receive_votes(sid, connection, reader, decoder)),
            asyncio.create_task(self._send_votes(sid, connection, slot)),
        ]

    def _disconnect(self, sid: int) -> None:
        if connection := self._connections.pop(sid, None):
            connection.close()

    def _on_connection_lost(self, sid: int, connection: ElectionConnection) -> None:
        """Close a failed connection, unregistering it unless a newer one has replaced it."""
        if self._connections.get(sid) is connection:
            self._disconnect(sid)
        else:
            connection.close()

    async def _receive_votes(
        self, sid: int, connection: ElectionConnection, reader: asyncio.StreamReader, decoder: ElectionDecoder
    ) -> None:
        """Pass received votes to ``on_vote`` until the connection fails or closes."""
        try:
            while data := await reader.read(CHUNK_SIZE):
                for message in decoder.feed(data):
                    if isinstance(message, VoteMessage):
                        self._on_vote(sid, message)
        except DecodeError as error:
            self._log_drop(connection.writer, str(error))
        except OSError:
            pass
        self._on_connection_lost(sid, connection)

    async def _send_votes(self, sid: int, connection: ElectionConnection, slot: VoteSlot) -> None:
        """Send each vote placed in ``slot`` until the connection fails."""
        with suppress(OSError):
            while True:
                await slot.filled.wait()
                slot.filled.clear()
                if slot.pending is not None:
                    slot.last_sent, slot.pending = slot.pending, None
                    connection.writer.write(slot.last_sent)
                    await connection.writer.drain()
        self._on_connection_lost(sid, connection)
