"""The tree of nodes, as transactions change it (``DataTree``).

Applying a transaction never fails in a way that would make servers differ: what cannot be done, because a snapshot
already contains later changes or because the leader recorded a failure, is left out everywhere alike.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from struct import Struct
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.disk import snapshot
from zabcheck.formats.disk.snapshot import SnapshotNode, StatPersisted
from zabcheck.implementation.clients.acl import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from zabcheck.implementation.clients.opcodes import CONTAINER_OWNER, TTL_OWNER, EventType
from zabcheck.implementation.clients.paths import get_parent_path
from zabcheck.implementation.clients.quotas import QuotaTracker
from zabcheck.implementation.clients.watches import WatchManager
from zabcheck.implementation.errors import ErrorCode, KeeperError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.jute import Acl, JuteReader

_OPEN_ACL_KEY = -1
"""The key of `OPEN`, which is in no table (``ReferenceCountedACLCache.OPEN_UNSAFE_ACL_ID``)."""

_CLIENT_STAT = Struct(">qqqqiiiqiiq")
INITIAL_STAT = StatPersisted(0, 0, 0, 0, 0, 0, 0, 0, 0)
"""The numbers of a node that was there from the beginning."""
_CONFIG_STAT = INITIAL_STAT._replace(aversion=-1)


@dataclass(slots=True)
class Znode:
    """A node. Its fields are replaced and never changed, so a copy of them is a picture of one moment."""

    data: bytes | None
    acl: tuple[Acl, ...]
    stat: StatPersisted
    children: set[str] = field(default_factory=set)

    def encode_stat(self) -> bytes:
        """The ``Stat`` that clients are shown (``DataNode.copyStat``)."""
        stat, count = self.stat, len(self.children)
        return _CLIENT_STAT.pack(
            stat.czxid,
            stat.mzxid,
            stat.ctime,
            stat.mtime,
            stat.version,
            wrap_int32(stat.cversion * 2 - count),
            stat.aversion,
            stat.ephemeral_owner if is_session_id(stat.ephemeral_owner) else 0,
            len(self.data or b""),
            count,
            stat.pzxid,
        )


def wrap_int32(number: int) -> int:
    """A number as Java has it after an overflow."""
    return (number + 2**31) % 2**32 - 2**31


def is_session_id(owner: int) -> bool:
    """True if an owner is a session (``EphemeralType.get``)."""
    return owner not in (0, CONTAINER_OWNER) and not TTL_OWNER <= owner < 0


class DataTree:
    """The nodes by their paths; parents come before their children."""

    def __init__(self, *, watches_keep_modes: bool = True) -> None:
        self.nodes: dict[str, Znode] = {
            "/": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT, {"zookeeper"}),
            "/zookeeper": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT, {"quota", "config"}),
            "/zookeeper/quota": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT),
            CONFIG_NODE: Znode(b"", READ_ACL_UNSAFE, _CONFIG_STAT),
        }
        self.ephemerals: dict[int, dict[str, None]] = {}
        self.containers: dict[str, None] = {}
        self.data_watches = WatchManager(keeps_modes=watches_keep_modes)
        self.child_watches = WatchManager(keeps_modes=watches_keep_modes)
        self.approximate_size = sum(map(len, self.nodes)) - 1
        """bytes of data and paths, without the root's"""
        self._quotas = QuotaTracker(self.nodes)

    def get(self, path: str) -> Znode:
        """The node at a path, or a refusal; the root has the empty one too."""
        if (node := self.nodes.get(path or "/")) is None:
            raise KeeperError(ErrorCode.NO_NODE)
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
        parent_path = get_parent_path(path)
        parent = self.get(parent_path)
        if path in self.nodes:
            self.nodes[path].acl = acl
            raise KeeperError(ErrorCode.NODE_EXISTS)
        _set_cversion_pzxid(parent, cversion, zxid)
        node = Znode(data, acl, StatPersisted(zxid, zxid, time, time, 0, 0, 0, owner, zxid))
        parent.children.add(path[path.rindex("/") + 1 :])
        self._add_node(path, node)
        self._quotas.on_node_created(path)
        self.data_watches.trigger(path, EventType.CREATED, acl, zxid)
        self.child_watches.trigger(parent_path, EventType.CHILDREN_CHANGED, parent.acl, zxid)
        return node

    def replay_child_creation(self, path: str, cversion: int, zxid: int) -> None:
        """Count a creation that a snapshot already has, but perhaps not the parent in it."""
        _set_cversion_pzxid(self.get(get_parent_path(path)), cversion, zxid)

    def delete(self, path: str, zxid: int) -> None:
        """Remove a node; the parent learns of it even when the node is gone already."""
        parent_path = get_parent_path(path)
        parent = self.get(parent_path)
        parent.children.discard(path[path.rindex("/") + 1 :])
        if zxid > parent.stat.pzxid:
            parent.stat = parent.stat._replace(pzxid=zxid)
        node = self.get(path)
        del self.nodes[path]
        self.approximate_size -= len(path) + len(node.data or b"")
        self._quotas.on_node_deleted(path, len(node.data or b""))
        self.containers.pop(path, None)
        if (owned := self.ephemerals.get(node.stat.ephemeral_owner)) is not None:
            owned.pop(path, None)
            if not owned:
                del self.ephemerals[node.stat.ephemeral_owner]
        told = self.data_watches.trigger(path, EventType.DELETED, node.acl, zxid)
        self.child_watches.trigger(path, EventType.DELETED, node.acl, zxid, told)
        self.child_watches.trigger(parent_path, EventType.CHILDREN_CHANGED, parent.acl, zxid)

    def set_data(self, path: str, data: bytes | None, version: int, zxid: int, time: int) -> Znode:
        """Give a node other data."""
        node = self.get(path)
        added = len(data or b"") - len(node.data or b"")
        self.approximate_size += added
        self._quotas.update_stats(path, 0, added)
        node.data = data
        node.stat = node.stat._replace(mtime=time, mzxid=zxid, version=version)
        self.data_watches.trigger(path, EventType.DATA_CHANGED, node.acl, zxid)
        return node

    def set_config(self, text: str, version: int, time: int) -> None:
        """Fill the node of the configuration, of which each server has its own (``initConfigInZKDatabase``).

        No transaction says so, and like all below ``/zookeeper`` it is in no digest. Servers before 3.5 had no such
        node, so a snapshot may lack it.
        """
        if CONFIG_NODE not in self.nodes:
            self.get(get_parent_path(CONFIG_NODE)).children.add("config")
            self._add_node(CONFIG_NODE, Znode(b"", READ_ACL_UNSAFE, _CONFIG_STAT))
        self.set_data(CONFIG_NODE, text.encode(), -1, version, time)

    def set_acl(self, path: str, acl: tuple[Acl, ...], version: int) -> Znode:
        """Give a node other permissions; no watch is told."""
        node = self.get(path)
        node.acl = acl
        node.stat = node.stat._replace(aversion=version)
        return node

    def kill_session(self, session: int, paths: Iterable[str], zxid: int) -> None:
        """Remove the nodes of a session: those that the transaction names, and what else it has."""
        for path in dict.fromkeys((*paths, *self.ephemerals.get(session, ()))):
            try:
                self.delete(path, zxid)
            except KeeperError:
                continue
        self.ephemerals.pop(session, None)

    def _add_node(self, path: str, node: Znode) -> None:
        self.nodes[path] = node
        self.approximate_size += len(path) + len(node.data or b"")
        owner = node.stat.ephemeral_owner
        if owner == CONTAINER_OWNER:
            self.containers[path] = None
        elif is_session_id(owner):
            self.ephemerals.setdefault(owner, {})[path] = None

    def serialize(self) -> Iterator[bytes]:
        """The table of permissions and the nodes, as they are now (``DataTree.serialize``)."""
        keys: dict[tuple[Acl, ...], int] = {OPEN_ACL_UNSAFE: _OPEN_ACL_KEY}
        nodes = [
            SnapshotNode(
                "" if path == "/" else path, node.data, keys.setdefault(node.acl, len(keys)), node.stat
            )
            for path, node in self.nodes.items()
        ]
        return _encode_tree(keys, nodes)

    def deserialize(self, cursor: JuteReader) -> None:
        """Become what a snapshot says. Permissions that it lacks come with a later transaction."""
        table = {_OPEN_ACL_KEY: OPEN_ACL_UNSAFE, **dict(snapshot.read_acl_cache(cursor))}
        self.nodes, self.ephemerals, self.containers, self.approximate_size = {}, {}, {}, 0
        for path, data, key, stat in snapshot.read_nodes(cursor):
            node = Znode(data, table.get(key, ()), stat)
            if not path:
                self.nodes["/"] = node
                continue
            parent = self.nodes.get(get_parent_path(path)) if path.startswith("/") else None
            if parent is None:
                raise cursor.make_error(f"the node {path} has no parent")
            parent.children.add(path[path.rindex("/") + 1 :])
            self._add_node(path, node)
        if "/" not in self.nodes:
            raise cursor.make_error("there is no root")
        self._quotas = QuotaTracker(self.nodes)


def _set_cversion_pzxid(parent: Znode, cversion: int, zxid: int) -> None:
    """Count a creation below a node, unless a later one is counted (``DataTree.setCversionPzxid``)."""
    stat = parent.stat
    if cversion == -1:
        cversion = stat.cversion + 1
    if cversion > stat.cversion:
        parent.stat = stat._replace(cversion=cversion, pzxid=zxid)


def _encode_tree(keys: dict[tuple[Acl, ...], int], nodes: list[SnapshotNode]) -> Iterator[bytes]:
    yield jute.encode_int(len(keys) - 1)
    for acl, key in keys.items():
        if key != _OPEN_ACL_KEY:
            yield snapshot.encode_acl_entry(key, acl)
    yield from map(snapshot.encode_node, nodes)
    yield snapshot.END_OF_NODES
