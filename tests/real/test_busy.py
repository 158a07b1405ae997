"""The campaign on busy ensembles: what it reads from disks, its targets, and a sample on real servers."""

from __future__ import annotations

import gzip
import struct
import zlib
from dataclasses import replace

import cramjam
import pytest

from tests.real.diagnosis.__main__ import main
from tests.real.diagnosis.busy.copies import Copy, Logs, load_recording
from tests.real.diagnosis.busy.score import (
    ALARMS,
    Result,
    compute_figures,
    shows_damage,
    shows_epoch_change,
    validate_copy,
)
from tests.real.diagnosis.cluster import Server
from tests.real.diagnosis.disk import FRAME, TXN_HEADER, read_log
from tests.real.test_diagnosis import installed_release  # noqa: F401 - a fixture

E1, E2 = 1 << 32, 2 << 32


def write_file(home, name, content=b"") -> None:
    (home / "data/version-2").mkdir(parents=True, exist_ok=True)
    (home / "data/version-2" / name).write_bytes(content)


@pytest.mark.parametrize(
    ("second_disk", "expected"),
    [
        ([E1 + 1, E1 + 2, E2 + 1], True),
        ([E1 + 1, E2 + 1], False),
        ([E1 + 2, E2 + 2], False),
        ([E2 + 1, E2 + 2], False),
    ],
)
def test_two_disks_must_show_the_same_epoch_change(tmp_path, second_disk, expected) -> None:
    for name, zxids in (("zk1", [E1 + 2, E2 + 1, E2 + 2]), ("zk2", second_disk)):
        for zxid in zxids:
            record = TXN_HEADER.pack(1, 1, zxid, 0, 5)
            frame = FRAME.pack(zlib.adler32(record), len(record))
            write_file(tmp_path / name, f"log.{zxid:x}", bytes(16) + frame + record + b"B")
    assert shows_epoch_change(tmp_path) is expected


def compress_snappy(content: bytes) -> bytes:
    block = bytes(cramjam.snappy.compress_raw(content))
    return bytes(16) + struct.pack(">i", len(block)) + block


@pytest.mark.parametrize(
    ("suffix", "compress"), [("", bytes), (".gz", gzip.compress), (".snappy", compress_snappy)]
)
def test_finds_a_lost_marker_in_a_snapshot(tmp_path, suffix, compress) -> None:
    write_file(tmp_path / "zk1", f"snapshot.1{suffix}", compress(bytes(100) + b"\0\0\0\6/m1-23" + bytes(100)))
    assert shows_damage(tmp_path, ["/m1-9", "/m1-23"])
    assert not shows_damage(tmp_path, ["/m1-2"])


def test_purge_keeps_the_log_that_spans_the_oldest_snapshot(tmp_path) -> None:
    for zxid in range(0x10, 0x70, 0x10):
        write_file(tmp_path, f"snapshot.{zxid:x}")
        write_file(tmp_path, f"log.{zxid + 2:x}")
    server = Server(1, tmp_path, 0, 0, 0, release=None)
    server.purge()
    assert (server.list_snapshots()[0].name, server.list_logs()[0].name) == ("snapshot.30", "log.22")


SOUND = Result(Copy("1", Logs.COMPLETE, True, "healthy", []), "healthy", 8, {"P2"}, shows_epoch_change=True)
LOSS = Result(
    Copy("loss-rotated", Logs.ROTATED, True, "data loss", ["/m1-1"]), "data loss", shows_damage=True
)
STOPPED = replace(SOUND, copy=replace(SOUND.copy, is_serving=False))


@pytest.mark.parametrize(
    ("wrong", "count", "missed"),
    [
        (replace(SOUND, reported="diverged"), 1, ["sound and serving, with an alarm"]),
        (replace(SOUND, reported="inconclusive"), 3, []),
        (replace(SOUND, reported="inconclusive"), 4, ["sound and serving, reported as healthy"]),
        (replace(STOPPED, reported="outage"), 9, []),
        (replace(STOPPED, reported="violation"), 1, ["sound and stopped, with an alarm"]),
        (replace(SOUND, checked=()), 15, []),
        (replace(SOUND, checked=()), 16, ["two disks show an epoch change, UncommittedDiscarded checked"]),
        (replace(SOUND, checked=(), shows_epoch_change=False), 50, []),
        (replace(LOSS, reported="inconclusive"), 1, []),
        (replace(LOSS, reported="healthy", shows_damage=False), 1, []),
        (
            replace(LOSS, reported="healthy"),
            1,
            ["loss or divergence, rotated logs, on a disk, reported as healthy"],
        ),
    ],
)
def test_applies_the_targets(wrong: Result, count: int, missed: list[str]) -> None:
    figures = compute_figures([wrong] * count + [SOUND] * (100 - count) + [LOSS])
    assert [figure.label for figure in figures if not figure.is_met] == missed


def test_scoring_no_copies_fails(tmp_path) -> None:
    assert main(["score-busy", str(tmp_path)]) == 1


@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.usefixtures("installed_release")
def test_tells_a_busy_ensemble_from_its_loss(tmp_path) -> None:
    main(["busy", str(tmp_path), "--first-seed", "28", "--ensembles", "1", "--copies", "1"])
    folder = tmp_path / "28"
    sound, *lossy = (validate_copy(folder / copy.name, copy) for copy in load_recording(folder).copies)
    assert sound.is_routine
    assert sound.reported not in ALARMS
    assert [(result.copy.truth, result.shows_damage) for result in lossy] == [("data loss", True)] * 3
    assert "healthy" not in {result.reported for result in lossy}
    logs = (folder / "loss-complete").glob("*/*/version-2/log.*")
    kinds = {record.kind for log in logs for record in read_log(log.read_bytes())}
    # create, delete, setData, setACL, multi, create2, createSession, closeSession and error
    assert kinds >= {1, 2, 5, 7, 14, 15, -10, -11, -1}
