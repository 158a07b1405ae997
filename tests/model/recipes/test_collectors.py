"""The collectors recipe: crashes, membership, registration, heartbeats and local reassignment."""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Any

import pytest

from tests.conformance.recipes.test_replay import find_counterexample
from tests.verdicts import ignore_vacuity
from zabcheck import check
from zabcheck.checker import Options
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.conformance.recipes.replay import count_required_servers, replay_recipe
from zabcheck.implementation.local.apache import ensemble_of
from zabcheck.model.recipes.collectors import count_necessary_moves, model, rebalance

if TYPE_CHECKING:
    from pathlib import Path

SMALLEST = {"clients": 2, "sources": 1}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "scope"),
    [
        ("LiveMembership", SMALLEST | {"resets": 1}),
        ("Registration", SMALLEST | {"registration": "dynamic", "losses": 1}),
        ("DurableAssignment", SMALLEST | {"registration": "dynamic", "expiries": 1}),
        ("HeartbeatAccuracy", SMALLEST | {"detector": "heartbeat", "heartbeats": 2}),
        ("MinimalReassignment", {"sources": 1, "division": "local"}),
    ],
)
def test_property_holds(name: str, scope: dict[str, Any]) -> None:
    result = check("collectors", scope)
    assert (ignore_vacuity(result), result.properties[name].status) == ("holds", "exercised")


@pytest.mark.slow
def test_ephemeral_host_leaves_a_source_uncollected() -> None:
    """The collector registers again before the coordinator looks, so the members seem unchanged."""
    scope = SMALLEST | {"expiries": 1}
    result = check("collectors", scope, Options(properties=("AllCollected",)), variant="ephemeral-host")
    assert result.properties["AllCollected"].verdict == "violated"


@pytest.mark.servers
def test_crash_replays_on_servers(tmp_path: Path) -> None:
    run = find_counterexample("collectors", "ephemeral-host")
    ensemble = ensemble_of(tmp_path, count_required_servers(run), None)
    try:
        ensemble.start()
        outcome = replay_recipe(model, run, ensemble)
    finally:
        ensemble.stop()
    assert (outcome.difference, outcome.steps) == ("", len(run.path))
    assert sum(client.endswith("has crashed") for client in outcome.clients) == 1  # and owns no znode


class Schedule:
    """Runs chosen clients with fresh reads, and reports the committed source lists and the claims."""

    def __init__(self, **bounds: Any) -> None:
        self._stepper = Stepper(model, model.scope(**bounds))
        self._state = self._stepper.initial[0]

    def list_moves(self, client: str, *transitions: str) -> list[Any]:
        return [
            move
            for move in self._stepper.list_successors(self._state)
            if move.step.instance.name in transitions and str(move.step.instance.arguments[0]) == client
        ]

    def take(self, client: str, transition: str) -> None:
        self._state = self.list_moves(client, transition)[-1].state

    def run(self, *clients: str, steps: int = 30) -> None:
        """Run each client in turn, until it blocks or has taken ``steps`` steps."""
        for client in clients:
            for _ in range(steps):
                if moves := self.list_moves(client, "read", "decide", "answer", "wake", "rest"):
                    self._state = moves[-1].state

    @property
    def view(self) -> Any:
        return self._stepper.evaluator.load_proxy(self._state)

    @property
    def collected(self) -> dict[str, str]:
        claims = {
            str(c): sorted(claim.of[1:] for claim, _ in v.beliefs) for c, v in self.view.clients.items()
        }
        return {client: "".join(sources) for client, sources in claims.items() if sources}


@pytest.mark.slow
def test_survivor_takes_over_by_default() -> None:
    schedule = Schedule()
    schedule.run("c2", "c3", "c1", "c2", "c3")
    assert schedule.collected == {"c2": "A", "c3": "B"}
    schedule.take("c2", "crash")
    schedule.run("c1", "c3")
    assert schedule.collected == {"c3": "AB"}


def test_last_collector_never_crashes() -> None:
    schedule = Schedule(crashes=2)
    schedule.take("c2", "crash")
    assert schedule.list_moves("c3", "crash") == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("division", "expected"), [("local", {"c3": "B", "c4": "A"}), ("global", {"c3": "A", "c4": "B"})]
)
def test_only_local_reassignment_leaves_unaffected_sources(division: str, expected: dict[str, str]) -> None:
    schedule = Schedule(clients=4, division=division, registration="dynamic")
    schedule.run("c2", "c3", "c4", "c1", "c2", "c3")
    assert schedule.collected == {"c2": "A", "c3": "B"}
    schedule.take("c2", "crash")
    schedule.run("c1", "c3", "c4")
    assert schedule.collected == expected


@pytest.mark.slow
def test_missed_heartbeat_detects_a_crash() -> None:
    schedule = Schedule(detector="heartbeat")
    schedule.run("c2", "c3", steps=2)
    schedule.run("c1", steps=8)
    assert schedule.view.leader.data("/c2") == "A"
    schedule.take("c2", "crash")
    schedule.run("c1", "c3")
    assert schedule.collected == {"c3": "AB"}


@pytest.mark.slow
def test_late_heartbeat_readmits_a_collector() -> None:
    schedule = Schedule(detector="heartbeat")
    schedule.run("c2", steps=2)
    schedule.run("c3", "c1", "c3")
    assert schedule.collected == {"c3": "AB"}
    schedule.run("c2", "c1", "c3", "c2")
    assert schedule.collected == {"c2": "A", "c3": "B"}


@pytest.mark.parametrize(("hosts", "sources"), [("xy", "ABCD"), ("xyz", "ABCD")])
def test_rebalance_moves_as_few_sources_as_exhaustive_search(hosts: str, sources: str) -> None:
    balanced = [
        owners
        for owners in product(hosts, repeat=len(sources))
        if max(map(owners.count, hosts)) - min(map(owners.count, hosts)) < 2
    ]
    for old in product((*hosts, None), repeat=len(sources)):
        moves = {new: sum(a not in (None, b) for a, b in zip(old, new, strict=True)) for new in balanced}
        lists = {h: "".join(x for x, owner in zip(sources, old, strict=True) if owner == h) for h in hosts}
        result = rebalance(lists, sources)
        new = tuple(host for source in sources for host in hosts if source in result[host])
        assert (
            moves[new]
            == min(moves.values())
            == count_necessary_moves(list(map(old.count, hosts)), len(sources))
        )


def test_rebalance_removes_the_duplicate_of_an_interrupted_assignment() -> None:
    assert rebalance({"x": "B", "y": "AB"}, "AB") == {"x": "B", "y": "A"}
