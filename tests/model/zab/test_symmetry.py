"""The `zab` model is symmetric: permuting server ids maps reachable states and steps to reachable ones."""

from __future__ import annotations

from itertools import permutations
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Options, check, native_available
from zabcheck.checker.dsl.values import permute
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model.zab import Scope, model
from zabcheck.model.zab.scope import server_ids

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.checker import Id

pytestmark = pytest.mark.slow

TINY = [Scope(2, 1, 1, 1, 1), Scope(3, 0, 1, 1, 0, ghosts=0)]


def build_state_graph(problem: Problem) -> dict[Any, set[Any]]:
    """Map every reachable state to its successors."""
    successors: dict[Any, set[Any]] = {}
    frontier = list(problem.evaluator.initial)
    while frontier:
        state = frontier.pop()
        if state not in successors:
            successors[state] = {
                after
                for instance in problem.selection.transitions
                for _, after in problem.evaluator.successors(state, instance)
            }
            frontier += successors[state]
    return successors


def list_permutations(scope: Scope) -> Iterator[Mapping[Id, Id]]:
    servers = server_ids(scope)
    for image in permutations(servers):
        yield dict(zip(servers, image, strict=True))


@pytest.mark.parametrize("scope", TINY, ids=str)
def test_permuted_states_are_reachable_and_have_the_permuted_successors(scope: Scope) -> None:
    problem = Problem(model, scope, Options(properties=("MessageLegal",)))
    successors = build_state_graph(problem)
    for mapping in list_permutations(scope):
        target = problem.schema.permute_fields(mapping)

        def image(state: Any, mapping: Mapping[Id, Id] = mapping, target: list[int] = target) -> Any:
            permuted: list[Any] = [None] * len(state)
            for index, value in zip(target, state, strict=True):
                permuted[index] = permute(value, mapping)
            return tuple(permuted)

        for state, targets in successors.items():
            assert successors[image(state)] == {image(after) for after in targets}


@pytest.mark.skipif(not native_available(), reason="the core was not built")
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param((2, 2, 2, 2, 1), marks=pytest.mark.long),
        (3, 1, 1, 1, 1),
        pytest.param((3, 1, 1, 2, 0), marks=pytest.mark.long),
        (4, 0, 1, 1, 0, 0),
    ],
)
def test_orbits_add_up_to_all_states(bounds: tuple[int, ...]) -> None:
    full = check(model, Scope(*bounds), Options(cache=False), engine="native")
    reduced = check(model, Scope(*bounds), Options(cache=False, symmetry=True), engine="native")
    assert reduced.symmetric_states == full.distinct_states
    assert {name: p.verdict for name, p in reduced.properties.items()} == {
        name: p.verdict for name, p in full.properties.items()
    }
