"""ZooKeeper's client API as a sequential program: the oracle for replies, watch events and data trees.

It shares no logic with the server, and computes everything from the clients' requests.
"""

from base64 import b64encode
from hashlib import sha1
from typing import NamedTuple

from tests.simulation.messages import (
    CHILDREN_CHANGED,
    CREATED,
    DATA_CHANGED,
    DELETED,
    EPHEMERAL,
    SEQUENTIAL,
    Stat,
)
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.implementation.clients.opcodes import OpCode

READ, WRITE, CREATE, DELETE, ADMIN = 1, 2, 4, 8, 16
PASSWORD = b"user:secret"
USER = f"user:{b64encode(sha1(PASSWORD, usedforsecurity=False).digest()).decode()}"


class RefusedError(Exception):
    """A request fails with the error code in ``args[0]``."""


def require(condition, code):
    if not condition:
        raise RefusedError(code)


def get_parent(path):
    return path.rpartition("/")[0] or "/"


def is_allowed(acl, permission, is_user):
    return any(entry.permissions & permission and (is_user or entry.scheme == "world") for entry in acl)


class Node(NamedTuple):
    data: bytes
    acl: tuple
    stat: Stat

    def with_stat(self, **fields):
        return self._replace(stat=self.stat._replace(**fields))


class State:
    """The znodes and sessions after the transaction ``zxid``, and the (event, path, ACL) of each of its changes."""

    def __init__(self, before=None, zxid=0, time=0):
        root = Node(b"", OPEN_ACL_UNSAFE, Stat(*[0] * len(Stat._fields)))
        self.nodes = dict(before.nodes) if before else {"/": root}
        self.sessions = dict(before.sessions) if before else {}
        self.zxid, self.time, self.changes = zxid, time, []

    def list_children(self, path):
        return sorted(name.rpartition("/")[2] for name in self.nodes if get_parent(name) == path != name)

    def read(self, request, is_user):
        try:
            match request.op:
                case OpCode.EXISTS:
                    return self._get(request.path, READ, is_user).stat
                case OpCode.GET_DATA:
                    node = self._get(request.path, READ, is_user)
                    return node.data, node.stat
                case OpCode.GET_CHILDREN:
                    self._get(request.path, READ, is_user)
                    return self.list_children(request.path)
                case OpCode.SYNC:
                    return request.path
        except RefusedError as error:
            return error.args[0]
        return None

    def write(self, request, session, is_user, refusal=None):
        """Apply a request atomically and return its result. ``refusal`` is an error that fails it in any case."""
        is_multi = request.op is OpCode.MULTI
        parts, nodes, results = request.parts if is_multi else [request], dict(self.nodes), []
        try:
            for part in parts:
                require(session in self.sessions, ErrorCode.SESSION_EXPIRED)
                require(not refusal, refusal)
                results.append(self._write(part, session, is_user))
        except RefusedError as error:
            self.nodes, self.changes = nodes, []
            skipped = [ErrorCode.RUNTIME_INCONSISTENCY] * (len(parts) - len(results) - 1)
            results = [*[ErrorCode.OK] * len(results), error.args[0], *skipped]
        return results if is_multi else results[0]

    def close_session(self, session):
        self.sessions.pop(session, None)
        for path in [path for path, node in self.nodes.items() if node.stat.owner == session]:
            self._remove(path)

    def _get(self, path, permission, is_user, version=-1):
        require(node := self.nodes.get(path), ErrorCode.NO_NODE)
        require(not permission or is_allowed(node.acl, permission, is_user), ErrorCode.NO_AUTH)
        current = node.stat.aversion if permission == ADMIN else node.stat.version
        require(version in (-1, current), ErrorCode.BAD_VERSION)
        return node

    def _write(self, request, session, is_user):
        path, data, zxid, time = request.path, request.data, self.zxid, self.time
        match request.op:
            case OpCode.CREATE:
                parent = self._get(get_parent(path), CREATE, is_user).stat
                if request.flags & SEQUENTIAL:  # the number of children that were ever created
                    path += f"{(parent.cversion + parent.child_count) // 2:010}"
                require(path not in self.nodes, ErrorCode.NODE_EXISTS)
                require(not parent.owner, ErrorCode.NO_CHILDREN_FOR_EPHEMERALS)
                owner = session if request.flags & EPHEMERAL else 0
                stat = Stat(zxid, zxid, time, time, 0, 0, 0, owner, len(data), 0, zxid)
                self.nodes[path] = Node(data, request.acl, stat)
                self._on_child_changed(CREATED, path, request.acl, +1)
                return path
            case OpCode.DELETE:
                self._get(get_parent(path), DELETE, is_user)
                require(
                    not self._get(path, 0, is_user, request.version).stat.child_count, ErrorCode.NOT_EMPTY
                )
                self._remove(path)
            case OpCode.SET_DATA:
                node = self._get(path, WRITE, is_user, request.version)._replace(data=data)
                self.nodes[path] = node.with_stat(
                    mzxid=zxid, mtime=time, version=node.stat.version + 1, length=len(data)
                )
                self.changes.append((DATA_CHANGED, path, node.acl))
                return self.nodes[path].stat
            case OpCode.SET_ACL:
                node = self._get(path, ADMIN, is_user, request.version)._replace(acl=request.acl)
                self.nodes[path] = node.with_stat(aversion=node.stat.aversion + 1)
                return self.nodes[path].stat
            case OpCode.CHECK:
                self._get(path, READ, is_user, request.version)
        return None

    def _remove(self, path):
        self._on_child_changed(DELETED, path, self.nodes.pop(path).acl, -1)

    def _on_child_changed(self, event, path, acl, difference):
        parent = self.nodes[name := get_parent(path)]
        self.nodes[name] = parent.with_stat(
            cversion=parent.stat.cversion + 1,
            child_count=parent.stat.child_count + difference,
            pzxid=self.zxid,
        )
        self.changes += [(event, path, acl), (CHILDREN_CHANGED, name, parent.acl)]


