"""The interpreted engine's liveness graph, built on networkx. It is the reference semantics of liveness."""

from collections.abc import Callable, Iterator
from copy import copy
from functools import cached_property
from operator import itemgetter
from typing import TYPE_CHECKING, Any

import networkx as nx

from zabcheck.checker.counterexample.lasso import Fairness, collect_fairness
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.primitives import ignored_writes
from zabcheck.checker.evaluation import ignored_fields

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance
    from zabcheck.checker.exploration.bfs import InterpretedSearch

# An extra node that all target states point to, so that one ancestors() call finds every state that reaches a target.
SINK = -1


class ExplicitGraph:
    """Numbered states and the steps between them, with the search for fair cycles."""

    def __init__(self, fairness: Fairness, poll: Callable[[], None]) -> None:
        self._fairness, self._poll = fairness, poll
        self._states: list[State] = []
        self._edges: list[list[tuple[int, int]]] = []
        # By state: the faults and interventions that a run of the latest query may take before its cycle.
        self._prefix_faults: dict[int, list[tuple[int, int]]] = {}
        self.can_avoid_goal: Callable[[int], bool] = bool
        self.get_fair_component: Callable[[int], int | None] = lambda _: None

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """Return ``(instance index, target state)`` for each outgoing edge."""
        self._poll()
        return self._edges[state]

    def list_prefix_edges(self, state: int) -> list[tuple[int, int]]:
        """Return `list_edges`, and the faults that a run of the latest query may take before its cycle."""
        return sorted(self.list_edges(state) + self._prefix_faults.get(state, []), key=itemgetter(0))

    def _build_digraph(self) -> nx.DiGraph[Any]:
        graph: nx.DiGraph[Any] = nx.DiGraph()
        graph.add_nodes_from([*range(len(self._states)), SINK])
        graph.add_edges_from(
            (source, target) for source in range(len(self._edges)) for _, target in self.list_edges(source)
        )
        return graph

    def find_avoiding_states(self, goals: set[int], exempt: set[int]) -> set[int]:
        """Return the states from which a fair run avoids ``goals``, and has no ``exempt`` state in its cycle."""
        graph = self._build_digraph()
        graph.remove_nodes_from([*goals, SINK])
        unbounded = graph.subgraph(graph.nodes - exempt).copy() if exempt else graph
        components = {
            state: number
            for number, members in enumerate(self._find_fair_components(unbounded))
            for state in members
        }
        graph.add_edges_from(
            (source, target)
            for source, faults in self._prefix_faults.items()
            for _, target in faults
            if source not in goals and target not in goals
        )
        graph.add_node(SINK)
        graph.add_edges_from((state, SINK) for state in components)
        avoiding: set[int] = nx.ancestors(graph, SINK)
        self.can_avoid_goal, self.get_fair_component = avoiding.__contains__, components.get
        return avoiding

    def _find_fair_components(self, graph: nx.DiGraph[Any]) -> Iterator[set[int]]:
        """Yield the strongly connected components of ``graph`` in which a fair run can stay forever.

        If a component starves some instances, remove the states that enable them and decompose the rest again
        (the Emerson-Lei method).
        """
        for members in nx.strongly_connected_components(graph):
            self._poll()
            enabled = {state: {instance for instance, _ in self._edges[state]} for state in members}
            taken = {i for state in members for i, target in self._edges[state] if target in members}
            starved = self._fairness.find_starved(enabled.values(), taken)
            if not starved:
                yield members
            elif rest := [state for state in members if starved.isdisjoint(enabled[state])]:
                yield from self._find_fair_components(graph.subgraph(rest).copy())


