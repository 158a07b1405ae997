"""Tests the lines that only ``--verbose`` prints, and the reasons for an unchecked guarantee."""

import gzip
import json

import pytest

from tests.traces import outages
from tests.traces.rules.test_recovery import SNAPSHOT, flip, write_ensemble
from tests.traces.scripted_logs import ONE, TWO, serve
from tests.traces.zookeeper_files import compress_with_snappy
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.reports.text.status import list_status_fields

ALL = [1, 2, 3]
ONE_EPOCH = dict.fromkeys(ALL, range(ONE + 1, ONE + 6))
TWO_EPOCHS = dict.fromkeys(ALL, (*range(ONE + 1, ONE + 6), TWO + 1))


def list_lines(outcome, *labels, verbose=False):
    fields = list_status_fields(outcome, is_summary=not verbose, verbose=verbose)
    return [f"{label}: {text}" for part in fields for label, text in part if label in labels]


def fail_over():
    """Return an ensemble whose leader 3 was killed. Server 1 was too busy to take a snapshot."""
    ensemble = serve()
    ensemble.step()
    ensemble.logs[1].say("SyncRequestProcessor", "Too busy to snap, skipping")
    ensemble.logs[1].lines[-1] = ensemble.logs[1].lines[-1].replace("INFO ", "WARN ")
    for sid in (1, 2):
        ensemble.logs[sid].say("Follower", "Exception when following the leader", "java.io.EOFException")
        ensemble.logs[sid].look(ONE + 5)
        ensemble.logs[sid].cannot_reach(3)
    ensemble.elect(2, 2, 1)
    ensemble.write(TWO + 1, 2, 1)
    return ensemble


def rotate_logs():
    """Return an ensemble of epoch 2 whose logs begin after its election."""
    ensemble = serve()
    for log in ensemble.logs.values():
        log.lines.clear()
        log.say("FileTxnSnapLog", "Snapshotting: 0x200000001 to /data/version-2/snapshot.200000001")
    return ensemble


def test_the_stopped_leader_comes_first_and_advice_needs_verbose(tmp_path):
    """The old leader fails to start later, so only the refused connections show that it had stopped."""
    ensemble = fail_over()
    ensemble.step()
    ensemble.logs[3].say("QuorumPeerMain", "Starting quorum peer, myid=3")
    ensemble.logs[3].say(
        "QuorumPeer", "Unable to load database on disk", "java.io.IOException: CRC check failed"
    )
    outcome = ensemble.validate(tmp_path)
    past = [item for item in outcome.disruptions if item.scope == "ensemble"][-1]
    assert [(cause.kind, cause.servers) for cause in past.causes] == [("server stopped", (3,))]
    first, *others = list_lines(outcome, "Downtime", "Earlier", "Next")
    assert first.startswith("Downtime: leader 3 stopped at ")
    assert not any(line.startswith("Next") or "Too busy" in line for line in (first, *others))
    assert list_lines(outcome, "Next", verbose=True)


def test_a_healthy_summary_leaves_restarts_and_expired_sessions_to_verbose(tmp_path):
    ensemble = fail_over()
    ensemble.logs[1].lines = [line for line in ensemble.logs[1].lines if "Too busy" not in line]
    for session in range(20):
        ensemble.logs[2].say("ZooKeeperServer", f"Expiring session {session:#x}, timeout of 10000ms exceeded")
    ensemble.start(1, 3)
    ensemble.elect(2, 3, 1, 3)
    outcome = ensemble.validate(tmp_path)
    assert (outcome.status, list_lines(outcome, "Logged", "Earlier")) == ("healthy", [])
    assert all(list_lines(outcome, label, verbose=True) for label in ("Logged", "Earlier"))


def test_guarantees_during_an_outage_need_verbose(tmp_path):
    outcome = validate(outages.write("no-quorum", tmp_path))
    assert [len(list_lines(outcome, "Guarantee", verbose=verbose)) for verbose in (False, True)] == [0, 2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("logs", "changes", "is_warned"),
    [
        (outages.serving, {"snapshot.100000009": SNAPSHOT[:90]}, False),
        (outages.serving, {"snapshot.100000009.snappy": compress_with_snappy(SNAPSHOT)[:16]}, False),
        (outages.serving, {"snapshot.100000009.gz": gzip.compress(SNAPSHOT)[:40]}, False),
        (outages.stopped, {"snapshot.100000009": SNAPSHOT[:90]}, True),
        (dict, {"snapshot.100000009": SNAPSHOT[:90]}, True),
        (outages.serving, {"snapshot.10000000a": SNAPSHOT[:90]}, True),
        (outages.serving, {"snapshot.100000009": flip(SNAPSHOT, 60)}, True),
        (outages.serving, {"snapshot.100000003": SNAPSHOT[:90]}, True),
    ],
    ids=[
        "being written",
        "snappy",
        "gzip",
        "stopped",
        "no logs",
        "beyond the logs",
        "corrupt",
        "not the newest",
    ],
)
def test_only_a_snapshot_that_is_being_written_is_no_damage(logs, changes, is_warned, tmp_path):
    outcome = validate(write_ensemble(outages.save(logs(), tmp_path / "r"), changes))
    assert outcome.status == "healthy" or is_warned
    assert any("snapshot.1000000" in line for line in list_lines(outcome, "Warning", "Cause")) == is_warned


@pytest.mark.slow
@pytest.mark.parametrize(
    ("build", "disks", "removed", "reason", "missing", "text"),
    [
        (serve, ONE_EPOCH, None, "no leader change", {}, "(no leader change)"),
        (serve, None, None, "no leader change", {}, "(no leader change)"),
        (fail_over, None, None, "missing evidence", {"transaction_logs": ALL}, "logs of servers 1, 2 and 3"),
        (
            fail_over,
            TWO_EPOCHS,
            "s1/zookeeper.log",
            "missing evidence",
            {"server_logs": [1]},
            "log of server 1",
        ),
        (rotate_logs, TWO_EPOCHS, None, "unlogged election", {}, "(the logs lack the leader change)"),
    ],
    ids=["one epoch", "one epoch in logs", "no disks", "no log", "unlogged election"],
)
def test_an_unchecked_guarantee_says_why(build, disks, removed, reason, missing, text, tmp_path, capsys):
    build().validate(tmp_path, disks)
    if build is rotate_logs:
        for sid, mode in enumerate(("follower", "follower", "leader"), 1):
            probe = f"Zookeeper version: 3.8.0\nZxid: 0x200000001\nMode: {mode}\nNode count: 5\n"
            (tmp_path / f"r/s{sid}/srvr.txt").write_text(probe)
    if removed:
        (tmp_path / "r" / removed).unlink()
    main(["validate", str(tmp_path / "r"), "--json", str(tmp_path / "r.json")])
    first, *_ = json.loads((tmp_path / "r.json").read_text())["unchecked_guarantees"]
    nothing = {"server_logs": [], "transaction_logs": [], "epochs": []}
    assert first == {"property": "P1s", "reason": reason} | nothing | missing
    assert text in " ".join(capsys.readouterr().out.split()).split("Guarantee: ")[1]
