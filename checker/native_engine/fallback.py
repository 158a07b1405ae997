"""The watch over a native search: tables pay where most new states bring nothing that Python was not asked before.

Every search learns much at first, and less and less later. A function that reads what is new in nearly every state
never comes to that: then the user is told which field it is, and plain Python may be the faster engine.
"""

from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.native_engine.session import NativeSession

MIN_SAMPLE_STATES = 1000
"""New states before which nothing is concluded."""
HIGH_MISS_RATE = 0.5
"""Evaluations for each new state, of a function that learns too little."""
STEADY_RATIO = 0.75
"""Evaluations for a new state become fewer if they are below this share of those when there were half as many."""
GRACE_SECONDS = 0.3
"""Seconds of the processor in which a search may end as it is."""


class FallbackMonitor:
    """The evaluations of each function for a new state, each time that there are twice as many states."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        self.advice: dict[str, str] = {}
        """for each function of which nothing can be learned, the reason"""
        self._last_state_count = 0
        self._last_evaluations: dict[str, int] = {}
        self._last_miss_rates: dict[str, float] = {}
        self._start_time = self._last_sample_time = time.process_time()

    def should_fall_back(self, taught: NativeSession, states: int) -> bool:
        """True if it is better to begin anew in plain Python; asked between two phases of a search.

        As many states as there are may be still to come: it has to take less than half the time for each.
        """
        new = states - self._last_state_count
        if new < max(self._last_state_count, MIN_SAMPLE_STATES):
            return False
        now, done = time.process_time(), taught.builder.evaluations
        rates = {name: (count - self._last_evaluations.get(name, 0)) / new for name, count in done.items()}
        for name, rate in rates.items():
            is_stubborn = rate > HIGH_MISS_RATE and rate > STEADY_RATIO * self._last_miss_rates.get(
                name, math.inf
            )
            if is_stubborn and name not in self.advice:
                self.advice[name] = taught.builder.explain_miss_rate(name)
        is_steady = sum(rates.values()) > STEADY_RATIO * sum(self._last_miss_rates.values())
        cost = (now - self._last_sample_time) / new
        self._last_state_count, self._last_evaluations, self._last_miss_rates, self._last_sample_time = (
            states,
            dict(done),
            rates,
            now,
        )
        if not (self.advice and is_steady and now - self._start_time > GRACE_SECONDS):
            return False
        return 2 * self._measure_interpreter_cost(taught) < cost

    def _measure_interpreter_cost(self, taught: NativeSession) -> float:
        """Seconds that plain Python takes for a state, measured with those that were learned of last."""
        evaluator, selection = self._problem.evaluator, self._problem.selection
        states = [taught.builder.decode_state(ids) for ids in taught.builder.recent_states]
        began = time.process_time()
        for state in states:
            for instance in selection.transitions:
                for _, after in evaluator.successors(state, instance):
                    hash(after)
            for prop, instance in selection.predicates:
                evaluator.evaluate(state, prop, instance)
        return (time.process_time() - began) / len(states)
