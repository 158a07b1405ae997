"""A data directory is judged by ZooKeeper's recovery procedure. `tests.real.recovery` compares with real servers."""

from __future__ import annotations

import gzip
import json
import re
from struct import pack

import pytest

from tests.traces import outages
from tests.traces.restart.ensembles import format_config
from tests.traces.zookeeper_files import compress_with_snappy, log, payload, record, snapshot, text, vector
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.recovery import StartFailure
from zabcheck.traces.results.status import Status

ONE, TWO = 1 << 32, 2 << 32
SYSTEM_PATHS = ("", "/zookeeper", "/zookeeper/quota", "/zookeeper/config")
SNAPSHOT = snapshot(
    *(text(path) + text(b"") + pack(">q", -1) + bytes(60) for path in SYSTEM_PATHS), digest_zxid=None
)


def log_between(first, last):
    """Return a log of failed requests, which leave the tree unchanged."""
    return log(*(record(payload(zxid, -1, pack(">i", -101), digest=b"")) for zxid in range(first, last + 1)))


def flip(data, offset):
    return data[:offset] + bytes([data[offset] ^ 1]) + data[offset + 1 :]


def zero_first_record(first, last):
    data = log_between(first, last)
    return data[:16] + bytes(20) + data[36:]


FILES = {
    "acceptedEpoch": b"1",
    "currentEpoch": b"1",
    "snapshot.0": SNAPSHOT,
    "log.100000001": log_between(ONE + 1, ONE + 3),
    "log.100000004": log_between(ONE + 4, ONE + 6),
    "snapshot.100000006": SNAPSHOT,
    "log.100000007": log_between(ONE + 7, ONE + 9),
}
NO_NEW_SNAPSHOT = {"snapshot.100000006": None}
EMPTY_LOG = {"log.10000000a": b""}


def write(folder, changes, sid=1):
    """Write `FILES` with changes, in which ``None`` deletes a file."""
    directory = folder / f"s{sid}/version-2"
    directory.mkdir(parents=True)
    for name, data in (FILES | changes).items():
        if data is not None:
            (directory / name).write_bytes(data)
    return folder


def write_ensemble(folder, *changes):
    for sid, each in enumerate((*changes, {}, {})[:3], 1):
        write(folder, each, sid)
    return folder


def recover(folder, changes, release="3.8.0"):
    outcome = validate(write(folder, changes), release=release)
    return outcome.status, outcome.recoveries[0]


HARMLESS = {
    "old log corrupt": {"log.100000001": flip(FILES["log.100000001"], 90)},
    "old log cut": {"log.100000001": FILES["log.100000001"][:100]},
    "old log empty": {"log.100000001": b""},
    "old snapshot corrupt": {"snapshot.0": flip(SNAPSHOT, 60)},
    "ignored records that the snapshot covers": {"log.100000004": zero_first_record(ONE + 4, ONE + 6)},
    "torn record": {"log.100000007": FILES["log.100000007"].rstrip(b"\0") + record(payload(ONE + 10))[:30]},
    "header only": {"log.10000000a": log()},
    "no epoch files": {"acceptedEpoch": None, "currentEpoch": None},
    "interrupted epoch update": {"currentEpoch": b"0", "currentEpoch.tmp": b"1"},
    "unused temporary epoch": {"currentEpoch.tmp": b""},
    "interrupted transfer": {"snapshot.100000020.tmp": SNAPSHOT[:50]},
    "gzip trailer": NO_NEW_SNAPSHOT | {"snapshot.100000006.gz": flip(gzip.compress(SNAPSHOT), -6)},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HARMLESS)
def test_damage_that_does_not_affect_recovery_is_healthy(name, tmp_path):
    outcome = validate(write_ensemble(tmp_path, HARMLESS[name]), release="3.8.0")
    recovery = outcome.recoveries[0]
    assert (outcome.status, recovery.zxid, recovery.reason) == (Status.HEALTHY, ONE + 9, "")
    assert recovery.snapshot.startswith("snapshot.100000006")


