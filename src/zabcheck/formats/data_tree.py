"""The tree of znodes and the operations that transactions perform on it (``DataTree``).

The reference server and the validator's replica comparison both build on `BaseDataTree`. Operations can fail when a
log is replayed over a fuzzy snapshot that already contains later changes. They fail deterministically, so replicas do
not diverge.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from struct import Struct
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.disk.snapshot import StatPersisted
from zabcheck.formats.java_compat import wrap_int32
from zabcheck.formats.jute import Acl
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.formats.transactions import CREATE_CONTAINER

if TYPE_CHECKING:
    from zabcheck.formats.transactions import CreateTxn

# Grant all permissions, or read permission, to everyone (ZooDefs.Ids).
OPEN_ACL_UNSAFE = (Acl(31, "world", "anyone"),)
READ_ACL_UNSAFE = (Acl(1, "world", "anyone"),)
# The key of OPEN_ACL_UNSAFE, which snapshots do not store (ReferenceCountedACLCache.OPEN_UNSAFE_ACL_ID).
OPEN_ACL_KEY = -1

# The ephemeralOwner of a container (EphemeralType.CONTAINER_EPHEMERAL_OWNER).
CONTAINER_OWNER = -(2**63)
# The ephemeralOwner of a TTL node is this marker with the TTL in its low bits. The marker is also the first byte of
# the session ids of server 255, so ZooKeeper recognizes it only with extendedTypesEnabled, and then forbids that id.
TTL_OWNER = -(2**56)
MAX_EXTENDED_SERVER_ID = 254

QUOTA_ROOT = "/zookeeper/quota"
STATS_NODE = "/zookeeper_stats"

_CLIENT_STAT = Struct(">qqqqiiiqiiq")
# The Stat of the built-in znodes.
INITIAL_STAT = StatPersisted(0, 0, 0, 0, 0, 0, 0, 0, 0)
CONFIG_STAT = INITIAL_STAT._replace(aversion=-1)


@dataclass(slots=True)
class Znode:
    """A node of the data tree.

    ``data``, ``acl`` and ``stat`` are immutable values, so a shallow copy of them is a consistent snapshot.
    """

    data: bytes | None
    acl: tuple[Acl, ...]
    stat: StatPersisted
    children: set[str] = field(default_factory=set)
    # Set when the znode is added to a tree that has extended types enabled.
    has_ttl: bool = False

    @property
    def session(self) -> int:
        """The session whose end deletes the znode, or 0."""
        owner = self.stat.ephemeral_owner
        return owner if is_session_id(owner) and not self.has_ttl else 0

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
            self.session,
            len(self.data or b""),
            count,
            stat.pzxid,
        )


def is_session_id(owner: int) -> bool:
    """Return whether an ``ephemeralOwner`` is a session id, if extended types are disabled (``EphemeralType.get``)."""
    return owner not in (0, CONTAINER_OWNER)


def get_ephemeral_owner(opcode: int, session: int, body: CreateTxn) -> int:
    """Return the ``ephemeralOwner`` of a new znode: a container or TTL marker, the session id, or 0."""
    if opcode == CREATE_CONTAINER:
        return CONTAINER_OWNER
    if body.time_to_live is not None:
        return TTL_OWNER | body.time_to_live
    return session if body.ephemeral else 0


def get_parent_path(path: str) -> str:
    return path.rpartition("/")[0] or "/"


class BaseDataTree:
    """All znodes by path, starting with the built-in ones."""

    def __init__(self, *, extended_types_enabled: bool = False) -> None:
        self._extended_types_enabled = extended_types_enabled
        self.nodes: dict[str, Znode] = {
            "/": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT, {"zookeeper"}),
            "/zookeeper": Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT, {"quota", "config"}),
            QUOTA_ROOT: Znode(b"", OPEN_ACL_UNSAFE, INITIAL_STAT),
            CONFIG_NODE: Znode(b"", READ_ACL_UNSAFE, CONFIG_STAT),
        }
        # Paths by owning session. The inner dicts serve as ordered sets.
        self.ephemerals: dict[int, dict[str, None]] = {}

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
        """Create a znode. ``cversion`` is the parent's new value, or -1 in old logs."""
        parent = self.get(get_parent_path(path))
        if path in self.nodes:
            self.nodes[path].acl = acl
            raise KeeperError(ErrorCode.NODE_EXISTS)
        _set_cversion_pzxid(parent, cversion, zxid)
        node = Znode(data, acl, StatPersisted(zxid, zxid, time, time, 0, 0, 0, owner, zxid))
        parent.children.add(path.rpartition("/")[2])
        self._add_node(path, node)
        return node

    def replay_child_creation(self, path: str, cversion: int, zxid: int) -> None:
        """Update the parent for a replayed create: a fuzzy snapshot may contain the child but an older parent."""
        _set_cversion_pzxid(self.get(get_parent_path(path)), cversion, zxid)

    def delete(self, path: str, zxid: int) -> Znode:
        """Delete a znode and return it. The parent's ``pzxid`` advances even if the znode is already gone."""
        parent = self.get(get_parent_path(path))
        parent.children.discard(path.rpartition("/")[2])
        if zxid > parent.stat.pzxid:
            parent.stat = StatPersisted(*parent.stat[:8], zxid)
        return self._remove_node(path)

    def set_data(self, path: str, data: bytes | None, version: int, zxid: int, time: int) -> Znode:
        """Replace a znode's data."""
        node = self.get(path)
        czxid, _, ctime, _, _, cversion, aversion, owner, pzxid = node.stat
        node.data = data
        node.stat = StatPersisted(czxid, zxid, ctime, time, version, cversion, aversion, owner, pzxid)
        return node

    def set_acl(self, path: str, acl: tuple[Acl, ...], version: int) -> Znode:
        """Replace a znode's ACL."""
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
        """Insert a znode and update the indexes, but not its parent."""
        self.nodes[path] = node
        node.has_ttl = self._extended_types_enabled and TTL_OWNER <= node.stat.ephemeral_owner < 0
        if session := node.session:
            self.ephemerals.setdefault(session, {})[path] = None

    def _remove_node(self, path: str) -> Znode:
        """Remove a znode from `nodes` and `ephemerals`, but not from its parent."""
        node = self.get(path)
        del self.nodes[path or "/"]
        if (owned := self.ephemerals.get(node.stat.ephemeral_owner)) is not None:
            owned.pop(path, None)
            if not owned:
                del self.ephemerals[node.stat.ephemeral_owner]
        return node


def _set_cversion_pzxid(parent: Znode, cversion: int, zxid: int) -> None:
    """Record a child's creation in ``parent``, unless it reflects a later one (``DataTree.setCversionPzxid``)."""
    czxid, mzxid, ctime, mtime, version, old_cversion, aversion, owner, _ = parent.stat
    if cversion == -1:
        cversion = wrap_int32(old_cversion + 1)
    if cversion > old_cversion:
        parent.stat = StatPersisted(czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, zxid)
