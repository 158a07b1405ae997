"""A TCP proxy for the election and quorum ports of all servers of an ensemble.

On both ports, the first message identifies the connecting server, and thereby the link that a connection uses.
Traffic is forwarded unchanged except for the address in the election handshake: Apache ZooKeeper connects back to
that address (``QuorumCnxManager.handleConnection``), which would bypass the proxy.

During a partition, connections go silent. Pending bytes arrive after it heals, if the connection still exists. An
ensemble with ``reconfigEnabled=true`` has no proxy.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import (
    INITIAL_MESSAGE_HEADER,
    ElectionDecoder,
    InitialMessage,
    encode_initial_message,
)
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.implementation.local.pcap_writer import PcapWriter
from zabcheck.implementation.local.proxy_connection import CHUNK_SIZE, EofAwareReader, ProxiedConnection
from zabcheck.implementation.wire.quorum_messages import LearnerInfo, decode_from_learner

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.formats.streams.incremental import IncrementalDecoder


@dataclass(frozen=True)
class ProxyRoute:
    """A server's real address and the proxy address that forwards to it."""

    sid: int
    server: PeerAddress
    # The address that appears in the other servers' configurations.
    proxy: PeerAddress


class EnsembleProxy:
    """Forwards connections between servers, with link blocking and resets. Writes a pcap to ``capture`` if given."""

    def __init__(self, routes: Iterable[ProxyRoute], capture: Path | None = None) -> None:
        self._capture = PcapWriter(capture) if capture else None
        self._routes = {route.sid: route for route in routes}
        # One event per (source, destination) link, set while traffic may pass.
        self._link_up = {(a, b): asyncio.Event() for a in self._routes for b in self._routes if a != b}
        self.set_blocked(())
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        # For each connection: the two servers, and whether it is an election connection.
        self._connections: dict[ProxiedConnection, tuple[frozenset[int], bool]] = {}

    async def open(self) -> None:
        """Listen on the election and quorum proxy ports of every server."""
        for route in self._routes.values():
            proxy_address, server_address = route.proxy, route.server
            await self._listen(
                route,
                proxy_address.election_port,
                server_address.election_port,
                self._read_election_handshake,
            )
            await self._listen(
                route, proxy_address.quorum_port, server_address.quorum_port, _read_quorum_handshake
            )

    async def close(self) -> None:
        """Stop listening, and close all connections and the capture file."""
        for server in self._servers:
            server.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._capture:
            self._capture.close()

    def set_blocked(self, links: Iterable[tuple[int, int]]) -> None:
        """Block exactly the given (source, destination) links."""
        blocked = frozenset(links)
        for link, link_up in self._link_up.items():
            (link_up.clear if link in blocked else link_up.set)()

    def reset(self, pair: frozenset[int], *, votes: bool = True) -> None:
        """Abort the connections between two servers; with ``votes=False``, only the quorum connections."""
        for connection, (servers, is_election) in self._connections.items():
            if servers == pair and (votes or not is_election):
                connection.reset()

    async def _listen(
        self,
        route: ProxyRoute,
        port: int,
        target_port: int,
        read_handshake: Callable[[EofAwareReader], Awaitable[tuple[int, bytes]]],
    ) -> None:
        """Listen on ``port`` and forward each connection to the server's ``target_port``.

        ``read_handshake`` returns the id of the connecting server and the first bytes to forward.
        """

        async def serve(reader: EofAwareReader, writer: asyncio.StreamWriter) -> None:
            """Identify the connecting server, then forward its connection until it ends."""
            with closing(writer), suppress(OSError, DecodeError):
                source_sid, initial_data = await read_handshake(reader)
                if (source_sid, route.sid) in self._link_up:
                    connection = ProxiedConnection(
                        self._link_up[source_sid, route.sid],
                        self._link_up[route.sid, source_sid],
                        reader,
                        writer,
                    )
                    self._connections[connection] = (
                        frozenset({source_sid, route.sid}),
                        read_handshake == self._read_election_handshake,
                    )
                    try:
                        await connection.run(initial_data, (route.server.host, target_port), self._capture)
                    finally:
                        del self._connections[connection]

        def accept(reader: EofAwareReader, writer: asyncio.StreamWriter) -> None:
            """Serve a new connection in a task that `close` can cancel."""
            task = asyncio.create_task(serve(reader, writer))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

        def make_protocol() -> asyncio.StreamReaderProtocol:
            return asyncio.StreamReaderProtocol(EofAwareReader(), accept)  # type: ignore[arg-type]

        loop = asyncio.get_running_loop()
        self._servers.append(await loop.create_server(make_protocol, route.proxy.host, port))

    async def _read_election_handshake(self, reader: EofAwareReader) -> tuple[int, bytes]:
        """Return the connecting server's id and the bytes read, with its proxy address put in the handshake."""
        handshake, data = await _read_first_message(reader, ElectionDecoder(from_initiator=True))
        if not isinstance(handshake, InitialMessage) or handshake.sid not in self._routes:
            raise DecodeError("handshake from a server outside the ensemble")
        if not handshake.address:
            return handshake.sid, data
        proxy_address = self._routes[handshake.sid].proxy
        rewritten = encode_initial_message(handshake.sid, proxy_address.host, proxy_address.election_port)
        return handshake.sid, rewritten + data[
            INITIAL_MESSAGE_HEADER.size + len(handshake.address.encode()) :
        ]


async def _read_quorum_handshake(reader: EofAwareReader) -> tuple[int, bytes]:
    """Return the learner's id from its first packet, and the bytes read."""
    raw, data = await _read_first_message(reader, QuorumDecoder(keep_payloads=True))
    learner = decode_from_learner(raw)
    if not isinstance(learner, LearnerInfo):
        raise DecodeError("expected FOLLOWERINFO or OBSERVERINFO as the first packet")
    return learner.sid, data


async def _read_first_message[T](reader: EofAwareReader, decoder: IncrementalDecoder[T]) -> tuple[T, bytes]:
    """Read until ``decoder`` yields a message; return it with all bytes read so far."""
    data, messages = b"", list[T]()
    while not messages:
        if not (chunk := await reader.read(CHUNK_SIZE)):
            raise ConnectionError("connection closed before the handshake")
        data += chunk
        messages = decoder.feed(chunk)
    return messages[0], data
