"""Counterexamples of recipes, taken by clients of real servers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.model.recipes.test_recipes import FLAWS
from tests.real.ensemble import JARS, is_installed
from zabcheck import check
from zabcheck.api import prepare_query
from zabcheck.checker.counterexample.replay import ReplayedRun, replay_trace
from zabcheck.conformance.recipes.replay import count_required_servers, explain_unsupported, replay_recipe
from zabcheck.conformance.recipes.replay_plan import hoist_connection_losses, list_expected_progress
from zabcheck.implementation.local.apache import ensemble_of
from zabcheck.model import shipped
from zabcheck.model.recipes import service

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

SHOWN = [
    ("lock", "finds-without-sync"),
    ("lock", "creates-again"),
    ("lock", "as-taught"),
    ("election", "does-not-know-itself"),
    ("barrier", "as-taught"),
]


def counterexample(name: str, flaw: str) -> ReplayedRun:
    """The shortest run in which a known bug shows."""
    model: Any = shipped(name)
    found = check(name, variant=flaw).counterexample
    assert found is not None
    return replay_trace(model, prepare_query(model, {}, variant=[flaw]).varied_scope, found)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "flaw"), [*SHOWN[:2], ("election", "resigns-blindly")])
def test_a_connection_breaks_as_early_as_it_can(name: str, flaw: str) -> None:
    run = counterexample(name, flaw)
    early = hoist_connection_losses(run)
    assert early.states[-1] == run.states[-1]
    assert sorted(map(str, early.path)) == sorted(map(str, run.path))
    steps = [(taken.instance.function, taken.instance.arguments) for taken in early.path]
    losses = [place for place, (function, _) in enumerate(steps) if function is service.lose]
    assert losses
    assert all(steps[place - 1][1] == steps[place][1] for place in losses if place)


def test_servers_are_as_far_as_in_the_model() -> None:
    for moment in list_expected_progress(counterexample("lock", "as-taught")):
        assert all(0 <= applied <= moment.logged for applied in moment.applied.values())
    assert moment.logged == 3  # two nodes were made, and one was deleted


def test_what_takes_too_long_is_refused() -> None:
    assert "nodes before" in explain_unsupported(shipped("lock"), counterexample("lock", "counter-at-limit"))  # type: ignore[arg-type]


@pytest.mark.servers
@pytest.mark.parametrize(("name", "flaw"), SHOWN)
@pytest.mark.parametrize("software", ["ours", "Apache's"])
def test_it_happens(name: str, flaw: str, software: str, tmp_path: Path) -> None:
    if software != "ours" and not is_installed():
        pytest.skip("ZooKeeper is not installed")
    run = counterexample(name, flaw)
    ensemble = ensemble_of(
        tmp_path, count_required_servers(run), None if software == "ours" else str(JARS[0].parent)
    )
    try:
        ensemble.start()
        outcome = replay_recipe(shipped(name), run, ensemble)  # type: ignore[arg-type]
    finally:
        ensemble.stop()
    assert outcome.difference == ""
    assert outcome.steps == FLAWS[name, flaw]
    assert any("still waits" in client for client in outcome.clients)


@pytest.mark.servers
def test_a_recipe_that_gets_on_is_told_apart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The run of a broken lock, taken by clients with the right one: they ask for something else."""
    run = counterexample("lock", "finds-without-sync")
    right: Callable[..., Any] = shipped("lock").recipe  # type: ignore[attr-defined]
    monkeypatch.setattr(shipped("lock"), "recipe", lambda me, scope: right(me, type(scope)()))
    ensemble = ensemble_of(tmp_path, count_required_servers(run), None)
    try:
        ensemble.start()
        outcome = replay_recipe(shipped("lock"), run, ensemble)  # type: ignore[arg-type]
    finally:
        ensemble.stop()
    assert not outcome.agrees
    assert outcome.steps < len(run.path)
