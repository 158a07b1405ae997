"""The command line, the gate and pytest all say what the pass of a user's model leaves out."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.checker.drawn.gate import run_checks_in_process
from zabcheck.cli.checking import search_runner
from zabcheck.cli.main import main

STEPS = """\
from dataclasses import dataclass
from zabcheck.checker import Model, require

@dataclass(frozen=True)
class Scope: ...

@dataclass
class State:
    n: int = 0

model = Model("counter", "a counter that stops", Scope)
model.initial(lambda scope: State())

@model.transition()
def count(s):
    require(s.n < 2)
    s.n += 1
"""
DEAD_STEP = "@model.transition()\ndef jump(s):\n    require(s.n < 0)\n"
INVARIANT = "model.invariant(name='small')(lambda s: s.n < 3)\n"
FINAL = "model.final(lambda s: s.n == 2)\n"
UNFIRED = "transitions that never fired: jump"
# By file name: the source, and what its pass leaves out.
MODELS = {
    "gaps.py": (STEPS + DEAD_STEP + INVARIANT + FINAL, [UNFIRED]),
    "final.py": (STEPS + FINAL, []),
    "bounded.py": (STEPS.replace("require", "require_bound") + INVARIANT, []),
}
MERGING = "state merging is off"


@pytest.fixture(autouse=True)
def _write_models(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, (source, _) in MODELS.items():
        Path(name).write_text(source)
    Path("client.py").write_text("def work(client, me):\n    client.exists('/')\n")


@pytest.mark.parametrize("name", MODELS)
def test_check_lists_the_gaps_and_counts_only_checked_deadlocks(name, capsys):
    assert main(["check", name, "--verbose", "--json", "result.json"]) == 0
    assert json.loads(Path("result.json").read_bytes())["not_covered"] == MODELS[name][1]
    assert ("0 deadlocks" in capsys.readouterr().out) == (name != "bounded.py")


@pytest.mark.slow
def test_gate_lists_the_gaps(capsys):
    table = f'[[check]]\nmodel = {json.dumps(list(MODELS))}\nexpect = "holds"\n'
    Path("zabcheck.toml").write_text(f"{table}")
    assert main(["gate", "--json", "gate.json"]) == 0
    cells = json.loads(Path("gate.json").read_bytes())["cells"]
    assert [cell["status"] for cell in cells] == ["passed"] * 3
    assert [cell["not_covered"] for cell in cells] == [gaps for _, gaps in MODELS.values()]
    assert f"Not covered: {UNFIRED}" in capsys.readouterr().out


@pytest.mark.slow
def test_gate_warns_that_states_are_not_merged(monkeypatch, capsys):
    monkeypatch.setattr("zabcheck.testing.kazoo.frame_stack.CAN_READ_FRAMES", False)
    search_runner.warn_if_merging_is_off.cache_clear()
    Path("zabcheck.toml").write_text('[[check]]\nmodel = "client.py"\nmax-depth = 2\nexpect = "holds"\n')
    with run_checks_in_process():
        assert main(["gate", "--junit", "gate.xml"]) == 3
    assert f"Warning: {MERGING}" in capsys.readouterr().out
    assert MERGING in Path("gate.xml").read_text()


@pytest.mark.slow
def test_pytest_lists_the_gaps_and_the_warning():
    Path("test_models.py").write_text(
        "from zabcheck.testing.kazoo import frame_stack\n"
        "frame_stack.CAN_READ_FRAMES = False\n"
        "def test_gaps(zabcheck): zabcheck('gaps.py').holds()\n"
        "def test_client(zabcheck): zabcheck('client.py', max_depth=2).holds()\n"
    )
    out = subprocess.run([sys.executable, "-m", "pytest"], capture_output=True, text=True, check=False).stdout
    assert "1 failed, 1 passed" in out
    section = out.partition("zabcheck warnings")[2]
    for line in (f"test_client: {MERGING}", f"test_gaps: Not covered: {UNFIRED}"):
        assert line in section
