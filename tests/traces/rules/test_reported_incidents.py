"""Logs of the forms in which people have asked for help in public, and the sentence that each of them needed.

Texts, layouts and what collectors put around them are as in the report that a row names; the rest is made up.
"""

from __future__ import annotations

import json
from random import Random
from typing import TYPE_CHECKING, NamedTuple

import pytest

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
from zabcheck.reports.text.incident import describe_incident

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path

    Logs = dict[int, ServerLog]

ABNORMALLY = "Unexpected exception, exiting abnormally"
FIRST = 0x100000001


def late() -> Logs:
    """Each server is started a little later than the one before; 3.4 says less of how it joins."""
    logs = serving()
    for sid, log in logs.items():
        begun = ServerLog(sid)
        begun.start()
        begun.cannot_reach(*range(sid + 1, 4))
        begun.lines += log.lines[4:]
        log.lines = [
            line.replace("Learner received NEWLEADER message", "Getting a diff from the leader 0x0")
            .replace("3.8.0", "3.4.10")
            .replace("[[1,2,3],[1,2,3]]", "[ 1,2,3 ]")
            for line in begun.lines
            if "UPTODATE" not in line
        ]
    return logs


def same_ids() -> Logs:
    """Three containers without an id of their own."""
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
    """Servers are told that 1 is at 0.0.0.0, where each of them finds only itself."""
    logs = firewall()
    del logs[1]
    for log in logs.values():
        log.lines = [
            line.replace("10.0.0.1", "0.0.0.0").replace("connect timed out", "Connection refused")  # noqa: S104
            for line in log.lines
        ]
    return logs


def without_a_name() -> Logs:
    """A server whose own name does not resolve."""
    logs = no_quorum()
    where = "zk-0.zk.svc/<unresolved>:3888"
    why = "java.net.SocketException: Unresolved address"
    logs[1].say("QuorumCnxManager$Listener", f"Exception while listening to address {where}", why)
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


def ends(sid: int, why: str, what: str = ABNORMALLY) -> Callable[[], Logs]:
    """A server that does not start again, while the others go on."""

    def logs() -> Logs:
        made = serving(FIRST)
        log = made[sid]
        log.second = 60
        log.say("QuorumPeerMain", f"Starting quorum peer, myid={sid}")
        log.say("QuorumPeer" if "database" in what else "QuorumPeerMain", what, why)
        return made

    return logs


def invalid_snapshots() -> Logs:
    logs = ends(2, "java.io.IOException: Not able to find valid snapshots in /data/version-2")()
    logs[2].say("FileSnap", "invalid snapshot /data/version-2/snapshot.100000001", "java.io.EOFException")
    return logs


def shifted() -> Logs:
    """The pod zk-0 has server 2, zk-1 has 3, and zk-2 has 1."""
    logs = serving()
    return {1: logs[2], 2: logs[3], 3: logs[1]}


def out_of_memory() -> Logs:
    logs = serving()
    logs[1].second = 90
    why = "java.lang.OutOfMemoryError: Java heap space"
    logs[1].say("NIOServerCnxn", "Close of session 0x0", f'Exception in thread "SyncThread:1" {why}')
    return logs


def full_epoch() -> Logs:
    logs = serving()
    logs[3].second = 60
    why = "zxid lower 32 bits have rolled over, forcing re-election, and therefore new epoch start"
    logs[3].say("Leader", f"Shutdown called. For the reason {why}")
    return logs


def alone() -> Logs:
    log = ServerLog(0)
    log.say("QuorumPeerConfig", "Reading configuration from: /conf/zoo.cfg")
    why = "java.io.IOException: No snapshot found, but there are log entries. Something is broken!"
    log.say("ZooKeeperServerMain", ABNORMALLY, why)
    return {1: log}


def slow() -> Logs:
    logs = serving()
    log = logs[1]
    log.second = 60
    log.start()
    for _ in range(3):
        log.vote(3, 3, state="LEADING", epoch=1)
        log.say("QuorumPeer", "FOLLOWING")
        log.say("Learner", "Getting a snapshot from leader 0x100000000")
        log.second += 20
        why = "java.net.SocketTimeoutException: Read timed out"
        log.say("Follower", "Exception when following the leader", why)
        log.look()
    return logs


def config(*sids: int, own: int | None = None) -> str:
    """The lines of these servers; the ``own`` one may be at 0.0.0.0."""
    hosts = {n: f"10.0.0.{n}" for n in sids} | ({own: "0.0.0.0"} if own else {})  # noqa: S104
    return "".join(f"server.{n}={host}:2888:3888\n" for n, host in hosts.items())


