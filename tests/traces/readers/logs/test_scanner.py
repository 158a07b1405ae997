"""A scan skips and merges lines, and still gives the result of parsing every line."""

import gzip
import heapq
import json
import re
import tarfile
from itertools import chain, zip_longest
from pathlib import Path
from random import Random
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.traces.client_traffic import generate_traffic, get_time
from tests.traces.layouts import FRONTS, LAYOUTS, NAMING, entries, relaid
from tests.traces.readers.logs.scan_oracles import (
    assert_scan_matches_plain_reader,
    assert_skipping_changes_nothing,
    scaled_down,
    split,
)
from tests.traces.readers.logs.test_layouts import recorded
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_file
from zabcheck.traces.readers.logs.files import split_server_logs
from zabcheck.traces.readers.logs.keywords import find_keywords, find_required_literals, list_keywords
from zabcheck.traces.readers.logs.lines import MAX_LINE_BYTES, LineParser
from zabcheck.traces.readers.logs.message_pattern import MessageKind
from zabcheck.traces.readers.logs.patterns import MESSAGE_PATTERNS

DATA = Path(__file__).parents[3] / "data"
HEAD = "2026-01-01 00:{} [myid:1] - {:5} [{}@1] - {}\n"
END_OF_STREAM = (
    "EndOfStreamException: Unable to read additional data from client, session = 0x{:x}\n\tat B.c(B:1)\n"
)


def add_traffic(sid, release="3.8", count=400):
    """Return the start of a real log, with traffic between its records and after them."""
    real = recorded("five-leader-killed-twice", sid)[:120]
    traffic = generate_traffic(Random(sid), sid, get_time(real[0]), count, release)
    return [real[0], *heapq.merge(real[1:], traffic, key=get_time)]


def encode(lines):
    return "".join(f"{line}\n" for line in lines).encode()


def check(text, sids):
    assert_skipping_changes_nothing(text)
    with scaled_down():
        logs = split(text)
        assert sorted(log.sid for log in logs) == sids
        for log in logs:
            assert_scan_matches_plain_reader(log)


def count_parsed_lines(text):
    with scaled_down(chunk_size=1 << 20):
        (log, *_) = split(text)
        with patch.object(LineParser, "feed", autospec=True, side_effect=LineParser.feed) as feed:
            list(log.scan_file())
    return feed.call_count


def disconnections(count, step=1, start=0):
    return "".join(
        HEAD.format(
            f"{time // 60:02}:{time % 60:02},000", "WARN", "w-1:NIOServerCnxn", "Unexpected exception"
        )
        + END_OF_STREAM.format(0x1000 + time)
        for time in range(start, start + count * step, step)
    )


