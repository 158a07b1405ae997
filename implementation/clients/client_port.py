"""The client port: accepts connections, attaches them to sessions and routes responses to pending requests."""

import asyncio
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from hmac import compare_digest
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.implementation.clients.connection import ClientConnection, PendingRequest
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.clients.sessions import generate_password, generate_session_ids
from zabcheck.implementation.drop_log import DropLog
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.replication import Request

if TYPE_CHECKING:
    from zabcheck.implementation.clients.database import Database
    from zabcheck.implementation.clients.results import TxnResult
    from zabcheck.implementation.replication import Replication, TxnEntry

# Limit on the size of a request, in bytes (jute.maxbuffer).
DEFAULT_MAX_FRAME_SIZE = 0xFFFFF


@dataclass(frozen=True)
class ClientSettings:
    """The settings of the client port. Timeouts are in milliseconds."""

    host: str = "127.0.0.1"
    port: int = 2181
    min_session_timeout: int = 4000
    max_session_timeout: int = 40000
    # Per client address; 0 means unlimited.
    max_client_connections: int = 60
    max_frame_size: int = DEFAULT_MAX_FRAME_SIZE
    backlog: int = 512
    # Enabled four-letter commands; "*" enables all.
    command_whitelist: frozenset[str] = frozenset({"*"})
    # The superuser's "user:hash", or empty.
    super_digest: str = ""
    # The settings reported by the conf command.
    conf_values: dict[str, str] = field(default_factory=dict)


