"""The code in the modeling guide and reference runs, and a faulty model gets the errors that the guide describes."""

from __future__ import annotations

import inspect
import re
import sys
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

import pytest

from tests.docs.test_commands import matches_output
from zabcheck.checker import Cell, Options, Process, check, native_available
from zabcheck.cli.main import main

if TYPE_CHECKING:
    from collections.abc import Iterator

ROOT = Path(__file__).parents[2]
CHAPTER = (ROOT / "docs/guides/writing-a-model.md").read_text(encoding="utf-8")
REFERENCE = (ROOT / "docs/reference/modeling.md").read_text(encoding="utf-8")
DOCSTRINGS = "\n".join(inspect.cleandoc(each.__doc__) for each in (Cell, Process))
MODEL = (ROOT / "model/examples/two_phase_commit.py").read_text(encoding="utf-8")
EXCERPTS, ADDITIONS, REFERENCE_SNIPPETS = (
    re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    for text in (*CHAPTER.split("\n## Extend the model\n"), REFERENCE + DOCSTRINGS)
)
RULE_ERROR = """\
zabcheck: error: model.py:17: field 'items' cannot hold a mutable list
hint: use None, bool, int, str, bytes, an enum member, an Id, or a tuple, frozenset or frozen dataclass of these
"""
ERROR_WITH_TRACE = """\
zabcheck: error: model.py:17: transition 'step' raised IndexError: string index out of range
hint: fix the transition, or the earlier step that made the state wrong
Trace to the error (3 steps):
  1  step  n 0 → 1 · items ⟨⟩ → a
  2  step  n 1 → 2 · items a → b
  3  step
…
"""
MESSAGES = [RULE_ERROR, ERROR_WITH_TRACE]

HEADER = """\
from dataclasses import dataclass
from zabcheck.checker import Model

@dataclass(frozen=True)
class Scope: ...

@dataclass
class State:
    n: int = 0
    items: object = ()

model = Model("m", "a model with a fault", Scope)
"""
STEP = "@model.initial\ndef initial(scope): return State()\n@model.transition()\ndef step(s):\n    "
FAULTS = [
    HEADER + STEP + "s.items = [s.n]\n",
    HEADER + STEP + 's.n, s.items = s.n + 1, "ab"[s.n]\n',
]


@pytest.fixture
def chapter() -> Iterator[Any]:
    """A module with the shipped model, and the snippets that the guide and the reference append to it."""
    module = ModuleType("chapter")
    sys.modules["chapter"] = module
    for block in (MODEL, *ADDITIONS, *REFERENCE_SNIPPETS):
        exec(compile(block, "<docs>", "exec"), vars(module))  # noqa: S102 - this is the test
    yield module
    del sys.modules["chapter"]


def test_the_model_is_the_tested_file() -> None:
    definitions = [definition for block in EXCERPTS for definition in block.strip().split("\n\n\n")]
    assert definitions
    assert [each for each in definitions if f"\n{each}\n\n" not in f"{MODEL}\n"] == []


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_the_combined_examples_hold(chapter: Any, engine: str) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    result = check(chapter.model, chapter.Scope(rms=2), Options(cache=False), engine=engine)
    assert (result.verdict, result.reason) == ("holds", "")
    assert {name: p.verdict for name, p in result.properties.items()} == {
        "consistent": "holds",
        "all_committed": "reached",
        "commit_is_final": "holds",
        "decides": "holds",
        "WasPrepared": "holds",
        "Deadlock": "holds",
        "is_atomic": "holds",
        "is_atomic_initially": "holds",
    }
    assert all(coverage.fired for coverage in result.transitions.values())


@pytest.mark.slow
def test_the_snippets_of_the_guide_hold_when_appended_to_the_model(tmp_path: Path) -> None:
    source = "\n\n".join((MODEL, *ADDITIONS))
    (tmp_path / "extended.py").write_text(source, encoding="utf-8")
    assert main(["check", str(tmp_path / "extended.py")]) == 0


@pytest.mark.slow
def test_the_refinement_example_reports_the_forbidden_step(chapter: Any) -> None:
    run = check(chapter.model, None, Options(("is_atomic",), cache=False), variant="hasty").counterexample
    assert run is not None
    assert run.clause == "no enabled step of atomic changes outcome from commit to abort"
    assert run.clause in " ".join(REFERENCE.split())


def test_the_custom_cell_example_works(chapter: Any) -> None:
    journal = chapter.Journal(())
    journal.write("a")
    assert journal.ends_with("a")
    assert not journal.ends_with("b")


def test_an_error_names_the_line_and_an_exception_has_a_trace(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    for source, shown in zip(FAULTS, MESSAGES, strict=True):
        Path("model.py").write_text(source, encoding="utf-8")
        assert main(["check", "./model.py", "--no-cache", "--max-states", "1000"]) == 2
        printed = capsys.readouterr().err
        assert matches_output(shown, printed), printed


def test_only_leads_to_finds_the_lost_job(chapter: Any) -> None:
    result = check(chapter.queue, chapter.Scope(), Options(all_violations=True))
    assert result.properties["done_without_faults"].verdict == "holds"
    assert result.counterexample.property == "never_lost"
    assert [step.transition for step in result.counterexample.steps] == ["work", "lose"]
