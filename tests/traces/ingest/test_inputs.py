"""Whatever is given as a recording: one bad file is a finding about that file, and everything else is judged."""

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
from zabcheck.traces.ingest.recording import open_recording
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.results.outcome import Outcome

RECORDING = "five-leader-killed-twice"
ARCHIVE = Path(__file__).parents[2] / "data" / "recordings" / f"{RECORDING}.tar.gz"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A sound recording of five servers: logs, disks, configurations."""
    with tarfile.open(ARCHIVE) as tar:
        tar.extraction_filter = getattr(tarfile, "data_filter", None)  # new in Python 3.11.4
        tar.extractall(tmp_path)  # noqa: S202 - our own files
    for path in (tmp_path / RECORDING).iterdir():
        if path.is_file() and path.name != "zoo.cfg":
            path.unlink()
    return tmp_path / RECORDING


def validate(*paths: Path | str) -> Outcome:
    return validate_recording(open_recording([str(path) for path in paths]))


def cut_log(folder: Path) -> str:
    log = folder / "s1" / "zookeeper.log"
    packed = gzip.compress(log.read_bytes())
    log.with_name("zookeeper.log.1.gz").write_bytes(packed[: len(packed) // 2])
    return "it ends in the middle of what was packed"


def cut_archive(folder: Path) -> str:
    packed = ARCHIVE.read_bytes()
    (folder / "copy.tar.gz").write_bytes(packed[: len(packed) // 100])
    return "copy.tar.gz"


def first_log(folder: Path) -> Path:
    return min((folder / "s1").rglob("log.*"))


def damaged_log(folder: Path) -> str:
    path = first_log(folder)
    data = bytearray(path.read_bytes())
    data[len(data.rstrip(b"\0")) // 2] ^= 255
    path.write_bytes(data)
    return f"{path} at byte"


def words_instead_of_a_log(folder: Path) -> str:
    first_log(folder).with_name("log.1").write_text("these are words\n")
    return "log.1 at byte 0: this is no transaction log"


def empty_log(folder: Path) -> str:
    first_log(folder).with_name("log.9900000001").touch()
    return "log.9900000001: the file is empty"


def strange_epoch(folder: Path) -> str:
    path = next((folder / "s1").rglob("currentEpoch"))
    path.write_text("two\n")
    return f"{path}: expected a number"


def strange_myid(folder: Path) -> str:
    (folder / "s1" / "myid").write_text("one\n")
    return "myid: expected a number"


def wrong_configuration(folder: Path) -> str:
    (folder / "s1" / "zoo.cfg").write_text("tickTime=soon\nserver.1=a:2888:3888\n")
    return "zoo.cfg:1: tickTime"


def json_array(folder: Path) -> str:
    lines = relaid(recorded(RECORDING, 1)[:50], "ECS")
    (folder / "export.json").write_text(f"[{','.join(lines)}]")
    return "export.json: a JSON array on one line"


DAMAGES = [
    json_array,
    cut_log, cut_archive, damaged_log, words_instead_of_a_log,
    empty_log, strange_epoch, strange_myid, wrong_configuration,
]  # fmt: skip


@pytest.mark.parametrize("damage", DAMAGES)
def test_one_bad_file(damage: Callable[[Path], str], folder: Path) -> None:
    sentence = damage(folder)
    outcome = validate(folder)
    assert outcome.verdict == "inconclusive"
    assert any(sentence in remark for remark in (*outcome.remarks, *outcome.notes))
    assert sum(judged.verdict == "holds" for judged in outcome.properties) > 10
    assert not outcome.findings


def test_a_rotated_log_of_words_may_be_called_log_1(folder: Path) -> None:
    for log in folder.glob("s*/zookeeper.log"):
        log.rename(log.with_name("log.1"))
    assert validate(folder).verdict == "conforms"


def test_ids_come_from_logs_before_folders(folder: Path) -> None:
    for sid in range(5, 0, -1):
        (folder / f"s{sid}" / "myid").unlink(missing_ok=True)
        (folder / f"s{sid}").rename(folder / f"zk-{sid + 10}")
    outcome = validate(folder)
    assert outcome.verdict == "conforms"
    assert {track for track in outcome.tracks if track.endswith("/disk")} == {
        f"s{sid}/disk" for sid in range(1, 6)
    }


def test_data_beside_the_folder_of_a_log_is_of_the_same_server(folder: Path) -> None:
    for sid in range(5, 0, -1):
        home = (folder / f"s{sid}").rename(folder / f"zk-{sid - 1 or 10}")
        (home / "myid").unlink(missing_ok=True)
        (home / "logs").mkdir()
        (home / "zookeeper.log").rename(home / "logs" / "zookeeper.log")
    outcome = validate(folder)
    assert outcome.verdict == "conforms"
    assert {f"s{sid}/disk" for sid in range(1, 6)} <= outcome.tracks.keys()


def test_logs_in_one_folder_and_data_in_others(folder: Path) -> None:
    for sid in range(1, 6):
        (folder / f"s{sid}" / "myid").unlink(missing_ok=True)
        (folder / f"s{sid}" / "zookeeper.log").rename(folder / f"{chr(96 + sid)}.log")
    outcome = validate(folder)
    assert outcome.verdict == "conforms"
    assert {f"s{sid}/disk" for sid in range(1, 6)} <= outcome.tracks.keys()


def test_servers_with_one_id(tmp_path: Path) -> None:
    lines = [
        line
        for sid in (1, 2, 3)
        for line in relaid(recorded(RECORDING, sid)[:300], "upstream", "docker compose", sid)
    ]
    (tmp_path / "compose.log").write_text(re.sub(r"(myid[:=])\d", r"\g<1>1", "\n".join(lines)))
    outcome = validate(tmp_path)
    assert outcome.verdict == "inconclusive"
    assert "zoo1-1, zoo2-1 and zoo3-1 are all server 1" in outcome.reason


def test_what_is_given_twice_is_read_once(folder: Path) -> None:
    alone = open_recording([str(folder)])
    twice = open_recording([str(folder), str(folder), *map(str, folder.iterdir())])
    assert twice.membership_conflict == alone.membership_conflict
    assert len(list(twice.read_events())) == len(list(alone.read_events()))


def test_a_folder_version_2_finds_the_id_beside_it(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (version_2,) = (folder / "s3").rglob("version-2")
    (version_2.parent / "myid").write_text("3\n")
    monkeypatch.chdir(version_2.parent)
    assert list(validate("version-2").tracks) == ["s3/disk"]
    monkeypatch.chdir(version_2)
    assert list(validate(".").tracks) == ["s3/disk"]


@pytest.mark.parametrize("packed", [False, True])
def test_standard_input(packed: bool, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:  # noqa: FBT001
    data = ARCHIVE.read_bytes() if packed else (folder / "s1" / "zookeeper.log").read_bytes()
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(data)))
    assert validate("-").verdict == "conforms"


def test_nothing_but_what_nobody_owns(tmp_path: Path) -> None:
    (tmp_path / "log.100000001").write_bytes(b"ZKLG" + bytes(12))
    with pytest.raises(UsageError, match="whose disk is this"):
        validate(tmp_path)


def test_snappy() -> None:
    blocks = [Random(0).randbytes(10) * 100, b"", b"end"]
    packed = b"\x82SNAPPY\0" + pack(">ii", 1, 1)
    for block in blocks:
        made = bytes(cramjam.snappy.compress_raw(block))
        packed += pack(">i", len(made)) + made
    with decompress_source(source_from_bytes("x", packed)).open() as stream:
        assert stream.read() == b"".join(blocks)
    for wrong in (packed[:-1], packed[:30], packed[:18], b"ZKSN" + packed, packed[:20] + b"\xff" * 40):
        with (
            pytest.raises(UnreadableError, match=r"^x"),
            decompress_source(source_from_bytes("x", wrong)).open() as stream,
        ):
            stream.read()
