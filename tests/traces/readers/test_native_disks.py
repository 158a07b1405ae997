"""The native disk readers take ordinary input, and agree with the Python readers."""

from __future__ import annotations

import json
from pathlib import Path
from random import Random

import pytest

import zabcheck
from tests.fuzz.harness import write_files
from tests.traces.random_disks import (
    Chaos,
    assert_files_agree,
    assert_recordings_agree,
    count_replayed_steps,
    generate_disks,
    needs_extension,
    shrink_limits,
)
from tests.traces.replica_files import Leader, encode_multi
from tests.traces.zookeeper_files import (
    ACL,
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
from zabcheck.formats.disk.transaction_log import RecordBlock, TxnLogReader
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.diagnosis.happens_before import HappensBefore
from zabcheck.traces.disks import replicas
from zabcheck.traces.disks.tree_diff import diff_trees
from zabcheck.traces.event import Hex, LogFileOpened, Record
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.readers.disks.data_dir import read_data_dir
from zabcheck.traces.readers.disks.record_runs import RecordRun, merge_disks
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.track import Track
from zabcheck.traces.validate import validate_recording

pytestmark = [needs_extension, pytest.mark.usefixtures("without_blind_spots")]
TESTS = Path(__file__).parents[2]
ONE = 1 << 32
NEW_NODE = text("/a") + text("x") + vector(ACL)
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
    statuses, kinds, diffs = set(), set(), []

    def record_diff(trees, report):
        diffs.append(diff_trees(trees, report))
        return diffs[-1]

    monkeypatch.setattr(replicas, "diff_trees", record_diff)
    for random in map(Random, seeds):
        with write_files(generate_disks(random)) as folder, shrink_limits(random):
            outcome = assert_recordings_agree(folder)
        statuses.add(outcome.status)
        kinds |= {finding.property for finding in outcome.findings}
    assert {"healthy", "diverged"} <= statuses
    assert {"SameZxid", "LogContiguity"} <= kinds
    assert len(diffs) > 2 * compared
    assert sum(result.difference_count > 0 for result in diffs) > 2 * different


@pytest.mark.slow
@pytest.mark.parametrize(("oddness", "min_steps"), [(0, 2200), (0.02, 300)])
def test_arbitrary_transactions(oddness, min_steps):
    steps = 0
    for seed in range(60):
        chaos = Chaos(Random(seed), oddness)
        first = chaos.pick((1, ONE, 2**63 - 20))
        payloads = [chaos.transaction(zxid) for zxid in range(first, first + 40)]
        with shrink_limits(chaos.random):
            content = sealed(chaos.unsealed_snapshot())
            steps += count_replayed_steps(content if seed % 4 else None, payloads)
            assert_files_agree({"log.1": log(*map(record, payloads)), "snapshot.1": content})
    assert steps > min_steps


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "body"), [(1, NEW_NODE + b"\1" + bytes(4)),
                                            (-11, vector(text("/a"))),
                                            encode_multi([(2, text("/a")), (-1, bytes(4))])],
                         ids=["create", "closeSession", "multi"])  # fmt: skip
def test_every_prefix_of_a_transaction(kind, body):
    whole = payload(1, kind, body)
    for size in range(len(whole) + 1):
        steps = count_replayed_steps(None, [whole[:size]])
        assert_files_agree({"log.1": log(record(whole[:size]))})
    assert steps == 1


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        (1, NEW_NODE + b"\1"),
        (15, NEW_NODE + b"\0"),
        (19, NEW_NODE + bytes(4)),
        (21, NEW_NODE + bytes(12)),
        (2, text("/a")),
        (5, text("/a") + text("x") + bytes(4)),
        (13, text("/a") + bytes(4)),
        (-1, bytes(4)),
    ],
    ids=lambda value: str(value) if isinstance(value, int) else "",
)
def test_failed_multi_is_in_a_block_only_if_its_operations_are_complete(kind, body):
    for size in range(len(body) + 1):
        content = log(record(payload(1, *encode_multi([(kind, body[:size]), (-1, bytes(4))]))))
        (item,) = TxnLogReader(source_from_bytes("log.1", content)).read()
        assert isinstance(item, RecordBlock) == (size == len(body))
    assert_files_agree({"log.1": content})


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
    assert count_replayed_steps(None, [large]) == 1


def test_skipping_nodes_stops_only_at_the_configuration():
    paths = ("", "/a", "/zookeeper", "/zookeeper/config", "/b")
    reader = SnapshotReader(source_from_bytes("snapshot.1", snapshot(*(node(path, None) for path in paths))))
    assert [path for path, _, _ in reader.read_encoded(native.skip_nodes)] == [b"", b"/zookeeper/config"]


@pytest.mark.slow
def test_ordinary_disks_need_few_events(tmp_path, monkeypatch):
    leader, created = Leader(), []
    zxids = leader.write_randomly(Random(1), 600)
    for sid in (1, 2, 3):
        leader.write_snapshot(tmp_path / f"s{sid}", zxids[100 * sid])
        leader.write_log(tmp_path / f"s{sid}", zxids)
    create = RecordRun.create_record
    monkeypatch.setattr(RecordRun, "create_record", lambda *args: created.append(1) or create(*args))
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
