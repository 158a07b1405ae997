"""Records random histories of real clients, and checks that the model of the service allows them.

Each client sends one request at a time and records the responses in connection order. The transaction logs give the
total order of all writes, including those whose responses were lost.
"""

from __future__ import annotations

import select
import threading
import time
from bisect import bisect_left
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import TYPE_CHECKING, Any

from kazoo.exceptions import EXCEPTIONS, NoNodeError
from kazoo.protocol import serialization as wire
from kazoo.protocol.states import ZnodeStat
from kazoo.security import OPEN_ACL_UNSAFE

from tests.implementation.raw_client import RawClient, Reply
from zabcheck.checker import Answer, Id
from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.streams.source import source_from_file
from zabcheck.formats.transactions import CloseSessionTxn, CreateSessionTxn, ErrorTxn, decode_txn
from zabcheck.model.recipes.replica import (
    Replica,
    Server,
    _advance_to_read,
    _enumerate_reads,
    _iterate_server_states,
)
from zabcheck.model.recipes.requests import Sync
from zabcheck.model.recipes.service import Session
from zabcheck.model.recipes.tree import Change, Tree, close_session, prepare_write
from zabcheck.testing.kazoo.connection import EVENT_TYPE_CODES, KAZOO_ERRORS, translate_request

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from pathlib import Path
    from random import Random

    from zabcheck.formats.transactions import DecodedTxn

FOLDERS = ("/a", "/b")
READS = (wire.GetData, wire.Exists, wire.GetChildren)
SESSION_ERRORS = (-112, -118)  # expired or moved; the server closes the connection too
LISTEN_SECONDS = 0.03  # how long a client waits for events before its next request
SESSION_TIMEOUT_MS = 3000


@dataclass(frozen=True)
class Exchange:
    """A request, its response, and the watch events since the previous response."""

    session: int
    xid: int
    request: Any
    answer: Any  # None if the connection was lost
    events: tuple[tuple[int, str], ...]  # type and path
    zxid: int  # the last transaction that the server had applied when it responded
    begun: float  # on the monotonic clock, which all clients share
    ended: float

    def __str__(self) -> str:
        return f"{self.session:#x} {self.request}: {self.answer} at {self.zxid:#x}, after the events {self.events}"


def choose_request(random: Random) -> Any:
    """Return a random request on a few shared nodes, so that clients conflict."""
    folder = random.choice(FOLDERS)
    path = random.choice((folder, f"{folder}/x", f"{folder}/y"))
    value = str(random.randrange(9)).encode()
    write = random.choice(
        (
            wire.Create(path, value, OPEN_ACL_UNSAFE, random.choice((0, 1)) * (path != folder)),
            wire.Create(f"{folder}/n-", value, OPEN_ACL_UNSAFE, random.choice((2, 3))),
            wire.Delete(path, random.choice((-1, -1, 0))),
            wire.SetData(path, value, random.choice((-1, -1, 1))),
        )
    )
    parts = (
        write,
        wire.CheckVersion(path, random.choice((-1, 0))),
        wire.Create(f"{folder}/x", value, OPEN_ACL_UNSAFE, 0),
        wire.Delete(f"{folder}/x", -1),
    )
    multi = wire.Transaction(tuple(random.sample(parts, random.randrange(1, 5))))
    read = random.choice(READS)(path, random.random() < 0.6)
    return random.choices((read, write, multi, wire.Sync("/")), (8, 5, 3, 1))[0]


