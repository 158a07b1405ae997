"""The manual lists every fixed limit, and input past a limit is refused by its name."""

import io
import re
import tarfile
import zipfile
from pathlib import Path

import pytest

from zabcheck import input_limits
from zabcheck.checker import UsageError
from zabcheck.formats import json_entries
from zabcheck.formats.streams import source
from zabcheck.formats.streams.seekable_gzip import SeekableGzipReader
from zabcheck.formats.streams.source import Source, read_whole, source_from_bytes, walk_sources
from zabcheck.gate.config import read_gate_file
from zabcheck.gate.matrix import expand_tables
from zabcheck.input_limits import (
    ARCHIVE_MEMBERS,
    GATE_CHECKS,
    GATE_FILE_SIZE,
    GATE_NESTING,
    ITF_CONTAINERS,
    ITF_NESTING,
    JSON_LINE_LENGTH,
    MEMBER_NAME_LENGTH,
    InputLimit,
)
from zabcheck.traces.readers import client_history, itf

PAGE = Path(__file__).parents[1] / "docs/reference/limits.md"
ARCHIVE_NAMES = ["a.zip", "a.tar", "a.tar.gz"]
CHECK = '[[check]]\nmodel = "zab"\nexpect = "holds"\n'
HUNDRED = list(range(1, 101))
ENTRY = b'{"client":"a","op":"connect"}'


def refused_by(limit):
    return pytest.raises(UsageError, match=re.escape(f"the limit on {limit.name} ({limit.amount})"))


def test_page_matches_the_code():
    table = PAGE.read_text(encoding="utf-8").partition("| Limit | Maximum |")[2]
    limits = [limit for limit in vars(input_limits).values() if isinstance(limit, InputLimit)]
    assert re.findall(r"^\| (\w.*?) \| (.+?) \|", table, re.MULTILINE) == [
        (limit.name, limit.amount) for limit in limits
    ]


def write_archive(path, members):
    if path.suffix == ".zip":
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
            for name, data in members.items():
                archive.writestr(name, data)
        return path
    with tarfile.open(path, "w:gz" if path.suffix == ".gz" else "w") as archive:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            archive.addfile(info, io.BytesIO(data))
    return path


@pytest.mark.parametrize("name", ARCHIVE_NAMES)
def test_archive_with_too_many_members_yields_none(name, tmp_path, monkeypatch):
    limit = ARCHIVE_MEMBERS._replace(maximum=3)
    monkeypatch.setattr(source, "ARCHIVE_MEMBERS", limit)
    assert len(list(walk_sources(write_archive(tmp_path / name, dict.fromkeys("abc", b""))))) == 3
    with refused_by(limit):
        next(walk_sources(write_archive(tmp_path / name, dict.fromkeys("abcd", b""))))


@pytest.mark.parametrize("name", ARCHIVE_NAMES)
def test_deeply_nested_member_is_refused(name, tmp_path):
    with refused_by(MEMBER_NAME_LENGTH):
        next(walk_sources(write_archive(tmp_path / name, {"a": b"", "a/" * 3000 + "b": b""})))


def test_zip_members_are_limited_in_total(tmp_path, monkeypatch):
    limit = source.DECOMPRESSED_SIZE._replace(maximum=1500)
    monkeypatch.setattr(source, "DECOMPRESSED_SIZE", limit)
    with refused_by(limit):
        next(walk_sources(write_archive(tmp_path / "a.zip", dict.fromkeys("ab", bytes(1000)))))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a.zip", "a.tar.gz"])
def test_work_for_archive_members_is_linear(name, tmp_path, monkeypatch):
    """Work is counted as parsed zip headers and decompressed bytes, because time depends on the machine."""
    work = []
    parse, decompress = zipfile.ZipInfo.__init__, SeekableGzipReader._decompress  # noqa: SLF001

    def count_bytes(reader, size):
        data = decompress(reader, size)
        work.append(len(data))
        return data

    monkeypatch.setattr(zipfile.ZipInfo, "__init__", lambda *args, **kw: work.append(1) or parse(*args, **kw))
    monkeypatch.setattr(SeekableGzipReader, "_decompress", count_bytes)

    def measure(count):
        members = {str(number): str(number).encode() * 9 for number in range(count)}
        path = write_archive(tmp_path / name, members)
        work.clear()
        for member in list(walk_sources(path)):
            for _ in range(2):
                with member.open() as stream:
                    assert stream.read() == members[member.basename]
        return sum(work)

    assert 0 < measure(300) <= 12 * measure(30)


