"""The graph of a native search, built and taken apart in C, with Python called for what is not known yet."""

from __future__ import annotations

from bisect import bisect
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch
from zabcheck.checker.native_engine.bound_trie import encode_trie

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance
    from zabcheck.checker.native_engine.bfs import NativeSearch

MAX_STATES = 2**32 - 2
"""States, and steps, are numbered in 32 bits."""


class NativeGraph:
    """All states of a finished search, with the steps between them that are no faults."""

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
        self.can_avoid_goal, self.get_fair_component = self._graph.avoids, self._graph.component
        self._run_phase(self._graph.grow, "building the graph")
        if self._graph.count() != states:
            raise ReplayError("the states of a search were not found again; please report this")

    def _list_transition_roles(self) -> list[int]:
        problem = self._search.problem
        fair = {False: _core.ROLE_UNFAIR, True: _core.ROLE_FAIR, "strongly": _core.ROLE_STRONGLY_FAIR}
        declared = [problem.model.transitions[i.name] for i in problem.selection.transitions]
        return [_core.ROLE_FAULT if t.fault else fair[t.fair] for t in declared]

    @property
    def _too_large_stop(self) -> StopSearch:
        limit = self._search.problem.options.limits.memory
        room = f"the limit of {limit:,} bytes of memory" if limit else "32-bit numbers"
        return StopSearch(f"the graph that liveness is decided on does not fit into {room}")

    def _run_phase(self, part: Callable[[float, int], int], phase: str) -> None:
        """Run a part of the work to its end, or to a limit."""
        problem = self._search.problem
        self._search.phase = phase
        problem.poll_now()
        why = _core.STOP_TIME

        def next_miss() -> tuple[int, tuple[int, ...]] | None:
            nonlocal why
            why = part(POLL_INTERVAL, self._session.memory_limit)
            return self._graph.miss() if why == _core.STOP_MISSES else None

        while why != _core.STOP_NONE:
            problem.poll()
            self._session.resolve_misses(next_miss)
            if why == _core.STOP_MEMORY:
                raise self._too_large_stop

    def find_violation(self, demand: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """The state that shows ``demand`` unfulfilled, or ``None``."""
        self._graph.ask(demand.prop.kind is PropertyKind.RECOVERY, demand.goal, demand.when, exempt_bounds)
        self._run_phase(self._graph.decide, f"deciding {demand.prop.name}")
        transitions = len(self._search.problem.selection.transitions)
        self.is_triggered = (
            demand.when is None or transitions + demand.when in self._session.builder.satisfied_trees
        )
        found = (self._graph.least(first, end) for first, end in pairwise(self._level_starts))
        return next((state for state in found if state is not None), None)

    def mark_bounds(self) -> bool:
        """Find the states in which a bound disables a step, once; return whether there may be any."""
        paths = self._session.builder.bound_paths
        if paths and not self._has_marked_bounds:
            self._graph.mark_bounds(encode_trie(paths))
            self._has_marked_bounds = True
        return bool(paths)

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """The steps from a state: which instance, and the state it leads to."""
        self._search.problem.poll()
        return self._graph.steps(state)

    def get_state(self, state: int) -> State:
        """The values of a state."""
        return self._session.builder.decode_state(self._graph.ids(state))

    def get_depth(self, state: int) -> int:
        """The level at which a state was found."""
        return bisect(self._level_starts, state)

    def defer_path(self, state: int) -> Callable[[], tuple[State, list[PathStep]]]:
        """A function that makes the path to a state, by searching once more."""
        search, depth, ids = self._search, self.get_depth(state), self._graph.ids(state)
        return lambda: search.rebuild_path(depth, ids)