class Client(threading.Thread):
    """A client that sends random requests, and reconnects to a random server after a connection loss."""

    def __init__(self, ports: Sequence[int], random: Random) -> None:
        super().__init__(daemon=True)
        self.history: list[Exchange] = []
        self._ports = ports
        self._random = random
        self._over = threading.Event()
        self._raw: RawClient | None = None
        self._session, self._password = 0, bytes(16)
        self._seen = self._xid = 0
        self._events: list[tuple[int, str]] = []

    def run(self) -> None:
        while not self._over.is_set():
            if (raw := self._connected()) is None:
                continue
            self._ask(raw, choose_request(self._random))
            if self._raw and self._random.random() < 0.05:
                self._leave(raw)
            elif self._raw and self._random.random() < 0.3:
                self._listen(raw)

    def end(self) -> None:
        self._over.set()
        self.join()
        if self._raw is not None:
            self._raw.socket.close()

    def _connected(self) -> RawClient | None:
        """Return the connection, or ``None`` if one attempt to connect failed."""
        if self._raw is None:
            try:
                raw = RawClient(self._random.choice(self._ports), timeout=2)
            except OSError:
                time.sleep(0.05)
                return None
            if raw.connect(self._seen, SESSION_TIMEOUT_MS, self._session, self._password):
                self._session, self._password = raw.session, raw.password
            if raw.session:
                self._raw = raw
            else:
                raw.socket.close()
                time.sleep(0.05)
        return self._raw

    def _listen(self, raw: RawClient) -> None:
        try:
            while select.select([raw.socket], [], [], LISTEN_SECONDS)[0]:
                self._hear(raw.reply())
        except OSError, AssertionError:
            self._lose(raw, None)

    def _hear(self, reply: Reply) -> None:
        event, _ = wire.Watch.deserialize(reply.body, 0)
        self._events.append((event.type, event.path))

    def _leave(self, raw: RawClient) -> None:
        """Drop the connection, half of the time after closing the session."""
        ends = self._random.random() < 0.5
        if ends:
            self._ask(raw, wire.Close())
        self._lose(raw, None)
        if ends:
            self._session, self._password = 0, bytes(16)

    def _lose(self, raw: RawClient, request: Any, begun: float = 0.0) -> None:
        raw.socket.close()
        self._raw = None
        self._note(request, None, 0, begun)

    def _ask(self, raw: RawClient, request: Any) -> None:
        begun = time.monotonic()
        self._xid += 1
        try:
            raw.ask(self._xid, request.type, bytes(request.serialize()))
            while (reply := raw.reply()).xid == -1:
                self._hear(reply)
        except OSError, AssertionError:
            self._lose(raw, request, begun)
            return
        self._seen = max(self._seen, reply.zxid)
        if reply.code in SESSION_ERRORS:
            self._lose(raw, request, begun)
            return
        if reply.code:
            answer: Any = EXCEPTIONS[reply.code]
        else:
            answer = request.deserialize(reply.body, 0) if hasattr(request, "deserialize") else True
        self._note(request, answer, reply.zxid, begun)

    def _note(self, request: Any, answer: Any, zxid: int, begun: float) -> None:
        events, self._events = tuple(self._events), []
        exchange = Exchange(self._session, self._xid, request, answer, events, zxid, begun, time.monotonic())
        self.history.append(exchange)


def read_transactions(folder: Path) -> list[DecodedTxn]:
    """Return the transactions of all servers' logs, in zxid order."""
    found = {}
    for path in folder.glob("s*/data/version-2/log.*"):
        for _, _, payload in TxnLogReader(source_from_file(path)):
            transaction = decode_txn(payload, path.name)
            found[transaction.zxid] = transaction
    return [found[zxid] for zxid in sorted(found)]


