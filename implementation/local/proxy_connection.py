"""A connection from one server to another through a relay that can hold up what they say, in either direction.

What is held up is not lost, as TCP loses nothing: it arrives when the link is whole again, unless one of the two has
given the connection up meanwhile. A connection that was begun and given up while the link was cut never existed for
the other side.
"""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.implementation.local.pcap_writer import ConnectionTap

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.local.pcap_writer import PcapWriter
    from zabcheck.traces.readers.pcap.segments import Endpoint

CHUNK_SIZE = 1 << 16
CONNECT_ATTEMPTS, CONNECT_RETRY_DELAY = 20, 0.05
"""Tries to reach a server that does not listen, and seconds between: a new leader may be late, and the caller cannot
be told any more that it was refused."""


class EofAwareReader(asyncio.StreamReader):
    """A reader that knows whether the other side has hung up before everything was read."""

    received_eof = False

    def feed_eof(self) -> None:
        """Note that nothing more will come."""
        self.received_eof = True
        super().feed_eof()


class ProxiedConnection:
    """A connection that a server made, both halves of it; ``there`` and ``back`` are set while bytes may pass."""

    def __init__(
        self, there: asyncio.Event, back: asyncio.Event, reader: EofAwareReader, writer: asyncio.StreamWriter
    ) -> None:
        self._forward_up, self._reverse_up = there, back
        self._reader, self._writer = reader, writer
        self._writers = [writer]

    async def run(self, first: bytes, server: Endpoint, capture: PcapWriter | None) -> None:
        """Hand on the bytes that came ``first``, then all that follows, until one side ends it."""
        if not await self._wait_for_link():
            return
        reader, writer = await _connect_with_retries(*server)
        caller = writer.get_extra_info("sockname")  # as the server's log names it
        with closing(writer), closing(ConnectionTap(capture, caller, server)) as tap:
            self._writers.append(writer)
            tap.record(caller, first)
            writer.write(first)
            there = _forward(
                self._reader, writer, self._forward_up, self._reverse_up, partial(tap.record, caller)
            )
            back = _forward(
                reader, self._writer, self._reverse_up, self._forward_up, partial(tap.record, server)
            )
            halves = [asyncio.create_task(there), asyncio.create_task(back)]
            try:
                await asyncio.wait(halves, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for half in halves:
                    half.cancel()

    async def _wait_for_link(self) -> bool:
        """Wait until the link is whole, as it takes both directions to connect; false if the caller gives up before."""
        was_cut = False
        while not (self._forward_up.is_set() and self._reverse_up.is_set()):
            was_cut = True
            await self._forward_up.wait()
            await self._reverse_up.wait()
        return not (was_cut and (self._reader.received_eof or self._reader.exception()))

    def reset(self) -> None:
        """Break it, as a device on the way does that has forgotten it."""
        for writer in self._writers:
            writer.transport.abort()


async def _connect_with_retries(host: str, port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    for _ in range(CONNECT_ATTEMPTS):
        with suppress(OSError):
            return await asyncio.open_connection(host, port)
        await asyncio.sleep(CONNECT_RETRY_DELAY)
    raise ConnectionRefusedError


async def _forward(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    way: asyncio.Event,
    back: asyncio.Event,
    hear: Callable[[bytes], None],
) -> None:
    """Carry the bytes of one direction, and its end."""
    with suppress(OSError):
        while data := await reader.read(CHUNK_SIZE):
            await way.wait()
            hear(data)
            try:
                writer.write(data)
                await writer.drain()
            except OSError:
                await back.wait()
                return
    await way.wait()
