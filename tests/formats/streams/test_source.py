"""Sources for files and archive members, including corrupt and malicious input."""

from __future__ import annotations

import errno
import gzip
import io
import os
import re
import socket
import tarfile
import zipfile
from pathlib import Path
from random import Random
from struct import pack
from typing import TYPE_CHECKING

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.zookeeper_files import damaged, memory_of
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams import source as module
from zabcheck.formats.streams.source import Source, walk_sources

if TYPE_CHECKING:
    from collections.abc import Iterator

CONTENT = bytes(range(256)) * 20


def make_tar(members: dict[str, bytes], mode: str = "w") -> bytes:
    file = io.BytesIO()
    with tarfile.open(fileobj=file, mode=mode) as archive:  # type: ignore[call-overload]
        for name, content in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return file.getvalue()


def make_zip(members: dict[str, bytes], method: int = zipfile.ZIP_DEFLATED) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", method) as archive:
        for name, content in members.items():
            archive.writestr(name, content)
    return file.getvalue()


def read_all(source: Source) -> bytes:
    with source.open() as stream:
        return stream.read()


def get_relative_name(source: Source, path: Path) -> str:
    return source.name.removeprefix(f"{path}/")


def list_names(path: Path) -> list[str]:
    return [get_relative_name(source, path) for source in walk_sources(path)]


MEMBERS = {
    "version-2/log.2": CONTENT,
    "version-2/log.1": b"",
    "version-2/snapshot.0.gz": gzip.compress(CONTENT),
}


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "s1").mkdir()
    (tmp_path / "s1" / "myid").write_bytes(b"1\n")
    (tmp_path / "s1" / "a.log.gz").write_bytes(gzip.compress(CONTENT) + gzip.compress(b"more"))
    (tmp_path / "s1" / "a.tar").write_bytes(make_tar(MEMBERS))
    (tmp_path / "s1" / "b.tar.gz").write_bytes(make_tar(MEMBERS, "w:gz"))
    (tmp_path / "s1" / "c.TGZ").write_bytes(make_tar(MEMBERS, "w:gz"))
    (tmp_path / "s1" / "d.zip").write_bytes(make_zip({"empty/": b"", **MEMBERS}))
    (tmp_path / "s1.5").mkdir()
    (tmp_path / "s1.5" / "x").write_bytes(b"")
    return tmp_path


def test_walk_yields_files_and_members_in_order(folder: Path) -> None:
    archives = [
        f"s1/{name}/{member}" for name in ("a.tar", "b.tar.gz", "c.TGZ", "d.zip") for member in MEMBERS
    ]
    assert list_names(folder) == ["s1/a.log.gz", *archives, "s1/myid", "s1.5/x"]


def test_sources_have_correct_contents_and_sizes(folder: Path) -> None:
    sources = {get_relative_name(source, folder): source for source in walk_sources(folder)}
    assert read_all(sources["s1/a.log.gz"]) == CONTENT + b"more"
    assert sources["s1/a.log.gz"].size is None
    assert (read_all(sources["s1/myid"]), sources["s1/myid"].size) == (b"1\n", 2)
    for archive in ("a.tar", "b.tar.gz", "c.TGZ", "d.zip"):
        for member, packed in MEMBERS.items():
            source = sources[f"s1/{archive}/{member}"]
            gzipped = member.endswith(".gz")
            assert source.size == (None if gzipped else len(packed))
            assert read_all(source) == (CONTENT if gzipped else packed)
            assert source.basename == member.rpartition("/")[2]
            assert read_all(source) == read_all(source)


def test_walk_accepts_a_single_file_or_archive(folder: Path) -> None:
    assert [s.name for s in walk_sources(folder / "s1" / "myid")] == [f"{folder}/s1/myid"]
    assert list_names(folder / "s1" / "a.tar") == list(MEMBERS)


def test_closing_a_stream_releases_all_descriptors(folder: Path) -> None:
    opened = Path("/dev/fd")
    before = len(list(opened.iterdir()))
    streams = []
    for source in walk_sources(folder):
        streams.append(source.open())
        streams[-1].read(10)
        streams[-1].close()
    assert len(list(opened.iterdir())) == before


def test_member_can_be_read_in_small_chunks(folder: Path) -> None:
    for source in walk_sources(folder / "s1" / "b.tar.gz"):
        with source.open() as stream:
            pieces = iter(lambda stream=stream: stream.read(7), b"")  # type: ignore[misc]
            assert b"".join(pieces) == read_all(source)


