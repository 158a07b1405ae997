"""Replaying the counterexamples of recipes with kazoo clients on real servers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.model.recipes.test_recipes import FLAWS
from tests.real.jars import JARS, is_installed
from zabcheck import check
from zabcheck.checker.counterexample.replay import ReplayedRun, replay_trace
from zabcheck.checks.search import prepare_query
from zabcheck.conformance.recipes.replay import count_required_servers, explain_unsupported, replay_recipe
from zabcheck.conformance.recipes.replay_plan import hoist_connection_losses, list_expected_progress
from zabcheck.implementation.local.apache import ensemble_of
from zabcheck.model import shipped
from zabcheck.model.recipes import service

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = pytest.mark.slow

STUCK_CLIENT_BUGS = [
    ("lock", "finds-without-sync"),
    ("lock", "creates-again"),
    ("lock", "as-taught"),
    ("election", "does-not-know-itself"),
    ("barrier", "as-taught"),
]


def find_counterexample(name: str, flaw: str) -> ReplayedRun:
    """Find a shortest counterexample of a recipe's known bug and replay it on the model."""
    model: Any = shipped(name)
    trace = check(name, variant=flaw).counterexample
    assert trace is not None
    return replay_trace(model, prepare_query(model, {}, variant=[flaw]).varied_scope, trace)


@pytest.mark.long_cases("election-resigns-blindly")
@pytest.mark.parametrize(("name", "flaw"), [*STUCK_CLIENT_BUGS[:2], ("election", "resigns-blindly")])
def test_connection_loss_follows_the_clients_previous_step(name: str, flaw: str) -> None:
    run = find_counterexample(name, flaw)
    early = hoist_connection_losses(run)
    assert early.states[-1] == run.states[-1]
    assert sorted(map(str, early.path)) == sorted(map(str, run.path))
    steps = [(step.instance.function, step.instance.arguments) for step in early.path]
    losses = [index for index, (function, _) in enumerate(steps) if function is service.lose]
    assert losses
    assert all(steps[index - 1][1] == steps[index][1] for index in losses if index)


def test_followers_never_exceed_the_leaders_log() -> None:
    for progress in list_expected_progress(find_counterexample("lock", "as-taught")):
        assert all(0 <= applied <= progress.logged for applied in progress.applied.values())
    assert progress.logged == 3  # two creates and one delete


def test_counter_overflow_cannot_be_replayed(golden) -> None:
    golden(explain_unsupported(shipped("lock"), find_counterexample("lock", "counter-at-limit")))


@pytest.mark.long_except("ours-barrier-as-taught")
@pytest.mark.servers
@pytest.mark.parametrize(("name", "flaw"), STUCK_CLIENT_BUGS)
@pytest.mark.parametrize("software", ["ours", "Apache's"])
def test_reproduces_stuck_client(name: str, flaw: str, software: str, tmp_path: Path, monkeypatch) -> None:
    if software != "ours" and not is_installed():
        pytest.skip("ZooKeeper is not installed")
    # A reply takes milliseconds.
    monkeypatch.setattr("zabcheck.conformance.recipes.replay.STUCK_SECONDS", 2.0)
    run = find_counterexample(name, flaw)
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
    assert any("is still blocked" in client for client in outcome.clients)


@pytest.mark.servers
def test_correct_recipe_diverges_from_the_counterexample(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Clients with the correct lock recipe send other requests than the broken recipe's counterexample has."""
    run = find_counterexample("lock", "finds-without-sync")
    correct: Callable[..., Any] = shipped("lock").recipe  # type: ignore[attr-defined]
    monkeypatch.setattr(shipped("lock"), "recipe", lambda me, scope: correct(me, type(scope)()))
    ensemble = ensemble_of(tmp_path, count_required_servers(run), None)
    try:
        ensemble.start()
        outcome = replay_recipe(shipped("lock"), run, ensemble)  # type: ignore[arg-type]
    finally:
        ensemble.stop()
    assert not outcome.agrees
    assert outcome.steps < len(run.path)
