"""Advice to operators never risks data, and an unknown cause gets the server's own error and no repair."""

import json
import re

import pytest

from tests.traces import outages
from tests.traces.incidents.summary import describe_incident
from tests.traces.incidents.test_reported_incidents import REPORTS, save
from tests.traces.layouts import entries, relaid
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.reports.text.advice import format_advice
from zabcheck.traces.results.advice import Advice, AdviceKind

HARMFUL = re.compile(r"trust\.empty|version-2 (away|in place)|start all|restore the newest")
FRAMES = "\n\tat org.apache.zookeeper.Example.run(Example.java:1)" * 12
TRUST_ERROR = "the trustAnchors parameter must be non-empty"


def wrap(message):
    """Build a stack trace whose innermost exception has this message."""
    return (
        f"java.lang.RuntimeException: outer{FRAMES}\nCaused by: java.lang.SecurityException: middle{FRAMES}\n"
        f"Caused by: java.io.IOException: {message}{FRAMES}\n"
        "\tSuppressed: java.io.IOException: cleanup\n\tCaused by: java.io.IOException: unrelated"
    )


def fail_to_start(logs, exception):
    if 3 in logs:
        logs[3].send_diff(1)
    log = logs[1]
    log.second += 60
    log.say("QuorumPeerMain", "Starting quorum peer, myid=1")
    log.say("QuorumPeerMain", "Unexpected exception, exiting abnormally", exception)
    return logs


def diagnose(logs, tmp_path):
    """Validate the logs and return the outcome and the summary of its incident."""
    outcome = validate(outages.save(logs, tmp_path / "logs"))
    return outcome, "\n".join(describe_incident(outcome))


@pytest.mark.parametrize("before", [outages.healthy, outages.no_quorum])
@pytest.mark.parametrize(
    ("message", "kind"),
    [
        ("Unreasonable length = -1946157056", AdviceKind.BACK_UP_BEFORE_REPAIR),
        ("Unreasonable length = 1946157056", AdviceKind.BACK_UP_BEFORE_REPAIR),
        (f"{'/directory' * 10}/server.conf (No such file or directory)", AdviceKind.CHECK_FILE_ACCESS),
        ("/etc/resolver/myid.jks (Permission denied)", AdviceKind.CHECK_FILE_ACCESS),
        ("Receive timed out", AdviceKind.INSPECT_ERROR),
    ],
    ids=["negative-length", "huge-length", "file", "permission", "timeout"],
)
def test_unusual_startup_error_is_quoted_with_a_safe_step(message, kind, before, tmp_path, golden):
    outcome, text = diagnose(fail_to_start(before(), wrap(message)), tmp_path)
    assert (1, "start", message) in {
        (error.server, error.about, error.reason) for error in outcome.incident.complaints
    }
    # A reset is advised only beside a quorum that has the server's data.
    is_reset = kind is AdviceKind.BACK_UP_BEFORE_REPAIR and before is outages.healthy
    assert outcome.advice.kind is (AdviceKind.RESYNC_FROM_LEADER if is_reset else kind)
    golden(text)


@pytest.mark.parametrize(
    ("message", "kind"),
    [
        (
            "No snapshot found, but there are log entries. Something is broken!",
            AdviceKind.BACK_UP_BEFORE_REPAIR,
        ),
        ("The current epoch, 1, is older than the last zxid, 8589934593", AdviceKind.BACK_UP_BEFORE_REPAIR),
        ("CRC check failed", AdviceKind.BACK_UP_BEFORE_REPAIR),
        ("Unreasonable length = 3000088", AdviceKind.RAISE_MAX_BUFFER),
        (f"{'/directory' * 10}/jaas.conf (No such file or directory)", AdviceKind.FIX_JAAS_FILE),
        (
            "Log directory has snapshot files. Check if dataLogDir and dataDir configuration is correct.",
            AdviceKind.FIX_DATA_DIRECTORY_SETTINGS,
        ),
    ],
    ids=["snapshot", "epoch", "crc", "length", "jaas", "swapped"],
)
def test_known_startup_error_without_a_quorum_keeps_the_data(message, kind, tmp_path):
    outcome, text = diagnose(fail_to_start(outages.no_quorum(), wrap(message)), tmp_path)
    assert outcome.advice.kind is kind
    assert "version-2" not in text


@pytest.mark.slow
def test_redacted_advice_names_no_host(tmp_path, capsys):
    assert main(["validate", str(outages.write("unresolved", tmp_path)), "--redact"]) == 4
    output = capsys.readouterr().out
    assert "can resolve host-" in output
    assert ".zk" not in output


@pytest.mark.parametrize("refusals", [0, 2])
def test_tls_error_is_not_blamed_on_the_network(refusals, tmp_path, golden):
    log = outages.ServerLog(1)
    log.start()
    log.cannot_reach(2, 3, times=refusals)
    log.cannot_reach(2, 3, why=wrap(TRUST_ERROR), times=8)
    outcome, text = diagnose({1: log}, tmp_path)
    assert outcome.advice.kind is AdviceKind.FIX_TRUST_STORE
    golden(text)


def test_known_innermost_error_gets_its_remedy(tmp_path, golden):
    outcome, text = diagnose(fail_to_start(outages.healthy(), wrap("No space left on device")), tmp_path)
    assert (outcome.advice.kind, outcome.advice.server) == (AdviceKind.FREE_DISK_SPACE, 1)
    golden(text)


def test_server_ahead_of_its_leader_keeps_its_data(tmp_path, golden):
    outcome, text = diagnose(outages.promised_epoch(), tmp_path)
    assert (outcome.advice.kind, outcome.advice.server) == (AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH, 1)
    golden(text)


@pytest.mark.parametrize(
    ("layout", "prefix"),
    [("ECS", "nothing"), ("upstream", "docker compose"), ("Kafka", "kubectl --timestamps")],
)
def test_innermost_error_is_found_in_other_log_layouts(layout, prefix, tmp_path, capsys):
    log = fail_to_start(outages.healthy(), wrap(TRUST_ERROR))[1]
    lines = relaid(list(entries("".join(log.lines))), layout, prefix, 1)
    (tmp_path / "server.log").write_text("\n".join(lines) + "\n")
    assert main(["validate", str(tmp_path), "--json", "-"]) == 4
    complaints = json.loads(capsys.readouterr().out)["incident"]["complaints"]
    assert [complaint["reason"] for complaint in complaints] == [TRUST_ERROR]


@pytest.mark.parametrize("report", [report for report in REPORTS if report.status], ids=lambda r: r.source)
def test_no_reported_outage_gets_destructive_advice(report, tmp_path):
    save(report, tmp_path)
    text = "\n".join(describe_incident(validate(tmp_path)))
    assert text
    assert not HARMFUL.search(text)


@pytest.mark.parametrize("kind", AdviceKind, ids=lambda kind: kind.name)
def test_every_kind_of_advice_has_harmless_text(kind, golden):
    text = format_advice(
        Advice(
            kind,
            server=1,
            peers=(2, 3) * (kind is not AdviceKind.PRESERVE_DIVERGED_REPLICAS),
            addresses=("zk-2:3888", "zk-3:3888"),
            length=3000088,
            files=("log.1",) * (kind is AdviceKind.MOVE_FILES_ASIDE),
            at="s1/zookeeper.log:7",
        )
    )
    assert not HARMFUL.search(text)
    golden(text)
