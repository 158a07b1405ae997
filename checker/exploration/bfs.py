"""The interpreted engine: breadth-first search with the states in a dict and no memoization.

It is slow but simple. It is the reference for the native engine, and the fallback if the native core was not built.
"""

from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.failure import attach_path, find_failing_state
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.values import is_same_value
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.liveness import check_liveness
from zabcheck.checker.exploration.problem import (
    Problem,
    PropertyHit,
    SearchStats,
    StopSearch,
    read_current_memory,
)
from zabcheck.checker.garbage_collection import collect_garbage_rarely
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lasso import LivenessGraph
    from zabcheck.checker.dsl.declarations import Declaration, Instance
    from zabcheck.checker.evaluation.evaluator import State

# The state from which a state was first reached, with the fields of the `PathStep`, which is slow to create.
Parent = tuple["State", "Instance", tuple[int, ...]] | None


class InterpretedSearch:
    """One breadth-first search with the interpreter."""

    def __init__(self, problem: Problem) -> None:
        self.problem = problem
        self.visited: dict[State, Parent] = {}
        self.level_sizes: list[int] = []
        self.phase = ""
        self._stats = SearchStats("interpreted")
        self._poll_count = 0
        # Properties that were decided at an earlier level, and need no further evaluation.
        self._decided: frozenset[str] = frozenset()

    def run(self) -> SearchStats:
        """Search until the state space is exhausted, a property is violated or a limit is hit; then check liveness."""
        stats, evaluator = self._stats, self.problem.evaluator
        with (
            self.problem.enable_polling(self._get_progress),
            collect_garbage_rarely(),
            attach_path(evaluator, self._trace_exception),
        ):
            try:
                self._explore()
            except StopSearch as stop:
                stats.stop_reason = stop.stop_reason
            stats.states_by_depth = [n for n in self.level_sizes if n]
            stats.varying_fields = self._find_varying_fields()
            if (index := self.problem.outcome_index) is not None:
                stats.outcomes = {state[index] for state in self.visited}
            stats.checked_assertions = evaluator.checked_assertions
            stats.discarded_failures = evaluator.assertion_log.discarded
            stats.has_reached_bound = evaluator.has_reached_bound
            check_liveness(self.problem, stats, self._build_graph)
        return stats

    def _build_graph(self) -> LivenessGraph:
        from zabcheck.checker.exploration.liveness_graph import InterpretedGraph  # noqa: PLC0415 - networkx takes long to load

        return InterpretedGraph(self)

    def _explore(self) -> None:
        """Expand the frontier level by level; raise `StopSearch` at a limit."""
        limits = self.problem.options.limits
        frontier: list[State] = []
        self.level_sizes.append(0)
        for root in self.problem.evaluator.initial:
            self._stats.generated += 1
            self._visit(root, None, frontier)
            self.poll()
        while frontier and not self.problem.should_stop(self._stats.hits):
            if limits.depth is not None and len(self.level_sizes) >= limits.depth:
                raise StopSearch(StopReason(StopCause.DEPTH_LIMIT, limits.depth))
            next_frontier: list[State] = []
            self.level_sizes.append(0)
            self._decided = frozenset(self._stats.hits)
            for state in frontier:
                if limits.states is not None and len(self.visited) >= limits.states:
                    raise StopSearch(StopReason(StopCause.STATE_LIMIT, limits.states))
                self._expand(state, next_frontier)
            frontier = next_frontier

    def _find_varying_fields(self) -> set[int]:
        """Return the indices of the fields that do not have the same value in all visited states."""
        return {
            index
            for index, first in enumerate(next(iter(self.visited), ()))
            if any(
                state[index] is not first and not is_same_value(state[index], first) for state in self.visited
            )
        }

    def _expand(self, state: State, next_frontier: list[State]) -> None:
        """Visit the successors of ``state``; if there are none, check for a deadlock."""
        stats, generated = self._stats, self._stats.generated
        successors = self.problem.evaluator.successors
        for instance in self.problem.selection.transitions:
            for choices, after in successors(state, instance):
                stats.generated += 1
                stats.fired[instance.name] += 1
                self._visit(after, (state, instance, choices), next_frontier)
        if stats.generated == generated:
            stats.terminal += 1
            if final := self.problem.evaluator.find_deadlock(state):
                stats.deadlocks += 1
                self._record_hit(final.name, state, len(self.level_sizes) - 1)
        self.poll()

    def _visit(self, state: State, parent: Parent, next_frontier: list[State]) -> None:
        """If ``state`` is new, add it to the next frontier and evaluate the properties on it."""
        if state in self.visited:
            return
        self.visited[state] = parent
        next_frontier.append(state)
        self.level_sizes[-1] += 1
        for name in self.problem.find_decided(state, self._decided):
            self._record_hit(name, state, len(self.level_sizes))

    def _record_hit(self, name: str, state: State, depth: int) -> None:
        self._stats.record_hit(
            name, PropertyHit(depth, self.problem.fingerprint(state), lambda: self.trace_path(state))
        )

    def trace_path(self, state: State) -> tuple[State, list[PathStep]]:
        """Return the initial state and the steps by which the search first reached ``state``."""
        path = []
        while (parent := self.visited[state]) is not None:
            state, instance, choices = parent
            path.append(PathStep(instance, choices))
        return state, path[::-1]

    def _trace_exception(self, function: Declaration) -> tuple[State, list[PathStep]]:
        """Return the path to the first visited state in which ``function`` raises an exception."""
        states = list(self.visited)
        return self.trace_path(states[find_failing_state(self.problem.evaluator, function, states)])

    def poll(self) -> None:
        """Enforce the memory and time limits and report progress; may raise `StopSearch`."""
        self._poll_count += 1
        limit = self.problem.options.limits.memory
        if limit is not None and self._poll_count % 256 == 0 and read_current_memory() >= 0.95 * limit:
            raise StopSearch(StopReason(StopCause.MEMORY_LIMIT, limit))
        self.problem.poll()

    def _get_progress(self) -> Progress:
        return Progress(
            seconds=self.problem.seconds,
            distinct_states=len(self.visited),
            generated_states=self._stats.generated,
            depth=len(self.level_sizes),
            frontier=self.level_sizes[-1] if self.level_sizes else 0,
            memory_bytes=read_current_memory(),
            states_by_depth=[n for n in self.level_sizes if n],
            phase=self.phase,
        )
