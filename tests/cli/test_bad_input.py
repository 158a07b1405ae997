"""Invalid input and failing output produce one error line, exit status 2 and no partial file."""

from __future__ import annotations

import os
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import COUNTER, PROPERTIES
from tests.errors import is_one_error
from zabcheck.checker import native_available

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Callable

TWO_PHASE_COMMIT = "tests/model/two_phase_commit.py"


@pytest.mark.parametrize(
    "command",
    [
        "chek",
        "--verson",
        "check --crashes 2",
        "check --property P1s",
        "check --resume search",
        "check --charts charts.svg",
        "check --release 9.9",
        "check --variant no-such-bug",
        "check MODEL --symetry",
        "check --symetry MODEL",
        "check MODEL --bananas 3",
        "check MODEL more",
        "check FastLeaderElection",
        "check zab --crashes 1",
        "check zookeeper --restarts 1",
        "check MODEL --store all",
        "check MODEL --rms",
        "check MODEL --property consistant",
        "check MODEL --property x",
        "check MODEL --witness consistent",
        "check MODEL --variant hastily",
        "check ./tests",
        "check no/such/file.py",
        "check MODEL --json tests",
        "check MODEL --json /no/such/folder/r.json",
        "check MODEL --json ''",
        "check MODEL --checkpoint /no/such/folder/c",
        "check MODEL --resume /no/such/file",
        "check MODEL --engine interpreted --symmetry",
        "check MODEL --json tests/r --checkpoint tests/r",
    ],
)
def test_rejects_bad_command_line(zabcheck, golden_error, command: str) -> None:
    golden_error(zabcheck(*shlex.split(command.replace("MODEL", TWO_PHASE_COMMIT))))


@pytest.mark.parametrize("number", ["0", "-1", "2.5", "three", "", "1e3", "99999999999999999999", "²", "９"])
def test_rejects_invalid_bound(zabcheck, golden_error, number: str) -> None:
    golden_error(zabcheck("check", TWO_PHASE_COMMIT, f"--rms={number}"))


@pytest.mark.parametrize(
    "option",
    [
        "--workers=0",
        "--workers=100000",
        "--max-depth=0",
        "--max-states=-5",
        "--max-seconds=0",
        "--max-seconds=nan",
        "--max-seconds=.",
        "--max-seconds=soon",
        "--max-memory=0",
        "--max-memory=4X",
        "--max-memory=G",
        "--max-memory=999999999T",
    ],
)
def test_rejects_invalid_limit(zabcheck, golden_error, option: str) -> None:
    golden_error(zabcheck("check", TWO_PHASE_COMMIT, option))


@pytest.mark.parametrize("name", ["zap", "nothing-like-it"])
def test_every_command_rejects_unknown_model(zabcheck, golden_error, name: str) -> None:
    outcome = zabcheck("check", name)
    golden_error(outcome)
    for command in ("simulate", "models", "properties", "variants"):
        assert zabcheck(command, name) == outcome


UNUSABLE_SOURCES = {
    "syntax error": "x = 1\ndef broken(:\n",
    "indentation error": "x = 1\n  y = 2\n",
    "multi-line exception": "x = 1\n\nraise ValueError('one\\ntwo')\n",
    "exception in a function": "def f():\n    1 / 0\nf()\n",
    "missing import": "import no_such_module\n",
    "exit": "import sys\nsys.exit(0)\n",
    "no model": "x = 1\n",
    "empty": "",
    "two models": "from zabcheck.checker import Model\na = Model('a', '', object)\nb = Model('b', '', object)\n",
}


@pytest.mark.parametrize("source", UNUSABLE_SOURCES.values(), ids=UNUSABLE_SOURCES)
def test_rejects_file_without_a_usable_model(zabcheck, tmp_path: Path, golden_error, source: str) -> None:
    path = tmp_path / "mine.py"
    path.write_text(source)
    golden_error(zabcheck("check", path))


def test_explains_decorator_without_parentheses(zabcheck, counter: Path, golden_error) -> None:
    counter.write_text(counter.read_text() + "\n@model.transition\ndef step(s):\n    pass\n")
    golden_error(zabcheck("check", counter))


@pytest.mark.parametrize("content", [bytes(range(128, 256)), b"x = '\0'\n"], ids=["not UTF-8", "null byte"])
def test_rejects_binary_model_file(zabcheck, tmp_path: Path, content: bytes) -> None:
    """Only the location is checked, because the message depends on the Python version."""
    path = tmp_path / "mine.py"
    path.write_bytes(content)
    outcome = zabcheck("check", path)
    assert outcome.status == 2
    assert outcome.err.startswith(f"zabcheck: error: {path}:1: ")
    assert is_one_error(outcome.err)


def test_prefers_the_model_named_model(zabcheck: Callable[..., Any], counter: Path) -> None:
    counter.write_text(counter.read_text() + PROPERTIES + "\nother = Model('other', '', Scope)\n")
    assert zabcheck("check", counter).status == 0


