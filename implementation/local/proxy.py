"""All relays of an ensemble, in one event loop: the ports at which its servers reach each other.

A caller names itself first, on the election port as on the quorum port, and so the link that a connection belongs to.
Nothing is changed on the way but the address in the greeting on the election port: a server of Apache ZooKeeper calls
back there (``QuorumCnxManager.handleConnection``), which would be past the relay.
"""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeVar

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
    from collections.abc import Awaitable, Callable, Iterable
    from pathlib import Path

    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.formats.streams.incremental import IncrementalDecoder

T = TypeVar("T")


@dataclass(frozen=True)
class ProxyRoute:
    """The way of the others to a server."""

    sid: int
    server: PeerAddress
    """its own address"""
    proxy: PeerAddress
    """the address that the others know"""


class EnsembleProxy:
    """The relays, and the links that they hold up; what passes is written to ``capture``, if there is one."""

    def __init__(self, routes: Iterable[ProxyRoute], capture: Path | None = None) -> None:
        self._capture = PcapWriter(capture) if capture else None
        self._routes = {route.sid: route for route in routes}
        self._link_up = {(a, b): asyncio.Event() for a in self._routes for b in self._routes if a != b}
        self.set_blocked(())
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self._connections: dict[ProxiedConnection, tuple[frozenset[int], bool]] = {}
        """the servers that a connection is between, and whether it is for votes"""

    async def open(self) -> None:
        """Listen for all servers."""
        for route in self._routes.values():
            at, to = route.proxy, route.server
            await self._listen(route, at.election_port, to.election_port, self._read_election_handshake)
            await self._listen(route, at.quorum_port, to.quorum_port, _read_quorum_handshake)

    async def close(self) -> None:
        """Listen no more, and end all connections."""
        for server in self._servers:
            server.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._capture:
            self._capture.close()

    def set_blocked(self, ways: Iterable[tuple[int, int]]) -> None:
        """Let nothing pass between these pairs of servers, from and to; everything else does."""
        held = frozenset(ways)
        for between, way in self._link_up.items():
            (way.clear if between in held else way.set)()

    def reset(self, pair: frozenset[int], *, votes: bool = True) -> None:
        """Break all connections between two servers, or all but those for ``votes``."""
        for call, (between, is_for_votes) in self._connections.items():
            if between == pair and (votes or not is_for_votes):
                call.reset()

    async def _listen(
        self,
        route: ProxyRoute,
        port: int,
        target: int,
        introduced: Callable[[EofAwareReader], Awaitable[tuple[int, bytes]]],
    ) -> None:
        async def serve(reader: EofAwareReader, writer: asyncio.StreamWriter) -> None:
            with closing(writer), suppress(OSError, DecodeError):
                caller, first = await introduced(reader)
                if (caller, route.sid) in self._link_up:
                    call = ProxiedConnection(
                        self._link_up[caller, route.sid], self._link_up[route.sid, caller], reader, writer
                    )
                    self._connections[call] = (
                        frozenset({caller, route.sid}),
                        introduced == self._read_election_handshake,
                    )
                    try:
                        await call.run(first, (route.server.host, target), self._capture)
                    finally:
                        del self._connections[call]

        def accept(reader: EofAwareReader, writer: asyncio.StreamWriter) -> None:
            task = asyncio.create_task(serve(reader, writer))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

        def protocol() -> asyncio.StreamReaderProtocol:
            return asyncio.StreamReaderProtocol(EofAwareReader(), accept)  # type: ignore[arg-type]

        loop = asyncio.get_running_loop()
        self._servers.append(await loop.create_server(protocol, route.proxy.host, port))

    async def _read_election_handshake(self, reader: EofAwareReader) -> tuple[int, bytes]:
        """The caller on an election port, and its greeting with the address of its relay."""
        said, data = await _read_first_message(reader, ElectionDecoder(from_initiator=True))
        if not isinstance(said, InitialMessage) or said.sid not in self._routes:
            raise DecodeError("a server that is not in the ensemble")
        if not said.address:
            return said.sid, data
        at = self._routes[said.sid].proxy
        changed = encode_initial_message(said.sid, at.host, at.election_port)
        return said.sid, changed + data[INITIAL_MESSAGE_HEADER.size + len(said.address.encode()) :]


async def _read_quorum_handshake(reader: EofAwareReader) -> tuple[int, bytes]:
    """The caller on a quorum port, and the bytes to hand on."""
    raw, data = await _read_first_message(reader, QuorumDecoder(keep_payloads=True))
    learner = decode_from_learner(raw)
    if not isinstance(learner, LearnerInfo):
        raise DecodeError("not the first packet of a learner")
    return learner.sid, data


async def _read_first_message(reader: EofAwareReader, decoder: IncrementalDecoder[T]) -> tuple[T, bytes]:
    """The first message, and all bytes that came with it."""
    data, found = b"", list[T]()
    while not found:
        if not (piece := await reader.read(CHUNK_SIZE)):
            raise ConnectionError("hung up without a word")
        data += piece
        found = decoder.feed(piece)
    return found[0], data
