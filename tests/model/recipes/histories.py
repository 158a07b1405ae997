"""Random histories of real clients, and the question whether the model of the service allows them.

A client asks for one thing after another and keeps what it was told, in the order of its connection. The transaction
logs have the one order of all writes, also of those whose answers were lost.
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
from kazoo.protocol import serialization as ask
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
READS = (ask.GetData, ask.Exists, ask.GetChildren)
OVER = (-112, -118)
"""Errors of a session that has ended, or that is at another server by now; the connection ends as well."""
LISTENS = 0.03
"""Seconds without an event after which a client asks for something again."""
TIMEOUT = 3000
"""Milliseconds of a session."""


@dataclass(frozen=True)
class Told:
    """A request and what came back, with the events since the answer before."""

    session: int
    xid: int
    request: Any
    answer: Any
    """``None``: the connection was lost"""
    events: tuple[tuple[int, str], ...]
    """each with its type and path"""
    zxid: int
    """the last transaction that the server had applied when it answered"""
    begun: float
    ended: float
    """by a clock that all clients share"""

    def __str__(self) -> str:
        return f"{self.session:#x} {self.request}: {self.answer} at {self.zxid:#x}, after the events {self.events}"


def chosen(random: Random) -> Any:
    """A random request, about few enough nodes that clients are in each other's way."""
    folder = random.choice(FOLDERS)
    path = random.choice((folder, f"{folder}/x", f"{folder}/y"))
    value = str(random.randrange(9)).encode()
    write = random.choice(
        (
            ask.Create(path, value, OPEN_ACL_UNSAFE, random.choice((0, 1)) * (path != folder)),
            ask.Create(f"{folder}/n-", value, OPEN_ACL_UNSAFE, random.choice((2, 3))),
            ask.Delete(path, random.choice((-1, -1, 0))),
            ask.SetData(path, value, random.choice((-1, -1, 1))),
        )
    )
    parts = (
        write,
        ask.CheckVersion(path, random.choice((-1, 0))),
        ask.Create(f"{folder}/x", value, OPEN_ACL_UNSAFE, 0),
        ask.Delete(f"{folder}/x", -1),
    )
    several = ask.Transaction(tuple(random.sample(parts, random.randrange(1, 5))))
    read = random.choice(READS)(path, random.random() < 0.6)
    return random.choices((read, write, several, ask.Sync("/")), (8, 5, 3, 1))[0]


class Client(threading.Thread):
    """A client that asks for random things, and goes to any server when its connection is lost."""

    def __init__(self, ports: Sequence[int], random: Random) -> None:
        super().__init__(daemon=True)
        self.told: list[Told] = []
        self._ports = ports
        self._random = random
        self._over = threading.Event()
        self._raw: RawClient | None = None
        self._session, self._password = 0, bytes(16)
        self._seen = self._xid = 0
        self._events: list[tuple[int, str]] = []

    def run(self) -> None:
        """Ask until `end`."""
        while not self._over.is_set():
            if (raw := self._connected()) is None:
                continue
            self._ask(raw, chosen(self._random))
            if self._raw and self._random.random() < 0.05:
                self._leave(raw)
            elif self._raw and self._random.random() < 0.3:
                self._listen(raw)

    def end(self) -> None:
        """Stop."""
        self._over.set()
        self.join()
        if self._raw is not None:
            self._raw.socket.close()

    def _connected(self) -> RawClient | None:
        """The connection; ``None`` if the server that was tried now has none for this client."""
        if self._raw is None:
            try:
                raw = RawClient(self._random.choice(self._ports), timeout=2)
            except OSError:
                time.sleep(0.05)
                return None
            if raw.connect(self._seen, TIMEOUT, self._session, self._password):
                self._session, self._password = raw.session, raw.password
            if raw.session:
                self._raw = raw
            else:
                raw.socket.close()
                time.sleep(0.05)
        return self._raw

    def _listen(self, raw: RawClient) -> None:
        try:
            while select.select([raw.socket], [], [], LISTENS)[0]:
                self._hear(raw.reply())
        except (OSError, AssertionError):
            self._lose(raw, None)

    def _hear(self, reply: Reply) -> None:
        event, _ = ask.Watch.deserialize(reply.body, 0)
        self._events.append((event.type, event.path))

    def _leave(self, raw: RawClient) -> None:
        """Break the connection; perhaps end the session before."""
        ends = self._random.random() < 0.5
        if ends:
            self._ask(raw, ask.Close())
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
        except (OSError, AssertionError):
            self._lose(raw, request, begun)
            return
        self._seen = max(self._seen, reply.zxid)
        if reply.code in OVER:
            self._lose(raw, request, begun)
            return
        if reply.code:
            answer: Any = EXCEPTIONS[reply.code]
        else:
            answer = request.deserialize(reply.body, 0) if hasattr(request, "deserialize") else True
        self._note(request, answer, reply.zxid, begun)

    def _note(self, request: Any, answer: Any, zxid: int, begun: float) -> None:
        events, self._events = tuple(self._events), []
        told = Told(self._session, self._xid, request, answer, events, zxid, begun, time.monotonic())
        self.told.append(told)


def written(folder: Path) -> list[DecodedTxn]:
    """The transactions in the logs of all servers below a folder, in their order."""
    found = {}
    for path in folder.glob("s*/data/version-2/log.*"):
        for _, _, payload in TxnLogReader(source_from_file(path)):
            transaction = decode_txn(payload, path.name)
            found[transaction.zxid] = transaction
    return [found[zxid] for zxid in sorted(found)]


