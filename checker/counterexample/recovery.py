"""Decides whether a replayed run still violates a ``recoverable`` property.

The run's steps cannot show that. The property is violated only if no run that continues it without faults reaches the
goal or a bound, so a fix can remove the violation and leave every stored step enabled.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.evaluation.selection import LivenessInstance

# The interpreter needs a few milliseconds per state of a large model.
MAX_STATES = 1000


class Continuation(Enum):
    """What can follow a state without faults."""

    STUCK = auto()  # neither the goal nor a bound
    GOAL = auto()
    BOUND = auto()  # a step that a bound disables, so the goal may lie beyond
    UNKNOWN = auto()  # more than `MAX_STATES` states


def search_continuations(evaluator: Evaluator, liveness: LivenessInstance, start: State) -> Continuation:
    """Search the states after ``start``, depth first because a recovery takes many steps."""
    selection = evaluator.selection
    instances = [instance for instance in selection.transitions if instance.name not in selection.unreliable]
    seen, stack = {start}, [start]
    for _ in range(MAX_STATES):
        state = stack.pop()
        if evaluator.evaluate(state, *selection.predicates[liveness.strict_goal]):
            return Continuation.GOAL
        # Where a constraint is false, `goal` is true.
        if evaluator.evaluate(state, *selection.predicates[liveness.goal]) or evaluator.find_bound(state):
            return Continuation.BOUND
        for instance in instances:
            for _, after in evaluator.successors(state, instance):
                if after not in seen:
                    seen.add(after)
                    stack.append(after)
        if not stack:
            return Continuation.STUCK
    return Continuation.UNKNOWN