@pytest.mark.slow
@pytest.mark.parametrize("release", ["3.8", "3.4"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout(layout, release):
    check(encode(relaid(add_traffic(5, release), layout)), [5])


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["upstream", "Kafka", "ECS"])
@pytest.mark.parametrize("front", FRONTS)
def test_every_collector(front, layout):
    check(encode(relaid(add_traffic(5), layout, front, 5)), [5])


@pytest.mark.slow
@pytest.mark.parametrize("order", ["servers", "records", "lines"])
@pytest.mark.parametrize("front", NAMING)
def test_several_servers_in_one_file(front, order):
    logs = [
        [relaid([entry], "upstream", front, sid) for entry in add_traffic(sid, count=100 * sid)]
        for sid in (1, 2, 3)
    ]
    if order == "lines":
        logs = [[[line] for record in log for line in record] for log in logs]
    records = chain(*logs) if order == "servers" else filter(None, chain(*zip_longest(*logs)))
    check(encode(chain(*records)), [1, 2, 3])


@pytest.mark.slow
@pytest.mark.parametrize("has_myid", [False, True])
def test_concatenated_logs(has_myid):
    logs = [encode(relaid(add_traffic(sid, count=150), "upstream")) for sid in (1, 2, 3)]
    if has_myid:
        logs = [log.replace(b"[myid:]", b"[myid:%d]" % sid) for sid, log in enumerate(logs, 1)]
    check(b"".join(logs), [1, 2, 3])


@pytest.mark.slow
def test_concatenated_logs_whose_ends_name_no_other_server():
    logs = [encode(relaid(add_traffic(sid, count=1100), "upstream")) for sid in (1, 2)]
    assert [log.sid for log in split(b"".join(logs))] == [1, 2]


@pytest.mark.slow
@pytest.mark.parametrize(
    "save",
    [
        lambda lines: encode(reversed(lines)),
        lambda lines: encode(lines).decode().encode("utf-8-sig"),
        lambda lines: encode(lines).replace(b"\n", b"\r\n"),
        lambda lines: encode(lines)[:-20],
        lambda lines: encode(chain(*zip(lines, lines, strict=True))),
        lambda lines: encode([*lines[:700], *lines[500:]]),
        lambda lines: re.sub(rb"election|ARN", b"\x1b[01;31m\x1b[K\\g<0>\x1b[m\x1b[K", encode(lines)),
        lambda lines: encode([*lines[:600], "x" * 3 * MAX_LINE_BYTES, *lines[600:]]),
        lambda lines: encode(
            json.dumps({"log": line}).replace("=", r"\u003d").replace("/", r"\/") for line in lines
        ),
        lambda lines: encode(json.dumps({"log": line}).replace("N", r"\u004e") for line in lines),
    ],
    ids=[
        "reversed",
        "byte order mark",
        "CRLF",
        "cut",
        "doubled",
        "resent",
        "grep colors",
        "long line",
        "Gson",
        "escapes",
    ],
)
def test_ways_to_save_a_log(save):
    check(save(relaid(add_traffic(5), "upstream")), [5])


WITHOUT_LOGS = {DATA / "bugs/unlinked-child.tar.gz", DATA / "bugs/reference-joiner-ahead.tar.gz"}
ARCHIVES_WITH_LOGS = sorted({*DATA.rglob("*.tar.*")} - WITHOUT_LOGS)


@pytest.mark.slow
@pytest.mark.long_cases(
    "empty-quorum-stopped.tar.gz",
    "ensembles.tar.xz",
    "faults.tar.xz",
    "maintenance.tar.xz",
    "large-close-session.tar.gz",
    "false-alarms.tar.xz",
    "kept-writes.tar.xz",
    "leader-changes.tar.xz",
    "recoveries.tar.xz",
)
@pytest.mark.parametrize("archive", ARCHIVES_WITH_LOGS, ids=lambda path: path.name)
def test_every_recorded_log(archive):
    with tarfile.open(archive) as tar:
        texts = [tar.extractfile(member).read() for member in tar if member.name.endswith((".log", ".out"))]
    assert texts
    for text in texts:
        assert_skipping_changes_nothing(text)
        with scaled_down():
            for log in split(text):
                assert_scan_matches_plain_reader(log)


@pytest.mark.slow
def test_server_with_only_irrelevant_lines_has_a_log():
    quiet = [entry for entry in add_traffic(2) if entry.name == "LearnerSessionTracker"][:3]
    lines = [relaid(add_traffic(sid, count=1200), "upstream", "docker compose", sid) for sid in (1, 3)]
    with scaled_down():
        logs = split(encode([*lines[0], *relaid(quiet, "upstream", "docker compose", 2), *lines[1]]))
        (log,) = [log for log in logs if log.origin == "zoo2-1"]
        assert not list(log.read_relevant_lines())
        assert_scan_matches_plain_reader(log)


@pytest.mark.slow
def test_uncaught_error_has_the_time_of_a_skipped_line():
    noise = [HEAD.format(f"00:{second:02},000", "INFO", "t:Other", "noise") for second in range(50)]
    with scaled_down():
        (log,) = split(
            "".join([*noise[:40], "java.lang.OutOfMemoryError: Java heap space\n", *noise[40:]]).encode()
        )
        (line,) = log.read_relevant_lines()
    assert (line.number, line.wall % 60) == (41, 39)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("layout", "front"),
    [
        ("upstream", "nothing"),
        ("Kafka", "journald"),
        ("ECS", "nothing"),
        ("logback", "json-file"),
        ("HBase", "colours"),
    ],
)
def test_few_lines_are_parsed(layout, front):
    """More traffic adds almost no parsing, once the shapes of its routine records are known."""
    short, long = (relaid(add_traffic(5, count=count), layout, front) for count in (4000, 8000))
    assert (
        count_parsed_lines(encode(long)) - count_parsed_lines(encode(short)) < (len(long) - len(short)) / 20
    )


