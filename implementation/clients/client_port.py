"""The port of the clients: connections, sessions, and the way of a request into the order of transactions."""

from __future__ import annotations

import asyncio
import time
from collections import Counter, defaultdict, deque
from dataclasses import dataclass, field
from hmac import compare_digest
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.implementation.clients.connection import ClientConnection, Waiting
from zabcheck.implementation.clients.opcodes import Op
from zabcheck.implementation.clients.sessions import password, session_ids
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.replication import Request

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.clients.database import Database
    from zabcheck.implementation.clients.results import Result
    from zabcheck.implementation.replication import Entry, Replication

LARGEST_FRAME = 0xFFFFF
"""Bytes of a request at most (``jute.maxbuffer``)."""


@dataclass(frozen=True)
class ClientSettings:
    """The settings for clients; times are milliseconds."""

    host: str = "127.0.0.1"
    port: int = 2181
    shortest_timeout: int = 4000
    longest_timeout: int = 40000
    most_connections: int = 60
    """from one address; 0 is any number"""
    largest_frame: int = LARGEST_FRAME
    backlog: int = 512
    words: frozenset[str] = frozenset({"*"})
    """four-letter words that are answered, or ``*``"""
    superuser: str = ""
    """user and hash of the client that may do everything"""
    shown: dict[str, str] = field(default_factory=dict)
    """settings that ``conf`` shows"""


class ClientPort:
    """The listener and the connections of one database; clients are accepted while the server serves."""

    def __init__(self, database: Database, replication: Replication, settings: ClientSettings) -> None:
        self.database = database
        self.replication = replication
        self.settings = settings
        self.connections: set[ClientConnection] = set()
        self.received = self.sent = 0
        self.told: Callable[[str], None] = lambda _: None
        """the listener for lines of the server's log"""
        self._by_session: dict[int, ClientConnection] = {}
        self._asked: defaultdict[int, deque[tuple[Waiting, ClientConnection]]] = defaultdict(deque)
        """requests on their way through the leader, by session (``queuedWriteRequests``)"""
        self._moved: deque[ClientConnection] = deque()
        """connections whose clients came to a leader while transactions were under way, some perhaps theirs"""
        self._per_address: Counter[str] = Counter()
        self._ids = session_ids(replication.server_id, time.time_ns() // 1_000_000)
        self._server: asyncio.Server | None = None
        database.listener = self._applied
        database.sync_listener = self._synced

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
        self.drop_all()
        await asyncio.sleep(0)

    def drop_all(self) -> None:
        """End all connections, as when the server does not serve any more."""
        for connection in tuple(self.connections):
            connection.close()
        self._asked.clear()
        self._moved.clear()

    def admit(self, connection: ClientConnection) -> bool:
        """Count a new connection; false if its address may not have one more (``maxClientCnxns``)."""
        most = self.settings.most_connections
        if most and self._per_address[connection.address] >= most:
            return False
        self._per_address[connection.address] += 1
        self.connections.add(connection)
        return True

    def lost(self, connection: ClientConnection) -> None:
        """Forget a connection that has ended."""
        if connection not in self.connections:
            return
        self.connections.discard(connection)
        self._per_address[connection.address] -= 1
        if not self._per_address[connection.address]:
            del self._per_address[connection.address]
        if self._by_session.get(connection.session) is connection:
            del self._by_session[connection.session]

    def accepts(self, seen: int) -> bool:
        """True if clients are served, and this one, which has seen ``seen``, does not go back in time."""
        return self.replication.is_serving() and seen <= self.database.last_zxid

    def open_session(self, connection: ClientConnection) -> None:
        """Bring a new session into the order; the client is answered when it is applied."""
        connection.session = session = next(self._ids)
        self._by_session[session] = connection
        self.submit(
            connection, Waiting(0, Op.CREATE_SESSION, jute.integer(connection.timeout), (), ordered=True)
        )

    def reconnect(self, connection: ClientConnection, session: int, given: bytes) -> None:
        """Go on with a session that is alive by the word of the leader (``reopenSession``)."""
        if (former := self._by_session.get(session)) is not None:
            former.close()
        connection.session = session
        self._by_session[session] = connection
        if not compare_digest(given, password(session)):
            connection.session_decided(None)
            return

        def decided(alive: bool) -> None:  # noqa: FBT001 - the answer
            connection.since = self.replication.latest
            if connection.since > self.database.last_zxid:
                self._moved.append(connection)
            connection.session_decided(password(session) if alive else None)

        self.replication.revalidate(session, connection.timeout, decided)

    def submit(self, connection: ClientConnection, asked: Waiting) -> None:
        """Bring a client's request into the order; it is answered behind the earlier ones of its session."""
        session, owner = connection.session, self.replication.server_id
        self._asked[session].append((asked, connection))
        self.replication.submit(Request(session, asked.xid, asked.type, asked.body, asked.identities, owner))

    def has_former_requests(self, connection: ClientConnection) -> bool:
        """True while a request may be under way that the session sent through an earlier connection.

        Those with other servers a leader alone knows (``CommitProcessor.pendingRequests``).
        """
        if connection.since > self.database.last_zxid and self.replication.role == "leader":
            return True
        asked = self._asked.get(connection.session)
        return asked is not None and asked[0][1] is not connection

    def _applied(self, zxid: int, entry: Entry, result: Result) -> None:
        connection = self._by_session.get(entry.session)
        if (asking := self._answered(entry.session, entry.cxid, zxid)) is not None:
            if entry.type == Op.CREATE_SESSION:
                asking.session_decided(password(entry.session))
            else:
                asking.applied(zxid, result)
        if entry.type == Op.CLOSE_SESSION and connection is not None:
            connection.close()
        while self._moved and self._moved[0].since <= zxid:
            self._moved.popleft().read_on()

    def _synced(self, session: int, cxid: int) -> None:
        if (asking := self._answered(session, cxid)) is not None:
            asking.synced()

    def _answered(self, session: int, cxid: int, zxid: int | None = None) -> ClientConnection | None:
        """The connection whose request this is the answer to, or ``None`` if it came through another server.

        ``zxid`` is that of a transaction; a ``sync`` has none. A client may count its requests from 1 again when it
        changes servers: what was under way by then is no answer to them.
        An answer that overtakes another fits no request: the client would wait for ever, so its connection ends.
        """
        if not (asked := self._asked.get(session)):
            return None
        fits = (
            each.xid == cxid
            and (each.type == Op.SYNC if zxid is None else each.type != Op.SYNC and by.since < zxid)
            for each, by in asked
        )
        place = next((number for number, fit in enumerate(fits) if fit), None)
        if place is None:
            return None
        if place:
            first = asked[0][0].xid
            self.told(
                f"session 0x{session:x}: the answer to request {cxid} came before that to {first}; "
                "the client is disconnected"
            )
            for _, connection in self._asked.pop(session):
                connection.close()
            return None
        _, connection = asked.popleft()
        if not asked:
            del self._asked[session]
        if (current := self._by_session.get(session)) is not None and current is not connection:
            current.read_on()
        return connection
