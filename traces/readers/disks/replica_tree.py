"""A data tree for comparing replicas: loaded from a snapshot, advanced by transactions, and compact in memory.

A znode's data is replaced by its length and checksum, so memory does not depend on the size of the data. The tree
maintains ZooKeeper's digest: the sum of a CRC-32 per znode (``DigestCalculator``, version 2).
"""

from collections.abc import Callable
from functools import cache, partial
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple
from zlib import crc32

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.data_tree import (
    OPEN_ACL_KEY,
    OPEN_ACL_UNSAFE,
    BaseDataTree,
    Znode,
    get_ephemeral_owner,
)
from zabcheck.formats.disk.snapshot import STAT, StatPersisted
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.java_compat import wrap_int32, wrap_int64
from zabcheck.formats.keeper_error import KeeperError
from zabcheck.formats.transactions import (
    CloseSessionTxn,
    CreateTxn,
    DeleteTxn,
    ErrorTxn,
    MultiTxn,
    SetAclTxn,
    SetDataTxn,
    decode_txn,
)
from zabcheck.traces.readers.disks.node_blocks import SYSTEM_PREFIX, read_blocks

if TYPE_CHECKING:
    from zabcheck.formats.disk.snapshot import SnapshotReader
    from zabcheck.formats.jute import Acl
    from zabcheck.formats.transactions import DecodedTxn, TxnBody
    from zabcheck.traces.readers.disks.node_blocks import KnownBlocks

# The number of unpacked znodes at which all are packed again.
MAX_UNPACKED_NODES = 50_000

# Replaces a znode's data: the CRC-32 of the path and the data, and the length of the data.
_DATA_SUMMARY = Struct(">II")
_DIGESTED_STAT = Struct(">qqqqqiiiq")


class UnpackedNode(NamedTuple):
    """The contents of an entry of `ReplicaTree.packed`."""

    stat: StatPersisted
    data_summary: bytes
    acl_index: int


def unpack_node(packed: bytes) -> UnpackedNode:
    return UnpackedNode(StatPersisted(*STAT.unpack_from(packed)), packed[60:68], int.from_bytes(packed[68:]))


def decode_known_txn(payload: bytes) -> DecodedTxn:
    """Decode a transaction; raise `UnreadableError` if it is malformed or its type is unknown."""
    txn = decode_txn(payload, "a transaction")
    if txn.body is None:
        raise UnreadableError(f"transaction {txn.zxid:#x}", None, f"unknown transaction type {txn.type}")
    return txn


class AclTable:
    """Numbers the distinct ACLs. Trees that share a table pack equal znodes to equal bytes."""

    def __init__(self) -> None:
        self.acls: list[tuple[Acl, ...]] = []
        self._indexes: dict[tuple[Acl, ...], int] = {}

    def intern(self, acl: tuple[Acl, ...]) -> int:
        """Return the index of ``acl`` in `acls`, adding it if it is new."""
        index = self._indexes.setdefault(acl, len(self.acls))
        if index == len(self.acls):
            self.acls.append(acl)
        return index


