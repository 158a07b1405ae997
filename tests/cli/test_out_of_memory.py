"""A lack of memory is inconclusive. It is never exit code 1, which means a violation, and never a traceback."""

import json
import os
import resource
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.conftest import ROOT
from tests.waiting import TIMEOUT
from zabcheck.cli.main import main
from zabcheck.cli.report_cleanup import RequestedReports

needs_address_limit = pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces RLIMIT_AS")

MODEL = """
from dataclasses import dataclass
from zabcheck.checker import Model
@dataclass(frozen=True)
class Scope: pass
@dataclass
class State: text: str = "x"
kept = []
model = Model("grow", "grows", Scope)
model.initial(lambda scope: State())
model.invariant(name="filled")(lambda s: bool(s.text))
@model.transition()
def grow(s):
    {}
"""
STEPS = {"large values": "s.text += s.text", "a leak": "while True: kept.append(bytes(5000))"}


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run_in(mebibytes, *arguments):
    """Run a command in that much address space."""
    return subprocess.run(
        [sys.executable, "-m", "zabcheck", *arguments],
        capture_output=True,
        text=True,
        check=False,
        timeout=TIMEOUT,
        env={**os.environ, "PYTHONPATH": str(ROOT / "src")},
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (mebibytes << 20, mebibytes << 20)),
    )


@pytest.mark.slow
@needs_address_limit
@pytest.mark.parametrize(
    ("command", "step"),
    [
        ("simulate --workers 1", "large values"),
        ("simulate --workers 2", "a leak"),
        ("check", "large values"),
        ("check", "a leak"),
    ],
)
def test_a_model_that_exhausts_memory_is_inconclusive(command, step):
    Path("grow.py").write_text(MODEL.format(STEPS[step]), encoding="utf-8")
    name, *options = command.split()
    process = run_in(150, name, "grow.py", *options, "--json", "result.json")
    assert (process.returncode, "Traceback" in process.stderr) == (3, False)
    assert "out of memory" in process.stderr
    if name == "simulate":  # the native core exits without a report
        assert "out of memory" in json.loads(Path("result.json").read_bytes())["reason"]


@pytest.mark.slow
@needs_address_limit
@pytest.mark.parametrize(
    "command",
    [
        pytest.param("check zab --servers 2", marks=pytest.mark.long),
        pytest.param("simulate zab --walks 2", marks=pytest.mark.long),
        "models",
    ],
)
def test_no_limit_turns_a_correct_model_into_a_violation(command):
    for mebibytes in range(28, 100, 6):
        process = run_in(mebibytes, *command.split())
        assert (process.returncode in (0, 3), "Traceback" in process.stderr) == (True, False), mebibytes


@pytest.mark.slow
@needs_address_limit
def test_an_oversized_gate_file_gets_the_message_of_its_limit():
    with Path("big.toml").open("wb") as file:
        file.truncate(3 << 30)
    process = run_in(700, "gate", "big.toml")
    assert (process.returncode, "limit on gate file size" in process.stderr) == (2, True)


@pytest.mark.slow
def test_a_lack_of_memory_in_kazoo_code_is_no_failure_of_the_client():
    Path("client.py").write_text("def work(client, me):\n    client.exists('/')\n    raise MemoryError\n")
    assert main(["check", "client.py"]) == 3


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (MemoryError(), 3),
        (ImportError("x.so: failed to map segment from shared object"), 3),
        (OSError(12, "Cannot allocate memory"), 3),
        (KeyError("x"), 2),
    ],
    ids=repr,
)
def test_a_failure_to_report_an_error_is_no_violation(monkeypatch, capfd, error, status):
    def fail(*_):
        raise error

    monkeypatch.delenv("ZABCHECK_DEBUG", raising=False)
    monkeypatch.setattr(RequestedReports, "write_error", fail)
    assert main(["check", "absent.py"]) == status
    assert ("out of memory" if status == 3 else "internal error") in capfd.readouterr().err
