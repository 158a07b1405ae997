"""Traces of a model that depends on the insertion order of a dict.

Each command loads the model again, as a new process would, so it does not know that the order matters.
"""

from __future__ import annotations

from itertools import count
from pathlib import Path

import pytest

import zabcheck
from zabcheck.cli.main import main

MODEL = """
from dataclasses import dataclass, field
from zabcheck.checker import Model

@dataclass(frozen=True)
class Scope: pass

@dataclass
class State:
    d: dict[int, int] = field(default_factory=dict)

model = Model("m", "m", Scope)
model.initial(lambda scope: State())
model.transition(name="put", over=lambda scope: (1, 2))(lambda s, k: s.d.update({k: 0}))
model.invariant(name="first")(lambda s: len(s.d) < 2 or next(iter(s.d)) == 1)
model.invariant(name="small")(lambda s: len(s.d) < 2)
"""
_numbers = count()


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def save_model() -> str:
    path = Path(f"ordered_{next(_numbers)}.py")
    path.write_text(MODEL)
    return path.name


def find_violations(trace: str) -> set[str]:
    return {finding.property for finding in zabcheck.validate(trace, model=save_model()).findings}


def check(name: str, *options: str) -> None:
    assert main(["check", save_model(), "--workers", "1", "--property", name, *options]) == 1


@pytest.mark.slow
@pytest.mark.parametrize("trace", [pytest.param("t.jsonl", marks=pytest.mark.long), "t.itf.json"])
@pytest.mark.parametrize(("name", "violated"), [("first", {"first", "small"}), ("small", {"small"})])
def test_validates_an_exported_counterexample(trace: str, name: str, violated: set[str]) -> None:
    """The search for ``small`` does not store the order, but the validation does."""
    check(name, "--export", trace)
    assert find_violations(trace) == violated


@pytest.mark.parametrize(("keys", "violated"), [((2, 1), {"first", "small"}), ((1, 2), {"small"})])
def test_validates_a_step_log(keys: tuple[int, ...], violated: set[str]) -> None:
    Path("t.jsonl").write_text("".join(f'{{"action": "put", "args": [{key}]}}\n' for key in keys))
    assert find_violations("t.jsonl") == violated


@pytest.mark.slow
def test_replays_a_result(capsys: pytest.CaptureFixture[str]) -> None:
    check("first", "--json", "result.json")
    capsys.readouterr()
    assert main(["replay", "result.json", "--model", save_model()]) == 1
    assert "first" in capsys.readouterr().out


def test_replays_a_schedule(request: pytest.FixtureRequest) -> None:
    build = request.getfixturevalue("zabcheck")
    build(Path(save_model()).resolve()).along("put(2)", "put(1)").violates("first")
    build(Path(save_model()).resolve()).along("put(1)", "put(2)").keeps("first")
