"""The recipes that the checker explores keep their promises on Apache's servers too, and broken ones are rejected."""

from __future__ import annotations

from argparse import Namespace
from typing import TYPE_CHECKING

import pytest

from tests.real.ensemble import is_installed
from tests.real.recipes import Found, ensemble_of, play
from zabcheck.model import RECIPES

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.real.mixed import MixedEnsemble

pytestmark = [
    pytest.mark.servers,
    pytest.mark.slow,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]

HOW = Namespace(clients=4, seconds=5, seed=0, patience=30)
MOST_RUNS = 6


@pytest.fixture(scope="module")
def ensemble(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MixedEnsemble]:
    """Three servers of Apache ZooKeeper."""
    made = ensemble_of(tmp_path_factory.mktemp("recipes") / "servers", "installed")
    made.start()
    made.settle(60)
    yield made
    made.stop()


@pytest.mark.parametrize("name", RECIPES)
def test_recipes_conform(ensemble: MixedEnsemble, tmp_path: Path, name: str) -> None:
    play(found := Found(), ensemble, tmp_path / "history", (name,), HOW)
    assert (found.rejected, str(found.reasons)) == (0, "Counter()")


@pytest.mark.parametrize(("name", "property_"), [("lock", "MutualExclusion"), ("queue", "FirstInFirstOut")])
def test_a_broken_one_is_rejected(ensemble: MixedEnsemble, tmp_path: Path, name: str, property_: str) -> None:
    """The bug shows only in some interleavings, and a busy machine completes few rounds in one run."""
    found = Found()
    while not found.reasons[property_] and found.runs < MOST_RUNS:
        ensemble.settle(60)
        play(found, ensemble, tmp_path / f"history-{found.runs}", (name, "orders-by-name"), HOW)
    assert found.reasons[property_], str(found)
