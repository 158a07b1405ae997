"""One connection between a leader and a learner: packets come in one after another, bytes go out.

Packets wait here until the server takes them. It may leave one where it is, because it cannot handle it yet (a leader
waits for a quorum): then no more is read than fits.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, QuorumPacket

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

CHUNK_SIZE = 1 << 18
MAX_QUEUED_PACKETS = 1000
"""Packets that may wait; with more, nothing is read."""
STREAM_BATCH_BYTES = 1 << 16
"""Bytes of a stream, about, for which everything else waits."""
MAX_UNSENT_BYTES = 1 << 28
"""Bytes that may wait to be sent; a receiver that is slower is given up."""


def take_batch(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """The next pieces, until there are enough for once."""
    size = 0
    while size < STREAM_BATCH_BYTES and (piece := next(pieces, None)) is not None:
        size += len(piece)
        yield piece


class QuorumConnection:
    """A connection that is open, until its end has come or it was closed."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.packets: deque[QuorumPacket] = deque()
        self.has_ended = False
        self.end_reason = ""
        """the reason of its end"""
        self.last_activity = time.monotonic()
        """the moment of the last bytes"""
        self._reader = reader
        self._writer = writer
        self._has_room = asyncio.Event()
        self._read_task: asyncio.Task[None] | None = None
        self._stream_task: asyncio.Task[None] | None = None
        self._send_queue: deque[bytes | Iterator[bytes]] = deque()
        self._queued_bytes = 0
        """bytes that wait behind a stream"""

    def start_reading(self, arrived: Callable[[QuorumConnection], None]) -> None:
        """Begin to read; ``arrived`` is called when there is a packet, or the end."""
        self._read_task = asyncio.create_task(self._read_packets(arrived))

    async def _read_packets(self, arrived: Callable[[QuorumConnection], None]) -> None:
        stream = QuorumDecoder(keep_payloads=True)
        try:
            while data := await self._reader.read(CHUNK_SIZE):
                self.last_activity = time.monotonic()
                try:
                    found = stream.feed(data)
                except DecodeError:
                    self.packets.extend(stream.take_decoded())
                    raise
                if found:
                    self.packets.extend(found)
                    arrived(self)
                if len(self.packets) > MAX_QUEUED_PACKETS:
                    self._has_room.clear()
                    await self._has_room.wait()
            self.end_reason = "the other side closed it"
        except (OSError, DecodeError) as error:
            self.end_reason = str(error) or type(error).__name__
        self.has_ended = True
        arrived(self)

    def pop_packet(self) -> None:
        """Remove the packet that is next."""
        self.packets.popleft()
        if len(self.packets) <= MAX_QUEUED_PACKETS // 2:
            self._has_room.set()

    def send(self, data: bytes) -> None:
        """Send some bytes, behind all that is streamed."""
        if self._writer.is_closing():
            return
        if self._writer.transport.get_write_buffer_size() + self._queued_bytes > MAX_UNSENT_BYTES:
            self._writer.transport.abort()
        elif self._stream_task is None:
            self._writer.write(data)
        else:
            self._send_queue.append(data)
            self._queued_bytes += len(data)

    def send_stream(self, pieces: Iterator[bytes]) -> None:
        """Send what is too large for the memory, as fast as the other side reads it."""
        self._send_queue.append(pieces)
        if self._stream_task is None:
            self._stream_task = asyncio.create_task(self._drain_send_queue())

    async def _drain_send_queue(self) -> None:
        """Send what waits; a source that fails ends the connection, as there is no going back."""
        try:
            while self._send_queue:
                part = self._send_queue.popleft()
                if isinstance(part, bytes):
                    self._queued_bytes -= len(part)
                    self._writer.write(part)
                    continue
                while data := b"".join(take_batch(part)):
                    self._writer.write(data)
                    await self._writer.drain()
                    await asyncio.sleep(0)
                    self.last_activity = time.monotonic()
        except (OSError, UsageError):
            self._writer.transport.abort()
        self._stream_task = None

    def close(self) -> None:
        """End it, after what was sent."""
        self.has_ended = True
        self.packets.clear()
        for task in (self._read_task, self._stream_task):
            if task is not None:
                task.cancel()
        with suppress(OSError, RuntimeError):
            self._writer.close()
