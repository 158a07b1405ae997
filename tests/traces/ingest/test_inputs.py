"""Input discovery: a bad file is reported, and the rest of the recording is still validated."""

from __future__ import annotations

import gzip
import io
import re
import sys
import tarfile
from pathlib import Path
from random import Random
from struct import pack
from typing import TYPE_CHECKING

import cramjam
import pytest

from tests.traces.layouts import relaid
from tests.traces.readers.logs.test_layouts import recorded
from zabcheck.checker import UsageError
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.snappy import decompress_source
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.incident import ConflictKind
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.results.outcome import Outcome

RECORDING = "five-leader-killed-twice"
ARCHIVE = Path(__file__).parents[2] / "data" / "recordings" / f"{RECORDING}.tar.gz"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """An intact recording of five servers, with logs, data directories and configuration."""
    with tarfile.open(ARCHIVE) as tar:
        tar.extractall(tmp_path)
    for path in (tmp_path / RECORDING).iterdir():
        if path.is_file() and path.name != "zoo.cfg":
            path.unlink()
    return tmp_path / RECORDING


def validate(*paths: Path | str) -> Outcome:
    return validate_recording(open_recording([str(path) for path in paths]))


def truncate_gzipped_log(folder: Path) -> str:
    log = folder / "s1" / "zookeeper.log"
    packed = gzip.compress(log.read_bytes())
    log.rename(f"{log}.1")
    log.with_name("zookeeper.log.gz").write_bytes(packed[: len(packed) // 2])
    return "zookeeper.log.gz"


def add_truncated_archive(folder: Path) -> str:
    packed = ARCHIVE.read_bytes()
    (folder / "copy.tar.gz").write_bytes(packed[: len(packed) // 100])
    return "copy.tar.gz"


def find_first_txn_log(folder: Path) -> Path:
    return min((folder / "s1").rglob("log.*"))


def corrupt_txn_log(folder: Path) -> str:
    path = find_first_txn_log(folder)
    data = bytearray(path.read_bytes())
    data[len(data.rstrip(b"\0")) // 2] ^= 255
    path.write_bytes(data)
    return f"{path} at byte"


def add_text_as_txn_log(folder: Path) -> str:
    find_first_txn_log(folder).with_name("log.1").write_text("these are words\n")
    return "log.1 at byte 0"


def add_empty_txn_log(folder: Path) -> str:
    find_first_txn_log(folder).with_name("log.9900000001").touch()
    return "log.9900000001"


def corrupt_epoch_file(folder: Path) -> str:
    path = next((folder / "s1").rglob("currentEpoch"))
    path.write_text("two\n")
    return str(path)


def corrupt_myid(folder: Path) -> str:
    (folder / "s1" / "myid").write_text("one\n")
    return "myid"


def corrupt_config(folder: Path) -> str:
    (folder / "s1" / "zoo.cfg").write_text("tickTime=soon\nserver.1=a:2888:3888\n")
    return "zoo.cfg:1"


def add_truncated_json_array(folder: Path) -> str:
    lines = relaid(recorded(RECORDING, 1)[:50], "ECS")
    (folder / "export.json").write_text(f"[{','.join(lines)}")
    return "export.json"


# Each function damages a recording and returns the location that the report must name.
DAMAGES = [
    add_truncated_json_array,
    truncate_gzipped_log,
    add_truncated_archive,
    corrupt_txn_log,
    add_text_as_txn_log,
    add_empty_txn_log,
    corrupt_epoch_file,
    corrupt_myid,
    corrupt_config,
]


@pytest.mark.slow
@pytest.mark.parametrize("damage", DAMAGES)
def test_bad_file_is_reported_and_the_rest_validated(
    damage: Callable[[Path], str], folder: Path, golden
) -> None:
    location = damage(folder)
    outcome = validate(folder)
    assert outcome.verdict == "inconclusive"
    message = next(remark for remark in (*outcome.remarks, *outcome.notes) if location in remark)
    golden(re.sub(r"at byte [1-9]\d*", "at byte N", message))  # Compressed offsets depend on zlib.
    assert sum(result.verdict == "holds" for result in outcome.properties) > 10
    assert not outcome.findings


@pytest.mark.slow
def test_text_log_named_log_1_is_not_a_transaction_log(folder: Path) -> None:
    for log in folder.glob("s*/zookeeper.log"):
        log.rename(log.with_name("log.1"))
    assert validate(folder).verdict == "conforms"


@pytest.mark.slow
def test_id_in_log_overrides_folder_name(folder: Path) -> None:
    for sid in range(5, 0, -1):
        (folder / f"s{sid}" / "myid").unlink(missing_ok=True)
        (folder / f"s{sid}").rename(folder / f"zk-{sid + 10}")
    outcome = validate(folder)
    assert outcome.verdict == "conforms"
    assert {track for track in outcome.tracks if track.endswith("/disk")} == {
        f"s{sid}/disk" for sid in range(1, 6)
    }


@pytest.mark.slow
def test_data_next_to_log_folder_belongs_to_same_server(folder: Path) -> None:
    for sid in range(5, 0, -1):
        home = (folder / f"s{sid}").rename(folder / f"zk-{sid - 1 or 10}")
        (home / "myid").unlink(missing_ok=True)
        (home / "logs").mkdir()
        (home / "zookeeper.log").rename(home / "logs" / "zookeeper.log")
    outcome = validate(folder)
    assert outcome.verdict == "conforms"
    assert {f"s{sid}/disk" for sid in range(1, 6)} <= outcome.tracks.keys()


@pytest.mark.slow
def test_assigns_data_by_folder_name_when_logs_share_a_folder(folder: Path) -> None:
    for sid in range(1, 6):
        (folder / f"s{sid}" / "myid").unlink(missing_ok=True)
        (folder / f"s{sid}" / "zookeeper.log").rename(folder / f"{chr(96 + sid)}.log")
    outcome = validate(folder)
    assert outcome.verdict == "conforms"
    assert {f"s{sid}/disk" for sid in range(1, 6)} <= outcome.tracks.keys()


@pytest.mark.slow
def test_duplicate_server_id_is_inconclusive(tmp_path: Path, golden) -> None:
    lines = [
        line
        for sid in (1, 2, 3)
        for line in relaid(recorded(RECORDING, sid)[:300], "upstream", "docker compose", sid)
    ]
    (tmp_path / "compose.log").write_text(re.sub(r"(myid[:=])\d", r"\g<1>1", "\n".join(lines)))
    outcome = validate(tmp_path)
    assert outcome.verdict == "inconclusive"
    assert outcome.incident is not None
    assert (outcome.incident.conflict_kind, outcome.advice) == (ConflictKind.DUPLICATE_ID, None)
    golden(outcome.reason)


@pytest.mark.slow
def test_repeated_path_is_read_once(folder: Path) -> None:
    once = open_recording([str(folder)])
    twice = open_recording([str(folder), str(folder), *map(str, folder.iterdir())])
    assert twice.membership_conflict == once.membership_conflict
    assert len(list(twice.read_events())) == len(list(once.read_events()))


@pytest.mark.slow
def test_finds_myid_next_to_version_2_folder(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (version_2,) = (folder / "s3").rglob("version-2")
    (version_2.parent / "myid").write_text("3\n")
    monkeypatch.chdir(version_2.parent)
    assert list(validate("version-2").tracks) == ["s3/disk"]
    monkeypatch.chdir(version_2)
    assert list(validate(".").tracks) == ["s3/disk"]


@pytest.mark.slow
@pytest.mark.parametrize("packed", [False, True])
def test_reads_log_or_archive_from_stdin(packed: bool, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:  # noqa: FBT001
    data = ARCHIVE.read_bytes() if packed else (folder / "s1" / "zookeeper.log").read_bytes()
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(data)))
    assert validate("-").verdict == "conforms"


def test_rejects_input_with_only_unowned_files(tmp_path: Path, golden) -> None:
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "log.100000001").write_bytes(b"ZKLG" + bytes(12))
    with pytest.raises(UsageError) as error:
        validate(tmp_path)
    golden(error.value)


def test_decompresses_snappy_and_rejects_corrupt_streams() -> None:
    blocks = [Random(0).randbytes(10) * 100, b"", b"end"]
    packed = b"\x82SNAPPY\0" + pack(">ii", 1, 1)
    for block in blocks:
        compressed = bytes(cramjam.snappy.compress_raw(block))
        packed += pack(">i", len(compressed)) + compressed
    with decompress_source(source_from_bytes("x", packed)).open() as stream:
        assert stream.read() == b"".join(blocks)
    for corrupt in (packed[:-1], packed[:30], packed[:18], b"ZKSN" + packed, packed[:20] + b"\xff" * 40):
        with (
            pytest.raises(UnreadableError, match=r"^x"),
            decompress_source(source_from_bytes("x", corrupt)).open() as stream,
        ):
            stream.read()
