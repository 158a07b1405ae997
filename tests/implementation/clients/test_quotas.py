"""Quotas, whose counts are those of the tree after any changes."""

from __future__ import annotations

from random import Random

import pytest

from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.acl import OPEN_ACL_UNSAFE
from zabcheck.implementation.clients.tree import DataTree

NODES = ["/a", "/a/b", "/a/b/c", "/a/d", "/ab", "/e", "/e/f"]


def quota(tree: DataTree, path: str) -> None:
    made = "/zookeeper/quota"
    for name in (*path.split("/")[1:], "zookeeper_limits"):
        made += f"/{name}"
        tree.create(made, b"", OPEN_ACL_UNSAFE, 0, -1, 1, 1)
    tree.create(made.replace("limits", "stats"), b"", OPEN_ACL_UNSAFE, 0, -1, 1, 1)


def counted(tree: DataTree, path: str) -> bytes:
    found = [node for at, node in tree.nodes.items() if f"{at}/".startswith(f"{path}/")]
    return b"count=%d,bytes=%d" % (len(found), sum(len(node.data or b"") for node in found))


@pytest.mark.parametrize("seed", range(10))
def test_counts_are_those_of_the_tree(seed: int) -> None:
    random, tree = Random(seed), DataTree()
    limited = ["/a/b", "/e"]
    at = random.randrange(30)
    for step in range(60):
        if step == at:
            for path in limited:
                quota(tree, path)
        path, data = random.choice(NODES), random.choice([None, b"", b"data", b"longer data"])
        if path not in tree.nodes:
            if path.rpartition("/")[0] in ("", *tree.nodes):
                tree.create(path, data, OPEN_ACL_UNSAFE, 0, -1, step, step)
        elif random.random() < 0.5:
            tree.set_data(path, data, 1, step, step)
        elif not tree.nodes[path].children:
            tree.delete(path, step)
    read = DataTree()
    read.deserialize(JuteReader("a snapshot", b"".join(tree.serialize())))
    for path in limited:
        for each in (tree, read):
            assert each.nodes[f"/zookeeper/quota{path}/zookeeper_stats"].data == counted(tree, path)
