"""The native engine's liveness graph, which is built and decomposed into components in C (``csrc/liveness``)."""

from __future__ import annotations

from bisect import bisect
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch
from zabcheck.checker.native_engine.bound_trie import encode_trie

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance
    from zabcheck.checker.native_engine.bfs import NativeSearch

# States and edges have 32-bit numbers.
MAX_STATES = 2**32 - 2


class NativeGraph:
    """The `LivenessGraph` of a completed native search: all states, and all steps between them except faults."""

    def __init__(self, search: NativeSearch) -> None:
        self._search = search
        self._session = search.session
        self.is_triggered = False
        self._has_marked_bounds = False
        self._level_starts = [0]
        for size in search.level_sizes:
            self._level_starts.append(self._level_starts[-1] + size)
        states = self._level_starts[-1]
        if states > MAX_STATES:
            raise self._too_large_stop
        try:
            self._graph = _core.Graph(
                search.session.local_core, self._list_transition_roles(), states, self._session.memory_limit
            )
        except MemoryError:
            raise self._too_large_stop from None
        self.can_avoid_goal, self.get_fair_component = self._graph.reaches_target, self._graph.fair_component
        self._run_phase(self._graph.build, "building the liveness graph")
        if self._graph.state_count() != states:
            raise ReplayError("the liveness graph and the search have different numbers of states")

    def _list_transition_roles(self) -> list[int]:
        """Return the core's fault or fairness code for each transition instance."""
        problem = self._search.problem
        fair = {False: _core.ROLE_UNFAIR, True: _core.ROLE_FAIR, "strongly": _core.ROLE_STRONGLY_FAIR}
        transitions_declared = [problem.model.transitions[i.name] for i in problem.selection.transitions]
        return [_core.ROLE_FAULT if t.fault else fair[t.fair] for t in transitions_declared]

    @property
    def _too_large_stop(self) -> StopSearch:
        """The exception to raise when the graph exceeds the memory limit or the 32-bit state numbers."""
        limit = self._search.problem.options.limits.memory
        return StopSearch(StopReason(StopCause.GRAPH_TOO_LARGE, limit or None))

    def _run_phase(self, advance: Callable[[float, int], int], phase: str) -> None:
        """Call ``advance`` until it reports completion, resolving misses and polling the limits in between."""
        problem = self._search.problem
        self._search.phase = phase
        problem.poll_now()
        reason = _core.STOP_TIME

        def next_miss() -> tuple[int, tuple[int, ...]] | None:
            nonlocal reason
            reason = advance(POLL_INTERVAL, self._session.memory_limit)
            return self._graph.last_miss() if reason == _core.STOP_MISSES else None

        while reason != _core.STOP_NONE:
            problem.poll()
            self._session.resolve_misses(next_miss)
            if reason == _core.STOP_MEMORY:
                raise self._too_large_stop

    def find_violation(self, liveness: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """Return a state of the lowest level that violates a liveness property, or ``None`` if the property holds.

        With ``exempt_bounds``, the states marked by `mark_bounds` count as goals.
        """
        self._graph.set_query(
            liveness.prop.kind is PropertyKind.RECOVERY, liveness.goal, liveness.when, exempt_bounds
        )
        self._run_phase(self._graph.decide, f"checking {liveness.prop.name}")
        transitions = len(self._search.problem.selection.transitions)
        self.is_triggered = (
            liveness.when is None or transitions + liveness.when in self._session.builder.satisfied_trees
        )
        candidates = (self._graph.find_violation(first, end) for first, end in pairwise(self._level_starts))
        return next((state for state in candidates if state is not None), None)

    def mark_bounds(self) -> bool:
        """Find the states in which a bound disables a step, once; return whether there may be any."""
        paths = self._session.builder.bound_paths
        if paths and not self._has_marked_bounds:
            self._graph.mark_bounds(encode_trie(paths))
            self._has_marked_bounds = True
        return bool(paths)

    def add_possible_loops(self) -> None:
        """Return ``None``: the interpreter decides liveness if steps that change only ignored fields matter."""

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """Return the outgoing edges of a state as (transition instance, target state)."""
        self._search.problem.poll()
        return self._graph.edges(state)

    def get_state(self, state: int) -> State:
        """Return the field values of the state with this number."""
        return self._session.builder.decode_state(self._graph.value_ids(state))

    def get_depth(self, state: int) -> int:
        """Return the breadth-first level of a state, counting from 1."""
        return bisect(self._level_starts, state)

    def defer_path(self, state: int) -> Callable[[], tuple[State, list[PathStep]]]:
        """Return a function that rebuilds the shortest path to a state by repeating the search."""
        search, depth, ids = self._search, self.get_depth(state), self._graph.value_ids(state)
        return lambda: search.rebuild_path(depth, ids)
