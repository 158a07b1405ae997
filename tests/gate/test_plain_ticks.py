"""A check gets no plain tick if a property is vacuous."""

import json
from pathlib import Path

import pytest

from tests.checker.drawn.gate import run_checks_in_process
from tests.testing.test_not_covered import INVARIANT, STEPS
from zabcheck.cli.main import main

MISSPELLED = 'model.leads_to(lambda s: s.n == "one", lambda s: s.n == 9, name="answered")\n'


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)


def run_gate(text, file="zabcheck.toml"):
    Path(file).write_text(text)
    main(["gate", file, "--json", "gate.json", "--jobs", "1"])
    return json.loads(Path("gate.json").read_bytes())["cells"]


@pytest.mark.parametrize("table", ['[[check]]\nexpect = "holds"', "[[simulate]]\nwalks = 3"])
@pytest.mark.parametrize(
    ("properties", "status", "vacuous"),
    [
        (INVARIANT, "passed", []),
        (INVARIANT + MISSPELLED, "failed", ["answered"]),
        (INVARIANT + MISSPELLED + "model.guarantees = {'small': 'n is small'}", "passed", []),
        ("", "failed", []),
    ],
    ids=["exercised", "no guarantees", "other guarantees", "no property"],
)
def test_which_properties_count_for_fail_on_vacuous(table, properties, status, vacuous):
    Path("cache.py").write_text(STEPS + properties)
    with run_checks_in_process():
        (cell,) = run_gate(f'fail-on-vacuous = true\n{table}\nmodel = "cache.py"\n')
    assert (cell["status"], cell["vacuous"]) == (status, vacuous)


LATE_GUARD = """\
from dataclasses import dataclass
from zabcheck.checker import Model, option, require

@dataclass(frozen=True)
class Scope:
    n: int = option(1, "has no effect")

@dataclass
class State:
    done: bool = False

model = Model("late", "asserts before its guard", Scope)
model.initial(lambda scope: State())
once = model.assertion("once", "the step runs once")

@model.transition()
def finish(s):
    once.check(not s.done)
    require(not s.done)
    s.done = True
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "warning"),
    [
        ("check late.py", "the assertion once fails in finish"),
        ("check late.py --n 1..2", "the assertion once fails in finish"),
        ("simulate late.py --walks 3", "the assertion once fails in finish"),
    ],
)
def test_a_quiet_command_prints_a_warning_once(command, warning, capsys):
    Path("late.py").write_text(LATE_GUARD)
    main([*command.split(), "--quiet"])
    out, err = capsys.readouterr()
    assert (out.count("\n"), err.count(warning)) == (1, 1)
