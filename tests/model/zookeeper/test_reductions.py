"""State-space reductions preserve the visible states, and coarse models are subsets of fine ones.

The visible part of a state is its roles, phases, disks, trees, epochs and history variables.
"""

from __future__ import annotations

from typing import Any

import pytest

from zabcheck.checker import Options, check
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.model.zookeeper import Scope, model

pytestmark = pytest.mark.slow

VISIBLE_FIELDS = ("accepted_epoch", "current_epoch", "disk", "tree", "role", "phase")


def collect_visible_states(scope: Scope, *, without: tuple[str, ...] = ()) -> set[tuple[Any, ...]]:
    """Return the visible part of every reachable state, found by an interpreted search."""
    selection = build_selection(model, scope, ("StateConsistent",))
    evaluator = Evaluator(model, scope, selection)
    indices = [
        index
        for index, field in enumerate(evaluator.schema.fields)
        if (field.path[0] == "servers" and field.path[2] in VISIBLE_FIELDS and field.path[2] not in without)
        or (field.path[0] == "ghosts")
    ]
    seen = set(evaluator.initial)
    frontier = list(seen)
    while frontier:
        state = frontier.pop()
        for instance in selection.transitions:
            for _, after in evaluator.successors(state, instance):
                if after not in seen:
                    seen.add(after)
                    frontier.append(after)
    return {tuple(state[index] for index in indices) for state in seen}


SMALL: list[dict[str, Any]] = [
    {"servers": 2, "crashes": 1, "epochs": 3},
    {"servers": 2, "crashes": 0, "timeouts": 1, "epochs": 3, "release": "3.8.0"},
    {"servers": 2, "crashes": 1, "epochs": 2, "history": 0, "window": 1},
    {"servers": 2, "crashes": 1, "election": "fine", "rounds": 2, "epochs": 3, "grain": "coarse"},
    {"servers": 3, "crashes": 0, "election": "fine", "phases": "election", "rounds": 1, "absent": 1},
    {"servers": 2, "crashes": 0, "election": "fine", "phases": "election", "rounds": 3, "resets": 1},
    {"servers": 2, "crashes": 1, "storage": "fine", "epochs": 3, "window": 1},
    {"servers": 2, "crashes": 0, "write_failures": 1, "epochs": 3},
]


@pytest.mark.parametrize("bounds", SMALL, ids=str)
def test_reduced_and_full_search_reach_the_same_visible_states(bounds: dict[str, Any]) -> None:
    reduced, full = Scope(**bounds), Scope(**bounds, reduced=False)
    assert collect_visible_states(reduced) == collect_visible_states(full)


# Checked one at a time on a buggy release, where the first violation would end a combined search.
VIOLATED_IN_3_8_0 = (
    "AckDurability",
    "AckConsistent",
    "StateConsistent",
    "CommitConsistency",
    "P1s",
    "ProcessConsistency",
)


def collect_verdicts(scope: Scope) -> dict[str, str]:
    verdict_by_name: dict[str, str] = {}
    selections: list[tuple[str, ...]] = (
        [(name,) for name in VIOLATED_IN_3_8_0] if scope.release == "3.8.0" else [()]
    )
    for names in selections:
        result = check(model, scope, Options(properties=names, workers=2))
        verdict_by_name |= {name: prop.verdict for name, prop in result.properties.items()}
    return verdict_by_name


@pytest.mark.parametrize(
    "bounds",
    [*SMALL, {"crashes": 0}, pytest.param({"crashes": 0, "release": "3.8.0"}, marks=pytest.mark.long)],
    ids=str,
)
def test_reduced_and_full_search_give_the_same_verdicts(bounds: dict[str, Any]) -> None:
    assert collect_verdicts(Scope(**bounds)) == collect_verdicts(Scope(**bounds, reduced=False))


@pytest.mark.parametrize(
    "bounds",
    [
        {"servers": 2, "crashes": 1, "epochs": 3},
        {"servers": 2, "crashes": 0, "timeouts": 1, "epochs": 3, "transactions": 2},
        {"servers": 2, "crashes": 1, "epochs": 2, "observers": 0, "release": "3.8.0"},
    ],
    ids=str,
)
def test_coarse_grain_states_are_a_subset_of_fine_ones(bounds: dict[str, Any]) -> None:
    coarse, fine = (
        collect_visible_states(Scope(**bounds, grain="coarse")),
        collect_visible_states(Scope(**bounds, grain="fine")),
    )
    assert coarse < fine


@pytest.mark.parametrize(
    "bounds",
    [
        {"servers": 2, "crashes": 1, "epochs": 3, "grain": "coarse"},
        pytest.param(
            {
                "servers": 3,
                "absent": 1,
                "crashes": 0,
                "timeouts": 1,
                "epochs": 3,
                "grain": "coarse",
                "transactions": 0,
            },
            marks=pytest.mark.long,
        ),
    ],
    ids=str,
)
def test_coarse_election_states_are_a_subset_of_fine_ones(bounds: dict[str, Any]) -> None:
    coarse = collect_visible_states(Scope(**bounds, election="coarse"))
    fine = collect_visible_states(Scope(**bounds, election="fine", rounds=4))
    assert coarse <= fine


@pytest.mark.parametrize(
    "bounds",
    [
        {"servers": 2, "crashes": 1, "epochs": 3, "grain": "coarse"},
        {"servers": 2, "crashes": 0, "timeouts": 1, "epochs": 3},
        {"servers": 3, "crashes": 0, "epochs": 2, "grain": "coarse", "transactions": 0},
    ],
    ids=str,
)
def test_coarse_discovery_states_are_a_subset_of_fine_ones(bounds: dict[str, Any]) -> None:
    coarse, fine = (
        collect_visible_states(Scope(**bounds, discovery="coarse")),
        collect_visible_states(Scope(**bounds, discovery="fine")),
    )
    assert coarse <= fine
