"""Detects when memoization is not effective, and lets the interpreted engine take over if it is much faster.

The miss rate of a search is normally high at first and then falls. It stays high if a function reads a field that
has a new value in nearly every state. The monitor then names that function and starts an *interpreter trial*.

The interpreter must repeat the search from the initial states, and no sample predicts how many states remain or
whether the misses will fall. The native search is therefore only paused. The trial is abandoned as soon as it has used
more than a fixed share of the native engine's time for as many states, or reaches states that memoize well. That share
bounds the time that a trial can waste.
"""

from __future__ import annotations

import math
import time
from collections import deque
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.native_engine.miss_advice import explain_miss_rate, suggest_instances

if TYPE_CHECKING:
    from collections.abc import Callable, Container

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.exploration.problem import Problem, SearchStats
    from zabcheck.checker.native_engine.session import NativeSession
    from zabcheck.checker.native_engine.table_builder import TableBuilder

# New states needed for a sample.
MIN_SAMPLE_STATES = 1000
# Misses per new state above which a function is reported, unless its rate is falling.
HIGH_MISS_RATE = 0.5
# A property that over= would speed up is reported after this many misses, whatever its rate.
MANY_MISSES = 20_000
# A miss rate is falling if it is at most this fraction of the previous sample's rate.
STEADY_RATIO = 0.75
# CPU time before which a search never falls back, because it may be about to finish.
GRACE_SECONDS = 0.3

# The share of the native engine's CPU time per state that a trial may use. Liveness halves it, because the interpreter
# evaluates every step again to build the graph.
TRIAL_SHARE = 0.25
# A trial starts with the time for this many states, to absorb its start-up.
TRIAL_CREDIT_STATES = 300
# After a failed trial, the state count must grow by this factor before the next.
RETRY_GROWTH = 8
# Whenever its state count has grown by CHECK_GROWTH, a trial memoizes a window of the latest states.
CHECK_GROWTH, MIN_WINDOW_STATES, WINDOW_SHARE = 1.25, 200, 0.01


class FallbackMonitor:
    """A monitor that samples each function's misses per new state whenever the state count has doubled.

    ``clock`` returns CPU seconds. Misses are evaluated on this thread, so the time of the workers is excluded.
    """

    def __init__(self, problem: Problem, clock: Callable[[], float] | None = None) -> None:
        self._problem = problem
        self._clock = clock or time.thread_time
        self._start_time = self._clock()
        # By function name: why its miss rate stays high.
        self.notes: dict[str, SearchNote] = {}
        # The notes on the user's own functions. Users cannot change a shipped model.
        self.reported_notes: list[SearchNote] = []
        self._next_trial_states = 0
        self.reset()

    def reset(self) -> None:
        """Discard the samples, because the search restarts or resumes."""
        self._last_state_count = 0
        self._last_evaluations: dict[str, int] = {}
        self._last_miss_rates: dict[str, float] = {}
        self._last_sample_time = self._clock()
        # CPU seconds per state in the last two samples; an import or a garbage collection can inflate one.
        self._costs = deque([0.0], maxlen=2)

    @property
    def advice(self) -> dict[str, str]:
        """By function name: the cause of its misses, and any remedy."""
        return {name: note.detail for name, note in self.notes.items()}

    def add_advice(self, stats: SearchStats) -> None:
        """Add the advice to ``stats``. A result has no field for a property's advice, which becomes a note."""
        stats.advice = self.advice
        stats.search_notes += [n for n in self.reported_notes if n.function in self._problem.model.properties]

    def should_fall_back(self, session: NativeSession, states: int) -> bool:
        """Update `notes`, and return whether misses have stayed frequent enough for a trial. Call between phases."""
        new_states = states - self._last_state_count
        if new_states < max(self._last_state_count, MIN_SAMPLE_STATES):
            return False
        now, evaluations, previous = self._clock(), session.builder.evaluations, self._last_miss_rates
        rates = {
            name: (count - self._last_evaluations.get(name, 0)) / new_states
            for name, count in evaluations.items()
        }
        frequent = [
            name
            for name, rate in rates.items()
            if rate > max(HIGH_MISS_RATE, STEADY_RATIO * previous.get(name, math.inf))
        ]
        for name in [name for name in rates if name not in self.notes]:
            if name in frequent or evaluations[name] > MANY_MISSES:
                self._explain(session.builder, name, needs_remedy=name not in frequent)
        self._costs.append((now - self._last_sample_time) / new_states)
        self._last_state_count, self._last_evaluations = states, dict(evaluations)
        self._last_miss_rates, self._last_sample_time = rates, self._clock()
        is_steady = bool(frequent) and sum(rates.values()) > STEADY_RATIO * sum(previous.values())
        return is_steady and states >= self._next_trial_states and now - self._start_time > GRACE_SECONDS

    def _explain(self, builder: TableBuilder, name: str, *, needs_remedy: bool) -> None:
        """Add a note on a function's misses; with ``needs_remedy``, only if it can suggest a rewrite."""
        model = self._problem.model
        declared = model.transitions.get(name) or model.properties[name]
        if needs_remedy and not suggest_instances(declared):
            return
        cause, remedy = explain_miss_rate(builder, declared)
        if remedy or not needs_remedy:
            detail = f"{cause}; {remedy}" if remedy else cause
            self.notes[name] = SearchNote(NoteKind.FREQUENT_MISSES, declared.where, detail, function=name)
            if not is_shipped_module(str(getattr(declared.function, "__module__", ""))):
                self.reported_notes.append(self.notes[name])

    def try_interpreter(self) -> SearchStats | None:
        """Run an interpreter trial; return its statistics, or ``None`` if the native search should continue."""
        problem = self._problem
        problem.announce_restart("the interpreted engine may be faster")  # also shows the notes
        share = TRIAL_SHARE / 2 if problem.selection.liveness_instances else TRIAL_SHARE
        miss_rate = sum(self._last_miss_rates.get(name, 0.0) for name in self.notes)
        start_time = self._clock()
        trial = InterpreterTrial(problem, self._clock, share * min(self._costs), self.notes, miss_rate)
        try:
            stats = trial.run()
        except _TrialLostError:
            self._next_trial_states = RETRY_GROWTH * max(self._last_state_count, len(trial.visited))
            problem.restart_reason = "the native engine is faster after all"
            self._last_sample_time += self._clock() - start_time
            return None
        if stats.stop_reason and len(trial.visited) < self._last_state_count:
            raise StopSearch(stats.stop_reason)  # the native search got further
        stats.search_notes.insert(0, SearchNote(NoteKind.FELL_BACK))
        self.add_advice(stats)
        return stats


