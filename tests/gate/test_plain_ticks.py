"""A check gets no plain tick if a property is vacuous, or if the name of its built-in model hides a file."""

import json
from pathlib import Path

import pytest

import zabcheck as api
from tests.checker.drawn.gate import run_checks_in_process
from tests.testing.test_not_covered import INVARIANT, STEPS
from zabcheck.cli.main import main

MISSPELLED = 'model.leads_to(lambda s: s.n == "one", lambda s: s.n == 9, name="answered")\n'
HIDDEN = "'peterson' is the built-in model, and not the file {0}; to use that file, give '{0}' as the model"
PETERSON = '[[check]]\nmodel = "peterson"\nexpect = "holds"\n'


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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("gate", "file", "path"),
    [
        ("gate.toml", "peterson.py", "peterson.py"),
        ("ci/gate.toml", "ci/peterson.py", "peterson.py"),
        ("ci/gate.toml", "peterson.py", "../peterson.py"),
    ],
)
def test_the_gate_warns_of_a_hidden_file_despite_its_cache(gate, file, path, capsys):
    Path("ci").mkdir()
    for is_present in (False, True, True, False):
        Path(file).touch() if is_present else Path(file).unlink(missing_ok=True)
        (cell,) = run_gate(PETERSON, gate)
        warnings = [line for line in cell["caveats"] if line.startswith("Warning")]
        assert warnings == [f"Warning: {HIDDEN.format(path)}"] * is_present
        screen = capsys.readouterr().out
        assert ("check peterson: holds (with a warning)" in screen) == is_present
        assert ("1 passed (1 with a warning)" in screen) == is_present


def test_a_quiet_gate_prints_the_warning(capsys):
    Path("peterson.py").touch()
    Path("zabcheck.toml").write_text(PETERSON)
    with run_checks_in_process():
        assert main(["gate", "--quiet", "--no-cache"]) == 0
    assert HIDDEN.format("peterson.py") in capsys.readouterr().err


@pytest.mark.parametrize(
    "command",
    [
        "check peterson",
        "check peterson --quiet",
        "simulate peterson --walks 1",
        "graph peterson --output graph.json",
        "properties peterson",
        "models peterson",
    ],
)
def test_a_command_warns_of_a_hidden_file(command, capsys):
    Path("peterson.py").touch()
    main(command.split())
    assert " ".join("".join(capsys.readouterr()).split()).count(HIDDEN.format("peterson.py")) == 1


def test_python_and_pytest_warn_of_a_hidden_file(zabcheck):
    assert api.check("peterson").warnings == ()
    Path("peterson.py").touch()
    assert api.check("peterson").warnings == (HIDDEN.format("peterson.py"),)
    (warning,) = zabcheck("peterson").holds().warnings
    path = warning.split("'")[-2]  # relative to this file, like every path that the fixture takes
    assert Path(__file__).parent.joinpath(path).samefile("peterson.py")


def test_a_name_with_hyphens_hides_a_module_with_underscores():
    Path("two_phase_commit.py").touch()
    assert "give 'two_phase_commit.py'" in api.check("two-phase-commit").warnings[0]


def test_a_validation_warns_of_a_hidden_file(capsys):
    main(["simulate", "peterson", "--walks", "1", "--length", "5", "--record", "run.jsonl"])
    Path("peterson.py").touch()
    warning = HIDDEN.format("peterson.py")
    assert ("Warning", warning) in api.validate("run.jsonl", model="peterson").caveats
    capsys.readouterr()
    assert main(["validate", "run.jsonl", "--model", "peterson"]) == 0
    assert " ".join(capsys.readouterr().out.split()).count(f"Warning: {warning}") == 1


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
        ("check two-phase-commit --rms 1", "is the built-in model"),
        ("check two-phase-commit --rms 1..2", "is the built-in model"),
    ],
)
def test_a_quiet_command_prints_a_warning_once(command, warning, capsys):
    Path("late.py").write_text(LATE_GUARD)
    Path("two_phase_commit.py").touch()
    main([*command.split(), "--quiet"])
    out, err = capsys.readouterr()
    assert (out.count("\n"), err.count(warning)) == (1, 1)
