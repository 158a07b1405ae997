"""One proxied connection between two servers, which can be blocked in either direction.

As with TCP across a partition, blocked data is delayed rather than lost: it is delivered when the link heals,
unless either side has closed the connection by then. A connection that is opened and abandoned during a partition
never reaches the destination.
"""

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.implementation.local.pcap_writer import ConnectionTap

if TYPE_CHECKING:
    from zabcheck.implementation.local.pcap_writer import PcapWriter
    from zabcheck.traces.readers.pcap.segments import Endpoint

CHUNK_SIZE = 1 << 16
# The delay is in seconds. A new leader may not be listening yet, and the proxy has already accepted the connection,
# so it cannot pass the refusal on.
CONNECT_ATTEMPTS, CONNECT_RETRY_DELAY = 20, 0.05


class EofAwareReader(asyncio.StreamReader):
    """A stream reader that reports EOF as soon as it is received, even while data remains unread."""

    received_eof = False

    def feed_eof(self) -> None:
        self.received_eof = True
        super().feed_eof()


class ProxiedConnection:
    """Forwards an accepted connection in both directions.

    The events ``forward_up`` (towards the destination) and ``reverse_up`` are set while traffic may pass.
    """

    def __init__(
        self,
        forward_up: asyncio.Event,
        reverse_up: asyncio.Event,
        reader: EofAwareReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        self._forward_up, self._reverse_up = forward_up, reverse_up
        self._reader, self._writer = reader, writer
        self._writers = [writer]

    async def run(self, initial_data: bytes, server: Endpoint, capture: PcapWriter | None) -> None:
        """Connect to ``server``, send ``initial_data``, and forward traffic until either side closes."""
        if not await self._wait_for_link():
            return
        reader, writer = await _connect_with_retries(*server)
        client = writer.get_extra_info("sockname")  # the address that the server's log shows
        with closing(writer), closing(ConnectionTap(capture, client, server)) as tap:
            self._writers.append(writer)
            tap.record(client, initial_data)
            writer.write(initial_data)
            forward = _forward(
                self._reader, writer, self._forward_up, self._reverse_up, partial(tap.record, client)
            )
            reverse = _forward(
                reader, self._writer, self._reverse_up, self._forward_up, partial(tap.record, server)
            )
            tasks = [asyncio.create_task(forward), asyncio.create_task(reverse)]
            try:
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for task in tasks:
                    task.cancel()

    async def _wait_for_link(self) -> bool:
        """Wait until both directions are unblocked; return ``False`` if the initiator gave up while they were not."""
        was_blocked = False
        while not (self._forward_up.is_set() and self._reverse_up.is_set()):
            was_blocked = True
            await self._forward_up.wait()
            await self._reverse_up.wait()
        return not (was_blocked and (self._reader.received_eof or self._reader.exception()))

    def reset(self) -> None:
        """Abort both sockets, as a middlebox does that has lost the connection's state."""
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
    link_up: asyncio.Event,
    reverse_up: asyncio.Event,
    on_data: Callable[[bytes], None],
) -> None:
    """Copy ``reader`` to ``writer`` while ``link_up`` is set, passing each chunk to ``on_data``.

    A close is delayed like data: EOF waits for ``link_up``, and a write error for ``reverse_up``.
    """
    with suppress(OSError):
        while data := await reader.read(CHUNK_SIZE):
            await link_up.wait()
            on_data(data)
            try:
                writer.write(data)
                await writer.drain()
            except OSError:
                await reverse_up.wait()
                return
    await link_up.wait()
