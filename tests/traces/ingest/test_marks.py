"""Evidence is read as people save it, or else it rules out a pass."""

import gzip
import json
import lzma

import pytest

from tests.traces.outages import save, serving
from zabcheck import UsageError, validate
from zabcheck.cli.main import main
from zabcheck.formats.disk.transaction_log import HEADER_BYTES
from zabcheck.traces import jsonl
from zabcheck.traces.ingest.marks import MARKS, Kind
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.status import ProblemKind, Status

HISTORY = [
    {"client": "a", "op": "create", "start": 1, "end": 2, "ok": True, "args": {"path": "/x", "value": "é}"}},
    {"client": "b", "op": "get", "start": 3, "end": 4, "ok": True, "args": {"path": "/x"}, "value": "é}"},
]
TWO_LEADERS = [
    {"kind": "recording", "voters": [1, 2, 3], "track": "recording", "seq": 0},
    {"kind": "activated", "epoch": "0x2", "supporters": [1, 3], "track": "s1/log", "seq": 0, "server": 1},
    {"kind": "activated", "epoch": "0x2", "supporters": [2, 3], "track": "s2/log", "seq": 0, "server": 2},
]
HEADER = {"test": "failover", "kind": "run", "client": "kazoo", "config": {"op": "mixed"}}
BANNER = "nohup: ignoring input\n[1] 4711\n"
LOG_LINE = serving()[1].lines[0]


def write_lines(entries, indent=None):
    return "".join(json.dumps(each, indent=indent, ensure_ascii=False) + "\n" for each in entries)


READABLE = {
    "header": lambda entries: write_lines([HEADER, *entries]),
    "banner": lambda entries: BANNER + write_lines(entries),
    "banner and header": lambda entries: BANNER + write_lines([HEADER, *entries]),
    "jq": lambda entries: write_lines(entries, 2),
    "jq with a header": lambda entries: write_lines([HEADER, *entries], 2),
    "jq with CRLF": lambda entries: "\ufeff" + write_lines(entries, "\t").replace("\n", "\r\n"),
    "jq -s": lambda entries: BANNER + write_lines([[HEADER, *entries]], 2),
    "jq -cs": lambda entries: write_lines([entries]),
}
UNREADABLE = {
    "tail -c": lambda text: text.encode()[20:],
    "UTF-16": lambda text: text.encode("utf-16"),
    "UTF-32": lambda text: text.encode("utf-32-be"),
    "xz": lambda text: lzma.compress(text.encode()),
    "truncated gzip": lambda text: gzip.compress(text.encode())[:-4],
    "prefixed": lambda text: "".join(f"app | {line}" for line in text.splitlines(True)).encode(),
    "wrapped": lambda text: write_lines({"log": line} for line in text.splitlines()).encode(),
    "long banner": lambda text: (BANNER * 10_000 + text).encode(),
    "after a log": lambda text: (LOG_LINE + text).encode(),
    "after a long log": lambda text: (LOG_LINE * 1000 + text).encode(),
    "after a long console": lambda text: ("zabcheck: server 1 starts\n" * 10_000 + text).encode(),
    "after a headline": lambda text: ('{"headline": "run 7"}\n' + BANNER * 10_000 + text).encode(),
    "after a probe": lambda text: f"Mode: leader\n{text}".encode(),
    "within a log": lambda text: f'{LOG_LINE}{{"a": 1, "b"\n{text}'.encode(),
}
SAMPLES = {
    Kind.CAPTURE: ("peers.pcap", b"tcpdump: permission denied\n"),
    Kind.DATA_FILE: ("s1/backup.xz", lzma.compress(HEADER_BYTES)),
    Kind.ARCHIVE: ("more.tar.gpg", bytes(range(256))),
    Kind.EVENT_FILE: ("events.txt", BANNER.encode() + write_lines(TWO_LEADERS).encode("utf-16")),
    Kind.CLIENT_HISTORY: ("ops.txt", repr(HISTORY).encode()),
    Kind.JEPSEN_HISTORY: ("ops.txt", b"# run 7\n0\t:invoke\t:write\t1\n"),
    Kind.STEP_LOG: ("steps.jsonl", b'{"action": "grant", "args": {"client": 1}}\n'),
    Kind.ITF_TRACE: ("trace.txt", b'$ cat trace\n{"vars": ["a"], "states": [{"a": 1}]}\n'),
    Kind.SERVER_LOG: ("s1/copy.txt", b"\1\0" + LOG_LINE.encode()),
    Kind.PROBE: ("s1/session.txt", b"$ ssh a\n" * 10 + b"Mode: leader\n"),
    Kind.CONFIGURATION: ("s1/zoo.txt", b"server.1=a:2888:3888\n"),
}
each_entries = pytest.mark.parametrize("entries", [HISTORY, TWO_LEADERS], ids=["history", "events"])


@pytest.fixture
def root(tmp_path):
    """The logs of a healthy ensemble."""
    return save(serving(), tmp_path / "logs")


def read_events(path, text):
    path.write_text(text, newline="")
    events = map(json.loads, map(jsonl.line, open_recording([str(path)]).read_events()))
    return [event | {"at": ""} for event in events]


