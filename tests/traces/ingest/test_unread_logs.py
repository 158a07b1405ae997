"""Each part of a server's log is read or reported, so that the other parts cannot hide an outage or a loss."""

import bz2
import gzip
import io
import lzma
import tarfile
from random import Random

import cramjam
import pytest

from tests.traces.outages import promised_epoch, save, serving
from tests.traces.readers.logs.scan_oracles import assert_scan_matches_plain_reader
from zabcheck import UsageError, validate
from zabcheck.formats.streams.source import source_from_bytes, source_from_file
from zabcheck.reports.text.status import describe_problem
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.readers.logs.files import ServerLog, open_log_file
from zabcheck.traces.readers.logs.tail import LogTailer
from zabcheck.traces.results.status import ProblemKind, Status

HEALTHY = "".join(serving()[1].lines).encode()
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
    "only NUL": ("", bytes(500), "is not text; copy it again"),
    "error message": ("", b"cat: zookeeper.log: Permission denied\n", "has no ZooKeeper log line"),
    "binary": ("", bytes(range(256)), "is not text; copy it again"),
    "other layout": ("", b"04:01:00 error: lost connection\n", "has no ZooKeeper log line; copy it again"),
}


def xz(content):
    return lzma.compress(content, preset=0)


def tar(content):
    stored, member = io.BytesIO(), tarfile.TarInfo("zookeeper.log")
    member.size = len(content)
    with tarfile.open(fileobj=stored, mode="w") as archive:
        archive.addfile(member, io.BytesIO(content))
    return stored.getvalue()


def describe_unusable(home):
    outcome = validate(home.parent)
    assert outcome.status is Status.INCONCLUSIVE
    (problem,) = (each for each in outcome.problems if each.kind is ProblemKind.UNUSABLE_FILE)
    return describe_problem(problem, None)


@pytest.fixture
def home(tmp_path):
    """The folder of server 1 in a healthy ensemble."""
    return save(serving(), tmp_path / "logs") / "s1"


def rotate(home, suffix, content):
    (home / "zookeeper.log").rename(home / "zookeeper.log.1")
    (home / f"zookeeper.log{suffix}").write_bytes(content)


@pytest.mark.slow
@pytest.mark.parametrize("form", READABLE)
def test_reads_the_newest_log_as_it_was_saved(form, home):
    rotate(home, *READABLE[form])
    assert validate(home.parent).incident.out == (1,)
    validator = LiveValidator(open_recording([str(home.parent)]))
    list(validator.poll_events())
    assert validator.finish().incident.out == (1,)


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize("has_older_log", [False, True])
@pytest.mark.parametrize("form", UNREADABLE)
def test_unread_newest_log_is_never_healthy(form, has_older_log, home):
    suffix, content, reason = UNREADABLE[form]
    rotate(home, suffix, content)
    if not has_older_log:
        (home / "zookeeper.log.1").unlink()
    text = describe_unusable(home)
    assert text.startswith(f"{home}/zookeeper.log{suffix}")
    assert reason in text


def list_unread_forms(content):
    return {".xz": xz(content), ".gz": gzip.compress(content)[:-50], "": bytes(range(256))}


@pytest.mark.parametrize("name", ["zookeeper.log.1", "zookeeper.log.2026-02-01"])
@pytest.mark.parametrize("suffix", [".xz", ".gz", ""])
def test_unread_older_log_may_show_a_loss(suffix, name, home):
    (home / f"{name}{suffix}").write_bytes(list_unread_forms(HEALTHY)[suffix])
    assert describe_unusable(home).startswith(f"{home}/{name}{suffix}")


@pytest.mark.parametrize("name", ["zookeeper-gc.log", "gc.log.0"])
@pytest.mark.parametrize("suffix", [".xz", ".gz", ""])
def test_unread_unrelated_log_is_only_noted(suffix, name, home):
    lines = b"".join(
        b"[2026-03-01T04:00:30.000+0000][gc] GC(%d) Pause Young\n" % index for index in range(99)
    )
    (home / f"{name}{suffix}").write_bytes(list_unread_forms(lines)[suffix])
    outcome = validate(home.parent)
    assert outcome.status is Status.HEALTHY
    assert any(name in remark for remark in outcome.remarks)


@pytest.mark.parametrize(
    "content",
    [b"", b"\n", ROUTINE, b"\tat a.B.run(B.java:1)\n", b"OpenJDK 64-Bit Server VM warning: no large pages\n"],
    ids=["empty", "blank", "routine", "stack frame", "JVM warning"],
)
def test_newest_log_may_have_nothing_to_report(content, home):
    rotate(home, "", content)
    assert validate(home.parent).status is Status.HEALTHY


