"""ZooKeeper's client API as a sequential program: the oracle for replies and data trees.

It shares no logic with the server, and computes everything from the clients' requests.
"""

from base64 import b64encode
from hashlib import sha1
from typing import NamedTuple

from tests.simulation.messages import (
    CHILDREN_CHANGED,
    CREATED,
    CREATES,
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

    def read(self, request, session, is_user):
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
                case OpCode.GET_CHILDREN_2:
                    return self.list_children(request.path), self._get(request.path, READ, is_user).stat
                case OpCode.GET_ACL:
                    node = self._get(request.path, READ | ADMIN, is_user)
                    return node.acl, node.stat
                case OpCode.GET_EPHEMERALS:
                    return [path for path in self._list_ephemerals(session) if path.startswith(request.path)]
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
        for path in self._list_ephemerals(session):
            self._remove(path)

    def delete_container(self, path):
        assert path in self.nodes, f"the missing container {path} is deleted"
        assert not self.list_children(path), f"the container {path} is deleted, but has children"
        self._remove(path)

    def _list_ephemerals(self, session):
        return sorted(path for path, node in self.nodes.items() if node.stat.owner == session)

    def _get(self, path, permission, is_user, version=-1):
        require(node := self.nodes.get(path), ErrorCode.NO_NODE)
        require(not permission or is_allowed(node.acl, permission, is_user), ErrorCode.NO_AUTH)
        current = node.stat.aversion if permission == ADMIN else node.stat.version
        require(version in (-1, current), ErrorCode.BAD_VERSION)
        return node

    def _write(self, request, session, is_user):
        path, data, zxid, time = request.path, request.data, self.zxid, self.time
        match request.op:
            case op if op in CREATES:
                parent = self._get(get_parent(path), CREATE, is_user).stat
                if request.flags & SEQUENTIAL:  # the number of children that were ever created
                    path += f"{(parent.cversion + parent.child_count) // 2:010}"
                require(path not in self.nodes, ErrorCode.NODE_EXISTS)
                require(not parent.owner, ErrorCode.NO_CHILDREN_FOR_EPHEMERALS)
                owner = session if request.flags & EPHEMERAL else 0
                stat = Stat(zxid, zxid, time, time, 0, 0, 0, owner, len(data), 0, zxid)
                self.nodes[path] = Node(data, request.acl, stat)
                self._on_child_changed(CREATED, path, request.acl, +1)
                return path if op is OpCode.CREATE else (path, stat)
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
