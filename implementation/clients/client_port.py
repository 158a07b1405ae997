"""The port of the clients: connections, sessions, and the way of a request into the order of transactions."""

from __future__ import annotations

import asyncio
import time
from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field
from hmac import compare_digest
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.implementation.clients.connection import ClientConnection, PendingRequest
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.clients.sessions import generate_password, generate_session_ids
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.replication import Request

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.clients.database import Database
    from zabcheck.implementation.clients.results import TxnResult
    from zabcheck.implementation.replication import Replication, TxnEntry

DEFAULT_MAX_FRAME_SIZE = 0xFFFFF
"""Bytes of a request at most (``jute.maxbuffer``)."""


@dataclass(frozen=True)
class ClientSettings:
    """The settings for clients; times are milliseconds."""

    host: str = "127.0.0.1"
    port: int = 2181
    min_session_timeout: int = 4000
    max_session_timeout: int = 40000
    max_client_connections: int = 60
    """from one address; 0 is any number"""
    max_frame_size: int = DEFAULT_MAX_FRAME_SIZE
    backlog: int = 512
    command_whitelist: frozenset[str] = frozenset({"*"})
    """four-letter words that are answered, or ``*``"""
    super_digest: str = ""
    """user and hash of the client that may do everything"""
    conf_values: dict[str, str] = field(default_factory=dict)
    """settings that ``conf`` shows"""


