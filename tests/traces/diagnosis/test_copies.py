"""Every copy of a lost transaction is named, at the offset at which an independent parser finds it."""

import json
import shutil
import struct
import zlib
from collections import Counter
from random import Random
from zipfile import ZipFile
lazy from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from tests.traces import outages
from tests.traces.oracle.runs import Fault, make_violating_run
from tests.traces.replica_files import Leader
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.traces.ingest.bundled import ARCHIVES

pytestmark = pytest.mark.slow

LOST = 0x100000003


def scan_logs(folder):
    """Return (file, offset, zxid) for each record under ``folder``, following ``FileTxnLog`` without zabcheck."""
    found = set()
    for path in folder.rglob("log.*"):
        data, offset = path.read_bytes(), 16
        while offset + 12 <= len(data) and (size := struct.unpack_from(">i", data, offset + 8)[0]):
            payload = data[offset + 12 : offset + 12 + size]
            assert struct.unpack_from(">q", data, offset)[0] == zlib.adler32(payload)
            found.add((str(path), offset, struct.unpack_from(">q", payload, 12)[0]))
            offset += 13 + size
    return found


def list_located(outcome):
    return {
        (copy.file, offset, zxid)
        for copy in outcome.lost.copies
        for zxid, offset in enumerate(copy.offsets, copy.first)
    }


def print_validation(capsys, *arguments):
    assert main(["validate", *map(str, arguments)]) == 1
    return " ".join(capsys.readouterr().out.split())


@pytest.fixture
def lost_write(tmp_path):
    with (ARCHIVES / "lost-write.zip").open("rb") as stream, ZipFile(stream) as archive:
        archive.extractall(tmp_path)
    return tmp_path / "lost-write"


def test_names_the_copy_in_text_json_and_html(lost_write, tmp_path, capsys):
    file = str(lost_write / "s3/version-2/log.100000001")
    assert [entry for entry in scan_logs(lost_write) if entry[2] == LOST] == [(file, 180, LOST)]
    text = print_validation(capsys, lost_write, "--json", tmp_path / "r.json", "--html", tmp_path / "r.html")
    assert "Copy: still in s3/version-2/log.100000001, byte 180 (server 3) Action: copy that file now" in text
    assert f"{file}, byte 180" in (tmp_path / "r.html").read_text()
    assert json.loads((tmp_path / "r.json").read_text())["lost_transactions"] == {
        "ranges": [[hex(LOST), hex(LOST)]],
        "copies": [
            {
                "server": 3,
                "file": file,
                "first": hex(LOST),
                "last": hex(LOST),
                "offsets": [180],
                "is_snapshot": False,
            }
        ],
        "uncopied": [],
        "searched": [1, 2, 3],
        "unsearched": [],
        "damaged": [],
    }


def test_names_an_earlier_copy_of_a_disk_too(lost_write):
    shutil.copytree(lost_write / "s3/version-2", lost_write / "backup/s3/version-2")
    located = list_located(validate(lost_write))
    assert located == {entry for entry in scan_logs(lost_write) if entry[2] == LOST}
    assert len(located) == 2


def test_redacts_the_file_and_the_znode(lost_write, tmp_path, capsys):
    secret = lost_write.rename(tmp_path / "payroll")
    files = ("--json", tmp_path / "r.json", "--html", tmp_path / "r.html")
    text = print_validation(capsys, secret, "--redact", *files)
    for output in (text, (tmp_path / "r.json").read_text(), (tmp_path / "r.html").read_text()):
        assert "/log.100000001, byte 180 (server 3)" in output
        assert "payroll" not in output
        assert "create /t" not in output


@pytest.mark.parametrize(
    ("removed", "line"),
    [
        ("3", "in none of the transaction logs of servers 1 and 2; not supplied: the disk of server 3"),
        ("123", "not checked (no data directory was supplied)"),
    ],
)
def test_says_which_disks_were_searched_in_vain(removed, line, lost_write, capsys):
    for sid in removed:
        shutil.rmtree(lost_write / f"s{sid}/version-2")
    assert f"Copy: {line} Action: copy all data directories" in print_validation(capsys, lost_write)


def test_does_not_claim_to_have_searched_behind_damage(lost_write, capsys):
    log = lost_write / "s3/version-2/log.100000001"
    data = bytearray(log.read_bytes())
    data[60] ^= 1
    log.write_bytes(data)
    text = print_validation(capsys, lost_write)
    assert "Copy: not checked after the damage on server 3" in text
    assert "none of the transaction logs" not in text


def test_json_has_the_trunc_that_caused_a_loss(lost_write, tmp_path, capsys):
    (lost_write / "peer-traffic.pcap").unlink()
    print_validation(capsys, lost_write, "--json", tmp_path / "r.json")
    causes = [finding["cause"] for finding in json.loads((tmp_path / "r.json").read_text())["findings"]]
    assert {(cause["server"], cause["mode"]) for cause in causes if cause} == {(1, "trunc")}


def test_finds_the_copy_in_exported_events(lost_write, tmp_path):
    assert main(["trace", str(lost_write), "--output", str(tmp_path / "events.jsonl")]) == 0
    assert list_located(validate(tmp_path / "events.jsonl")) == list_located(validate(lost_write)) != set()


