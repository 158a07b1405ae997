"""Liveness the slow and obvious way: fixpoints over sets of states, with no components and no C.

A run is strongly fair to an instance if that is never enabled from some state on, or taken again and again. All ways to
choose one or the other for each of them are tried.
"""

from __future__ import annotations

from itertools import chain, combinations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Model, Options
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.problem import Problem

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from zabcheck.checker.evaluation.selection import LivenessInstance


class Runs:
    """The states of a model, and its steps that are no faults and change something."""

    def __init__(self, model: Model[Any], scope: Any) -> None:
        self.problem = Problem(model, scope, Options(liveness=False))
        self.demands = Problem(model, scope, Options()).selection
        search = InterpretedSearch(self.problem)
        search.run()
        self.level = dict(
            zip(
                search.visited,
                (n for n, size in enumerate(search.level_sizes, 1) for _ in range(size)),
                strict=False,
            )
        )
        evaluator, transitions = self.problem.evaluator, model.transitions
        usual = [i for i in self.problem.selection.transitions if not transitions[i.name].fault]
        self.fair = [i for i in usual if transitions[i.name].fair]
        self.steps = {
            state: [
                (i, after) for i in usual for _, after in evaluator.successors(state, i) if after != state
            ]
            for state in search.visited
        }
        possible = {i for steps in self.steps.values() for i, _ in steps}
        self.strong = [i for i in self.fair if transitions[i.name].fair == "strongly" and i in possible]

    def depth(self, demand: LivenessInstance) -> int | None:
        """The first level with a state in which the demand is not fulfilled, or ``None``."""
        goals = self._where(demand.goal)
        demanded = set(self.steps) if demand.when is None else self._where(demand.when)
        recovery = demand.prop.kind is PropertyKind.RECOVERY
        bad = demanded - self._can_reach(goals) if recovery else demanded & self._can_avoid(goals)
        return min((self.level[state] for state in bad), default=None)

    def _where(self, predicate: int) -> set[Any]:
        prop, instance = self.demands.predicates[predicate]
        return {state for state in self.steps if self.problem.evaluator.evaluate(state, prop, instance)}

    def _can_reach(self, goals: set[Any], within: set[Any] | None = None) -> set[Any]:
        inside = set(self.steps) if within is None else within
        return fixpoint(
            set(goals),
            lambda found: found | {s for s in inside if any(t in found for _, t in self.steps[s])},
        )

    def _can_avoid(self, goals: set[Any]) -> set[Any]:
        inside = set(self.steps) - goals
        choices = (combinations(self.strong, size) for size in range(len(self.strong) + 1))
        staying = set().union(*(self._can_stay(inside, silent) for silent in chain.from_iterable(choices)))
        return self._can_reach(staying, inside)

    def _can_stay(self, inside: set[Any], silent: Collection[Any]) -> set[Any]:
        """Emerson and Lei: what allows, for each instance, to come to where it is served, and to go on like that.

        Those that are ``silent`` are never enabled; other strongly fair ones are served only where they are taken.
        """

        def is_served(state: Any, instance: Any, found: set[Any]) -> bool:
            if any(i is instance and after in found for i, after in self.steps[state]):
                return True
            return instance not in self.strong and all(i is not instance for i, _ in self.steps[state])

        def smaller(found: set[Any]) -> set[Any]:
            for instance in self.fair:
                if instance not in silent:
                    found = found & self._can_reach(
                        {s for s in found if is_served(s, instance, found)}, found
                    )
            return found

        return fixpoint({s for s in inside if all(i not in silent for i, _ in self.steps[s])}, smaller)


def fixpoint(start: set[Any], function: Callable[[set[Any]], set[Any]]) -> set[Any]:
    while (after := function(start)) != start:
        start = after
    return start
