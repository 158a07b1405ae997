"""The replicated database of a server: tree and sessions, and the transactions that change them (``ZKDatabase``)."""

from __future__ import annotations

import time
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.config.config_string import format_ensemble
from zabcheck.formats.disk import snapshot
from zabcheck.formats.transactions import (
    CheckVersionTxn,
    CloseSessionTxn,
    CreateSessionTxn,
    CreateTxn,
    DeleteTxn,
    ErrorTxn,
    MultiTxn,
    SetAclTxn,
    SetDataTxn,
    TxnBody,
    decode_body,
)
from zabcheck.implementation.clients.opcodes import CLIENT_OPCODES, CONTAINER_OWNER, TTL_OWNER, OpCode
from zabcheck.implementation.clients.prepare import PrepRequestProcessor
from zabcheck.implementation.clients.results import TxnResult
from zabcheck.implementation.clients.sessions import SessionTracker
from zabcheck.implementation.clients.tree import DataTree
from zabcheck.implementation.errors import ErrorCode, KeeperError
from zabcheck.implementation.replication import Request
from zabcheck.model.zookeeper.catalog.client_behavior import get_client_behavior
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.jute import JuteReader
    from zabcheck.implementation.replication import TxnEntry


CONTAINER_CHECK_INTERVAL_MS = 60_000
"""Milliseconds between two looks for containers that are empty again (``znode.container.checkIntervalMs``)."""


def read_wall_clock_ms() -> int:
    """Milliseconds since 1970."""
    return time.time_ns() // 1_000_000


