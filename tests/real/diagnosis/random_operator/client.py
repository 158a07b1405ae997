"""One client for each server, which writes to it and reads its state whenever it begins to serve.

`KazooClient` does not fit: it closes its sessions, and a server that has lost transactions refuses it because of its
last zxid. This client uses only kazoo's encoding.
"""

from __future__ import annotations

import re
import socket
import struct
import threading
import time
from contextlib import suppress
from datetime import datetime
from itertools import count
from typing import TYPE_CHECKING

from kazoo.protocol.serialization import Connect, Create, GetChildren, ReplyHeader, Sync
from kazoo.security import OPEN_ACL_UNSAFE

from tests.real.diagnosis.cluster import PROBE_SECONDS, parse_srvr
from tests.real.diagnosis.random_operator.truth import Epoch

if TYPE_CHECKING:
    import random

    from tests.real.diagnosis.cluster import Server

SESSION_MILLIS = 3_600_000  # longer than a run
NO_SESSION = (0, bytes(16))
# A leader logs this line just before it serves. It is the only line that the oracle reads: it orders the epochs, and
# reveals those that ended before a client saw them.
ESTABLISHED = re.compile(rb"^(\S+ \S+) .*Have quorum of supporters.* zxid: 0x(\w+)$", re.MULTILINE)


class Client(threading.Thread):
    def __init__(self, server: Server, rng: random.Random, *, is_bursty: bool) -> None:
        super().__init__(daemon=True)
        self.server = server
        self.applied: dict[str, float] = {}
        self.acknowledged: dict[str, int] = {}
        """the zxid in the response to each create"""
        self.voters_at_start: list[list[int]] = []
        self.mode: str | None = None
        """``None`` unless the server serves, and its state has been read"""
        self.tree: set[str] | None = None
        """set once the writes have ended"""
        self.is_writing = True
        self.is_closed = False
        self.error: Exception | None = None
        self.burst = threading.Event()
        self._rng = rng
        self._is_bursty = is_bursty
        self._session = NO_SESSION
        self._serials = count(1)
        self._last_zxid = 0
        self._epochs: dict[int, Epoch] = {}

    def list_epochs(self) -> list[Epoch]:
        """Return the epochs that this server has established as the leader."""
        epochs = []
        for line in ESTABLISHED.finditer(self.server.log.read_bytes()):
            start = sum(offset <= line.start() for offset in self.server.start_offsets) - 1
            established = datetime.fromisoformat(line[1].decode()).timestamp()
            epoch = Epoch(int(line[2], 16) >> 32, self.server.sid, established, self.voters_at_start[start])
            epochs.append(self._epochs.setdefault(line.start(), epoch))
        return epochs

    def run(self) -> None:
        try:
            while not self.is_closed:
                if self.server.is_running:
                    with suppress(OSError), self._open() as self._stream:
                        self._use_connection()
                self.mode = self.tree = None
                time.sleep(0.15)
        except Exception as error:  # noqa: BLE001 - the main thread fails the run
            self.error = error

    def _open(self) -> socket.socket:
        return socket.create_connection((self.server.ip, self.server.client_port), timeout=PROBE_SECONDS)

    def _use_connection(self) -> None:
        """Read and write until the connection ends. A server closes its connections when it leaves an epoch."""
        self._send(Connect(0, 0, SESSION_MILLIS, *self._session, False).serialize())
        response, _ = Connect.deserialize(self._receive(), 0)
        if response.time_out <= 0:
            self._session = NO_SESSION
            return
        self._session = (response.session_id, response.passwd)
        self.applied.setdefault(hex(response.session_id), time.time())
        mode = parse_srvr(self._ask("srvr")).get("Mode")
        epoch = self.list_epochs()[-1] if mode == "leader" else None
        sessions = self._read_sessions() if epoch else set()
        tree = self._read_tree()  # also proves that the server is still in the epoch of this connection
        if epoch and epoch.state is None:
            epoch.state = sorted(tree | sessions)
        self.mode = mode
        while not self.is_closed:
            is_burst = self.burst.wait(self._rng.uniform(0.1, 0.4))
            self.burst.clear()
            if not self.is_writing:
                self._request(Sync("/"))
                self._read_reply()
                self.tree = self._read_tree()
            elif is_burst or not self._is_bursty or self._rng.random() < 0.08:
                self._write(self._rng.randint(3, 20) if is_burst or self._is_bursty else 1, epoch)
            else:
                self._request(Sync("/"))  # notices a closed connection
                self._read_reply()

    def _write(self, number: int, epoch: Epoch | None) -> None:
        paths = [f"/s{self.server.sid}-{next(self._serials)}" for _ in range(number)]
        began = time.time()
        for path in paths:
            self._request(Create(path, path.encode(), OPEN_ACL_UNSAFE, 0))
        for path in paths:
            self._read_reply()
            self.applied.setdefault(path, time.time())
            self.acknowledged[path] = self._last_zxid
            if epoch:
                epoch.last_acknowledged = began

    def _read_tree(self) -> set[str]:
        self._request(GetChildren("/", None))
        tree = {f"/{name}" for name in GetChildren.deserialize(self._read_reply(), 0)} - {"/zookeeper"}
        self.applied = dict.fromkeys(tree, time.time()) | self.applied
        return tree

    def _read_sessions(self) -> set[str]:
        """Return the leader's sessions. One ``dump`` can miss a session whose expiry time changes meanwhile."""
        dumps = [self._ask("dump").partition("ephemeral nodes dump") for _ in range(3)]
        if not all(heading for _, heading, _ in dumps):
            raise ConnectionError("incomplete dump")
        return {session for text, _, _ in dumps for session in re.findall(r"0x[0-9a-f]+", text)}

    def _ask(self, command: str) -> str:
        with self._open() as stream:
            stream.sendall(command.encode())
            return b"".join(iter(lambda: stream.recv(65536), b"")).decode()

    def _request(self, request: Create | GetChildren | Sync) -> None:
        self._send(struct.pack(">ii", next(self._serials), request.type) + request.serialize())

    def _read_reply(self) -> bytes:
        reply = self._receive()
        header, offset = ReplyHeader.deserialize(reply, 0)
        if header.err:
            raise ConnectionError(f"error {header.err}")
        self._last_zxid = header.zxid
        return reply[offset:]

    def _send(self, message: bytes) -> None:
        self._stream.sendall(struct.pack(">i", len(message)) + message)

    def _receive(self) -> bytes:
        return self._read_exactly(int.from_bytes(self._read_exactly(4)))

    def _read_exactly(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (chunk := self._stream.recv(size - len(data))):
                raise ConnectionError("closed by the server")
            data += chunk
        return data