class Report(NamedTuple):
    """A form, and what must be said."""

    source: str
    logs: Callable[[], Logs]
    layout: str
    front: str
    form: str
    """a file for ``each`` server, all ``together``, or the ``newest`` line of all first"""
    status: int
    says: tuple[str, ...]
    beside: Mapping[str, str | bytes] = {"zoo.cfg": ZOO_CFG}


DISKS = {
    f"s{sid}/{name}": data
    for sid, log in (
        (1, log_of(FIRST, FIRST + 1)),
        (2, log_of(FIRST)[:-100] + b"\x7f" * 100),
        (3, log_of(FIRST)),
    )
    for name, data in (("myid", f"{sid}\n"), (f"version-2/log.{FIRST:x}", log))
}
LISTS = {f"s{sid}/zoo.cfg.dynamic": config(*range(1, sid + 1)) for sid in (1, 2, 3)}

REPORTS = [
    Report("31z4/zookeeper-docker#14", late, "upstream", "docker compose", "together", 0,
           ("Server 3 leads; nothing is known to be lost.", "Servers 1 and 2 follow it")),
    Report("31z4/zookeeper-docker#115", same_ids, "upstream", "docker compose", "together", 4,
           ("zoo1-1, zoo2-1 and zoo3-1 are all server 1", "give each a myid of its own")),
    Report("bitnami/bitnami-docker-zookeeper#29", firewall, "upstream", "docker compose of one", "each", 4,
           ("No leader since", "Server 1 cannot reach 2 and 3, 2 cannot reach 1 and 3, 3 cannot reach 1 and 2")),
    Report("bitnami/bitnami-docker-zookeeper#34", wildcard, "upstream", "docker compose", "together", 4,
           ("No leader since", "Next: write an address of server 1 that others reach"),
           {"zoo.cfg": config(1, 2, 3, own=1)}),
    Report("strimzi/strimzi-kafka-operator#1859", no_quorum, "Strimzi", "nothing", "each", 4,
           ("No leader since", "Server 1 cannot reach 2 and 3: Connection refused")),
    Report("strimzi/strimzi-kafka-operator#8675", firewall, "Strimzi", "nothing", "each", 4,
           ("Server 1 cannot reach 2 and 3", "connect timed out")),
    Report("strimzi/strimzi-kafka-operator#9217", without_a_name, "Strimzi", "nothing", "each", 4,
           ("Server 1 cannot listen for elections: Unresolved address", "Next: make zk-0.zk.svc resolve")),
    Report("strimzi/strimzi-kafka-operator#2916", serving, "Strimzi", "Kibana", "newest", 0,
           ("Server 3 leads", "Servers 1 and 2 follow it")),
    Report("strimzi/strimzi-kafka-operator#8295",
           ends(2, "java.io.IOException: The current epoch, 1, is older than the last zxid, 8589934593"),
           "upstream", "nothing", "each", 4,
           ("Server 2 does not start: The current epoch, 1, is older than the last zxid", "Server 3 leads")),
    Report("fvaleri/strimzi-debugging#12",
           ends(2, "java.io.IOException: CRC check failed", "Unable to load database on disk"),
           "Strimzi", "nothing", "each", 4,
           ("Server 2 does not start: log.100000001 at byte", "Server 1 has all that can be read there"),
           {"zoo.cfg": ZOO_CFG, **DISKS}),
    Report("confluentinc/cp-helm-charts#487", no_quorum, "Kafka", "nothing", "each", 4,
           ("give all servers the same list",),
           {"s1/zookeeper.properties": config(1, 2, 3), "s2/zookeeper.properties": config(1, 2, 3, 4, 5)}),
    Report("confluentinc/cp-helm-charts#316", no_quorum, "Kafka", "nothing", "each", 4,
           ("Server 1 cannot reach 2 and 3",)),
    Report("confluentinc/kafka-images#65", wrong_id, "no time", "docker compose", "together", 4,
           ("Server 103 does not start: My id 103 not in the peer list",)),
    Report("pravega/zookeeper-operator#315", ends(2, "java.lang.RuntimeException: My id 2 not in the peer list"),
           "upstream", "nothing", "each", 4,
           ("Server 2 does not start: My id 2 not in the peer list", "add that line to every zoo.cfg"),
           {"zoo.cfg": "dynamicConfigFile=/conf/zoo.cfg.dynamic\n", "zoo.cfg.dynamic": config(1, 3)}),
    Report("pravega/zookeeper-operator#66", no_quorum, "upstream", "nothing", "each", 4,
           ("s1/zoo.cfg.dynamic (1), ", "s2/zoo.cfg.dynamic (1, 2) and ", "s3/zoo.cfg.dynamic (1, 2, 3) name different",
            "A leader needs 2 of the servers 1, 2 and 3"), LISTS),
    Report("pravega/zookeeper-operator#477", ends(2, "java.io.IOException: Unreasonable length = 2139062143"),
           "upstream", "nothing", "each", 4,
           ("Server 2 does not start: log.100000001 at byte", "nothing is known to be lost"),
           {"zoo.cfg": ZOO_CFG, **DISKS}),
    Report("pravega/zookeeper-operator#577", emptied, "upstream", "nothing", "each", 1,
           ("came back with empty disks at 2026-03-01 04:10:00", "What came after 0x0 is gone")),
    Report("pravega/pravega#557", unknown_host, "Markdown", "nothing", "each", 4,
           ("Server 1 cannot reach 2: unknown host", "make zk-1.zk.svc resolve")),
    Report("Altinity/clickhouse-operator#1245", invalid_snapshots, "logback", "nothing", "each", 4,
           ("Server 2 does not start: Not able to find valid snapshots in /data/version-2",
            "invalid snapshot /data/version-2/snapshot.100000001")),
    Report("ClickHouse/ClickHouse#28196", out_of_memory, "upstream", "stern", "together", 4,
           ("Server 1 ended by itself: Java heap space (at 04:01:30)", "a larger heap")),
    Report("ClickHouse/ClickHouse#61978", full_epoch, "upstream", "nothing", "each", 0,
           (" at 2026-03-01 04:01:00; at this rate the next one is full at 2026-03-01 04:01:59",)),
    Report("cetic/helm-nifi#34", no_quorum, "upstream", "kubectl --timestamps", "each", 4,
           ("Server 1 cannot reach 2 and 3",)),
    Report("kubernetes-retired/contrib#2925", shifted, "upstream", "kubectl --prefix", "together", 0,
           ("Server 3 leads", "Servers 1 and 2 follow it")),
    Report("bitnami/charts#9811", alone, "upstream", "nothing", "each", 4,
           ("The server is down since 2026-03-01 04:00:00; nothing is known to be lost.",
            "No snapshot found, but there are log entries"),
           {}),
    Report("apache/zookeeper#2076", firewall, "ECS", "nothing", "each", 4,
           ("Server 1 cannot reach 2 and 3",)),
    Report("efod.se, 2013", slow, "upstream", "nothing", "each", 4,
           ("Server 1 cannot join: it was not synchronized within initLimit (3 times", "raise initLimit")),
]  # fmt: skip


