"""The data trees that zabcheck rebuilds from the disks of Apache ZooKeeper equal those that the live servers return."""

from __future__ import annotations

import shutil
from contextlib import contextmanager, suppress
from random import Random
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.protocol.serialization import Create2
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

import zabcheck
from tests.real.jars import list_tested_builds, require_build
from tests.real.known_states import ask_applied_zxid, read_logged_zxid, wait_until_idle
from tests.waiting import wait_until
from zabcheck.formats.streams.source import walk_sources
from zabcheck.implementation.local.apache import ApacheEnsemble
from zabcheck.implementation.local.ensemble import ask
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.traces.disks import replicas
from zabcheck.traces.disks.tree_diff import diff_trees
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.readers.four_letter_words import parse_server_report
from zabcheck.traces.results.server_reports import ServerReports

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.traces.results.replicas import ReplicaComparison

pytestmark = [pytest.mark.servers, pytest.mark.filterwarnings("ignore")]

SERVERS = (1, 2, 3)
# Unknown keys in zoo.cfg become system properties.
SETTINGS = ("snapCount=150", "forceSync=no", "extendedTypesEnabled=true")
COMPRESSION = {2: "gz", 3: "snappy"}
# Written by each server itself.
LOCAL_PATHS = ("/zookeeper/config", "/zookeeper/quota/a/zookeeper_stats")


class CreateContainer(Create2):
    type = 19


class CreateTtl(Create2):
    type = 21

    def serialize(self) -> bytearray:
        return bytearray(super().serialize() + (10**9).to_bytes(8))


