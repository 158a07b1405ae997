"""The native engine's liveness graph, which is built and decomposed into components in C (``csrc/liveness``)."""

from bisect import bisect
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import accumulate, groupby
from operator import itemgetter
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.counterexample.failure import attach_path, find_failing_state
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch
from zabcheck.checker.native_engine.state_storage import StateStorage

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Declaration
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


class NativeGraph:
    """The `LivenessGraph` of a completed native search: all states, and the steps that liveness may use."""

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
        self._roles = self._list_transition_roles()
        with self._limit_memory():
            self._build()
            self._graph.set_labels(labelled)
        with attach_path(search.problem.evaluator, self._trace_exception):
            self._run_phase(self._graph.label, "evaluating the liveness predicates")
        self.can_avoid_goal, self.get_fair_component = self._graph.reaches_target, self._graph.fair_component
        self.is_at_bound = self._graph.is_at_bound
        # The (goal, exempt_bounds) pairs of recoveries whose goal's label has been replaced by its closure.
        self._closures: set[tuple[int, bool]] = set()
        self._last_query: tuple[LivenessInstance, bool] | None = None

    def _build(self) -> None:
        """Build the states and edges. Start again if new rows outgrow the packing, or if two hashes collide."""
        session, roles, sizes = self._session, self._roles, self._search.level_sizes
        stores_faults = self._search.problem.selection.needs_fault_edges
        compare_states = False
        while True:
            storage = self._storage = StateStorage(session.memory_limit, is_read_at_random=compare_states)
            self._graph = _core.Graph(
                session.local_core,
                roles,
                sizes,
                session.memory_limit,
                storage.allocate,
                compare_states,
                stores_faults,
            )
            reason = self._run_phase(self._graph.build, "building the liveness graph")
            if reason == _core.STOP_NONE:
                return
            if reason == _core.STOP_MISMATCH and compare_states:
                raise ValueError("the liveness graph and the search have different states")
            compare_states |= reason == _core.STOP_MISMATCH
            del self._graph  # release its memory before the next attempt

    def _trace_exception(self, function: Declaration) -> tuple[State, list[PathStep]]:
        """Return the path to the first state in which a predicate raises; the core reports misses in any order."""
        # The core reads states only after some query is set.
        self._graph.set_query(True, 0, None, None, False, False)
        states = map(self.get_state, range(self._level_starts[-1]))
        return self.defer_path(find_failing_state(self._search.problem.evaluator, function, states))()

    def _list_transition_roles(self) -> list[int]:
        """Return the core's fault or fairness code for each transition instance."""
        problem = self._search.problem
        fair = {False: _core.ROLE_UNFAIR, True: _core.ROLE_FAIR, "strongly": _core.ROLE_STRONGLY_FAIR}
        transitions_declared = [problem.model.transitions[i.name] for i in problem.selection.transitions]
        omitted = problem.selection.unreliable
        return [_core.ROLE_FAULT if t.name in omitted else fair[t.fair] for t in transitions_declared]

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
            if advance != self._graph.decide:  # which visits the states an unknown number of times
                self._search.phase = f"{phase} ({100 * self._graph.position() // self._level_starts[-1]}%)"
            problem.poll()
            self._session.resolve_misses(self._graph.next_miss)
        if reason == _core.STOP_MEMORY:
            raise self._too_large_stop
        return reason

    def find_violation(self, liveness: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """Return a state of the lowest level that violates a liveness property, or ``None`` if the property holds.

        After a call with ``exempt_bounds``, no recovery can be decided without it, because closures replace labels.
        """
        is_recovery = liveness.prop.kind is PropertyKind.RECOVERY
        if self._last_query != (liveness, exempt_bounds):
            with self._limit_memory():
                if is_recovery and (liveness.goal, exempt_bounds) not in self._closures:
                    self._compute_closures(liveness, exempt_bounds=exempt_bounds)
                when, spare = (None if n is None else self._label_of[n] for n in liveness.triggers)
                goal, outlasts_faults = self._label_of[liveness.goal], liveness.prop.outlasts_faults
                self._graph.set_query(is_recovery, goal, when, spare, exempt_bounds, outlasts_faults)
            self._run_phase(self._graph.decide, f"checking {liveness.prop.name}")
            self._last_query = liveness, exempt_bounds
        self.is_triggered = self._graph.is_triggered()
        return self._graph.find_violation()

    def _compute_closures(self, liveness: LivenessInstance, *, exempt_bounds: bool) -> None:
        """Extend a recovery's goal to the states that reach it, and in the same pass those of further recoveries."""
        others = (
            other.goal if exempt_bounds else other.strict_goal
            for other in self._search.problem.selection.liveness_instances
            if other.prop.kind is PropertyKind.RECOVERY
        )
        pending = [liveness.goal, *(goal for goal in others if (goal, exempt_bounds) not in self._closures)]
        goals = list(dict.fromkeys(pending))[:CLOSURES_PER_PASS]
        self._graph.set_closure([self._label_of[goal] for goal in goals], exempt_bounds)
        self._run_phase(self._graph.decide, f"checking {liveness.prop.name}")
        self._closures.update((goal, exempt_bounds) for goal in goals)

    def has_bounds(self) -> bool:
        """Return whether a bound may disable a step in some state."""
        return bool(self._session.builder.bound_paths)

    def add_possible_loops(self) -> None:
        """Return ``None``: the interpreter decides liveness if steps that change only ignored fields matter."""

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """Return the outgoing edges of a state as (transition instance, target state), in the interpreter's order."""
        return [edge for edge in self.list_prefix_edges(state) if self._roles[edge[0]] != _core.ROLE_FAULT]

    def list_prefix_edges(self, state: int) -> list[tuple[int, int]]:
        """Return `list_edges`, and the faults that a run of the latest query may take before its cycle."""
        problem, builder = self._search.problem, self._session.builder
        problem.poll()
        edges = []
        for number, group in groupby(self._graph.edges(state), key=itemgetter(0)):
            targets, instance = [target for _, target in group], problem.selection.transitions[number]
            if len(targets) > 1 and builder.is_split_step(number):
                successors = problem.evaluator.successors(self.get_state(state), instance)
                order = [builder.fingerprint(builder.intern_state(after)) for _, after in successors]
                targets.sort(
                    key=lambda target: order.index(builder.fingerprint(self._graph.value_ids(target)))
                )
            edges += [(number, target) for target in targets]
        return edges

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
