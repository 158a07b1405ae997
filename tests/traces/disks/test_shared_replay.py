"""Servers share a replay only if their trees and records are equal, and each gets the result of its own replay."""

from dataclasses import replace
from random import Random

import pytest

from tests.fuzz.harness import write_files
from tests.traces.random_disks import generate_disks
from tests.traces.replica_files import Leader
from tests.traces.rules.test_replicas import compare
from tests.traces.zookeeper_files import payload, record, text
from zabcheck.formats.streams.source import walk_sources
from zabcheck.traces.disks.replicas import compare_replicas
from zabcheck.traces.readers.disks.replica_tree import ReplicaTree


@pytest.fixture
def replayed(monkeypatch):
    """The payloads that any tree has applied."""
    payloads, replay = [], ReplicaTree.replay
    monkeypatch.setattr(ReplicaTree, "replay", lambda tree, each: payloads.append(each) or replay(tree, each))
    return payloads


def write_history(leader):
    """Return the zxids of the creation of two znodes, and of 30 writes to the first."""
    created = [leader.commit(leader.create(path, b"data")) for path in ("/a", "/b")]
    return created + [leader.commit(leader.set_data("/a", b"%d" % number)) for number in range(30)]


def write_disks(leader, folder, zxids):
    for server in (1, 2, 3):
        leader.write_snapshot(folder / f"s{server}", zxids[5 * server])
        leader.write_log(folder / f"s{server}", zxids)


def test_a_common_history_is_replayed_once(tmp_path, replayed):
    zxids = write_history(leader := Leader())
    write_disks(leader, tmp_path, zxids)
    result = compare(tmp_path)
    assert result.agreeing_servers == (1, 2, 3)
    assert len(replayed) == len(zxids[6:])
    # The snapshot's own digest, and that of each transaction from the snapshot on.
    assert [each.verified_digests for each in result.replicas] == [28, 23, 18]


def test_a_tree_that_no_digest_tells_apart_keeps_its_own_replay(tmp_path):
    zxids = write_history(leader := Leader())
    write_disks(leader, tmp_path, zxids)
    tree = leader.trees[zxids[10]]
    leader.write_snapshot(tmp_path / "s2", zxids[10], tree | {"/b": replace(tree["/b"], permissions=1)})
    result = compare(tmp_path)
    assert (result.odd_servers, [each.fields for each in result.differences]) == ((2,), [("acl",)])


@pytest.mark.parametrize("position", [16, 24, 31])
def test_a_log_with_one_other_record_keeps_its_own_replay(tmp_path, position):
    zxids = write_history(leader := Leader(has_digests=False))
    write_disks(leader, tmp_path, zxids)
    leader.records[zxids[position]] = record(payload(zxids[position], 5, text("/b") + text("x") + bytes(4)))
    leader.write_log(tmp_path / "s3", zxids)
    result = compare(tmp_path)
    assert result.odd_servers == (3,)
    assert "/b" in [each.path for each in result.differences]


@pytest.mark.slow
def test_sharing_changes_no_result(monkeypatch, replayed):
    shared_count = 0
    for seed in range(40):
        with write_files(generate_disks(Random(seed))) as folder:
            disks = {server: list(walk_sources(folder / f"s{server}/version-2")) for server in (1, 2, 3)}
            replayed.clear()
            result, count = compare_replicas(disks), len(replayed)
            replayed.clear()
            with monkeypatch.context() as patch:
                patch.setattr(ReplicaTree, "has_same_state", lambda *_: False)
                assert compare_replicas(disks) == result, seed
        shared_count += count < len(replayed)
    assert shared_count > 10
