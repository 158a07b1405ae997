"""The native engine's liveness graph, which is built and decomposed into components in C (``csrc/liveness``)."""

from __future__ import annotations

from bisect import bisect
from contextlib import contextmanager
from itertools import accumulate
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch
from zabcheck.checker.native_engine.state_storage import StateStorage

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance
    from zabcheck.checker.native_engine.bfs import NativeSearch
    from zabcheck.checker.native_engine.session import NativeSession

# States have 32-bit numbers.
MAX_STATES = 2**32 - 2
# The labels that one pass over the graph can extend to their closures; MAX_TARGETS in csrc/liveness/graph.h.
CLOSURES_PER_PASS = 8


def is_triggered(session: NativeSession, liveness: LivenessInstance) -> bool:
    """Return whether the trigger of ``liveness`` is absent, or was true in a state in which it was evaluated."""
    transitions = len(session.problem.selection.transitions)
    return liveness.when is None or transitions + liveness.when in session.builder.satisfied_trees


def _flatten_reads(paths: Iterable[tuple[int, ...]]) -> Iterator[int]:
    """Yield the path number, slot and value id of each read. A negative slot is a choice, which any state allows."""
    for number, path in enumerate(paths):
        for slot, value_id in zip(path[::2], path[1::2], strict=True):
            if slot >= 0:
                yield from (number, slot, value_id)


class NativeGraph:
    """The `LivenessGraph` of a completed native search: all states, and all steps between them except faults."""

    def __init__(self, search: NativeSearch) -> None:
        self._search = search
        self._session = search.session
        self.is_triggered = False
        self._level_starts = [0, *accumulate(search.level_sizes)]
        if self._level_starts[-1] > MAX_STATES:
            raise self._too_large_stop
        predicates = search.problem.selection.predicates
        labelled = [number for number, (prop, _) in enumerate(predicates) if prop.kind in LIVENESS_KINDS]
        self._label_of = {predicate: label for label, predicate in enumerate(labelled)}
        with self._limit_memory():
            self._build()
            paths = self._session.builder.bound_paths
            self._graph.set_labels(labelled, list(_flatten_reads(paths)), len(paths))
        self._run_phase(self._graph.label, "evaluating the liveness predicates")
        self.can_avoid_goal, self.get_fair_component = self._graph.reaches_target, self._graph.fair_component
        # By goal of a recovery: whether its label, now a closure, includes the states that reach a bound.
        self._closures: dict[int, bool] = {}
        self._dead_ends: dict[int, bool] = {}
        self._last_query: tuple[LivenessInstance, bool] | None = None

    def _build(self) -> None:
        """Build the states and edges. Start again if new rows outgrow the packing, or if two hashes collide."""
        session, roles, sizes = self._session, self._list_transition_roles(), self._search.level_sizes
        compare_states = False
        while True:
            storage = self._storage = StateStorage(session.memory_limit, is_read_at_random=compare_states)
            self._graph = _core.Graph(
                session.local_core, roles, sizes, session.memory_limit, storage.allocate, compare_states
            )
            reason = self._run_phase(self._graph.build, "building the liveness graph")
            if reason == _core.STOP_NONE:
                return
            if reason == _core.STOP_MISMATCH and compare_states:
                raise ValueError("the liveness graph and the search have different states")
            compare_states |= reason == _core.STOP_MISMATCH
            del self._graph  # release its memory before the next attempt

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

    @contextmanager
    def _limit_memory(self) -> Iterator[None]:
        """Stop the search if the core refuses an allocation."""
        try:
            yield
        except MemoryError:
            raise self._too_large_stop from None

    def _run_phase(self, advance: Callable[[float, int], int], phase: str) -> int:
        """Call ``advance`` until it ends, resolving misses and polling the limits in between; return its last code."""
        problem = self._search.problem
        self._search.phase = phase
        problem.poll_now()
        while True:
            reason = advance(POLL_INTERVAL, max(0, self._session.memory_limit - self._storage.resident_bytes))
            self._storage.release_pages()
            if reason not in (_core.STOP_TIME, _core.STOP_MISSES):
                break
            problem.poll()
            self._session.resolve_misses(self._graph.next_miss)
        if reason == _core.STOP_MEMORY:
            raise self._too_large_stop
        return reason

    def _get_labels(self, liveness: LivenessInstance) -> tuple[int, int | None]:
        """Return the labels of the goal and the trigger."""
        return self._label_of[liveness.goal], None if liveness.when is None else self._label_of[liveness.when]

    def _has_dead_end(self, liveness: LivenessInstance) -> bool:
        """Return whether a triggered state that is no goal has no edge, which is a violation without any search."""
        if liveness.goal not in self._dead_ends:  # a closure overwrites the goal's label
            self._dead_ends[liveness.goal] = self._graph.has_dead_end(*self._get_labels(liveness))
        return self._dead_ends[liveness.goal]

    def has_violation(self, liveness: LivenessInstance) -> bool:
        """Return whether any state violates a liveness property, without an exemption at the bounds."""
        return self._has_dead_end(liveness) or self.find_violation(liveness) is not None

    def find_violation(self, liveness: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """Return a state of the lowest level that violates a liveness property, or ``None`` if the property holds.

        With ``exempt_bounds``, the states in which a bound disables a step count as goals. After such a call, a
        recovery can no longer be decided without the exemption.
        """
        is_recovery = liveness.prop.kind is PropertyKind.RECOVERY
        if self._last_query != (liveness, exempt_bounds):
            with self._limit_memory():
                if is_recovery and self._closures.get(liveness.goal) is not exempt_bounds:
                    self._compute_closures(liveness, exempt_bounds=exempt_bounds)
                self._graph.set_query(is_recovery, *self._get_labels(liveness), exempt_bounds)
            self._run_phase(self._graph.decide, f"checking {liveness.prop.name}")
            self._last_query = liveness, exempt_bounds
        self.is_triggered = is_triggered(self._session, liveness)
        return self._graph.find_violation()

    def _compute_closures(self, liveness: LivenessInstance, *, exempt_bounds: bool) -> None:
        """Extend a recovery's goal to the states that reach it, and in the same pass the goals of further recoveries.

        A recovery that has a dead end will be asked for only with the exemption, if there are bounds.
        """
        closures = {liveness.goal: exempt_bounds}
        for other in self._search.problem.selection.liveness_instances:
            is_pending = other.prop.kind is PropertyKind.RECOVERY and other.goal not in self._closures
            if is_pending and len(closures) < CLOSURES_PER_PASS:
                closures.setdefault(other.goal, self._has_dead_end(other) and self.mark_bounds())
        exempt_labels = sum(is_exempt << position for position, is_exempt in enumerate(closures.values()))
        self._graph.set_closure([self._label_of[goal] for goal in closures], exempt_labels)
        self._run_phase(self._graph.decide, f"checking {liveness.prop.name}")
        self._closures |= closures

    def mark_bounds(self) -> bool:
        """Return whether a bound may disable a step in some state. Those states are already labelled."""
        return bool(self._session.builder.bound_paths)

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
