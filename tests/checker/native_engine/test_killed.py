"""A long search saves checkpoints in the cache, so that the same query resumes after ``kill -9``."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import facts, native, needs_core
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.model import shipped

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.result import Progress

pytestmark = [pytest.mark.slow, needs_core]

TWO_PHASE_COMMIT = shipped("two-phase-commit")
SCOPE = TWO_PHASE_COMMIT.scope(rms=5)
SELF_KILLING_SCRIPT = """
import os, signal, sys
from pathlib import Path
from zabcheck.checker import Options, check
from zabcheck.checker.exploration import problem
from zabcheck.checker.native_engine import bfs
from zabcheck.model_loader import load_model
problem.POLL_INTERVAL = bfs.POLL_INTERVAL = bfs.CHECKPOINT_INTERVAL = 0
bfs.MAX_CHECKPOINT_OVERHEAD = 1e9
def listen(progress):
    if progress.distinct_states > 2000 and list(Path(sys.argv[2]).rglob("searches/*")):
        os.kill(os.getpid(), signal.SIGKILL)
model = load_model(sys.argv[1])
check(model, model.scope(rms=5), Options(on_progress=listen))
"""


@pytest.fixture(autouse=True)
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Provide an empty cache, and write a checkpoint after every phase."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.CHECKPOINT_INTERVAL", 0)
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.POLL_INTERVAL", 0)
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.MAX_CHECKPOINT_OVERHEAD", 1e9)
    return tmp_path


def list_autosaves(cache: Path) -> list[Path]:
    return list(cache.rglob("searches/*"))


def test_killed_search_is_completed_by_the_same_command(cache: Path) -> None:
    model = "two-phase-commit"
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    killed = subprocess.run(
        [sys.executable, "-c", SELF_KILLING_SCRIPT, model, str(cache)], env=environment, check=False
    )
    assert killed.returncode == -signal.SIGKILL
    assert list_autosaves(cache)
    command = [sys.executable, "-m", "zabcheck", "check", model, "--rms", "5"]
    again = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert "8,832 distinct states, depth 17" in again.stdout
    assert list_autosaves(cache) == []


def interrupt_search(states: int) -> list[SearchNote]:
    """Interrupt a search once it has found ``states`` states, and return its notes."""

    def listen(progress: Progress) -> None:
        if progress.distinct_states >= states:
            raise StopSearch

    part = check(TWO_PHASE_COMMIT, SCOPE, Options(on_progress=listen))
    assert part.verdict == "incomplete"
    return list(part.search_notes)


def test_interrupted_search_resumes_from_the_cache(cache: Path, golden) -> None:
    assert interrupt_search(3_000) == [SearchNote(NoteKind.RESUMABLE)]
    remarks: set[str] = set()
    again = check(TWO_PHASE_COMMIT, SCOPE, Options(on_progress=lambda p: remarks.update(p.remarks)))
    golden(re.sub(r"\d[\d,]*", "N", "\n".join(sorted(remarks))))
    assert facts(again) == facts(native(TWO_PHASE_COMMIT, SCOPE))
    assert list_autosaves(cache) == []


def test_a_cached_search_does_not_bypass_a_limit():
    interrupt_search(8_000)
    limits = Limits(depth=3)
    result = check(TWO_PHASE_COMMIT, SCOPE, Options(limits=limits))
    assert facts(result) == facts(native(TWO_PHASE_COMMIT, SCOPE, limits=limits))


def test_damaged_autosave_is_ignored(cache: Path) -> None:
    interrupt_search(3_000)
    (file,) = list_autosaves(cache)
    file.write_bytes(file.read_bytes()[:-9])
    assert check(TWO_PHASE_COMMIT, SCOPE).distinct_states == 8_832
    assert list_autosaves(cache) == []


@pytest.mark.parametrize("options", [Options(limits=Limits(states=3_000)), Options(cache=False)])
def test_search_that_ends_normally_leaves_no_autosave(cache: Path, options: Options) -> None:
    check(TWO_PHASE_COMMIT, SCOPE, options)
    assert list_autosaves(cache) == []


def test_search_continues_without_disk_space_for_an_autosave(
    cache: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("shutil.disk_usage", lambda _: type("Usage", (), {"free": 1000}))
    assert check(TWO_PHASE_COMMIT, SCOPE).distinct_states == 8_832
    assert list_autosaves(cache) == []
