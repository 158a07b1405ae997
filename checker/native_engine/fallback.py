"""Detects when memoization is not effective, so that the interpreted engine would be faster.

The miss rate of a search is normally high at first and then falls. It stays high if a function reads a field that
has a new value in nearly every state. The monitor then names that field and may request a fallback.
"""

from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.native_engine.session import NativeSession

# New states needed for a sample.
MIN_SAMPLE_STATES = 1000
# Misses per new state above which a function is reported, unless its rate is falling.
HIGH_MISS_RATE = 0.5
# A miss rate is falling if it is at most this fraction of the previous sample's rate.
STEADY_RATIO = 0.75
# CPU time before which a search never falls back, because it may be about to finish.
GRACE_SECONDS = 0.3


class FallbackMonitor:
    """A monitor that samples each function's misses per new state whenever the state count has doubled."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        # By function name: why its miss rate stays high.
        self.advice: dict[str, str] = {}
        self._last_state_count = 0
        self._last_evaluations: dict[str, int] = {}
        self._last_miss_rates: dict[str, float] = {}
        self._last_cost = math.inf
        # Misses are evaluated on this thread, so the time of the workers is excluded.
        self._start_time = self._last_sample_time = time.thread_time()

    def should_fall_back(self, session: NativeSession, states: int) -> bool:
        """Return whether to restart the search with the interpreted engine. Call between phases.

        Also updates `advice`. Falls back only if misses stay frequent and the interpreter costs less than half as
        much per state: a restart repeats all work, and as many states again are assumed to remain. The lower
        cost of two samples counts, because an import or a garbage collection can inflate one.
        """
        new_states = states - self._last_state_count
        if new_states < max(self._last_state_count, MIN_SAMPLE_STATES):
            return False
        now, evaluations = time.thread_time(), session.builder.evaluations
        rates = {
            name: (count - self._last_evaluations.get(name, 0)) / new_states
            for name, count in evaluations.items()
        }
        for name, rate in rates.items():
            keeps_missing = rate > HIGH_MISS_RATE and rate > STEADY_RATIO * self._last_miss_rates.get(
                name, math.inf
            )
            if keeps_missing and name not in self.advice:
                self.advice[name] = session.builder.explain_miss_rate(name)
        is_steady = sum(rates.values()) > STEADY_RATIO * sum(self._last_miss_rates.values())
        cost = (now - self._last_sample_time) / new_states
        self._last_state_count, self._last_evaluations, self._last_miss_rates, self._last_sample_time = (
            states,
            dict(evaluations),
            rates,
            now,
        )
        lower_cost, self._last_cost = min(cost, self._last_cost), cost
        if not (self.advice and is_steady and now - self._start_time > GRACE_SECONDS):
            return False
        return 2 * self._measure_interpreter_cost(session) < lower_cost

    def _measure_interpreter_cost(self, session: NativeSession) -> float:
        """Return the interpreter's CPU seconds per state, measured on the states of the most recent misses."""
        evaluator, selection = self._problem.evaluator, self._problem.selection
        states = [session.builder.decode_state(ids) for ids in session.builder.recent_states]
        start_time = time.thread_time()
        for state in states:
            for instance in selection.transitions:
                for _, successor in evaluator.successors(state, instance):
                    hash(successor)
            for prop, instance in selection.predicates:
                evaluator.evaluate(state, prop, instance)
        return (time.thread_time() - start_time) / len(states)