def read_monotonic_ms() -> int:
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
        clock: Callable[[], int] = read_wall_clock_ms,
        tick: int = 2000,
        ensemble: EnsembleConfig | None = None,
        release: str = FIXED,
    ) -> None:
        self.behavior = get_client_behavior(release)
        self.supported_opcodes = CLIENT_OPCODES - {OpCode[name] for name in self.behavior.unknown}
        """types of requests that are known"""
        self.tree = DataTree(watches_keep_modes=self.behavior.watches_keep_modes)
        self.sessions: dict[int, int] = {}
        """time-outs in milliseconds by session"""
        self.tracker: SessionTracker | None = None
        """only while this server decides on sessions"""
        self.on_txn_applied: Callable[[int, TxnEntry, TxnResult], None] | None = None
        self.on_sync_completed: Callable[[int, int], None] | None = None
        self.prepare_reconfig: Callable[[JuteReader], str] | None = None
        """from a ``reconfig`` request to the configuration to propose, where the ensemble can change"""
        self._clock = clock
        self._tick = tick
        self._last_container_check = 0
        self._last_zxid = 0
        self._prep_processor: PrepRequestProcessor | None = None
        self._ensemble = ensemble
        self._update_config_node()

    @property
    def last_zxid(self) -> int:
        """The transaction that was applied last."""
        return self._last_zxid

    def start_leading(self, tracker: SessionTracker | None = None, *, epoch_zxid: int = 0) -> None:
        """Decide on sessions and prepare requests from now on; clients see that the epoch has begun."""
        self._last_zxid = max(self._last_zxid, epoch_zxid)
        self._last_container_check = now = read_monotonic_ms()
        self.tracker = tracker or SessionTracker(self._tick, now, self.sessions)
        self._prep_processor = PrepRequestProcessor(
            self.tree, self.tracker, self._clock, self.behavior, self.prepare_reconfig
        )

    def touch_session(self, session: int, timeout: int) -> bool:
        """Note that a client was heard of; false if its session has ended, or if this server does not lead."""
        return self.tracker is not None and self.tracker.touch(session, timeout, read_monotonic_ms())

    def set_session_owner(self, session: int, server: int) -> None:
        """Note that a client is connected to another server now."""
        if self.tracker is not None:
            self.tracker.set_owner(session, server)

    def check_session(self, session: int, server: int) -> None:
        """Refuse a session that ended, or that moved to another server; only a server that leads knows."""
        if self.tracker is not None:
            self.tracker.check_session(session, server)

    def collect_expiry_requests(self) -> list[Request]:
        """Ends of the sessions of clients that fell silent, and removals of empty containers (``ContainerManager``)."""
        if self.tracker is None:
            return []
        now = read_monotonic_ms()
        found = [
            Request(session, 0, OpCode.CLOSE_SESSION, b"") for session in self.tracker.expire_sessions(now)
        ]
        if now - self._last_container_check >= CONTAINER_CHECK_INTERVAL_MS:
            self._last_container_check = now
            found += [
                Request(0, 0, OpCode.DELETE_CONTAINER, jute.encode_string(path))
                for path in self.find_emptied_containers()
            ]
        return found

    def prepare(self, request: Request) -> TxnEntry:
        """Turn a request into a transaction."""
        if self._prep_processor is None:
            self.start_leading()
        assert self._prep_processor is not None  # noqa: S101 - set by `lead`
        return self._prep_processor.prepare(request, read_monotonic_ms())

    def stop_leading(self) -> None:
        """Lead no more."""
        self.tracker = self._prep_processor = None

    def apply(self, zxid: int, entry: TxnEntry) -> None:
        """Make a transaction part of the tree, and tell the listener."""
        result = self._process_txn(zxid, entry)
        self._last_zxid = max(self._last_zxid, zxid)
        if self._prep_processor is not None:
            self._prep_processor.on_txn_applied(entry)
        if self.on_txn_applied is not None:
            self.on_txn_applied(zxid, entry, result)

    def complete_sync(self, session: int, cxid: int) -> None:
        """Tell the listener of a ``sync`` that all committed before it is applied."""
        if self.on_sync_completed is not None:
            self.on_sync_completed(session, cxid)

    def find_emptied_containers(self) -> list[str]:
        """Containers that had children and have none now."""
        nodes = self.tree.nodes
        return [
            path
            for path in self.tree.containers
            if not nodes[path].children and nodes[path].stat.cversion > 0
        ]

    def serialize(self) -> Iterator[bytes]:
        """The body of a snapshot, of this moment."""
        return chain([snapshot.encode_sessions(self.sessions)], self.tree.serialize())

    def deserialize(self, cursor: JuteReader, zxid: int) -> None:
        """Become what a snapshot says; watches stay."""
        self.stop_leading()
        self.sessions = dict(snapshot.read_sessions(cursor))
        self.tree.deserialize(cursor)
        self._update_config_node()
        self._last_zxid = zxid

    def set_ensemble(self, ensemble: EnsembleConfig) -> None:
        """Show clients the configuration that the server goes by from now on."""
        self._ensemble = ensemble
        self._update_config_node()

    def _update_config_node(self) -> None:
        if self._ensemble is not None:
            self.tree.set_config(format_ensemble(self._ensemble), self._ensemble.version, self._clock())

    def _process_txn(self, zxid: int, entry: TxnEntry) -> TxnResult:
        body = decode_body(entry.type, entry.body)
        if isinstance(body, CreateSessionTxn):
            self.sessions[entry.session] = body.timeout
            if self.tracker is not None and entry.session not in self.tracker:
                self.tracker.track(entry.session, body.timeout, read_monotonic_ms())
        elif isinstance(body, CloseSessionTxn):
            self.tree.kill_session(entry.session, body.paths or (), zxid)
            self.sessions.pop(entry.session, None)
            if self.tracker is not None:
                self.tracker.remove(entry.session)
        elif isinstance(body, MultiTxn):
            return self._process_multi(zxid, entry, body)
        return self._process_operation(zxid, entry, entry.type, body)

    def _process_multi(self, zxid: int, entry: TxnEntry, multi: MultiTxn) -> TxnResult:
        """Do all parts or none: in a refused multi, parts before the culprit say 0, later ones that another failed."""
        if not any(isinstance(part, ErrorTxn) for _, part in multi.operations):
            parts = [self._process_operation(zxid, entry, kind, part) for kind, part in multi.operations]
        else:
            parts, other = [], ErrorCode.OK
            for _, part in multi.operations:
                if isinstance(part, ErrorTxn):
                    other = ErrorCode.RUNTIME_INCONSISTENCY
                parts.append(TxnResult(OpCode.ERROR, part.error if isinstance(part, ErrorTxn) else other))
        code = next((part.code for part in parts if part.code), 0)
        return TxnResult(OpCode.MULTI, code, multi_results=tuple(parts))

    def _process_operation(self, zxid: int, entry: TxnEntry, kind: int, body: TxnBody) -> TxnResult:
        """Do what one transaction or part says (``DataTree.processTxn``)."""
        tree, path = self.tree, getattr(body, "path", "")
        try:
            match body:
                case CreateTxn():
                    owner = _get_ephemeral_owner(kind, entry.session, body)
                    node = tree.create(
                        path, body.data, body.acl, owner, body.parent_cversion, zxid, entry.time
                    )
                    return TxnResult(kind, path=path, stat=node.encode_stat())
                case DeleteTxn():
                    tree.delete(path, zxid)
                case SetDataTxn():
                    node = tree.set_data(path, body.data, body.version, zxid, entry.time)
                    return TxnResult(kind, path=path, stat=node.encode_stat(), data=body.data)
                case SetAclTxn():
                    node = tree.set_acl(path, body.acl, body.version)
                    return TxnResult(kind, path=path, stat=node.encode_stat())
                case CheckVersionTxn():
                    found = tree.nodes.get(path)
                    return TxnResult(kind, path=path, stat=found.encode_stat() if found else b"")
                case ErrorTxn():
                    return TxnResult(kind, body.error)
        except KeeperError as error:
            if kind == OpCode.CREATE and error.code == ErrorCode.NODE_EXISTS and isinstance(body, CreateTxn):
                tree.replay_child_creation(path, body.parent_cversion, zxid)
            return TxnResult(kind, error.code, path)
        return TxnResult(kind, path=path)


def _get_ephemeral_owner(kind: int, session: int, body: CreateTxn) -> int:
    if kind == OpCode.CREATE_CONTAINER:
        return CONTAINER_OWNER
    if body.time_to_live is not None:
        return TTL_OWNER | body.time_to_live
    return session if body.ephemeral else 0
