"""Extends a trace backwards to the servers' boot, because real servers cannot begin in a serving state."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.model.zookeeper.ensemble import boot
from zabcheck.model.zookeeper.starts import list_starts

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.model.zookeeper.ensemble import Disk


@dataclass(frozen=True)
class BootedRun:
    """A run from the boot; its first ``startup_steps`` steps lead to the trace's initial state."""

    disks: Mapping[int, Disk]
    path: tuple[PathStep, ...]
    states: tuple[State, ...]
    startup_steps: int

    def name_step(self, index: int) -> str:
        """Name the step ``path[index]`` by its number in the trace."""
        number = index - self.startup_steps + 1
        return f"{f'step {number}' if number > 0 else 'startup'}, {self.path[index].instance}"

    def count_trace_steps(self, step_count: int) -> int:
        """Return how many of the first ``step_count`` steps belong to the trace."""
        return max(0, step_count - self.startup_steps)


def prepend_startup(evaluator: Evaluator, path: Sequence[PathStep], states: Sequence[State]) -> BootedRun:
    """Return the run that boots the servers, reaches ``states[0]`` and then takes ``path``."""
    start = list_starts(evaluator.scope)[evaluator.initial.index(states[0])]
    prefix, reached = [], [evaluator.schema.flatten(boot(evaluator.scope, start.disks))]
    for instance in start.steps:
        choices, after = next(evaluator.successors(reached[-1], instance))
        prefix.append(PathStep(instance, choices))
        reached.append(after)
    return BootedRun(start.disks, (*prefix, *path), (*reached[:-1], *states), len(prefix))