class ClientPort:
    """The listening socket and client connections of one server (``ServerCnxnFactory``).

    The constructor registers the port as the database's ``on_txn_applied`` and ``on_sync_completed`` callbacks.
    Sessions are accepted only while ``replication`` is serving.
    """

    def __init__(self, database: Database, replication: Replication, settings: ClientSettings) -> None:
        self.database = database
        self.replication = replication
        self.settings = settings
        self.connections: set[ClientConnection] = set()
        self.received = self.sent = 0
        # Receives lines for the server's log. Assigned by the server's run() method.
        self.log: Callable[[str], None] = lambda _: None
        self.drops = DropLog(lambda line: self.log(line))  # noqa: PLW0108 - `log` is assigned later
        self._by_session: dict[int, ClientConnection] = {}
        # Submitted requests that await their result, in submission order (queuedWriteRequests).
        self._pending_by_session: defaultdict[int, deque[tuple[PendingRequest, ClientConnection]]] = (
            defaultdict(deque)
        )
        # Connections that reopened a session while transactions were in flight, in reopen_zxid order. On a leader
        # their reads are blocked until those transactions are applied, since some may belong to the session.
        self._moved_connections: deque[ClientConnection] = deque()
        self._connections_per_address: Counter[str] = Counter()
        self._session_ids = generate_session_ids(replication.server_id, time.time_ns() // 1_000_000)
        self._server: asyncio.Server | None = None
        database.on_txn_applied = self._on_txn_applied
        database.on_sync_completed = self._on_sync_completed

    async def start(self) -> int:
        """Start listening and return the bound port number."""
        settings = self.settings
        try:
            self._server = await asyncio.get_running_loop().create_server(
                lambda: ClientConnection(self), settings.host, settings.port, backlog=settings.backlog
            )
        except OSError as error:
            reason = str(error.strerror or error).rpartition(": ")[2]  # drop asyncio's copy of the address
            raise ServerError(f"cannot listen on {settings.host}:{settings.port}: {reason}") from error
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def stop(self) -> None:
        """Stop listening and close all connections."""
        if self._server is not None:
            self._server.close()
        self.close_connections()
        self.drops.flush()
        await asyncio.sleep(0)

    def close_connections(self) -> None:
        """Close all connections and drop their pending requests, as when the server stops serving."""
        for connection in tuple(self.connections):
            connection.close()
        self._pending_by_session.clear()
        self._moved_connections.clear()

    def try_register(self, connection: ClientConnection) -> bool:
        """Register a new connection; return ``False`` if its address has reached ``maxClientCnxns``."""
        limit = self.settings.max_client_connections
        if limit and self._connections_per_address[connection.address] >= limit:
            return False
        self._connections_per_address[connection.address] += 1
        self.connections.add(connection)
        return True

    def unregister(self, connection: ClientConnection) -> None:
        """Remove a closed connection, if it was registered. Its session stays alive."""
        if connection not in self.connections:
            return
        self.connections.discard(connection)
        self._connections_per_address[connection.address] -= 1
        if not self._connections_per_address[connection.address]:
            del self._connections_per_address[connection.address]
        if self._by_session.get(connection.session) is connection:
            del self._by_session[connection.session]

    def can_serve_client(self, last_zxid_seen: int) -> bool:
        """Return whether the server is serving and has applied the last zxid that the client has seen."""
        return self.replication.is_serving() and last_zxid_seen <= self.database.last_zxid

    def create_session(self, connection: ClientConnection) -> None:
        """Submit a ``createSession`` request. The client gets its response when the transaction is applied."""
        connection.session = session = next(self._session_ids)
        self._by_session[session] = connection
        self.submit(
            connection,
            PendingRequest(
                0, OpCode.CREATE_SESSION, jute.encode_int(connection.timeout), (), needs_commit=True
            ),
        )

    def reopen_session(self, connection: ClientConnection, session: int, client_password: bytes) -> None:
        """Attach an existing session to ``connection`` if the password matches and the leader validates it."""
        if (old_connection := self._by_session.get(session)) is not None:
            old_connection.close()
        connection.session = session
        self._by_session[session] = connection
        if not compare_digest(client_password, generate_password(session)):
            connection.finish_session_init(None)
            return

        def on_revalidated(alive: bool) -> None:  # noqa: FBT001 - callback signature
            connection.reopen_zxid = self.replication.last_seen_zxid
            if connection.reopen_zxid > self.database.last_zxid:
                self._moved_connections.append(connection)
            connection.finish_session_init(generate_password(session) if alive else None)

        self.replication.revalidate_session(session, connection.timeout, on_revalidated)

    def submit(self, connection: ClientConnection, request: PendingRequest) -> None:
        """Submit a request for replication. Responses within a session are sent in submission order."""
        session, owner = connection.session, self.replication.server_id
        self._pending_by_session[session].append((request, connection))
        self.replication.submit(
            Request(session, request.xid, request.type, request.body, request.identities, owner)
        )

    def has_requests_from_old_connection(self, connection: ClientConnection) -> bool:
        """Return whether a request that the session sent on an earlier connection may still be in flight.

        Only a leader takes into account requests sent through other servers (``CommitProcessor.pendingRequests``).
        """
        if connection.reopen_zxid > self.database.last_zxid and self.replication.role == "leader":
            return True
        pending = self._pending_by_session.get(connection.session)
        return pending is not None and pending[0][1] is not connection

    def _on_txn_applied(self, zxid: int, entry: TxnEntry, result: TxnResult) -> None:
        """Respond to the request behind an applied transaction, close an ended session and unblock waiting reads."""
        connection = self._by_session.get(entry.session)
        if (requester := self._pop_pending_request(entry.session, entry.cxid, zxid)) is not None:
            if entry.type == OpCode.CREATE_SESSION:
                requester.finish_session_init(generate_password(entry.session))
            else:
                requester.on_txn_applied(zxid, result)
        if entry.type == OpCode.CLOSE_SESSION and connection is not None:
            connection.close()
        while self._moved_connections and self._moved_connections[0].reopen_zxid <= zxid:
            self._moved_connections.popleft().serve_unblocked_reads()

    def _on_sync_completed(self, session: int, cxid: int) -> None:
        """Respond to the pending ``sync`` with this session and cxid, if there is one."""
        if (requester := self._pop_pending_request(session, cxid)) is not None:
            requester.on_sync_completed()

    def _pop_pending_request(
        self, session: int, cxid: int, zxid: int | None = None
    ) -> ClientConnection | None:
        """Remove the pending request that a result belongs to and return its connection, or ``None`` if none matches.

        ``zxid`` is that of the transaction, or ``None`` for a ``sync``. A client may restart its cxids when it
        changes servers, so transactions that were in flight at that time match no request.

        If the match is not the session's oldest request, the results are out of order and the client would wait
        forever. The session's connections are then closed.
        """
        if not (pending := self._pending_by_session.get(session)):
            return None
        matches = (
            request.xid == cxid
            and (
                request.type == OpCode.SYNC
                if zxid is None
                else request.type != OpCode.SYNC and sender.reopen_zxid < zxid
            )
            for request, sender in pending
        )
        index = next((i for i, is_match in enumerate(matches) if is_match), None)
        if index is None:
            return None
        if index:
            first = pending[0][0].xid
            self.log(
                f"session {to_unsigned64(session):#x}: the response to request {cxid} overtook "
                f"the response to request {first}; disconnecting the client"
            )
            for _, connection in self._pending_by_session.pop(session):
                connection.close()
            return None
        _, connection = pending.popleft()
        if not pending:
            del self._pending_by_session[session]
        if (current := self._by_session.get(session)) is not None and current is not connection:
            current.serve_unblocked_reads()
        return connection
