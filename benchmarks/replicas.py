"""Measures `validate` on three replicas of a million znodes each, of which one has diverged.

    make bench
    .venv/bin/python benchmarks/replicas.py --znodes 1000000 --transactions 100000

The servers took their snapshots at different zxids, and each replays most of the transactions; 100,000 is the default
snapCount. Snapshots and transactions have valid digests. In server 2, one znode has other data and one is missing.
"""

from __future__ import annotations

import argparse
import json
import resource
import subprocess
import sys
import tempfile
import time
from itertools import chain
from pathlib import Path
from struct import pack
from typing import TYPE_CHECKING
from zlib import adler32, crc32

from zabcheck.formats import jute
from zabcheck.formats.data_tree import INITIAL_STAT, OPEN_ACL_KEY
from zabcheck.formats.disk import snapshot, transaction_log
from zabcheck.formats.disk.snapshot import SnapshotNode, StatPersisted
from zabcheck.formats.transactions import TXN_DIGEST, TXN_HEADER, SetDataTxn, encode_body

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

SERVERS = (1, 2, 3)
CREATED = 0x1_0000_0001  # the czxid of all znodes; transaction n has zxid CREATED + n + 1
SET_DATA = 5
CHILDREN_PER_PARENT = 1000
DATA_SIZE = 100  # bytes


def make_leaf(number: int, *, is_updated: bool = False) -> SnapshotNode:
    """Return leaf ``number`` before or after transaction ``number``, which sets its data."""
    mzxid = CREATED + is_updated * (number + 1)
    return SnapshotNode(
        f"/group-{number // CHILDREN_PER_PARENT:05}/entry-{number:010}",
        b"%0*x" % (DATA_SIZE, mzxid),
        OPEN_ACL_KEY,
        StatPersisted(CREATED, mzxid, 0, 0, int(is_updated), 0, 0, 0, CREATED),
    )


def list_nodes(znodes: int, applied: int) -> Iterator[SnapshotNode]:
    """Yield the tree after ``applied`` transactions."""
    for path in ("", "/zookeeper", "/zookeeper/quota"):
        yield SnapshotNode(path, b"", OPEN_ACL_KEY, INITIAL_STAT)
    for number in range(znodes):
        leaf = make_leaf(number, is_updated=number < applied)
        if number % CHILDREN_PER_PARENT == 0:
            yield SnapshotNode(leaf.path.rpartition("/")[0], b"", OPEN_ACL_KEY, INITIAL_STAT)
        yield leaf


def compute_digest(node: SnapshotNode) -> int:
    stat = pack(">5q3iq", *node.stat[:2], node.stat.pzxid, *node.stat[2:8])
    return 0 if node.path.startswith("/zookeeper/") else crc32(node.path.encode() + (node.data or b"") + stat)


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


def encode_records(znodes: int, transactions: int) -> Iterator[bytes]:
    digest = sum(map(compute_digest, list_nodes(znodes, 0)))
    for number in range(transactions):
        leaf = make_leaf(number, is_updated=True)
        digest += compute_digest(leaf) - compute_digest(make_leaf(number))
        body = encode_body(SET_DATA, SetDataTxn(leaf.path, leaf.data, 1))
        header = TXN_HEADER.pack(1, number, leaf.stat.mzxid, 0, SET_DATA)
        yield transaction_log.encode_record(header + body + TXN_DIGEST.pack(2, digest))


def write_recording(folder: Path, znodes: int, transactions: int) -> None:
    records = list(encode_records(znodes, transactions))
    changed, missing = make_leaf(znodes - 2), make_leaf(znodes - 1)
    for server in SERVERS:
        home, applied = folder / f"s{server}" / "version-2", server * transactions // 100
        home.mkdir(parents=True)
        nodes = list_nodes(znodes, applied)
        if server == 2:
            nodes = chain(
                (node for node in nodes if node not in (changed, missing)), [changed._replace(data=b"")]
            )
        write_snapshot(home, CREATED + applied, nodes)
        (home / f"log.{CREATED + 1:x}").write_bytes(transaction_log.HEADER_BYTES + b"".join(records))


def measure(folder: Path, *options: str) -> None:
    """Run `validate` in a child process, which shows its progress if standard error is a terminal."""
    command = [sys.executable, "-m", "zabcheck", "validate", str(folder), "--json", "-", *options]
    before, start = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)
    after, seconds = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter() - start
    replicas = report["replicas"] or {}
    if not options and (replicas["odd_servers"], replicas["difference_count"]) != ([2], 2):
        raise SystemExit(f"wrong result: {replicas}")
    cpu_seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    print(
        f"{' '.join(('validate', *options)):26} {report['status']:13} {seconds:6.1f} s {cpu_seconds:6.1f} CPU s"
        f" {after.ru_maxrss / 1024:7,.0f} MiB",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--znodes", type=int, default=1_000_000, help="znodes per server")
    parser.add_argument("--transactions", type=int, default=100_000, help="transactions in each log")
    arguments = parser.parse_args()
    if not 0 < arguments.transactions <= arguments.znodes - 2:
        parser.error("--transactions must be positive and at least 2 less than --znodes")
    with tempfile.TemporaryDirectory() as name:
        write_recording(Path(name), arguments.znodes, arguments.transactions)
        # The limited run comes first, because the peak memory is that of all runs so far.
        measure(Path(name), "--max-seconds", "10")
        measure(Path(name))


if __name__ == "__main__":
    main()
