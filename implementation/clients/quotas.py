"""Tracks the node and byte counts of subtrees that have a quota.

Quotas are not enforced. ZooKeeper enforces them only if ``enforceQuota`` is set.
"""

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import QUOTA_ROOT, STATS_NODE, get_parent_path

if TYPE_CHECKING:
    from zabcheck.formats.data_tree import Znode

LIMITS_NODE = "/zookeeper_limits"
# The format of StatsTrack.
_STATS_PATTERN = re.compile(rb"count=(-?\d+),bytes=(-?\d+)")


class QuotaTracker:
    """Keeps the usage statistics of a tree's quotas up to date.

    The quota of ``/a`` is stored in two children of ``/zookeeper/quota/a``: one for limits and one for statistics.
    """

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
        """Account for a new znode, which may itself define a quota."""
        if path.startswith(f"{QUOTA_ROOT}/"):
            if path.endswith(LIMITS_NODE):
                self._quota_paths.add(path[len(QUOTA_ROOT) : -len(LIMITS_NODE)])
            elif path.endswith(STATS_NODE):
                self._recount_subtree(path[len(QUOTA_ROOT) : -len(STATS_NODE)])
        self.update_stats(path, 1, len(self._nodes[path].data or b""))

    def on_node_deleted(self, path: str, data_size: int) -> None:
        """Account for a deleted znode that held ``data_size`` bytes, and may itself have defined a quota."""
        if path.startswith(f"{QUOTA_ROOT}/") and path.endswith(LIMITS_NODE):
            self._quota_paths.discard(path[len(QUOTA_ROOT) : -len(LIMITS_NODE)])
        self.update_stats(path, -1, -data_size)

    def update_stats(self, path: str, count_delta: int, bytes_delta: int) -> None:
        """Add the deltas to the statistics of the nearest quota at or above ``path`` (``updateQuotaStat``)."""
        if not self._quota_paths:
            return
        while path != "/" and path not in self._quota_paths:
            path = get_parent_path(path)
        stats_node = self._nodes.get(f"{QUOTA_ROOT}{path}{STATS_NODE}")
        if stats_node is not None and (current := _STATS_PATTERN.match(stats_node.data or b"")):
            stats_node.data = _encode_stats(int(current[1]) + count_delta, int(current[2]) + bytes_delta)

    def _recount_subtree(self, path: str) -> None:
        """Recompute the statistics of the quota on ``path`` from its subtree (``updateQuotaForPath``)."""
        if (stats_node := self._nodes.get(f"{QUOTA_ROOT}{path}{STATS_NODE}")) is not None:
            subtree = [
                node for other, node in self._nodes.items() if other == path or other.startswith(f"{path}/")
            ]
            stats_node.data = _encode_stats(len(subtree), sum(len(node.data or b"") for node in subtree))


def _encode_stats(node_count: int, byte_count: int) -> bytes:
    """Return the contents of a ``zookeeper_stats`` znode."""
    return b"count=%d,bytes=%d" % (node_count, byte_count)
