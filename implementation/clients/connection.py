"""One connection of a client: frames in, frames out, and the order of the answers (``NIOServerCnxn``).

A client is answered in the order in which it asked, and a read sees the client's earlier writes: it waits until they
are applied (``CommitProcessor``). Reads of other clients do not wait for them.
"""

from __future__ import annotations

import asyncio
from collections import deque
from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.acl import authenticate, is_allowed
from zabcheck.implementation.clients.four_letter_words import COMMANDS, execute_command
from zabcheck.implementation.clients.opcodes import WRITE_OPCODES, EventType, OpCode, Permission
from zabcheck.implementation.clients.reads import ReadRequestHandler
from zabcheck.implementation.errors import ErrorCode, KeeperError

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl
    from zabcheck.implementation.clients.acl import Identities
    from zabcheck.implementation.clients.client_port import ClientPort
    from zabcheck.implementation.clients.results import TxnResult

_REQUEST_HEADER = Struct(">ii")
"""``RequestHeader``: xid and type."""

_REPLY_HEADER = Struct(">iiqi")
"""Length of the frame, then ``ReplyHeader``: xid, zxid, code."""

LEARNER_MODES = ("follower", "observer")
"""Roles in which a ``sync`` goes to the leader; elsewhere it is answered like a read (``matchSyncs``)."""

_EVENT_XID = -1
_SYNC_CONNECTED = 3
"""``KeeperState.SyncConnected``"""

MAX_PENDING_REQUESTS = 1000
"""Requests of one client that wait for their turn; with more, nothing is read from it."""

MAX_PENDING_BYTES = 2**23
"""As `MOST_WAITING`, counted in bytes."""

MAX_WRITE_BUFFER_BYTES = 2**24
"""Bytes that a client may leave unread before it is cut off, as a flood of watches can make them."""

FLUSH_THRESHOLD_BYTES = 2**16
"""Bytes of answers that are sent at once; fewer wait for those that come in the same turn of the loop."""

SESSIONLESS_TIMEOUT = 10.0
"""Seconds that a connection may take to ask for a session (``sessionlessCnxnTimeout``)."""


LINGER_TIMEOUT = 5.0
"""Seconds that a client has to take what was sent to it before its connection is cut."""


@dataclass(slots=True)
class PendingRequest:
    """A request that was not answered yet."""

    xid: int
    type: int
    body: bytes
    identities: Identities
    """of the client when it asked"""
    needs_commit: bool
    """true until the leader's word on it is there, if it needs one (``CommitProcessor.needCommit``)"""