@pytest.mark.parametrize("damaged", [b"", SNAPSHOT[:90], flip(SNAPSHOT, 60)], ids=len)
def test_falls_back_to_an_older_snapshot(damaged, tmp_path):
    status, recovery = recover(tmp_path, {"snapshot.100000006": damaged})
    assert (status, recovery.zxid, recovery.snapshot) == (Status.HEALTHY, ONE + 9, "snapshot.0")
    assert recovery.other_damage[0].startswith("snapshot.100000006 at byte")


NULL_ACL = b"ZKSN" + pack(">iq", 2, -1) + vector() + vector(pack(">qi", 1, -1)) + SNAPSHOT[-13:]
SNAPPY = compress_with_snappy(SNAPSHOT)
# The changes, the failure, and the repair.
FAILURES = {
    "no snapshot": (NO_NEW_SNAPSHOT | {"snapshot.0": None}, StartFailure.NO_SNAPSHOT, ""),
    "no valid snapshot": ({"snapshot.0": b"", "snapshot.100000006": b""}, StartFailure.NO_SNAPSHOT, ""),
    "null ACL": ({"snapshot.100000006": NULL_ACL}, StartFailure.SNAPSHOT, "snapshot.100000006"),
    "null ACL, purged log": (
        {"snapshot.100000006": NULL_ACL, "log.100000001": None},
        StartFailure.SNAPSHOT,
        "",
    ),
    "snappy block": (
        {"snapshot.100000008.snappy": SNAPPY[:16] + b"\x80" + SNAPPY[17:]},
        StartFailure.SNAPSHOT,
        "snapshot.100000008.snappy",
    ),
    "empty last log": (EMPTY_LOG, StartFailure.LOG, "log.10000000a"),
    "partial header": ({"log.10000000a": b"ZKLG"}, StartFailure.LOG, "log.10000000a"),
    "zeros": (
        {"log.10000000a": bytes(99), "log.10000000b": b""},
        StartFailure.LOG,
        "log.10000000a log.10000000b",
    ),
    "empty log before others": (NO_NEW_SNAPSHOT | {"log.100000004": b""}, StartFailure.LOG, ""),
    "magic number": ({"log.100000007": flip(FILES["log.100000007"], 0)}, StartFailure.LOG, ""),
    "checksum": ({"log.100000007": flip(FILES["log.100000007"], 40)}, StartFailure.LOG, ""),
    "length": ({"log.100000007": flip(FILES["log.100000007"], 24)}, StartFailure.LOG, ""),
    "covered log": (
        {"log.100000004": flip(FILES["log.100000004"], 40)},
        StartFailure.LOG,
        "log.100000001 log.100000004 snapshot.0",
    ),
    "empty epoch": ({"acceptedEpoch": b""}, StartFailure.EPOCH_FILE, "acceptedEpoch"),
    "old epoch": ({"currentEpoch": b"0"}, StartFailure.EPOCH_FILE, "currentEpoch"),
    "old epoch, empty update": (
        {"currentEpoch": b"0", "currentEpoch.tmp": b""},
        StartFailure.EPOCH_FILE,
        "currentEpoch.tmp currentEpoch",
    ),
    "accepted below current": ({"currentEpoch": b"2"}, StartFailure.EPOCH_FILE, "acceptedEpoch currentEpoch"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FAILURES)
def test_directory_that_cannot_start_is_not_healthy(name, tmp_path):
    changes, failure, repair = FAILURES[name]
    status, recovery = recover(tmp_path, changes)
    assert status in (Status.OUTAGE, Status.VIOLATION)
    assert (recovery.failure, recovery.zxid, recovery.repair) == (failure, None, tuple(repair.split()))


GAP = NO_NEW_SNAPSHOT | {"log.100000004": FILES["log.100000004"][:100]}


@pytest.mark.parametrize(
    ("changes", "starts", "fails"),
    [
        (EMPTY_LOG, "3.9.3", "3.9.2"),
        (GAP, "3.9.3", "3.9.4"),
        (HARMLESS["interrupted epoch update"], "3.7.1", "3.7.0"),
        ({"currentEpoch": b"0", "updatingEpoch": b""}, "3.4.14", "3.5.5"),
        (FAILURES["no snapshot"][0], "3.4.14", "3.5.5"),
    ],
)
def test_releases_differ(changes, starts, fails, tmp_path):
    assert recover(tmp_path / "a", changes, starts)[1].zxid == ONE + 9
    assert not recover(tmp_path / "b", changes, fails)[1].starts


SCREENS = {
    "old log": (HARMLESS["old log corrupt"], "3.8.0", 0),
    "no valid snapshot": (FAILURES["no valid snapshot"][0], "3.8.0", 4),
    "empty log": (EMPTY_LOG, "3.8.0", 4),
    "empty log of an unknown release": (EMPTY_LOG, None, 3),
    "gap": (GAP, "3.8.0", 3),
    "rejected gap": (GAP, "3.9.5", 4),
    "ignored records": ({"log.100000007": zero_first_record(ONE + 7, ONE + 9)}, "3.8.0", 3),
    "lost snapshot": ({"snapshot.100000020": SNAPSHOT[:90]}, "3.8.0", 3),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", SCREENS)
def test_first_screen_names_the_file(name, tmp_path, capsys, monkeypatch, golden):
    changes, release, code = SCREENS[name]
    write_ensemble(tmp_path / "disks", changes)
    monkeypatch.chdir(tmp_path)
    assert main(["validate", "disks", *(["--release", release] if release else [])]) == code
    golden(re.split(r"  (?:Guarantee|Trees):", capsys.readouterr().out)[0])


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--redact"]], ids=["plain", "redacted"])
def test_json_and_exported_events_have_the_prediction(options, tmp_path):
    folder = write_ensemble(tmp_path / "payroll", SCREENS["ignored records"][0], FAILURES["empty epoch"][0])
    events, report = tmp_path / "events.jsonl", tmp_path / "report.json"
    assert main(["trace", str(folder), "--output", str(events), *options]) == 0
    assert main(["validate", str(events), "--json", str(report)]) == 4
    first, second, third = json.loads(report.read_text())["recoveries"]
    assert (first["starts"], first["zxid"], first["had"]) == (True, "0x100000006", "0x100000009")
    assert (second["starts"], second["failure"], second["file"]) == (False, "epoch file", "acceptedEpoch")
    assert (third["zxid"], third["snapshot"]) == ("0x100000009", "snapshot.100000006")
    assert ("payroll" in events.read_text()) == (not options)


@pytest.mark.slow
def test_serving_server_with_a_damaged_directory_is_inconclusive(tmp_path):
    folder = write_ensemble(outages.save(outages.serving(), tmp_path / "logs"), FAILURES["checksum"][0])
    outcome = validate(folder)
    assert outcome.status is Status.INCONCLUSIVE
    assert [(damage.server, damage.what[:13]) for damage in outcome.incident.damages] == [
        (1, "log.100000007")
    ]


@pytest.mark.slow
def test_unread_damage_is_not_part_of_the_incident(tmp_path):
    folder = write_ensemble(outages.save(outages.serving(), tmp_path / "logs"), HARMLESS["old log corrupt"])
    outcome = validate(folder)
    assert (outcome.status, outcome.incident.damages) == (Status.HEALTHY, ())


@pytest.mark.slow
def test_logs_without_their_data_dir_are_a_valid_input(tmp_path):
    only_logs = {name: None for name in FILES if not name.startswith("log.")}
    assert validate(write_ensemble(tmp_path / "all", *[only_logs] * 3)).status is Status.HEALTHY
    assert validate(write_ensemble(tmp_path / "one", only_logs)).status is Status.INCONCLUSIVE


IN_EPOCH_TWO = {"acceptedEpoch": b"2", "currentEpoch": b"2", "log.200000001": log_between(TWO + 1, TWO + 4)}
# Server 1 had a proposal that epoch 2 discarded, and was then synchronized with SNAP.
AFTER_SNAP = IN_EPOCH_TWO | {
    "log.100000007": log_between(ONE + 7, ONE + 10),
    "log.200000001": None,
    "snapshot.200000002": SNAPSHOT,
    "log.200000003": log_between(TWO + 3, TWO + 4),
}
# Server 1 was added at the end of epoch 1.
ADDED_LATE = IN_EPOCH_TWO | dict.fromkeys(list(FILES)[3:]) | {"snapshot.100000009": SNAPSHOT}


@pytest.mark.slow
@pytest.mark.parametrize("content", [SNAPSHOT[:90], None], ids=["truncated", "deleted"])
@pytest.mark.parametrize(
    ("files", "newest"),
    [(AFTER_SNAP, "snapshot.200000002"), (ADDED_LATE, "snapshot.100000009")],
    ids=["P2", "order"],
)
def test_lost_snapshot_is_no_protocol_violation(files, newest, content, tmp_path):
    outcome = validate(write_ensemble(tmp_path, files | {newest: content}, IN_EPOCH_TWO, IN_EPOCH_TWO))
    assert outcome.status is not Status.HEALTHY
    assert [finding.property for finding in outcome.findings if not finding.doubt_reason] == []


@pytest.mark.slow
def test_quorum_that_ends_before_another_log_of_its_epoch_is_not_healthy(tmp_path):
    wiped = dict.fromkeys(list(FILES)[4:])
    survivor = {"log.100000001": None, "log.100000004": None}
    assert validate(write_ensemble(tmp_path / "two", survivor, wiped, wiped)).status is Status.INCONCLUSIVE
    assert validate(write_ensemble(tmp_path / "one", survivor, wiped)).status is Status.HEALTHY


def list_repairs(folder):
    advice = (recovery.advice for recovery in validate(folder, release="3.8.0").recoveries)
    return [(each.kind, each.server, each.files, each.peers) for each in advice if each]


def plan_with_config(folder, repairs=()):
    """Return the procedure, which is withheld until a zoo.cfg shows the voters."""
    assert (list_repairs(folder), validate(folder, release="3.8.0").advice.plan.procedure) == (
        [*repairs],
        None,
    )
    (folder / "zoo.cfg").write_text(format_config((1, 2, 3)))
    return validate(folder, release="3.8.0").advice.plan.procedure


def list_moved_files(procedure):
    steps = (step for step in procedure.steps if step.kind == "move files")
    return [(each.server, each.files) for step in steps for each in step.operations]


@pytest.mark.slow
def test_a_repair_of_stopped_servers_is_part_of_a_plan(tmp_path):
    repair = (AdviceKind.MOVE_FILES_ASIDE, 2, ("currentEpoch",), (1, 3))
    procedure = plan_with_config(write_ensemble(tmp_path, {}, FAILURES["old epoch"][0]), [repair])
    assert list_moved_files(procedure) == [(2, ("currentEpoch",))]
    assert "copy" not in [step.kind for step in procedure.steps]


@pytest.mark.slow
def test_without_a_quorum_the_longest_history_is_repaired_and_starts_first(tmp_path):
    longer = {"log.100000007": log_between(ONE + 7, ONE + 10), "log.10000000b": b""}
    procedure = plan_with_config(write_ensemble(tmp_path, EMPTY_LOG, longer))
    assert (list_moved_files(procedure), 2 in procedure.start_order[0]) == (
        [(1, tuple(EMPTY_LOG)), (2, ("log.10000000b",))],
        True,
    )
    assert len(procedure.start_order) == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second"), [("empty epoch", "empty epoch"), ("empty last log", "checksum")]
)
def test_no_repair_if_the_election_could_lose_a_commit(first, second, tmp_path):
    assert list_repairs(write_ensemble(tmp_path, FAILURES[first][0], FAILURES[second][0])) == []
