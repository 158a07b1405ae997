"""The counterpart of `ReplicaTree` in the C extension, for ordinary snapshots and transactions.

Any other input raises `native.UnusualInputError`, and the comparison must be repeated with `ReplicaTree`.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.data_tree import INITIAL_STAT, OPEN_ACL_KEY, OPEN_ACL_UNSAFE, QUOTA_ROOT
from zabcheck.formats.disk import native
from zabcheck.formats.disk.snapshot import SnapshotNode, encode_node
from zabcheck.traces.readers.disks.replica_tree import PROGRESS_INTERVAL, unpack_node

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.formats.disk.snapshot import SnapshotReader
    from zabcheck.traces.readers.disks.replica_tree import AclTable


class NativeNodes(Mapping[str, bytes]):
    """A view of a native tree with the entries of `ReplicaTree.packed`."""

    def __init__(self, tree: native.Tree, acl_table: AclTable) -> None:
        self._tree = tree
        self._pack_acl = cache(lambda acl: acl_table.intern(jute.JuteReader("", acl).read_acl()).to_bytes(4))

    def __len__(self) -> int:
        return self._tree.node_count

    def __getitem__(self, path: str) -> bytes:
        if (node := self._tree.get_node(path.encode())) is None:
            raise KeyError(path)
        return node[0] + self._pack_acl(node[1])

    def __iter__(self) -> Iterator[str]:
        return iter(self._tree.list_unequal(native.Tree(), b"/", len(self))[0])

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, NativeNodes):
            return super().__eq__(other)
        return len(self) == len(other) and next(self.find_unequal(other, lambda _: None), None) is None

    __hash__ = None  # type: ignore[assignment]

    def find_unequal(self, other: NativeNodes, report: Callable[[int], None]) -> Iterator[str]:
        """Yield the paths for which ``other`` has another entry or none, and ``report`` the number of znodes done."""
        start: str | None = "/"
        count = 0
        while start is not None:
            report(count)
            paths, start = self._tree.list_unequal(other._tree, start.encode(), PROGRESS_INTERVAL)
            count += PROGRESS_INTERVAL
            yield from paths


class NativeTree:
    """See `ReplicaTree` for the attributes and methods."""

    def __init__(self, acl_table: AclTable) -> None:
        self._acl_table = acl_table
        self._clear()
        for path in ("", "/zookeeper", QUOTA_ROOT):
            self._tree.load_nodes(encode_node(SnapshotNode(path, b"", OPEN_ACL_KEY, INITIAL_STAT)), 0)

    def _clear(self) -> None:
        self._tree = native.Tree()
        self.packed = NativeNodes(self._tree, self._acl_table)
        self._define_acls({})

    def _define_acls(self, acls: Mapping[int, tuple[jute.Acl, ...]]) -> None:
        for key, acl in {**acls, OPEN_ACL_KEY: OPEN_ACL_UNSAFE}.items():
            self._tree.define_acl(jute.encode_long(key), jute.encode_acl(acl))

    @property
    def digest(self) -> int:
        return self._tree.digest

    @property
    def znode_count(self) -> int:
        return self._tree.node_count + 1

    @property
    def non_ascii_path_count(self) -> int:
        return self._tree.non_ascii_path_count

    @property
    def root_write_zxid(self) -> int:
        return max(self._tree.root_acl_zxid, unpack_node(self.packed["/"]).stat.mzxid)

    @property
    def has_repeated_change(self) -> bool:
        return self._tree.has_repeated_change

    @has_repeated_change.setter
    def has_repeated_change(self, value: bool) -> None:
        self._tree.has_repeated_change = value

    def load(
        self, snapshot: SnapshotReader, _similar: Mapping[str, bytes], report: Callable[[int], None]
    ) -> int:
        self._clear()
        tree = self._tree
        snapshot.on_refill = lambda: report(tree.node_count)
        # Python reads the first node, and each one that crosses the end of a buffer.
        for count, (path, data, tail) in enumerate(snapshot.read_encoded(tree.load_nodes)):
            if not count:
                self._define_acls(snapshot.acls)
            tree.load_nodes(jute.encode_buffer(path) + jute.encode_buffer(data) + tail, 0)
        return tree.finish_loading()

    def replay(self, payload: bytes) -> int | None:
        return self._tree.replay(payload)

    def pack(self) -> None:
        """Do nothing, because ``packed`` is always complete."""
