"""A server's newest log is read or reported, so that an older one cannot make an outage healthy."""

import bz2
import gzip
import lzma

import pytest

from tests.traces.outages import promised_epoch, save, serving
from tests.traces.readers.logs.scan_oracles import assert_scan_matches_plain_reader
from zabcheck import validate
from zabcheck.formats.streams.source import source_from_bytes, source_from_file
from zabcheck.reports.text.status import describe_problem
from zabcheck.traces.ingest.recording import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.readers.logs.files import ServerLog, open_log_file
from zabcheck.traces.readers.logs.tail import LogTailer
from zabcheck.traces.results.status import ProblemKind, Status

OUTAGE = "".join(promised_epoch()[1].lines[len(serving()[1].lines) :]).encode()
ROUTINE = b"2026-03-01 04:00:30,000 [myid:1] - INFO  [main:PurgeTxnLog@1] - Purge task completed.\n"
HOLE = bytes(3 << 20)
READABLE = {
    "one NUL": ("", b"\0" + OUTAGE),
    "hole": ("", HOLE + OUTAGE),
    "gzipped hole": (".gz", gzip.compress(HOLE + OUTAGE, 1)),
    "CR": ("", OUTAGE.replace(b"\n", b"\r")),
    "hole and CR": ("", HOLE + OUTAGE.replace(b"\n", b"\r")),
    "CR CR LF": ("", OUTAGE.replace(b"\n", b"\r\r\n")),
    "UTF-16 and CR": ("", OUTAGE.decode().replace("\n", "\r").encode("utf-16")),
    **{name: ("", OUTAGE.decode().encode(name)) for name in ("utf-16-le", "utf-16-be", "utf-32")},
}
UNREADABLE = {
    "xz": (".xz", lzma.compress(OUTAGE), "compressed with xz; decompress it"),
    "bzip2": (".bz2", bz2.compress(OUTAGE), "compressed with bzip2; decompress it"),
    "zstd": (".zst", b"\x28\xb5\x2f\xfd\x04\x58", "compressed with zstd; decompress it"),
    "gzip without suffix": ("", gzip.compress(OUTAGE), "compressed with gzip; decompress it"),
    "truncated gzip": (".gz", gzip.compress(OUTAGE)[:-50], "again"),
    "medium truncated gzip": (".gz", gzip.compress(ROUTINE * 6000 + OUTAGE, 1)[:-500], "again"),
    "long truncated gzip": (".gz", gzip.compress(ROUTINE * 20_000 + OUTAGE, 1)[:-500], "again"),
    "empty gzip": (".gz", b"", "is empty; copy it again"),
    "binary": ("", bytes(range(256)), "is not text; copy it again"),
    "other layout": ("", b"04:01:00 error: lost connection\n", "has no ZooKeeper log line; copy it again"),
}


@pytest.fixture
def home(tmp_path):
    """The folder of server 1 in a healthy ensemble."""
    return save(serving(), tmp_path / "logs") / "s1"


def rotate(home, suffix, content):
    (home / "zookeeper.log").rename(home / "zookeeper.log.1")
    (home / f"zookeeper.log{suffix}").write_bytes(content)


@pytest.mark.parametrize("form", READABLE)
def test_reads_the_newest_log_as_it_was_saved(form, home):
    rotate(home, *READABLE[form])
    assert validate(home.parent).incident.out == (1,)
    validator = LiveValidator(open_recording([str(home.parent)]))
    list(validator.poll_events())
    assert validator.finish().incident.out == (1,)


def test_both_readers_skip_a_hole():
    log = open_log_file(source_from_bytes("log", HOLE + OUTAGE))
    assert list(log.read_lines()) == list(open_log_file(source_from_bytes("log", OUTAGE)).read_lines())
    assert_scan_matches_plain_reader(log)


def test_tailer_skips_a_hole_that_appears_after_truncation(tmp_path):
    path = tmp_path / "zookeeper.out"
    path.write_bytes(OUTAGE)
    tailer = LogTailer(ServerLog.from_source(source_from_file(path)))
    lines = list(tailer.read_new_lines())
    path.write_bytes(b"")
    assert list(tailer.read_new_lines()) == []
    path.write_bytes(HOLE + OUTAGE)
    assert list(tailer.read_new_lines()) == lines != []
    tailer.close()


@pytest.mark.parametrize("has_older_log", [False, True])
@pytest.mark.parametrize("form", UNREADABLE)
def test_unread_newest_log_is_never_healthy(form, has_older_log, home):
    suffix, content, reason = UNREADABLE[form]
    rotate(home, suffix, content)
    if not has_older_log:
        (home / "zookeeper.log.1").unlink()
    outcome = validate(home.parent)
    (text,) = (
        describe_problem(each, None) for each in outcome.problems if each.kind is ProblemKind.UNUSABLE_FILE
    )
    assert outcome.status is Status.INCONCLUSIVE
    assert text.startswith(f"{home}/zookeeper.log{suffix}")
    assert reason in text


@pytest.mark.parametrize(
    "name", ["zookeeper.log.1", "zookeeper.log.2026-02-01", "zookeeper-gc.log", "gc.log.0"]
)
@pytest.mark.parametrize("form", ["xz", "truncated gzip", "binary"])
def test_unread_older_or_unrelated_log_is_only_noted(form, name, home):
    suffix, content, _ = UNREADABLE[form]
    (home / f"{name}{suffix}").write_bytes(content)
    outcome = validate(home.parent)
    assert outcome.status is Status.HEALTHY
    assert any(name in remark for remark in outcome.remarks)


@pytest.mark.parametrize("content", [b"", b"\n", HOLE, ROUTINE], ids=["empty", "blank", "hole", "routine"])
def test_newest_log_may_have_nothing_to_report(content, home):
    rotate(home, "", content)
    assert validate(home.parent).status is Status.HEALTHY
