"""A search on two or three MPI ranks gives the same result as a single process."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

HAS_MPI = (shutil.which("mpirun") and find_spec("mpi4py")) or os.environ.get("ZABCHECK_MPI") == "required"
pytestmark = [pytest.mark.servers, pytest.mark.skipif(not HAS_MPI, reason="no Open MPI, or no mpi4py")]


def build_command(ranks: int, *arguments: str | Path) -> list[str | Path]:
    options = "-q --allow-run-as-root --oversubscribe --bind-to none --mca mpi_yield_when_idle 1"
    return ["mpirun", *options.split(), "-n", str(ranks), sys.executable, *arguments]


def mpirun(ranks: int, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        build_command(ranks, "-m", *arguments),
        cwd=Path(__file__).parents[3],
        capture_output=True,
        text=True,
        timeout=900,
        check=False,
    )


@pytest.mark.long_except("two_phase_commit-2")
@pytest.mark.parametrize(
    ("scenario", "ranks"),
    [
        ("shipped_models", 2),
        ("random_models", 3),
        ("two_phase_commit", 2),
        ("traces", 3),
        ("errors", 2),
        ("checkpoints", 3),
        ("owners", 3),
    ],
)
def test_ranks_agree_with_one_process(scenario: str, ranks: int) -> None:
    process = mpirun(ranks, "tests.checker.on_ranks", f"check_{scenario}")
    assert process.returncode == 0, process.stderr


def test_a_lost_rank_ends_the_search_and_it_is_resumed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONHASHSEED", "0")  # like the command, so that sets iterate in the same order
    path = tmp_path / "search"
    assert mpirun(2, "tests.checker.on_ranks", "kill_a_rank", path).returncode == 128 + signal.SIGKILL
    process = mpirun(2, "tests.checker.on_ranks", "check_resumed", path)
    assert process.returncode == 0, process.stderr


MAIN_WITH_FREQUENT_PROGRESS = """
from zabcheck.reports.tty import progress
progress.LOG_INTERVAL_SECONDS = 0
import zabcheck.__main__
"""


@pytest.mark.linux("/proc")
def test_sigterm_to_every_rank_saves_the_search(tmp_path: Path) -> None:
    path = tmp_path / "search"
    query = ("check", "two-phase-commit", "--rms", "11")
    command = build_command(2, "-c", MAIN_WITH_FREQUENT_PROGRESS, *query, "--checkpoint", path)
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as job:
        next(line for line in job.stderr if re.search(r"\d,\d{3} states", line))
        for rank in Path(f"/proc/{job.pid}/task/{job.pid}/children").read_text().split():
            os.kill(int(rank), signal.SIGTERM)
        job.communicate(timeout=120)
    assert job.returncode == 3
    resumed = mpirun(2, "zabcheck", *query, "--resume", path, "--max-depth", "1", "--json", "-", "--quiet")
    assert json.loads(resumed.stdout)["distinct_states"] > 1000


@pytest.mark.parametrize("rank", [pytest.param("0", marks=pytest.mark.long), "1"])
def test_an_error_during_an_exchange_ends_the_job(rank: str) -> None:
    process = mpirun(2, "tests.checker.on_ranks", "fail_to_receive", rank)
    assert (process.returncode, process.stderr.count(f"rank {rank} cannot exchange states")) == (3, 1)


def test_a_rank_that_cannot_write_its_shard_prevents_the_search(tmp_path: Path) -> None:
    """The ranks' working directories stand for two hosts, of which only the first has the folder."""
    (tmp_path / "first/saved").mkdir(parents=True)
    check = [sys.executable, "-m", "zabcheck", "check", "two-phase-commit", "--checkpoint", "saved/search"]
    second = [":", "-n", "1", "--wdir", tmp_path, *check]
    process = subprocess.run(
        [*build_command(1, *check[1:]), *second],
        cwd=tmp_path / "first",
        capture_output=True,
        text=True,
        timeout=900,
        check=False,
    )
    assert (process.returncode, process.stdout) == (2, "")
    assert re.search(r"rank 1 on \S+ cannot write the checkpoint saved/search: No such", process.stderr)


def test_only_one_rank_prints_the_result(tmp_path: Path) -> None:
    file = tmp_path / "run.json"
    process = mpirun(
        3, "zabcheck", "check", "zookeeper", "--bug", "ZOOKEEPER-1419", "--quiet", "--json", file
    )
    assert (process.returncode, process.stdout.count("violated")) == (1, 1)
    assert json.loads(file.read_text())["workers"] == 3


def test_only_one_rank_prints_a_usage_error() -> None:
    process = mpirun(2, "zabcheck", "check", "no-such-model")
    assert (process.returncode, process.stderr.count("no-such-model")) == (2, 1)
