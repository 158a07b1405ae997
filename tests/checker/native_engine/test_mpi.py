"""One search by two and by three ranks finds what one process finds."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

IS_THERE = (shutil.which("mpirun") and find_spec("mpi4py")) or os.environ.get("ZABCHECK_MPI") == "required"
pytestmark = [pytest.mark.servers, pytest.mark.skipif(not IS_THERE, reason="no Open MPI, or no mpi4py")]


def mpirun(ranks: int, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
    launcher = [
        "mpirun",
        "-q",
        "--allow-run-as-root",
        "--oversubscribe",
        "--bind-to",
        "none",
        "-n",
        str(ranks),
    ]
    return subprocess.run(
        [*launcher, "--mca", "mpi_yield_when_idle", "1", sys.executable, "-m", *arguments],
        cwd=Path(__file__).parents[3],
        capture_output=True,
        text=True,
        timeout=900,
        check=False,
    )


@pytest.mark.parametrize("ranks", [2, 3])
@pytest.mark.parametrize("what", ["shipped_models", "random_models", "runs", "checkpoints"])
def test_ranks_agree_with_one_process(what: str, ranks: int) -> None:
    done = mpirun(ranks, "tests.checker.on_ranks", what)
    assert done.returncode == 0, done.stderr


def test_a_lost_rank_ends_the_search_and_it_is_resumed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONHASHSEED", "0")  # as the command does: a checkpoint is of one order of sets
    assert mpirun(3, "tests.checker.on_ranks", "loss", tmp_path / "search").returncode == 128 + signal.SIGKILL
    done = mpirun(3, "tests.checker.on_ranks", "after_loss", tmp_path / "search")
    assert done.returncode == 0, done.stderr


def test_the_command_answers_once(tmp_path: Path) -> None:
    file = tmp_path / "run.json"
    done = mpirun(3, "zabcheck", "check", "zookeeper", "--bug", "ZOOKEEPER-1419", "--quiet", "--json", file)
    assert (done.returncode, done.stdout.count("violated")) == (1, 1)
    assert json.loads(file.read_text())["workers"] == 3


def test_a_mistake_is_told_once() -> None:
    done = mpirun(2, "zabcheck", "check", "no-such-model")
    assert (done.returncode, done.stderr.count("no-such-model")) == (2, 1)
