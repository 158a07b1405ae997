"""``[[simulate]]`` tables: random walks in a gate."""

from __future__ import annotations

import json
import shlex
import tomllib
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft7Validator

from zabcheck.checker.errors import UsageError
from zabcheck.cli.main import main
from zabcheck.gate.config import read_gate_file
from zabcheck.gate.matrix import expand_tables
from zabcheck.gate.options import collect_options
from zabcheck.gate.schema import build_gate_schema
from zabcheck.model import shipped

SMALL = '[[simulate]]\nmodel = "two-phase-commit"\n'
VALIDATOR = Draft7Validator(build_gate_schema())
MODEL = """
from dataclasses import dataclass
from zabcheck.checker import Model, option
@dataclass(frozen=True)
class Scope:
    {first}: int = option(0, "a summand")
    {second}: int = option(0, "a summand")
@dataclass
class State:
    pending: int
    total: int = 0
model = Model("sum", "adds two bounds", Scope)
model.initial(lambda scope: State(scope.{first} + scope.{second}))
@model.transition()
def add(s):
    s.total = s.pending
@model.invariant()
def small(s):
    return s.total < 5
"""


@pytest.fixture(autouse=True)
def _directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)


def run_gate(text: str, *options: str) -> tuple[int, list[dict[str, Any]]]:
    Path("zabcheck.toml").write_text(text, encoding="utf-8")
    status = main(["gate", "--jobs", "1", "--json", "gate.json", *options])
    return status, json.loads(Path("gate.json").read_bytes())["cells"]


def list_checks(text: str) -> list[tuple[str, str]]:
    Path("zabcheck.toml").write_text(text, encoding="utf-8")
    checks = expand_tables(read_gate_file(Path("zabcheck.toml")).tables, 1 << 40)
    return [(check.title, str(check.expected)) for check in checks]


@pytest.mark.slow
def test_finished_walks_pass_and_are_cached_by_seed_and_count(capsys: pytest.CaptureFixture[str]) -> None:
    status, (first,) = run_gate(f"{SMALL}walks = 20\nseed = 7\n")
    assert (status, first["expected"], first["reason"]) == (0, "no violation", "no violation in 20 walks")
    capsys.readouterr()
    status, cells = run_gate(f"{SMALL}walks = [20, 21]\nseed = 7\n{SMALL}walks = 20\nseed = 8\n")
    lines = [line for line in capsys.readouterr().out.splitlines() if line.startswith("✓")]
    assert (status, cells[0]) == (0, first)
    assert [line.endswith("(cached)") for line in lines] == [True, False, False]


@pytest.mark.slow
def test_a_failure_has_working_commands_and_evidence(capsys: pytest.CaptureFixture[str]) -> None:
    for is_cached in (False, True):
        status, (cell,) = run_gate(f'{SMALL}variant = "hasty"\nwalks = 500\n', "--junit", "gate.xml")
        out = capsys.readouterr().out
        assert (status, cell["reason"], "(cached)" in out) == (1, "consistent is violated", is_cached)
        rerun, search = (out.split(label)[1].splitlines()[0].strip() for label in ("Rerun:", "Search:"))
        for report in (Path("gate.xml"), Path(cell["evidence"], "README.txt")):
            assert f"Reproduce: {rerun}\nSearch: {search}" in report.read_text(encoding="utf-8")
    assert " --walk " in rerun
    assert search.startswith("zabcheck check two-phase-commit ")
    assert [main(shlex.split(command)[1:]) for command in (rerun, search)] == [1, 1]
    assert main(["replay", f"{cell['evidence']}/run.json"]) == 1


@pytest.mark.slow
def test_an_expected_violation_must_be_found() -> None:
    table = f'{SMALL}walks = 100\nexpect = "violated by consistent"\n'
    status, cells = run_gate(f'{table}variant = "hasty"\n{table}')
    assert status == 1
    assert [(cell["status"], cell["reason"]) for cell in cells] == [
        ("passed", "consistent is violated"),
        ("failed", "no violation in 100 walks"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        pytest.param("walks = 1_000_000_000\nmax-seconds = 0.3", "time limit", marks=pytest.mark.long),
        pytest.param(
            'walks = 1_000_000_000\nmax-seconds = 0.3\nexpect = "violated by consistent"',
            "time limit",
            marks=pytest.mark.long,
        ),
        pytest.param('walks = 5\nproperty = "all_committed"', "reached by no walk", marks=pytest.mark.long),
        ("walks = 5\nlength = 1", "consistent is vacuous"),
    ],
)
def test_stopped_walks_and_walks_without_a_property_are_undecided(lines: str, reason: str) -> None:
    status, (cell,) = run_gate(SMALL + lines)
    assert (status, cell["status"]) == (3, "undecided")
    assert reason in cell["reason"]


