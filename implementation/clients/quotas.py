"""Nodes and bytes at and below those that have a quota: counted, as ZooKeeper does, and not limited.

ZooKeeper limits them only if ``enforceQuota`` is set.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from zabcheck.implementation.clients.paths import get_parent_path

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.implementation.clients.tree import Znode

QUOTA_ROOT = "/zookeeper/quota"
LIMITS_NODE = "/zookeeper_limits"
STATS_NODE = "/zookeeper_stats"
_STATS_PATTERN = re.compile(rb"count=(-?\d+),bytes=(-?\d+)")
"""``StatsTrack``"""


class QuotaTracker:
    """The quotas of a tree: for that of ``/a``, two nodes in ``/zookeeper/quota/a`` have its limits and its counts."""

    def __init__(self, nodes: Mapping[str, Znode]) -> None:
        self._nodes = nodes
        self._quota_paths = {
            path[len(QUOTA_ROOT) : -len(LIMITS_NODE)]
            for path in nodes
            if path.startswith(f"{QUOTA_ROOT}/") and path.endswith(LIMITS_NODE)
        }
        for path in self._quota_paths:
            self._recount_subtree(path)

    def on_node_created(self, path: str) -> None:
        """Note a node that was made: it counts, or it is part of a quota."""
        if path.startswith(f"{QUOTA_ROOT}/"):
            if path.endswith(LIMITS_NODE):
                self._quota_paths.add(path[len(QUOTA_ROOT) : -len(LIMITS_NODE)])
            elif path.endswith(STATS_NODE):
                self._recount_subtree(path[len(QUOTA_ROOT) : -len(STATS_NODE)])
        self.update_stats(path, 1, len(self._nodes[path].data or b""))

    def on_node_deleted(self, path: str, length: int) -> None:
        """Note a node that is gone, with its number of bytes."""
        if path.startswith(f"{QUOTA_ROOT}/") and path.endswith(LIMITS_NODE):
            self._quota_paths.discard(path[len(QUOTA_ROOT) : -len(LIMITS_NODE)])
        self.update_stats(path, -1, -length)

    def update_stats(self, path: str, nodes: int, length: int) -> None:
        """Add to the counts of the nearest quota, that of a node or of one above it (``updateQuotaStat``)."""
        if not self._quota_paths:
            return
        while path != "/" and path not in self._quota_paths:
            path = get_parent_path(path)
        counts = self._nodes.get(f"{QUOTA_ROOT}{path}{STATS_NODE}")
        if counts is not None and (before := _STATS_PATTERN.match(counts.data or b"")):
            counts.data = _encode_stats(int(before[1]) + nodes, int(before[2]) + length)

    def _recount_subtree(self, path: str) -> None:
        """Count everything at and below a node (``updateQuotaForPath``)."""
        if (counts := self._nodes.get(f"{QUOTA_ROOT}{path}{STATS_NODE}")) is not None:
            found = [node for at, node in self._nodes.items() if at == path or at.startswith(f"{path}/")]
            counts.data = _encode_stats(len(found), sum(len(node.data or b"") for node in found))


def _encode_stats(nodes: int, length: int) -> bytes:
    return b"count=%d,bytes=%d" % (nodes, length)
