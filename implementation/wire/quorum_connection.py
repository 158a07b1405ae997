"""A connection between a leader and a learner, with flow control in both directions.

Received packets stay queued until the server can handle them; for example, a leader may first need a quorum.
Reading pauses while the queue is full.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress

from zabcheck.checker import UsageError
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, QuorumPacket
from zabcheck.implementation.drop_log import format_peer

CHUNK_SIZE = 1 << 18
# Reading pauses above this number and resumes at half of it.
MAX_QUEUED_PACKETS = 1000
# Approximate number of bytes streamed before yielding to the event loop.
STREAM_BATCH_BYTES = 1 << 16
# The connection is aborted if the receiver falls further behind than this.
MAX_UNSENT_BYTES = 1 << 28


def take_batch(chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Yield chunks from ``chunks`` until they total at least `STREAM_BATCH_BYTES` or run out."""
    size = 0
    while size < STREAM_BATCH_BYTES and (chunk := next(chunks, None)) is not None:
        size += len(chunk)
        yield chunk


class QuorumConnection:
    """One quorum connection: a queue of decoded incoming ``packets``, and ordered sends of bytes and streams."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.packets: deque[QuorumPacket] = deque()
        self.has_ended = False
        self.end_reason = ""
        # Why this side gave up on the connection; empty if the peer or the network ended it.
        self.drop_reason = ""
        # Monotonic time of the last bytes received or streamed out.
        self.last_activity = time.monotonic()
        self._reader = reader
        self._writer = writer
        self._has_room = asyncio.Event()
        self._read_task: asyncio.Task[None] | None = None
        self._stream_task: asyncio.Task[None] | None = None
        # Streams, and the data that must be sent after them.
        self._send_queue: deque[bytes | Iterator[bytes]] = deque()
        # Size of the plain data in _send_queue.
        self._queued_bytes = 0

    def __str__(self) -> str:
        return f"the quorum connection with {format_peer(self._writer)}"

    def start_reading(self, on_readable: Callable[[QuorumConnection], None]) -> None:
        """Start the reader task, which calls ``on_readable`` when packets arrive or the connection ends."""
        self._read_task = asyncio.create_task(self._read_packets(on_readable))

    async def _read_packets(self, on_readable: Callable[[QuorumConnection], None]) -> None:
        """Decode packets into the queue until the connection ends, then record the reason."""
        decoder = QuorumDecoder(keep_payloads=True)
        try:
            while data := await self._reader.read(CHUNK_SIZE):
                self.last_activity = time.monotonic()
                try:
                    packets = decoder.feed(data)
                except DecodeError as error:
                    self.drop_reason = str(error)
                    self.packets.extend(decoder.take_decoded())
                    raise
                if packets:
                    self.packets.extend(packets)
                    on_readable(self)
                if len(self.packets) > MAX_QUEUED_PACKETS:
                    self._has_room.clear()
                    await self._has_room.wait()
            self.end_reason = "connection closed by the peer"
        except (OSError, DecodeError) as error:
            self.end_reason = str(error) or type(error).__name__
        self.has_ended = True
        on_readable(self)

    def pop_packet(self) -> None:
        """Remove the first queued packet, and resume reading once the queue has room."""
        self.packets.popleft()
        if len(self.packets) <= MAX_QUEUED_PACKETS // 2:
            self._has_room.set()

    def send(self, data: bytes) -> None:
        """Send ``data`` after any queued streams; abort the connection if the backlog exceeds `MAX_UNSENT_BYTES`."""
        if self._writer.is_closing():
            return
        if self._writer.transport.get_write_buffer_size() + self._queued_bytes > MAX_UNSENT_BYTES:
            self.drop_reason = f"more than {MAX_UNSENT_BYTES >> 20} MiB of unsent packets"
            self._writer.transport.abort()
        elif self._stream_task is None:
            self._writer.write(data)
        else:
            self._send_queue.append(data)
            self._queued_bytes += len(data)

    def send_stream(self, chunks: Iterator[bytes]) -> None:
        """Send a large payload lazily, at the pace of the receiver, so that it need not fit in memory."""
        self._send_queue.append(chunks)
        if self._stream_task is None:
            self._stream_task = asyncio.create_task(self._drain_send_queue())

    async def _drain_send_queue(self) -> None:
        """Send the queued streams and data in order. A stream that fails midway aborts the connection."""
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
        except OSError, UsageError:
            self._writer.transport.abort()
        self._stream_task = None

    def close(self) -> None:
        """Close the connection once buffered writes are sent. Unhandled packets and unfinished streams are dropped."""
        self.has_ended = True
        self.packets.clear()
        for task in (self._read_task, self._stream_task):
            if task is not None:
                task.cancel()
        with suppress(OSError, RuntimeError):
            self._writer.close()
