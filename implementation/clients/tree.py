"""The tree of nodes, as transactions change it (``DataTree``).

Applying a transaction never fails in a way that would make servers differ: what cannot be done, because a snapshot
already contains later changes or because the leader recorded a failure, is left out everywhere alike.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from struct import Struct
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.config.config_string import CONFIG
from zabcheck.formats.disk import snapshot
from zabcheck.formats.disk.snapshot import Stat, StoredNode
from zabcheck.implementation.clients.acl import OPEN, READABLE
from zabcheck.implementation.clients.opcodes import CONTAINER_OWNER, TTL_OWNER, Event
from zabcheck.implementation.clients.paths import parent_of
from zabcheck.implementation.clients.quotas import Quotas
from zabcheck.implementation.clients.watches import Watches
from zabcheck.implementation.errors import Code, RefusedError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.jute import Acl, Cursor

_OPEN_KEY = -1
"""The key of `OPEN`, which is in no table (``ReferenceCountedACLCache.OPEN_UNSAFE_ACL_ID``)."""

_CLIENT = Struct(">qqqqiiiqiiq")
FRESH = Stat(0, 0, 0, 0, 0, 0, 0, 0, 0)
"""The numbers of a node that was there from the beginning."""
_CONFIG_STAT = FRESH._replace(aversion=-1)


@dataclass(slots=True)
class Znode:
    """A node. Its fields are replaced and never changed, so a copy of them is a picture of one moment."""

    data: bytes | None
    acl: tuple[Acl, ...]
    stat: Stat
    children: set[str] = field(default_factory=set)

    def client_stat(self) -> bytes:
        """The ``Stat`` that clients are shown (``DataNode.copyStat``)."""
        stat, count = self.stat, len(self.children)
        return _CLIENT.pack(
            stat.czxid,
            stat.mzxid,
            stat.ctime,
            stat.mtime,
            stat.version,
            int32(stat.cversion * 2 - count),
            stat.aversion,
            stat.owner if is_session(stat.owner) else 0,
            len(self.data or b""),
            count,
            stat.pzxid,
        )


def int32(number: int) -> int:
    """A number as Java has it after an overflow."""
    return (number + 2**31) % 2**32 - 2**31


def is_session(owner: int) -> bool:
    """True if an owner is a session (``EphemeralType.get``)."""
    return owner not in (0, CONTAINER_OWNER) and not TTL_OWNER <= owner < 0


class DataTree:
    """The nodes by their paths; parents come before their children."""

    def __init__(self, *, watches_keep_modes: bool = True) -> None:
        self.nodes: dict[str, Znode] = {
            "/": Znode(b"", OPEN, FRESH, {"zookeeper"}),
            "/zookeeper": Znode(b"", OPEN, FRESH, {"quota", "config"}),
            "/zookeeper/quota": Znode(b"", OPEN, FRESH),
            CONFIG: Znode(b"", READABLE, _CONFIG_STAT),
        }
        self.ephemerals: dict[int, dict[str, None]] = {}
        self.containers: dict[str, None] = {}
        self.data_watches = Watches(keeps_modes=watches_keep_modes)
        self.child_watches = Watches(keeps_modes=watches_keep_modes)
        self.size = sum(map(len, self.nodes)) - 1
        """bytes of data and paths, without the root's"""
        self._quotas = Quotas(self.nodes)

    def get(self, path: str) -> Znode:
        """The node at a path, or a refusal; the root has the empty one too."""
        if (node := self.nodes.get(path or "/")) is None:
            raise RefusedError(Code.NO_NODE)
        return node

    def create(
        self,
        path: str,
        data: bytes | None,
        acl: tuple[Acl, ...],
        owner: int,
        cversion: int,
        zxid: int,
        time: int,
    ) -> Znode:
        """Make a node; ``cversion`` is the parent's afterwards, -1 in what old servers wrote."""
        parent_path = parent_of(path)
        parent = self.get(parent_path)
        if path in self.nodes:
            self.nodes[path].acl = acl
            raise RefusedError(Code.NODE_EXISTS)
        _count_creation(parent, cversion, zxid)
        node = Znode(data, acl, Stat(zxid, zxid, time, time, 0, 0, 0, owner, zxid))
        parent.children.add(path[path.rindex("/") + 1 :])
        self._add(path, node)
        self._quotas.created(path)
        self.data_watches.trigger(path, Event.CREATED, acl, zxid)
        self.child_watches.trigger(parent_path, Event.CHILDREN_CHANGED, parent.acl, zxid)
        return node

    def child_created_again(self, path: str, cversion: int, zxid: int) -> None:
        """Count a creation that a snapshot already has, but perhaps not the parent in it."""
        _count_creation(self.get(parent_of(path)), cversion, zxid)

    def delete(self, path: str, zxid: int) -> None:
        """Remove a node; the parent learns of it even when the node is gone already."""
        parent_path = parent_of(path)
        parent = self.get(parent_path)
        parent.children.discard(path[path.rindex("/") + 1 :])
        if zxid > parent.stat.pzxid:
            parent.stat = parent.stat._replace(pzxid=zxid)
        node = self.get(path)
        del self.nodes[path]
        self.size -= len(path) + len(node.data or b"")
        self._quotas.deleted(path, len(node.data or b""))
        self.containers.pop(path, None)
        if (owned := self.ephemerals.get(node.stat.owner)) is not None:
            owned.pop(path, None)
            if not owned:
                del self.ephemerals[node.stat.owner]
        told = self.data_watches.trigger(path, Event.DELETED, node.acl, zxid)
        self.child_watches.trigger(path, Event.DELETED, node.acl, zxid, told)
        self.child_watches.trigger(parent_path, Event.CHILDREN_CHANGED, parent.acl, zxid)

    def set_data(self, path: str, data: bytes | None, version: int, zxid: int, time: int) -> Znode:
        """Give a node other data."""
        node = self.get(path)
        added = len(data or b"") - len(node.data or b"")
        self.size += added
        self._quotas.changed(path, 0, added)
        node.data = data
        node.stat = node.stat._replace(mtime=time, mzxid=zxid, version=version)
        self.data_watches.trigger(path, Event.DATA_CHANGED, node.acl, zxid)
        return node

    def set_config(self, text: str, version: int, time: int) -> None:
        """Fill the node of the configuration, of which each server has its own (``initConfigInZKDatabase``).

        No transaction says so, and like all below ``/zookeeper`` it is in no digest. Servers before 3.5 had no such
        node, so a snapshot may lack it.
        """
        if CONFIG not in self.nodes:
            self.get(parent_of(CONFIG)).children.add("config")
            self._add(CONFIG, Znode(b"", READABLE, _CONFIG_STAT))
        self.set_data(CONFIG, text.encode(), -1, version, time)

    def set_acl(self, path: str, acl: tuple[Acl, ...], version: int) -> Znode:
        """Give a node other permissions; no watch is told."""
        node = self.get(path)
        node.acl = acl
        node.stat = node.stat._replace(aversion=version)
        return node

    def end_session(self, session: int, paths: Iterable[str], zxid: int) -> None:
        """Remove the nodes of a session: those that the transaction names, and what else it has."""
        for path in dict.fromkeys((*paths, *self.ephemerals.get(session, ()))):
            try:
                self.delete(path, zxid)
            except RefusedError:
                continue
        self.ephemerals.pop(session, None)

    def _add(self, path: str, node: Znode) -> None:
        self.nodes[path] = node
        self.size += len(path) + len(node.data or b"")
        owner = node.stat.owner
        if owner == CONTAINER_OWNER:
            self.containers[path] = None
        elif is_session(owner):
            self.ephemerals.setdefault(owner, {})[path] = None

    def serialize(self) -> Iterator[bytes]:
        """The table of permissions and the nodes, as they are now (``DataTree.serialize``)."""
        keys: dict[tuple[Acl, ...], int] = {OPEN: _OPEN_KEY}
        nodes = [
            StoredNode(
                "" if path == "/" else path, node.data, keys.setdefault(node.acl, len(keys)), node.stat
            )
            for path, node in self.nodes.items()
        ]
        return _serialized(keys, nodes)

    def deserialize(self, cursor: Cursor) -> None:
        """Become what a snapshot says. Permissions that it lacks come with a later transaction."""
        table = {_OPEN_KEY: OPEN, **dict(snapshot.read_permissions(cursor))}
        self.nodes, self.ephemerals, self.containers, self.size = {}, {}, {}, 0
        for path, data, key, stat in snapshot.read_nodes(cursor):
            node = Znode(data, table.get(key, ()), stat)
            if not path:
                self.nodes["/"] = node
                continue
            parent = self.nodes.get(parent_of(path)) if path.startswith("/") else None
            if parent is None:
                raise cursor.wrong(f"the node {path} has no parent")
            parent.children.add(path[path.rindex("/") + 1 :])
            self._add(path, node)
        if "/" not in self.nodes:
            raise cursor.wrong("there is no root")
        self._quotas = Quotas(self.nodes)


def _count_creation(parent: Znode, cversion: int, zxid: int) -> None:
    """Count a creation below a node, unless a later one is counted (``DataTree.setCversionPzxid``)."""
    stat = parent.stat
    if cversion == -1:
        cversion = stat.cversion + 1
    if cversion > stat.cversion:
        parent.stat = stat._replace(cversion=cversion, pzxid=zxid)


def _serialized(keys: dict[tuple[Acl, ...], int], nodes: list[StoredNode]) -> Iterator[bytes]:
    yield jute.integer(len(keys) - 1)
    for acl, key in keys.items():
        if key != _OPEN_KEY:
            yield snapshot.permissions(key, acl)
    yield from map(snapshot.node, nodes)
    yield snapshot.END_OF_NODES