def save(report: Report, folder: Path) -> None:
    """Files as somebody attached them: no folder or name tells the server, except beside disks."""
    for name, content in report.beside.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    made = []
    for place, log in report.logs().items():
        front = report.front.removesuffix(" of one")
        for number, whole in enumerate(entries("".join(log.lines))):
            entry = whole._replace(ms=f"{number:03}")
            lines = relaid([entry], report.layout, front, place if front == report.front else 1)
            made.append((entry.stamp, place, number, lines))
    if report.form == "each":
        for place in {place for _, place, *_ in made}:
            lines = [line for _, owner, _, more in made if owner == place for line in more]
            (folder / f"log-{'abc'[place - 1]}.txt").write_text("\n".join(lines) + "\n")
        return
    made.sort()
    lines = [line for *_, more in made for line in more]
    (folder / "all.txt").write_text("\n".join(reversed(lines) if report.form == "newest" else lines) + "\n")


@pytest.mark.parametrize("report", REPORTS, ids=lambda report: report.source)
def test_reports(report: Report, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    save(report, tmp_path)
    status = main(["validate", str(tmp_path), "--json", "-"])
    captured = capsys.readouterr()
    document = json.loads(captured.out)
    said = "\n".join([*document["answer"], *(f"{a['kind']}: {a['text']}" for a in document["anomalies"])])
    assert [sentence for sentence in report.says if sentence not in said] == [], said
    assert status == report.status
    assert [found for found in document["findings"] if not found["doubt"]] == []


@pytest.mark.parametrize("seed", range(60))
def test_any_form(seed: int, tmp_path: Path) -> None:
    """A report gets the same answer in every layout, behind every front, in every order."""
    random = Random(seed)
    report = random.choice([report for report in REPORTS if report.logs not in (same_ids, alone)])
    form = random.choice(["each", "together", "newest"])
    layout = random.choice(sorted(LAYOUTS.keys() - {"no time", "Hadoop" if form == "newest" else ""}))
    front = random.choice(list(FRONTS if form == "each" else NAMING))
    answers = []
    for folder, made in (
        ("one", report._replace(layout="upstream", front="nothing", form="each")),
        ("two", report._replace(layout=layout, front=front, form=form)),
    ):
        (tmp_path / folder).mkdir()
        save(made, tmp_path / folder)
        outcome = validate(tmp_path / folder)
        said = "\n".join(describe_incident(outcome)).replace(str(tmp_path / folder), "")
        answers.append((compute_exit_status(outcome), outcome.verdict, said))
    assert answers[0] == answers[1], (report.source, layout, front, form)