class _TrialLostError(Exception):
    """The interpreter is not, or no longer, much faster than the native engine."""


class InterpreterTrial(InterpretedSearch):
    """An interpreted search that may use ``allowance`` CPU seconds per state, while misses stay frequent.

    In the native search, the functions ``names`` have ``miss_rate`` misses per state.
    """

    def __init__(
        self,
        problem: Problem,
        clock: Callable[[], float],
        allowance: float,
        names: Container[str],
        miss_rate: float,
    ) -> None:
        super().__init__(problem)
        self._clock, self._start_time, self._allowance = clock, clock(), allowance
        self._miss_rate = miss_rate
        self._transitions = [instance for instance in problem.selection.transitions if instance.name in names]
        self._predicates = [pair for pair in problem.selection.predicates if pair[0].name in names]
        self._next_check = 2.0 * MIN_SAMPLE_STATES
        self._window: list[State] = []

    def _expand(self, state: State, next_frontier: list[State]) -> None:
        super()._expand(state, next_frontier)
        states = len(self.visited)
        if self._clock() - self._start_time > self._allowance * (states + TRIAL_CREDIT_STATES):
            raise _TrialLostError
        if states >= self._next_check:
            self._window.append(state)
            if len(self._window) >= max(MIN_WINDOW_STATES, WINDOW_SHARE * states):
                if 2 * self._count_misses() < self._miss_rate * len(self._window):
                    raise _TrialLostError
                self._next_check, self._window = CHECK_GROWTH * states, []

    def _count_misses(self) -> int:
        """Return the misses in the window, starting from empty tables. Only active safety properties count."""
        memoized = MemoizedEvaluator(self.problem.evaluator)
        for ids in map(memoized.intern_state, self._window):
            self.poll()
            for instance in self._transitions:
                memoized.get_effects(instance, ids)
            for prop, instance in self._predicates:
                if (
                    prop.kind in (PropertyKind.INVARIANT, PropertyKind.GOAL)
                    and prop.name not in self._stats.hits
                ):
                    memoized.evaluate(prop, instance, ids)
        return memoized.evaluations