def assert_no_pass(outcome, name):
    assert (outcome.status, outcome.safety) == (Status.INCONCLUSIVE, "undecided")
    unusable = [each.detail for each in outcome.problems if each.kind is ProblemKind.UNUSABLE_FILE]
    assert any(name in text for text in (*unusable, outcome.reason))


@each_entries
@pytest.mark.parametrize("form", READABLE)
def test_reads_entries_as_people_save_them(form, entries, tmp_path):
    events = read_events(tmp_path / "file", READABLE[form](entries))
    assert len(events) == len(entries)
    assert events == read_events(tmp_path / "file", write_lines(entries))


def test_indented_entry_has_the_number_of_its_first_line(tmp_path):
    path = tmp_path / "file"
    path.write_text(BANNER + write_lines(HISTORY, 2))
    assert [each.at for each in open_recording([str(path)]).read_events()] == [f"{path}:3", f"{path}:14"]


@each_entries
@pytest.mark.parametrize("form", UNREADABLE)
def test_unread_entries_rule_out_a_pass(form, entries, root):
    name = "s1/out.log.1.gz" if "gzip" in form else "s1/out.log.1"
    (root / name).write_bytes(UNREADABLE[form](write_lines(entries * 2)))
    assert_no_pass(validate(root), name)


@pytest.mark.parametrize(
    ("name", "compress"), [("ci.txt", bytes), ("ci.gz", gzip.compress), ("ci.xz", lzma.compress)]
)
def test_marks_count_anywhere_in_a_file(name, compress, root, monkeypatch):
    monkeypatch.setattr("zabcheck.traces.ingest.marks.WINDOW_BYTES", 1 << 16)
    monkeypatch.setattr("zabcheck.formats.streams.archive_members.MAX_LISTED_BYTES", 1 << 16)
    output = (b"x" * 999 + b"\n") * 1200
    (root / name).write_bytes(compress(output + write_lines(HISTORY).encode() + output[:100_000]))
    assert_no_pass(validate(root), name)


@pytest.mark.slow
@pytest.mark.parametrize("form", ["header", "jq", "jq -s", "jq -cs"])
def test_no_cut_within_an_entry_is_read(form, tmp_path):
    content, path = READABLE[form](HISTORY).encode().rstrip(), tmp_path / "file"
    first, last = content.index(b'"client": "a"'), content.index(b'"client": "b"')
    starts = range(first, content.rindex(b"}", 0, last) + 1)
    for part in (
        *(content[start:] for start in starts),
        *(content[:end] for end in range(last, len(content))),
    ):
        path.write_bytes(part)
        with pytest.raises(UsageError):
            list(open_recording([str(path)]).read_events())


def test_indented_export_must_have_its_end(root, tmp_path):
    events = [json.loads(jsonl.line(each)) for each in open_recording([str(root)]).export_events()]
    path = tmp_path / "export.json"
    path.write_text(write_lines([HEADER, *events], 2))
    assert validate(path).status is Status.HEALTHY
    path.write_text(write_lines([HEADER, *events[:-1]], 2))
    with pytest.raises(UsageError, match="exported events"):
        validate(path)


@pytest.mark.parametrize("kind", Kind, ids=lambda kind: kind.name)
def test_marks_of_each_kind_rule_out_a_pass(kind, root):
    assert kind in MARKS
    name, content = SAMPLES[kind]
    (root / name).write_bytes(content)
    assert_no_pass(validate(root), name)


def test_files_without_marks_are_only_listed(root):
    (root / "notes.txt").write_text('the client did an op on server.1\n{"client": "a"}\n')
    (root / "faults.jsonl").write_text('{"action": "kill", "srvr": ["Mode: leader"]}\n')
    (root / "README.md").write_text(BANNER + repr(HISTORY))
    (root / "zoo.cfg.orig").write_bytes((root / "zoo.cfg").read_bytes())
    outcome = validate(root)
    assert outcome.status is Status.HEALTHY
    assert "ignored as unrecognized: faults.jsonl, notes.txt, zoo.cfg.orig, README.md" in outcome.remarks


@pytest.mark.slow
def test_own_results_are_no_evidence(root, tmp_path):
    (tmp_path / "events").write_text(write_lines(TWO_LEADERS))
    reports = [part for form in ("json", "sarif", "html") for part in (f"--{form}", root / f"result.{form}")]
    assert main(["validate", *map(str, (tmp_path / "events", *reports))]) == 1
    assert '"track"' in (root / "result.json").read_text()
    assert validate(root).status is Status.HEALTHY


@pytest.mark.parametrize("name", ["notes.txt", "README.md", ".hidden", "gc.log.gz"])
@pytest.mark.parametrize("content", [b"", b"some text\n"])
def test_named_file_is_never_ignored(name, content, root):
    (root / name).write_bytes(content)
    assert validate(root).status is Status.HEALTHY
    assert_no_pass(validate([root, root / name]), name)


def test_export_supersedes_only_its_own_history(root):
    history, export = root / "ops.jsonl", root / "export.jsonl"
    history.write_text(write_lines(HISTORY[:1]))
    export.write_bytes(jsonl.lines(open_recording([str(root)]).export_events()))
    assert open_recording([str(root)]).read_errors == ()
    (error,) = open_recording([str(export), str(history)]).read_errors
    assert error.startswith(f"{history}: the file is not read")
    history.write_text(write_lines(HISTORY))
    assert_no_pass(validate(root), "ops.jsonl has other operations")
