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
from zabcheck.traces.results.server_reports import ProbeError, ServerMode, ServerReport, ServerReports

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
        format_srvr().replace("\n", "\r\n").encode("utf-8-sig"),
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


REFUSED = "nc: connect to localhost (127.0.0.1) port 2181 (tcp) failed: Connection refused\n"
NOT_RUNNING = "Error contacting service. It is probably not running.\n"
STATUS = "ZooKeeper JMX enabled by default\nUsing config: /conf/zoo.cfg\n"
PORT = "Client port found: 2181. Client address: localhost. Client SSL: false.\n"
NOT_WHITELISTED = "mntr is not executed because it is not in the whitelist.\n"
IDLE = "Ncat: Idle timeout expired (2000 ms).\n"
HEADER = "# srvr zk-1:2181 at 2026-03-01 04:00:00 +0900\n"
DOWN_OUTPUTS = {
    ProbeError.REFUSED: [
        REFUSED,
        "(UNKNOWN) [127.0.0.1] 2181 (?) : Connection refused\n",
        "nc: can't connect to remote host (127.0.0.1): Connection refused\n",
        "Ncat: Version 7.93 ( https://nmap.org/ncat )\nNcat: Connection refused.\n",
        "Trying 127.0.0.1...\ntelnet: Unable to connect to remote host: Connection refused\n",
        "bash: connect: Connection refused\nbash: line 1: /dev/tcp/127.0.0.1/2181: Connection refused\n",
        "2026/03/01 04:00:00 socat[15776] E connect(5, AF=2 127.0.0.1:2181, 16): Connection refused\n",
        f"$ kubectl exec zk-0 -- probe.sh\n{REFUSED}command terminated with exit code 1\n",
        f"{HEADER}# failed: Connection refused\n",
        "Connection refused",
        format_srvr() + REFUSED,
        REFUSED + "ssh: connect to host zk-1 port 22: Connection refused\n",
    ],
    ProbeError.TIMED_OUT: [
        "nc: connect to 10.0.0.1 port 2181 (tcp) timed out: Operation now in progress\n",
        "nc: connect to zk-1 port 2181 (tcp) failed: Connection timed out\n",
        "Ncat: TIMEOUT.\n",
        f"Ncat: Connected to 127.0.0.1:2181.\n{IDLE}",
        format_srvr() + IDLE + IDLE,
        f"{HEADER}# failed: no response within 10 s\n",
    ],
    ProbeError.CONTAINER_STOPPED: [f"{HEADER}# failed: the container is not running (exited)\n"],
    ProbeError.NOT_RUNNING: [NOT_RUNNING, STATUS + NOT_RUNNING, f"{STATUS}{PORT}Mode: leader\n{PORT}{NOT_RUNNING}"],
}  # fmt: skip
UNKNOWN_OUTPUTS = {
    ProbeError.NOT_WHITELISTED: [NOT_WHITELISTED, NOT_WHITELISTED + IDLE, REFUSED + NOT_WHITELISTED],
    ProbeError.TLS: [
        STATUS + PORT.replace("false", "true") + " \nNote: We used secureClientPort\n" + "  more\n" * 7 + NOT_RUNNING,
        f"{HEADER}# unknown: the server has only a TLS client port\n",
    ],
    ProbeError.TRANSPORT: [
        "ssh: connect to host zk-1 port 22: Connection refused\n",
        "ssh: connect to host zk-1 port 22: Connection timed out\n",
        "The connection to the server localhost:8080 was refused - did you specify the right host or port?\n",
        "Error from server: error dialing backend: dial tcp 10.0.0.1:10250: connect: connection refused\n",
        "Error response from daemon: No such container: zk-1\n",
        "# srvr at 2026-03-01 04:00:00 +0000\n# unknown: ssh: connect to host zk-1 port 22: Connection refused\n",
    ],
    ProbeError.NO_RESPONSE: [
        "",
        HEADER,
        f"{REFUSED}Connection to localhost (127.0.0.1) 2181 port [tcp/*] succeeded!\n",
        "Trying ::1...\ntelnet: connect to address ::1: Connection refused\nConnected to localhost.\n",
    ],
    ProbeError.OTHER: [
        f"grep: /conf/zoo.cfg: No such file or directory\n{NOT_RUNNING}",
        "curl: (7) Failed to connect to localhost port 8080: Connection refused\n",
        "nc: connect to zk-1 port 2181 (tcp) failed: No route to host\n",
        'nc: getaddrinfo for host "zk-1" port 2181: Name or service not known\n',
        "bash: nc: command not found\n",
    ],
}  # fmt: skip