class ClientPort:
    """The listener and the connections of one database; clients are accepted while the server serves."""

    def __init__(self, database: Database, replication: Replication, settings: ClientSettings) -> None:
        self.database = database
        self.replication = replication
        self.settings = settings
        self.connections: set[ClientConnection] = set()
        self.received = self.sent = 0
        self.log: Callable[[str], None] = lambda _: None
        """the listener for lines of the server's log"""
        self._by_session: dict[int, ClientConnection] = {}
        self._pending_by_session: defaultdict[int, deque[tuple[PendingRequest, ClientConnection]]] = (
            defaultdict(deque)
        )
        """requests on their way through the leader, by session (``queuedWriteRequests``)"""
        self._moved_connections: deque[ClientConnection] = deque()
        """connections whose clients came to a leader while transactions were under way, some perhaps theirs"""
        self._connections_per_address: Counter[str] = Counter()
        self._session_ids = generate_session_ids(replication.server_id, time.time_ns() // 1_000_000)
        self._server: asyncio.Server | None = None
        database.on_txn_applied = self._on_txn_applied
        database.on_sync_completed = self._on_sync_completed

    async def start(self) -> int:
        """Listen; the number of the port."""
        settings = self.settings
        try:
            self._server = await asyncio.get_running_loop().create_server(
                lambda: ClientConnection(self), settings.host, settings.port, backlog=settings.backlog
            )
        except OSError as error:
            reason = str(error.strerror or error).rpartition(": ")[2]  # without the address again
            raise ServerError(f"cannot listen to {settings.host}:{settings.port}: {reason}") from error
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def stop(self) -> None:
        """Accept nobody more, and end all connections."""
        if self._server is not None:
            self._server.close()
        self.close_connections()
        await asyncio.sleep(0)

    def close_connections(self) -> None:
        """End all connections, as when the server does not serve any more."""
        for connection in tuple(self.connections):
            connection.close()
        self._pending_by_session.clear()
        self._moved_connections.clear()

    def try_register(self, connection: ClientConnection) -> bool:
        """Count a new connection; false if its address may not have one more (``maxClientCnxns``)."""
        most = self.settings.max_client_connections
        if most and self._connections_per_address[connection.address] >= most:
            return False
        self._connections_per_address[connection.address] += 1
        self.connections.add(connection)
        return True

    def unregister(self, connection: ClientConnection) -> None:
        """Forget a connection that has ended."""
        if connection not in self.connections:
            return
        self.connections.discard(connection)
        self._connections_per_address[connection.address] -= 1
        if not self._connections_per_address[connection.address]:
            del self._connections_per_address[connection.address]
        if self._by_session.get(connection.session) is connection:
            del self._by_session[connection.session]

    def can_serve_client(self, seen: int) -> bool:
        """True if clients are served, and this one, which has seen ``seen``, does not go back in time."""
        return self.replication.is_serving() and seen <= self.database.last_zxid

    def create_session(self, connection: ClientConnection) -> None:
        """Bring a new session into the order; the client is answered when it is applied."""
        connection.session = session = next(self._session_ids)
        self._by_session[session] = connection
        self.submit(
            connection,
            PendingRequest(
                0, OpCode.CREATE_SESSION, jute.encode_int(connection.timeout), (), needs_commit=True
            ),
        )

    def reopen_session(self, connection: ClientConnection, session: int, given: bytes) -> None:
        """Go on with a session that is alive by the word of the leader (``reopenSession``)."""
        if (former := self._by_session.get(session)) is not None:
            former.close()
        connection.session = session
        self._by_session[session] = connection
        if not compare_digest(given, generate_password(session)):
            connection.finish_session_init(None)
            return

        def decided(alive: bool) -> None:  # noqa: FBT001 - the answer
            connection.reopen_zxid = self.replication.last_seen_zxid
            if connection.reopen_zxid > self.database.last_zxid:
                self._moved_connections.append(connection)
            connection.finish_session_init(generate_password(session) if alive else None)

        self.replication.revalidate_session(session, connection.timeout, decided)

    def submit(self, connection: ClientConnection, asked: PendingRequest) -> None:
        """Bring a client's request into the order; it is answered behind the earlier ones of its session."""
        session, owner = connection.session, self.replication.server_id
        self._pending_by_session[session].append((asked, connection))
        self.replication.submit(Request(session, asked.xid, asked.type, asked.body, asked.identities, owner))

    def has_requests_from_old_connection(self, connection: ClientConnection) -> bool:
        """True while a request may be under way that the session sent through an earlier connection.

        Those with other servers a leader alone knows (``CommitProcessor.pendingRequests``).
        """
        if connection.reopen_zxid > self.database.last_zxid and self.replication.role == "leader":
            return True
        asked = self._pending_by_session.get(connection.session)
        return asked is not None and asked[0][1] is not connection

    def _on_txn_applied(self, zxid: int, entry: TxnEntry, result: TxnResult) -> None:
        connection = self._by_session.get(entry.session)
        if (asking := self._pop_pending_request(entry.session, entry.cxid, zxid)) is not None:
            if entry.type == OpCode.CREATE_SESSION:
                asking.finish_session_init(generate_password(entry.session))
            else:
                asking.on_txn_applied(zxid, result)
        if entry.type == OpCode.CLOSE_SESSION and connection is not None:
            connection.close()
        while self._moved_connections and self._moved_connections[0].reopen_zxid <= zxid:
            self._moved_connections.popleft().serve_unblocked_reads()

    def _on_sync_completed(self, session: int, cxid: int) -> None:
        if (asking := self._pop_pending_request(session, cxid)) is not None:
            asking.on_sync_completed()

    def _pop_pending_request(
        self, session: int, cxid: int, zxid: int | None = None
    ) -> ClientConnection | None:
        """The connection whose request this is the answer to, or ``None`` if it came through another server.

        ``zxid`` is that of a transaction; a ``sync`` has none. A client may count its requests from 1 again when it
        changes servers: what was under way by then is no answer to them.
        An answer that overtakes another fits no request: the client would wait for ever, so its connection ends.
        """
        if not (asked := self._pending_by_session.get(session)):
            return None
        fits = (
            each.xid == cxid
            and (
                each.type == OpCode.SYNC
                if zxid is None
                else each.type != OpCode.SYNC and by.reopen_zxid < zxid
            )
            for each, by in asked
        )
        place = next((number for number, fit in enumerate(fits) if fit), None)
        if place is None:
            return None
        if place:
            first = asked[0][0].xid
            self.log(
                f"session 0x{session:x}: the answer to request {cxid} came before that to {first}; "
                "the client is disconnected"
            )
            for _, connection in self._pending_by_session.pop(session):
                connection.close()
            return None
        _, connection = asked.popleft()
        if not asked:
            del self._pending_by_session[session]
        if (current := self._by_session.get(session)) is not None and current is not connection:
            current.serve_unblocked_reads()
        return connection
