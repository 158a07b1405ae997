"""Requests turned into transactions, on the server that leads (``PrepRequestProcessor``).

A request is judged by all that is ordered before it, applied or not. So beside the tree there are the outstanding
changes: each node as it will be once all that was prepared is applied.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.config.config_string import CONFIG
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import Cursor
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
    encode_body,
)
from zabcheck.implementation.clients.acl import check, settled
from zabcheck.implementation.clients.opcodes import CONTAINER_OWNER, Mode, Op, Permission
from zabcheck.implementation.clients.paths import (
    check_path,
    parent_for_create,
    parent_for_delete,
    parent_of,
)
from zabcheck.implementation.clients.requests import (
    PARTS_OF_MULTI,
    Creation,
    Part,
    read_multi,
    read_part,
)
from zabcheck.implementation.clients.tree import int32, is_session
from zabcheck.implementation.errors import Code, RefusedError
from zabcheck.implementation.replication import Entry, Request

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
    owner: int
    children: int
    acl: tuple[Acl, ...]


Changes = dict[str, ChangeRecord | None]
"""By path; ``None`` is a node that will be gone."""


class Preparation:
    """The first step of a request on the server that leads, until it leads no more."""

    def __init__(
        self,
        tree: DataTree,
        sessions: SessionTracker,
        clock: Callable[[], int],
        answers: Answers,
        reconfigure: Callable[[Cursor], str] | None,
    ) -> None:
        self._reconfigure = reconfigure
        self._tree = tree
        self._answers = answers
        self._sessions = sessions
        self._clock = clock
        self._outstanding: deque[tuple[Entry, Iterable[str]]] = deque()
        self._latest: dict[str, tuple[Entry, ChangeRecord | None]] = {}

    def prepare(self, request: Request, now: int) -> Entry:
        """The transaction of a request; ``now`` is the tracker's time."""
        changes: Changes = {}
        kind = request.type
        try:
            body = self._prepared(request, changes, now)
        except RefusedError as error:
            kind, body, changes = Op.ERROR, Failed(error.code), {}
        except UnreadableError:
            kind, body, changes = Op.ERROR, Failed(Code.MARSHALLING_ERROR), {}
        entry = Entry(request.session, request.cxid, self._clock(), kind, encode_body(kind, body))
        self._outstanding.append((entry, tuple(changes)))
        for path, change in changes.items():
            self._latest[path] = (entry, change)
        return entry

    def applied(self, entry: Entry) -> None:
        """Forget the changes of a transaction that is part of the tree now."""
        if self._outstanding and self._outstanding[0][0] == entry:
            prepared, paths = self._outstanding.popleft()
            for path in paths:
                if self._latest[path][0] is prepared:
                    del self._latest[path]

    def _prepared(self, request: Request, changes: Changes, now: int) -> Body:
        if request.type == Op.MULTI:
            return self._multi(request, changes)
        cursor = Cursor("a request", request.body)
        if request.type == Op.CREATE_SESSION:
            timeout = cursor.integer()
            self._sessions.track(request.session, timeout, now)
            self._sessions.set_owner(request.session, request.owner)
            return CreateSession(timeout)
        if request.type == Op.CLOSE_SESSION:
            return self._close_session(request.session, changes)
        if request.type == Op.RECONFIG:
            return self._reconfig(request, cursor, changes)
        return self._part(request, request.type, read_part(request.type, cursor), changes)

    def _reconfig(self, request: Request, cursor: Cursor, changes: Changes) -> SetData:
        if self._reconfigure is None:
            raise RefusedError(Code.RECONFIG_DISABLED)
        self._sessions.check(request.session, request.owner)
        text, node = self._reconfigure(cursor), self._change(CONFIG, changes)
        check(node.acl, Permission.WRITE, request.auth)
        changes[CONFIG] = node._replace(version=-1)
        return SetData(CONFIG, text.encode(), -1)

    def _multi(self, request: Request, changes: Changes) -> Multi:
        """The operations, or for each the reason that none is done."""
        found: list[tuple[int, Body]] = []
        failure: Code | None = None
        operations = read_multi(Cursor("a request", request.body), PARTS_OF_MULTI)
        for kind, part in operations:
            if kind == Op.CREATE_2 and not self._answers.multi_creates_with_stat:
                kind = Op.CREATE  # noqa: PLW2901 - what the client asked for is forgotten there too
            if failure is None:
                try:
                    found.append((kind, self._part(request, kind, part, changes)))
                    continue
                except RefusedError as error:
                    failure = code = error.code
                    changes.clear()
            else:
                code = Code.RUNTIME_INCONSISTENCY
            found.append((Op.ERROR, Failed(code)))
        return Multi(tuple(found))

    def _part(self, request: Request, kind: int, part: Part, changes: Changes) -> Body:
        if kind != Op.DELETE_CONTAINER:
            self._sessions.check(request.session, request.owner)
        match part:
            case Creation():
                return self._create(request, kind, part, changes)
            case SetData():
                return self._set_data(request, part, changes)
            case SetAcl():
                return self._set_acl(request, part, changes)
            case CheckVersion() if kind == Op.CHECK:
                return self._check(request, part, changes)
            case CheckVersion():
                return self._delete(request, kind, part, changes)
        raise RefusedError(Code.UNIMPLEMENTED)

    def _create(self, request: Request, kind: int, part: Creation, changes: Changes) -> Create:
        mode = part.mode
        if kind == Op.CREATE_TTL or mode > Mode.CONTAINER:
            raise RefusedError(Code.UNIMPLEMENTED)  # unless ``extendedTypesEnabled``, which is off by default
        parent_path = parent_for_create(part.path)
        acl = settled(part.acl, request.auth)
        parent = self._change(parent_path, changes)
        check(parent.acl, Permission.CREATE, request.auth)
        path = part.path
        if mode in (Mode.PERSISTENT_SEQUENTIAL, Mode.EPHEMERAL_SEQUENTIAL):
            path += f"{parent.cversion:010d}"
        check_path(path)
        if self._find(path, changes) is not None:
            raise RefusedError(Code.NODE_EXISTS)
        if is_session(parent.owner):
            raise RefusedError(Code.NO_CHILDREN_FOR_EPHEMERALS)
        cversion = int32(parent.cversion + 1)
        ephemeral = mode in (Mode.EPHEMERAL, Mode.EPHEMERAL_SEQUENTIAL)
        container = kind == Op.CREATE_CONTAINER
        owner = CONTAINER_OWNER if container else request.session if ephemeral else 0
        changes[parent_path] = parent._replace(cversion=cversion, children=parent.children + 1)
        changes[path] = ChangeRecord(0, 0, 0, owner, 0, acl)
        return Create(path, part.data, acl, ephemeral, cversion)

    def _delete(self, request: Request, kind: int, part: CheckVersion, changes: Changes) -> Delete:
        parent_path = parent_for_delete(part.path)
        parent = self._change(parent_path, changes)
        if kind == Op.DELETE:
            check(parent.acl, Permission.DELETE, request.auth)
        node = self._change(part.path, changes)
        self._next_version(node.version, part.version)
        if node.children:
            raise RefusedError(Code.NOT_EMPTY)
        if kind == Op.DELETE_CONTAINER and is_session(node.owner):
            raise RefusedError(Code.BAD_VERSION)
        changes[parent_path] = parent._replace(children=parent.children - 1)
        changes[part.path] = None
        return Delete(part.path)

    def _set_data(self, request: Request, part: SetData, changes: Changes) -> SetData:
        check_path(part.path)
        node = self._change(part.path, changes)
        check(node.acl, Permission.WRITE, request.auth)
        version = self._next_version(node.version, part.version)
        changes[part.path] = node._replace(version=version)
        return SetData(part.path, part.data, version)

    def _set_acl(self, request: Request, part: SetAcl, changes: Changes) -> SetAcl:
        check_path(part.path)
        acl = settled(part.acl, request.auth)
        node = self._change(part.path, changes)
        check(node.acl, Permission.ADMIN, request.auth)
        version = self._next_version(node.aversion, part.version)
        # Until this is applied, requests are judged by the former permissions, as there.
        changes[part.path] = node._replace(aversion=version)
        return SetAcl(part.path, acl, version)

    def _check(self, request: Request, part: CheckVersion, changes: Changes) -> CheckVersion:
        check_path(part.path)
        node = self._change(part.path, changes)
        check(node.acl, Permission.READ, request.auth)
        return CheckVersion(part.path, self._next_version(node.version, part.version))

    def _close_session(self, session: int, changes: Changes) -> CloseSession:
        paths = dict(self._tree.ephemerals.get(session, {}))
        for path, (_, change) in self._latest.items():
            if change is not None and change.owner == session:
                paths[path] = None
            else:
                paths.pop(path, None)
        for path in paths:
            changes[path] = None
            parent_path = parent_of(path)
            parent = self._change(parent_path, changes)
            changes[parent_path] = parent._replace(children=parent.children - 1)
        self._sessions.close(session)
        return CloseSession(tuple(paths))

    def _find(self, path: str, changes: Changes) -> ChangeRecord | None:
        """The node as it will be, seen from behind all that comes before."""
        if path in changes:
            return changes[path]
        if path in self._latest:
            return self._latest[path][1]
        if (node := self._tree.nodes.get(path)) is None:
            return None
        stat = node.stat
        return ChangeRecord(
            stat.version, stat.cversion, stat.aversion, stat.owner, len(node.children), node.acl
        )

    def _change(self, path: str, changes: Changes) -> ChangeRecord:
        if (found := self._find(path, changes)) is None:
            raise RefusedError(Code.NO_NODE)
        return found

    def _next_version(self, current: int, expected: int) -> int:
        """The version after a change (``checkAndIncVersion``)."""
        if expected not in (-1, current):
            raise RefusedError(Code.BAD_VERSION)
        following = int32(current + 1)
        return 0 if following == -1 and self._answers.versions_skip_minus_one else following
