"""Streams: sent no faster than the other side reads them, with everything else behind them."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

import pytest

from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.wire.quorum_connection import QuorumConnection

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator

pytestmark = pytest.mark.servers
PIECES = 4000
PIECE = bytes(range(250)) * 40


class Source:
    """Forty megabytes, of which it is known how many were taken."""

    def __init__(self, fails_at: int = PIECES) -> None:
        self.taken = 0
        self._fails_at = fails_at

    def __iter__(self) -> Iterator[bytes]:
        for self.taken in range(1, PIECES + 1):
            if self.taken > self._fails_at:
                raise ServerError("the file is gone")
            yield PIECE


@asynccontextmanager
async def ends(source: Source) -> AsyncIterator[tuple[QuorumConnection, asyncio.StreamReader]]:
    """A connection that sends a word, the source and another word, and its other end."""
    accepted: asyncio.Queue[QuorumConnection] = asyncio.Queue()
    server = await asyncio.start_server(
        lambda *streams: accepted.put_nowait(QuorumConnection(*streams)), "127.0.0.1", 0
    )
    async with server:
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        connection = await accepted.get()
        connection.send(b"first")
        connection.send_stream(iter(source))
        connection.send(b"last")
        yield connection, reader
        connection.close()
        writer.close()
        with suppress(ConnectionError):
            await writer.wait_closed()


def test_a_slow_reader_is_waited_for() -> None:
    async def run() -> None:
        source = Source()
        async with ends(source) as (connection, reader):
            stopped = -1
            while (
                stopped != source.taken
            ):  # an unblocked stream advances in every iteration of the event loop
                stopped = source.taken
                for _ in range(100):
                    await asyncio.sleep(0)
            assert 0 < stopped < PIECES, "nothing is taken that the other side does not read"
            assert await reader.readexactly(5) == b"first"
            for _ in range(PIECES):
                assert await reader.readexactly(len(PIECE)) == PIECE
            assert await reader.readexactly(4) == b"last"
            connection.send(b"more")
            assert await reader.readexactly(4) == b"more"

    asyncio.run(run())


def test_a_source_that_fails_ends_the_connection() -> None:
    async def run() -> None:
        received = bytearray()
        async with ends(Source(fails_at=2000)) as (_, reader):
            with suppress(ConnectionError):
                while data := await reader.read(1 << 20):
                    received += data
        assert received == (b"first" + 2000 * PIECE)[: len(received)]

    asyncio.run(run())
