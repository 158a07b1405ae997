"""Every reader of JSON Lines, on one list of line ends and cut lines."""

from __future__ import annotations

import gzip
import io
import json
import tarfile
import zipfile
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

import zabcheck
from tests.traces.layouts import entries, relaid
from zabcheck import UsageError
from zabcheck.formats import json_lines
from zabcheck.formats.streams.source import source_from_file
from zabcheck.traces import jsonl
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.readers.jepsen import read_jepsen_history
from zabcheck.traces.readers.logs.files import ServerLog
from zabcheck.traces.readers.logs.tail import LogTailer
from zabcheck.traces.readers.step_log import read_step_log

if TYPE_CHECKING:
    from collections.abc import Callable


def encode(*objects):
    return [json.dumps(each, ensure_ascii=False).encode() for each in objects]


TWO_LEADERS = encode(
    {"kind": "recording", "voters": [1, 2, 3], "track": "recording", "seq": 0},
    {"kind": "role_taken", "role": "leading", "leader": 1, "track": "s1/log", "seq": 0, "server": 1},
    {"kind": "activated", "epoch": "0x2", "supporters": [1, 3], "track": "s1/log", "seq": 1, "server": 1},
    {"kind": "activated", "epoch": "0x2", "supporters": [2, 3], "track": "s2/log", "seq": 0, "server": 2},
)
HISTORY = encode(
    {"client": "a", "server": 1, "op": "create", "start": 1, "end": 2, "ok": True, "path": "/x", "value": "1"},
    {"client": "a", "server": 1, "op": "set", "start": 3, "end": 4, "ok": True, "args": {"path": "/x", "value": "é}"}},
)  # fmt: skip
STEPS = encode({"action": "elect", "args": {"server": 1}}, {"action": "write", "args": {"key": "é}"}})
MODEL_EVENTS = encode(
    {"kind": "recording", "track": "recording", "seq": 0},
    {"kind": "step", "track": "s1/steps", "seq": 0, "transition": "elect"},
    {"kind": "step", "track": "s1/steps", "seq": 1, "transition": "write"},
)
JEPSEN = encode(
    {"process": 0, "type": "invoke", "f": "write", "value": 1},
    {"process": 0, "type": "ok", "f": "write", "value": 1},
    {"process": 0, "type": "invoke", "f": "read", "value": None},
    {"process": 0, "type": "ok", "f": "read", "value": 2},
)
LOG = """\
2026-03-01 04:00:00,000 [myid:3] - INFO  [main:QuorumPeerMain@1] - Starting quorum peer, myid=3
2026-03-01 04:00:00,500 [myid:3] - INFO  [main:QuorumPeer@1] - LOOKING
2026-03-01 04:00:00,600 [myid:3] - INFO  [main:FastLeaderElection@1] - New election. My id = 3, proposed zxid=0x0
2026-03-01 04:00:01,000 [myid:3] - INFO  [main:QuorumPeer@1] - LEADING
"""
SPLUNK = encode(*({"result": {"_raw": line, "_time": line[:19]}} for line in LOG.splitlines()))


def convert_log(layout, front="nothing"):
    return [line.encode() for line in relaid(entries(LOG), layout, front, 3)]


def read_recording(path):
    recording = open_recording([str(path)])
    return [(event.track, event.seq, event.wall) for event in recording.read_events()], recording.notes


def read_steps(path):
    return [entry.action for entry in read_step_log([source_from_file(path)]).entries], ()


def read_jepsen(path):
    return [each._replace(at="") for each in read_jepsen_history(source_from_file(path)).operations], ()


class Reader(NamedTuple):
    lines: list[bytes]
    read: Callable[[Path], tuple[Any, tuple[str, ...]]]  # returns the content and the notes
    skips_cut_line: bool