def test_missing_or_invalid_path_is_unreadable(tmp_path: Path) -> None:
    with pytest.raises(UnreadableError, match="No such file"):
        list_names(tmp_path / "nowhere")
    with pytest.raises(UnreadableError, match="null"):
        list_names(tmp_path / "a\0b")


def test_file_deleted_after_walk_is_unreadable(folder: Path) -> None:
    sources = list(walk_sources(folder / "s1"))
    for path in (folder / "s1").iterdir():
        path.unlink()
    for source in sources:
        with pytest.raises(UnreadableError, match="No such file"):
            source.open()


def test_unreadable_subdirectory_is_skipped_only_if_collected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An unreadable root directory always raises."""
    for name in ("s1", "s2"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "myid").write_text("1")
    entries = Path.iterdir

    def iterdir(folder: Path) -> Iterator[Path]:
        if folder.name == "s1":
            raise PermissionError(errno.EACCES, os.strerror(errno.EACCES))
        return entries(folder)

    monkeypatch.setattr(Path, "iterdir", iterdir)
    unread: list[str] = []
    assert [source.basename for source in walk_sources(tmp_path, unread)] == ["myid"]
    assert unread == [f"{tmp_path}/s1: Permission denied"]
    with pytest.raises(UnreadableError, match="s1: Permission denied"):
        list(walk_sources(tmp_path))
    with pytest.raises(UnreadableError, match="s1: Permission denied"):
        list(walk_sources(tmp_path / "s1", unread))


def test_member_names_with_path_traversal_are_not_extracted(tmp_path: Path) -> None:
    outside = {"../../secret": b"1", "/etc/passwd": b"2"}
    (tmp_path / "a.tar").write_bytes(make_tar(outside))
    (tmp_path / "b.zip").write_bytes(make_zip(outside))
    sources = list(walk_sources(tmp_path))
    assert [get_relative_name(source, tmp_path) for source in sources] == [
        "a.tar/../../secret",
        "a.tar//etc/passwd",
        "b.zip/../../secret",
        "b.zip//etc/passwd",
    ]
    assert [read_all(source) for source in sources] == [b"1", b"2", b"1", b"2"]
    assert sorted(path.name for path in tmp_path.iterdir()) == ["a.tar", "b.zip"]


def test_links_out_of_archives_are_broken_and_devices_are_skipped(tmp_path: Path) -> None:
    with tarfile.open(tmp_path / "a.tar", "w") as archive:
        for kind in (tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.FIFOTYPE, tarfile.CHRTYPE, tarfile.DIRTYPE):
            info = tarfile.TarInfo(f"x{kind.decode()}")
            info.type = kind
            info.linkname = "/etc/passwd"
            archive.addfile(info)
    link = zipfile.ZipInfo("y")
    link.external_attr = 0o120777 << 16
    with zipfile.ZipFile(tmp_path / "b.zip", "w") as packed:
        packed.writestr(link, "/etc/passwd")
    assert list_names(tmp_path) == ["a.tar/x2", "a.tar/x1", "b.zip/y"]
    for source in walk_sources(tmp_path):
        with pytest.raises(UnreadableError, match="link"):
            source.open()


def test_links_within_an_archive_are_followed(tmp_path: Path) -> None:
    (tmp_path / "in/real").mkdir(parents=True)
    (tmp_path / "in/real/file").write_bytes(b"1")
    (tmp_path / "in/same").hardlink_to(tmp_path / "in/real/file")
    (tmp_path / "in/current").symlink_to("real")
    (tmp_path / "in/link").symlink_to("current/file")
    with tarfile.open(tmp_path / "a.tar", "w") as archive:
        archive.add(tmp_path / "in", ".")
    contents = {source.basename: read_all(source) for source in walk_sources(tmp_path / "a.tar")}
    assert contents == {"file": b"1", "link": b"1", "same": b"1"}


def test_reads_sparse_tar_member(tmp_path: Path) -> None:
    header = tarfile.TarInfo("log.1")
    header.type = tarfile.GNUTYPE_SPARSE
    header.size = 4
    block = bytearray(header.tobuf(tarfile.GNU_FORMAT))
    block[386:410] = b"%011o\0%011o\0" % (1000, 4)  # four bytes of data at 1000
    block[483:495] = b"%011o\0" % 5000  # the size with the holes
    block[148:156] = b"%06o\0 " % (sum(block[:148]) + 8 * 32 + sum(block[156:]))
    (tmp_path / "a.tar").write_bytes(bytes(block) + b"data" + bytes(508) + bytes(1024))
    (source,) = walk_sources(tmp_path)
    assert (source.size, read_all(source)) == (5000, bytes(1000) + b"data" + bytes(3996))


def test_symlink_cycles_are_visited_once(tmp_path: Path) -> None:
    (tmp_path / "in" / "a").mkdir(parents=True)
    (tmp_path / "in" / "a" / "file").write_bytes(b"")
    (tmp_path / "in" / "a" / "up").symlink_to(tmp_path / "in")
    (tmp_path / "in" / "self").symlink_to("self")
    (tmp_path / "in" / "nowhere").symlink_to("missing")
    (tmp_path / "in" / "out").symlink_to(tmp_path / "out")
    (tmp_path / "out").mkdir()
    (tmp_path / "out" / "again").symlink_to(tmp_path / "out")
    (tmp_path / "out" / "back").symlink_to(tmp_path / "in")
    (tmp_path / "out" / "file").write_bytes(b"")
    (tmp_path / "out" / "link").symlink_to("file")
    assert list_names(tmp_path / "in") == ["a/file", "nowhere", "out/file", "out/link", "self"]


def test_pipes_devices_and_sockets_are_not_opened(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "null").symlink_to("/dev/zero")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(os.path.relpath(tmp_path / "socket"))
        assert list_names(tmp_path) == []


def test_file_replaced_by_pipe_is_rejected_without_blocking(tmp_path: Path, golden) -> None:
    (tmp_path / "a").write_bytes(b"")
    (source,) = walk_sources(tmp_path)
    (tmp_path / "a").unlink()
    os.mkfifo(tmp_path / "a")
    with pytest.raises(UnreadableError) as error:
        source.open()
    golden(error.value)


@pytest.mark.linux("a file name that is not UTF-8")
def test_control_characters_in_names_are_escaped(tmp_path: Path) -> None:
    (tmp_path / "\x1b[31m\n").write_bytes(b"")
    (tmp_path / "\udcff").write_bytes(b"")
    (tmp_path / "a.tar").write_bytes(make_tar({"\x1b": b""}))
    assert list_names(tmp_path) == ["\\x1b[31m\\n", "a.tar/\\x1b", "\\udcff"]


def mask_sizes(error: object) -> str:
    """Mask offsets and sizes, which depend on the version of zlib."""
    return re.sub(r"(?<=at byte )\d+|[\d,]+ (?:bytes|KiB)(?=\))", "N", str(error))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a.gz", "a.tar.gz", "a.zip", "b.tar", "c.tar"])
def test_decompression_bomb_is_rejected_in_bounded_memory(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, golden
) -> None:
    monkeypatch.setattr(module, "MIN_DECOMPRESSION_LIMIT", 10_000)
    zeros = bytes(10_000_000)
    twice = gzip.compress(gzip.compress(zeros))
    data = {
        "a.gz": gzip.compress(zeros),
        "a.tar.gz": make_tar({"x": zeros}, "w:gz"),
        "a.zip": make_zip({"x": zeros}),
        "b.tar": make_tar({"x.gz": gzip.compress(zeros)}),
        "c.tar": make_tar({"x.gz": twice}),
    }[name]
    (tmp_path / name).write_bytes(data)

    def run() -> None:
        for source in walk_sources(tmp_path):
            with source.open() as stream:
                while stream.read(1000):
                    pass

    if name == "c.tar":  # only one layer is decompressed
        run()
        return

    errors = []

    def expect_rejection() -> None:
        with pytest.raises(UnreadableError) as raised:
            run()
        errors.append(str(raised.value))

    assert memory_of(expect_rejection) < 2**23
    golden(mask_sizes(errors[-1]))


def test_absolute_limit_applies_only_to_compressed_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, golden
) -> None:
    monkeypatch.setattr(module, "MAX_DECOMPRESSED_SIZE", 1000)
    (tmp_path / "a.gz").write_bytes(gzip.compress(Random(0).randbytes(2000)))
    (tmp_path / "b").write_bytes(bytes(2000))
    packed, plain = walk_sources(tmp_path)
    with pytest.raises(UnreadableError) as error:
        read_all(packed)
    golden(error.value)
    assert len(read_all(plain)) == 2000


@pytest.mark.slow
def test_preallocated_log_is_not_treated_as_a_bomb(tmp_path: Path) -> None:
    (tmp_path / "a.tar.gz").write_bytes(make_tar({"log.1": bytes(2**25), "log.2": b"x"}, "w:gz"))
    assert [source.size for source in walk_sources(tmp_path)] == [2**25, 1]
    assert read_all(list(walk_sources(tmp_path))[1]) == b"x"


@pytest.mark.parametrize("kind", [tarfile.XHDTYPE, tarfile.GNUTYPE_LONGNAME])
def test_oversized_tar_name_is_rejected_before_reading(kind: bytes, tmp_path: Path, golden) -> None:
    info = tarfile.TarInfo("x")
    info.type = kind
    info.size = 2**30
    (tmp_path / "a.tar").write_bytes(info.tobuf() + bytes(3 * 2**20))

    errors = []

    def expect_rejection() -> None:
        with pytest.raises(UnreadableError) as error:
            list_names(tmp_path)
        errors.append(error.value)

    assert memory_of(expect_rejection) < 4 * 2**20
    golden(errors[0])


@pytest.mark.slow
def test_unsupported_or_encrypted_zip_member_is_rejected(tmp_path: Path, golden) -> None:
    (tmp_path / "a.zip").write_bytes(make_zip({"x": b"1"}, zipfile.ZIP_LZMA))
    (source,) = walk_sources(tmp_path)
    with pytest.raises(UnreadableError) as error:
        source.open()
    golden(error.value)
    data = bytearray(make_zip({"x": b"1"}))
    data[6] |= 1
    data[data.index(b"PK\1\2") + 8] |= 1
    (tmp_path / "a.zip").write_bytes(data)
    (source,) = walk_sources(tmp_path)
    with pytest.raises(UnreadableError, match="encrypted"):
        source.open()


VALID_ARCHIVES = {
    "a.tar": make_tar(MEMBERS),
    "a.tar.gz": make_tar(MEMBERS, "w:gz"),
    "a.zip": make_zip(MEMBERS),
    "a.gz": gzip.compress(CONTENT),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", VALID_ARCHIVES)
@given(data=st.data())
def test_corrupt_archive_is_read_or_rejected_in_bounded_memory(
    name: str, tmp_path_factory: pytest.TempPathFactory, data: st.DataObject
) -> None:
    path = tmp_path_factory.mktemp("fuzz") / name
    path.write_bytes(data.draw(damaged(VALID_ARCHIVES[name])))

    def run() -> None:
        try:
            for source in walk_sources(path):
                read_all(source)
        except UnreadableError:
            pass

    assert memory_of(run) < 2**23


def test_truncated_gzip_error_names_the_file(tmp_path: Path, golden) -> None:
    (tmp_path / "a.gz").write_bytes(gzip.compress(Random(0).randbytes(5000))[:3000])
    (tmp_path / "b.tar.gz").write_bytes(make_tar({"x": Random(0).randbytes(5000)}, "w:gz")[:3000])
    sources = walk_sources(tmp_path)
    with pytest.raises(UnreadableError) as raised:
        read_all(next(sources))
    golden(mask_sizes(raised.value))
    with pytest.raises(UnreadableError, match=r"b\.tar\.gz"):
        list(sources)
    (tmp_path / "b.tar.gz").write_bytes(b"not gzip")
    with pytest.raises(UnreadableError, match="incorrect header"):
        list_names(tmp_path / "b.tar.gz")


@pytest.mark.parametrize("size", [30, 3000], ids=["in the first header", "in a member"])
def test_truncated_archive_is_closed(tmp_path, monkeypatch, size):
    opened, open_file = [], module._open_regular_file  # noqa: SLF001 - only this call shows the file
    monkeypatch.setattr(
        module, "_open_regular_file", lambda *args: opened.append(open_file(*args)) or opened[-1]
    )
    (tmp_path / "a.tar.gz").write_bytes(make_tar({"x": Random(0).randbytes(5000)}, "w:gz")[:size])
    with pytest.raises(UnreadableError) as raised:  # its traceback keeps the files from being collected
        list(walk_sources(tmp_path))
    assert {file.closed for file in opened} == {True}, raised.value


def test_declared_member_size_is_not_allocated(tmp_path: Path) -> None:
    data = bytearray(make_zip({"x": bytes(100)}, zipfile.ZIP_STORED))
    at = data.index(b"PK\1\2")
    data[at + 20 : at + 28] = pack("<II", 2**32 - 2, 2**32 - 2)
    (tmp_path / "a.zip").write_bytes(data)

    def expect_rejection() -> None:
        with pytest.raises(UnreadableError):
            [read_all(source) for source in walk_sources(tmp_path)]

    assert memory_of(expect_rejection) < 2**23
