"""Quota statistics match the tree after any sequence of changes."""

from __future__ import annotations

from random import Random

import pytest

from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.tree import DataTree

NODES = ["/a", "/a/b", "/a/b/c", "/a/d", "/ab", "/e", "/e/f"]


def set_quota(tree: DataTree, path: str) -> None:
    quota_path = "/zookeeper/quota"
    for name in (*path.split("/")[1:], "zookeeper_limits"):
        quota_path += f"/{name}"
        tree.create(quota_path, b"", OPEN_ACL_UNSAFE, 0, -1, 1, 1)
    tree.create(quota_path.replace("limits", "stats"), b"", OPEN_ACL_UNSAFE, 0, -1, 1, 1)


def compute_stats(tree: DataTree, path: str) -> bytes:
    subtree = [node for node_path, node in tree.nodes.items() if f"{node_path}/".startswith(f"{path}/")]
    return b"count=%d,bytes=%d" % (len(subtree), sum(len(node.data or b"") for node in subtree))


@pytest.mark.parametrize("seed", range(10))
def test_quota_stats_match_tree_after_random_changes(seed: int) -> None:
    random, tree = Random(seed), DataTree()
    limited = ["/a/b", "/e"]
    quota_step = random.randrange(30)
    for step in range(60):
        if step == quota_step:
            for path in limited:
                set_quota(tree, path)
        path, data = random.choice(NODES), random.choice([None, b"", b"data", b"longer data"])
        if path not in tree.nodes:
            if path.rpartition("/")[0] in ("", *tree.nodes):
                tree.create(path, data, OPEN_ACL_UNSAFE, 0, -1, step, step)
        elif random.random() < 0.5:
            tree.set_data(path, data, 1, step, step)
        elif not tree.nodes[path].children:
            tree.delete(path, step)
    restored = DataTree()
    restored.deserialize(JuteReader("a snapshot", b"".join(tree.serialize())))
    for path in limited:
        for checked in (tree, restored):
            assert checked.nodes[f"/zookeeper/quota{path}/zookeeper_stats"].data == compute_stats(tree, path)
