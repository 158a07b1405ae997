"""Streamed sends respect the receiver's pace, and keep their order relative to plain sends."""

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
CHUNK_COUNT = 4000
CHUNK = bytes(range(250)) * 40


class Source:
    """A 40 MB stream that counts how many chunks were taken from it."""

    def __init__(self, fails_at: int = CHUNK_COUNT) -> None:
        self.taken = 0
        self._fails_at = fails_at

    def __iter__(self) -> Iterator[bytes]:
        for self.taken in range(1, CHUNK_COUNT + 1):
            if self.taken > self._fails_at:
                raise ServerError("the file is gone")
            yield CHUNK


@asynccontextmanager
async def open_streaming_connection(
    source: Source,
) -> AsyncIterator[tuple[QuorumConnection, asyncio.StreamReader]]:
    """Yield a connection that sends ``first``, then ``source``, then ``last``, and a reader for its other end."""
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


def test_stream_pauses_for_slow_reader() -> None:
    async def run() -> None:
        source = Source()
        async with open_streaming_connection(source) as (connection, reader):
            stopped = -1
            # An unblocked stream advances in every iteration of the event loop.
            while stopped != source.taken:
                stopped = source.taken
                for _ in range(100):
                    await asyncio.sleep(0)
            assert 0 < stopped < CHUNK_COUNT, "the stream pauses while the receiver does not read"
            assert await reader.readexactly(5) == b"first"
            for _ in range(CHUNK_COUNT):
                assert await reader.readexactly(len(CHUNK)) == CHUNK
            assert await reader.readexactly(4) == b"last"
            connection.send(b"more")
            assert await reader.readexactly(4) == b"more"

    asyncio.run(run())


def test_failing_stream_aborts_connection() -> None:
    async def run() -> None:
        received = bytearray()
        async with open_streaming_connection(Source(fails_at=2000)) as (_, reader):
            with suppress(ConnectionError):
                while data := await reader.read(1 << 20):
                    received += data
        assert received == (b"first" + 2000 * CHUNK)[: len(received)]

    asyncio.run(run())