class ReplicaTree(BaseDataTree):
    """A data tree in which each znode is either in ``packed`` or, if it was recently used, in ``nodes``.

    ``/zookeeper/config`` is omitted, because each server writes its own. `Znode.children` is not maintained.

    A recording does not show whether ``extendedTypesEnabled`` was set, so TTL markers are indexed as session ids. This
    is harmless: only server 255 issues such ids, and it cannot be part of an ensemble that has TTL znodes.
    """

    def __init__(self, acl_table: AclTable) -> None:
        super().__init__()
        del self.nodes[CONFIG_NODE]
        self.packed: dict[str, bytes] = {}
        self.non_ascii_path_count = 0
        # Set when an applied deletion or ACL change may already have been in the snapshot. These leave no zxid in it.
        self.has_repeated_change = False
        self._acl_table = acl_table
        self._root_acl_zxid = 0
        for path, node in self.nodes.items():
            node.data = _summarize_data(path, node.data)
        # The share of each unpacked znode in `digest`, which is stale for the paths in `_changed`.
        self._node_digests = {path: _compute_digest(path, node) for path, node in self.nodes.items()}
        self._changed: set[str] = set()
        self.digest = sum(self._node_digests.values())

    def __contains__(self, path: str) -> bool:
        return path in self.nodes or path in self.packed

    @property
    def znode_count(self) -> int:
        """The number of znodes, including ``/zookeeper/config``."""
        return len(self.packed) + len(self.nodes) + 1

    @property
    def root_write_zxid(self) -> int:
        """The zxid of the last known change to the root's data or ACL, or 0."""
        root = self.nodes.get("/") or (unpack_node(self.packed["/"]) if "/" in self.packed else None)
        return max(self._root_acl_zxid, root.stat.mzxid if root else 0)

    def has_same_state(self, other: ReplicaTree) -> bool:
        """Return whether equal transactions would keep two trees equal, apart from ``has_repeated_change``."""
        return (
            (self.digest, self.non_ascii_path_count) == (other.digest, other.non_ascii_path_count)
            and self._root_acl_zxid == other._root_acl_zxid
            and self._acl_table is other._acl_table
            and (self.ephemerals, self.nodes, self.packed) == (other.ephemerals, other.nodes, other.packed)
        )

    def load(self, snapshot: SnapshotReader, known: KnownBlocks, report: Callable[[int], None]) -> int:
        """Replace the tree with a snapshot, and return the highest zxid in any Stat.

        Trees that are loaded with the same ``known`` share work and memory. ``report`` is called periodically with the
        number of znodes read.
        """
        self.nodes, self._node_digests, self.digest = {}, {}, 0
        highest_zxid, get_acl_index = 0, cache(partial(self._look_up_acl, snapshot))
        snapshot.on_refill = lambda: report(len(self.packed))
        for block in snapshot.read_with(lambda reader: read_blocks(reader, known, get_acl_index)):
            if not all(parent in self.packed for parent in block.parents):
                raise UnreadableError(snapshot.source.name, None, "a znode has no parent")
            self.packed.update(block.packed)
            self.digest += block.digest
            self.non_ascii_path_count += block.non_ascii_path_count
            for session, path in block.ephemerals:
                self.ephemerals.setdefault(session, {})[path] = None
            highest_zxid = max(highest_zxid, block.highest_zxid)
        if not self.packed:
            raise UnreadableError(snapshot.source.name, None, "the root znode is missing")
        return highest_zxid

    def _look_up_acl(self, snapshot: SnapshotReader, key: int) -> int:
        """Return the index of an ACL. One that is missing from a fuzzy snapshot is empty until replay sets it."""
        return self._acl_table.intern(OPEN_ACL_UNSAFE if key == OPEN_ACL_KEY else snapshot.acls.get(key, ()))

    def replay(self, payload: bytes) -> int | None:
        """Apply a serialized transaction and return the digest in it; see `decode_known_txn` for errors."""
        txn = decode_known_txn(payload)
        self.apply(txn)
        return txn.digest

    def apply(self, txn: DecodedTxn) -> None:
        """Apply a transaction and update `digest`. The transaction may already be part of a fuzzy snapshot."""
        if not isinstance(txn.body, MultiTxn):
            self._apply_operation(txn, txn.type, txn.body)
        elif not any(isinstance(part, ErrorTxn) for _, part in txn.body.operations):
            for opcode, part in txn.body.operations:
                self._apply_operation(txn, opcode, part)
        for path in self._changed:
            self.digest -= self._node_digests.pop(path, 0)
            if (node := self.nodes.get(path)) is not None:
                self._node_digests[path] = node_digest = _compute_digest(path, node)
                self.digest += node_digest
        self._changed.clear()
        if len(self.nodes) > MAX_UNPACKED_NODES:
            self.pack()

    def _apply_operation(self, txn: DecodedTxn, opcode: int, body: TxnBody | None) -> None:
        zxid = wrap_int64(txn.zxid)
        try:
            if isinstance(body, SetDataTxn):
                self.set_data(body.path, _summarize_data(body.path, body.data), body.version, zxid, txn.time)
            elif isinstance(body, CreateTxn):
                path = body.path
                if path in self:
                    if self.get(path).stat.czxid < zxid:
                        # The leader lacked this znode, and a server keeps its own.
                        self.replay_child_creation(path, body.parent_cversion, zxid)
                        return
                    # The copy in a fuzzy snapshot may be a later znode with this path. Replay repeats all changes
                    # since the creation, so starting afresh always converges; ``DataTree`` may not.
                    self._remove_node(path)
                data, owner = _summarize_data(path, body.data), get_ephemeral_owner(opcode, txn.session, body)
                self.create(path, data, body.acl, owner, body.parent_cversion, zxid, txn.time)
            elif isinstance(body, DeleteTxn):
                self.has_repeated_change |= body.path not in self
                self.delete(body.path, zxid)
            elif isinstance(body, SetAclTxn):
                self.has_repeated_change |= wrap_int32(self.get(body.path).stat.aversion - body.version) >= 0
                self.set_acl(body.path, body.acl, body.version)
                if body.path == "/":
                    self._root_acl_zxid = txn.zxid
            elif isinstance(body, CloseSessionTxn):
                self.has_repeated_change |= body.paths is None or any(path not in self for path in body.paths)
                self.kill_session(txn.session, body.paths or (), zxid)
        except KeeperError:
            pass  # a fuzzy snapshot may have a later state

    def get(self, path: str) -> Znode:
        """Unpack the znode at ``path`` if necessary, and assume that the caller changes it."""
        path = path or "/"
        self._changed.add(path)
        if path in self.nodes or (packed := self.packed.pop(path, None)) is None:
            return super().get(path)
        stat, data_summary, acl_index = unpack_node(packed)
        node = self.nodes[path] = Znode(data_summary, self._acl_table.acls[acl_index], stat)
        self._node_digests[path] = _compute_digest(path, node)
        return node

    def _add_node(self, path: str, node: Znode) -> None:
        super()._add_node(path, node)
        self._changed.add(path)
        self.non_ascii_path_count += not path.isascii()

    def _remove_node(self, path: str) -> Znode:
        node = super()._remove_node(path)
        self.non_ascii_path_count -= not path.isascii()
        return node

    def pack(self) -> None:
        """Move all znodes to ``packed``."""
        acl, acl_index = None, b""
        for path, node in self.nodes.items():
            if node.acl is not acl:  # most znodes have the same one, and hashing it is slow
                acl, acl_index = node.acl, self._acl_table.intern(node.acl).to_bytes(4)
            self.packed[path] = STAT.pack(*node.stat) + (node.data or b"") + acl_index
        self.nodes, self._node_digests = {}, {}


def _summarize_data(path: str, data: bytes | None) -> bytes:
    """Return the value that replaces a znode's data. The digest treats the root's path as empty."""
    data = data or b""
    return _DATA_SUMMARY.pack(crc32(data, 0 if path == "/" else crc32(path.encode())), len(data))


def _compute_digest(path: str, node: Znode) -> int:
    """Return a znode's share in the tree's digest, by continuing the checksum in its data summary."""
    if path.startswith(SYSTEM_PREFIX):
        return 0
    czxid, mzxid, ctime, mtime, version, cversion, aversion, owner, pzxid = node.stat
    stat = _DIGESTED_STAT.pack(czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, owner)
    return crc32(stat, _DATA_SUMMARY.unpack(node.data or b"")[0])
