"""docs/models/recipes.md lists every recipe and known bug, and its examples run."""

from __future__ import annotations

import re
from pathlib import Path

from tests.model.recipes.test_recipes import FLAWS
from zabcheck import check
from zabcheck.model import RECIPES, shipped

CHAPTER = (Path(__file__).parents[2] / "docs/models/recipes.md").read_text(encoding="utf-8")


def test_every_recipe_and_known_bug_is_listed() -> None:
    table = CHAPTER.split("## The recipes")[1].split("##")[0]
    assert set(RECIPES) == {name for name in re.findall(r"`([a-z-]+)`", table) if not name.startswith("--")}
    for (name, flaw), steps in FLAWS.items():
        bug = shipped(name).variants[flaw]
        (violated,) = bug.caught_by
        assert f"| `{name}` | `{flaw}` | {bug.sentence} | {bug.source} | {violated} | {steps} |" in CHAPTER


def test_the_custom_recipe_example_holds(tmp_path: Path) -> None:
    (code,) = re.findall(r"```python\n(from zabcheck.model.*?)```", CHAPTER, re.DOTALL)
    (tmp_path / "first.py").write_text(code, encoding="utf-8")
    assert check(tmp_path / "first.py").verdict == "holds"


def test_the_kazoo_example_holds(tmp_path: Path) -> None:
    (counter,) = re.findall(r"```python\n([^`]*?client.Counter.*?)```", CHAPTER, re.DOTALL)
    (tmp_path / "counter.py").write_text(counter, encoding="utf-8")
    assert check(tmp_path / "counter.py", {"losses": 0, "expiries": 0}).verdict == "holds"
