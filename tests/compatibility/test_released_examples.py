"""The examples of release 0.2.0 and the models in its manual give that release's results as users' files."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import zabcheck

EXAMPLES = Path(__file__).parent / "data/53db6445/examples"
RESULTS = json.loads((EXAMPLES / "results.json").read_text())


def list_cases():
    for result in RESULTS:
        bounds = [f"{name}={value}" for name, value in result["scope"].items()]
        yield pytest.param(result, id="-".join([result["file"], *bounds, *result["variants"]]))


def test_every_file_has_a_result():
    files = {path.relative_to(EXAMPLES).as_posix() for path in EXAMPLES.rglob("*.py")}
    assert {result["file"] for result in RESULTS} == files


@pytest.mark.slow
@pytest.mark.usefixtures("cross_checked")
@pytest.mark.parametrize("released", list(list_cases()))
def test_gives_the_released_result(monkeypatch, released):
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    monkeypatch.setattr("zabcheck.checker.exploration.cross_check.BASE_WORK", 30_000)
    result = zabcheck.check(EXAMPLES / released["file"], released["scope"], variant=released["variants"])
    keys = ("verdict", "distinct_states", "generated_states", "depth")
    assert [getattr(result, key) for key in keys] == [released[key] for key in keys]
    # Several shortest traces may lead to the same state, and differ in their arguments.
    steps = [step.transition for step in result.counterexample.steps] if result.counterexample else []
    assert steps == [name.partition("(")[0] for name in released["counterexample"] or ()]
    assert bool(result.copy_warning) == (released["file"] == "lamport_mutex.py")
