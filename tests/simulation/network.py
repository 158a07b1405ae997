"""TCP in memory. Data arrives in order, in arbitrary pieces, and waits during a partition."""

import asyncio
import errno
import os
from collections import Counter, deque
from itertools import count
from math import inf
from types import SimpleNamespace

from tests.simulation.scheduler import STEP

HOST = "127.0.0.1"
RETRANSMISSION_SECONDS = 0.2
MAX_BYTES_BEFORE_RESET = 300
"""About the length of a handshake and a short synchronization."""
FIN, RST = object(), object()


def make_error(number):
    return OSError(number, os.strerror(number))


class Network:
    """The links between machines. A port belongs to the machine whose id is its last digit."""

    def __init__(self, scheduler, buffer_bytes):
        self.scheduler, self.buffer_bytes = scheduler, buffer_bytes
        self.on_sent = lambda _socket, _data: None
        self.on_received = lambda _socket: None
        self.machines = {}
        # The number of partitions that block each (sender, receiver).
        self.blocked = Counter()
        # Whether a partition refuses new connections, instead of delaying them.
        self.rejects = False
        # The probability that a connection is reset within its first `MAX_BYTES_BEFORE_RESET` in one direction.
        self.reset_rate = 0.0
        # The open sockets, as an ordered set.
        self.sockets = {}
        self._listeners, self._ports = {}, count(40_000)

    def draw_delay(self, one, other):
        return self.scheduler.draw_delay(max(one.network_delay, other.network_delay))

    def is_blocked(self, sender, receiver):
        return self.blocked[sender.id, receiver.id] or not receiver.has_power

    def listen(self, process, factory, port):
        process.machine.on_system_call("listen")
        if port in self._listeners and self._listeners[port][0].is_alive:
            raise make_error(errno.EADDRINUSE)
        listener = self._listeners[port] = process, factory
        return SimpleNamespace(
            close=lambda: self._listeners.get(port) is listener and self._listeners.pop(port),
            sockets=[SimpleNamespace(getsockname=lambda: (HOST, port))],
        )

    async def connect(self, process, factory, port):
        here, there = process.machine, self.machines[port % 10]
        here.on_system_call("connect")
        await asyncio.sleep(self.draw_delay(here, there))
        while self.is_blocked(here, there) or self.is_blocked(there, here):
            if self.rejects:
                raise make_error(errno.EHOSTUNREACH)
            await asyncio.sleep(RETRANSMISSION_SECONDS)
        server, accept = self._listeners.get(port, (None, None))
        if not (server and server.is_alive):
            raise make_error(errno.ECONNREFUSED)
        near, far = Socket(self, process, port, port), Socket(self, server, port, next(self._ports))
        near.peer, far.peer = far, near
        server.loop.call_soon_threadsafe(far.open, accept)
        near.open(factory)
        return near, near.protocol

    def list_sockets(self, machine):
        return [socket for socket in self.sockets if socket.machine is machine]


