"""Converts client requests to transactions on the leader (``PrepRequestProcessor``).

A request must be validated against all transactions ordered before it, including those not yet applied. The
processor therefore overlays the tree with the *outstanding changes*: the state that each affected znode will have
once all prepared transactions are applied.
"""

from collections import deque
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import wrap_int32
from zabcheck.formats.jute import JuteReader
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
    encode_body,
)
from zabcheck.implementation.clients.acl import check_acl, fixup_acl
from zabcheck.implementation.clients.opcodes import CreateMode, OpCode, Permission
from zabcheck.implementation.clients.paths import (
    get_parent_for_create,
    get_parent_for_delete,
    validate_path,
)
from zabcheck.implementation.clients.requests import (
    MULTI_OPCODES,
    CreateRequest,
    Operation,
    read_multi,
    read_operation,
)
from zabcheck.implementation.replication import Request, TxnEntry

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl
    from zabcheck.implementation.clients.sessions import SessionTracker
    from zabcheck.implementation.clients.tree import DataTree
    from zabcheck.model.zookeeper.catalog.client_behavior import Answers


class ChangeRecord(NamedTuple):
    """A znode's metadata after all prepared transactions are applied (``ZooKeeperServer.ChangeRecord``)."""

    version: int
    cversion: int
    aversion: int
    # The owning session, or 0.
    ephemeral_owner: int
    child_count: int
    acl: tuple[Acl, ...]


# The changes made by one request, by path; None marks a deleted znode.
Changes = dict[str, ChangeRecord | None]