def test_members_of_a_gzipped_tar_can_be_read_in_any_order_and_at_once(tmp_path):
    members = {name: name.encode() * 400_000 for name in "abc"}
    sources = list(walk_sources(write_archive(tmp_path / "a.tar.gz", members)))
    with sources[2].open() as c, sources[0].open() as a, sources[1].open() as b:
        halves = [stream.read(300_000) for stream in (c, a, b)]
        contents = [half + stream.read() for half, stream in zip(halves, (c, a, b), strict=True)]
    assert contents == [members[name] for name in "cab"]


@pytest.mark.parametrize("size", [4, None])
def test_whole_file_is_read_up_to_its_limit(size):
    file = Source("f", size, source_from_bytes("f", b"abcd").open)
    assert read_whole(file, InputLimit("size", 4)) == b"abcd"
    with refused_by(InputLimit("size", 3)):
        read_whole(file, InputLimit("size", 3))


@pytest.mark.parametrize("start", [b"", b"# ", b'{"client":"'])
def test_long_history_line_is_refused_before_it_is_read(start, monkeypatch):
    monkeypatch.setattr(json_entries, "MAX_LINE_BYTES", 100)
    stream = io.BytesIO(ENTRY + b"\n" + start + b" " * 10_000)
    with refused_by(JSON_LINE_LENGTH):
        list(client_history.read_client_history(stream, "h"))
    assert stream.tell() < 200


def test_history_array_may_be_longer_than_a_line(monkeypatch):
    monkeypatch.setattr(json_entries, "MAX_LINE_BYTES", 100)
    stream = io.BytesIO(b"[" + b", ".join([ENTRY] * 20) + b"]")
    assert len(list(client_history.read_client_history(stream, "h"))) == 20


@pytest.mark.parametrize(
    ("limit", "value"),
    [
        (ITF_CONTAINERS, b"[" + b"[]," * ITF_CONTAINERS.maximum + b"1]"),
        (ITF_NESTING, b"[" * 300 + b"]" * 300),
        (ITF_NESTING, b"[" * 100_000 + b"]" * 100_000),
    ],
    ids=["wide", "deep", "deeper than the decoder's stack"],
)
def test_oversize_itf_value_is_refused(limit, value):
    with refused_by(limit):
        list(itf.read_itf_trace(b'{"states":[{"x":' + value + b"}]}", "t"))


GATE_FILES = {
    "deep list": (GATE_NESTING, f"{CHECK}servers = {'[' * 100_000}{']' * 100_000}"),
    "list just too deep": (GATE_NESTING, f"{CHECK}servers = {'[' * 32}1{']' * 32}"),
    "deep inline table": (GATE_NESTING, f"{CHECK}servers = {'{a = ' * 100}1{'}' * 100}"),
    "dotted key": (GATE_NESTING, f"{CHECK}{'a.' * 100_000}a = 1"),
    "quoted table name": (GATE_NESTING, "[" + '"a b" . ' * 50_000 + "a]"),
    "long comment": (GATE_FILE_SIZE, CHECK + "#" * 2**20),
    "wide matrix": (GATE_CHECKS, CHECK + "".join(f"{key} = {HUNDRED}\n" for key in "abcdef")),
    "many tables": (GATE_CHECKS, f"{CHECK}epochs = {HUNDRED}\n" * 101),
    "many models": (
        GATE_CHECKS,
        CHECK.replace('"zab"', '["zab", "zab"]') + f"epochs = {HUNDRED}\nrestarts = {HUNDRED}",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", GATE_FILES)
def test_oversize_gate_file_is_refused(name, tmp_path):
    limit, text = GATE_FILES[name]
    (tmp_path / "gate.toml").write_text(text)
    with refused_by(limit):
        expand_tables(read_gate_file(tmp_path / "gate.toml").tables, 2**30)
