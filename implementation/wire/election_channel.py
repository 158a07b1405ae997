"""The election port: one connection between any two servers, on which the newest vote counts (``QuorumCnxManager``).

Of two servers the one with the larger number connects. If the other does, it is hung up on and called back; so
either of them can start. A newer connection takes the place of an older one. Per server one vote waits to be
sent, replaced by a newer one; the last vote that was sent is sent again when a connection begins, since the one
before may have lost it.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import (
    ElectionDecoder,
    InitialMessage,
    VoteMessage,
    encode_initial_message,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

CHUNK_SIZE = 1 << 16
CONNECT_TIMEOUT = 5.0
"""Seconds that a server has to send its number, and that one may take to be reached (``cnxTO``)."""
MAX_UNKNOWN_PEERS = 64
"""Connections at once whose server has not sent its number."""


@dataclass(eq=False)
class ElectionConnection:
    """The connection with one server, and the tasks that read and write it."""

    writer: asyncio.StreamWriter
    tasks: list[asyncio.Task[None]] = field(default_factory=list)

    def close(self) -> None:
        """Hang up."""
        for task in self.tasks:
            task.cancel()
        with suppress(OSError, RuntimeError):
            self.writer.close()


@dataclass(eq=False)
class VoteSlot:
    """The votes for one server."""

    pending: bytes | None = None
    last_sent: bytes | None = None
    """the last that was sent"""
    filled: asyncio.Event = field(default_factory=asyncio.Event)


class ElectionChannel:
    """A server's connections with all others, for votes; one that ``is_open`` answers non-members too."""

    def __init__(
        self,
        sid: int,
        endpoints: Mapping[int, PeerAddress],
        received: Callable[[int, VoteMessage], None],
        *,
        accepts_non_members: bool = False,
    ) -> None:
        self._accepts_non_members = accepts_non_members
        self._non_members: dict[int, PeerAddress] = {}
        """servers that are no members, at the addresses in their greetings"""
        self._listen_address: PeerAddress | None = None
        self._sid = sid
        self._endpoints = endpoints
        self._on_vote = received
        self._connections: dict[int, ElectionConnection] = {}
        self._slots = {other: VoteSlot() for other in endpoints if other != sid}
        self._connect_tasks: dict[int, asyncio.Task[None]] = {}
        self._unidentified: set[asyncio.StreamWriter] = set()
        self._server: asyncio.Server | None = None

    async def start(self) -> None:
        """Listen; at the new address, if a change of the ensemble has given this server one."""
        own = self._endpoints[self._sid]
        if own != self._listen_address:
            if self._server is not None:
                self._server.close()
            self._listen_address = own
            self._server = await asyncio.start_server(self._accept, own.host, own.election_port)

    def close(self) -> None:
        """Hang up on everybody and listen no more."""
        if self._server is not None:
            self._server.close()
        for call in self._connect_tasks.values():
            call.cancel()
        for line in self._connections.values():
            line.close()
        self._connections.clear()
        for stranger in self._unidentified:
            stranger.close()

    def send(self, to: int, message: bytes) -> None:
        """Put a vote in the place of the one that waits for a server."""
        slot = self._slots.setdefault(to, VoteSlot())
        slot.pending = message
        slot.filled.set()
        self._ensure_connected(to)

    @property
    def has_delivered(self) -> bool:
        """True if some server has been told all (``haveDelivered``): else nobody can be reached."""
        return any(slot.pending is None for slot in self._slots.values())

    def connect_all(self) -> None:
        """Connect to each server that a vote waits for."""
        for sid in self._slots:
            self._ensure_connected(sid)

    def _ensure_connected(self, sid: int) -> None:
        if sid not in self._connections and sid not in self._connect_tasks:
            call = asyncio.create_task(self._initiate_connection(sid))
            self._connect_tasks[sid] = call
            call.add_done_callback(lambda _: self._connect_tasks.pop(sid, None))

    async def _initiate_connection(self, sid: int) -> None:
        """Connect to a server; one with a larger number is hung up on, and will call back."""
        at, own = self._endpoints.get(sid) or self._non_members.get(sid), self._endpoints[self._sid]
        if at is None:
            return
        with suppress(OSError, TimeoutError, ValueError):
            reader, writer = await asyncio.wait_for(
                asyncio.open_connection(at.host, at.election_port), CONNECT_TIMEOUT
            )
            writer.write(encode_initial_message(self._sid, own.host, own.election_port))
            if sid > self._sid:
                await writer.drain()
                writer.close()
            else:
                self._start_workers(sid, reader, writer, ElectionDecoder(from_initiator=False))

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Read the number of a server; keep the connection if its number is the larger one."""
        if len(self._unidentified) >= MAX_UNKNOWN_PEERS:
            writer.close()
            return
        self._unidentified.add(writer)
        decoder = ElectionDecoder(from_initiator=True)
        try:
            said = await asyncio.wait_for(self._read_first_messages(reader, decoder), CONNECT_TIMEOUT)
        except (OSError, DecodeError, TimeoutError, asyncio.IncompleteReadError):
            said = []
        finally:
            self._unidentified.discard(writer)
        first = said[0] if said else None
        if isinstance(first, InitialMessage) and self._accepts_non_members and first.sid != self._sid:
            self._register_peer(first)
        if not isinstance(first, InitialMessage) or first.sid not in self._slots:
            writer.close()
        elif first.sid < self._sid:
            self._disconnect(first.sid)
            writer.close()
            self._ensure_connected(first.sid)
        else:
            self._start_workers(first.sid, reader, writer, decoder)
            for message in said[1:]:
                if isinstance(message, VoteMessage):
                    self._on_vote(first.sid, message)

    def _register_peer(self, hello: InitialMessage) -> None:
        """Make a place for a server that may be about to join; such guests are limited in number."""
        host, _, port = hello.address.partition("|")[0].rpartition(":")
        if hello.sid not in self._endpoints:
            if (
                not (port.isdecimal() and len(port) < 6 and int(port) < 2**16)
                or len(self._non_members) >= MAX_UNKNOWN_PEERS
            ):
                return
            self._non_members[hello.sid] = PeerAddress(host.strip("[]"), 0, int(port))
        self._slots.setdefault(hello.sid, VoteSlot())

    @staticmethod
    async def _read_first_messages(reader: asyncio.StreamReader, decoder: ElectionDecoder) -> list[object]:
        said: list[object] = []
        while not said and (data := await reader.read(CHUNK_SIZE)):
            said += decoder.feed(data)
        return said

    def _start_workers(
        self, sid: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, decoder: ElectionDecoder
    ) -> None:
        self._disconnect(sid)
        line, slot = ElectionConnection(writer), self._slots[sid]
        self._connections[sid] = line
        if slot.pending is None and slot.last_sent is not None:
            slot.pending = slot.last_sent
        if slot.pending is not None:
            slot.filled.set()
        line.tasks = [
            asyncio.create_task(self._receive_votes(sid, line, reader, decoder)),
            asyncio.create_task(self._send_votes(sid, line, slot)),
        ]

    def _disconnect(self, sid: int) -> None:
        if line := self._connections.pop(sid, None):
            line.close()

    def _on_connection_lost(self, sid: int, line: ElectionConnection) -> None:
        if self._connections.get(sid) is line:
            self._disconnect(sid)
        else:
            line.close()

    async def _receive_votes(
        self, sid: int, line: ElectionConnection, reader: asyncio.StreamReader, decoder: ElectionDecoder
    ) -> None:
        with suppress(OSError, DecodeError):
            while data := await reader.read(CHUNK_SIZE):
                for message in decoder.feed(data):
                    if isinstance(message, VoteMessage):
                        self._on_vote(sid, message)
        self._on_connection_lost(sid, line)

    async def _send_votes(self, sid: int, line: ElectionConnection, slot: VoteSlot) -> None:
        with suppress(OSError):
            while True:
                await slot.filled.wait()
                slot.filled.clear()
                if slot.pending is not None:
                    slot.last_sent, slot.pending = slot.pending, None
                    line.writer.write(slot.last_sent)
                    await line.writer.drain()
        self._on_connection_lost(sid, line)
