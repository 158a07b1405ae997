"""The replicated database: the data tree, the session table, and the application of transactions (``ZKDatabase``)."""

import time
from collections.abc import Callable, Iterator
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.config.config_string import format_ensemble
from zabcheck.formats.data_tree import get_ephemeral_owner
from zabcheck.formats.disk import snapshot
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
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
from zabcheck.implementation.clients.opcodes import CLIENT_OPCODES, OpCode
from zabcheck.implementation.clients.prepare import PrepRequestProcessor
from zabcheck.implementation.clients.results import TxnResult
from zabcheck.implementation.clients.sessions import SessionTracker
from zabcheck.implementation.clients.tree import DataTree
from zabcheck.implementation.replication import Request
from zabcheck.model.zookeeper.catalog.client_behavior import get_client_behavior
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.formats.jute import JuteReader
    from zabcheck.implementation.replication import TxnEntry


# How often to look for empty containers (znode.container.checkIntervalMs).
CONTAINER_CHECK_INTERVAL_MS = 60_000


def read_wall_clock_ms() -> int:
    """Return the milliseconds since the Unix epoch."""
    return time.time_ns() // 1_000_000


def read_monotonic_ms() -> int:
    return time.monotonic_ns() // 1_000_000


class Database:
    """The data tree and sessions of one server, which implement `StateMachine`.

    Args:
        clock: Returns the wall-clock time for transactions, in milliseconds.
        tick: The granularity of session expiry, in milliseconds.
        ensemble: The configuration to expose in ``/zookeeper/config``, overriding the contents of any snapshot.
        release: The ZooKeeper release whose client-visible behavior to reproduce.
        extended_types_enabled: Whether to recognize the TTL znodes that Apache ZooKeeper has created.
    """

    def __init__(
        self,
        clock: Callable[[], int] = read_wall_clock_ms,
        tick: int = 2000,
        ensemble: EnsembleConfig | None = None,
        release: str = FIXED,
        *,
        extended_types_enabled: bool = False,
    ) -> None:
        self.behavior = get_client_behavior(release)
        self.supported_opcodes = CLIENT_OPCODES - {OpCode[name] for name in self.behavior.unknown}
        self.tree = DataTree(
            watches_keep_modes=self.behavior.watches_keep_modes, extended_types_enabled=extended_types_enabled
        )
        # Timeout in milliseconds by session id.
        self.sessions: dict[int, int] = {}
        # Set only while this server is the leader or standalone.
        self.tracker: SessionTracker | None = None
        # Assigned by ClientPort, to respond to clients. Called with (zxid, entry, result) and (session, cxid).
        self.on_txn_applied: Callable[[int, TxnEntry, TxnResult], None] = lambda *_: None
        self.on_sync_completed: Callable[[int, int], None] = lambda *_: None
        # Converts a reconfig request to the configuration string to propose. Assigned by QuorumPeerMain if
        # reconfigEnabled is set, before the server starts leading.
        self.prepare_reconfig: Callable[[JuteReader], str] | None = None
        self._clock = clock
        self._tick = tick
        self._last_container_check = 0
        # The zxid of the last applied transaction.
        self.last_zxid = 0
        self._prep_processor: PrepRequestProcessor | None = None
        self._ensemble = ensemble
        self._update_config_node()

    def start_leading(self, tracker: SessionTracker | None = None, *, epoch_zxid: int = 0) -> None:
        """Start tracking sessions and preparing requests, and advance `last_zxid` to ``epoch_zxid``."""
        self.last_zxid = max(self.last_zxid, epoch_zxid)
        self._last_container_check = now = read_monotonic_ms()
        self.tracker = tracker or SessionTracker(self._tick, now, self.sessions)
        self._prep_processor = PrepRequestProcessor(
            self.tree, self.tracker, self._clock, self.behavior, self.prepare_reconfig
        )

    def touch_session(self, session: int, timeout: int) -> bool:
        """Extend a session's deadline; return ``False`` if the session has ended or this server is not the leader."""
        return self.tracker is not None and self.tracker.touch(session, timeout, read_monotonic_ms())

    def set_session_owner(self, session: int, server: int) -> None:
        """Record that the session's client is now connected to ``server``."""
        if self.tracker is not None:
            self.tracker.set_owner(session, server)

    def check_session(self, session: int, server: int) -> None:
        """On a leader, raise `KeeperError` if the session has ended or is not owned by ``server``."""
        if self.tracker is not None:
            self.tracker.check_session(session, server)

    def collect_expiry_requests(self) -> list[Request]:
        """Return the requests that close expired sessions and delete empty containers (``ContainerManager``)."""
        if self.tracker is None:
            return []
        now = read_monotonic_ms()
        requests = [
            Request(session, 0, OpCode.CLOSE_SESSION, b"") for session in self.tracker.expire_sessions(now)
        ]
        if now - self._last_container_check >= CONTAINER_CHECK_INTERVAL_MS:
            self._last_container_check = now
            requests += [
                Request(0, 0, OpCode.DELETE_CONTAINER, jute.encode_string(path))
                for path in self.find_emptied_containers()
            ]
        return requests

    def prepare(self, request: Request) -> TxnEntry:
        """Convert a request to a transaction, calling `start_leading` first if necessary."""
        if self._prep_processor is None:
            self.start_leading()
        assert self._prep_processor is not None  # noqa: S101 - set by start_leading
        return self._prep_processor.prepare(request, read_monotonic_ms())

    def stop_leading(self) -> None:
        """Discard the session tracker and all prepared but unapplied changes."""
        self.tracker = self._prep_processor = None

    def apply(self, zxid: int, entry: TxnEntry) -> None:
        """Apply a transaction and pass its result to ``on_txn_applied``."""
        result = self._process_txn(zxid, entry)
        self.last_zxid = max(self.last_zxid, zxid)
        if self._prep_processor is not None:
            self._prep_processor.on_txn_applied(entry)
        self.on_txn_applied(zxid, entry, result)

    def complete_sync(self, session: int, cxid: int) -> None:
        """Report a completed ``sync`` to ``on_sync_completed``."""
        self.on_sync_completed(session, cxid)

    def find_emptied_containers(self) -> list[str]:
        """Return the paths of the containers that once had children and now have none."""
        nodes = self.tree.nodes
        return [
            path
            for path in self.tree.containers
            if not nodes[path].children and nodes[path].stat.cversion > 0
        ]

    def serialize(self) -> Iterator[bytes]:
        """Return the body of a snapshot of the current state, in chunks."""
        return chain([snapshot.encode_sessions(self.sessions)], self.tree.serialize())

    def deserialize(self, reader: JuteReader, zxid: int) -> None:
        """Replace the sessions and the tree with a snapshot body taken at ``zxid``. Watches are kept."""
        self.stop_leading()
        self.sessions = dict(snapshot.read_sessions(reader))
        self.tree.deserialize(reader)
        self._update_config_node()
        self.last_zxid = zxid

    def set_ensemble(self, ensemble: EnsembleConfig) -> None:
        """Expose a newly committed configuration in ``/zookeeper/config``."""
        self._ensemble = ensemble
        self._update_config_node()

    def _update_config_node(self) -> None:
        """Write the ensemble's configuration string to ``/zookeeper/config``, unless the server is standalone."""
        if self._ensemble is not None:
            self.tree.set_config(format_ensemble(self._ensemble), self._ensemble.version, self._clock())

    def _process_txn(self, zxid: int, entry: TxnEntry) -> TxnResult:
        """Apply a transaction to the session table and the tree, and return its result."""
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
        """Apply all operations of a multi, or none if one failed.

        In a failed multi, operations before the failure report ``OK`` and later ones ``RUNTIME_INCONSISTENCY``.
        """
        if not any(isinstance(part, ErrorTxn) for _, part in multi.operations):
            results = [
                self._process_operation(zxid, entry, opcode, part) for opcode, part in multi.operations
            ]
        else:
            results, default_code = [], ErrorCode.OK
            for _, part in multi.operations:
                if isinstance(part, ErrorTxn):
                    default_code = ErrorCode.RUNTIME_INCONSISTENCY
                results.append(
                    TxnResult(OpCode.ERROR, part.error if isinstance(part, ErrorTxn) else default_code)
                )
        code = next((part.code for part in results if part.code), 0)
        return TxnResult(OpCode.MULTI, code, multi_results=tuple(results))

    def _process_operation(self, zxid: int, entry: TxnEntry, opcode: int, body: TxnBody) -> TxnResult:
        """Apply a single operation to the tree (``DataTree.processTxn``), reporting a failure in the result."""
        tree, path = self.tree, getattr(body, "path", "")
        try:
            match body:
                case CreateTxn():
                    owner = get_ephemeral_owner(opcode, entry.session, body)
                    node = tree.create(
                        path, body.data, body.acl, owner, body.parent_cversion, zxid, entry.time
                    )
                    return TxnResult(opcode, path=path, stat=node.encode_stat())
                case DeleteTxn():
                    tree.delete(path, zxid)
                case SetDataTxn():
                    node = tree.set_data(path, body.data, body.version, zxid, entry.time)
                    return TxnResult(opcode, path=path, stat=node.encode_stat(), data=body.data)
                case SetAclTxn():
                    node = tree.set_acl(path, body.acl, body.version)
                    return TxnResult(opcode, path=path, stat=node.encode_stat())
                case CheckVersionTxn():
                    checked = tree.nodes.get(path)
                    return TxnResult(opcode, path=path, stat=checked.encode_stat() if checked else b"")
                case ErrorTxn():
                    return TxnResult(opcode, body.error)
        except KeeperError as error:
            if (
                opcode == OpCode.CREATE
                and error.code == ErrorCode.NODE_EXISTS
                and isinstance(body, CreateTxn)
            ):
                tree.replay_child_creation(path, body.parent_cversion, zxid)
            return TxnResult(opcode, error.code, path)
        return TxnResult(opcode, path=path)
