"""Logs that are followed while they are written: what is known in the end is what is known of them as a whole."""

from __future__ import annotations

import io
import json
import tarfile
from random import Random
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from tests.traces.outages import CASES, write
from zabcheck.cli.main import main
from zabcheck.formats.streams.source import source_from_file
from zabcheck.reports.text.status_changes import describe_status_change
from zabcheck.traces.ingest.recording import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.readers.logs.files import ServerLog
from zabcheck.traces.readers.logs.tail import LogTailer
from zabcheck.traces.validate import validate_recording

if TYPE_CHECKING:
    from pathlib import Path

RECORDING = "tests/data/recordings/zxid-rollover.tar.gz"


@pytest.fixture(scope="module")
def logs() -> dict[int, list[bytes]]:
    """The lines of the log of each server."""
    with tarfile.open(RECORDING) as tar:
        found = {i: tar.extractfile(f"zxid-rollover/s{i}/zookeeper.log") for i in (1, 2, 3)}
        return {i: file.read().splitlines(keepends=True) for i, file in found.items() if file}


@pytest.mark.parametrize("seed", range(3))
def test_logs_that_grow_and_rotate(logs: dict[int, list[bytes]], tmp_path: Path, seed: int) -> None:
    """However the lines come, in halves too, and whenever a file is renamed."""
    random = Random(seed)
    rest = {i: b"".join(lines) for i, lines in logs.items()}
    for i in rest:
        (tmp_path / f"s{i}").mkdir()

    def write(size: int) -> None:
        for i, data in rest.items():
            log = tmp_path / f"s{i}/zookeeper.log"
            if log.exists() and not random.randrange(8) and log.read_bytes().endswith(b"\n"):
                older = sorted(log.parent.glob("zookeeper.log.*"), reverse=True)
                for old in older:
                    old.rename(f"{log}.{int(old.suffix[1:]) + 1}")
                log.rename(f"{log}.1")
            with log.open("ab") as file:
                file.write(data[:size])
            rest[i] = data[size:]

    write(30_000)
    following = LiveValidator(open_recording([str(tmp_path)]))
    said: list[str] = []
    while any(rest.values()):
        said += filter(None, map(describe_status_change, following.poll_events()))
        write(random.randrange(1, 20_000))
    said += filter(None, map(describe_status_change, following.poll_events()))
    outcome, whole = following.finish(), validate_recording(open_recording([str(tmp_path)]))
    assert (outcome.events, outcome.kinds) == (whole.events, whole.kinds)
    assert (outcome.verdict, outcome.properties) == (whole.verdict, whole.properties)
    assert sum("leads, epoch" in sentence for sentence in said) == whole.kinds["Activated"]


def test_a_file_that_is_emptied(logs: dict[int, list[bytes]], tmp_path: Path) -> None:
    """``copytruncate`` of logrotate."""
    path = tmp_path / "zookeeper.log"
    path.write_bytes(b"".join(logs[1][:100]))
    growing = LogTailer(ServerLog.from_source(source_from_file(path)))
    first = list(growing.read_new_lines())
    assert list(growing.read_new_lines()) == []
    path.write_bytes(b"".join(logs[1][:50]))
    again = list(growing.read_new_lines())
    assert again == first[: len(again)]
    assert again


@pytest.mark.parametrize("server", [1, 2, 3])
def test_standard_input(
    logs: dict[int, list[bytes]],
    server: int,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
) -> None:
    """When it ends, the status is that of the last state."""
    path = tmp_path / "zookeeper.log"
    path.write_bytes(b"".join(logs[server]))
    status = main(["validate", str(path), "--quiet"])
    capsys.readouterr()
    monkeypatch.setattr("sys.stdin", SimpleNamespace(buffer=io.BytesIO(path.read_bytes())))
    assert main(["validate", "--follow", "-"]) == status
    assert "leads" in capsys.readouterr().out


@pytest.mark.parametrize("name", CASES)
def test_outages(name: str, tmp_path: Path) -> None:
    """Whoever follows the logs is told what the logs as a whole tell."""
    write(name, tmp_path)
    whole = open_recording([str(tmp_path / name)])
    following = LiveValidator(whole)
    assert list(following.poll_events())
    incident, expected = following.finish().incident, validate_recording(whole).incident
    assert incident == expected


def test_until_when(logs, tmp_path, capsys, monkeypatch):
    """Files do not end, so time does; with JSON on standard output there is nothing else."""
    pauses = []  # the clock advances only while the command waits for more input
    clock = SimpleNamespace(monotonic=lambda: sum(pauses), sleep=pauses.append)
    monkeypatch.setattr("zabcheck.cli.validation.follow.time", clock)
    monkeypatch.setattr("zabcheck.traces.validate.time", clock)
    path = tmp_path / "zookeeper.log"
    path.write_bytes(b"".join(logs[1]))
    assert main(["validate", "--follow", str(path), "--max-seconds", "0.5", "--json", "-"]) == 0
    assert json.loads(capsys.readouterr().out)["verdict"] == "conforms"


def test_nothing_to_follow(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", SimpleNamespace(buffer=io.BytesIO(b"hello\n")))
    assert main(["validate", "--follow", "-"]) == 2
    assert capsys.readouterr().err.count("\n") == 1
