"""The native disk readers take ordinary input, and agree with the Python readers."""

from __future__ import annotations

import ctypes
import json
from pathlib import Path
from random import Random
from struct import pack

import pytest

import zabcheck
from tests.fuzz.harness import write_files
from tests.traces.random_disks import (
    UNUSUAL_TEXTS,
    Chaos,
    assert_files_agree,
    assert_recordings_agree,
    assert_trees_agree,
    generate_disks,
    needs_extension,
    shrink_limits,
)
from tests.traces.replica_files import Leader, encode_multi
from tests.traces.zookeeper_files import (
    ACL,
    SESSION,
    log,
    log_of,
    node,
    payload,
    record,
    sealed,
    snapshot,
    text,
    vector,
)
from zabcheck.formats.disk import native
from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.diagnosis.happens_before import HappensBefore
from zabcheck.traces.disks import replicas
from zabcheck.traces.disks.tree_diff import diff_trees
from zabcheck.traces.event import Hex, LogFileOpened, Record
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.readers.disks.data_dir import read_data_dir
from zabcheck.traces.readers.disks.native_tree import NativeNodes
from zabcheck.traces.readers.disks.record_runs import RecordRun, merge_disks
from zabcheck.traces.readers.disks.replica_tree import ReplicaTree
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track
from zabcheck.traces.validate import validate_recording

pytestmark = [needs_extension, pytest.mark.usefixtures("without_blind_spots")]
TESTS = Path(__file__).parents[2]
ONE = 1 << 32
RECORDINGS = [
    *sorted(Path(zabcheck.__file__).with_name("recordings").glob("*.zip")),
    *sorted(TESTS.glob("data/recordings/*.tar.gz")),
    TESTS / "compatibility/data/53db6445/ensemble",
]


@pytest.mark.slow
@pytest.mark.long_cases(
    "five-leader-killed-twice.tar.gz",
    "observer-and-follower-killed.tar.gz",
    "trunc-then-snap.tar.gz",
    "zxid-rollover.tar.gz",
)
@pytest.mark.parametrize("path", RECORDINGS, ids=lambda path: path.name)
def test_recording_has_the_same_outcome(path):
    assert assert_recordings_agree(path) is not None


HEALTHY_SEED = 59  # few seeds leave all three disks sound


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(
    ("seeds", "compared", "different"),
    [([*range(31, 39), HEALTHY_SEED], 4, 0), ([*range(40), HEALTHY_SEED], 25, 3)],
    ids=["small", "large"],
)
def test_generated_ensembles_have_the_same_outcome(monkeypatch, seeds, compared, different):
    statuses, kinds, native_results = set(), set(), []

    def record_native_result(trees, report):
        result = diff_trees(trees, report)
        if any(isinstance(tree, NativeNodes) for tree in trees.values()):
            native_results.append(result)
        return result

    monkeypatch.setattr(replicas, "diff_trees", record_native_result)
    for random in map(Random, seeds):
        with write_files(generate_disks(random)) as folder, shrink_limits(random):
            outcome = assert_recordings_agree(folder)
        statuses.add(outcome.status)
        kinds |= {finding.property for finding in outcome.findings}
    assert {"healthy", "diverged"} <= statuses
    assert {"SameZxid", "LogContiguity"} <= kinds
    assert len(native_results) > compared
    assert sum(result.difference_count > 0 for result in native_results) > different


@pytest.mark.slow
@pytest.mark.parametrize(("oddness", "min_steps"), [(0, 2200), (0.02, 300)])
def test_trees_agree_on_arbitrary_transactions(oddness, min_steps):
    steps = 0
    for seed in range(60):
        chaos = Chaos(Random(seed), oddness)
        first = chaos.pick((1, ONE, 2**63 - 20))
        payloads = [chaos.transaction(zxid) for zxid in range(first, first + 40)]
        with shrink_limits(chaos.random):
            content = sealed(chaos.unsealed_snapshot())
            steps += assert_trees_agree(content if seed % 4 else None, payloads)
            assert_files_agree({"log.1": log(*map(record, payloads)), "snapshot.1": content})
    assert steps > min_steps


