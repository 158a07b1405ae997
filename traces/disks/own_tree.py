"""Builds the tree that one disk should load: its snapshot, with each later transaction applied once, in order."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces.disks.replica_rebuild import (
    LoadedSnapshot,
    load_snapshot,
    replay_segments,
    start_rebuild,
)
from zabcheck.traces.disks.tree_diff import list_different_paths
from zabcheck.traces.readers.disks.replica_tree import AclTable, ReplicaTree
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.replica_rebuild import RebuiltTree
    from zabcheck.traces.readers.disks.log_index import LogSegment
    from zabcheck.traces.readers.disks.node_blocks import KnownBlocks


class TreeInput(NamedTuple):
    """A valid snapshot, or ``None`` for the empty tree, and the transactions after it."""

    snapshot: Source | None
    segments: Sequence[LogSegment] = ()


def build_trees(*inputs: TreeInput, acl_table: AclTable | None = None) -> list[RebuiltTree]:
    """Return trees that can be compared with each other. Raise `UnreadableError` if an input is unreadable."""
    table = acl_table or AclTable()
    trees: list[RebuiltTree] = []
    known: KnownBlocks = {}
    for source, segments in inputs:
        snapshot = LoadedSnapshot(ReplicaTree(table))
        if source:
            zxid = parse_zxid_from_name(source.basename, "snapshot") or 0
            snapshot = load_snapshot(zxid, source, snapshot.tree, known, _report)
        trees.append(start_rebuild(0, snapshot))
        advance_tree(trees[-1], segments)
    return trees


def advance_tree(rebuilt: RebuiltTree, segments: Sequence[LogSegment]) -> None:
    """Apply further transactions to a tree of `build_trees`."""
    replay_segments([rebuilt], segments, _report)


def _report(_count: int) -> None:
    report_progress("building a data tree")


def are_trees_different(one: TreeInput, other: TreeInput) -> bool:
    first, second = build_trees(one, other)
    return any(list_different_paths(first.tree.packed, second.tree.packed))
