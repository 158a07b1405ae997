"""Logs modelled on public requests for help, and the diagnosis that each should get.

The messages, layouts and collector prefixes follow the report that each row cites. The rest is synthetic.
"""

from __future__ import annotations

import json
from random import Random
from typing import TYPE_CHECKING, NamedTuple

import pytest

from tests.traces.incidents.summary import describe_incident
from tests.traces.layouts import FRONTS, LAYOUTS, NAMING, entries, relaid
from tests.traces.outages import (
    ZOO_CFG,
    ServerLog,
    emptied,
    firewall,
    no_quorum,
    serving,
    wrong_id,
)
from tests.traces.zookeeper_files import log_of
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.cli.validation.validate import compute_exit_status

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path

    Logs = dict[int, ServerLog]

pytestmark = pytest.mark.slow

ABNORMAL_EXIT = "Unexpected exception, exiting abnormally"
FIRST = 0x100000001


def staggered_start() -> Logs:
    """The servers start one after another. Release 3.4 logs less about joining."""
    logs = serving()
    for sid, log in logs.items():
        prefix = ServerLog(sid)
        prefix.start()
        prefix.cannot_reach(*range(sid + 1, 4))
        prefix.lines += log.lines[4:]
        log.lines = [
            line.replace("Learner received NEWLEADER message", "Getting a diff from the leader 0x0")
            .replace("3.8.0", "3.4.10")
            .replace("[[2,3],[2,3]]", "[ 2,3 ]")
            for line in prefix.lines
            if "UPTODATE" not in line
        ]
    return logs


def same_ids() -> Logs:
    """Three containers that all have id 1."""
    logs = {}
    for place in (1, 2, 3):
        log = logs[place] = ServerLog(1, second=place)
        log.start()
        log.vote(1)
        log.cannot_reach(2, 3, times=8)
        log.say(
            "QuorumCnxManager", "We got a connection request from a server with our own ID. This should be"
        )
    return logs


def wildcard() -> Logs:
    """Server 1 is configured at 0.0.0.0, where each peer only reaches itself."""
    logs = firewall()
    del logs[1]
    for log in logs.values():
        log.lines = [
            line.replace("10.0.0.1", "0.0.0.0").replace("connect timed out", "Connection refused")  # noqa: S104
            for line in log.lines
        ]
    return logs


def unresolved_own_name() -> Logs:
    """A server whose own name does not resolve."""
    logs = no_quorum()
    where = "zk-0.zk.svc/<unresolved>:3888"
    exception = "java.net.SocketException: Unresolved address"
    logs[1].say("QuorumCnxManager$Listener", f"Exception while listening to address {where}", exception)
    return logs


def unknown_host() -> Logs:
    log = ServerLog(1)
    log.start()
    log.vote(1)
    for _ in range(9):
        text = "Cannot open channel to 2 at election address zk-1.zk.svc/<unresolved>:3888"
        log.say("QuorumCnxManager", text, "java.net.UnknownHostException: zk-1.zk.svc")
        log.second += 1
    return {1: log}


def failed_restart(sid: int, exception: str, message: str = ABNORMAL_EXIT) -> Callable[[], Logs]:
    """Return a case in which one server fails to restart while the others continue."""

    def logs() -> Logs:
        server_logs = serving(FIRST)
        log = server_logs[sid]
        log.second = 60
        log.say("QuorumPeerMain", f"Starting quorum peer, myid={sid}")
        log.say("QuorumPeer" if "database" in message else "QuorumPeerMain", message, exception)
        return server_logs

    return logs


def invalid_snapshots() -> Logs:
    logs = failed_restart(2, "java.io.IOException: Not able to find valid snapshots in /data/version-2")()
    logs[2].say("FileSnap", "invalid snapshot /data/version-2/snapshot.100000001", "java.io.EOFException")
    return logs


def shifted_pod_ids() -> Logs:
    """The pod zk-0 has server 2, zk-1 has 3, and zk-2 has 1."""
    logs = serving()
    return {1: logs[2], 2: logs[3], 3: logs[1]}


def out_of_memory() -> Logs:
    logs = serving()
    logs[1].second = 90
    exception = "java.lang.OutOfMemoryError: Java heap space"
    logs[1].say("NIOServerCnxn", "Close of session 0x0", f'Exception in thread "SyncThread:1" {exception}')
    return logs


