"""Saved output of ``srvr``, ``stat`` and ``mntr`` is recognized by content and shows the ensemble's state."""

from __future__ import annotations

import pytest

from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.reports.text.replicas import describe_divergence, describe_reported_state
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.four_letter_words import (
    is_server_report,
    parse_server_report,
    read_server_reports,
)
from zabcheck.traces.results.server_reports import ServerMode, ServerReport, ServerReports

NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n"
MNTR = "zk_version\t3.8.0-abc, built on 2022\nzk_server_state\tfollower\nzk_znode_count\t9\n"


def format_srvr(mode: str = "follower", zxid: int = 5, count: int = 9, release: str = "3.8.0") -> str:
    return (
        f"Zookeeper version: {release}-abc, built on 2022\nLatency min/avg/max: 0/0.0/0\nReceived: 1\nSent: 0\n"
        f"Connections: 1\nOutstanding: 0\nZxid: {zxid:#x}\nMode: {mode}\nNode count: {count}\n"
    )


def read(*outputs: str) -> ServerReports:
    reports = read_server_reports(
        {sid: [source_from_bytes("srvr.txt", output.encode())] for sid, output in enumerate(outputs, 1)}
    )
    assert reports
    return reports


@pytest.mark.parametrize(
    "content",
    [
        format_srvr().encode(),
        format_srvr().replace("\n", "\r\n").encode("utf-16"),
        f"$ echo srvr | nc localhost 2181\n{format_srvr()}".encode(),
        format_srvr()
        .replace("Latency", "Clients:\n" + " /10.0.0.1:1[1](queued=0)\n" * 9 + "\nLatency")
        .encode(),
        (NOT_SERVING + format_srvr("leader", 4) + format_srvr() + MNTR).encode(),
    ],
    ids=["srvr", "powershell", "prompt", "stat", "appended"],
)
def test_reads_the_last_state(content: bytes) -> None:
    assert is_server_report(content)
    assert parse_server_report(1, content) == ServerReport(1, ServerMode.FOLLOWER, Hex(5), 9)


@pytest.mark.parametrize(
    "content",
    [
        "",
        "imok",
        "srvr is not executed because it is not in the whitelist.\n",
        f"2024-01-01 INFO {NOT_SERVING}",
        "line\n" * 9 + format_srvr(),
        format_srvr("dancing"),
    ],
)
def test_rejects_other_files(content: str) -> None:
    assert not is_server_report(content.encode())


def test_srvr_takes_precedence_over_mntr() -> None:
    files = [source_from_bytes("srvr.txt", NOT_SERVING.encode()), source_from_bytes("z.txt", MNTR.encode())]
    assert read_server_reports({1: files}) == ServerReports((ServerReport(1, ServerMode.NOT_SERVING),))


@pytest.mark.parametrize(
    "others",
    [
        (MNTR, format_srvr("observer")),
        (format_srvr(zxid=4, count=8),),
        (format_srvr(count=8, release="3.4.14"),),
    ],
    ids=["equal", "lagging", "without the config znode"],
)
def test_one_leader_is_healthy(others: tuple[str, ...]) -> None:
    reports = read(format_srvr("leader"), *others)
    assert (reports.is_healthy, describe_reported_state(reports)) == (True, "server 1 leads")


def test_different_node_counts_at_one_zxid_are_a_divergence() -> None:
    reports = read(format_srvr("leader"), format_srvr(count=5), format_srvr())
    assert (reports.is_diverged, reports.is_healthy, reports.odd_servers) == (True, False, (2,))
    expected = "the node count at zxid 0x5 is 5 on server 2, 9 on server 1 and 9 on server 3"
    assert describe_divergence(None, reports) == expected


@pytest.mark.parametrize(
    ("modes", "expected"),
    [
        (("leader", "leader"), "split brain: servers 1 and 2 lead"),
        (("leader", "standalone"), "split brain: server 1 leads, and server 2 runs standalone"),
        (("follower", "standalone"), "split brain: server 2 runs standalone"),
    ],
)
def test_split_brain(modes: tuple[str, str], expected: str) -> None:
    reports = read(format_srvr(modes[0]), format_srvr(modes[1], count=5))
    assert (reports.is_split_brain, reports.is_diverged, reports.is_healthy) == (True, False, False)
    assert describe_reported_state(reports) == expected


@pytest.mark.parametrize("output", [NOT_SERVING, format_srvr("read-only")])
def test_a_server_outside_the_quorum_is_an_outage(output: str) -> None:
    reports = read(format_srvr("leader"), output)
    assert (reports.is_outage, reports.is_healthy, reports.unavailable) == (True, False, (2,))


def test_followers_alone_show_nothing() -> None:
    reports = read(format_srvr(), MNTR)
    assert (reports.is_healthy, reports.is_outage, reports.is_split_brain, reports.is_diverged) == (
        False,
    ) * 4
