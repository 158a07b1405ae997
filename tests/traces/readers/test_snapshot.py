"""Reading valid snapshots, and detecting those that a server would skip."""

from __future__ import annotations

import gzip
from struct import pack
from typing import TYPE_CHECKING

import pytest
from hypothesis import given

from tests.traces.zookeeper_files import (
    ACL,
    SESSION,
    compress_with_snappy,
    cut,
    damaged,
    events,
    kinds,
    memory_of,
    node,
    snapshot,
    vector,
)
from zabcheck.formats.disk.snapshot import SnapshotNode, SnapshotReader, SnapshotTrailer, StatPersisted
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes, walk_sources
from zabcheck.traces.event import Snapshot, Unrecognised
from zabcheck.traces.readers.disks.data_dir import read_snapshot
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from pathlib import Path

NAME = "snapshot.5"


def test_reads_nodes_and_sessions() -> None:
    nodes = SnapshotReader(
        source_from_bytes(NAME, snapshot(node("", b""), node("/a", None, 7, SESSION), last_zxid=11))
    )
    assert list(nodes)[1] == SnapshotNode(
        "/a", None, -1, StatPersisted(7, 8, 5, 6, 1, 2, 3, SESSION - 2**64, 9)
    )
    assert nodes.sessions == {SESSION - 2**64: 4000}
    assert nodes.trailer == SnapshotTrailer(9, -77, 11)
    assert [result.data for result in SnapshotReader(source_from_bytes(NAME, snapshot()))] == [b"", b"value"]


@pytest.mark.parametrize("digest_zxid", [None, 0, 9])
@pytest.mark.parametrize("last_zxid", [None, 11])
def test_trailer_sections_are_optional(digest_zxid: int | None, last_zxid: int | None) -> None:
    (result,) = events(read_snapshot, NAME, snapshot(digest_zxid=digest_zxid, last_zxid=last_zxid))
    assert isinstance(result, Snapshot)
    assert (result.zxid, result.valid) == (5, True)
    assert (result.digest_zxid, result.digest) == ((9, -77) if digest_zxid else (None, None))


@pytest.mark.parametrize("digest_zxid", [None, 9])
@pytest.mark.parametrize("last_zxid", [None, 11])
def test_they_are_optional_in_a_compressed_snapshot_too(digest_zxid, last_zxid):
    content = compress_with_snappy(snapshot(digest_zxid=digest_zxid, last_zxid=last_zxid))
    (result,) = events(read_snapshot, f"{NAME}.snappy", content)
    assert (result.valid, result.digest_zxid) == (True, digest_zxid)


def test_truncated_snapshot_is_invalid() -> None:
    """The exceptions are the positions at which an older release ends the file."""
    ends = [len(snapshot(digest_zxid=None)), len(snapshot())]
    for part in cut(snapshot(last_zxid=11)):
        first, *more = events(read_snapshot, NAME, part)
        assert isinstance(first, Snapshot)
        assert first.valid == (len(part) in ends)
        assert kinds(more) == ([] if len(part) in ends else ["Unrecognised"])


def test_trailing_data_must_end_with_a_seal(golden) -> None:
    """A later release may append another sealed section. Any other trailing data makes ZooKeeper skip the file."""
    for more, valid in (
        (bytes(9) + b"\0\0\0\1/", True),
        (b"\0\0\0\1/", True),
        (bytes(9), False),
        (b"/", False),
    ):
        first, last = events(read_snapshot, NAME, snapshot() + more)
        assert isinstance(first, Snapshot)
        assert isinstance(last, Unrecognised)
        assert first.valid == valid
        golden(last.what)


def test_detects_every_corrupted_byte() -> None:
    intact = snapshot()
    for offset in range(len(intact)):
        changed = bytearray(intact)
        changed[offset] ^= 0x10
        first, *more = events(read_snapshot, NAME, bytes(changed))
        assert isinstance(first, Snapshot)
        assert not first.valid
        assert kinds(more) == ["Unrecognised"]


def test_reads_gzip_and_snappy_snapshots(tmp_path: Path) -> None:
    (tmp_path / "snapshot.5.gz").write_bytes(gzip.compress(snapshot()))
    (source,) = walk_sources(tmp_path)
    (result,) = read_snapshot(source, Track("s"))
    assert isinstance(result, Snapshot)
    assert result.valid
    (unpacked,) = events(read_snapshot, "snapshot.5.snappy", compress_with_snappy(snapshot()))
    assert isinstance(unpacked, Snapshot)
    assert unpacked.valid
    assert kinds(events(read_snapshot, "snapshot.5.snappy", b"")) == ["Snapshot", "Unrecognised"]


def test_rejects_invalid_file_name(golden) -> None:
    with pytest.raises(UnreadableError) as error:
        events(read_snapshot, "snapshot.g", snapshot())
    golden(error.value)


@pytest.mark.parametrize("length", [b"\x7f\xff\xff\xff", b"\x04\0\0\0", b"\xff\xff\xff\xf0"])
def test_huge_length_field_allocates_no_memory(length: bytes) -> None:
    start = b"ZKSN" + pack(">iq", 2, -1)
    none = vector()
    files = [start + length, start + none + length, start + none + none + length]
    files.append(start + none + vector(pack(">q", 1) + length + ACL))
    for data in files:
        assert memory_of(lambda data=data: events(read_snapshot, NAME, data)) < 2**19  # type: ignore[misc]


@pytest.mark.slow
@given(damaged(snapshot(), snapshot(last_zxid=11), snapshot(digest_zxid=None)))
def test_corrupt_snapshot_is_valid_or_reported(data: bytes) -> None:
    first, *more = events(read_snapshot, NAME, data)
    assert isinstance(first, Snapshot)
    assert first.valid or kinds(more) == ["Unrecognised"]