@pytest.mark.slow
def test_back_to_back_routine_records_are_not_parsed():
    short, long = (count_parsed_lines(disconnections(count).encode()) for count in (1000, 3000))
    assert long - short < 2000 * 3 / 10


def test_runs_end_at_a_relevant_line_and_at_their_length():
    looking = HEAD.format("00:10,000", "INFO", "t:QuorumPeer", "LOOKING")
    with scaled_down():
        (log,) = split((disconnections(10) + looking + disconnections(60, start=11)).encode())
        runs = [(len(line.occurrences), line.wall % 3600) for line in log.read_relevant_lines()]
    assert runs == [(0, 0), (0, 1), (8, 9), (0, 10), (0, 11), (50, 61), (0, 62), (8, 70)]


def generate_lines(count, level, logger, text, start=0):
    return [
        HEAD.format(f"{time // 60:02}:{time % 60:02},500", level, f"t:{logger}", text.format(time))
        for time in range(start, start + count)
    ]


def alternate(*logs):
    return "".join(chain(*zip(*logs, strict=True)))


NOISE = generate_lines(40, "INFO", "Other", "noise {}")
QUOTAS = generate_lines(40, "WARN", "DataTree", "Quota exceeded: /a count={}")
REJECTIONS = generate_lines(40, "WARN", "ZooKeeperServer", "Authentication failed for scheme: digest")
DISCONNECTIONS = [disconnections(1, start=time) for time in range(40)]
UNCAUGHT = 'Exception in thread "main" java.lang.Error\n'
ODD_LOGS = {
    "two kinds of client warning": alternate(
        generate_lines(40, "WARN", "ZooKeeperServer", "Connection request from old client /10.0.0.9:{}"), REJECTIONS
    ),
    "rate-limited counts": "".join(
        generate_lines(40, "WARN", "RateLogger", "[{} times] Error accepting new connection: Too many connections")
    ),
    "routine messages as errors": disconnections(40).replace("WARN ", "ERROR"),
    "uncaught exception among noise": "".join([*NOISE[:30], UNCAUGHT, *NOISE[30:]]),
    "uncaught exception after merged records": disconnections(30) + UNCAUGHT + "".join(NOISE[35:]),
    "clock set back": disconnections(20, start=2000) + disconnections(20),
    "many color codes": "".join(
        re.sub("(?<=W)|(?<=Q)|(?<=excee)", f"\x1b[{n}m", line) + NOISE[n] * 3 for n, line in enumerate(QUOTAS)
    ),
    "no levels": "".join(
        f"2026-01-01 00:00:01,000 [main] {text}\n"
        for text in ("QuorumPeerMain: Starting quorum peer", *["Other: a"] * 9, "Leader: Len error", "Other: b")
    ),
    "collector's time equal at first": "".join(
        f"2026-01-01 00:00:{min(second, 10):02},000 zk-1 {line}"
        for second, record in enumerate(DISCONNECTIONS)
        for line in record.splitlines(keepends=True)
    ),
    "damaged timestamp suggests a second layout": (
        generate_lines(1, "WARN", "DataTree", "Quota exceeded: /a count=1")[0].replace(",500", ",50?")
        + "".join(line.replace(",500", f",50{max(index - 8, 0) % 10}") for index, line in enumerate(QUOTAS))
    ),
    "layout changes": "".join(
        f"{line}\n"
        for start, layout in ((0, "upstream"), (20, "HBase"), (40, "upstream"))
        for line in relaid(entries(disconnections(20, start=start)), layout)
    ),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", ODD_LOGS)
def test_odd_log(name):
    text = ODD_LOGS[name].encode()
    for chunk_size in (500, 20_000):
        assert_skipping_changes_nothing(text, chunk_size)
    with scaled_down():
        (log,) = split(text)
        assert list(log.read_relevant_lines())
        assert_scan_matches_plain_reader(log)


def test_errors_are_not_merged_and_runs_are_in_order():
    with scaled_down():
        (errors,) = split(ODD_LOGS["routine messages as errors"].encode())
        assert len(list(errors.read_relevant_lines())) == 40
        (log,) = split(
            (
                alternate(QUOTAS, REJECTIONS)
                + generate_lines(1, "WARN", "DataTree", "Quota exceeded: /a count=1", 50)[0]
            ).encode()
        )
        numbers = [line.number for line in log.read_relevant_lines()]
    assert numbers == [1, 2, 3, 4, 80, 81]


@pytest.mark.slow
def test_servers_that_log_the_same_lines_are_counted_separately():
    logs = [[record.replace("myid:1", f"myid:{sid}") for record in DISCONNECTIONS] for sid in (1, 2, 3)]
    check(alternate(*logs).encode(), [1, 2, 3])


def test_record_ends_after_many_lines_of_other_origins():
    others = [f"zk2 | {line}" for line in generate_lines(300, "INFO", "Other", "noise")]
    error = generate_lines(1, "ERROR", "QuorumPeer", "Unexpected exception")[0]
    with scaled_down():
        first, _ = split(
            "".join([f"zk1 | {error}", *others, "zk1 | java.io.IOException: Disk quota exceeded\n"]).encode()
        )
        assert [line.continuation for line in first.read_relevant_lines()] == [()]


@pytest.mark.parametrize("end", [b"", b"\n"])
def test_line_numbers_of_a_reversed_file(end):
    lines = generate_lines(40, "INFO", "QuorumPeer", "LOOKING")
    with scaled_down(chunk_size=500):
        (log,) = split("".join(reversed(lines)).encode()[:-1] + end)
        assert [line.number for line in log.read_relevant_lines()] == list(range(40, 0, -1))


@pytest.mark.slow
def test_lines_before_a_read_error_are_kept(tmp_path):
    text = encode(relaid(add_traffic(5, count=3000), "upstream"))
    path = tmp_path / "zookeeper.log.gz"
    path.write_bytes(gzip.compress(text)[:-4])
    (log,) = split_server_logs(source_from_file(path))
    for _ in range(2):
        lines = []
        with pytest.raises(UnreadableError, match="truncated"):
            lines.extend(log.read_relevant_lines())
        assert [line[1:] for line in lines] == [line[1:] for line in split(text)[0].read_relevant_lines()]


def test_required_literals():
    assert find_required_literals(r"ab\d+(?P<x>cde|fghi)j") == {"cde", "fghi"}
    assert find_required_literals(r"ab(?:optional)?(?!excluded)(?:longer|)") == {"ab"}
    assert find_required_literals(r"\d+") == {""}


@pytest.mark.slow
def test_keywords_are_selective():
    assert min(map(len, list_keywords())) == len("WARN")
    quiet = [
        entry
        for release in ("3.8", "3.4")
        for entry in add_traffic(1, release)[-100:]
        if entry.level == "INFO"
    ]
    matched = {entry.text[:14] for entry in quiet if find_keywords(LAYOUTS["upstream"](entry).encode())}
    assert matched == {"Established se", "Got user-level"}


@pytest.mark.slow
@pytest.mark.parametrize("message", MESSAGE_PATTERNS, ids=lambda message: message.prefix[:30])
@settings(max_examples=5)
@given(data=st.data())
def test_every_message_has_a_keyword(message, data):
    """The pattern's assertions only exclude messages, so they are removed."""
    pattern = re.sub(r"\(\?![^()]*\)", "", message.pattern.pattern)
    text = message.prefix + data.draw(st.from_regex(re.compile(pattern, re.ASCII), fullmatch=True))
    if message.kind is MessageKind.GROUPS_READ:  # which is read only together with its class
        text = f"{message.classes[0]} {text}"
    assert find_keywords(text.encode(errors="replace"))
    assert find_keywords(json.dumps(text).replace("/", r"\/").encode())
