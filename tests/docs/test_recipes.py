"""docs/models/recipes.md lists every recipe and variant; its examples and those of docs/guides/kazoo.md run."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from zabcheck import check
from zabcheck.model import RECIPES, shipped

DOCS = Path(__file__).parents[2] / "docs"
RECIPES_PAGE = (DOCS / "models/recipes.md").read_text(encoding="utf-8")
KAZOO_PAGE = (DOCS / "guides/kazoo.md").read_text(encoding="utf-8")

LOCKED_INCREMENT = """\
import threading

def before(client):
    client.create("/count", b"0")

def work(client, me):
    with client.Lock("/lock", me):
        value = int(client.get("/count")[0])
        {pause}
        client.set("/count", b"%d" % (value + 1))
    return True

def after(client, results):
    assert int(client.get("/count")[0]) >= sum(map(bool, results.values()))
"""


def test_every_recipe_and_variant_is_listed() -> None:
    items = re.findall(r"\*\*`([a-z-]+)`\.\*\* [^*]*?Variants:([^.]*)\.", RECIPES_PAGE)
    listed = {name: re.findall(r"`([a-z-]+)`", variants) for name, variants in items}
    assert listed == {name: list(shipped(name).variants) for name in RECIPES}


def test_the_custom_recipe_example_holds(tmp_path: Path) -> None:
    (code,) = re.findall(r"```python\n(from zabcheck.model.*?)```", RECIPES_PAGE, re.DOTALL)
    (tmp_path / "first.py").write_text(code, encoding="utf-8")
    assert check(tmp_path / "first.py").verdict == "holds"


def test_the_kazoo_example_holds(tmp_path: Path) -> None:
    (counter,) = re.findall(r"```python\n([^`]*?client.Counter.*?)```", KAZOO_PAGE, re.DOTALL)
    (tmp_path / "counter.py").write_text(counter, encoding="utf-8")
    assert check(tmp_path / "counter.py", {"losses": 0, "expiries": 0}).verdict == "holds"


@pytest.mark.slow
def test_the_documented_pause_exposes_a_write_after_expiry(tmp_path: Path) -> None:
    pause = "threading.Event().wait(3)"
    assert f"`{pause}`" in KAZOO_PAGE
    (tmp_path / "increment.py").write_text(LOCKED_INCREMENT.format(pause=pause), encoding="utf-8")
    result = check(tmp_path / "increment.py", {"losses": 0, "expiries": 1})
    assert result.properties["AsExpected"].verdict == "violated"
