"""Searches the states after the current one for a fair run that avoids the goal of an ``eventually`` property."""

from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.lasso import collect_fairness, find_fair_lasso
from zabcheck.checker.exploration.liveness_graph import ExplicitGraph

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.incremental import IncrementalEvaluator, NumberedStep
    from zabcheck.checker.evaluation.selection import LivenessInstance


class FairCycleSearch(ExplicitGraph):
    """The graph of up to ``max_states`` states that runs from the current one reach while the goal is false.

    A state that was not expanded counts as being at a bound, so no counterexample depends on it.
    """

    def __init__(self, current: IncrementalEvaluator, liveness: LivenessInstance, max_states: int) -> None:
        evaluator, start = current.evaluator, current.save()
        super().__init__(collect_fairness(evaluator.model, current.selection), evaluator.poll)
        self._goals: set[int] = set()
        self._cut_off: set[int] = set()
        self._choices: dict[tuple[int, int, int], tuple[int, ...]] = {}
        numbers = {start: 0}
        self._states = [start]
        for source, state in enumerate(self._states):
            self._edges.append([])
            current.load(state)
            if current.holds(liveness.strict_goal):
                self._goals.add(source)
            elif source >= max_states or current.find_false_constraint():
                self._cut_off.add(source)
            else:
                for (number, choices), after in current.list_successors(current.reliable):
                    if (target := numbers.setdefault(after, len(numbers))) == len(self._states):
                        self._states.append(after)
                    self._edges[source].append((number, target))
                    self._choices[source, number, target] = choices
                if current.is_at_bound():
                    self._cut_off.add(source)
        current.load(start)

    @property
    def size(self) -> int:
        """The number of states."""
        return len(self._states)

    @property
    def is_complete(self) -> bool:
        """Whether the graph has every run up to the goal, so that the absence of a lasso proves the property."""
        return not self._cut_off

    def find_lasso(self) -> tuple[list[NumberedStep], int] | None:
        """Return the steps of a counterexample from the first state, and how many of them precede its cycle."""
        if 0 not in self.find_avoiding_states(self._goals, self._cut_off):
            return None
        lasso = find_fair_lasso(self, 0, self._fairness)  # type: ignore[arg-type]
        sources = (0, *(target for _, target in lasso.steps))
        edges = zip(sources, lasso.steps, strict=False)
        return [(edge[0], self._choices[source, *edge]) for source, edge in edges], lasso.cycle_from
