"""Keeps stored traces replayable after a model has started to require one step before another."""

from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.evaluator import PathStep

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State


class PrerequisiteTracker:
    """Moves the steps named by `Model.prerequisites` forward during the replay of one stored trace."""

    def __init__(self, evaluator: Evaluator) -> None:
        self._evaluator = evaluator
        self._taken_early: list[Instance] = []

    def take_before(self, state: State, disabled: Instance) -> tuple[PathStep, State] | None:
        """Take the prerequisite of a disabled step and return it with its successor, if that enables the step."""
        evaluator = self._evaluator
        find_prerequisite = evaluator.model.prerequisites.get(disabled.name)
        if find_prerequisite is None:
            return None
        wanted = find_prerequisite(*disabled.arguments)
        for instance in evaluator.selection.transitions:
            if (instance.name, instance.arguments) == wanted:
                after = evaluator.take_step(state, step := PathStep(instance))
                if after is not None and list(evaluator.successors(after, disabled)):
                    self._taken_early.append(instance)
                    return step, after
        return None

    def skip_if_taken(self, disabled: Instance) -> bool:
        """Return whether a disabled step was already taken as a prerequisite. Each such step is skipped once."""
        if disabled not in self._taken_early:
            return False
        self._taken_early.remove(disabled)
        return True
