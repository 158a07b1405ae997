"""docs/guides/kazoo.md lists every recipe, and its examples run."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from zabcheck import Options, check
from zabcheck.model import RECIPES, shipped

DOCS = Path(__file__).parents[2] / "docs"
KAZOO_PAGE = (DOCS / "guides/kazoo.md").read_text(encoding="utf-8")


def test_every_recipe_and_variant_is_listed() -> None:
    """The page describes the recipes and their textbook versions, and links to the reference for their variants."""
    rows = re.findall(r"^\| `([a-z][a-z-]+)` \| .+ \|(.*)\|$", KAZOO_PAGE, re.MULTILINE)
    assert [(name, bool(why.strip())) for name, why in rows] == [
        (name, "as-taught" in shipped(name).variants) for name in RECIPES
    ]
    reference = (DOCS / "reference/variants.md").read_text(encoding="utf-8")
    sections = dict(re.findall(r"^## `([a-z-]+)`\n([^#]*)", reference, re.MULTILINE))
    listed = {name: re.findall(r"^\| `([a-z-]+)`", sections[name], re.MULTILINE) for name in RECIPES}
    assert listed == {name: list(shipped(name).variants) for name in RECIPES}


@pytest.mark.slow
def test_the_custom_recipe_example_holds(tmp_path: Path) -> None:
    (code,) = re.findall(r"```python\n(from zabcheck.model.*?)```", KAZOO_PAGE, re.DOTALL)
    (tmp_path / "first.py").write_text(code, encoding="utf-8")
    assert check(tmp_path / "first.py").verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scope", "violated"),
    [({"losses": 0, "expiries": 0}, None), pytest.param({}, "AsExpected", marks=pytest.mark.long)],
)
def test_the_counter_example_holds_only_without_faults(tmp_path: Path, scope, violated) -> None:
    (counter,) = re.findall(r"```python\n([^`]*?client.Counter.*?)```", KAZOO_PAGE, re.DOTALL)
    (tmp_path / "counter.py").write_text(counter, encoding="utf-8")
    result = check(tmp_path / "counter.py", scope)
    assert result.verdict == ("violated" if violated else "holds")
    assert (result.counterexample and result.counterexample.property) == violated


@pytest.mark.slow
@pytest.mark.parametrize(
    ("marker", "verdict"),
    [pytest.param("# use the printer", "violated", marks=pytest.mark.long), ("token=", "holds")],
)
def test_only_the_fenced_lock_is_exclusive_across_expiry(tmp_path: Path, marker: str, verdict: str) -> None:
    (code,) = (
        block for block in re.findall(r"```python\n(.*?)```", KAZOO_PAGE, re.DOTALL) if marker in block
    )
    (tmp_path / "my_lock.py").write_text(f"from zabcheck.testing import exclusive\n{code}", encoding="utf-8")
    options = Options(properties=("ExclusionAcrossExpiry",))
    assert check(tmp_path / "my_lock.py", {"losses": 0}, options).verdict == verdict
