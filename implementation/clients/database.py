"""The replicated database of a server: tree and sessions, and the transactions that change them (``ZKDatabase``)."""

from __future__ import annotations

import time
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.config.config_string import text_of
from zabcheck.formats.disk import snapshot
from zabcheck.formats.transactions import (
    Body,
    CheckVersion,
    CloseSession,
    Create,
    CreateSession,
    Delete,
    Failed,
    Multi,
    SetAcl,
    SetData,
    decode_body,
)
from zabcheck.implementation.clients.opcodes import CONTAINER_OWNER, REQUESTS, TTL_OWNER, Op
from zabcheck.implementation.clients.prepare import Preparation
from zabcheck.implementation.clients.results import Result
from zabcheck.implementation.clients.sessions import SessionTracker
from zabcheck.implementation.clients.tree import DataTree
from zabcheck.implementation.errors import Code, RefusedError
from zabcheck.implementation.replication import Request
from zabcheck.model.zookeeper.catalog.client_behavior import answers
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.formats.config.ensemble import Ensemble
    from zabcheck.formats.jute import Cursor
    from zabcheck.implementation.replication import Entry


CONTAINERS_INTERVAL = 60_000
"""Milliseconds between two looks for containers that are empty again (``znode.container.checkIntervalMs``)."""


def wall_clock() -> int:
    """Milliseconds since 1970."""
    return time.time_ns() // 1_000_000


def steady_clock() -> int:
    """Milliseconds of a clock that nobody sets."""
    return time.monotonic_ns() // 1_000_000


