"""The graph of a native search, built and taken apart in C, with Python called for what is not known yet."""

from __future__ import annotations

from bisect import bisect
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.dsl.model import Kind
from zabcheck.checker.exploration.problem import REPORT_EVERY, Stop
from zabcheck.checker.native_engine.bound_trie import encode_trie

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.evaluator import State, Taken
    from zabcheck.checker.evaluation.selection import Demand
    from zabcheck.checker.native_engine.bfs import NativeSearch

MOST_STATES = 2**32 - 2
"""States, and steps, are numbered in 32 bits."""


class NativeGraph:
    """All states of a finished search, with the steps between them that are no faults."""

    def __init__(self, search: NativeSearch) -> None:
        self._search = search
        self._taught = search.taught
        self.is_demanded = False
        self._has_marked_bounds = False
        self._starts = [0]
        for size in search.levels:
            self._starts.append(self._starts[-1] + size)
        states = self._starts[-1]
        if states > MOST_STATES:
            raise self._too_large
        try:
            self._graph = _core.Graph(
                search.taught.own_core, self._roles(), states, self._taught.memory_limit
            )
        except MemoryError:
            raise self._too_large from None
        self.avoids, self.component = self._graph.avoids, self._graph.component
        self._run(self._graph.grow, "building the graph")
        if self._graph.count() != states:
            raise ReplayError("the states of a search were not found again; please report this")

    def _roles(self) -> list[int]:
        problem = self._search.problem
        fair = {False: _core.ROLE_UNFAIR, True: _core.ROLE_FAIR, "strongly": _core.ROLE_STRONGLY_FAIR}
        declared = [problem.model.transitions[i.name] for i in problem.selection.transitions]
        return [_core.ROLE_FAULT if t.fault else fair[t.fair] for t in declared]

    @property
    def _too_large(self) -> Stop:
        limit = self._search.problem.options.limits.memory
        room = f"the limit of {limit:,} bytes of memory" if limit else "32-bit numbers"
        return Stop(f"the graph that liveness is decided on does not fit into {room}")

    def _run(self, part: Callable[[float, int], int], phase: str) -> None:
        """Run a part of the work to its end, or to a limit."""
        problem = self._search.problem
        self._search.phase = phase
        problem.report()
        why = _core.STOP_TIME

        def next_miss() -> tuple[int, tuple[int, ...]] | None:
            nonlocal why
            why = part(REPORT_EVERY, self._taught.memory_limit)
            return self._graph.miss() if why == _core.STOP_MISSES else None

        while why != _core.STOP_NONE:
            problem.pause()
            self._taught.settle(next_miss)
            if why == _core.STOP_MEMORY:
                raise self._too_large

    def ask(self, demand: Demand, *, exempt_bounds: bool = False) -> int | None:
        """The state that shows ``demand`` unfulfilled, or ``None``."""
        self._graph.ask(demand.prop.kind is Kind.RECOVERY, demand.goal, demand.when, exempt_bounds)
        self._run(self._graph.decide, f"deciding {demand.prop.name}")
        transitions = len(self._search.problem.selection.transitions)
        self.is_demanded = demand.when is None or transitions + demand.when in self._taught.teacher.true
        found = (self._graph.least(first, end) for first, end in pairwise(self._starts))
        return next((state for state in found if state is not None), None)

    def mark_bounds(self) -> bool:
        """Find the states in which a bound disables a step, once; return whether there may be any."""
        paths = self._taught.teacher.bound_paths
        if paths and not self._has_marked_bounds:
            self._graph.mark_bounds(encode_trie(paths))
            self._has_marked_bounds = True
        return bool(paths)

    def steps(self, state: int) -> list[tuple[int, int]]:
        """The steps from a state: which instance, and the state it leads to."""
        self._search.problem.pause()
        return self._graph.steps(state)

    def values(self, state: int) -> State:
        """The values of a state."""
        return self._taught.teacher.state_of(self._graph.ids(state))

    def depth(self, state: int) -> int:
        """The level at which a state was found."""
        return bisect(self._starts, state)

    def path(self, state: int) -> Callable[[], tuple[State, list[Taken]]]:
        """A function that makes the path to a state, by searching once more."""
        search, depth, ids = self._search, self.depth(state), self._graph.ids(state)
        return lambda: search.path(depth, ids)
