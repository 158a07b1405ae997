"""Clients that pipeline requests, keep their sessions across servers, and record all that they see."""

import asyncio
import struct
import time
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count

from tests.simulation.messages import Request, decode_result, encode_request
from tests.simulation.network import HOST
from tests.simulation.specification import PASSWORD
from zabcheck.formats.jute import JuteReader, encode_buffer
from zabcheck.implementation.clients.opcodes import OpCode

CLIENT_PORT = 1000
SESSION_SECONDS = 2.4
"""The longest session timeout that the servers grant."""
EVENT_XID = -1


@dataclass(eq=False)
class Operation:
    connection: Connection
    xid: int
    # The position among all requests of the client.
    serial: int
    request: Request
    start: float
    # The other fields are set by the reply.
    end: float | None = None
    zxid: int = 0
    result: object = None
    # The watch events that arrived since the previous reply.
    events: list = field(default_factory=list)

    def __str__(self):
        return f"request {self.xid} of {self.connection} ({self.request})"


@dataclass(eq=False)
class Connection:
    client: Client
    server: int
    session: int
    start: float
    # When the server answered the handshake, and with which timeout in milliseconds; 0 means expired.
    answered: float | None = None
    timeout: int = 0
    operations: list = field(default_factory=list)
    # The watch events since the last reply.
    events: list = field(default_factory=list)

    def __str__(self):
        return f"client {self.client.name} on server {self.server}"


class Client:
    """A client of the given servers, whose ``number`` selects its habits. It reports to ``workload``."""

    def __init__(self, name, servers, workload, number):
        self.name, self.servers, self.is_user = name, servers, number % 3 != 2
        # kazoo restarts its xids on each connection; the Java client does not.
        self._restarts_xids = number % 3 != 1
        self._requested_timeout = (2000, 2400, 60_000)[number % 3]
        self.timeout = min(self._requested_timeout, int(SESSION_SECONDS * 1000))
        self.connections, self.last_zxid = [], 0
        self._workload, self._random, self._serials = workload, workload.random, count(1)
        self._session, self._password = 0, bytes(16)
        self._writer, self._pending = None, deque()
        self._paused_until = 0.0
        self._tasks = [asyncio.create_task(job) for job in (self._stay_connected(), self._ping())]

    @property
    def is_running(self):
        return self._writer is not None and time.time() >= self._paused_until

    @property
    def is_connected(self):
        return self.is_running and self.connections[-1].server in self.servers

    @property
    def is_waiting(self):
        return bool(self._pending)

    def send(self, request):
        """Send a request, unless the client is disconnected or paused."""
        if self.is_running:
            connection, serial = self.connections[-1], next(self._serials)
            xid = len(connection.operations) + 1 if self._restarts_xids else serial
            connection.operations.append(
                operation := Operation(connection, xid, serial, request, time.time())
            )
            self._pending.append(operation)
            header = struct.pack(">ii", operation.xid, request.op)
            self._writer.write(encode_buffer(header + encode_request(request)))

    def disconnect(self):
        if self._writer:
            self._writer.close()
            self._writer = None

    def stall(self, seconds):
        if self._writer:
            self._writer.transport.stall(seconds)

    def pause(self, seconds):
        """Send nothing and notice no timeout, as during a long garbage collection."""
        self.send(Request(OpCode.PING))  # its reply renews the timeout
        self._paused_until = time.time() + seconds

    def abandon_session(self):
        if self._writer:
            self._session = 0
            self.disconnect()

    def stop(self):
        self.disconnect()
        for task in self._tasks:
            task.cancel()

    async def _ping(self):
        while True:
            await asyncio.sleep(self.timeout / 3000)
            self.send(Request(OpCode.PING))

    async def _stay_connected(self):
        while True:
            with suppress(OSError, EOFError):
                await self._use_server(self._random.choice(self.servers))
            await asyncio.sleep(self._random.choice((0.001, 0.1, 0.3)))

    async def _use_server(self, server):
        async with asyncio.timeout(SESSION_SECONDS / 4):
            reader, writer = await asyncio.open_connection(HOST, CLIENT_PORT + server)
        try:
            self.connections.append(connection := Connection(self, server, self._session, time.time()))
            fields = struct.pack(">iqiq", 0, self.last_zxid, self._requested_timeout, self._session)
            writer.write(encode_buffer(fields + encode_buffer(self._password) + b"\0"))
            frame = await self._receive(reader)
            connection.timeout, self._session, self._password = struct.unpack_from(">4xiq4x16s", frame)
            connection.answered = time.time()
            if not connection.timeout:
                return
            connection.session = connection.session or self._session
            self._writer = writer
            self._paused_until = 0.0
            if self.is_user:
                self.send(Request(OpCode.AUTH, data=PASSWORD))
            self._workload.on_connected(self)
            while True:
                self._on_frame(connection, await self._receive(reader))
        finally:
            writer.close()
            self._writer = None
            self._pending.clear()

    async def _receive(self, reader):
        async with asyncio.timeout(max(self._paused_until - time.time(), 0) + SESSION_SECONDS * 2 / 3):
            return await reader.readexactly(int.from_bytes(await reader.readexactly(4)))

    def _on_frame(self, connection, frame):
        xid, zxid, code = struct.unpack_from(">iqi", frame)
        if xid == EVENT_XID:
            reader = JuteReader("a watch event", frame[16:])
            event, _state = reader.read_int(), reader.read_int()
            connection.events.append((event, reader.read_string()))
            return
        assert self._pending, f"{connection} got a reply to request {xid}, which is not in flight"
        operation = self._pending.popleft()
        assert xid == operation.xid, f"the reply to request {xid} overtook {operation}"
        operation.end, operation.zxid = time.time(), zxid
        operation.result = decode_result(operation.request.op, code, frame[16:])
        operation.events, connection.events = connection.events, []
        self.last_zxid = max(self.last_zxid, zxid)
        if operation.request.op is OpCode.CLOSE_SESSION:
            self.abandon_session()
        self._workload.on_reply(operation)