def test_a_stopped_search_leaves_the_status(lost_write, monkeypatch, capsys):
    monkeypatch.setattr("zabcheck.traces.diagnosis.explain.add_lost_transactions", lambda outcome, _: outcome)
    text = print_validation(capsys, lost_write)
    assert "data loss" in text
    assert "Copy:" not in text


def write_lost_suffix(folder, random, kept, committed, copied):
    """Write 12 proposals, of which epoch 2 has ``kept``, a client saw ``committed`` and server 3 has ``copied``."""
    leader = Leader()
    old = [leader.commit(leader.create(f"/{n}", random.randbytes(random.randrange(99)))) for n in range(12)]
    leader.start_epoch(old[kept - 1])
    new = leader.commit(leader.create("/new"))
    split = random.randint(1, copied)
    for sid, logs in {
        1: [[*old[:kept], new]],
        2: [[*old[:kept], new]],
        3: [old[:split], old[split:copied]],
    }.items():
        leader.write_snapshot(folder / f"s{sid}", 0)
        for zxids in logs:
            leader.write_log(folder / f"s{sid}", zxids)
    (folder / "zoo.cfg").write_text(outages.ZOO_CFG)
    reply = {
        "client": "a",
        "op": "create",
        "ok": True,
        "path": f"/{committed - 1}",
        "zxid": hex(old[committed - 1]),
    }
    (folder / "client.jsonl").write_text(json.dumps(reply) + "\n")
    return leader, old


@pytest.mark.parametrize("seed", range(20))
def test_locates_every_commit_before_the_acknowledged_one(seed, tmp_path):
    random = Random(seed)
    kept, committed = sorted(random.sample(range(1, 13), 2))
    copied = random.randint(1, 12)
    _, old = write_lost_suffix(tmp_path, random, kept, committed, copied)
    outcome = validate(tmp_path)
    assert outcome.lost.ranges == ((old[kept], old[committed - 1]),)
    assert list_located(outcome) == {
        entry for entry in scan_logs(tmp_path) if entry[2] in old[kept:committed]
    }
    uncopied = [zxid for first, last in outcome.lost.uncopied for zxid in range(first, last + 1)]
    assert uncopied == old[max(kept, copied) : committed]


def test_lists_a_range_a_snapshot_and_what_has_no_copy(tmp_path, capsys, golden):
    leader, old = write_lost_suffix(tmp_path, Random(0), kept=2, committed=9, copied=6)
    leader.write_snapshot(tmp_path / "s3", old[4])
    golden(print_validation(capsys, tmp_path).partition(" data loss: ")[2].partition(" Timeline")[0])


def test_a_transaction_that_a_snapshot_kept_is_not_lost(tmp_path):
    leader, old = write_lost_suffix(tmp_path, Random(0), kept=5, committed=8, copied=12)
    for sid in (1, 2):  # SNAP skipped the third to the fifth
        leader.write_log(tmp_path / f"s{sid}", old[:2])
        leader.write_snapshot(tmp_path / f"s{sid}", old[4])
        leader.write_log(tmp_path / f"s{sid}", [leader.zxid])
    assert validate(tmp_path).lost.ranges == ((old[5], old[7]),)


def test_a_reused_zxid_is_not_a_copy(tmp_path):
    folder = outages.save(outages.emptied(), tmp_path / "logs")
    for path, homes in (("/new", ("s1", "s2", "s3")), ("/old", ("backup/s1",))):
        leader = Leader()
        zxid = leader.commit(leader.create(path))
        for home in homes:
            leader.write_snapshot(folder / home, 0)
            leader.write_log(folder / home, [zxid])
    assert list_located(validate(folder)) == scan_logs(folder / "backup") != set()


def test_locates_the_only_copy_beside_an_empty_quorum(tmp_path):
    leader = Leader()
    leader.start_epoch(0)
    leader.write_log(tmp_path / "s1", [leader.commit(leader.create(path)) for path in ("/a", "/b")])
    for sid in (1, 2, 3):
        snapshot = leader.write_snapshot(tmp_path / f"s{sid}", 0)
        for name in ("acceptedEpoch", "currentEpoch"):
            snapshot.with_name(name).write_text("2" if sid == 1 else "1")
    (tmp_path / "zoo.cfg").write_text(outages.ZOO_CFG)
    assert list_located(validate(tmp_path)) == scan_logs(tmp_path) != set()


@pytest.mark.long_except("ZOOKEEPER-4646")
@needs_core
@pytest.mark.parametrize("bug", ["ZOOKEEPER-790", "ZOOKEEPER-2845", "ZOOKEEPER-4643", "ZOOKEEPER-4646"])
def test_locates_the_lost_commit_of_a_replayed_counterexample(bug, tmp_path: Path):
    run = make_violating_run(Fault(bug, "P1s"), 0)
    replay_in_process(run.evaluator, run.path, run.states, tmp_path / "recording")
    outcome = validate(tmp_path / "recording")
    records = scan_logs(tmp_path)
    # A later proposal counts as committed if two of the three servers have logged it.
    counts = Counter(zxid for _, _, zxid in records if zxid >> 32 == 2)
    lost = {0x200000001, *(zxid for zxid, count in counts.items() if count >= 2)}
    assert list_located(outcome) == {entry for entry in records if entry[2] in lost} != set()
    assert "lost" in [moment.status for moment in outcome.followed.moments]
