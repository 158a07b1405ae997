"""The model's recipes satisfy their properties on Apache ZooKeeper, and buggy variants are rejected."""

from __future__ import annotations

from argparse import Namespace
from typing import TYPE_CHECKING

import pytest

from tests.real.jars import is_installed
from tests.real.recipes import RunStats, make_ensemble, run_recipe
from zabcheck.model import RECIPES

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.real.mixed import MixedEnsemble

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]

OPTIONS = Namespace(clients=4, seconds=5, seed=0, patience=30)
MAX_RUNS = 6


@pytest.fixture(scope="module")
def ensemble(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MixedEnsemble]:
    """Three running Apache ZooKeeper servers."""
    servers = make_ensemble(tmp_path_factory.mktemp("recipes") / "servers", "installed")
    servers.start()
    servers.settle(60)
    yield servers
    servers.stop()


@pytest.mark.long_except("collectors")
@pytest.mark.parametrize("name", RECIPES)
def test_recipes_conform(ensemble: MixedEnsemble, tmp_path: Path, name: str) -> None:
    run_recipe(stats := RunStats(), ensemble, tmp_path / "history", (name,), OPTIONS)
    assert (stats.rejected, str(stats.reasons)) == (0, "Counter()")


@pytest.mark.parametrize(
    ("name", "property_"),
    [("lock", "MutualExclusion"), pytest.param("queue", "FirstInFirstOut", marks=pytest.mark.long)],
)
def test_buggy_recipe_is_rejected(ensemble: MixedEnsemble, tmp_path: Path, name: str, property_: str) -> None:
    """The bug shows only in some interleavings, and a busy machine completes few rounds in one run."""
    stats = RunStats()
    while not stats.reasons[property_] and stats.runs < MAX_RUNS:
        ensemble.settle(60)
        run_recipe(stats, ensemble, tmp_path / f"history-{stats.runs}", (name, "orders-by-name"), OPTIONS)
    assert stats.reasons[property_], str(stats)