class HistoryChecker:
    """Replays the transaction log on the model's leader, then each client's history on a model replica."""

    def __init__(self, histories: Sequence[Sequence[Exchange]], log: Sequence[DecodedTxn]) -> None:
        self._histories = histories
        self.sessions: dict[int, Session] = {}  # by real session id
        for number, history in enumerate(histories):
            for session in dict.fromkeys(exchange.session for exchange in history if exchange.session):
                self.sessions[session] = Session(Id(f"c{number + 1}"), len(self.sessions) + 1)
        self._begun: dict[int, int] = {}  # session id -> zxid of its createSession
        self._changes: dict[int, Change] = {}
        self._own: dict[int, tuple[int, int]] = {}  # zxid -> session id and xid of the request
        self._decide(log)
        every = sorted((exchange.ended, exchange.zxid) for history in histories for exchange in history)
        self._times = [ended for ended, _ in every]
        # The newest zxid that any client had observed by each of these times.
        self._shown_by = [0, *accumulate((zxid for _, zxid in every), max)]

    def _decide(self, log: Sequence[DecodedTxn]) -> None:
        requests = {
            (exchange.session, exchange.xid): exchange.request
            for history in self._histories
            for exchange in history
            if exchange.request
        }
        tree = Tree(frozenset())
        for txn in log:
            session = self.sessions.get(txn.session)
            if isinstance(txn.body, CreateSessionTxn):
                self._begun[txn.session] = txn.zxid
                continue
            if isinstance(txn.body, ErrorTxn) and txn.body.error in SESSION_ERRORS:
                continue
            if isinstance(txn.body, CloseSessionTxn):
                tree, change = close_session(tree, session)
                if txn.body.paths:  # the order in which a server deletes them is its own
                    assert set(txn.body.paths) == set(change.effects)
                    change = replace(change, effects=txn.body.paths)
            else:
                tree, change = prepare_write(
                    tree, session, translate_request(requests[txn.session, txn.cxid])[0]
                )
                self._own[txn.zxid] = txn.session, txn.cxid
            self._changes[txn.zxid] = change

    def contradictions(self) -> Iterator[str]:
        """Yield, for each client, the first response that the model does not allow."""
        for history in self._histories:
            server, fed, session = Server(Replica(frozenset())), 0, 0
            for exchange in history:
                if exchange.session != session:
                    session = exchange.session
                    self._commit(server, fed, self._begun[session])
                    fed = max(fed, self._begun[session])
                    server.start_session()
                committed = max(exchange.zxid, self._shown_by[bisect_left(self._times, exchange.begun)])
                self._commit(server, fed, committed, exchange)
                fed = max(fed, committed)
                if exchange.answer is None:
                    allowed = self._events_after(server, fed, exchange)
                    server.disconnect()
                elif isinstance(exchange.request, READS):
                    allowed = self._read(server, fed, exchange)
                elif isinstance(exchange.request, wire.Close):
                    continue
                else:
                    allowed = self._write(server, fed, exchange)
                if (exchange.events, project_answer(exchange.answer)) not in allowed:
                    yield f"{exchange}; the model allows {allowed}"
                    break

    def _commit(self, server: Server, fed: int, zxid: int, exchange: Exchange | None = None) -> None:
        """Commit the transactions in ``(fed, zxid]``. Only the write of ``exchange`` keeps its response."""
        for number, change in self._changes.items():
            if fed < number <= zxid:
                own = (
                    exchange is not None
                    and exchange.answer is not None
                    and self._own.get(number) == (exchange.session, exchange.xid)
                )
                if own or change.matters:
                    server.commit(change if own else replace(change, answer=None))

    def _events_after(self, server: Server, fed: int, exchange: Exchange) -> list[Any]:
        """Return the event sequences that a client may have received before losing its connection."""
        further = tuple(change for zxid, change in self._changes.items() if zxid > fed)
        ahead = replace(server.value, later=server.value.later + further)
        every = [
            _encode_events(events)
            for _, events in _iterate_server_states(ahead, self.sessions[exchange.session])
        ]
        return [(events[: len(exchange.events)], None) for events in every]

    def _read(self, server: Server, fed: int, exchange: Exchange) -> list[Any]:
        """Return the model's response from the real server's state, or nothing if that state is too stale."""
        session, (request, reply) = self.sessions[exchange.session], translate_request(exchange.request)
        behind = sum(change.matters for zxid, change in self._changes.items() if exchange.zxid < zxid <= fed)
        readings = enumerate(_enumerate_reads(server.value, session, request))
        possible = [(which, found) for which, (after, found) in readings if len(after.later) >= behind]
        if not possible:
            return []
        which, (answer, events) = possible[-1]
        server.apply(_advance_to_read, session, request, which)
        return [(_encode_events(events), translate_answer(exchange.request, answer, reply))]

    def _write(self, server: Server, fed: int, exchange: Exchange) -> list[Any]:
        """Return the model's response to a write. A `Sync` must cover everything that any client has observed."""
        request, reply = translate_request(exchange.request)
        if isinstance(request, Sync):
            if fed > exchange.zxid:
                return []
            server.commit(prepare_write(Tree(frozenset()), None, request)[1])
        answer, events = server.answer_write()
        return [(_encode_events(events), translate_answer(exchange.request, answer, reply))]


def translate_answer(request: Any, answer: Answer, reply: Callable[[Any], Any]) -> Any:
    """Convert the model's answer to the form in which kazoo returns it."""
    if answer.error and not isinstance(request, wire.Transaction):
        return KAZOO_ERRORS[answer.error]
    value = reply(answer)
    return NoNodeError if value is None else project_answer(value)


def project_answer(value: Any) -> Any:
    """Reduce a response to the parts that the model represents."""
    if isinstance(value, ZnodeStat):
        return value.version, value.dataLength
    if isinstance(value, tuple):
        return tuple(map(project_answer, value))
    if isinstance(value, list):
        found = [project_answer(one) for one in list.copy(value)]  # without choosing an order of children
        return sorted(found) if all(isinstance(one, str) for one in found) else found
    return type(value) if isinstance(value, Exception) else value


def _encode_events(events: Any) -> tuple[tuple[int, str], ...]:
    return tuple((EVENT_TYPE_CODES[event.kind], str(event.path)) for event in events)
