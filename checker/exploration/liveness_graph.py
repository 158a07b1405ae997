"""The graph of a plain search, taken apart with networkx. It defines what the demands of liveness mean."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any

import networkx as nx

from zabcheck.checker.counterexample.lasso import fairness
from zabcheck.checker.dsl.model import Kind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.checker.evaluation.evaluator import State, Taken
    from zabcheck.checker.evaluation.selection import Demand
    from zabcheck.checker.exploration.bfs import InterpretedSearch

END = -1
"""A node beyond those that are looked for: what can reach one of them can reach it."""


class PlainGraph:
    """All states of a finished search, with the steps between them that are no faults."""

    def __init__(self, search: InterpretedSearch) -> None:
        self._search = search
        self._problem = search.problem
        search.phase = "building the graph"
        search.problem.report()
        self._states = list(search.seen)
        self._levels = [depth for depth, size in enumerate(search.levels, 1) for _ in range(size)]
        transitions = self._problem.model.transitions
        instances = list(enumerate(self._problem.selection.transitions))
        self._usual = [(n, i) for n, i in instances if not transitions[i.name].fault]
        self._fairness = fairness(self._problem.model, self._problem.selection)
        numbers = {state: number for number, state in enumerate(self._states)}
        self._steps = [self._expand(state, numbers) for state in self._states]
        self.is_demanded = False
        self.avoids: Callable[[int], bool] = bool
        self.component: Callable[[int], int | None] = lambda _: None

    def _expand(self, state: State, numbers: dict[State, int]) -> list[tuple[int, int]]:
        self._search.pause()
        return [
            (number, numbers[after])
            for number, instance in self._usual
            for _, after in self._problem.evaluator.successors(state, instance)
            if after != state
        ]

    def ask(self, demand: Demand, *, exempt_bounds: bool = False) -> int | None:
        """The state that shows ``demand`` unfulfilled, or ``None``."""
        goals = self._where(demand.goal).union(self._states_at_bound if exempt_bounds else ())
        demanded = set(range(len(self._states))) if demand.when is None else self._where(demand.when)
        self.is_demanded = bool(demanded)
        graph: nx.DiGraph[Any] = nx.DiGraph()
        graph.add_nodes_from([*range(len(self._states)), END])
        graph.add_edges_from(
            (source, target) for source in range(len(self._steps)) for _, target in self.steps(source)
        )
        if demand.prop.kind is Kind.RECOVERY:
            graph.add_edges_from((goal, END) for goal in goals)
            return self._least(demanded - nx.ancestors(graph, END))
        graph.remove_nodes_from([*goals, END])
        components = {
            state: number for number, members in enumerate(self._fair_components(graph)) for state in members
        }
        graph.add_node(END)
        graph.add_edges_from((state, END) for state in components)
        avoiding = nx.ancestors(graph, END)
        self.avoids, self.component = avoiding.__contains__, components.get
        return self._least(demanded & avoiding)

    def mark_bounds(self) -> bool:
        """Find the states in which a bound disables a step, once; return whether there are any."""
        return bool(self._states_at_bound)

    @cached_property
    def _states_at_bound(self) -> list[int]:
        is_at_bound = self._problem.evaluator.is_at_bound
        return [number for number, state in enumerate(self._states) if is_at_bound(state)]

    def _where(self, predicate: int) -> set[int]:
        prop, instance = self._problem.selection.predicates[predicate]
        holds = self._problem.evaluator.holds
        numbers = set()
        for number, state in enumerate(self._states):
            self._search.pause()
            if holds(state, prop, instance):
                numbers.add(number)
        return numbers

    def _fair_components(self, graph: nx.DiGraph[Any]) -> Iterator[set[int]]:
        """The strongly connected parts of ``graph`` in which a fair run can stay.

        A component may neglect instances: then a fair run can stay at most where none of them is enabled.
        """
        for members in nx.strongly_connected_components(graph):
            self._search.pause()
            enabled = {state: {instance for instance, _ in self._steps[state]} for state in members}
            taken = {i for state in members for i, target in self._steps[state] if target in members}
            neglected = self._fairness.neglected(enabled.values(), taken)
            if not neglected:
                yield members
            elif rest := [state for state in members if neglected.isdisjoint(enabled[state])]:
                yield from self._fair_components(graph.subgraph(rest).copy())

    def _least(self, states: set[int]) -> int | None:
        if not states:
            return None
        first = min(self._levels[state] for state in states)
        candidates = [state for state in states if self._levels[state] == first]
        return min(candidates, key=lambda state: self._problem.fingerprint(self._states[state]))

    def steps(self, state: int) -> list[tuple[int, int]]:
        """The steps from a state: which instance, and the state it leads to."""
        self._search.pause()
        return self._steps[state]

    def values(self, state: int) -> State:
        """The values of a state."""
        return self._states[state]

    def depth(self, state: int) -> int:
        """The level at which a state was found."""
        return self._levels[state]

    def path(self, state: int) -> Callable[[], tuple[State, list[Taken]]]:
        """A function that makes the path to a state."""
        return lambda: self._search.path(self._states[state])