@pytest.mark.parametrize("path", UNUSUAL_TEXTS)
def test_tree_refuses_an_unusual_path(path):
    create = text(path) + text(b"") + vector(ACL) + b"\0" + pack(">i", 1)
    assert assert_trees_agree(None, [payload(1, 1, create)]) == 0
    assert assert_trees_agree(snapshot(node("", b""), node("/a", b""), node(path, b"")), []) == 0


def test_tree_refuses_to_delete_the_root():
    assert assert_trees_agree(None, [payload(1, 2, text("/"))]) == 0
    owned_root = snapshot(node("", b"", owner=SESSION))
    assert assert_trees_agree(owned_root, [payload(1, -11, vector())]) == 1


def test_tree_refuses_keys_that_were_chosen_to_collide():
    tree = native.Tree()
    tree.load_nodes(node("", b""), 0)
    assert tree.finish_loading() == 3
    for word in range(100):
        state = (16 ^ word) * 0x9E3779B97F4A7C15 % 2**64  # in `hash_key`, which the second word resets
        tree.define_acl(pack("=QQ", word, state ^ state >> 32), b"")
    with pytest.raises(native.UnusualInputError):
        tree.finish_loading()


@pytest.mark.slow
def test_trees_free_their_memory():
    class Usage(ctypes.Structure):
        _fields_ = (
            ("unused", ctypes.c_size_t * 7),
            ("allocated", ctypes.c_size_t),
            ("rest", ctypes.c_size_t * 2),
        )

    if not (measure := getattr(ctypes.CDLL(None), "mallinfo2", None)):
        pytest.skip("needs glibc")
    measure.restype, chaos = Usage, Chaos(Random(1))
    nodes = b"".join(node(f"/{number}" if number else "", b"", owner=number % 50) for number in range(200))
    payloads = [chaos.transaction(zxid) for zxid in range(200)]
    before = measure().allocated
    for _ in range(500):
        tree = native.Tree()
        tree.define_acl(bytes(8), vector(ACL))
        tree.load_nodes(nodes, 0)
        for each in payloads:
            tree.replay(each)
    del tree
    assert measure().allocated - before < 16_000


@pytest.mark.parametrize("paths", [(), ("/a",), ("", "/a/b"), ("", "/a", "/a")])
def test_tree_refuses_a_missing_or_repeated_znode(paths):
    assert assert_trees_agree(snapshot(b"", *(node(path, b"") for path in paths)), []) == 0


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "body"), [(1, text("/a") + text("x") + vector(ACL) + b"\1" + bytes(4)),
                                            (-11, vector(text("/a"))),
                                            encode_multi([(2, text("/a")), (-1, bytes(4))])],
                         ids=["create", "closeSession", "multi"])  # fmt: skip
def test_every_prefix_of_a_transaction(kind, body):
    whole = payload(1, kind, body)
    for size in range(len(whole) + 1):
        steps = assert_trees_agree(None, [whole[:size]])
        assert_files_agree({"log.1": log(record(whole[:size]))})
    assert steps == 1


@pytest.mark.slow
def test_every_damaged_byte_of_a_log():
    content = log(*(record(payload(zxid)) for zxid in (1, 2)), zeros=0)
    for at in range(len(content)):
        assert_files_agree({"log.1": content[:at] + bytes([content[at] ^ 1]) + content[at + 1 :]})
        assert_files_agree({"log.1": content[:at]})


def test_blocks_end_at_gaps_epochs_reconfigs_and_their_capacity():
    zxids = [ONE - 2, ONE - 1, ONE, ONE + 1, ONE + 1, *range(ONE + 3, ONE + 5003)]
    content = log(*(record(payload(zxid, 16 if zxid == ONE + 5000 else 5)) for zxid in zxids))
    reader = TxnLogReader(source_from_bytes("log.1", content))
    lengths = ["record" if isinstance(item, tuple) else len(item) for item in reader.read()]
    assert lengths == [2, 2, 1, 4096, 901, "record", 2]
    assert sum(isinstance(item, tuple) for item in reader.read(block_limit=10)) == len(zxids) - 10