@contextmanager
def connect(ensemble: ApacheEnsemble, sid: int) -> Iterator[KazooClient]:
    client = KazooClient(f"127.0.0.1:{ensemble.layout.port(sid)}", timeout=30)
    client.start(timeout=60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def send_random_write(client: KazooClient, random: Random) -> Any:
    """Send one write, which may fail, and return its asynchronous result."""
    path = "".join(f"/{random.choice('abc')}" for _ in range(random.randint(1, 3)))
    data, choice = random.randbytes(random.randrange(20)), random.randrange(10)
    if choice < 3:
        is_ephemeral = path.count("/") == 3 and random.random() < 0.5
        return client.create_async(path, data, ephemeral=is_ephemeral, include_data=choice == 0)
    if choice == 3:
        request = random.choice(
            [CreateContainer(path, data, OPEN_ACL_UNSAFE, 4), CreateTtl(path, data, OPEN_ACL_UNSAFE, 5)]
        )
        client._call(request, result := client.handler.async_result())  # noqa: SLF001 - kazoo has no public method
        return result
    if choice == 4:
        return client.set_acls_async(
            path, [*OPEN_ACL_UNSAFE, make_acl("ip", f"127.0.0.{len(data)}", read=True)]
        )
    if choice == 5:
        multi = client.transaction()
        multi.create("/bulk/n-", data, sequence=True)
        multi.set_data(path, data)
        return multi.commit_async()
    return client.delete_async(path) if choice < 8 else client.set_async(random.choice([path, "/"]), data)


def read_live_tree(ensemble: ApacheEnsemble, sid: int) -> dict[str, tuple[int, ...]]:
    """Return the Stat of each znode in the stored form, without the owner, which clients do not see in full."""
    tree, level = {}, ["/"]
    with connect(ensemble, sid) as client:
        client.sync("/")
        while level:
            results = {path: client.get_children_async(path, include_data=True) for path in level}
            level = []
            for path, result in results.items():
                children, stat = result.get(60)
                level += [f"{path.rstrip('/')}/{child}" for child in children]
                cversion = (stat.cversion + stat.numChildren) // 2
                tree[path] = (*stat[:5], cversion, stat.aversion, stat.pzxid, stat.dataLength)
    return {path: stat for path, stat in tree.items() if path not in LOCAL_PATHS}


def compare(folder: Path) -> tuple[ReplicaComparison, dict[int, dict[str, tuple[int, ...]]]]:
    """Return the comparison, and the rebuilt trees in the form of `read_live_tree`."""
    rebuilt: dict[int, dict[str, tuple[int, ...]]] = {}

    def record_trees(trees: dict[int, dict[str, bytes]], report: Any) -> Any:
        for sid, tree in trees.items():
            nodes = {path: unpack_node(entry) for path, entry in tree.items() if path not in LOCAL_PATHS}
            rebuilt[sid] = {
                path: (*node.stat[:7], node.stat.pzxid, int.from_bytes(node.data_summary[4:]))
                for path, node in nodes.items()
            }
        return diff_trees(trees, report)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(replicas, "diff_trees", record_trees)
        return replicas.compare_replicas(
            {sid: list(walk_sources(folder / f"s{sid}")) for sid in SERVERS}
        ), rebuilt


def add_settings(ensemble: ApacheEnsemble, sid: int, *lines: str) -> None:
    with (ensemble.layout.home(sid) / "zoo.cfg").open("a") as file:
        file.writelines(f"{line}\n" for line in lines)


def read_reports(ensemble: ApacheEnsemble, word: str) -> ServerReports:
    reports = (parse_server_report(sid, ask(ensemble.layout.port(sid), word).encode()) for sid in SERVERS)
    return ServerReports(tuple(filter(None, reports)))


@pytest.fixture(params=list_tested_builds())
def ensemble(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[ApacheEnsemble]:
    port = free_ports(3)[0]
    layout = EnsembleLayout(
        tmp_path / "live", client_port=port, sync_limit=40, settings=SETTINGS, direct=True
    )
    ensemble = ApacheEnsemble(layout, require_build(request.param))
    for sid, method in COMPRESSION.items():
        add_settings(ensemble, sid, f"snapshot.compression.method={method}")
    add_settings(ensemble, 2, f"dataLogDir={layout.home(2) / 'txnlog'}")
    try:
        ensemble.start()
        ensemble.settle(90)
        yield ensemble
    finally:
        ensemble.stop()


def copy_running_server(ensemble: ApacheEnsemble, sid: int, copy: Path) -> None:
    """Copy the logs last, because a fuzzy snapshot cannot be verified unless they reach its end."""
    home = ensemble.layout.home(sid)
    with suppress(shutil.Error):  # a file was renamed meanwhile
        shutil.copytree(home, copy, ignore=shutil.ignore_patterns("log.*"))
    applied = ask_applied_zxid(ensemble.layout.port(sid))
    wait_until(lambda: (read_logged_zxid(home) or 0) >= applied, "the server has logged what it has applied")
    for log in sorted(home.rglob("log.*")):
        shutil.copy2(log, copy / log.relative_to(home))


def write_and_copy(ensemble: ApacheEnsemble, random: Random, copy: Path) -> None:
    """Write under load, and copy each running server's directory at a different time."""
    for sid in random.sample(SERVERS, 3):
        with connect(ensemble, sid) as client:
            results = [send_random_write(client, random) for _ in range(300)]
            results[random.randrange(200)].wait(60)
            copy_running_server(ensemble, sid, copy / f"s{sid}")
            for result in results:
                with suppress(KazooException):
                    result.get(60)


@pytest.mark.long_except("3.9.6")
def test_rebuilt_trees_equal_the_live_trees(ensemble: ApacheEnsemble, tmp_path: Path) -> None:
    random, live = Random(1), ensemble.layout.folder
    with connect(ensemble, 1) as client:
        client.create("/bulk")
        client.create("/zookeeper/quota/a/zookeeper_limits", b"count=1000,bytes=-1", makepath=True)
        client.create("/zookeeper/quota/a/zookeeper_stats", b"count=0,bytes=0")
    write_and_copy(ensemble, random, tmp_path / "first")
    wait_until_idle(ensemble)
    ensemble.kill(leader := ensemble.settle(90))
    # Replaying this workload on a fuzzy snapshot can stop the server, as in the bug `replay-breaks-acl`.
    for snapshot in ensemble.layout.home(leader).rglob("snapshot.1*"):
        snapshot.unlink()
    ensemble.start(leader)
    ensemble.settle(90)
    write_and_copy(ensemble, random, tmp_path / "second")
    trees = {sid: read_live_tree(ensemble, sid) for sid in SERVERS}
    wait_until_idle(ensemble)
    assert len(trees[1]) > 50
    for folder in (tmp_path / "first", tmp_path / "second", live):
        result, rebuilt = compare(folder)
        assert (result.is_diverged, result.agreeing_servers) == (False, SERVERS)
        assert all(replica.verified_digests for replica in result.replicas)
    assert rebuilt == trees
    # The pipelined writes to the root make all servers log digest mismatches.
    assert zabcheck.validate(live).status == "healthy"
    for word in ("srvr", "stat", "mntr"):
        reports = read_reports(ensemble, word)
        assert reports.is_healthy
        assert [report.node_count for report in reports.reports] == [result.replicas[0].znode_count + 1] * 3

    # Server 1 loses its snapshots and older logs, and starts from the empty tree.
    with connect(ensemble, 1) as client:
        client.create("/last")
    wait_until_idle(ensemble)
    ensemble.stop(1)
    data = next(ensemble.layout.home(1).rglob("version-2"))
    for file in (*data.glob("snapshot.*"), *sorted(data.glob("log.*"))[:-1]):
        file.unlink()
    assert compare(live)[0].agreeing_servers == (2, 3)
    add_settings(ensemble, 1, "snapshot.trust.empty=true")
    ensemble.start(1)
    ensemble.settle(90)
    trees = {sid: read_live_tree(ensemble, sid) for sid in SERVERS}
    wait_until_idle(ensemble)
    result, rebuilt = compare(live)
    assert rebuilt == trees
    assert (result.odd_servers, [mismatch.server for mismatch in result.digest_mismatches]) == ((1,), [1])
    missing = {difference.path for difference in result.differences if difference.missing_on == (1,)}
    assert missing.difference(LOCAL_PATHS) == trees[2].keys() - trees[1].keys() != set()
    assert read_reports(ensemble, "srvr").odd_servers == (1,)
