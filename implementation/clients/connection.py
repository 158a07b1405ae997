"""A client connection: framing, the session handshake and response ordering (``NIOServerCnxn``).

Responses are sent in request order. A read waits until the same client's earlier writes are applied
(``CommitProcessor``), but does not wait for the writes of other clients. The server stops reading from a client that
has 1,000 pending requests, 8 MiB of them, or too many unread responses.
"""

import asyncio
from collections import deque
from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.implementation.clients.acl import authenticate, is_allowed
from zabcheck.implementation.clients.four_letter_words import COMMANDS, execute_command
from zabcheck.implementation.clients.ip_scheme import format_client_address
from zabcheck.implementation.clients.opcodes import WRITE_OPCODES, EventType, OpCode, Permission
from zabcheck.implementation.clients.reads import ReadRequestHandler

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl
    from zabcheck.implementation.clients.acl import Identities
    from zabcheck.implementation.clients.client_port import ClientPort
    from zabcheck.implementation.clients.results import TxnResult

# RequestHeader: xid, type.
_REQUEST_HEADER = Struct(">ii")

# Frame length, then ReplyHeader: xid, zxid, error code.
_REPLY_HEADER = Struct(">iiqi")

# In these modes a sync is forwarded to the leader; otherwise it is served like a read (matchSyncs).
LEARNER_MODES = ("follower", "observer")

_EVENT_XID = -1
# KeeperState.SyncConnected.
_SYNC_CONNECTED = 3
# The record type and major version that start a TLS handshake.
_TLS_HANDSHAKE = b"\x16\x03"
_SESSION_MOVED = "the session has moved to another server"

# Reading from a client pauses when its pending requests reach either limit.
MAX_PENDING_REQUESTS = 1000

MAX_PENDING_BYTES = 2**23

# A client that leaves more unread, for example after a flood of watch events, is disconnected.
MAX_WRITE_BUFFER_BYTES = 2**24

# Responses are coalesced until the next event loop iteration or until they reach this size.
FLUSH_THRESHOLD_BYTES = 2**16

# Seconds within which a connection must establish a session (sessionlessCnxnTimeout).
SESSIONLESS_TIMEOUT = 10.0


# Seconds that a closing connection may take to drain its write buffer before it is aborted.
LINGER_TIMEOUT = 5.0


@dataclass(slots=True)
class PendingRequest:
    """A client request that has not been responded to."""

    xid: int
    type: int
    body: bytes
    # The client's identities when it sent the request.
    identities: Identities
    # True while the request awaits a result from the leader (CommitProcessor.needCommit).
    needs_commit: bool


def _describe_invalid_length(head: bytes, limit: int) -> str:
    """Explain why the first four bytes of a frame are not an acceptable length."""
    if head.startswith(_TLS_HANDSHAKE):
        return "the client started a TLS handshake, but TLS is not supported"
    if head.isalpha():
        return f"unsupported four-letter command {head.decode()!r}"
    if (length := int.from_bytes(head, "big", signed=True)) < 0:
        return f"malformed packet (length {length})"
    return f"a packet of {length} bytes exceeds jute.maxbuffer={limit}"


