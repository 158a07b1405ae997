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
    from zabcheck.checker.native_engine.session import TaughtCore

FEW = 1000
"""New states before which nothing is concluded."""
OFTEN = 0.5
"""Evaluations for each new state, of a function that learns too little."""
STEADY = 0.75
"""Evaluations for a new state become fewer if they are below this share of those when there were half as many."""
SOON = 0.3
"""Seconds of the processor in which a search may end as it is."""


class Payoff:
    """The evaluations of each function for a new state, each time that there are twice as many states."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        self.advice: dict[str, str] = {}
        """for each function of which nothing can be learned, the reason"""
        self._states = 0
        self._evaluations: dict[str, int] = {}
        self._rates: dict[str, float] = {}
        self._began = self._since = time.process_time()

    def is_lost(self, taught: TaughtCore, states: int) -> bool:
        """True if it is better to begin anew in plain Python; asked between two phases of a search.

        As many states as there are may be still to come: it has to take less than half the time for each.
        """
        new = states - self._states
        if new < max(self._states, FEW):
            return False
        now, done = time.process_time(), taught.teacher.evaluations
        rates = {name: (count - self._evaluations.get(name, 0)) / new for name, count in done.items()}
        for name, rate in rates.items():
            is_stubborn = rate > OFTEN and rate > STEADY * self._rates.get(name, math.inf)
            if is_stubborn and name not in self.advice:
                self.advice[name] = taught.teacher.hindrance(name)
        is_steady = sum(rates.values()) > STEADY * sum(self._rates.values())
        cost = (now - self._since) / new
        self._states, self._evaluations, self._rates, self._since = states, dict(done), rates, now
        if not (self.advice and is_steady and now - self._began > SOON):
            return False
        return 2 * self._plain_cost(taught) < cost

    def _plain_cost(self, taught: TaughtCore) -> float:
        """Seconds that plain Python takes for a state, measured with those that were learned of last."""
        evaluator, selection = self._problem.evaluator, self._problem.selection
        states = [taught.teacher.state_of(ids) for ids in taught.teacher.latest]
        began = time.process_time()
        for state in states:
            for instance in selection.transitions:
                for _, after in evaluator.successors(state, instance):
                    hash(after)
            for prop, instance in selection.predicates:
                evaluator.holds(state, prop, instance)
        return (time.process_time() - began) / len(states)