@pytest.mark.parametrize(
    ("mode", "error", "output"),
    [
        (mode, error, output)
        for mode, table in ((ServerMode.DOWN, DOWN_OUTPUTS), (ServerMode.UNKNOWN, UNKNOWN_OUTPUTS))
        for error, outputs in table.items()
        for output in outputs
    ],
)
def test_reads_a_failed_probe(mode: ServerMode, error: ProbeError, output: str) -> None:
    windows = output.replace("\n", "\r\n")
    for content in (output.encode(), windows.encode("utf-8-sig")):
        assert is_server_report(content, "srvr.txt" if mode is ServerMode.UNKNOWN else "zk1.txt")
        (report,) = read_server_reports({1: [source_from_bytes("srvr.txt", content)]}).reports
        assert (report.mode, report.error) == (mode, error)


@pytest.mark.parametrize(
    "output",
    [
        REFUSED + format_srvr(),
        format_srvr() + IDLE,
        format_srvr() + NOT_WHITELISTED,
        f"{NOT_RUNNING}Mode: follower\n",
        '{\n  "version" : "3.9.5",\n  "server_stats" : {\n    "server_state" : "follower"\n  },\n  "error" : null\n}',
    ],
)
def test_a_response_outweighs_earlier_failures_and_later_noise(output: str) -> None:
    assert is_server_report(output.encode())
    assert read(output).reports[0].mode is ServerMode.FOLLOWER


def test_zkserver_status_does_not_make_a_looking_server_a_stopped_one() -> None:
    assert read(NOT_SERVING + NOT_RUNNING).unavailable == (1,)


@pytest.mark.parametrize(
    "content",
    [
        "nc: connect to zk-2 port 3888 (tcp) failed: Connection refused\n",
        f"docker logs zk-1\n2026-03-01 04:00:00,000 - INFO  [main:QuorumPeer@1] - LOOKING\n{NOT_RUNNING}",
        "java.net.ConnectException: Connection refused\n",
        "2026-03-01 04:00:00,000 WARN Cannot open channel\nConnection refused\n",
        "ssh: connect to host zk-1 port 22: Connection refused\n",
    ],
)
def test_other_refusals_are_no_probe(content: str) -> None:
    assert not is_server_report(content.encode(), "netstat.txt")


@pytest.mark.parametrize(
    ("line", "utc_offset"),
    [(HEADER, 9 * 3600), ("2026-03-01T04:00:00-05:00\n", -5 * 3600), ("Sun Mar  1 04:00:00 UTC 2026\n", 0)],
)
def test_reads_the_local_time(line: str, utc_offset: int) -> None:
    (report,) = read(line + format_srvr()).reports
    assert (report.when, report.utc_offset) == ("2026-03-01 04:00:00", utc_offset)


def test_the_latest_dated_file_applies() -> None:
    outputs = {
        "a.txt": "# srvr at 2026-03-01 03:00:00 +0000\n# failed: Connection refused\n",
        "b.txt": HEADER + format_srvr(),
        "srvr.txt": format_srvr(),
    }
    files = [source_from_bytes(name, output.encode()) for name, output in outputs.items()]
    assert read_server_reports({1: files}).list_servers(ServerMode.DOWN) == (1,)
