"""Random runs of the model that real servers can be asked for, and the same runs without some of their steps."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.model.zookeeper.state.messages import End

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from random import Random

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State

FAULT_PROBABILITY = 0.15
"""The share of steps that are faults, where one is possible."""
DELAYED_FAULTS_PROBABILITY = 0.75
"""The share of runs without a fault until a write is on some disk: faults that come at once leave none for later."""
TRANSITION_RATES = (1, 10, 10)
"""The paces of which each thread and link has one for a whole run; TRUNC takes one that is slow."""


@dataclass(frozen=True)
class ModelRun:
    """Steps of the model, with the states before and after them."""

    evaluator: Evaluator
    path: tuple[PathStep, ...]
    states: tuple[State, ...]

    def truncate(self, number: int) -> ModelRun:
        """The first steps alone."""
        return ModelRun(self.evaluator, self.path[:number], self.states[: number + 1])

    def remove_steps(self, first: int, last: int) -> ModelRun:
        """The run without some steps, and without those that are not possible then."""
        path, states = list(self.path[:first]), list(self.states[: first + 1])
        for step in self.path[last:]:
            if _is_reliably_replayable(self.evaluator.load_proxy(states[-1]), step.instance):
                after = self.evaluator.take_step(states[-1], step)
                if after is not None:
                    path.append(step)
                    states.append(after)
        return ModelRun(self.evaluator, tuple(path), tuple(states))


def generate_run(evaluator: Evaluator, random: Random, length: int) -> ModelRun:
    """A run of at most so many steps, of those that real servers can be asked for."""
    states, path = [random.choice(evaluator.initial)], list[PathStep]()
    other = random.choice((0, 1))  # servers send their log on disk always or never
    is_calm = random.random() < DELAYED_FAULTS_PROBABILITY
    paces = [(each, random.choice(TRANSITION_RATES)) for each in evaluator.selection.transitions]
    declared = evaluator.model.transitions
    while len(path) < length:
        wants_fault = not is_calm and random.random() < FAULT_PROBABILITY
        race = sorted(
            paces, key=lambda p: (declared[p[0].name].fault != wants_fault, random.expovariate(p[1]))
        )
        ways = _list_replayable_steps(evaluator, states[-1], (instance for instance, _ in race))
        if (way := next((way for way in ways if other not in way[0].choices), None)) is None:
            break
        path.append(way[0])
        states.append(way[1])
        is_calm &= way[0].instance.name != "log_thread_write"
    return ModelRun(evaluator, tuple(path), tuple(states))


def _list_replayable_steps(
    evaluator: Evaluator, state: State, instances: Iterable[Instance]
) -> Iterator[tuple[PathStep, State]]:
    """The steps of these instances that servers can be asked for."""
    for instance in instances:
        if hasattr(StepExecutor, instance.name) and _is_reliably_replayable(
            evaluator.load_proxy(state), instance
        ):
            for choices, after in evaluator.successors(state, instance):
                yield PathStep(instance, choices), after


def _is_reliably_replayable(state: Any, instance: Instance) -> bool:
    """False for steps that servers would take, and that they cannot be brought to soon.

    A log thread that writes when the connection with the leader has ended may fail by a null pointer
    (``SendAckRequestProcessor.flush`` of 3.8), and then its server shuts down in another way. The connection for votes
    is broken with a vote that has just come, and so only while one of the two sends some.
    """
    match instance.name:
        case "election_connection_reset":
            return any(
                state.servers[sid].proposal and not state.servers[sid].finalizing
                for sid in instance.arguments
            )
        case "log_thread_write":
            sid = instance.arguments[0]
            me = state.servers[sid]
            return me.leader is None or not state.links[sid][me.leader].next_is(End)
    return True
