"""An oracle for liveness that uses fixpoints over state sets instead of strongly connected components.

A run is strongly fair to an instance if the instance is eventually never enabled, or is taken infinitely often. The
oracle tries every assignment of these two cases to the strongly fair instances.
"""

from __future__ import annotations

from itertools import chain, combinations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Model, Options
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.problem import Problem

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from zabcheck.checker.evaluation.selection import LivenessInstance


class LivenessOracle:
    """The reachable states of a model and its non-fault steps, without self-loops."""

    def __init__(self, model: Model[Any], scope: Any) -> None:
        self.problem = Problem(model, scope, Options(liveness=False))
        self.selection = Problem(model, scope, Options()).selection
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
        non_faults = [i for i in self.problem.selection.transitions if not transitions[i.name].fault]
        self.fair = [i for i in non_faults if transitions[i.name].fair]
        self.steps = {
            state: [
                (i, after)
                for i in non_faults
                for _, after in evaluator.successors(state, i)
                if after != state
            ]
            for state in search.visited
        }
        self.successors = {
            state: {
                after
                for i in self.problem.selection.transitions
                for _, after in evaluator.successors(state, i)
            }
            for state in search.visited
        }
        ever_enabled = {i for steps in self.steps.values() for i, _ in steps}
        self.strong = [i for i in self.fair if transitions[i.name].fair == "strongly" and i in ever_enabled]

    def depth(self, liveness: LivenessInstance) -> int | None:
        """Return the lowest level with a state that violates ``liveness``, or ``None``."""
        goals = self._where(liveness.goal)
        triggered = set(self.steps) if liveness.when is None else self._where(liveness.when)
        recovery = liveness.prop.kind is PropertyKind.RECOVERY
        failing = set(self.steps) - self._can_reach(goals) if recovery else self._can_avoid(goals)
        if liveness.prop.outlasts_faults:
            inside = set(self.steps) - goals
            failing = fixpoint(
                failing, lambda states: states | {s for s in inside if self.successors[s] & states}
            )
        bad = triggered & failing
        return min((self.level[state] for state in bad), default=None)

    def _where(self, predicate: int) -> set[Any]:
        prop, instance = self.selection.predicates[predicate]
        return {state for state in self.steps if self.problem.evaluator.evaluate(state, prop, instance)}

    def _can_reach(self, goals: set[Any], within: set[Any] | None = None) -> set[Any]:
        inside = set(self.steps) if within is None else within
        return fixpoint(
            set(goals),
            lambda states: states | {s for s in inside if any(t in states for _, t in self.steps[s])},
        )

    def _can_avoid(self, goals: set[Any]) -> set[Any]:
        inside = set(self.steps) - goals
        choices = (combinations(self.strong, size) for size in range(len(self.strong) + 1))
        staying = set().union(
            *(self._can_stay(inside, disabled) for disabled in chain.from_iterable(choices))
        )
        return self._can_reach(staying, inside)

    def _can_stay(self, inside: set[Any], disabled: Collection[Any]) -> set[Any]:
        """Return the states from which a fair run can stay in ``inside`` (the Emerson-Lei greatest fixpoint).

        The ``disabled`` instances must never be enabled; the other strongly fair ones must be taken.
        """

        def is_served(state: Any, instance: Any, states: set[Any]) -> bool:
            if any(i is instance and after in states for i, after in self.steps[state]):
                return True
            return instance not in self.strong and all(i is not instance for i, _ in self.steps[state])

        def refine(states: set[Any]) -> set[Any]:
            for instance in self.fair:
                if instance not in disabled:
                    states = states & self._can_reach(
                        {s for s in states if is_served(s, instance, states)}, states
                    )
            return states

        return fixpoint({s for s in inside if all(i not in disabled for i, _ in self.steps[s])}, refine)


def fixpoint(start: set[Any], function: Callable[[set[Any]], set[Any]]) -> set[Any]:
    while (after := function(start)) != start:
        start = after
    return start
