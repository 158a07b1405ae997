"""A client that sends and receives raw frames, for requests that a normal client would never make."""

from __future__ import annotations

import socket
import struct
from typing import NamedTuple, Self

from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader


class Reply(NamedTuple):
    xid: int
    zxid: int
    code: int
    body: bytes


class RawClient:
    def __init__(self, port: int, timeout: float = 5) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout)
        self.session = 0
        self.password = bytes(16)
        self.timeout = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, body: bytes) -> None:
        self.socket.sendall(jute.encode_buffer(body))

    def ask(self, xid: int, opcode: int, body: bytes = b"") -> None:
        """Send a request without waiting for the reply."""
        self.send(jute.encode_int(xid) + jute.encode_int(opcode) + body)

    def receive(self) -> bytes | None:
        """Return the next frame, or ``None`` if the connection is closed."""
        try:
            head = self._exactly(4)
            return None if head is None else self._exactly(struct.unpack(">i", head)[0])
        except ConnectionError:
            return None

    def _exactly(self, count: int) -> bytes | None:
        data = b""
        while len(data) < count:
            if not (chunk := self.socket.recv(count - len(data))):
                return None
            data += chunk
        return data

    def reply(self) -> Reply:
        """Read the next reply or watch event."""
        frame = self.receive()
        assert frame is not None
        xid, zxid, code = struct.unpack_from(">iqi", frame)
        return Reply(xid, zxid, code, frame[16:])

    def connect(
        self, seen: int = 0, timeout: int = 1000, session: int = 0, password: bytes = bytes(16)
    ) -> bool:
        """Create or reopen a session; return whether the server responded. ``seen`` is the last zxid seen."""
        request = (
            jute.encode_int(0) + jute.encode_long(seen) + jute.encode_int(timeout) + jute.encode_long(session)
        )
        self.send(request + jute.encode_buffer(password) + jute.encode_bool(False))
        frame = self.receive()
        if frame is None:
            return False
        reader = JuteReader("an answer", frame)
        reader.read_int()
        self.timeout, self.session = reader.read_int(), reader.read_long()
        self.password = reader.read_buffer() or b""
        return True
