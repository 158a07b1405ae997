"""Splitting arbitrary file content into log lines."""

from __future__ import annotations

import io
import tracemalloc
from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.traces.readers.logs.java_exceptions import MAX_CONTINUATION_LINES
from zabcheck.traces.readers.logs.lines import (
    MAX_LINE_BYTES,
    LogLine,
    ParseStats,
    read_log_lines,
)

PEER = "QuorumPeer[myid=1](plain=127.0.0.11:2181)(secure=disabled)"


def read_lines(text: str | bytes, stats: ParseStats | None = None) -> list[LogLine]:
    raw = text if isinstance(text, bytes) else text.encode()
    return list(read_log_lines(io.BytesIO(raw), "zookeeper.log", stats))


@pytest.mark.parametrize(
    ("text", "thread", "class_name", "message", "myid"),
    [
        (f"2026-11-22 19:27:05,951 - INFO  [{PEER}:QuorumPeer@1455] - LOOKING", PEER, "QuorumPeer", "LOOKING", ""),
        ("2026-11-22 19:27:05,951 [myid:3] - WARN  [main:QuorumPeerMain@152] - Starting quorum peer, myid=3",
         "main", "QuorumPeerMain", "Starting quorum peer, myid=3", "3"),
        ("2026-11-22 19:27:05,951 [myid:] - DEBUG [ProcessThread(sid:2 cport:-1)::o.a.z.s.q.Leader@1] - Proposing:: x",
         "ProcessThread(sid:2 cport:-1):", "Leader", "Proposing:: x", ""),
        (("2026-11-22T19:27:05.951 [myid:host:2181] - INFO  "
         "[WorkerReceiver[myid=1]:o.a.z.s.q.FastLeaderElection$Messenger$WorkerReceiver@391] - Notification"),
         "WorkerReceiver[myid=1]", "FastLeaderElection$Messenger$WorkerReceiver", "Notification", "host:2181"),
        ("2026-11-22 19:27:05,951 [myid:1] - TRACE [QuorumPeer[myid=1]/0:0:0:0:0:0:0:0:2181:ZooTrace@?][] - i ACK",
         "QuorumPeer[myid=1]/0:0:0:0:0:0:0:0:2181", "ZooTrace", "i ACK", "1"),
        ("2026-11-22 19:27:05,951 - INFO  [main:Learner@1] - quotes [x:Leader@2] - y",
         "main", "Learner", "quotes [x:Leader@2] - y", ""),
    ],
)  # fmt: skip
def test_parses_default_layout_variants(
    text: str, thread: str, class_name: str, message: str, myid: str
) -> None:
    wall = datetime(2026, 11, 22, 19, 27, 5, 951000, tzinfo=UTC).timestamp()
    for end in ("\n", "\r\n"):
        (line,) = read_lines(text + end)
        assert (line.thread, line.class_name, line.text, line.myid) == (thread, class_name, message, myid)
        assert line.wall == pytest.approx(wall)


def test_records_location_and_continuation_lines() -> None:
    stats = ParseStats()
    head = "2026-11-22 19:27:05,951 - WARN  [main:Follower@1] - "
    trace = "".join(f"\tat method{i}\n" for i in range(20))
    first, second = read_lines(f"Using config\n{head}one\njava.io.EOFException\n{trace}{head}two\n", stats)
    assert (first.location, first.text) == ("zookeeper.log:2", "one")
    assert first.continuation[:2] == ("java.io.EOFException", "\tat method0")
    assert len(first.continuation) == MAX_CONTINUATION_LINES
    assert (second.number, second.continuation) == (24, ())
    assert stats == ParseStats(lines=24, with_header=2, without_header=22)


def test_class_filter_passes_warnings_of_zookeeper_classes() -> None:
    names = ("LeaderBean", "org.apache.zookeeper.server.Util", "o.a.z.s.Request", "kafka.server.KafkaServer")
    text = "".join(
        f"2026-11-22 19:27:05,951 - {level} [main:{name}@1] - text\n"
        for name in names
        for level in ("INFO", "ERROR")
    )
    parsed = read_log_lines(io.BytesIO(text.encode()), classes={b"Leader"})
    assert [(line.class_name, line.level) for line in parsed] == [
        ("LeaderBean", "ERROR"),
        ("Util", "ERROR"),
        ("Request", "ERROR"),
    ]


def test_filters_by_class() -> None:
    text = "".join(
        f"2026-11-22 19:27:05,951 - INFO  [main:{name}@1] - {name}\nmore of {name}\n"
        for name in ("Leader", "o.a.z.s.q.Leader$LearnerCnxAcceptor", "LeaderBean", "Follower")
    )
    stats = ParseStats()
    parsed = list(read_log_lines(io.BytesIO(text.encode()), "", stats, {b"Leader"}))
    assert [line.class_name for line in parsed] == ["Leader", "Leader$LearnerCnxAcceptor"]
    assert [line.continuation for line in parsed] == [
        ("more of Leader",),
        ("more of o.a.z.s.q.Leader$LearnerCnxAcceptor",),
    ]
    assert (stats.with_header, stats.without_header) == (4, 4)


def test_invalid_timestamp_gives_no_time() -> None:
    (line,) = read_lines("2026-13-40 99:99:99,999 - INFO  [main:Leader@1] - LEADING\n")
    assert line.wall is None


def test_ignores_final_line_without_newline() -> None:
    head = "2026-11-22 19:27:05,951 - INFO  [main:Learner@1] - Getting a snapshot from leader 0x30"
    stats = ParseStats()
    assert read_lines(f"{head}\n{head}", stats) == read_lines(f"{head}\n")
    assert (stats.with_header, stats.without_header) == (1, 1)


@pytest.mark.slow
def test_truncates_long_lines_in_bounded_memory() -> None:
    head = b"2026-11-22 19:27:05,951 - INFO  [main:Leader@1] - "
    text = (
        head
        + b"x" * (100 * MAX_LINE_BYTES)
        + b"\n"
        + b"\0" * (100 * MAX_LINE_BYTES)
        + b"\n"
        + head
        + b"end\n"
    )
    stream = io.BytesIO(text)
    stats = ParseStats()
    tracemalloc.start()
    try:
        parsed = list(read_log_lines(stream, "", stats))
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert [len(line.text) for line in parsed] == [MAX_LINE_BYTES - len(head), 3]
    assert parsed[1].number == 3
    assert stats.truncated == 2
    assert peak < 20 * MAX_LINE_BYTES


@pytest.mark.slow
@given(
    st.lists(
        st.binary() | st.sampled_from([b"2026-11-22 19:27:05,951 - INFO  [main:Leader@1] - ", b":a@1] - "])
    )
)
def test_counts_every_line_of_arbitrary_bytes(parts: list[bytes]) -> None:
    stats = ParseStats()
    raw = b"".join(parts)
    parsed = read_lines(raw, stats)
    assert len(parsed) == stats.with_header
    assert (
        stats.with_header + stats.without_header
        == stats.lines
        == raw.count(b"\n") + (raw[-1:] not in (b"", b"\n"))
    )
