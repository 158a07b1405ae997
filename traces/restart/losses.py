"""Reads the znodes of single disks, to find those that a plan keeps or gives up."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.traces.readers.disks.replica_tree import AclTable, unpack_node

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.disks.account import Disk


def count_znodes(disk: Disk, release: str) -> tuple[int, int]:
    """Return the ``Node count`` of a server on this disk, at first and after all that can expire has been deleted."""
    tree, lasting = disk.build_tree(), set[str]()
    # An ephemeral, container or TTL znode has an owner. The latter two last as long as one of their children.
    for own, node in tree.items():
        if not unpack_node(node).stat.ephemeral_owner:
            path = own
            while path not in lasting and path in tree:
                lasting.add(path)
                path = get_parent_path(path)
    # ``srvr`` counts the root twice and, after 3.4, ``/zookeeper/config``.
    unstored = 1 if release.startswith("3.4.") else 2
    return len(tree) + unstored, len(lasting) + unstored


def list_other_znodes(kept: Disk, other: Disk) -> Iterator[str]:
    """Yield the znodes of ``other`` that ``kept`` lacks, or has with other data or another ACL."""

    def extract_content(node: bytes) -> tuple[object, ...]:
        stat, data, acl = unpack_node(node)
        return stat.mzxid, stat.mtime, data, acl

    acl_table = AclTable()
    tree = kept.build_tree(acl_table)
    for path, node in sorted(other.build_tree(acl_table).items()):
        if (own := tree.get(path)) is None or extract_content(own) != extract_content(node):
            yield path