class ClientConnection(asyncio.Protocol):
    """A connection, from its first byte; it becomes that of a session, or answers a four-letter word."""

    def __init__(self, port: ClientPort) -> None:
        self.port = port
        self.session = 0
        self.reopen_zxid = 0
        """the zxid of the last transaction that was under way when the session came here"""
        self.timeout = 0
        self.address = ""
        self.peer = ""
        self.received = self.sent = 0
        self.established = False
        self._identities: Identities = ()
        self._read_handler = ReadRequestHandler(port.database.tree, self, port.database.behavior)
        self._transport: asyncio.Transport | None = None
        self._buffer = bytearray()
        self._unsent = bytearray()
        self._pending: deque[PendingRequest] = deque()
        self._pending_bytes = 0
        self._reading_paused = False
        self._writing_paused = False
        self._connect_pending = False
        self._timer: asyncio.TimerHandle | None = None

    @property
    def outstanding(self) -> int:
        """Requests that wait."""
        return len(self._pending)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """A client connects."""
        assert isinstance(transport, asyncio.Transport)  # noqa: S101 - it is TCP
        self._transport = transport
        name = transport.get_extra_info("peername") or ("unknown", 0)
        self.address, self.peer = name[0], f"/{name[0]}:{name[1]}"
        self._identities = (("ip", self.address),)
        if not self.port.try_register(self):
            self.close()
            return
        self._timer = asyncio.get_running_loop().call_later(SESSIONLESS_TIMEOUT, self.close)

    def connection_lost(self, _: Exception | None) -> None:
        """The client is gone; its session lives on."""
        self._transport = None
        self._pending.clear()
        self._buffer.clear()
        if self._timer is not None:
            self._timer.cancel()
        self._read_handler.remove_all_watches()
        self.port.unregister(self)

    def data_received(self, data: bytes) -> None:
        """Some bytes, of any number of frames."""
        self._buffer += data
        self._process_frames()

    def pause_writing(self) -> None:
        """The client does not read: do not read from it either."""
        self._writing_paused = True
        self._update_flow_control()

    def resume_writing(self) -> None:
        """The client reads again."""
        self._writing_paused = False
        self._update_flow_control()

    def close(self) -> None:
        """End the connection when what was sent is delivered, or after `LINGER`."""
        self._pending.clear()
        if self._transport is None or self._transport.is_closing():
            return
        self._flush()
        self._transport.close()
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(LINGER_TIMEOUT, self._transport.abort)

    def _process_frames(self) -> None:
        at = 0
        buffer = self._buffer
        while not self._reading_paused and self._transport is not None and len(buffer) - at >= 4:
            head = bytes(buffer[at : at + 4])
            if head in COMMANDS and not self.established and not self._connect_pending:
                self._send(execute_command(head.decode(), self.port))
                self.close()
                return
            length = int.from_bytes(head, "big", signed=True)
            if not 0 <= length <= self.port.settings.max_frame_size:
                self.close()
                return
            if len(buffer) - at < 4 + length:
                break
            frame = bytes(buffer[at + 4 : at + 4 + length])
            at += 4 + length
            try:
                self._process_frame(frame)
            except UnreadableError:
                self.close()
                return
        del buffer[:at]

    def _process_frame(self, frame: bytes) -> None:
        self.received += 1
        self.port.received += 1
        if self._transport is None or self._transport.is_closing():
            return
        if self.established:
            self._process_request(frame)
        else:
            self._connect_pending = True
            self._update_flow_control()
            self._process_connect_request(JuteReader("a connect request", frame))

    def _process_connect_request(self, cursor: JuteReader) -> None:
        """The first request, for a session (``ZooKeeperServer.processConnectRequest``)."""
        cursor.read_int()
        seen, timeout, session, password = (
            cursor.read_long(),
            cursor.read_int(),
            cursor.read_long(),
            cursor.read_buffer(),
        )
        if not self.port.can_serve_client(seen):
            self.close()
            return
        settings = self.port.settings
        self.timeout = max(settings.min_session_timeout, min(timeout, settings.max_session_timeout))
        if session:
            self.port.reopen_session(self, session, password or b"")
        else:
            self.port.create_session(self)

    def finish_session_init(self, password: bytes | None) -> None:
        """Answer the request to connect; without a password the session is no more (``finishSessionInit``)."""
        if self._transport is None:
            return
        valid = password is not None
        if self._timer is not None:
            self._timer.cancel()
        record = (
            jute.encode_int(0)
            + jute.encode_int(self.timeout if valid else 0)
            + jute.encode_long(self.session if valid else 0)
            + jute.encode_buffer(password or bytes(16))
            + jute.encode_bool(False)
        )
        self._send(jute.encode_buffer(record))
        if not valid:
            self.close()
            return
        self._read_handler.session = self.session
        self.established, self._connect_pending = True, False
        self._update_flow_control()

    def _process_request(self, frame: bytes) -> None:
        if len(frame) < _REQUEST_HEADER.size:
            self.close()
            return
        xid, kind = _REQUEST_HEADER.unpack_from(frame)
        body = frame[_REQUEST_HEADER.size :]
        self.port.replication.touch_session(self.session, self.timeout)
        if kind not in self.port.database.supported_opcodes:
            self._reply(xid, -1, ErrorCode.UNIMPLEMENTED)
            self.close()
            return
        if kind == OpCode.AUTH:
            self._authenticate(xid, body)
            return
        if kind == OpCode.SASL:  # as without a login configuration
            self._reply(xid, 0, ErrorCode.OK, jute.NULL)
            return
        ordered = kind in WRITE_OPCODES or (
            kind == OpCode.SYNC and self.port.replication.role in LEARNER_MODES
        )
        waiting = PendingRequest(xid, kind, body, self._identities, ordered)
        if ordered:
            self._enqueue(waiting)
            self.port.submit(self, waiting)
        elif not self._check_session():
            return
        elif self._pending or self.port.has_requests_from_old_connection(self):
            self._enqueue(waiting)
        else:
            self._serve_read(waiting)

    def _check_session(self) -> bool:
        """True if the session is alive and here, as far as this server decides on that (``checkSession``).

        A request of a session that is closing is left unanswered: the connection ends with it.
        """
        try:
            self.port.database.check_session(self.session, self.port.replication.server_id)
        except KeeperError as error:
            if error.code == ErrorCode.SESSION_MOVED:
                self.close()
            return False
        return True

    def _enqueue(self, waiting: PendingRequest) -> None:
        self._pending.append(waiting)
        self._pending_bytes += len(waiting.body)
        self._update_flow_control()

    def _dequeue(self) -> PendingRequest:
        self._pending_bytes -= len(self._pending[0].body)
        return self._pending.popleft()

    def _authenticate(self, xid: int, body: bytes) -> None:
        cursor = JuteReader("an auth packet", body)
        cursor.read_int()
        shown = authenticate(cursor.read_string(), cursor.read_buffer(), self.port.settings.super_digest)
        if not shown:
            self._reply(xid, 0, ErrorCode.AUTH_FAILED)
            self.close()
            return
        self._identities = tuple(dict.fromkeys((*self._identities, *shown)))
        self._reply(xid, 0, ErrorCode.OK)

    def _serve_read(self, waiting: PendingRequest) -> None:
        record, code = b"", 0
        try:
            record = self._read_handler.handle(waiting.type, waiting.body, waiting.identities)
        except KeeperError as error:
            code = error.code
        except UnreadableError:
            code = ErrorCode.MARSHALLING_ERROR
        self._reply(waiting.xid, self.port.database.last_zxid, code, record)

    def on_txn_applied(self, zxid: int, result: TxnResult) -> None:
        """Answer the first request that waits: its transaction is applied."""
        if not self._pending:
            return
        if result.code == ErrorCode.SESSION_MOVED:
            self.close()  # the client connects anew, and goes on (ZOOKEEPER-710)
            return
        head = self._dequeue()
        self._reply(head.xid, zxid, 0 if result.multi_results else result.code, result.encode_response())
        if head.type == OpCode.CLOSE_SESSION:
            self.close()
            return
        self.serve_unblocked_reads()

    def on_sync_completed(self) -> None:
        """Answer the first request that waits, a ``sync``: all that was committed before it is applied."""
        if self._pending:
            self._pending[0].needs_commit = False
            self.serve_unblocked_reads()

    def serve_unblocked_reads(self) -> None:
        """Answer reads as far as nothing before them is under way."""
        while self._pending and not (
            self._pending[0].needs_commit or self.port.has_requests_from_old_connection(self)
        ):
            self._serve_read(self._dequeue())
        self._update_flow_control()

    def notify(self, event: EventType, path: str, acl: tuple[Acl, ...], zxid: int = -1) -> None:
        """Tell the client of a change at a node that it watches, if it may read it."""
        answers = self.port.database.behavior
        if not answers.events_need_read or is_allowed(acl, Permission.READ, self._identities):
            record = jute.encode_int(event) + jute.encode_int(_SYNC_CONNECTED) + jute.encode_string(path)
            self._reply(_EVENT_XID, zxid if answers.events_have_zxid else -1, ErrorCode.OK, record)

    def _reply(self, xid: int, zxid: int, code: int, record: bytes = b"") -> None:
        self.sent += 1
        self.port.sent += 1
        self._send(_REPLY_HEADER.pack(16 + len(record), xid, zxid, code) + record)

    def _send(self, data: bytes) -> None:
        if not self._unsent:
            asyncio.get_running_loop().call_soon(self._flush)
        self._unsent += data
        if len(self._unsent) >= FLUSH_THRESHOLD_BYTES:
            self._flush()

    def _flush(self) -> None:
        unsent, self._unsent = self._unsent, bytearray()
        if not unsent or self._transport is None or self._transport.is_closing():
            return
        self._transport.write(unsent)
        if self._transport.get_write_buffer_size() > MAX_WRITE_BUFFER_BYTES:
            self._transport.abort()

    def _update_flow_control(self) -> None:
        """Pause or resume reading, by the requests that wait."""
        many = len(self._pending) >= MAX_PENDING_REQUESTS or self._pending_bytes >= MAX_PENDING_BYTES
        paused = self._writing_paused or self._connect_pending or many
        if paused == self._reading_paused or self._transport is None or self._transport.is_closing():
            return
        self._reading_paused = paused
        if paused:
            self._transport.pause_reading()
            return
        self._transport.resume_reading()
        asyncio.get_running_loop().call_soon(self._process_frames)