def test_model_cannot_exit_the_process(zabcheck, counter: Path, golden) -> None:
    counter.write_text(counter.read_text() + "    raise SystemExit(0)\n")
    outcome = zabcheck("check", counter)
    assert (outcome.status, outcome.out) == (2, "")
    golden(outcome.err)


def test_base_exception_during_the_import_is_an_input_error(zabcheck, tmp_path: Path) -> None:
    (model := tmp_path / "cancelled.py").write_text("import asyncio\nraise asyncio.CancelledError\n")
    outcome = zabcheck("check", model)
    assert (outcome.status, outcome.out) == (2, "")
    assert "cancelled.py:2: importing the model raised" in outcome.err


@pytest.mark.slow
@pytest.mark.linux("/dev/full")
def test_prints_result_even_if_report_cannot_be_written(zabcheck, golden_output) -> None:
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--json", "/dev/full")
    assert outcome.status == 2
    golden_output(outcome)


@pytest.mark.slow
def test_full_disk_leaves_no_stale_or_partial_report(zabcheck, tmp_path: Path, monkeypatch, golden) -> None:
    def full(_: int) -> None:
        raise OSError(28, os.strerror(28))

    path = tmp_path / "result.json"
    path.write_text("old")
    monkeypatch.setattr(os, "fsync", full)
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--json", path, "--no-cache")
    assert outcome.status == 2
    golden(outcome.err)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_file_size_limit_leaves_no_partial_report(
    start, model_file, tmp_path: Path, golden, monkeypatch
) -> None:
    monkeypatch.setenv(
        "PYTHONDONTWRITEBYTECODE", "1"
    )  # the limit would truncate the bytecode that later tests load
    model = model_file(f"import resource\nresource.setrlimit(resource.RLIMIT_FSIZE, (100, 100))\n{COUNTER}")
    process = start("check", model, "--json", tmp_path / "result.json", "--no-cache", "--quiet")
    _, err = process.communicate(timeout=60)
    assert process.returncode == 2
    golden(err)
    assert [path for path in tmp_path.iterdir() if path.name != "__pycache__"] == [model]


@pytest.mark.slow
@pytest.mark.linux("/dev/full")
def test_reports_full_disk_on_stdout(start, golden) -> None:
    with Path("/dev/full").open("w") as full:
        for arguments in (
            ("check", TWO_PHASE_COMMIT),
            ("check", TWO_PHASE_COMMIT, "--json", "-"),
            ("--help",),
        ):
            process = start(*arguments, stdout=full)
            _, err = process.communicate(timeout=60)
            assert process.returncode == 2
            golden(err)


@pytest.mark.slow
def test_reports_closed_stdout(start, golden) -> None:
    process = start("check", TWO_PHASE_COMMIT, closed=1)
    _, err = process.communicate(timeout=60)
    assert process.returncode == 2
    golden(err)


@pytest.mark.slow
def test_tolerates_closed_stderr(start: Callable[..., subprocess.Popen[str]]) -> None:
    process = start("check", TWO_PHASE_COMMIT, closed=2)
    out, _ = process.communicate(timeout=60)
    assert process.returncode == 0
    assert out.startswith("holds")


@pytest.mark.slow
def test_tolerates_broken_pipe(start: Callable[..., subprocess.Popen[str]]) -> None:
    read, write = os.pipe()
    os.close(read)
    process = start("check", TWO_PHASE_COMMIT, stdout=write)
    os.close(write)
    _, err = process.communicate(timeout=60)
    assert err == ""
    assert process.returncode == 0


@pytest.mark.slow
def test_falls_back_to_ascii(
    start: Callable[..., subprocess.Popen[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", "ascii")
    process = start("check", TWO_PHASE_COMMIT, "--variant", "hasty")
    out, err = process.communicate(timeout=60)
    assert (process.returncode, err) == (1, "")
    assert "WORKING -> ABORTED" in out
    assert out.isascii()


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="only the native engine writes checkpoints")
@pytest.mark.parametrize("damage", ["foreign", "cut", "flipped", "empty", "not a checkpoint"])
def test_rejects_damaged_checkpoint(
    zabcheck: Callable[..., Any], tmp_path: Path, damage: str, golden_error
) -> None:
    path = tmp_path / "search"
    rms = 4 if damage == "foreign" else 5
    zabcheck("check", TWO_PHASE_COMMIT, "--rms", rms, "--max-depth", 6, "--checkpoint", path)
    intact = path.read_bytes()
    if damage == "cut":
        path.write_bytes(intact[: len(intact) // 2])
    elif damage == "flipped":
        path.write_bytes(intact[:2000] + bytes([intact[2000] ^ 1]) + intact[2001:])
    elif damage == "empty":
        path.write_bytes(b"")
    elif damage == "not a checkpoint":
        path.write_text("{}")
    golden_error(zabcheck("check", TWO_PHASE_COMMIT, "--rms", 5, "--resume", path))