READERS = {
    "events": Reader(TWO_LEADERS, read_recording, skips_cut_line=True),
    "ECS log": Reader(convert_log("ECS"), read_recording, skips_cut_line=True),
    "Docker log": Reader(convert_log("upstream", "json-file"), read_recording, skips_cut_line=True),
    "prefixed log": Reader(convert_log("Logstash", "CRI"), read_recording, skips_cut_line=True),
    "client history": Reader(HISTORY, read_recording, skips_cut_line=False),
    "step log": Reader(STEPS, read_steps, skips_cut_line=False),
    "model events": Reader(MODEL_EVENTS, read_steps, skips_cut_line=False),
    "Jepsen": Reader(JEPSEN, read_jepsen, skips_cut_line=False),
    "Splunk": Reader(SPLUNK, read_recording, skips_cut_line=False),
}
# The separator of the lines, and what follows the last one.
LINE_ENDS = {
    "none": (b"\n", b""),
    "CRLF": (b"\r\n", b"\r\n"),
    "CRLF, none": (b"\r\n", b""),
    "half of CRLF": (b"\r\n", b"\r"),
    "spaces": (b"\n", b" \t"),
    "blank lines": (b"\n", b"\n\n  "),
    "NUL bytes": (b"\n", bytes(9)),
}
CUTS = {
    "first byte": lambda line: line[:1],
    "in a key": lambda line: line[: line.index(b'{"') + 4],
    "half": lambda line: line[: len(line) // 2],
    "last brace": lambda line: line[:-1],
    "before NUL bytes": lambda line: line[:-5] + bytes(9),
    "only NUL bytes": lambda _: bytes(9),
}
each_reader = pytest.mark.parametrize("reader", READERS.values(), ids=READERS)


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save(content, name="lines.jsonl"):
    """Write a file, or an archive of ``lines.jsonl``, as the name implies."""
    path = Path(name)
    if path.suffix == ".zip":
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("lines.jsonl", content)
    elif path.suffix == ".tgz":
        member = tarfile.TarInfo("lines.jsonl")
        member.size = len(content)
        with tarfile.open(path, "w:gz") as archive:
            archive.addfile(member, io.BytesIO(content))
    else:
        path.write_bytes(gzip.compress(content) if path.suffix == ".gz" else content)
    return path


def terminate(lines):
    return b"".join(line + b"\n" for line in lines)


@each_reader
@pytest.mark.parametrize(("separator", "end"), LINE_ENDS.values(), ids=LINE_ENDS)
def test_complete_last_line_counts(reader, separator, end):
    whole = reader.read(save(terminate(reader.lines)))
    assert whole != reader.read(save(terminate(reader.lines[:-1])))
    assert reader.read(save(separator.join(reader.lines) + end)) == whole


@each_reader
@pytest.mark.parametrize("cut", CUTS.values(), ids=CUTS)
def test_cut_last_line_is_mentioned(reader, cut):
    *others, last = reader.lines
    if reader.skips_cut_line:
        expected, other_notes = reader.read(save(terminate(others)))
        content, notes = reader.read(save(terminate(others) + cut(last)))
        assert content == expected
        assert {*notes} - {*other_notes} == {"the last line of lines.jsonl is cut off"}
    else:
        with pytest.raises(UsageError, match=rf"lines\.jsonl(:|, line ){len(reader.lines)}: ") as caught:
            reader.read(save(terminate(others) + cut(last)))
        assert caught.value.hint


@pytest.mark.parametrize("kind", ["ECS log", "prefixed log"])
def test_cut_log_line_is_mentioned_if_a_collector_has_ended_it(kind):
    *others, last = READERS[kind].lines
    _, notes = read_recording(save(terminate([*others, last[:-5]])))
    assert "the last line of lines.jsonl is cut off" in notes


@pytest.mark.parametrize("name", ["lines.jsonl.gz", "all.zip", "all.tgz"])
@pytest.mark.parametrize("kind", ["events", "ECS log"])
def test_compression_changes_nothing(kind, name):
    lines = READERS[kind].lines
    assert read_recording(save(b"\n".join(lines), name)) == read_recording(save(terminate(lines)))
    content, notes = read_recording(save(b"\n".join(lines)[:-1], name))
    assert content == read_recording(save(terminate(lines[:-1])))[0]
    assert sum(name in note and "cut off" in note for note in notes) == 1


@pytest.mark.slow
def test_second_leader_on_the_last_line_is_a_violation():
    assert zabcheck.validate(save(b"\n".join(TWO_LEADERS))).verdict == "violates"


@pytest.mark.slow
def test_result_mentions_a_cut_line():
    outcome = zabcheck.validate(save(b"\n".join(TWO_LEADERS)[:-1]))
    assert "the last line of lines.jsonl is cut off" in outcome.remarks


@pytest.mark.parametrize("last", [b'{"kind": "started",}', b"text", TWO_LEADERS[-1] + b'\r{"kind'])
def test_invalid_last_event_is_not_taken_for_a_cut_one(last):
    with pytest.raises(UsageError, match="line 2: invalid event"):
        list(jsonl.read(io.BytesIO(TWO_LEADERS[0] + b"\n" + last), "lines.jsonl"))


def test_refuses_a_cut_export():
    exported = jsonl.lines(open_recording([str(save(terminate(TWO_LEADERS)))]).export_events())
    assert open_recording([str(save(exported[:-1]))]).notes == ()
    with pytest.raises(UsageError, match="cut off"):
        open_recording([str(save(exported[:-2]))])


def export_lines(path):
    return jsonl.lines(open_recording([str(path)], allow_bundled=True).export_events()).splitlines()


@pytest.mark.parametrize("separator", [b"\n", b"\r\n\r\n"])
@pytest.mark.parametrize("count", range(1, len(TWO_LEADERS)))
def test_refuses_an_export_that_is_cut_at_a_line_end(count, separator):
    lines = export_lines(save(terminate(TWO_LEADERS)))
    with pytest.raises(UsageError, match=f"{count - 1} of the 3 exported events"):
        open_recording([str(save(separator.join(lines[:count]) + separator))])


def test_gap_in_an_export_is_not_a_cut_and_does_not_hide_one():
    header, _, *others = export_lines(save(terminate(TWO_LEADERS)))
    lines = export_lines(save(terminate([header, *others])))
    assert len(read_recording(save(terminate(lines)))[0]) == 3
    with pytest.raises(UsageError, match="2 of the 3 exported events"):
        open_recording([str(save(terminate(lines[:-1])))])


def test_split_export_needs_all_its_parts():
    lines = export_lines(save(terminate(TWO_LEADERS)))
    parts = [str(save(terminate([line]), f"part-{index}.jsonl")) for index, line in enumerate(lines)]
    assert len(list(open_recording(parts).read_events())) == len(lines)
    with pytest.raises(UsageError, match="2 of the 3 exported events"):
        open_recording(parts[:-1])


def test_export_without_a_count_opens():
    header, *others = export_lines(save(terminate(TWO_LEADERS)))
    fields = json.loads(header)
    del fields["event_count"]
    assert len(read_recording(save(terminate([*encode(fields), *others[:-1]])))[0]) == 3


@pytest.mark.slow
@pytest.mark.parametrize("name", ["lost-write", "damaged-disk"])
def test_export_states_the_number_of_its_events(name):
    header, *others = export_lines(name)
    assert json.loads(header)["event_count"] == len(others)


@pytest.mark.slow
def test_history_in_a_cut_event_file_is_not_complete():
    events = open_recording([str(save(terminate(HISTORY)))]).read_events()
    content = terminate(TWO_LEADERS[:1]) + jsonl.lines(events)
    assert zabcheck.validate(save(content[:-1]), complete_history=True).verdict == "conforms"
    assert zabcheck.validate(save(content[:-2]), complete_history=True).verdict == "inconclusive"


@pytest.mark.parametrize("end", [b"\n", b"\r\n"])
@pytest.mark.parametrize("kind", ["ECS log", "Docker log", "prefixed log"])
def test_following_waits_for_the_rest_of_a_line(kind, end):
    first, *others = READERS[kind].lines
    path = save(first + end)
    with closing(LogTailer(ServerLog.from_source(source_from_file(path)))) as tailer:

        def append(content):
            with path.open("ab") as file:
                file.write(content)
            return [line.number for line in tailer.read_new_lines()]

        assert append(b"") == [1]
        for number, line in enumerate(others, 2):
            assert append(line[:-1]) == []
            assert append(line[-1:]) == [number]
            assert [append(bytes([byte])) for byte in end] == [[]] * len(end)


@pytest.mark.slow
@pytest.mark.parametrize(("start", "end", "is_cut"), [(-9, None, False), (0, -9, True)])
def test_following_mentions_only_a_line_that_stays_cut_off(start, end, is_cut):
    *others, last = READERS["ECS log"].lines
    path = save(terminate(others) + last[:start])
    validator = LiveValidator(open_recording([str(path)]))
    list(validator.poll_events())
    with path.open("ab") as file:
        file.write(last[start:end])
    list(validator.poll_events())
    assert ("the last line of lines.jsonl is cut off" in validator.finish().remarks) is is_cut


WARNING = (
    "2026-03-01 04:00:02,000 [myid:3] - WARN  [main:QuorumCnxManager@1] - "
    "Cannot open channel to 12 at election address /a:3888"
)
JSON_LOGS = {
    "ECS": lambda log: relaid(entries(log), "ECS"),
    "Docker": lambda log: relaid(entries(log), "upstream", "json-file"),
    "ECS in Docker": lambda log: relaid(entries(log), "ECS", "json-file"),
    "prefixed": lambda log: relaid(entries(log), "Logstash", "CRI"),
    "journald": lambda log: [json.dumps({"MESSAGE": line, "_PID": "7"}) for line in log.splitlines()],
}
DAMAGES = {
    "no end": lambda line: line[:-3],
    "no start": lambda line: line[line.index(b'{"') + 12 :],
    "no comma": lambda line: line.replace(b'", "', b'" "'),
    "continued by the next process": lambda line: line[:-9] + line,
    "no line end": lambda line: line + line,
}
each_json_log = pytest.mark.parametrize("form", JSON_LOGS.values(), ids=JSON_LOGS)


def split_warning(form):
    """Return the lines of `LOG` and the line of `WARNING` in a form of JSON."""
    *lines, warning = (line.encode() for line in form(LOG + WARNING))
    assert len(read_recording(save(terminate([*lines, warning])))[0]) > len(
        read_recording(save(terminate(lines)))[0]
    )
    return lines, warning


@each_json_log
@pytest.mark.parametrize("end", [b"", b"\n"])
def test_cut_warning_yields_no_event(form, end):
    lines, warning = split_warning(form)
    expected, other_notes = read_recording(save(terminate(lines)))
    content, notes = read_recording(save(terminate(lines) + warning[:-3] + end))
    assert content == expected
    assert {*notes} - {*other_notes} == {"the last line of lines.jsonl is cut off"}


def list_invalid_lines(content):
    errors = open_recording([str(save(content))]).read_errors
    return [error.partition(": the line is invalid JSON")[0] for error in errors]


@pytest.mark.slow
@each_json_log
@pytest.mark.parametrize("damage", DAMAGES.values(), ids=DAMAGES)
@pytest.mark.parametrize("index", [0, 2])
def test_invalid_line_makes_a_log_unusable_and_yields_no_event(form, damage, index):
    lines, warning = split_warning(form)
    expected = read_recording(save(terminate(lines)))
    lines[index:index] = [damage(warning)] * 2
    assert read_recording(save(terminate(lines))) == expected
    assert list_invalid_lines(terminate(lines)) == [f"lines.jsonl, line {index + 1}"]


@pytest.mark.slow
@pytest.mark.parametrize("form", ["Docker", "journald"])
def test_every_start_and_end_of_a_line_is_invalid(form):
    lines, warning = split_warning(JSON_LOGS[form])
    for part in (part for size in range(1, len(warning)) for part in (warning[:size], warning[size:])):
        assert list_invalid_lines(terminate([*lines, part, warning])) == ["lines.jsonl, line 5"], part


def test_a_record_that_is_cut_at_both_ends_is_invalid():
    lines, warning = split_warning(JSON_LOGS["journald"])
    middle = warning[warning.index(b"WARN") - 30 : warning.index(b"WARN") + 30]
    assert list_invalid_lines(terminate([*lines, middle, warning])) == ["lines.jsonl, line 5"]


def test_invalid_json_within_a_docker_line_leaves_safety_undecided():
    lines, warning = split_warning(JSON_LOGS["ECS in Docker"])
    content = terminate([*lines, *encode({"log": json.loads(warning)["log"][:-4]})])
    assert list_invalid_lines(content) == ["lines.jsonl, line 5"]
    outcome = zabcheck.validate(save(content))
    assert (outcome.verdict, outcome.safety) == ("inconclusive", "undecided")


@pytest.mark.slow
def test_invalid_line_without_a_keyword_is_found_in_a_large_log():
    lines, _ = split_warning(JSON_LOGS["ECS"])
    filler = [lines[-1].replace(b"LEADING", b"other")] * 6000
    assert list_invalid_lines(terminate([*lines, *filler, filler[0][:-3], *filler])) == [
        "lines.jsonl, line 6005"
    ]


def test_invalid_line_is_found_after_a_change_from_text_to_json():
    lines, warning = split_warning(JSON_LOGS["ECS"])
    text = LOG.encode().splitlines()[:1] * 1000
    assert list_invalid_lines(terminate([*text, warning[:-3], *lines])) == ["lines.jsonl, line 1001"]


@each_json_log
def test_other_output_and_encodings_are_not_invalid_json(form):
    lines, warning = split_warning(form)
    expected = read_recording(save(terminate([*lines, warning])))
    start = b"Using config: /conf/zoo.cfg"
    content = terminate([start, *lines, warning.replace(b"/a:", b"/\xe9:")])
    assert (read_recording(save(content)), list_invalid_lines(content)) == (expected, [])


def test_invalid_line_is_found_in_the_middle_of_a_text_log():
    lines, warning = split_warning(JSON_LOGS["Docker"])
    text = [b"2026-03-01 04:00:02,000 [myid:3] - INFO  [main:Other@1] - " + b"x" * 1000] * 100
    start = [*LOG.encode().splitlines(), *text, *lines]
    content = terminate([*start, warning[:-3], warning, *text])
    assert list_invalid_lines(content) == [f"lines.jsonl, line {len(start) + 1}"]


def test_labels_before_a_line_of_text_are_not_invalid_json():
    labelled = [b'{"job": "zk"} ' + line for line in LOG.encode().splitlines()]
    assert read_recording(save(terminate(labelled))) == read_recording(save(LOG.encode()))
    assert list_invalid_lines(terminate(labelled)) == []


@pytest.mark.slow
@pytest.mark.parametrize("was_invalid", [False, True])
def test_following_reports_an_invalid_line_once(was_invalid):
    lines, warning = split_warning(JSON_LOGS["Docker"])
    addition = terminate([warning[:-3], warning])
    path = save(terminate(lines) + (addition if was_invalid else b""))
    validator = LiveValidator(open_recording([str(path)]))
    list(validator.poll_events())
    with path.open("ab") as file:
        file.write(addition)
    list(validator.poll_events())
    outcome = validator.finish()
    (problem,) = (each for each in outcome.problems if "invalid JSON" in each.detail)
    assert problem.detail.startswith("lines.jsonl, line 5: ")
    assert outcome.safety == "undecided"


def test_object_in_a_line_of_text_does_not_complete_it():
    start = LOG + '2026-03-01 04:00:02,000 [myid:3] - INFO  [main:QuorumPeer@1] - LOOKING {"a": 1}'
    assert read_recording(save(start.encode())) == read_recording(save(LOG.encode()))


_TEXT = st.text('{}[]"\\é ', max_size=4)
_VALUES = st.recursive(
    _TEXT | st.integers(),
    lambda each: st.lists(each, max_size=2) | st.dictionaries(_TEXT, each, max_size=2),
    max_leaves=6,
)


@pytest.mark.slow
@given(st.dictionaries(_TEXT, _VALUES, max_size=3))
def test_only_the_whole_object_is_complete(document):
    (line,) = encode(document)
    assert json_lines.is_complete(line)
    assert not json_lines.is_cut_off(line)
    assert all(json_lines.is_cut_off(line[:size]) for size in range(1, len(line)))
