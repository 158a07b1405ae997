"""A brute-force oracle for symmetry reduction: computes orbits by applying every permutation to every state."""

from __future__ import annotations

import dataclasses
from enum import Enum
from itertools import permutations
from typing import Any

from zabcheck.checker import Id, Limits, Model, Options
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.problem import Problem

# A state as a set of (field path, value).
State = frozenset[tuple[Any, Any]]


def list_levels(model: Model[Any], scope: Any, limits: Limits | None = None) -> list[list[State]]:
    """Return all reachable states, grouped by BFS level."""
    problem = Problem(model, scope, Options(limits=limits or Limits()))
    search = InterpretedSearch(problem)
    search.run()
    paths = [field.path for field in problem.schema.fields]
    states = iter(search.visited)
    return [
        [frozenset(zip(paths, next(states), strict=True)) for _ in range(size)]
        for size in search.level_sizes
        if size
    ]


def compute_orbits(states: list[State], ids: tuple[Id, ...]) -> set[frozenset[State]]:
    """Return the orbits of ``states`` under all permutations of ``ids``."""
    renamings = [dict(zip(ids, image, strict=True)) for image in permutations(ids)]
    return {frozenset(frozenset(rename_ids(state, names)) for names in renamings) for state in states}


def rename_ids(value: Any, names: dict[Id, Id]) -> Any:
    """Apply a permutation to ``value``, independently of `zabcheck.checker.dsl.values.permute`."""
    if isinstance(value, Id):
        return names.get(value, value)
    if isinstance(value, (tuple, frozenset)):
        return type(value)(rename_ids(item, names) for item in value)
    if dataclasses.is_dataclass(value) and not isinstance(value, (type, Enum)):
        fields = {f.name: rename_ids(getattr(value, f.name), names) for f in dataclasses.fields(value)}
        return type(value)(**fields)
    return value
