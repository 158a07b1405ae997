"""Each fault that was injected into real servers is named, during the fault and after recovery.

``faults.tar.xz`` holds trimmed INFO logs of Apache ZooKeeper 3.8.0 and 3.9.5 in network namespaces. The expected
causes are the injected faults.
"""

import json
import random
import re
import shutil
import tarfile
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from zabcheck import UsageError, validate
from zabcheck.cli.main import main
from zabcheck.reports.text.status import list_status_fields
from zabcheck.traces import jsonl
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.advice import AdviceKind

DATA = Path(__file__).parents[2] / "data"
# By recording: whether the fault is ongoing, its kind, the servers of the cause, and the next step.
FAULTS = {
    "after-blocked-ports": [
        (False, "blocked port", (1, 2, 3), "TEST_LINKS"),
        (False, "blocked port", (1, 2, 3), "CHECK_NETWORK"),
    ],
    "after-certificate": [(False, "tls failure", (255,), "CHECK_TLS")],
    "after-frozen-leader": [(False, "unresponsive server", (2,), "CHECK_PAUSES")],
    "after-one-way-partition": [(False, "one-way link", (1, 3), "TEST_LINKS")],
    "after-proxy": [(False, "connections closed", (1, 2, 3, 5), "CHECK_PROXY")],
    "after-stranded": [(False, "epoch ahead", (3,), "KEEP_SERVER_WITH_NEWER_EPOCH")],
    "broken-tls-connections": [(True, "tls failure", (4,), "CHECK_TLS")],
    "disk-full-looping": [(True, "disk full", (1,), "FREE_DISK_SPACE")],
    "election-port-rejects": [(True, "blocked port", (1, 2, 3), "CHECK_LISTENER")],
    "excerpt-cannot-bind.log": [(True, "bind error", (1,), "FIX_LISTEN_ADDRESS")],
    "excerpt-unknown-host.log": [(True, "unresolved host", (1, 2, 3), "FIX_NAME_RESOLUTION")],
    "follower-frozen": [(True, "unresponsive server", (255,), "CHECK_PAUSES")],
    "init-limit": [(True, "init limit", (1,), "RAISE_INIT_LIMIT")],
    "leader-partitioned": [
        (False, "partition", (1, 2, 3), "TEST_LINKS"),
        (True, "partition", (1, 2, 3), "TEST_LINKS"),
    ],
    "leader-sends-nothing": [
        (False, "one-way link", (67, 125, 255), "TEST_LINKS"),
        (True, "one-way link", (67, 125, 255), "TEST_LINKS"),
    ],
    "observer-partitioned": [(True, "partition", (1, 2, 3, 4), "TEST_LINKS")],
    "one-server-rejected": [(True, "blocked port", (1, 2, 3, 4, 5), "CHECK_LISTENER")],
    "one-way-partition": [(True, "one-way link", (1, 3), "TEST_LINKS")],
    "own-name-unresolved": [(True, "unresolved host", (1, 2, 3), "FIX_NAME_RESOLUTION")],
    "port-in-use": [(True, "bind error", (246,), "FIX_LISTEN_ADDRESS")],
    "quorum-port-blocked": [(True, "blocked port", (2, 4), "CHECK_NETWORK")],
    "sidecar": [(True, "connections closed", (1, 2, 3), "CHECK_PROXY")],
    "slow-tls-start": [],
    "stranded": [(True, "epoch ahead", (3,), "FORCE_ELECTION")],
    "two-of-five-killed": [
        (False, "partition", (1, 2, 3, 4, 5), "TEST_LINKS"),
        (True, "server stopped", (1, 2), "START_PEER"),
    ],
    "untrusted-certificate": [(True, "tls failure", (1,), "CHECK_TLS")],
}
ENSEMBLES = [name for name in FAULTS if not name.endswith(".log")]
TIMESTAMP = re.compile(r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", re.MULTILINE)


@pytest.fixture(scope="module")
def recordings(tmp_path_factory):
    folder = tmp_path_factory.mktemp("faults")
    for name in ("faults", "maintenance"):
        with tarfile.open(DATA / f"{name}.tar.xz") as archive:
            archive.extractall(folder / name)
    return folder / "faults"


def list_faults(outcome):
    """Return the first cause of each disruption, without repetitions and without the restarts of the set-up."""
    found = (
        (item.is_ongoing, cause.kind.value, cause.servers, item.advice.kind.name)
        for item in outcome.disruptions
        for cause in item.causes[:1]
    )
    return [fault for fault in dict.fromkeys(found) if fault[:2] != (False, "server stopped")]


def rewrite_logs(recording, target, change):
    shutil.copytree(recording, target)
    for position, log in enumerate(sorted(target.glob("*/zookeeper.log"))):
        log.write_text(change(position, log.read_text()))
    return target


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_names_the_injected_fault_and_no_other(name, recordings, golden):
    outcome = validate(recordings / name)
    assert list_faults(outcome) == FAULTS[name]
    fields = [field for part in list_status_fields(outcome) for field in part]
    labels = ("Cause", "Absent", "Error", "Action", "Earlier", "Next")
    golden("\n".join(f"{label}: {text}" for label, text in fields if label in labels))


@pytest.mark.slow
@pytest.mark.parametrize("fraction", [0.7, 0.8, 0.9, 0.95])
def test_truncated_archive_blames_no_data_directory(fraction, tmp_path):
    data = (DATA / "recordings/zxid-rollover.tar.gz").read_bytes()
    (tmp_path / "cut.tar.gz").write_bytes(data[: int(len(data) * fraction)])
    outcome = validate(tmp_path / "cut.tar.gz")
    assert (outcome.status, outcome.recoveries) == ("inconclusive", ())


def test_archive_that_ends_before_its_configuration_is_called_truncated(tmp_path):
    data = (DATA / "recordings/zxid-rollover.tar.gz").read_bytes()
    (tmp_path / "cut.tar.gz").write_bytes(data[: len(data) // 3])
    with pytest.raises(UsageError, match="truncated"):
        validate(tmp_path / "cut.tar.gz")


@pytest.mark.slow
def test_healthy_maintenance_has_no_cause_but_stopped_servers(recordings):
    folders = sorted({log.parents[1] for log in (recordings.parent / "maintenance").rglob("*.log")})
    causes = [cause for folder in folders for item in validate(folder).disruptions for cause in item.causes]
    assert {cause.kind.value for cause in causes} == {"server stopped"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["after-frozen-leader", "one-way-partition", "leader-partitioned", "after-proxy"]
)
def test_time_zones_do_not_change_the_cause(name, recordings, tmp_path):
    def shift(position, text):
        offset = timedelta(hours=(0, 5.5, -8, 1, 3)[position])
        return TIMESTAMP.sub(lambda match: str(datetime.fromisoformat(match[0]) + offset), text)

    assert list_faults(validate(rewrite_logs(recordings / name, tmp_path / name, shift))) == FAULTS[name]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["sidecar", "after-proxy", "two-of-five-killed"])
def test_logback_gives_the_same_cause(name, recordings, tmp_path):
    def convert(_, text):
        return re.sub(r"(?m)^[\w.]+Exception$", r"\g<0>: null", text)

    outcome = validate(rewrite_logs(recordings / name, tmp_path / name, convert))
    assert "EOFException: null" in "".join(log.read_text() for log in tmp_path.rglob("*.log"))
    assert list_faults(outcome) == FAULTS[name]
    assert all(error.reason != "null" for item in outcome.disruptions for error in item.errors)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["after-one-way-partition", "sidecar", "init-limit", "untrusted-certificate"]
)
def test_lost_notifications_add_no_cause(name, recordings, tmp_path):
    rng = random.Random(name)

    def drop(_, text):
        lines = text.splitlines(keepends=True)
        return "".join(line for line in lines if "Notification" not in line or rng.random() > 0.05)

    assert list_faults(validate(rewrite_logs(recordings / name, tmp_path / name, drop))) == FAULTS[name]


@pytest.mark.slow
@pytest.mark.parametrize("name", ENSEMBLES)
def test_event_file_and_redaction_keep_the_cause(name, recordings, tmp_path, capsys):
    (tmp_path / "events.jsonl").write_bytes(
        jsonl.lines(open_recording([str(recordings / name)]).export_events())
    )
    expected = [
        (*fault, "VALIDATE_SERVER_FILES" if AdviceKind[advice].changes_server else advice)
        for *fault, advice in FAULTS[name]
    ]
    assert list_faults(validate(tmp_path / "events.jsonl")) == expected
    main(["validate", str(recordings / name), "--redact", "--json", "-"])
    output = capsys.readouterr().out
    kinds = {cause["kind"] for item in json.loads(output)["disruptions"] for cause in item["causes"]}
    assert kinds >= {kind for _, kind, _, _ in FAULTS[name]}
    assert not re.search(r"10\.7+\.0\.|ensemble\.test|zk-hs", output)


def test_log_of_the_absent_server_alone_does_not_blame_the_network(recordings):
    assert list_faults(validate(recordings / "leader-partitioned" / "s3"))[-1][1:] == (
        "no answer",
        (1, 2, 3),
        "CHECK_PEERS",
    )


@pytest.mark.slow
def test_servers_that_refuse_connections_may_still_serve(recordings):
    incident = validate(recordings / "one-server-rejected").incident
    assert (incident.is_outage, incident.out) == (False, (3,))


@pytest.mark.slow
def test_log_of_the_leader_shows_a_running_server_that_cannot_join(recordings, tmp_path):
    def cut_last_attempt(_, text):
        return re.sub(r"(?m)^\S+ 05:41:17,[5-9](?s:.*)", "", text)

    folder = rewrite_logs(recordings / "disk-full-looping", tmp_path / "logs", cut_last_attempt)
    outcome = validate([folder / "s2", folder / "s3"])
    assert (outcome.status, [problem.servers for problem in outcome.problems]) == ("outage", [(1,)])
    assert "server stopped" not in {fault[1] for fault in list_faults(outcome)}


@pytest.mark.slow
def test_log_of_the_leader_alone_shows_the_slow_snapshot(recordings):
    assert list_faults(validate(recordings / "init-limit" / "s3"))[-1][1:3] == ("init limit", (1,))


@pytest.mark.slow
def test_json_has_the_interval_its_errors_and_the_action(recordings, capsys):
    assert main(["validate", str(recordings / "one-way-partition"), "--json", "-"]) == 4
    document = json.loads(capsys.readouterr().out)
    (disruption,) = (item for item in document["disruptions"] if item["is_ongoing"])
    (cause,) = disruption["causes"]
    assert (disruption["scope"], disruption["servers"]) == ("server", [1])
    assert cause["hearing"] == [{"server": 1, "hears": [2], "misses": [3]}]
    assert [(error["server"], error["reason"]) for error in cause["errors"]] == [
        (1, "Read timed out"),
        (3, "Read timed out"),
    ]
    assert disruption["action"] == document["action"]
    assert (document["action"]["ports"], document["action"]["changes_server"]) == ([21388, 21888], False)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["after-blocked-ports", "own-name-unresolved", "two-of-five-killed"])