class Judge:
    """The model, led through what the leaders decided; then each client, led through what it was told."""

    def __init__(self, histories: Sequence[Sequence[Told]], log: Sequence[DecodedTxn]) -> None:
        self._histories = histories
        self.sessions: dict[int, Session] = {}
        """by the number that a real server gave it"""
        for number, history in enumerate(histories):
            for session in dict.fromkeys(told.session for told in history if told.session):
                self.sessions[session] = Session(Id(f"c{number + 1}"), len(self.sessions) + 1)
        self._begun: dict[int, int] = {}
        """by session, the transaction that created it"""
        self._changes: dict[int, Change] = {}
        self._own: dict[int, tuple[int, int]] = {}
        """by transaction, session and xid of the request"""
        self._decide(log)
        every = sorted((told.ended, told.zxid) for history in histories for told in history)
        self._times = [ended for ended, _ in every]
        self._shown_by = [0, *accumulate((zxid for _, zxid in every), max)]
        """the newest transaction that any client had been shown, after each of these times"""

    def _decide(self, log: Sequence[DecodedTxn]) -> None:
        asked = {
            (told.session, told.xid): told.request
            for history in self._histories
            for told in history
            if told.request
        }
        tree = Tree(frozenset())
        for one in log:
            session = self.sessions.get(one.session)
            if isinstance(one.body, CreateSessionTxn):
                self._begun[one.session] = one.zxid
                continue
            if isinstance(one.body, ErrorTxn) and one.body.error in OVER:
                continue
            if isinstance(one.body, CloseSessionTxn):
                tree, change = close_session(tree, session)
                if one.body.paths:  # the order in which a server deletes them is its own
                    assert set(one.body.paths) == set(change.effects)
                    change = replace(change, effects=one.body.paths)
            else:
                tree, change = prepare_write(
                    tree, session, translate_request(asked[one.session, one.cxid])[0]
                )
                self._own[one.zxid] = one.session, one.cxid
            self._changes[one.zxid] = change

    def contradictions(self) -> Iterator[str]:
        """Answers that clients got and the model does not allow; of each client the first."""
        for history in self._histories:
            server, fed, session = Server(Replica(frozenset())), 0, 0
            for told in history:
                if told.session != session:
                    session = told.session
                    self._commit(server, fed, self._begun[session])
                    fed = max(fed, self._begun[session])
                    server.start_session()
                committed = max(told.zxid, self._shown_by[bisect_left(self._times, told.begun)])
                self._commit(server, fed, committed, told)
                fed = max(fed, committed)
                if told.answer is None:
                    allowed = self._events_after(server, fed, told)
                    server.disconnect()
                elif isinstance(told.request, READS):
                    allowed = self._read(server, fed, told)
                elif isinstance(told.request, ask.Close):
                    continue
                else:
                    allowed = self._write(server, fed, told)
                if (told.events, shown(told.answer)) not in allowed:
                    yield f"{told}; the model allows {allowed}"
                    break

    def _commit(self, server: Server, fed: int, zxid: int, told: Told | None = None) -> None:
        """Commit the transactions after one up to another, of which one may be what a client was told of."""
        for number, change in self._changes.items():
            if fed < number <= zxid:
                own = (
                    told is not None
                    and told.answer is not None
                    and self._own.get(number) == (told.session, told.xid)
                )
                if own or change.matters:
                    server.commit(change if own else replace(change, answer=None))

    def _events_after(self, server: Server, fed: int, told: Told) -> list[Any]:
        """The events that a client may have heard before its connection was lost."""
        further = tuple(change for zxid, change in self._changes.items() if zxid > fed)
        ahead = replace(server.value, later=server.value.later + further)
        every = [_events(events) for _, events in _iterate_server_states(ahead, self.sessions[told.session])]
        return [(events[: len(told.events)], None) for events in every]

    def _read(self, server: Server, fed: int, told: Told) -> list[Any]:
        """The answer to a read in the state in which the real server was, if the model's may be so far behind."""
        session, (request, reply) = self.sessions[told.session], translate_request(told.request)
        behind = sum(change.matters for zxid, change in self._changes.items() if told.zxid < zxid <= fed)
        readings = enumerate(_enumerate_reads(server.value, session, request))
        possible = [(which, found) for which, (after, found) in readings if len(after.later) >= behind]
        if not possible:
            return []
        which, (answer, events) = possible[-1]
        server.apply(_advance_to_read, session, request, which)
        return [(_events(events), answered(told.request, answer, reply))]

    def _write(self, server: Server, fed: int, told: Told) -> list[Any]:
        """The answer to a write; a `Sync` brings all that anybody had been shown before."""
        request, reply = translate_request(told.request)
        if isinstance(request, Sync):
            if fed > told.zxid:
                return []
            server.commit(prepare_write(Tree(frozenset()), None, request)[1])
        answer, events = server.answer_write()
        return [(_events(events), answered(told.request, answer, reply))]


def answered(told: Any, answer: Answer, reply: Callable[[Any], Any]) -> Any:
    """An answer of the model as kazoo has it; ``told`` is the request."""
    if answer.error and not isinstance(told, ask.Transaction):
        return KAZOO_ERRORS[answer.error]
    value = reply(answer)
    return NoNodeError if value is None else shown(value)


def shown(value: Any) -> Any:
    """An answer as far as the model has it."""
    if isinstance(value, ZnodeStat):
        return value.version, value.dataLength
    if isinstance(value, tuple):
        return tuple(map(shown, value))
    if isinstance(value, list):
        found = [shown(one) for one in value]
        return sorted(found) if all(isinstance(one, str) for one in found) else found
    return type(value) if isinstance(value, Exception) else value


def _events(events: Any) -> tuple[tuple[int, str], ...]:
    return tuple((EVENT_TYPE_CODES[event.kind], str(event.path)) for event in events)
