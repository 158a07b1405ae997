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
from zabcheck.formats.wire.election_messages import HELLO, ElectionDecoder, Hello, encode_hello
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.implementation.local.pcap_writer import Capture
from zabcheck.implementation.local.proxy_connection import PIECE, Call, RelayReader
from zabcheck.implementation.wire.quorum_messages import Joined, from_learner

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable
    from pathlib import Path

    from zabcheck.formats.config.ensemble import Address
    from zabcheck.formats.streams.incremental import Incremental

T = TypeVar("T")


@dataclass(frozen=True)
class Route:
    """The way of the others to a server."""

    sid: int
    server: Address
    """its own address"""
    relay: Address
    """the address that the others know"""


class Switchboard:
    """The relays, and the links that they hold up; what passes is written to ``capture``, if there is one."""

    def __init__(self, routes: Iterable[Route], capture: Path | None = None) -> None:
        self._capture = Capture(capture) if capture else None
        self._routes = {route.sid: route for route in routes}
        self._ways = {(a, b): asyncio.Event() for a in self._routes for b in self._routes if a != b}
        self.hold_up(())
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self._calls: dict[Call, tuple[frozenset[int], bool]] = {}
        """the servers that a connection is between, and whether it is for votes"""

    async def open(self) -> None:
        """Listen for all servers."""
        for route in self._routes.values():
            at, to = route.relay, route.server
            await self._listen(route, at.election_port, to.election_port, self._greeted)
            await self._listen(route, at.quorum_port, to.quorum_port, _joined)

    async def close(self) -> None:
        """Listen no more, and end all connections."""
        for server in self._servers:
            server.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._capture:
            self._capture.close()

    def hold_up(self, ways: Iterable[tuple[int, int]]) -> None:
        """Let nothing pass between these pairs of servers, from and to; everything else does."""
        held = frozenset(ways)
        for between, way in self._ways.items():
            (way.clear if between in held else way.set)()

    def reset(self, pair: frozenset[int], *, votes: bool = True) -> None:
        """Break all connections between two servers, or all but those for ``votes``."""
        for call, (between, is_for_votes) in self._calls.items():
            if between == pair and (votes or not is_for_votes):
                call.reset()

    async def _listen(
        self,
        route: Route,
        port: int,
        target: int,
        introduced: Callable[[RelayReader], Awaitable[tuple[int, bytes]]],
    ) -> None:
        async def serve(reader: RelayReader, writer: asyncio.StreamWriter) -> None:
            with closing(writer), suppress(OSError, DecodeError):
                caller, first = await introduced(reader)
                if (caller, route.sid) in self._ways:
                    call = Call(self._ways[caller, route.sid], self._ways[route.sid, caller], reader, writer)
                    self._calls[call] = frozenset({caller, route.sid}), introduced == self._greeted
                    try:
                        await call.run(first, (route.server.host, target), self._capture)
                    finally:
                        del self._calls[call]

        def accept(reader: RelayReader, writer: asyncio.StreamWriter) -> None:
            task = asyncio.create_task(serve(reader, writer))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

        def protocol() -> asyncio.StreamReaderProtocol:
            return asyncio.StreamReaderProtocol(RelayReader(), accept)  # type: ignore[arg-type]

        loop = asyncio.get_running_loop()
        self._servers.append(await loop.create_server(protocol, route.relay.host, port))

    async def _greeted(self, reader: RelayReader) -> tuple[int, bytes]:
        """The caller on an election port, and its greeting with the address of its relay."""
        said, data = await _first(reader, ElectionDecoder(connected=True))
        if not isinstance(said, Hello) or said.sid not in self._routes:
            raise DecodeError("a server that is not in the ensemble")
        if not said.address:
            return said.sid, data
        at = self._routes[said.sid].relay
        changed = encode_hello(said.sid, at.host, at.election_port)
        return said.sid, changed + data[HELLO.size + len(said.address.encode()) :]


async def _joined(reader: RelayReader) -> tuple[int, bytes]:
    """The caller on a quorum port, and the bytes to hand on."""
    raw, data = await _first(reader, QuorumDecoder(whole=True))
    learner = from_learner(raw)
    if not isinstance(learner, Joined):
        raise DecodeError("not the first packet of a learner")
    return learner.sid, data


async def _first(reader: RelayReader, decoder: Incremental[T]) -> tuple[T, bytes]:
    """The first message, and all bytes that came with it."""
    data, found = b"", list[T]()
    while not found:
        if not (piece := await reader.read(PIECE)):
            raise ConnectionError("hung up without a word")
        data += piece
        found = decoder.feed(piece)
    return found[0], data