def test_no_failed_connection_is_dropped(name, recordings):
    incident = validate(recordings / name).incident
    errors = [*(error for item in incident.disruptions for error in item.errors), *incident.other_errors]
    pattern = r"\[myid:(\d+)\].* Cannot open channel to (\d+) .*\n(?:.*UnknownHostException.*|[\w.]+: (.*))"
    logged = {
        (int(sid), int(peer), reason or "unknown host")
        for log in (recordings / name).glob("*/zookeeper.log")
        for sid, peer, reason in re.findall(pattern, log.read_text())
    }
    assert logged
    assert logged <= {(error.server, error.to, error.reason) for error in errors}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new"),
    [
        (r"(n\.sid:3, n\.state:LOOKING, n\.leader:3, n\.round:\w+, n\.peerEpoch:)0x2", r"\g<1>0x7"),
        (r"(My id = +3, proposed zxid=)0x2\w{8}", r"\g<1>0x2ffffffff"),
    ],
    ids=["later-epoch", "more-transactions"],
)
def test_no_election_is_advised_if_the_stranded_server_may_have_more(old, new, recordings, tmp_path):
    folder = rewrite_logs(recordings / "stranded", tmp_path / "logs", lambda _, text: re.sub(old, new, text))
    assert (folder / "zk3/zookeeper.log").read_text() != (
        recordings / "stranded/zk3/zookeeper.log"
    ).read_text()
    advice = validate(folder).advice
    assert advice.kind.name in ("KEEP_SERVER_WITH_NEWER_EPOCH", "COPY_DATA_DIRECTORIES")


@pytest.mark.slow
def test_shared_id_is_a_cause(recordings, tmp_path):
    folder = rewrite_logs(
        recordings / "sidecar", tmp_path / "logs", lambda _, text: re.sub(r"myid([=:])2", r"myid\g<1>1", text)
    )
    for name in ("s1", "s2"):
        (folder / name / "myid").write_text("1\n")
    assert (True, "duplicate id", (1,), "ASSIGN_UNIQUE_IDS") in list_faults(validate(folder))
