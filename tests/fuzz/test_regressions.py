"""Inputs that once caused a traceback or a hang."""

from __future__ import annotations

import json

import pytest

from tests.fuzz import seeds
from tests.fuzz.harness import bounded, run_command, validate_files, write_files
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.traces.readers.logs.json_layout import infer_json_layout
from zabcheck.traces.readers.logs.layout import LineFields, extract_origin, infer_layout
from zabcheck.traces.rules.client.lock_queues import SEQUENTIAL_PATH

MESSAGE = b"New election. My id = 3, proposed zxid=0x0"
CLASS = b"org.apache.zookeeper.server.quorum.FastLeaderElection"
KAFKA_LINE = b"INFO %b (%b)" % (MESSAGE, CLASS)
# Enough for quadratic work to exceed the watchdog many times over.
LONG = 400_000


def split_line(layout, line):
    return LineFields._make(layout.match(line).group(*layout.groups))


@pytest.mark.parametrize("time", ["inf", "Infinity", "1e999", "nan", 1e308])
def test_json_line_with_an_impossible_time_has_no_time(time):
    line = json.dumps({"time": time, "logger": CLASS.decode(), "message": MESSAGE.decode()}).encode()
    with bounded():
        fields = split_line(infer_json_layout(line), line)
    assert (fields.minute, fields.text) == (None, MESSAGE)


def test_thread_name_with_many_inner_classes():
    line = b"04:01:02 INFO [LearnerHandler%b-1] %b: %b" % (b"$a" * 60, CLASS, MESSAGE)
    with bounded():
        assert split_line(infer_layout(line), line).class_name == CLASS


@pytest.mark.slow
@pytest.mark.parametrize("padding", [b" (Leader)", b"-", b" ", b"a."])
def test_long_line_in_a_layout_with_a_trailing_class(padding):
    line = b"INFO %b%b (%b)" % (MESSAGE, padding * (LONG // len(padding)), CLASS)
    with bounded():
        infer_layout(line)
        assert infer_layout(KAFKA_LINE).match(line[:-1] + b"!") is None


@pytest.mark.slow
def test_long_collector_prefix():
    line = b"17 -" * LONG + json.dumps({"log": KAFKA_LINE.decode()}).encode()
    with bounded():
        assert infer_json_layout(line) is None
        assert extract_origin(b"zoo1" + b"-" * LONG + b" | ") == "zoo1"


@pytest.mark.slow
def test_many_continuation_lines():
    with bounded():
        properties = parse_properties("key=" + "\\\\\\\n" * LONG + "end", "zoo.cfg")
    assert properties["key"].value == "\\" * LONG + "end"


@pytest.mark.slow
@pytest.mark.parametrize("blank", [b"\n", b" "], ids=["lines", "spaces"])
def test_invalid_gate_file_with_much_white_space(blank):
    with write_files({"gate.toml": blank * (LONG // 2) + b"\nevidnce = 1\n"}) as folder:
        assert run_command("gate", folder / "gate.toml", "--list") == 2


@pytest.mark.slow
@pytest.mark.parametrize("blank", [b"\n", b"\r\n", b" "], ids=["lines", "windows lines", "spaces"])
def test_configuration_with_much_white_space(blank):
    """Only the start of a file is searched for settings, so it takes many files to exceed the watchdog."""
    assert validate_files({f"zoo{number}.cfg": blank * (LONG // 4) for number in range(8)}) == 2


def test_znode_name_with_many_hyphens():
    with bounded():
        assert SEQUENTIAL_PATH.fullmatch("/lock/" + "-" * LONG) is None
    assert SEQUENTIAL_PATH.fullmatch("/lock/a-b--0000000001")[1] == "/lock/a-b"


@pytest.mark.slow
@pytest.mark.parametrize("track", ["wire{}", "s{}/log", "s1/{}/log"])
def test_track_name_with_thousands_of_digits(track):
    common = {"kind": "activated", "track": track.format("9" * 5000), "epoch": "0x1", "supporters": [1, 2]}
    events = [common | {"seq": sid - 1, "server": sid} for sid in (1, 2)]
    events.append({"kind": "sent", "track": common["track"], "seq": 2, "connection": "c", "type": "PING"})
    content = "".join(json.dumps(event) + "\n" for event in events).encode()
    assert validate_files({"events.jsonl": content, "zoo.cfg": seeds.ZOO_CFG}) == 1


def test_release_with_more_digits_than_python_converts():
    prefix = b"2026-03-01 04:00:00,000 [myid:1] - INFO  [main:Environment@1] - "
    log = b"%bServer environment:zookeeper.version=3.8.%b\n" % (prefix, b"9" * 5000)
    assert validate_files({"s1/zookeeper.log": log}) == 3


@pytest.mark.slow
def test_gate_pattern_with_many_unclosed_brackets():
    table = b'[[validate]]\nrecordings = "%b"\nexpect = "conforms"\n' % (b"[" * 100_000)
    with write_files({"gate.toml": table}) as folder:
        assert run_command("gate", folder / "gate.toml", "--list") == 2
