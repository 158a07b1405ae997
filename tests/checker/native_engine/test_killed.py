"""Long searches are kept in the cache while they run: the same question goes on after ``kill -9``."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import facts, native, needs_core
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.model import shipped

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.result import Progress

pytestmark = needs_core

TWO_PHASE_COMMIT = shipped("two-phase-commit")
SCOPE = TWO_PHASE_COMMIT.scope(rms=5)
KILLED = """
import os, signal, sys
from pathlib import Path
from zabcheck.checker import Options, check, native, search
from zabcheck.model_loader import load
search.REPORT_EVERY = native.REPORT_EVERY = native.CHECKPOINT_EVERY = 0
native.PAUSE = 1e9
def listen(progress):
    if progress.distinct_states > 2000 and list(Path(sys.argv[2]).rglob("searches/*")):
        os.kill(os.getpid(), signal.SIGKILL)
model = load(sys.argv[1])
check(model, model.scope(rms=5), Options(on_progress=listen))
"""


@pytest.fixture(autouse=True)
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty cache, and checkpoints whenever they can be written."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.CHECKPOINT_INTERVAL", 0)
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.POLL_INTERVAL", 0)
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.MAX_CHECKPOINT_OVERHEAD", 1e9)
    return tmp_path


def kept(cache: Path) -> list[Path]:
    return list(cache.rglob("searches/*"))


def test_killed(cache: Path) -> None:
    model = "two-phase-commit"
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    ended = subprocess.run([sys.executable, "-c", KILLED, model, str(cache)], env=environment, check=False)
    assert ended.returncode == -signal.SIGKILL
    assert kept(cache)
    command = [sys.executable, "-m", "zabcheck", "check", model, "--rms", "5"]
    again = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert "8,832 states, 17 levels" in again.stdout
    assert kept(cache) == []


def interrupted(states: int) -> list[str]:
    """The notes of a search that is interrupted at so many states."""

    def listen(progress: Progress) -> None:
        if progress.distinct_states >= states:
            raise StopSearch

    part = check(TWO_PHASE_COMMIT, SCOPE, Options(on_progress=listen))
    assert part.verdict == "incomplete"
    return list(part.notes)


def test_interrupted(cache: Path) -> None:
    assert interrupted(3_000) == ["the same command goes on from here (--no-cache: from the start)"]
    remarks: set[str] = set()
    again = check(TWO_PHASE_COMMIT, SCOPE, Options(on_progress=lambda p: remarks.update(p.remarks)))
    assert [remark for remark in remarks if remark.startswith("going on from ")]
    assert facts(again) == facts(native(TWO_PHASE_COMMIT, SCOPE))
    assert kept(cache) == []


def test_a_cached_search_does_not_bypass_a_limit():
    interrupted(8_000)
    limits = Limits(depth=3)
    result = check(TWO_PHASE_COMMIT, SCOPE, Options(limits=limits))
    assert facts(result) == facts(native(TWO_PHASE_COMMIT, SCOPE, limits=limits))


def test_a_damaged_file_is_no_reason_to_fail(cache: Path) -> None:
    interrupted(3_000)
    (file,) = kept(cache)
    file.write_bytes(file.read_bytes()[:-9])
    assert check(TWO_PHASE_COMMIT, SCOPE).distinct_states == 8_832
    assert kept(cache) == []


@pytest.mark.parametrize("options", [Options(limits=Limits(states=3_000)), Options(cache=False)])
def test_nothing_stays_of_a_search_that_ended_as_it_was_to(cache: Path, options: Options) -> None:
    check(TWO_PHASE_COMMIT, SCOPE, options)
    assert kept(cache) == []


def test_without_room_the_search_goes_on(cache: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("shutil.disk_usage", lambda _: type("Usage", (), {"free": 1000}))
    assert check(TWO_PHASE_COMMIT, SCOPE).distinct_states == 8_832
    assert kept(cache) == []