class Socket(asyncio.Transport):
    """One end of a connection: the transport, and the kernel's state, which outlives a killed process."""

    def __init__(self, network, process, port, peer_port):
        super().__init__({"peername": (HOST, peer_port)})
        self.process, self.machine, self.peer, self.protocol = process, process.machine, None, None
        # The port that accepted the connection.
        self.port = port
        self._network, self._scheduler, self._loop = network, network.scheduler, process.loop
        self._in_flight, self._received, self._unread_bytes = deque(), deque(), 0
        self._is_closed = self._is_reading_paused = self._is_writing_paused = False
        self._stalled_until, random = 0.0, network.scheduler.random
        will_reset = random.random() < network.reset_rate
        self._bytes_before_reset = random.randint(1, MAX_BYTES_BEFORE_RESET) if will_reset else inf
        network.sockets[self] = None

    # The transport, which runs in the process.

    def open(self, factory):
        self.protocol = factory()
        self.protocol.connection_made(self)
        self._loop.call_soon(self._read)

    def write(self, data):
        if not data or self._is_closed:
            return
        self.machine.on_system_call("send")
        self._network.on_sent(self, bytes(data))
        if len(data) >= self._bytes_before_reset and self._network.reset_rate:
            self._send(bytes(data[: self._bytes_before_reset]))
            self.shut_down(FIN, make_error(errno.ECONNRESET))
            return
        self._bytes_before_reset -= len(data)
        random = self._scheduler.random
        split = random.randrange(len(data)) if random.random() < 0.1 else 0
        for piece in filter(None, (data[:split], data[split:])):
            self._send(bytes(piece))
        self._unread_bytes += len(data)
        if self.get_write_buffer_size() and not self._is_writing_paused:
            self._is_writing_paused = True
            self.protocol.pause_writing()

    def get_write_buffer_size(self):
        return max(self._unread_bytes - self._network.buffer_bytes, 0)

    def pause_reading(self):
        self._is_reading_paused = True

    def resume_reading(self):
        self._is_reading_paused = False
        self._loop.call_soon(self._read)

    def is_closing(self):
        return self._is_closed

    def close(self):
        if not self._is_closed:
            self.machine.on_system_call("close")
            self.shut_down(FIN)

    def abort(self):
        self.shut_down(RST)

    def _read(self):
        if self._is_closed or self._is_reading_paused or not (self.protocol and self._received):
            return
        self.machine.on_system_call("receive")
        data = b""
        while self._received and isinstance(self._received[0], bytes):
            data += self._received.popleft()
        if data:
            self._network.on_received(self)
            self.peer.on_data_read(len(data))
            self.protocol.data_received(data)
            if self._received:
                self._loop.call_soon(self._read)
        elif self._received.popleft() is RST:
            self.shut_down(None, make_error(errno.ECONNRESET))
        elif not self.protocol.eof_received():
            self.close()

    def _resume_writing(self):
        if self._is_writing_paused and not self._is_closed and not self.get_write_buffer_size():
            self._is_writing_paused = False
            self.protocol.resume_writing()

    # The kernel.

    def shut_down(self, last_segment, error=None):
        """Close this end, and send FIN after the data in flight, RST in place of some of it, or nothing."""
        if self._is_closed:
            return
        self._is_closed = True
        del self._network.sockets[self]
        if last_segment is not FIN:
            for _ in range(self._scheduler.random.randint(0, len(self._in_flight))):
                self._in_flight.pop()
        if last_segment:
            self._send(last_segment)
        elif self.peer.get_write_buffer_size():
            self.peer.probe_window()
        self._notify(lambda: self.protocol.connection_lost(error))

    def receive(self, segment):
        if not self._is_closed:
            self._received.append(segment)
            self._notify(self._read)
        elif isinstance(segment, bytes):
            self._send(RST)

    def stall(self, seconds):
        """Delay all that this end sends, as the loss of one segment does."""
        self._stalled_until = self._scheduler.now + seconds

    def probe_window(self):
        """Send an empty segment, as a blocked sender does. A machine that has rebooted answers it with RST."""
        self._send(b"")

    def _notify(self, callback):
        if self.process.is_alive:
            self._loop.call_soon_threadsafe(callback)

    def on_data_read(self, size):
        self._unread_bytes -= size
        if self._is_writing_paused:
            self._notify(self._resume_writing)

    def _send(self, segment):
        if not self._in_flight:
            self._scheduler.call_later(
                self._network.draw_delay(self.machine, self.peer.machine), self._deliver
            )
        self._in_flight.append(segment)

    def _deliver(self):
        if self._network.is_blocked(self.machine, self.peer.machine):
            delay = RETRANSMISSION_SECONDS
        elif self._stalled_until > self._scheduler.now:
            delay = self._stalled_until - self._scheduler.now + STEP
        else:
            for _ in range(min(self._scheduler.random.choice((1, 100)), len(self._in_flight))):
                self.peer.receive(self._in_flight.popleft())
            delay = self._network.draw_delay(self.machine, self.peer.machine)
        if self._in_flight:
            self._scheduler.call_later(delay, self._deliver)