@pytest.mark.slow
def test_unconfirmed_walks_of_the_default_model_are_inconclusive_and_reported(
    capsys: pytest.CaptureFixture[str],
) -> None:
    status, (cell,) = run_gate("[[simulate]]\nwalks = 2\nlength = 3\nservers = 3\n", "--markdown", "gate.md")
    assert (status, "Recovery" in cell["undecided"]) == (3, True)
    for report in (str(cell["not_covered"]), capsys.readouterr().out, Path("gate.md").read_text("utf-8")):
        assert "2 unconfirmed walks" in report


@pytest.mark.slow
def test_walks_of_a_users_model_are_not_cached() -> None:
    model, table = MODEL.format(first="a", second="b"), '[[simulate]]\nmodel = "sum.py"\nwalks = 2\na = 4\n'
    for limit, status in (("< 5", 0), ("< 4", 1)):
        Path("sum.py").write_text(model.replace("< 5", limit), encoding="utf-8")
        assert run_gate(table)[0] == status


@pytest.mark.slow
def test_a_check_passes_walks_and_seed_to_a_users_model() -> None:
    Path("sum.py").write_text(MODEL.format(first="walks", second="seed"), encoding="utf-8")
    table = '[[check]]\nmodel = "sum.py"\nengine = "interpreted"\nwalks = 2\n'
    text = f'{table}seed = 2\nexpect = "holds"\n{table}seed = 3\nexpect = "violated by small"\n'
    status, cells = run_gate(text)
    assert (status, [cell["bounds"]["seed"] for cell in cells]) == (0, [2, 3])
    assert VALIDATOR.is_valid(tomllib.loads(text))


def test_a_table_without_a_model_takes_the_options_of_zookeeper() -> None:
    text = (
        '[[simulate]]\nwalks = 5\nservers = [3, 5]\nrelease = "3.9.5"\nexpect = "violated by AckDurability"\n'
    )
    assert VALIDATOR.is_valid(tomllib.loads(text))
    assert list_checks(text) == [
        (
            f"simulate --walks 5 --servers {n} --release 3.9.5 --property AckDurability",
            "violated by AckDurability",
        )
        for n in (3, 5)
    ]


def test_no_option_of_zookeeper_is_taken_for_a_misspelling_of_an_optional_key() -> None:
    keys = collect_options("simulate", shipped("zookeeper")).keys() - {"walks"}
    with pytest.raises(UsageError, match="an empty list"):
        list_checks("[[simulate]]\nwalks = 5\n" + "".join(f"{key} = []\n" for key in keys))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "message", "hint"),
    [
        (f'{SMALL}walks = 5\nexpect = "holds"', ":4: expect: random walks cannot show", '"no violation"'),
        (f'{SMALL}walks = 5\nexpect = "reaches all_committed"', ":4: expect: invalid", '"no violation"'),
        (f'{SMALL}expect = "no violation"', ":1: [[simulate]] is missing the key 'walks'", "walks = 500"),
        (f"{SMALL}walks = 0", ":3: walks: ", ""),
        (f"{SMALL}walks = 5\nseed = -1", ":4: seed: ", ""),
        (f'{SMALL}walks = 5\nseed = "7"', ":4: seed: expected an integer", ""),
        (f"{SMALL}walks = 5\nwalk = 2", ":4: walk: this option is not allowed", "single walk"),
        (f'{SMALL}walks = 5\nrecord = "x"', ":4: record: this option is not allowed", "single walk"),
        ("[[simulate]]\nwalks = 5\nmax-depth = 2", ":3: max-depth: unknown option", ""),
        ('[[simulate]]\nwalks = 5\nexpcet = "no violation"', ":3: expcet: unknown key", "expect"),
        ('[[check]]\nmodel = "zab"\nexpect = "no violation"', ":3: expect: invalid", "[[simulate]]"),
        ('[[check]]\nmodel = "zab"\nwalks = 5\nexpect = "holds"', ":3: walks: ", "[[simulate]]"),
        ('[[check]]\nmodel = "sum.py"\nwalks = 5', ":3: walks: ", "[[simulate]]"),
        ("[[check]]\nwalks = 5", ":2: walks: ", "[[simulate]]"),
    ],
)
def test_the_gate_and_its_schema_reject_an_invalid_table(text: str, message: str, hint: str) -> None:
    with pytest.raises(UsageError) as error:
        list_checks(text)
    assert message in error.value.message
    assert hint in error.value.hint
    assert not VALIDATOR.is_valid(tomllib.loads(text))