class Watches:
    """The watches of one connection. Its methods return the (event, path) pairs that the client must receive."""

    def __init__(self, is_user):
        self._is_user = is_user
        self._data, self._children, self._recursive = set(), set(), set()

    def on_read(self, request, result, state):
        is_found = not isinstance(result, ErrorCode)
        if request.watch and (is_found or (request.op is OpCode.EXISTS and result is ErrorCode.NO_NODE)):
            (self._children if request.op is OpCode.GET_CHILDREN else self._data).add(request.path)
        if request.op is OpCode.ADD_WATCH:
            self._recursive.add(request.path)
        return list(self._restore(*request.parts, request.version, state)) if request.parts else []

    def _restore(self, data, absent, children, zxid, state):
        for paths, watches, field, event in (
            (data, self._data, "mzxid", DATA_CHANGED),
            (children, self._children, "pzxid", CHILDREN_CHANGED),
        ):
            for path in paths:
                if path not in state.nodes:
                    yield DELETED, path
                elif getattr(state.nodes[path].stat, field) > zxid:
                    yield event, path
                else:
                    watches.add(path)
        yield from ((CREATED, path) for path in absent if path in state.nodes)
        self._data.update(path for path in absent if path not in state.nodes)

    def on_transaction(self, state):
        return [
            (event, path)
            for event, path, acl in state.changes
            if self._trigger(event, path) and is_allowed(acl, READ, self._is_user)
        ]

    def _trigger(self, event, path):
        tables = {CHILDREN_CHANGED: [self._children], DELETED: [self._children, self._data]}.get(
            event, [self._data]
        )
        is_watched = any(path in table for table in tables)
        for table in tables:
            table.discard(path)
        is_below = any(f"{path}/".startswith(f"{root}/") for root in self._recursive)
        return is_watched or (is_below and event != CHILDREN_CHANGED)