def full_epoch() -> Logs:
    logs = serving()
    logs[3].second = 60
    exception = "zxid lower 32 bits have rolled over, forcing re-election, and therefore new epoch start"
    logs[3].say("Leader", f"Shutdown called. For the reason {exception}")
    return logs


def standalone() -> Logs:
    log = ServerLog(0)
    log.say("QuorumPeerConfig", "Reading configuration from: /conf/zoo.cfg")
    exception = "java.io.IOException: No snapshot found, but there are log entries. Something is broken!"
    log.say("ZooKeeperServerMain", ABNORMAL_EXIT, exception)
    return {1: log}


def slow_sync() -> Logs:
    logs = serving()
    log = logs[1]
    log.second = 60
    log.start()
    for _ in range(3):
        log.vote(3, 3, state="LEADING", epoch=1)
        log.say("QuorumPeer", "FOLLOWING")
        log.say("Learner", "Getting a snapshot from leader 0x100000000")
        log.second += 20
        exception = "java.net.SocketTimeoutException: Read timed out"
        log.say("Follower", "Exception when following the leader", exception)
        log.look()
    return logs


def format_config(*sids: int, own: int | None = None) -> str:
    """Return the ``server.N`` lines for these servers, with the ``own`` one at 0.0.0.0."""
    hosts = {n: f"10.0.0.{n}" for n in sids} | ({own: "0.0.0.0"} if own else {})  # noqa: S104
    return "".join(f"server.{n}={host}:2888:3888\n" for n, host in hosts.items())


class Report(NamedTuple):
    """A reported incident: its logs, their format, and the expected exit status."""

    source: str
    logs: Callable[[], Logs]
    layout: str
    front: str
    form: str  # "each": one file per server; "together": one merged file; "newest": merged, newest line first
    status: int
    other_files: Mapping[str, str | bytes] = {"zoo.cfg": ZOO_CFG}


DISKS = {
    f"s{sid}/{name}": data
    for sid, log in (
        (1, log_of(FIRST, FIRST + 1)),
        (2, log_of(FIRST)[:-100] + b"\x7f" * 100),
        (3, log_of(FIRST)),
    )
    for name, data in (("myid", f"{sid}\n"), (f"version-2/log.{FIRST:x}", log))
}
DIFFERING_CONFIGS = {f"s{sid}/zoo.cfg.dynamic": format_config(*range(1, sid + 1)) for sid in (1, 2, 3)}

REPORTS = [
    Report("31z4/zookeeper-docker#14", staggered_start, "upstream", "docker compose", "together", 0),
    Report("31z4/zookeeper-docker#115", same_ids, "upstream", "docker compose", "together", 4),
    Report("bitnami/bitnami-docker-zookeeper#29", firewall, "upstream", "docker compose of one", "each", 4),
    Report("bitnami/bitnami-docker-zookeeper#34", wildcard, "upstream", "docker compose", "together", 4,
           {"zoo.cfg": format_config(1, 2, 3, own=1)}),
    Report("strimzi/strimzi-kafka-operator#1859", no_quorum, "Strimzi", "nothing", "each", 4),
    Report("strimzi/strimzi-kafka-operator#8675", firewall, "Strimzi", "nothing", "each", 4),
    Report("strimzi/strimzi-kafka-operator#9217", unresolved_own_name, "Strimzi", "nothing", "each", 4),
    Report("strimzi/strimzi-kafka-operator#2916", serving, "Strimzi", "Kibana", "newest", 0),
    Report("strimzi/strimzi-kafka-operator#8295",
           failed_restart(2, "java.io.IOException: The current epoch, 1, is older than the last zxid, 8589934593"),
           "upstream", "nothing", "each", 4),
    Report("fvaleri/strimzi-debugging#12",
           failed_restart(2, "java.io.IOException: CRC check failed", "Unable to load database on disk"),
           "Strimzi", "nothing", "each", 4,
           {"zoo.cfg": ZOO_CFG, **DISKS}),
    Report("confluentinc/cp-helm-charts#487", no_quorum, "Kafka", "nothing", "each", 4,
           {"s1/zookeeper.properties": format_config(1, 2, 3),
            "s2/zookeeper.properties": format_config(1, 2, 3, 4, 5)}),
    Report("confluentinc/cp-helm-charts#316", no_quorum, "Kafka", "nothing", "each", 4),
    Report("confluentinc/kafka-images#65", wrong_id, "no time", "docker compose", "together", 4),
    Report("pravega/zookeeper-operator#315",
           failed_restart(2, "java.lang.RuntimeException: My id 2 not in the peer list"),
           "upstream", "nothing", "each", 4,
           {"zoo.cfg": "dynamicConfigFile=/conf/zoo.cfg.dynamic\n", "zoo.cfg.dynamic": format_config(1, 3)}),
    Report("pravega/zookeeper-operator#66", no_quorum, "upstream", "nothing", "each", 4, DIFFERING_CONFIGS),
    Report("pravega/zookeeper-operator#477", failed_restart(2, "java.io.IOException: Unreasonable length = 2139062143"),
           "upstream", "nothing", "each", 4,
           {"zoo.cfg": ZOO_CFG, **DISKS}),
    Report("pravega/zookeeper-operator#577", emptied, "upstream", "nothing", "each", 1),
    Report("pravega/pravega#557", unknown_host, "Markdown", "nothing", "each", 4),
    Report("Altinity/clickhouse-operator#1245", invalid_snapshots, "logback", "nothing", "each", 4),
    Report("ClickHouse/ClickHouse#28196", out_of_memory, "upstream", "stern", "together", 4),
    Report("ClickHouse/ClickHouse#61978", full_epoch, "upstream", "nothing", "each", 0),
    Report("cetic/helm-nifi#34", no_quorum, "upstream", "kubectl --timestamps", "each", 4),
    Report("kubernetes-retired/contrib#2925", shifted_pod_ids, "upstream", "kubectl --prefix", "together", 0),
    Report("bitnami/charts#9811", standalone, "upstream", "nothing", "each", 4, {}),
    Report("apache/zookeeper#2076", firewall, "ECS", "nothing", "each", 4),
    Report("efod.se, 2013", slow_sync, "upstream", "nothing", "each", 4),
]  # fmt: skip


