"""An interpreted search that runs only while it is faster than the paused native search.

A trial starts with a *probe*: it must find its first states in a small share of the native engine's time. A failed
probe wastes little. After the probe, abandoning the trial discards more work, so the trial continues until the native
engine would be faster. This hysteresis also keeps timing noise from ending a trial that is far ahead.
"""

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.exploration.bfs import InterpretedSearch

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.exploration.bfs import Parent
    from zabcheck.checker.exploration.problem import Problem

# The probe must find PROBE_STATES states in PROBE_SHARE of the native engine's CPU time for as many states.
PROBE_STATES, PROBE_SHARE = 300, 0.4
# Whenever its CPU time has grown by CHECK_GROWTH, a trial memoizes a window of the latest states.
CHECK_GROWTH, MIN_WINDOW_STATES, WINDOW_SHARE = 1.25, 200, 0.01


class NativeSample(NamedTuple):
    """Measurements of the paused native search."""

    states: int
    seconds_per_state: float
    # Misses per state, by the name of each function that misses often.
    miss_rates: Mapping[str, float]


class TrialLostError(Exception):
    """The native search should continue. ``is_close`` means that timing noise may have caused the loss."""

    def __init__(self, *, is_close: bool = False) -> None:
        super().__init__()
        self.is_close = is_close


class InterpreterTrial(InterpretedSearch):
    """An interpreted search that raises `TrialLostError` unless it beats ``native``. ``clock`` returns CPU seconds."""

    def __init__(self, problem: Problem, clock: Callable[[], float], native: NativeSample) -> None:
        super().__init__(problem)
        selection = problem.selection
        self._transitions = [
            instance for instance in selection.transitions if instance.name in native.miss_rates
        ]
        self._predicates = [pair for pair in selection.predicates if pair[0].name in native.miss_rates]
        self._clock, self._native = clock, native
        # With liveness, the interpreter evaluates every step again to build the graph.
        self._passes = 2 if selection.liveness_instances else 1
        self._probe_seconds_per_state = PROBE_SHARE * native.seconds_per_state / self._passes
        self._start_time = clock()
        # The states expanded in the current interval between checks.
        self._expanded: list[State] = []
        self._start_interval()
        # CPU seconds per state to memoize the probe's last states; None during the probe.
        self._probe_window_cost: float | None = None

    def _visit(self, state: State, parent: Parent, next_frontier: list[State]) -> None:
        super()._visit(state, parent, next_frontier)
        # Checked here because one expansion, or the initial states, may exceed the probe.
        if self._probe_window_cost is None:
            states = len(self.visited)
            if self._clock() - self._start_time > self._probe_seconds_per_state * max(PROBE_STATES, states):
                raise TrialLostError(is_close=PROBE_SHARE * PROBE_STATES < states <= PROBE_STATES)

    def _expand(self, state: State, next_frontier: list[State]) -> None:
        super()._expand(state, next_frontier)
        self._expanded.append(state)
        if self._probe_window_cost is None:
            if len(self.visited) >= PROBE_STATES:
                self._probe_window_cost = self._time_window()
                self._start_interval()
        elif self._clock() - self._start_time > self._next_check_seconds:
            self._compare_with_native(self._probe_window_cost)
            self._start_interval()

    def _start_interval(self) -> None:
        """Schedule the next check. The first waits until the trial should have overtaken the native search."""
        self._interval_start_time, self._interval_start_states = self._clock(), len(self.visited)
        self._expanded = []
        self._next_check_seconds = max(
            CHECK_GROWTH * (self._interval_start_time - self._start_time),
            self._probe_seconds_per_state * self._native.states,
        )

    def _compare_with_native(self, probe_window_cost: float) -> None:
        """Raise `TrialLostError` if the native engine would have been faster since the last check."""
        seconds = self._passes * (self._clock() - self._interval_start_time)
        # The last levels add few new states, but both engines must expand them.
        progress = max(len(self.visited) - self._interval_start_states, len(self._expanded))
        # If misses have become more expensive, as with a growing log, the native engine would also slow down.
        window_cost = self._time_window()
        slowdown = window_cost / probe_window_cost if window_cost > probe_window_cost > 0 else 1.0
        if seconds > slowdown * self._native.seconds_per_state * progress:
            raise TrialLostError

    def _time_window(self) -> float:
        """Return the CPU seconds per state to memoize the latest states; raise `TrialLostError` if misses are rare."""
        window = self._expanded[-max(MIN_WINDOW_STATES, int(WINDOW_SHARE * len(self.visited))) :]
        enough_misses = sum(self._native.miss_rates.values()) * len(window) / 2
        start_time, misses = self._clock(), 0
        memoized = MemoizedEvaluator(self.problem.evaluator)
        for states, state in enumerate(window, 1):
            misses += self._count_misses(memoized, state)
            if misses >= enough_misses:
                return (self._clock() - start_time) / states
        raise TrialLostError

    def _count_misses(self, memoized: MemoizedEvaluator, state: State) -> int:
        """Memoize the evaluations in ``state``, and return the misses. Only active safety properties count."""
        self.poll()
        ids, earlier_misses = memoized.intern_state(state), memoized.evaluations
        for instance in self._transitions:
            memoized.get_effects(instance, ids)
        for prop, instance in self._predicates:
            if prop.kind in (PropertyKind.INVARIANT, PropertyKind.GOAL) and prop.name not in self._stats.hits:
                memoized.evaluate(prop, instance, ids)
        return memoized.evaluations - earlier_misses
