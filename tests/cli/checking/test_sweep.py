"""Parameter sweeps: ``zabcheck check`` with ranges or lists of bounds."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from zabcheck.cli.main import main

if TYPE_CHECKING:
    from pathlib import Path

MODEL = """
import os, signal
from dataclasses import dataclass

from zabcheck.checker import Model, option, require


@dataclass(frozen=True)
class Scope:
    most: int = option(1, "how far to count")
    step: int = option(1, "by how much", minimum=1)


@dataclass
class State:
    scope: Scope
    n: int = 0


model = Model("counter", "counts", Scope)
model.initial(State)
model.final(lambda s: s.n >= s.scope.most)


@model.transition()
def count(s: State) -> None:
    require(s.n < s.scope.most or s.scope.most == 9)
    if s.scope.most == 9 and s.n == 200_000:
        os.kill(os.getpid(), signal.SIGINT)
    s.n += s.scope.step


@model.invariant()
def small(s: State) -> bool:
    return s.n != 3
"""


@pytest.fixture
def model(tmp_path: Path) -> str:
    path = tmp_path / "counter.py"
    path.write_text(MODEL)
    return str(path)


@pytest.mark.slow
def test_checks_every_combination(model: str, tmp_path: Path, capsys, golden) -> None:
    result = tmp_path / "result.json"
    assert main(["check", model, "--most", "1..3", "--step=1,2", "--json", str(result)]) == 1
    document = json.loads(result.read_text())
    assert document["verdict"] == "violated"
    assert [(*row["bounds"].values(), row["verdict"], row["why"]) for row in document["results"]] == [
        (1, 1, "holds", ""),
        (1, 2, "holds", ""),
        (2, 1, "holds", ""),
        (2, 2, "holds", ""),
        (3, 1, "violated", "small"),
        (3, 2, "holds", ""),
    ]
    assert [row["result"]["distinct_states"] for row in document["results"]] == [2, 2, 3, 2, 4, 3]
    first, header, *rows = capsys.readouterr().out.splitlines()
    golden(first)
    assert header.split() == ["--most", "--step", "verdict", "states", "time"]
    assert rows[4].split()[:4] == ["3", "1", "violated", "4"]
    assert next(row for row in rows if "zabcheck check" in row).endswith(
        f"zabcheck check {model} --most 3 --step 1"
    )


def test_one_incomplete_scope_makes_the_sweep_incomplete(model: str, zabcheck, golden_output) -> None:
    outcome = zabcheck("check", model, "--most", "1,2", "--max-states", "3", "--quiet")
    assert outcome.status == 3
    golden_output(outcome)


@pytest.mark.slow
def test_interrupt_lists_the_unchecked_scopes(
    model: str, tmp_path: Path, capsys, golden, monkeypatch
) -> None:
    """With ``--most 9`` the model is infinite and interrupts itself. Steps of 5 avoid the violation at 3."""
    monkeypatch.setenv("COLUMNS", "120")
    report = tmp_path / "report.xml"
    command = ["check", model, "--most", "1,9,2", "--step", "5", "--engine", "interpreted"]
    assert main([*command, "--junit", str(report)]) == 3
    first, _, *rows = capsys.readouterr().out.splitlines()
    golden(first)
    assert rows[1].split()[:2] == ["9", "incomplete"]
    assert rows[1].split()[-1] == "interrupted"
    golden(" ".join(rows[2].split()))
    assert rows[2].split(maxsplit=2)[2] in report.read_text()


@pytest.mark.parametrize(
    "options",
    [
        "--most 3..1",
        "--most 1..99999",
        "--most 1..100 --step 1..100",
        "--most 1,2 --html x.html",
        "--mots 1,2",
        "--step 0,1",
    ],
)
def test_rejects_bad_ranges_and_options(model: str, zabcheck, golden_error, options: str) -> None:
    golden_error(zabcheck("check", model, *options.split()))
