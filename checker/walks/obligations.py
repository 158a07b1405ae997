"""The liveness goals that a walk must still reach.

As in a search, a goal is required from its trigger until it is true or, except for `leads_to`, a fault occurs. The
states are kept and examined later, because a fault cancels most obligations before they matter.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.incremental import IncrementalEvaluator, NumberedStep
    from zabcheck.checker.evaluation.selection import LivenessInstance


class Obligation(NamedTuple):
    """A goal that is required from the state after ``since`` steps, and has been false from there on."""

    liveness: LivenessInstance
    since: int


class Obligations(NamedTuple):
    """The open obligations of the last state, and the properties with a true trigger, an obligation, or a met one."""

    open: list[Obligation]
    triggered: set[str]
    pending: set[str]
    met: set[str]


class History:
    """The states of a walk with these ``steps``. The last is that of ``current``."""

    def __init__(self, current: IncrementalEvaluator, steps: Sequence[NumberedStep]) -> None:
        self._current, self._steps = current, steps
        self.states: list[State] = [current.save()]

    def is_triggered(self, liveness: LivenessInstance) -> bool:
        return liveness.when is None or self._current.holds(liveness.when)

    def list_open(self) -> list[Obligation]:
        """Return the obligations of the last state."""
        current, end = self._current, len(self._steps)
        false = [each for each in current.selection.liveness_instances if not current.holds(each.strict_goal)]
        required = [Obligation(each, end) for each in false if self.is_triggered(each)]
        if not (lapsed := [each for each in false if not self.is_triggered(each)]):
            return required
        faults = (n for n in range(end, 0, -1) if self._steps[n - 1][0] not in current.reliable)
        start = 0 if any(each.prop.outlasts_faults for each in lapsed) else next(faults, 0)
        return required + self.trace(lapsed, start).open

    def trace(self, instances: Sequence[LivenessInstance], start: int = 0) -> Obligations:
        """Follow the obligations of these instances from the state after ``start`` steps to the last."""
        current, found = self._current, Obligations([], set(), set(), set())
        since: dict[int, int] = {}  # by position in `instances`
        for number in range(start, len(self.states)) if instances else ():
            if number and self._steps[number - 1][0] not in current.reliable:
                since = {
                    position: n for position, n in since.items() if instances[position].prop.outlasts_faults
                }
            current.load(self.states[number])
            for position, each in enumerate(instances):
                if position in since or self.is_triggered(each):
                    found.triggered.add(each.prop.name)
                    if not current.holds(each.strict_goal):
                        since.setdefault(position, number)
                        found.pending.add(each.prop.name)
                    elif since.pop(position, None) is not None:
                        found.met.add(each.prop.name)
        found.open.extend(Obligation(instances[position], number) for position, number in since.items())
        return found