class ClientConnection(asyncio.Protocol):
    """One client's TCP connection, which either carries a session or executes a single four-letter command."""

    def __init__(self, port: ClientPort) -> None:
        self.port = port
        self.session = 0
        # Last zxid in flight when an existing session was reopened on this connection; 0 for a new session.
        self.reopen_zxid = 0
        # Negotiated session timeout, in milliseconds.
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
        """The number of requests that await a response."""
        return len(self._pending)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Register with the client port, and start the timer for establishing a session."""
        assert isinstance(transport, asyncio.Transport)  # noqa: S101 - always TCP
        self._transport = transport
        peer_name = transport.get_extra_info("peername") or ("unknown", 0)
        self.address, self.peer = format_client_address(peer_name[0]), f"/{peer_name[0]}:{peer_name[1]}"
        self._identities = (("ip", self.address),)
        if not self.port.try_register(self):
            self._drop(f"too many connections (maxClientCnxns={self.port.settings.max_client_connections})")
            return
        self._timer = asyncio.get_running_loop().call_later(
            SESSIONLESS_TIMEOUT, self._drop, f"no session within {SESSIONLESS_TIMEOUT:g} seconds"
        )

    def connection_lost(self, _: Exception | None) -> None:
        """Drop pending requests and watches. The session stays alive until it expires."""
        self._transport = None
        self._pending.clear()
        self._buffer.clear()
        if self._timer is not None:
            self._timer.cancel()
        self._read_handler.remove_all_watches()
        self.port.unregister(self)

    def data_received(self, data: bytes) -> None:
        """Buffer ``data`` and process all complete frames."""
        self._buffer += data
        self._process_frames()

    def pause_writing(self) -> None:
        """Apply backpressure: stop reading requests while the client is not reading responses."""
        self._writing_paused = True
        self._update_flow_control()

    def resume_writing(self) -> None:
        """Lift the backpressure applied by `pause_writing`."""
        self._writing_paused = False
        self._update_flow_control()

    def close(self) -> None:
        """Close the connection after flushing buffered responses, or abort it after `LINGER_TIMEOUT`."""
        self._pending.clear()
        if self._transport is None or self._transport.is_closing():
            return
        self._flush()
        self._transport.close()
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(LINGER_TIMEOUT, self._transport.abort)

    def _drop(self, reason: str) -> None:
        """Close the connection and log the reason, unless it is already closing."""
        if self._transport is not None and not self._transport.is_closing():
            self._log_drop(reason)
            self.close()

    def _log_drop(self, reason: str) -> None:
        session = f" (session {to_unsigned64(self.session):#x})" if self.session else ""
        self.port.drops.record(f"the client connection from {self.peer[1:]}{session}", reason)

    def _process_frames(self) -> None:
        """Process complete frames until reading pauses. A malformed frame closes the connection."""
        position = 0
        buffer = self._buffer
        while not self._reading_paused and self._transport is not None and len(buffer) - position >= 4:
            head = bytes(buffer[position : position + 4])
            if head in COMMANDS and not self.established and not self._connect_pending:
                self._send(execute_command(head.decode(), self.port))
                self.close()
                return
            length = int.from_bytes(head, "big", signed=True)
            if not 0 <= length <= self.port.settings.max_frame_size:
                self._drop(_describe_invalid_length(head, self.port.settings.max_frame_size))
                return
            if len(buffer) - position < 4 + length:
                break
            frame = bytes(buffer[position + 4 : position + 4 + length])
            position += 4 + length
            try:
                self._process_frame(frame)
            except UnreadableError as error:
                self._drop(f"malformed packet ({error})")
                return
        del buffer[:position]

    def _process_frame(self, frame: bytes) -> None:
        """Process a frame as the connect request or, once the session is established, as a regular request."""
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

    def _process_connect_request(self, reader: JuteReader) -> None:
        """Negotiate the timeout, then create or reopen a session (``ZooKeeperServer.processConnectRequest``)."""
        reader.read_int()  # protocol version
        last_zxid_seen, timeout, session, password = (
            reader.read_long(),
            reader.read_int(),
            reader.read_long(),
            reader.read_buffer(),
        )
        if not self.port.can_serve_client(last_zxid_seen):
            self._drop(
                f"the client has seen zxid 0x{last_zxid_seen:x}, which this server has not applied"
                if self.port.replication.is_serving()
                else "the server is not serving clients"
            )
            return
        settings = self.port.settings
        self.timeout = max(settings.min_session_timeout, min(timeout, settings.max_session_timeout))
        if session:
            self.port.reopen_session(self, session, password or b"")
        else:
            self.port.create_session(self)

    def finish_session_init(self, password: bytes | None) -> None:
        """Send the connect response. If ``password`` is ``None``, report an expired session and disconnect."""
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
            self._drop("the session has expired, or its password is wrong")
            return
        self._read_handler.session = self.session
        self.established, self._connect_pending = True, False
        self._update_flow_control()

    def _process_request(self, frame: bytes) -> None:
        """Submit a write, or serve a read immediately unless it must wait behind earlier requests."""
        if len(frame) < _REQUEST_HEADER.size:
            self._drop("malformed packet (no request header)")
            return
        xid, opcode = _REQUEST_HEADER.unpack_from(frame)
        body = frame[_REQUEST_HEADER.size :]
        self.port.replication.touch_session(self.session, self.timeout)
        if opcode not in self.port.database.supported_opcodes:
            self._reply(xid, -1, ErrorCode.UNIMPLEMENTED)
            self._drop(f"unknown request type {opcode}")
            return
        if opcode == OpCode.AUTH:
            self._authenticate(xid, body)
            return
        if opcode == OpCode.SASL:  # ZooKeeper's response when SASL is not configured
            self._reply(xid, 0, ErrorCode.OK, jute.NULL)
            return
        needs_commit = opcode in WRITE_OPCODES or (
            opcode == OpCode.SYNC and self.port.replication.role in LEARNER_MODES
        )
        request = PendingRequest(xid, opcode, body, self._identities, needs_commit)
        if needs_commit:
            self._enqueue(request)
            self.port.submit(self, request)
        elif not self._check_session():
            return
        elif self._pending or self.port.has_requests_from_old_connection(self):
            self._enqueue(request)
        else:
            self._serve_read(request)

    def _check_session(self) -> bool:
        """Return whether the session is alive and owned by this server; only a leader can tell (``checkSession``).

        If the session has moved, the connection is closed. If the session is closing, the request gets no response,
        because the connection closes with the session.
        """
        try:
            self.port.database.check_session(self.session, self.port.replication.server_id)
        except KeeperError as error:
            if error.code == ErrorCode.SESSION_MOVED:
                self._drop(_SESSION_MOVED)
            return False
        return True

    def _enqueue(self, request: PendingRequest) -> None:
        """Append a request to the pending queue, pausing reads from the socket if the queue is full."""
        self._pending.append(request)
        self._pending_bytes += len(request.body)
        self._update_flow_control()

    def _dequeue(self) -> PendingRequest:
        """Remove and return the oldest pending request."""
        self._pending_bytes -= len(self._pending[0].body)
        return self._pending.popleft()

    def _authenticate(self, xid: int, body: bytes) -> None:
        """Handle an auth packet: add the new identities, or close the connection if authentication fails."""
        reader = JuteReader("an auth packet", body)
        reader.read_int()
        scheme, secret = reader.read_string(), reader.read_buffer()
        identities = authenticate(scheme, secret, self.port.settings.super_digest, self.address)
        if not identities:
            self._reply(xid, 0, ErrorCode.AUTH_FAILED)
            self._drop(f"authentication failed for the scheme {scheme[:40]!r}")
            return
        self._identities = tuple(dict.fromkeys((*self._identities, *identities)))
        self._reply(xid, 0, ErrorCode.OK)

    def _serve_read(self, request: PendingRequest) -> None:
        """Execute a read request against the local tree and send the response."""
        record, code = b"", 0
        try:
            record = self._read_handler.handle(request.type, request.body, request.identities)
        except KeeperError as error:
            code = error.code
        except UnreadableError:
            code = ErrorCode.MARSHALLING_ERROR
        self._reply(request.xid, self.port.database.last_zxid, code, record)

    def on_txn_applied(self, zxid: int, result: TxnResult) -> None:
        """Respond to the oldest pending request, whose transaction was applied, and serve the reads behind it."""
        if not self._pending:
            return
        if result.code == ErrorCode.SESSION_MOVED:
            self._drop(_SESSION_MOVED)  # makes the client reconnect (ZOOKEEPER-710)
            return
        head = self._dequeue()
        self._reply(head.xid, zxid, 0 if result.multi_results else result.code, result.encode_response())
        if head.type == OpCode.CLOSE_SESSION:
            self.close()
            return
        self.serve_unblocked_reads()

    def on_sync_completed(self) -> None:
        """Respond to the oldest pending request, a ``sync`` that the leader has acknowledged."""
        if self._pending:
            self._pending[0].needs_commit = False
            self.serve_unblocked_reads()

    def serve_unblocked_reads(self) -> None:
        """Serve pending reads in order, up to the first request that must still wait for a commit."""
        while self._pending and not (
            self._pending[0].needs_commit or self.port.has_requests_from_old_connection(self)
        ):
            self._serve_read(self._dequeue())
        self._update_flow_control()

    def notify(self, event: EventType, path: str, acl: tuple[Acl, ...], zxid: int = -1) -> None:
        """Send a watch event to the client, unless the release requires READ permission and ``acl`` denies it."""
        behavior = self.port.database.behavior
        if not behavior.events_need_read or is_allowed(acl, Permission.READ, self._identities):
            record = jute.encode_int(event) + jute.encode_int(_SYNC_CONNECTED) + jute.encode_string(path)
            self._reply(_EVENT_XID, zxid if behavior.events_have_zxid else -1, ErrorCode.OK, record)

    def _reply(self, xid: int, zxid: int, code: int, record: bytes = b"") -> None:
        """Send a ``ReplyHeader`` followed by the response body ``record``."""
        self.sent += 1
        self.port.sent += 1
        self._send(_REPLY_HEADER.pack(16 + len(record), xid, zxid, code) + record)

    def _send(self, data: bytes) -> None:
        """Buffer ``data``, scheduling a flush for the next event loop iteration."""
        if not self._unsent:
            asyncio.get_running_loop().call_soon(self._flush)
        self._unsent += data
        if len(self._unsent) >= FLUSH_THRESHOLD_BYTES:
            self._flush()

    def _flush(self) -> None:
        """Write buffered responses to the socket; abort the connection if the client has fallen too far behind."""
        unsent, self._unsent = self._unsent, bytearray()
        if not unsent or self._transport is None or self._transport.is_closing():
            return
        self._transport.write(unsent)
        if self._transport.get_write_buffer_size() > MAX_WRITE_BUFFER_BYTES:
            self._log_drop(f"more than {MAX_WRITE_BUFFER_BYTES >> 20} MiB of unread responses")
            self._transport.abort()

    def _update_flow_control(self) -> None:
        """Pause reading during the handshake, under backpressure or with too many pending requests; else resume."""
        is_backlogged = len(self._pending) >= MAX_PENDING_REQUESTS or self._pending_bytes >= MAX_PENDING_BYTES
        paused = self._writing_paused or self._connect_pending or is_backlogged
        if paused == self._reading_paused or self._transport is None or self._transport.is_closing():
            return
        self._reading_paused = paused
        if paused:
            self._transport.pause_reading()
            return
        self._transport.resume_reading()
        asyncio.get_running_loop().call_soon(self._process_frames)
