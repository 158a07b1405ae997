"""The choices of a step that the harness can make for Apache ZooKeeper.

It can interrupt three steps. The scripts in ``docs/found`` show other interruptions on real servers.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.model.zookeeper.transitions.interruptions import DURING_FIRST_WRITE, FIRST_WRITE_FAILS

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State

INTERRUPTIONS = ("crash_during", "fail_during")
# By fault and interrupted step. The first write of a new leader is its snapshot.
_CHOICES = {
    ("crash_during", "elect"): DURING_FIRST_WRITE,
    ("crash_during", "finalize_election"): DURING_FIRST_WRITE,
    ("fail_during", "learner_process_leaderinfo"): FIRST_WRITE_FAILS,
    ("fail_during", "log_thread_write"): FIRST_WRITE_FAILS,
}
REPLAYABLE_INTERRUPTIONS = (
    "a crash in a new leader's snapshot, a learner's failed write of acceptedEpoch with `--discovery fine`, "
    "and a failed write of a serving server's log thread with `--grain fine`"
)


def has_replayable_choices(instance: Instance) -> bool:
    """Return False for an interruption that the harness cannot make in any state."""
    if instance.name not in INTERRUPTIONS:
        return True
    server, step, arguments = instance.arguments
    return (instance.name, step) in _CHOICES and server == arguments[0]


def is_replayable(evaluator: Evaluator, state: State, step: PathStep) -> bool:
    """Return whether the harness can make the choices of ``step`` in ``state``."""
    if step.instance.name not in INTERRUPTIONS:
        return len(set(step.choices)) <= 1  # a real leader syncs all learners from its on-disk log or none
    server, name, _ = step.instance.arguments
    if (
        name == "log_thread_write"
        and evaluator.load_proxy(state).servers[server].phase is not Phase.BROADCAST
    ):
        return False
    return _CHOICES.get((step.instance.name, name)) == step.choices


def list_replayable(
    evaluator: Evaluator, state: State, instance: Instance
) -> Iterator[tuple[PathStep, State]]:
    """Yield each step of ``instance`` that is enabled in ``state`` and replayable, with its successor."""
    for choices, after in list(evaluator.successors(state, instance)):
        if is_replayable(evaluator, state, step := PathStep(instance, choices)):
            yield step, after


def get_sync_choices(step: PathStep) -> tuple[int, ...]:
    """Return a replayable step's choices in `plan_sync`: 0 for the on-disk log, and 1 for SNAP."""
    return () if step.instance.name in INTERRUPTIONS else step.choices