class PrepRequestProcessor:
    """Validates requests and converts them to transactions, for the duration of one leadership."""

    def __init__(
        self,
        tree: DataTree,
        sessions: SessionTracker,
        clock: Callable[[], int],
        behavior: Answers,
        prepare_reconfig: Callable[[JuteReader], str] | None,
    ) -> None:
        self._prepare_reconfig_text = prepare_reconfig
        self._tree = tree
        self._behavior = behavior
        self._sessions = sessions
        self._clock = clock
        # Prepared but unapplied transactions, in order, each with the paths that it changes.
        self._outstanding: deque[tuple[TxnEntry, Iterable[str]]] = deque()
        # The latest outstanding change to each path, with the transaction that made it.
        self._outstanding_by_path: dict[str, tuple[TxnEntry, ChangeRecord | None]] = {}

    def prepare(self, request: Request, now: int) -> TxnEntry:
        """Return the transaction for ``request``, an error transaction if it is invalid, and record its changes.

        ``now`` is the time on the session tracker's clock, in milliseconds.
        """
        changes: Changes = {}
        opcode = request.type
        try:
            body = self._prepare_body(request, changes, now)
        except KeeperError as error:
            opcode, body, changes = OpCode.ERROR, ErrorTxn(error.code), {}
        except UnreadableError:
            opcode, body, changes = OpCode.ERROR, ErrorTxn(ErrorCode.MARSHALLING_ERROR), {}
        entry = TxnEntry(request.session, request.cxid, self._clock(), opcode, encode_body(opcode, body))
        self._outstanding.append((entry, tuple(changes)))
        for path, change in changes.items():
            self._outstanding_by_path[path] = (entry, change)
        return entry

    def on_txn_applied(self, entry: TxnEntry) -> None:
        """Drop the outstanding changes of ``entry``, which the tree now reflects."""
        if self._outstanding and self._outstanding[0][0] == entry:
            prepared, paths = self._outstanding.popleft()
            for path in paths:
                if self._outstanding_by_path[path][0] is prepared:
                    del self._outstanding_by_path[path]

    def _prepare_body(self, request: Request, changes: Changes, now: int) -> TxnBody:
        """Validate ``request``, add its effects to ``changes`` and return the transaction body; raise if invalid."""
        if request.type == OpCode.MULTI:
            return self._prepare_multi(request, changes)
        reader = JuteReader("a request", request.body)
        if request.type == OpCode.CREATE_SESSION:
            timeout = reader.read_int()
            self._sessions.track(request.session, timeout, now)
            self._sessions.set_owner(request.session, request.owner)
            return CreateSessionTxn(timeout)
        if request.type == OpCode.CLOSE_SESSION:
            return self._prepare_close_session(request.session, changes)
        if request.type == OpCode.RECONFIG:
            return self._prepare_reconfig(request, reader, changes)
        return self._prepare_operation(request, request.type, read_operation(request.type, reader), changes)

    def _prepare_reconfig(self, request: Request, reader: JuteReader, changes: Changes) -> SetDataTxn:
        """Convert a ``reconfig`` request to a write of the new configuration string to ``/zookeeper/config``."""
        if self._prepare_reconfig_text is None:
            raise KeeperError(ErrorCode.RECONFIG_DISABLED)
        self._sessions.check_session(request.session, request.owner)
        text, node = self._prepare_reconfig_text(reader), self._get_record(CONFIG_NODE, changes)
        check_acl(node.acl, Permission.WRITE, request.auth)
        changes[CONFIG_NODE] = node._replace(version=-1)
        return SetDataTxn(CONFIG_NODE, text.encode(), -1)

    def _prepare_multi(self, request: Request, changes: Changes) -> MultiTxn:
        """Prepare each operation of a multi. On a failure, discard all changes and mark the rest as failed."""
        bodies: list[tuple[int, TxnBody]] = []
        failure: ErrorCode | None = None
        operations = read_multi(JuteReader("a request", request.body), MULTI_OPCODES)
        for opcode, operation in operations:
            if opcode == OpCode.CREATE_2 and not self._behavior.multi_creates_with_stat:
                opcode = OpCode.CREATE  # noqa: PLW2901 - these releases also downgrade the opcode
            if failure is None:
                try:
                    bodies.append((opcode, self._prepare_operation(request, opcode, operation, changes)))
                    continue
                except KeeperError as error:
                    failure = code = error.code
                    changes.clear()
            else:
                code = ErrorCode.RUNTIME_INCONSISTENCY
            bodies.append((OpCode.ERROR, ErrorTxn(code)))
        return MultiTxn(tuple(bodies))

    def _prepare_operation(
        self, request: Request, opcode: int, operation: Operation, changes: Changes
    ) -> TxnBody:
        """Check the session, then prepare one znode operation, either standalone or part of a multi."""
        if opcode != OpCode.DELETE_CONTAINER:
            self._sessions.check_session(request.session, request.owner)
        match operation:
            case CreateRequest():
                return self._prepare_create(request, opcode, operation, changes)
            case SetDataTxn():
                return self._prepare_set_data(request, operation, changes)
            case SetAclTxn():
                return self._prepare_set_acl(request, operation, changes)
            case CheckVersionTxn() if opcode == OpCode.CHECK:
                return self._prepare_check(request, operation, changes)
            case CheckVersionTxn():
                return self._prepare_delete(request, opcode, operation, changes)
        raise KeeperError(ErrorCode.UNIMPLEMENTED)

    def _prepare_create(
        self, request: Request, opcode: int, operation: CreateRequest, changes: Changes
    ) -> CreateTxn:
        """Validate a create, appending the parent's ``cversion`` to the path of a sequential znode."""
        mode = operation.mode
        if opcode == OpCode.CREATE_TTL or mode > CreateMode.CONTAINER:
            raise KeeperError(ErrorCode.UNIMPLEMENTED)  # ZooKeeper's response without extendedTypesEnabled
        parent_path = get_parent_for_create(operation.path)
        acl = fixup_acl(operation.acl, request.auth, accepts_ipv6=self._behavior.accepts_ipv6_acls)
        parent = self._get_record(parent_path, changes)
        check_acl(parent.acl, Permission.CREATE, request.auth)
        path = operation.path
        if mode in (CreateMode.PERSISTENT_SEQUENTIAL, CreateMode.EPHEMERAL_SEQUENTIAL):
            path += f"{parent.cversion:010d}"
        validate_path(path)
        if self._find_record(path, changes) is not None:
            raise KeeperError(ErrorCode.NODE_EXISTS)
        if parent.ephemeral_owner:
            raise KeeperError(ErrorCode.NO_CHILDREN_FOR_EPHEMERALS)
        cversion = wrap_int32(parent.cversion + 1)
        ephemeral = mode in (CreateMode.EPHEMERAL, CreateMode.EPHEMERAL_SEQUENTIAL)
        owner = request.session if ephemeral and opcode != OpCode.CREATE_CONTAINER else 0
        changes[parent_path] = parent._replace(cversion=cversion, child_count=parent.child_count + 1)
        changes[path] = ChangeRecord(0, 0, 0, owner, 0, acl)
        return CreateTxn(path, operation.data, acl, ephemeral, cversion)

    def _prepare_delete(
        self, request: Request, opcode: int, operation: CheckVersionTxn, changes: Changes
    ) -> DeleteTxn:
        """Validate a ``delete`` or ``deleteContainer``, and record the removal in ``changes``."""
        parent_path = get_parent_for_delete(operation.path)
        parent = self._get_record(parent_path, changes)
        if opcode == OpCode.DELETE:
            check_acl(parent.acl, Permission.DELETE, request.auth)
        node = self._get_record(operation.path, changes)
        self._check_and_increment_version(node.version, operation.version)
        if node.child_count:
            raise KeeperError(ErrorCode.NOT_EMPTY)
        if opcode == OpCode.DELETE_CONTAINER and node.ephemeral_owner:
            raise KeeperError(ErrorCode.BAD_VERSION)
        changes[parent_path] = parent._replace(child_count=parent.child_count - 1)
        changes[operation.path] = None
        return DeleteTxn(operation.path)

    def _prepare_set_data(self, request: Request, operation: SetDataTxn, changes: Changes) -> SetDataTxn:
        validate_path(operation.path)
        node = self._get_record(operation.path, changes)
        check_acl(node.acl, Permission.WRITE, request.auth)
        version = self._check_and_increment_version(node.version, operation.version)
        changes[operation.path] = node._replace(version=version)
        return SetDataTxn(operation.path, operation.data, version)

    def _prepare_set_acl(self, request: Request, operation: SetAclTxn, changes: Changes) -> SetAclTxn:
        validate_path(operation.path)
        acl = fixup_acl(operation.acl, request.auth, accepts_ipv6=self._behavior.accepts_ipv6_acls)
        node = self._get_record(operation.path, changes)
        check_acl(node.acl, Permission.ADMIN, request.auth)
        version = self._check_and_increment_version(node.aversion, operation.version)
        # As in ZooKeeper, later requests are checked against the old ACL until this transaction is applied.
        changes[operation.path] = node._replace(aversion=version)
        return SetAclTxn(operation.path, acl, version)

    def _prepare_check(
        self, request: Request, operation: CheckVersionTxn, changes: Changes
    ) -> CheckVersionTxn:
        """Validate a multi's ``check`` operation, which compares the data version and changes nothing."""
        validate_path(operation.path)
        node = self._get_record(operation.path, changes)
        check_acl(node.acl, Permission.READ, request.auth)
        return CheckVersionTxn(
            operation.path, self._check_and_increment_version(node.version, operation.version)
        )

    def _prepare_close_session(self, session: int, changes: Changes) -> CloseSessionTxn:
        """Mark the session as closing and delete its ephemeral znodes, including those with outstanding creates."""
        paths = dict(self._tree.ephemerals.get(session, {}))
        for path, (_, change) in self._outstanding_by_path.items():
            if change is not None and change.ephemeral_owner == session:
                paths[path] = None
            else:
                paths.pop(path, None)
        for path in paths:
            changes[path] = None
            parent_path = get_parent_path(path)
            parent = self._get_record(parent_path, changes)
            changes[parent_path] = parent._replace(child_count=parent.child_count - 1)
        self._sessions.set_closing(session)
        return CloseSessionTxn(tuple(paths))

    def _find_record(self, path: str, changes: Changes) -> ChangeRecord | None:
        """Look ``path`` up in ``changes``, the outstanding changes and then the tree; return ``None`` if absent."""
        if path in changes:
            return changes[path]
        if path in self._outstanding_by_path:
            return self._outstanding_by_path[path][1]
        if (node := self._tree.nodes.get(path)) is None:
            return None
        stat = node.stat
        return ChangeRecord(
            stat.version, stat.cversion, stat.aversion, node.session, len(node.children), node.acl
        )

    def _get_record(self, path: str, changes: Changes) -> ChangeRecord:
        """Return the `_find_record` result for ``path``; raise `KeeperError` (``NO_NODE``) if there is none."""
        if (record := self._find_record(path, changes)) is None:
            raise KeeperError(ErrorCode.NO_NODE)
        return record

    def _check_and_increment_version(self, current: int, expected: int) -> int:
        """Return the next version; raise `KeeperError` (``BAD_VERSION``) unless ``expected`` is ``current`` or -1."""
        if expected not in (-1, current):
            raise KeeperError(ErrorCode.BAD_VERSION)
        next_version = wrap_int32(current + 1)
        return 0 if next_version == -1 and self._behavior.versions_skip_minus_one else next_version
