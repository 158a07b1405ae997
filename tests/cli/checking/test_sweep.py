"""One command line that asks in several scopes, and the table that answers it."""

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


def test_every_combination_is_asked(model: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    result = tmp_path / "result.json"
    assert main(["check", model, "--most", "1..3", "--step=1,2", "--json", str(result)]) == 1
    written = json.loads(result.read_text())
    assert written["verdict"] == "violated"
    assert [(*each["bounds"].values(), each["verdict"], each["why"]) for each in written["results"]] == [
        (1, 1, "holds", ""),
        (1, 2, "holds", ""),
        (2, 1, "holds", ""),
        (2, 2, "holds", ""),
        (3, 1, "violated", "small"),
        (3, 2, "holds", ""),
    ]
    assert [each["result"]["distinct_states"] for each in written["results"]] == [2, 2, 3, 2, 4, 3]
    first, header, *rows = capsys.readouterr().out.splitlines()
    assert first == "violated: counter in 6 scopes: violated in 1, holds in 5"
    assert header.split() == ["--most", "--step", "verdict", "states", "time"]
    assert rows[4].split()[:4] == ["3", "1", "violated", "4"]
    assert rows[6].endswith(f"zabcheck check {model} --most 3 --step 1")


def test_a_scope_that_is_not_decided(model: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", model, "--most", "1,2", "--max-states", "3", "--quiet"]) == 3
    assert capsys.readouterr().out == "incomplete: counter in 2 scopes: incomplete in 1, holds in 1\n"


@pytest.mark.slow
def test_an_interruption_says_what_is_missing(
    model: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The model interrupts its own search, which has no end; it avoids 3, so that nothing is violated."""
    report = tmp_path / "report.xml"
    command = ["check", model, "--most", "1,9,2", "--step", "5", "--engine", "interpreted"]
    assert main([*command, "--junit", str(report)]) == 3
    first, _, *rows = capsys.readouterr().out.splitlines()
    assert first == "incomplete: counter in 3 scopes: incomplete in 2, holds in 1 (1 not asked)"
    assert rows[1].split()[:2] == ["9", "incomplete"]
    assert rows[1].split()[-1] == "interrupted"
    assert rows[2].split() == ["2", "incomplete", "not", "asked:", "interrupted"]
    assert "not asked: interrupted" in report.read_text()


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["--most", "3..1"], "--most 3..1 has no number in it: the smaller one comes first"),
        (["--most", "1..99999"], "--most 1..99999 has too many numbers"),
        (["--most", "1..100", "--step", "1..100"], "these are 10,000 questions"),
        (["--most", "1,2", "--html", "x.html"], "--html is for one search"),
        (["--mots", "1,2"], "unknown option --mots, did you mean --most?"),
        (["--step", "0,1"], "expected a whole number, at least 1, not '0'"),
    ],
)
def test_mistakes(model: str, words: list[str], said: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["check", model, *words]) == 2
    assert said in capsys.readouterr().err
