"""The tree of znodes and the operations that transactions perform on it (``DataTree``).

Operations can fail when a log is replayed over a fuzzy snapshot that already contains later changes. They fail
deterministically, so replicas do not diverge.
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

# The key of OPEN_ACL_UNSAFE, which snapshots do not store (ReferenceCountedACLCache.OPEN_UNSAFE_ACL_ID).
_OPEN_ACL_KEY = -1

_CLIENT_STAT = Struct(">qqqqiiiqiiq")
# The Stat of the built-in znodes.
INITIAL_STAT = StatPersisted(0, 0, 0, 0, 0, 0, 0, 0, 0)
_CONFIG_STAT = INITIAL_STAT._replace(aversion=-1)


@dataclass(slots=True)
class Znode:
    """A node of the data tree.

    ``data``, ``acl`` and ``stat`` are immutable values, so a shallow copy of them is a consistent snapshot.
    """

    data: bytes | None
    acl: tuple[Acl, ...]
    stat: StatPersisted
    children: set[str] = field(default_factory=set)

    def encode_stat(self) -> bytes:
        """Encode the client-visible ``Stat`` (``DataNode.copyStat``)."""
        stat, count = self.stat, len(self.children)
        return _CLIENT_STAT.pack(
            stat.czxid,
            stat.mzxid,
            stat.ctime,
            stat.mtime,
            stat.version,
            # The stored cversion counts creations; clients see creations plus deletions.
            wrap_int32(stat.cversion * 2 - count),
            stat.aversion,
            stat.ephemeral_owner if is_session_id(stat.ephemeral_owner) else 0,
            len(self.data or b""),
            count,
            stat.pzxid,
        )


def wrap_int32(number: int) -> int:
    """Wrap ``number`` to a signed 32-bit value, as Java's ``int`` arithmetic does."""
    return (number + 2**31) % 2**32 - 2**31


def is_session_id(owner: int) -> bool:
    """Return whether an ``ephemeralOwner`` is a session id, not 0 or a container or TTL marker (``EphemeralType``)."""
    return owner not in (0, CONTAINER_OWNER) and not TTL_OWNER <= owner < 0