PACKERS = {
    "zookeeper.log.bak.xz": xz,
    "zookeeper.log.xz": xz,
    "zookeeper.log.1.xz": xz,
    "zookeeper-2026-03-02.log.xz": xz,
    "zookeeper.log.2026-02.bz2": bz2.compress,
    "zookeeper.log-1772337600.zst": lambda content: bytes(cramjam.zstd.compress(content)),
    "zookeeper-server-10.0.0.1.log.lz4": lambda content: bytes(cramjam.lz4.compress(content)),
    "zookeeper-gc-prod.out.xz": xz,
    "journal.xz": xz,
    "../compose.log.xz": xz,
    "logs.tar.bz2": lambda content: bz2.compress(tar(content)),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", PACKERS)
def test_a_compressed_log_matters_whatever_its_name(name, home):
    (home / name).write_bytes(PACKERS[name](HEALTHY))
    assert f"{name.removeprefix('../')}: may be a server's log" in describe_unusable(home)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "unread", "content"),
    [
        ("zookeeper.log", "zookeeper.log.gz", gzip.compress(HEALTHY + OUTAGE)[:-300]),
        ("zookeeper.log", "zookeeper.log.xz", xz(HEALTHY)[:-20]),
        ("zookeeper.log", "zookeeper-2026-03-02.log.gz", gzip.compress(OUTAGE)[:-50]),
        ("zookeeper.1.log", "zookeeper.2.log.gz", gzip.compress(OUTAGE)[:60]),
        ("zookeeper.log.1", "zookeeper.log-20260301.7z", b"7z\xbc\xaf"),
        ("zookeeper.log.1", "zookeeper.log.xz", xz(HEALTHY)),
        ("zookeeper.log", "zookeeper-02-28-2026-1.log.7z", b"7z\xbc\xaf"),
        ("zookeeper.log", "zookeeper.7z", b"7z\xbc\xaf"),
        ("zookeeper.log", "logs.tar.zst", b"\x28\xb5\x2f\xfd"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_name_does_not_dismiss_a_file_that_may_be_a_log(read, unread, content, home):
    (home / "zookeeper.log").rename(home / read)
    (home / unread).write_bytes(content)
    assert describe_unusable(home).startswith(str(home / unread))


UNRELATED = {
    "._zookeeper.log": b"\0\5\x16\7\0\2\0\0Mac OS X",
    "._zookeeper.log.gz": b"\0\5\x16\7\0\2\0\0Mac OS X",
    ".zookeeper.log.swp": b"b0VIM 8.2\0\0\0",
    "dmesg.log.gz": b"",
    "kern.log.2.xz": xz(b""),
    "zookeeper.log.1.gz": gzip.compress(b""),
    "dmesg.log.xz": xz(b"04:05:00 eth0: link up\n"),
    "zookeeper_gclog.log.xz": xz(b"GC"),
    "zookeeper.jar": b"PK\3\4\0",
}


@pytest.mark.parametrize("name", UNRELATED)
def test_unrelated_file_keeps_the_status(name, home):
    (home / name).write_bytes(UNRELATED[name])
    assert validate(home.parent).status is Status.HEALTHY


@pytest.mark.slow
@pytest.mark.parametrize("current", [[], ["zookeeper.log"]], ids=["rotated", "current"])
@pytest.mark.parametrize("indexes", [(1, 2), (2, 1), (9, 10)], ids=str)
def test_timestamps_decide_the_direction_of_indexes(indexes, current, home):
    names = [f"zookeeper.{index}.log" for index in indexes] + current
    (home / "zookeeper.log").unlink()
    for name, content in zip(names, (HEALTHY, OUTAGE, ROUTINE), strict=False):
        (home / name).write_bytes(content)
    (logs,) = open_recording([str(home.parent)]).files.logs[1].values()
    assert [log.basename for log in logs] == names
    outcome = validate(home.parent)
    assert outcome.incident.out == (1,)
    assert not any("missing" in remark for remark in outcome.remarks)


def test_current_file_stays_last_after_a_clock_step(home):
    rotate(home, "", OUTAGE.replace(b" 04:", b" 03:"))
    (logs,) = open_recording([str(home.parent)]).files.logs[1].values()
    assert [log.basename for log in logs] == ["zookeeper.log.1", "zookeeper.log"]


DAMAGED_ENDS = {
    "CR after LF": HEALTHY + b"\tat x\n" * 4000 + OUTAGE.replace(b"\n", b"\r"),
    "another encoding": HEALTHY + bytes(range(128, 256)),
    "one line": HEALTHY + OUTAGE.replace(b"\n", b" "),
}


@pytest.mark.slow
@pytest.mark.parametrize("form", DAMAGED_ENDS)
def test_unread_end_matters_only_in_the_newest_log(form, home):
    (home / "zookeeper.log").write_bytes(DAMAGED_ENDS[form])
    assert describe_unusable(home).startswith(f"{home}/zookeeper.log: the end of the log has ")
    rotate(home, "", ROUTINE)
    assert validate(home.parent).status is Status.HEALTHY


@pytest.mark.slow
@pytest.mark.parametrize("data", [gzip.compress(OUTAGE), bytes(500)], ids=["gzip", "NUL"])
@pytest.mark.parametrize("rest", [b"", b"\n" + ROUTINE], ids=["end", "middle"])
def test_binary_data_matters_in_any_part_of_a_log(data, rest, home):
    (home / "zookeeper.log").write_bytes(HEALTHY + data + rest)
    assert describe_unusable(home).startswith(f"{home}/zookeeper.log: ")
    rotate(home, "", ROUTINE)
    assert describe_unusable(home).startswith(f"{home}/zookeeper.log.1: ")


@pytest.mark.slow
@pytest.mark.parametrize("path", ["\0", "\0\ufffd\ufffd\ufffd\ufffd\0\0\0\2/a\0\0"], ids=["create", "check"])
def test_the_bytes_that_zookeeper_logs_as_the_path_of_a_multi_are_text(path, home):
    line = (
        "2026-03-01 04:00:30,000 [myid:1] - TRACE [main:ZooTrace@90] - :Psessionid:0x1 type:multi cxid:0x4 "
        f"zxid:0xfffffffffffffffe txntype:unknown reqpath:{path}\n"
    )
    (home / "zookeeper.log").write_bytes(HEALTHY + line.encode() * 200)
    assert validate(home.parent).status is Status.HEALTHY


@pytest.mark.slow
def test_unread_end_of_a_large_gzipped_log_matters(home):
    noise = b"".join(
        ROUTINE[:-1] + Random(index).randbytes(500).hex().encode() + b"\n" for index in range(5000)
    )
    rotate(home, ".gz", gzip.compress(ROUTINE + noise + OUTAGE.replace(b"\n", b" "), 1))
    assert "zookeeper.log.gz: the end of the log has " in describe_unusable(home)


@pytest.mark.slow
def test_broken_link_matters_only_as_a_server_log(home):
    (home / "gc.log").symlink_to("nowhere")
    assert validate(home.parent).status is Status.HEALTHY
    (home / "zookeeper.log").rename(home / "zookeeper.log.1")
    (home / "zookeeper.log").symlink_to("nowhere")
    assert "zookeeper.log: the target of the symbolic link is missing" in describe_unusable(home)


START = b"ZooKeeper JMX enabled by default\nUsing config: /conf/zoo.cfg\n"
ENTRY_POINT = b"zookeeper 15:49:39.31 INFO  ==> ** Starting ZooKeeper **\n/opt/java/bin/java\n"
NO_LOGGER = b"SLF4J: Defaulting to no-operation (NOP) logger implementation\n"
WARNING = (
    b"[2026-03-01 04:00:30,000] WARN No such ticket (org.apache.zookeeper.server.auth.Tickets)\n"
    b"java.io.IOException: Broken pipe\n\tat a.B.run(B.java:1)\n"
)
SILENT = {
    "start script": START,
    "entry point": b"uid=1000(zookeeper)\n" + ENTRY_POINT + START,
    "two starts": (ENTRY_POINT + START) * 2,
    "no logger": NO_LOGGER,
    "journal": b"Mar 01 04:00:00 a systemd[1]: Started zookeeper.\nMar 01 04:00:01 a java[7]: " + NO_LOGGER,
    "warning": START + WARNING,
    "only warnings": WARNING * 2,
}


@pytest.mark.parametrize("form", SILENT)
def test_silent_output_is_a_log_without_lines(form, home):
    (home / "zookeeper.log").write_bytes(SILENT[form])
    recording = open_recording([str(home.parent)])
    assert recording.files.silent_logs == [str(home / "zookeeper.log")]
    assert (recording.read_errors, recording.files.unrecognized) == ((), [])
    with pytest.raises(UsageError, match="logged nothing at the level INFO"):
        open_recording([str(home)])


@pytest.mark.parametrize(
    "content",
    [
        START + b"Killed\n",
        START + WARNING + b"Segmentation fault\n",
        START + b"java.io.IOException: No space left on device\n",
        b"04:01:00 INFO lost the connection\n" + START,
        ENTRY_POINT,
    ],
)
def test_output_with_unknown_text_is_not_silent(content, home):
    (home / "zookeeper.log").write_bytes(content)
    assert "has no ZooKeeper log line" in describe_unusable(home)
