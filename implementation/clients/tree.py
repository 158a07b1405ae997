"""The reference server's data tree, which adds watches, quotas and snapshots to `BaseDataTree`."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.data_tree import (
    CONFIG_STAT,
    CONTAINER_OWNER,
    OPEN_ACL_KEY,
    OPEN_ACL_UNSAFE,
    READ_ACL_UNSAFE,
    BaseDataTree,
    Znode,
    get_parent_path,
)
from zabcheck.formats.disk import snapshot
from zabcheck.formats.disk.snapshot import SnapshotNode
from zabcheck.implementation.clients.opcodes import EventType
from zabcheck.implementation.clients.quotas import QuotaTracker
from zabcheck.implementation.clients.watches import WatchManager

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl, JuteReader


class DataTree(BaseDataTree):
    """All znodes by path, with their watches and quotas. In ``nodes``, parents always precede their children."""

    def __init__(self, *, watches_keep_modes: bool = True, extended_types_enabled: bool = False) -> None:
        super().__init__(extended_types_enabled=extended_types_enabled)
        # An ordered set.
        self.containers: dict[str, None] = {}
        self.data_watches = WatchManager(keeps_modes=watches_keep_modes)
        self.child_watches = WatchManager(keeps_modes=watches_keep_modes)
        # Total length of all paths and data, excluding the root.
        self.approximate_size = sum(map(len, self.nodes)) - 1
        self._quotas = QuotaTracker(self.nodes)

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
        """Create a znode and trigger watches."""
        node = super().create(path, data, acl, owner, cversion, zxid, time)
        parent_path = get_parent_path(path)
        self._quotas.on_node_created(path)
        self.data_watches.trigger(path, EventType.CREATED, acl, zxid)
        self.child_watches.trigger(parent_path, EventType.CHILDREN_CHANGED, self.nodes[parent_path].acl, zxid)
        return node

    def delete(self, path: str, zxid: int) -> Znode:
        """Delete a znode and trigger watches."""
        node = super().delete(path, zxid)
        parent_path = get_parent_path(path)
        self.approximate_size -= len(path) + len(node.data or b"")
        self._quotas.on_node_deleted(path, len(node.data or b""))
        self.containers.pop(path, None)
        notified = self.data_watches.trigger(path, EventType.DELETED, node.acl, zxid)
        self.child_watches.trigger(path, EventType.DELETED, node.acl, zxid, notified)
        self.child_watches.trigger(parent_path, EventType.CHILDREN_CHANGED, self.nodes[parent_path].acl, zxid)
        return node

    def set_data(self, path: str, data: bytes | None, version: int, zxid: int, time: int) -> Znode:
        """Replace a znode's data and trigger its data watches."""
        size_delta = len(data or b"") - len(self.get(path).data or b"")
        self.approximate_size += size_delta
        self._quotas.update_stats(path, 0, size_delta)
        node = super().set_data(path, data, version, zxid, time)
        self.data_watches.trigger(path, EventType.DATA_CHANGED, node.acl, zxid)
        return node

    def set_config(self, text: str, version: int, time: int) -> None:
        """Write the configuration string to ``/zookeeper/config`` (``initConfigInZKDatabase``).

        The write is local to this server: it is not a transaction and, like everything under ``/zookeeper``, is
        excluded from the digest. The znode is created if necessary, because snapshots from before 3.5 lack it.
        """
        if CONFIG_NODE not in self.nodes:
            self.get(get_parent_path(CONFIG_NODE)).children.add("config")
            self._add_node(CONFIG_NODE, Znode(b"", READ_ACL_UNSAFE, CONFIG_STAT))
        self.set_data(CONFIG_NODE, text.encode(), -1, version, time)

    def _add_node(self, path: str, node: Znode) -> None:
        super()._add_node(path, node)
        self.approximate_size += len(path) + len(node.data or b"")
        if node.stat.ephemeral_owner == CONTAINER_OWNER:
            self.containers[path] = None

    def serialize(self) -> Iterator[bytes]:
        """Return the ACL cache and the nodes in snapshot format, as of this call (``DataTree.serialize``)."""
        acl_keys: dict[tuple[Acl, ...], int] = {OPEN_ACL_UNSAFE: OPEN_ACL_KEY}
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
        acls_by_key = {OPEN_ACL_KEY: OPEN_ACL_UNSAFE, **dict(snapshot.read_acl_cache(reader))}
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


def _encode_tree(acl_keys: dict[tuple[Acl, ...], int], nodes: list[SnapshotNode]) -> Iterator[bytes]:
    """Yield the encoded ACL cache, the nodes and the terminator."""
    yield jute.encode_int(len(acl_keys) - 1)
    for acl, key in acl_keys.items():
        if key != OPEN_ACL_KEY:
            yield snapshot.encode_acl_entry(key, acl)
    yield from map(snapshot.encode_node, nodes)
    yield snapshot.END_OF_NODES
