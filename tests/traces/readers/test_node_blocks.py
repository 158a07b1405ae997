"""Snapshots share the decoding of equal blocks, and each gives the tree that it gives alone."""

from dataclasses import replace
from random import Random

import pytest

from tests.traces.replica_files import Node, compute_digest, encode_snapshot
from zabcheck.formats import jute
from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.readers.disks import node_blocks
from zabcheck.traces.readers.disks.replica_tree import AclTable, ReplicaTree, unpack_node

TREE = {"": Node(), "/a": Node()} | {f"/a/{number:03}": Node(b"data", czxid=number) for number in range(500)}


def load(content, table, known):
    tree = ReplicaTree(table)
    highest_zxid = tree.load(SnapshotReader(source_from_bytes("snapshot.1", content)), known, lambda _: None)
    return tree, highest_zxid


def load_after(first, second):
    table, known = AclTable(), {}
    load(encode_snapshot(first, None), table, known)
    return load(encode_snapshot(second, None), table, known)[0], table


@pytest.mark.parametrize(
    "changed",
    [
        TREE | {"/a/100": Node(b"else", czxid=100)},
        TREE | {"/a/100a": Node()},
        {path: node for path, node in TREE.items() if path != "/a/100"},
    ],
)
def test_only_the_znodes_around_a_change_are_decoded_again(monkeypatch, changed):
    counts, read = [], node_blocks.read_adjacent_nodes

    def count_nodes(*arguments):
        counts.append(len(nodes := read(*arguments)))
        return nodes

    monkeypatch.setattr(node_blocks, "read_adjacent_nodes", count_nodes)
    tree, _ = load_after(TREE, changed)
    assert tree.digest == compute_digest(changed)
    assert 0 < sum(counts) - len(TREE) <= 2 * node_blocks.BLOCK_LENGTH


def test_an_equal_key_may_stand_for_another_acl():
    tree, table = load_after(TREE, {path: replace(node, permissions=1) for path, node in TREE.items()})
    assert {table.acls[unpack_node(node).acl_index][0].permissions for node in tree.packed.values()} == {1}


def test_a_known_block_needs_its_parent():
    first = dict(list(TREE.items())[: node_blocks.BLOCK_LENGTH - 2])
    first |= dict.fromkeys(("/b", "/b-last-of-its-block", "/b/c"), Node())
    with pytest.raises(UnreadableError, match="no parent"):
        load_after(first, {path: node for path, node in first.items() if path != "/b"})


@pytest.mark.parametrize("seed", range(10))
def test_sharing_changes_no_tree(monkeypatch, seed):
    random, nodes, table, known = Random(seed), dict(TREE), AclTable(), {}
    monkeypatch.setattr(jute, "CHUNK_SIZE", random.choice((64, 3000, 2**20)))
    for zxid in range(1000, 1005):
        for path in random.sample(sorted(nodes)[2:], random.choice((0, 2, 20))):
            node = Node(random.randbytes(5), random.choice((1, 31)), mzxid=zxid, owner=random.choice((0, 7)))
            del nodes[path]
            nodes[path + random.choice(("", "é"))] = node
        content = encode_snapshot(dict(sorted(nodes.items())), None)
        (shared, shared_zxid), (alone, own_zxid) = load(content, table, known), load(content, table, {})
        assert shared.has_same_state(alone)
        assert (shared_zxid, shared.digest) == (own_zxid, compute_digest(nodes))