class InterpretedGraph(ExplicitGraph):
    """The `LivenessGraph` of a finished interpreted search: all states, and the steps that liveness may use."""

    def __init__(self, search: InterpretedSearch) -> None:
        super().__init__(collect_fairness(search.problem.model, search.problem.selection), search.poll)
        self._search = search
        self._problem = search.problem
        search.phase = "building the liveness graph"
        search.problem.poll_now()
        self._states = list(search.visited)
        self._levels = [depth for depth, size in enumerate(search.level_sizes, 1) for _ in range(size)]
        selection = self._problem.selection
        instances = list(enumerate(selection.transitions))
        reliable = [(n, i) for n, i in instances if i.name not in selection.unreliable]
        faults = [
            (n, i) for n, i in instances if i.name in selection.unreliable and selection.needs_fault_edges
        ]
        numbers = {state: number for number, state in enumerate(self._states)}
        # (state, instance) -> an ignored field that a self-loop writes, perhaps without changing it.
        self._possible_loops: dict[tuple[int, int], str] = {}
        self._edges = [self._expand(state, reliable, numbers) for state in self._states]
        self._faults = {
            source: [
                (number, numbers[after])
                for number, instance in faults
                for _, after in self._problem.evaluator.successors(state, instance)
                if after != state
            ]
            for source, state in enumerate(self._states if faults else ())
        }
        self.is_triggered = False
        # The latest query, as (property, exempt_bounds), and its result.
        self._last_query: tuple[LivenessInstance, bool] | None = None
        self._last_violation: int | None = None

    def _expand(
        self, state: State, instances: list[tuple[int, Instance]], numbers: dict[State, int]
    ) -> list[tuple[int, int]]:
        """Return the edges of these numbered instances from a state, without stuttering steps."""
        self._search.poll()
        edges, transitions = [], self._problem.model.transitions
        for number, instance in instances:
            for choices, after in self._problem.evaluator.successors(state, instance):
                if after != state:
                    edges.append((number, numbers[after]))
                elif ignored_fields.affects_fairness(transitions[instance.name], choices):
                    if any(ignored_writes.values()):
                        edges.append((number, numbers[state]))
                    else:
                        self._possible_loops[numbers[state], number] = next(iter(ignored_writes))
        return edges

    def add_possible_loops(self) -> tuple[InterpretedGraph, str] | None:
        """Return a copy in which every write to an ignored field is a change; see `LivenessGraph`."""
        if not self._possible_loops:
            return None
        edges = [list(outgoing) for outgoing in self._edges]
        for state, number in self._possible_loops:
            edges[state].append((number, state))
        graph = copy(self)
        graph._edges, graph._last_query = edges, None  # noqa: SLF001 - same class
        return graph, next(iter(self._possible_loops.values()))

    def find_violation(self, liveness: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """Return the first state that violates ``liveness``, or ``None``; see `LivenessGraph.find_violation`."""
        if self._last_query != (liveness, exempt_bounds):
            self._last_violation = self._decide(liveness, exempt_bounds=exempt_bounds)
            self._last_query = liveness, exempt_bounds
        return self._last_violation

    def _decide(self, liveness: LivenessInstance, *, exempt_bounds: bool) -> int | None:
        goals = self._find_satisfying_states(liveness.goal)
        # Evaluated even if it is not needed, to report its exceptions as the native engine does.
        spare = set() if liveness.spare is None else self._find_satisfying_states(liveness.spare)
        self._prefix_faults = {
            source: [edge for edge in faults if not liveness.needs_spare or edge[1] in spare]
            for source, faults in (self._faults.items() if liveness.prop.outlasts_faults else ())
        }
        exempt = self._states_at_bound if exempt_bounds else set()
        triggered = set(range(len(self._states))).intersection(
            *(self._find_satisfying_states(trigger) for trigger in liveness.triggers if trigger is not None)
        )
        self.is_triggered = bool(triggered)
        if liveness.prop.kind is PropertyKind.EVENTUALLY:
            return self._pick_first(triggered & self.find_avoiding_states(goals, exempt))
        graph = self._build_digraph()
        graph.add_edges_from((goal, SINK) for goal in goals | exempt)
        return self._pick_first(triggered - nx.ancestors(graph, SINK))

    def has_bounds(self) -> bool:
        return bool(self._states_at_bound)

    def is_at_bound(self, state: int) -> bool:
        return state in self._states_at_bound

    @cached_property
    def _states_at_bound(self) -> set[int]:
        """The states in which `require_bound` disables a step."""
        find_bound = self._problem.evaluator.find_bound
        return {number for number, state in enumerate(self._states) if find_bound(state)}

    def _find_satisfying_states(self, predicate: int) -> set[int]:
        """Return the states that satisfy the predicate with this index in the selection."""
        prop, instance = self._problem.selection.predicates[predicate]
        holds = self._problem.evaluator.evaluate
        numbers = set()
        for number, state in enumerate(self._states):
            self._search.poll()
            if holds(state, prop, instance):
                numbers.add(number)
        return numbers

    def _pick_first(self, states: set[int]) -> int | None:
        """Return the state with the least fingerprint on the lowest level, so that both engines pick the same one."""
        if not states:
            return None
        first = min(self._levels[state] for state in states)
        candidates = [state for state in states if self._levels[state] == first]
        return min(candidates, key=lambda state: self._problem.fingerprint(self._states[state]))

    def get_state(self, state: int) -> State:
        return self._states[state]

    def get_depth(self, state: int) -> int:
        return self._levels[state]

    def defer_path(self, state: int) -> Callable[[], tuple[State, list[PathStep]]]:
        """Return a function that computes the path from an initial state to ``state``."""
        return lambda: self._search.trace_path(self._states[state])
