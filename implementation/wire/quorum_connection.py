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
from zabcheck.formats.wire.quorum_packets import Packet, QuorumDecoder

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

PIECE = 1 << 18
WAITING = 1000
"""Packets that may wait; with more, nothing is read."""
PORTION = 1 << 16
"""Bytes of a stream, about, for which everything else waits."""
UNSENT = 1 << 28
"""Bytes that may wait to be sent; a receiver that is slower is given up."""


def portion(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """The next pieces, until there are enough for once."""
    size = 0
    while size < PORTION and (piece := next(pieces, None)) is not None:
        size += len(piece)
        yield piece


class QuorumConnection:
    """A connection that is open, until its end has come or it was closed."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.packets: deque[Packet] = deque()
        self.has_ended = False
        self.reason = ""
        """the reason of its end"""
        self.heard = time.monotonic()
        """the moment of the last bytes"""
        self._reader = reader
        self._writer = writer
        self._room = asyncio.Event()
        self._task: asyncio.Task[None] | None = None
        self._streaming: asyncio.Task[None] | None = None
        self._behind: deque[bytes | Iterator[bytes]] = deque()
        self._held = 0
        """bytes that wait behind a stream"""

    def start(self, arrived: Callable[[QuorumConnection], None]) -> None:
        """Begin to read; ``arrived`` is called when there is a packet, or the end."""
        self._task = asyncio.create_task(self._read(arrived))

    async def _read(self, arrived: Callable[[QuorumConnection], None]) -> None:
        stream = QuorumDecoder(whole=True)
        try:
            while data := await self._reader.read(PIECE):
                self.heard = time.monotonic()
                try:
                    found = stream.feed(data)
                except DecodeError:
                    self.packets.extend(stream.taken())
                    raise
                if found:
                    self.packets.extend(found)
                    arrived(self)
                if len(self.packets) > WAITING:
                    self._room.clear()
                    await self._room.wait()
            self.reason = "the other side closed it"
        except (OSError, DecodeError) as error:
            self.reason = str(error) or type(error).__name__
        self.has_ended = True
        arrived(self)

    def take(self) -> None:
        """Remove the packet that is next."""
        self.packets.popleft()
        if len(self.packets) <= WAITING // 2:
            self._room.set()

    def send(self, data: bytes) -> None:
        """Send some bytes, behind all that is streamed."""
        if self._writer.is_closing():
            return
        if self._writer.transport.get_write_buffer_size() + self._held > UNSENT:
            self._writer.transport.abort()
        elif self._streaming is None:
            self._writer.write(data)
        else:
            self._behind.append(data)
            self._held += len(data)

    def stream(self, pieces: Iterator[bytes]) -> None:
        """Send what is too large for the memory, as fast as the other side reads it."""
        self._behind.append(pieces)
        if self._streaming is None:
            self._streaming = asyncio.create_task(self._stream())

    async def _stream(self) -> None:
        """Send what waits; a source that fails ends the connection, as there is no going back."""
        try:
            while self._behind:
                part = self._behind.popleft()
                if isinstance(part, bytes):
                    self._held -= len(part)
                    self._writer.write(part)
                    continue
                while data := b"".join(portion(part)):
                    self._writer.write(data)
                    await self._writer.drain()
                    await asyncio.sleep(0)
                    self.heard = time.monotonic()
        except (OSError, UsageError):
            self._writer.transport.abort()
        self._streaming = None

    def close(self) -> None:
        """End it, after what was sent."""
        self.has_ended = True
        self.packets.clear()
        for task in (self._task, self._streaming):
            if task is not None:
                task.cancel()
        with suppress(OSError, RuntimeError):
            self._writer.close()
