"""Requests turned into transactions, on the server that leads (``PrepRequestProcessor``).

A request is judged by all that is ordered before it, applied or not. So beside the tree there are the outstanding
changes: each node as it will be once all that was prepared is applied.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import JuteReader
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
from zabcheck.implementation.clients.opcodes import CONTAINER_OWNER, CreateMode, OpCode, Permission
from zabcheck.implementation.clients.paths import (
    get_parent_for_create,
    get_parent_for_delete,
    get_parent_path,
    validate_path,
)
from zabcheck.implementation.clients.requests import (
    MULTI_OPCODES,
    CreateRequest,
    Operation,
    read_multi,
    read_operation,
)
from zabcheck.implementation.clients.tree import is_session_id, wrap_int32
from zabcheck.implementation.errors import ErrorCode, KeeperError
from zabcheck.implementation.replication import Request, TxnEntry

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from zabcheck.formats.jute import Acl
    from zabcheck.implementation.clients.sessions import SessionTracker
    from zabcheck.implementation.clients.tree import DataTree
    from zabcheck.model.zookeeper.catalog.client_behavior import Answers


class ChangeRecord(NamedTuple):
    """A node as it will be (``ChangeRecord``)."""

    version: int
    cversion: int
    aversion: int
    ephemeral_owner: int
    child_count: int
    acl: tuple[Acl, ...]


Changes = dict[str, ChangeRecord | None]
"""By path; ``None`` is a node that will be gone."""


class PrepRequestProcessor:
    """The first step of a request on the server that leads, until it leads no more."""

    def __init__(
        self,
        tree: DataTree,
        sessions: SessionTracker,
        clock: Callable[[], int],
        answers: Answers,
        reconfigure: Callable[[JuteReader], str] | None,
    ) -> None:
        self._prepare_reconfig_text = reconfigure
        self._tree = tree
        self._behavior = answers
        self._sessions = sessions
        self._clock = clock
        self._outstanding: deque[tuple[TxnEntry, Iterable[str]]] = deque()
        self._outstanding_by_path: dict[str, tuple[TxnEntry, ChangeRecord | None]] = {}

    def prepare(self, request: Request, now: int) -> TxnEntry:
        """The transaction of a request; ``now`` is the tracker's time."""
        changes: Changes = {}
        kind = request.type
        try:
            body = self._prepare_body(request, changes, now)
        except KeeperError as error:
            kind, body, changes = OpCode.ERROR, ErrorTxn(error.code), {}
        except UnreadableError:
            kind, body, changes = OpCode.ERROR, ErrorTxn(ErrorCode.MARSHALLING_ERROR), {}
        entry = TxnEntry(request.session, request.cxid, self._clock(), kind, encode_body(kind, body))
        self._outstanding.append((entry, tuple(changes)))
        for path, change in changes.items():
            self._outstanding_by_path[path] = (entry, change)
        return entry

    def on_txn_applied(self, entry: TxnEntry) -> None:
        """Forget the changes of a transaction that is part of the tree now."""
        if self._outstanding and self._outstanding[0][0] == entry:
            prepared, paths = self._outstanding.popleft()
            for path in paths:
                if self._outstanding_by_path[path][0] is prepared:
                    del self._outstanding_by_path[path]

    def _prepare_body(self, request: Request, changes: Changes, now: int) -> TxnBody:
        if request.type == OpCode.MULTI:
            return self._prepare_multi(request, changes)
        cursor = JuteReader("a request", request.body)
        if request.type == OpCode.CREATE_SESSION:
            timeout = cursor.read_int()
            self._sessions.track(request.session, timeout, now)
            self._sessions.set_owner(request.session, request.owner)
            return CreateSessionTxn(timeout)
        if request.type == OpCode.CLOSE_SESSION:
            return self._prepare_close_session(request.session, changes)
        if request.type == OpCode.RECONFIG:
            return self._prepare_reconfig(request, cursor, changes)
        return self._prepare_operation(request, request.type, read_operation(request.type, cursor), changes)

    def _prepare_reconfig(self, request: Request, cursor: JuteReader, changes: Changes) -> SetDataTxn:
        if self._prepare_reconfig_text is None:
            raise KeeperError(ErrorCode.RECONFIG_DISABLED)
        self._sessions.check_session(request.session, request.owner)
        text, node = self._prepare_reconfig_text(cursor), self._get_record(CONFIG_NODE, changes)
        check_acl(node.acl, Permission.WRITE, request.auth)
        changes[CONFIG_NODE] = node._replace(version=-1)
        return SetDataTxn(CONFIG_NODE, text.encode(), -1)

    def _prepare_multi(self, request: Request, changes: Changes) -> MultiTxn:
        """The operations, or for each the reason that none is done."""
        found: list[tuple[int, TxnBody]] = []
        failure: ErrorCode | None = None
        operations = read_multi(JuteReader("a request", request.body), MULTI_OPCODES)
        for kind, part in operations:
            if kind == OpCode.CREATE_2 and not self._behavior.multi_creates_with_stat:
                kind = OpCode.CREATE  # noqa: PLW2901 - what the client asked for is forgotten there too
            if failure is None:
                try:
                    found.append((kind, self._prepare_operation(request, kind, part, changes)))
                    continue
                except KeeperError as error:
                    failure = code = error.code
                    changes.clear()
            else:
                code = ErrorCode.RUNTIME_INCONSISTENCY
            found.append((OpCode.ERROR, ErrorTxn(code)))
        return MultiTxn(tuple(found))

    def _prepare_operation(self, request: Request, kind: int, part: Operation, changes: Changes) -> TxnBody:
        if kind != OpCode.DELETE_CONTAINER:
            self._sessions.check_session(request.session, request.owner)
        match part:
            case CreateRequest():
                return self._prepare_create(request, kind, part, changes)
            case SetDataTxn():
                return self._prepare_set_data(request, part, changes)
            case SetAclTxn():
                return self._prepare_set_acl(request, part, changes)
            case CheckVersionTxn() if kind == OpCode.CHECK:
                return self._prepare_check(request, part, changes)
            case CheckVersionTxn():
                return self._prepare_delete(request, kind, part, changes)
        raise KeeperError(ErrorCode.UNIMPLEMENTED)

    def _prepare_create(
        self, request: Request, kind: int, part: CreateRequest, changes: Changes
    ) -> CreateTxn:
        mode = part.mode
        if kind == OpCode.CREATE_TTL or mode > CreateMode.CONTAINER:
            raise KeeperError(
                ErrorCode.UNIMPLEMENTED
            )  # unless ``extendedTypesEnabled``, which is off by default
        parent_path = get_parent_for_create(part.path)
        acl = fixup_acl(part.acl, request.auth)
        parent = self._get_record(parent_path, changes)
        check_acl(parent.acl, Permission.CREATE, request.auth)
        path = part.path
        if mode in (CreateMode.PERSISTENT_SEQUENTIAL, CreateMode.EPHEMERAL_SEQUENTIAL):
            path += f"{parent.cversion:010d}"
        validate_path(path)
        if self._find_record(path, changes) is not None:
            raise KeeperError(ErrorCode.NODE_EXISTS)
        if is_session_id(parent.ephemeral_owner):
            raise KeeperError(ErrorCode.NO_CHILDREN_FOR_EPHEMERALS)
        cversion = wrap_int32(parent.cversion + 1)
        ephemeral = mode in (CreateMode.EPHEMERAL, CreateMode.EPHEMERAL_SEQUENTIAL)
        container = kind == OpCode.CREATE_CONTAINER
        owner = CONTAINER_OWNER if container else request.session if ephemeral else 0
        changes[parent_path] = parent._replace(cversion=cversion, child_count=parent.child_count + 1)
        changes[path] = ChangeRecord(0, 0, 0, owner, 0, acl)
        return CreateTxn(path, part.data, acl, ephemeral, cversion)

    def _prepare_delete(
        self, request: Request, kind: int, part: CheckVersionTxn, changes: Changes
    ) -> DeleteTxn:
        parent_path = get_parent_for_delete(part.path)
        parent = self._get_record(parent_path, changes)
        if kind == OpCode.DELETE:
            check_acl(parent.acl, Permission.DELETE, request.auth)
        node = self._get_record(part.path, changes)
        self._check_and_increment_version(node.version, part.version)
        if node.child_count:
            raise KeeperError(ErrorCode.NOT_EMPTY)
        if kind == OpCode.DELETE_CONTAINER and is_session_id(node.ephemeral_owner):
            raise KeeperError(ErrorCode.BAD_VERSION)
        changes[parent_path] = parent._replace(child_count=parent.child_count - 1)
        changes[part.path] = None
        return DeleteTxn(part.path)

    def _prepare_set_data(self, request: Request, part: SetDataTxn, changes: Changes) -> SetDataTxn:
        validate_path(part.path)
        node = self._get_record(part.path, changes)
        check_acl(node.acl, Permission.WRITE, request.auth)
        version = self._check_and_increment_version(node.version, part.version)
        changes[part.path] = node._replace(version=version)
        return SetDataTxn(part.path, part.data, version)

    def _prepare_set_acl(self, request: Request, part: SetAclTxn, changes: Changes) -> SetAclTxn:
        validate_path(part.path)
        acl = fixup_acl(part.acl, request.auth)
        node = self._get_record(part.path, changes)
        check_acl(node.acl, Permission.ADMIN, request.auth)
        version = self._check_and_increment_version(node.aversion, part.version)
        # Until this is applied, requests are judged by the former permissions, as there.
        changes[part.path] = node._replace(aversion=version)
        return SetAclTxn(part.path, acl, version)

    def _prepare_check(self, request: Request, part: CheckVersionTxn, changes: Changes) -> CheckVersionTxn:
        validate_path(part.path)
        node = self._get_record(part.path, changes)
        check_acl(node.acl, Permission.READ, request.auth)
        return CheckVersionTxn(part.path, self._check_and_increment_version(node.version, part.version))

    def _prepare_close_session(self, session: int, changes: Changes) -> CloseSessionTxn:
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
        """The node as it will be, seen from behind all that comes before."""
        if path in changes:
            return changes[path]
        if path in self._outstanding_by_path:
            return self._outstanding_by_path[path][1]
        if (node := self._tree.nodes.get(path)) is None:
            return None
        stat = node.stat
        return ChangeRecord(
            stat.version, stat.cversion, stat.aversion, stat.ephemeral_owner, len(node.children), node.acl
        )

    def _get_record(self, path: str, changes: Changes) -> ChangeRecord:
        if (found := self._find_record(path, changes)) is None:
            raise KeeperError(ErrorCode.NO_NODE)
        return found

    def _check_and_increment_version(self, current: int, expected: int) -> int:
        """The version after a change (``checkAndIncVersion``)."""
        if expected not in (-1, current):
            raise KeeperError(ErrorCode.BAD_VERSION)
        following = wrap_int32(current + 1)
        return 0 if following == -1 and self._behavior.versions_skip_minus_one else following