class DataTree:
    """All znodes by path, with their watches and quotas. In ``nodes``, parents always precede their children."""

    def __init__(self, *, watches_keep_modes: bool = True) -> None:
        self.nodes: dict[str, Znode] = {
            "/": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT, {"zookeeper"}),
            "/zookeeper": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT, {"quota", "config"}),
            "/zookeeper/quota": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT),
            CONFIG_NODE: Znode(b"", READ_ACL_UNSAFE, _CONFIG_STAT),
        }
        # Paths by owning session. The inner dicts, like `containers`, serve as ordered sets.
        self.ephemerals: dict[int, dict[str, None]] = {}
        self.containers: dict[str, None] = {}
        self.data_watches = WatchManager(keeps_modes=watches_keep_modes)
        self.child_watches = WatchManager(keeps_modes=watches_keep_modes)
        # Total length of all paths and data, excluding the root.
        self.approximate_size = sum(map(len, self.nodes)) - 1
        self._quotas = QuotaTracker(self.nodes)

    def get(self, path: str) -> Znode:
        """Return the znode at ``path``, where an empty path is the root; raise `KeeperError` if it is missing."""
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
        """Create a znode and trigger watches. ``cversion`` is the parent's new value, or -1 in old logs."""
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
        """Update the parent for a replayed create: a fuzzy snapshot may contain the child but an older parent."""
        _set_cversion_pzxid(self.get(get_parent_path(path)), cversion, zxid)

    def delete(self, path: str, zxid: int) -> None:
        """Delete a znode and trigger watches. The parent's ``pzxid`` advances even if the znode is already gone."""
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
        notified = self.data_watches.trigger(path, EventType.DELETED, node.acl, zxid)
        self.child_watches.trigger(path, EventType.DELETED, node.acl, zxid, notified)
        self.child_watches.trigger(parent_path, EventType.CHILDREN_CHANGED, parent.acl, zxid)

    def set_data(self, path: str, data: bytes | None, version: int, zxid: int, time: int) -> Znode:
        """Replace a znode's data and trigger its data watches."""
        node = self.get(path)
        size_delta = len(data or b"") - len(node.data or b"")
        self.approximate_size += size_delta
        self._quotas.update_stats(path, 0, size_delta)
        node.data = data
        node.stat = node.stat._replace(mtime=time, mzxid=zxid, version=version)
        self.data_watches.trigger(path, EventType.DATA_CHANGED, node.acl, zxid)
        return node

    def set_config(self, text: str, version: int, time: int) -> None:
        """Write the configuration string to ``/zookeeper/config`` (``initConfigInZKDatabase``).

        The write is local to this server: it is not a transaction and, like everything under ``/zookeeper``, is
        excluded from the digest. The znode is created if necessary, because snapshots from before 3.5 lack it.
        """
        if CONFIG_NODE not in self.nodes:
            self.get(get_parent_path(CONFIG_NODE)).children.add("config")
            self._add_node(CONFIG_NODE, Znode(b"", READ_ACL_UNSAFE, _CONFIG_STAT))
        self.set_data(CONFIG_NODE, text.encode(), -1, version, time)

    def set_acl(self, path: str, acl: tuple[Acl, ...], version: int) -> Znode:
        """Replace a znode's ACL. No watches are triggered."""
        node = self.get(path)
        node.acl = acl
        node.stat = node.stat._replace(aversion=version)
        return node

    def kill_session(self, session: int, paths: Iterable[str], zxid: int) -> None:
        """Delete the znodes in ``paths`` and any other ephemeral znodes of ``session``."""
        for path in dict.fromkeys((*paths, *self.ephemerals.get(session, ()))):
            try:
                self.delete(path, zxid)
            except KeeperError:
                continue
        self.ephemerals.pop(session, None)

    def _add_node(self, path: str, node: Znode) -> None:
        """Insert a znode and update the size and the ephemeral and container indexes, but not its parent."""
        self.nodes[path] = node
        self.approximate_size += len(path) + len(node.data or b"")
        owner = node.stat.ephemeral_owner
        if owner == CONTAINER_OWNER:
            self.containers[path] = None
        elif is_session_id(owner):
            self.ephemerals.setdefault(owner, {})[path] = None

    def serialize(self) -> Iterator[bytes]:
        """Return the ACL cache and the nodes in snapshot format, as of this call (``DataTree.serialize``)."""
        acl_keys: dict[tuple[Acl, ...], int] = {OPEN_ACL_UNSAFE: _OPEN_ACL_KEY}
        nodes = [
            SnapshotNode(
                "" if path == "/" else path,
                node.data,
                acl_keys.setdefault(node.acl, len(acl_keys)),
                node.stat,
            )
            for path, node in self.nodes.items()
        ]
        return _encode_tree(acl_keys, nodes)

    def deserialize(self, reader: JuteReader) -> None:
        """Replace the tree with a snapshot's ACL cache and nodes.

        A node whose ACL is missing from a fuzzy snapshot gets an empty one, until log replay restores it.
        """
        acls_by_key = {_OPEN_ACL_KEY: OPEN_ACL_UNSAFE, **dict(snapshot.read_acl_cache(reader))}
        self.nodes, self.ephemerals, self.containers, self.approximate_size = {}, {}, {}, 0
        for path, data, key, stat in snapshot.read_nodes(reader):
            node = Znode(data, acls_by_key.get(key, ()), stat)
            if not path:
                self.nodes["/"] = node
                continue
            parent = self.nodes.get(get_parent_path(path)) if path.startswith("/") else None
            if parent is None:
                raise reader.make_error(f"znode {path} has no parent")
            parent.children.add(path[path.rindex("/") + 1 :])
            self._add_node(path, node)
        if "/" not in self.nodes:
            raise reader.make_error("the root znode is missing")
        self._quotas = QuotaTracker(self.nodes)


def _set_cversion_pzxid(parent: Znode, cversion: int, zxid: int) -> None:
    """Record a child's creation in ``parent``, unless it reflects a later one (``DataTree.setCversionPzxid``)."""
    stat = parent.stat
    if cversion == -1:
        cversion = stat.cversion + 1
    if cversion > stat.cversion:
        parent.stat = stat._replace(cversion=cversion, pzxid=zxid)


def _encode_tree(acl_keys: dict[tuple[Acl, ...], int], nodes: list[SnapshotNode]) -> Iterator[bytes]:
    """Yield the encoded ACL cache, the nodes and the terminator."""
    yield jute.encode_int(len(acl_keys) - 1)
    for acl, key in acl_keys.items():
        if key != _OPEN_ACL_KEY:
            yield snapshot.encode_acl_entry(key, acl)
    yield from map(snapshot.encode_node, nodes)
    yield snapshot.END_OF_NODES
