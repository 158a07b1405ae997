"""Writes three replicas with valid digests, of which one has diverged.

The first transaction creates the parents. Multis then create the leaves, and single transactions set the data of the
first ones. Each server has three snapshots at zxids of its own, and starts a preallocated log after each. In the
snapshots of server 2, one leaf has other data and one is missing.
"""

from __future__ import annotations

from itertools import chain, islice, pairwise
from struct import pack
from typing import TYPE_CHECKING
from zlib import adler32, crc32

from zabcheck.formats import jute
from zabcheck.formats.data_tree import INITIAL_STAT, OPEN_ACL_KEY, OPEN_ACL_UNSAFE
from zabcheck.formats.disk import snapshot, transaction_log
from zabcheck.formats.disk.snapshot import SnapshotNode
from zabcheck.formats.transactions import (
    MULTI,
    TXN_DIGEST,
    TXN_HEADER,
    CreateTxn,
    MultiTxn,
    SetDataTxn,
    encode_body,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from zabcheck.formats.transactions import TxnBody

SERVERS = (1, 2, 3)
FIRST_ZXID = 0x1_0000_0001
CREATE, SET_DATA = 1, 5
LEAVES_PER_PARENT = 1000
LEAVES_PER_MULTI = 50
# In bytes.
DATA_SIZE = 100
PREALLOCATION = 2**26


def make_node(path: str, czxid: int = 0, data: bytes = b"", **stat: int) -> SnapshotNode:
    fields = {"czxid": czxid, "mzxid": czxid, "pzxid": czxid} | stat
    return SnapshotNode(path, data, OPEN_ACL_KEY, INITIAL_STAT._replace(**fields))


def get_czxid(leaf: int) -> int:
    return FIRST_ZXID + 1 + leaf // LEAVES_PER_MULTI


def make_parent(number: int, children: int) -> SnapshotNode:
    pzxid = get_czxid(number * LEAVES_PER_PARENT + children - 1) if children else FIRST_ZXID
    return make_node(f"/group-{number:05}", FIRST_ZXID, cversion=children, pzxid=pzxid)


def make_leaf(number: int, write_zxid: int = 0) -> SnapshotNode:
    path, mzxid = (
        f"/group-{number // LEAVES_PER_PARENT:05}/entry-{number:010}",
        write_zxid or get_czxid(number),
    )
    return make_node(
        path, get_czxid(number), b"%0*x" % (DATA_SIZE, mzxid), mzxid=mzxid, version=int(write_zxid > 0)
    )


def list_builtin_nodes(leaves: int) -> list[SnapshotNode]:
    root = make_node("", cversion=leaves // LEAVES_PER_PARENT, pzxid=FIRST_ZXID)
    return [root, make_node("/zookeeper"), make_node("/zookeeper/quota")]


def list_nodes(leaves: int, zxid: int) -> Iterator[SnapshotNode]:
    """Yield the tree at a zxid at which all leaves exist."""
    yield from list_builtin_nodes(leaves)
    for number in range(leaves):
        if number % LEAVES_PER_PARENT == 0:
            yield make_parent(number // LEAVES_PER_PARENT, LEAVES_PER_PARENT)
        write_zxid = get_czxid(leaves) + number
        yield make_leaf(number, write_zxid if write_zxid <= zxid else 0)


def compute_digest(node: SnapshotNode) -> int:
    stat = pack(">5q3iq", *node.stat[:2], node.stat.pzxid, *node.stat[2:8])
    return 0 if node.path.startswith("/zookeeper/") else crc32(node.path.encode() + (node.data or b"") + stat)


def create_all(nodes: list[SnapshotNode], siblings: int) -> MultiTxn:
    return MultiTxn(
        tuple(
            (CREATE, CreateTxn(node.path, node.data, OPEN_ACL_UNSAFE, parent_cversion=cversion))
            for cversion, node in enumerate(nodes, siblings + 1)
        )
    )


def list_transactions(leaves: int, writes: int) -> Iterator[tuple[int, TxnBody, int]]:
    """Yield the type, the body and the resulting digest of each transaction."""
    parents = [make_parent(number, 0) for number in range(leaves // LEAVES_PER_PARENT)]
    digest = sum(map(compute_digest, list_builtin_nodes(leaves) + parents))
    yield MULTI, create_all(parents, 0), digest
    for first in range(0, leaves, LEAVES_PER_MULTI):
        parent, siblings = divmod(first, LEAVES_PER_PARENT)
        nodes = [make_leaf(number) for number in range(first, first + LEAVES_PER_MULTI)]
        digest += sum(map(compute_digest, [*nodes, make_parent(parent, siblings + LEAVES_PER_MULTI)]))
        digest -= compute_digest(make_parent(parent, siblings))
        yield MULTI, create_all(nodes, siblings), digest
    for number in range(writes):
        leaf = make_leaf(number, get_czxid(leaves) + number)
        digest += compute_digest(leaf) - compute_digest(make_leaf(number))
        yield SET_DATA, SetDataTxn(leaf.path, leaf.data, 1), digest


def encode_records(leaves: int, writes: int) -> Iterator[bytes]:
    for zxid, (kind, body, digest) in enumerate(list_transactions(leaves, writes), FIRST_ZXID):
        header = TXN_HEADER.pack(1, 0, zxid, 0, kind)
        yield transaction_log.encode_record(header + encode_body(kind, body) + TXN_DIGEST.pack(2, digest))


def write_snapshot(folder: Path, zxid: int, nodes: Iterable[SnapshotNode]) -> None:
    digest, checksum = 0, 1
    with (folder / f"snapshot.{zxid:x}").open("wb") as file:

        def write(chunk: bytes) -> None:
            nonlocal checksum
            checksum = adler32(chunk, checksum)
            file.write(chunk)

        write(snapshot.HEADER_BYTES + snapshot.encode_sessions({}) + jute.encode_int(0))
        for node in nodes:
            digest += compute_digest(node)
            write(snapshot.encode_node(node))
        write(snapshot.END_OF_NODES)
        write(snapshot.encode_seal(checksum))
        write(pack(">qiq", zxid, 2, digest))
        write(snapshot.encode_seal(checksum))


def write_replicas(folder: Path, leaves: int, writes: int) -> None:
    """Write the directories ``s1`` to ``s3``. ``leaves`` must be a multiple of `LEAVES_PER_PARENT`."""
    changed, missing = make_leaf(leaves - 2), make_leaf(leaves - 1)
    for server in SERVERS:
        home = folder / f"s{server}" / "version-2"
        home.mkdir(parents=True)
        zxids = [get_czxid(leaves) + writes * (percent + server) // 100 for percent in (25, 50, 75)]
        for zxid in zxids:
            nodes = list_nodes(leaves, zxid)
            if server == 2:
                kept = (node for node in nodes if node not in (changed, missing))
                nodes = chain(kept, [changed._replace(data=b"")])
            write_snapshot(home, zxid, nodes)
        records = encode_records(leaves, writes)
        for before, last in pairwise([FIRST_ZXID - 1, *zxids, get_czxid(leaves) + writes - 1]):
            with (home / f"log.{before + 1:x}").open("wb") as file:
                file.writelines(chain([transaction_log.HEADER_BYTES], islice(records, last - before)))
                file.truncate(file.tell() + -file.tell() % PREALLOCATION)
