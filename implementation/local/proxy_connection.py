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

from zabcheck.implementation.local.pcap_writer import Tap

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.local.pcap_writer import Capture
    from zabcheck.traces.readers.pcap.segments import Endpoint

PIECE = 1 << 16
TRIES, PAUSE = 20, 0.05
"""Tries to reach a server that does not listen, and seconds between: a new leader may be late, and the caller cannot
be told any more that it was refused."""


class RelayReader(asyncio.StreamReader):
    """A reader that knows whether the other side has hung up before everything was read."""

    has_ended = False

    def feed_eof(self) -> None:
        """Note that nothing more will come."""
        self.has_ended = True
        super().feed_eof()


class Call:
    """A connection that a server made, both halves of it; ``there`` and ``back`` are set while bytes may pass."""

    def __init__(
        self, there: asyncio.Event, back: asyncio.Event, reader: RelayReader, writer: asyncio.StreamWriter
    ) -> None:
        self._there, self._back = there, back
        self._reader, self._writer = reader, writer
        self._ends = [writer]

    async def run(self, first: bytes, server: Endpoint, capture: Capture | None) -> None:
        """Hand on the bytes that came ``first``, then all that follows, until one side ends it."""
        if not await self._is_begun():
            return
        reader, writer = await _reach(*server)
        caller = writer.get_extra_info("sockname")  # as the server's log names it
        with closing(writer), closing(Tap(capture, caller, server)) as tap:
            self._ends.append(writer)
            tap.hear(caller, first)
            writer.write(first)
            there = _carry(self._reader, writer, self._there, self._back, partial(tap.hear, caller))
            back = _carry(reader, self._writer, self._back, self._there, partial(tap.hear, server))
            halves = [asyncio.create_task(there), asyncio.create_task(back)]
            try:
                await asyncio.wait(halves, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for half in halves:
                    half.cancel()

    async def _is_begun(self) -> bool:
        """Wait until the link is whole, as it takes both directions to connect; false if the caller gives up before."""
        was_cut = False
        while not (self._there.is_set() and self._back.is_set()):
            was_cut = True
            await self._there.wait()
            await self._back.wait()
        return not (was_cut and (self._reader.has_ended or self._reader.exception()))

    def reset(self) -> None:
        """Break it, as a device on the way does that has forgotten it."""
        for writer in self._ends:
            writer.transport.abort()


async def _reach(host: str, port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    for _ in range(TRIES):
        with suppress(OSError):
            return await asyncio.open_connection(host, port)
        await asyncio.sleep(PAUSE)
    raise ConnectionRefusedError


async def _carry(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    way: asyncio.Event,
    back: asyncio.Event,
    hear: Callable[[bytes], None],
) -> None:
    """Carry the bytes of one direction, and its end."""
    with suppress(OSError):
        while data := await reader.read(PIECE):
            await way.wait()
            hear(data)
            try:
                writer.write(data)
                await writer.drain()
            except OSError:
                await back.wait()
                return
    await way.wait()