class Database:
    """The `replication.StateMachine` of a server.

    ``listener`` and ``sync_listener`` are set by the port of the clients. Sessions end in steps of a ``tick``, in
    milliseconds. A server of an ensemble has its configuration in the tree, whatever a snapshot says of others. Clients
    are answered as ``release`` does.
    """

    def __init__(
        self,
        clock: Callable[[], int] = wall_clock,
        tick: int = 2000,
        ensemble: Ensemble | None = None,
        release: str = FIXED,
    ) -> None:
        self.answers = answers(release)
        self.requests = REQUESTS - {Op[name] for name in self.answers.unknown}
        """types of requests that are known"""
        self.tree = DataTree(watches_keep_modes=self.answers.watches_keep_modes)
        self.sessions: dict[int, int] = {}
        """time-outs in milliseconds by session"""
        self.tracker: SessionTracker | None = None
        """only while this server decides on sessions"""
        self.listener: Callable[[int, Entry, Result], None] | None = None
        self.sync_listener: Callable[[int, int], None] | None = None
        self.reconfigure: Callable[[Cursor], str] | None = None
        """from a ``reconfig`` request to the configuration to propose, where the ensemble can change"""
        self._clock = clock
        self._tick = tick
        self._containers_seen = 0
        self._last_zxid = 0
        self._preparation: Preparation | None = None
        self._ensemble = ensemble
        self._set_config()

    @property
    def last_zxid(self) -> int:
        """The transaction that was applied last."""
        return self._last_zxid

    def lead(self, tracker: SessionTracker | None = None, *, begin: int = 0) -> None:
        """Decide on sessions and prepare requests from now on; clients see that the epoch has begun."""
        self._last_zxid = max(self._last_zxid, begin)
        self._containers_seen = now = steady_clock()
        self.tracker = tracker or SessionTracker(self._tick, now, self.sessions)
        self._preparation = Preparation(self.tree, self.tracker, self._clock, self.answers, self.reconfigure)

    def touch(self, session: int, timeout: int) -> bool:
        """Note that a client was heard of; false if its session has ended, or if this server does not lead."""
        return self.tracker is not None and self.tracker.touch(session, timeout, steady_clock())

    def move(self, session: int, server: int) -> None:
        """Note that a client is connected to another server now."""
        if self.tracker is not None:
            self.tracker.set_owner(session, server)

    def check_session(self, session: int, server: int) -> None:
        """Refuse a session that ended, or that moved to another server; only a server that leads knows."""
        if self.tracker is not None:
            self.tracker.check(session, server)

    def due(self) -> list[Request]:
        """Ends of the sessions of clients that fell silent, and removals of empty containers (``ContainerManager``)."""
        if self.tracker is None:
            return []
        now = steady_clock()
        found = [Request(session, 0, Op.CLOSE_SESSION, b"") for session in self.tracker.expired(now)]
        if now - self._containers_seen >= CONTAINERS_INTERVAL:
            self._containers_seen = now
            found += [Request(0, 0, Op.DELETE_CONTAINER, jute.text(path)) for path in self.idle_containers()]
        return found

    def prepare(self, request: Request) -> Entry:
        """Turn a request into a transaction."""
        if self._preparation is None:
            self.lead()
        assert self._preparation is not None  # noqa: S101 - set by `lead`
        return self._preparation.prepare(request, steady_clock())

    def forget_prepared(self) -> None:
        """Lead no more."""
        self.tracker = self._preparation = None

    def apply(self, zxid: int, entry: Entry) -> None:
        """Make a transaction part of the tree, and tell the listener."""
        result = self._process(zxid, entry)
        self._last_zxid = max(self._last_zxid, zxid)
        if self._preparation is not None:
            self._preparation.applied(entry)
        if self.listener is not None:
            self.listener(zxid, entry, result)

    def synced(self, session: int, cxid: int) -> None:
        """Tell the listener of a ``sync`` that all committed before it is applied."""
        if self.sync_listener is not None:
            self.sync_listener(session, cxid)

    def idle_containers(self) -> list[str]:
        """Containers that had children and have none now."""
        nodes = self.tree.nodes
        return [
            path
            for path in self.tree.containers
            if not nodes[path].children and nodes[path].stat.cversion > 0
        ]

    def serialize(self) -> Iterator[bytes]:
        """The body of a snapshot, of this moment."""
        return chain([snapshot.sessions(self.sessions)], self.tree.serialize())

    def deserialize(self, cursor: Cursor, zxid: int) -> None:
        """Become what a snapshot says; watches stay."""
        self.forget_prepared()
        self.sessions = dict(snapshot.read_sessions(cursor))
        self.tree.deserialize(cursor)
        self._set_config()
        self._last_zxid = zxid

    def configure(self, ensemble: Ensemble) -> None:
        """Show clients the configuration that the server goes by from now on."""
        self._ensemble = ensemble
        self._set_config()

    def _set_config(self) -> None:
        if self._ensemble is not None:
            self.tree.set_config(text_of(self._ensemble), self._ensemble.version, self._clock())

    def _process(self, zxid: int, entry: Entry) -> Result:
        body = decode_body(entry.type, entry.body)
        if isinstance(body, CreateSession):
            self.sessions[entry.session] = body.timeout
            if self.tracker is not None and entry.session not in self.tracker:
                self.tracker.track(entry.session, body.timeout, steady_clock())
        elif isinstance(body, CloseSession):
            self.tree.end_session(entry.session, body.paths or (), zxid)
            self.sessions.pop(entry.session, None)
            if self.tracker is not None:
                self.tracker.remove(entry.session)
        elif isinstance(body, Multi):
            return self._multi(zxid, entry, body)
        return self._change(zxid, entry, entry.type, body)

    def _multi(self, zxid: int, entry: Entry, multi: Multi) -> Result:
        """Do all parts or none: in a refused multi, parts before the culprit say 0, later ones that another failed."""
        if not any(isinstance(part, Failed) for _, part in multi.operations):
            parts = [self._change(zxid, entry, kind, part) for kind, part in multi.operations]
        else:
            parts, other = [], Code.OK
            for _, part in multi.operations:
                if isinstance(part, Failed):
                    other = Code.RUNTIME_INCONSISTENCY
                parts.append(Result(Op.ERROR, part.error if isinstance(part, Failed) else other))
        code = next((part.code for part in parts if part.code), 0)
        return Result(Op.MULTI, code, parts=tuple(parts))

    def _change(self, zxid: int, entry: Entry, kind: int, body: Body) -> Result:
        """Do what one transaction or part says (``DataTree.processTxn``)."""
        tree, path = self.tree, getattr(body, "path", "")
        try:
            match body:
                case Create():
                    owner = _owner(kind, entry.session, body)
                    node = tree.create(
                        path, body.data, body.acl, owner, body.parent_cversion, zxid, entry.time
                    )
                    return Result(kind, path=path, stat=node.client_stat())
                case Delete():
                    tree.delete(path, zxid)
                case SetData():
                    node = tree.set_data(path, body.data, body.version, zxid, entry.time)
                    return Result(kind, path=path, stat=node.client_stat(), data=body.data)
                case SetAcl():
                    node = tree.set_acl(path, body.acl, body.version)
                    return Result(kind, path=path, stat=node.client_stat())
                case CheckVersion():
                    found = tree.nodes.get(path)
                    return Result(kind, path=path, stat=found.client_stat() if found else b"")
                case Failed():
                    return Result(kind, body.error)
        except RefusedError as error:
            if kind == Op.CREATE and error.code == Code.NODE_EXISTS and isinstance(body, Create):
                tree.child_created_again(path, body.parent_cversion, zxid)
            return Result(kind, error.code, path)
        return Result(kind, path=path)


def _owner(kind: int, session: int, body: Create) -> int:
    if kind == Op.CREATE_CONTAINER:
        return CONTAINER_OWNER
    if body.time_to_live is not None:
        return TTL_OWNER | body.time_to_live
    return session if body.ephemeral else 0
