"""Decides whether a ``recoverable`` property is violated in one state, at the end of a random walk or a replayed run.

The run's steps cannot show that. The property is violated only if no run that continues it without faults reaches the
goal or a bound, so a fix can remove the violation and leave every stored step enabled.
"""

from enum import Enum, auto
from random import Random
from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.incremental import IncrementalEvaluator

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.evaluation.selection import LivenessInstance

# A state of a large model takes about two milliseconds.
MAX_STATES = 3000


class Continuation(Enum):
    """What can follow a state without faults."""

    STUCK = auto()  # neither the goal nor a bound
    GOAL = auto()
    BOUND = auto()  # a step that a bound disables, so the goal may lie beyond
    UNKNOWN = auto()  # too many states


def search_continuations(evaluator: Evaluator, liveness: LivenessInstance, start: State) -> Continuation:
    """Search the states after ``start``."""
    return search_from(IncrementalEvaluator(evaluator), start, liveness)[0]


def search_from(
    current: IncrementalEvaluator, start: State, liveness: LivenessInstance, max_states: int = MAX_STATES
) -> tuple[Continuation, int]:
    """Search the states after ``start``, and restore the current state. Return the outcome and the number of states.

    The search is depth first because a recovery takes many steps, and in random order so that it starves no step.
    """
    saved, random, outcome, count = current.save(), Random(0), Continuation.STUCK, 0
    seen, stack = {start}, [start]
    while stack and outcome is Continuation.STUCK:
        current.load(stack.pop())
        count += 1
        if current.holds(liveness.strict_goal):
            outcome = Continuation.GOAL
        elif current.find_false_constraint():
            outcome = Continuation.BOUND
        elif count > max_states:
            outcome = Continuation.UNKNOWN
        else:
            successors = [after for _, after in current.list_successors(current.reliable)]
            random.shuffle(successors)
            for after in successors:
                known = len(seen)
                seen.add(after)  # a membership test would hash the state twice
                stack += [after] * (len(seen) - known)
            if current.is_at_bound():
                outcome = Continuation.BOUND
    current.load(saved)
    return outcome, count