@pytest.mark.slow
def test_checksums_of_a_large_record():
    large = payload(1, body=text("/") + text(b"\xff" * 3_000_001) + bytes(4))
    assert [len(block) for block in TxnLogReader(source_from_bytes("log.1", log(record(large)))).read()] == [
        1
    ]
    assert_files_agree({"log.1": log(record(large))})
    assert assert_trees_agree(None, [large]) == 1


def test_skipping_nodes_stops_only_at_the_configuration():
    paths = ("", "/a", "/zookeeper", "/zookeeper/config", "/b")
    reader = SnapshotReader(source_from_bytes("snapshot.1", snapshot(*(node(path, None) for path in paths))))
    assert [path for path, _, _ in reader.read_encoded(native.skip_nodes)] == [b"", b"/zookeeper/config"]


@pytest.mark.slow
def test_ordinary_disks_need_few_events_and_no_python_tree(tmp_path, monkeypatch):
    leader, created = Leader(), []
    zxids = leader.write_randomly(Random(1), 600)
    for sid in (1, 2, 3):
        leader.write_snapshot(tmp_path / f"s{sid}", zxids[100 * sid])
        leader.write_log(tmp_path / f"s{sid}", zxids)
    create = RecordRun.create_record
    monkeypatch.setattr(RecordRun, "create_record", lambda *args: created.append(1) or create(*args))
    monkeypatch.delattr(ReplicaTree, "load")
    outcome = validate_recording(open_recording([str(tmp_path)]))
    assert (outcome.status, outcome.kinds["Record"], outcome.replicas.agreeing_servers) == (
        "healthy",
        1800,
        (1, 2, 3),
    )
    assert 0 < len(created) < 300


@pytest.mark.slow
def test_stored_client_operations_are_compared_with_each_record(tmp_path):
    (tmp_path / "s1/version-2").mkdir(parents=True)
    (tmp_path / "s1/version-2/log.100000001").write_bytes(log_of(*range(ONE + 1, ONE + 100)))
    header = {"kind": "recording", "track": "recording", "seq": 0, "voters": [1]}
    write = {"kind": "operation", "track": "client/a", "seq": 0, "client": "a", "op": "set", "ok": True}
    lines = [header, write | {"path": "/a", "zxid": hex(ONE + 50)}]
    (tmp_path / "events.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert assert_recordings_agree(tmp_path).kinds["Operation"] == 1


@pytest.mark.parametrize(
    ("hours", "zone"),
    [([1], 1), ([-12], -12), ([14], 14), ([-12.25], None), ([14.25], None), ([55226.5, 55226.5, 2], 2)],
)
def test_log_file_opened_within_a_run_gives_the_time_zone(hours, zone):
    log_file = source_from_bytes("log.1", log_of(*range(1, 100)))
    events = list(merge_disks([read_data_dir([log_file], Track("s1/disk", 1), has_runs=True)]))
    assert [event.zxid for event in events if isinstance(event, Record)] == [99]
    opened = [
        LogFileOpened(track="s2/log", seq=n, server=2, wall=1_700_000_000 + 3600 * each, zxid=Hex(50 + n))
        for n, each in enumerate(hours)
    ]
    assert HappensBefore([*opened, *events]).utc_offset == (zone and 3600 * zone)


def test_only_known_rules_subscribe_to_records():
    """`Validator._feed_runs` must account for each of them."""
    validator = Validator(open_recording(["healthy"], allow_bundled=True).members)
    handlers = validator._handlers[Record]  # noqa: SLF001
    assert sorted(handler.__qualname__.partition(".")[0] for handler in handlers) == [
        "CoverageTracker",
        "DiskConsistencyRule",
        "LockQueueRule",
        "MembershipRule",
        "MissingWriteRule",
        "SessionConsistencyRule",
    ]