def save(report: Report, folder: Path) -> None:
    """Write the files as a user would attach them: except next to disks, no path reveals the server."""
    for name, content in report.other_files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    log_entries = []
    for position, log in report.logs().items():
        front = report.front.removesuffix(" of one")
        for number, original in enumerate(entries("".join(log.lines))):
            entry = original._replace(ms=f"{number:03}")
            lines = relaid([entry], report.layout, front, position if front == report.front else 1)
            log_entries.append((entry.stamp, position, number, lines))
    if report.form == "each":
        for position in {position for _, position, *_ in log_entries}:
            lines = [line for _, owner, _, more in log_entries if owner == position for line in more]
            (folder / f"log-{'abc'[position - 1]}.txt").write_text("\n".join(lines) + "\n")
        return
    log_entries.sort()
    lines = [line for *_, more in log_entries for line in more]
    (folder / "all.txt").write_text("\n".join(reversed(lines) if report.form == "newest" else lines) + "\n")


@pytest.mark.parametrize("report", REPORTS, ids=lambda report: report.source)
def test_diagnoses_reported_incident(
    report: Report, tmp_path: Path, capsys: pytest.CaptureFixture[str], golden
) -> None:
    save(report, tmp_path)
    status = main(["validate", str(tmp_path), "--json", "-"])
    captured = capsys.readouterr()
    document = json.loads(captured.out)
    diagnosis = "\n".join(
        [*document["answer"], *(f"{a['kind']}: {a['text']}" for a in document["anomalies"])]
    )
    golden(diagnosis)
    assert status == report.status
    assert [finding for finding in document["findings"] if not finding["doubt"]] == []


@pytest.mark.parametrize("seed", range(60))
def test_diagnosis_is_independent_of_log_format(seed: int, tmp_path: Path) -> None:
    """The diagnosis does not depend on the layout, the collector's prefix or the order of the lines."""
    random = Random(seed)
    report = random.choice([report for report in REPORTS if report.logs not in (same_ids, standalone)])
    form = random.choice(["each", "together", "newest"])
    layout = random.choice(sorted(LAYOUTS.keys() - {"no time", "Hadoop" if form == "newest" else ""}))
    front = random.choice(list(FRONTS if form == "each" else NAMING))
    answers = []
    for folder, variant in (
        ("one", report._replace(layout="upstream", front="nothing", form="each")),
        ("two", report._replace(layout=layout, front=front, form=form)),
    ):
        (tmp_path / folder).mkdir()
        save(variant, tmp_path / folder)
        outcome = validate(tmp_path / folder)
        diagnosis = "\n".join(describe_incident(outcome)).replace(str(tmp_path / folder), "")
        answers.append((compute_exit_status(outcome), outcome.verdict, diagnosis))
    assert answers[0] == answers[1], (report.source, layout, front, form)
