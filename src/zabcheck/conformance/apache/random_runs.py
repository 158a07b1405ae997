"""Generates random model runs that Apache ZooKeeper can replay, and removes steps from them for shrinking."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.conformance.apache.idle import IDLE_TRANSITIONS
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.conformance.replayable_steps import (
    get_sync_choices,
    has_replayable_choices,
    is_replayable,
    list_replayable,
)
from zabcheck.model.zookeeper.state.messages import End
from zabcheck.model.zookeeper.state.server import FORWARDING_STAGES

if TYPE_CHECKING:
    from random import Random

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State

# Probability that a step prefers a fault transition.
FAULT_PROBABILITY = 0.15
# Probability that a run has no fault before its first log write. Early faults would use up the scope's budget.
DELAYED_FAULTS_PROBABILITY = 0.75
# Each transition instance draws one rate for the whole run. Reaching TRUNC needs a persistently slow thread or link.
TRANSITION_RATES = (1, 10, 10)


@dataclass(frozen=True)
class ModelRun:
    """A sequence of model steps, where ``path[i]`` leads from ``states[i]`` to ``states[i + 1]``."""

    evaluator: Evaluator
    path: tuple[PathStep, ...]
    states: tuple[State, ...]

    def truncate(self, length: int) -> ModelRun:
        """Return the prefix with the first ``length`` steps."""
        return ModelRun(self.evaluator, self.path[:length], self.states[: length + 1])

    def run_until_idle(self) -> ModelRun:
        """Return the run, followed by steps of `IDLE_TRANSITIONS` until none is enabled."""
        transitions = self.evaluator.selection.transitions
        instances = [
            instance for name in IDLE_TRANSITIONS for instance in transitions if instance.name == name
        ]
        path, states = list(self.path), list(self.states)
        while chosen := next(_list_replayable_steps(self.evaluator, states[-1], instances), None):
            path.append(chosen[0])
            states.append(chosen[1])
        return ModelRun(self.evaluator, tuple(path), tuple(states))

    def remove_steps(self, start: int, end: int) -> ModelRun:
        """Return the run without ``path[start:end]`` and without the later steps that are then disabled."""
        path, states = list(self.path[:start]), list(self.states[: start + 1])
        for step in self.path[end:]:
            if _is_reliably_replayable(self.evaluator.load_proxy(states[-1]), step.instance):
                after = self.evaluator.take_step(states[-1], step)
                if after is not None and is_replayable(self.evaluator, states[-1], step):
                    path.append(step)
                    states.append(after)
        return ModelRun(self.evaluator, tuple(path), tuple(states))


def generate_run(
    evaluator: Evaluator, random: Random, length: int, fault_probability: float = FAULT_PROBABILITY
) -> ModelRun:
    """Generate a random run of at most ``length`` replayable steps.

    At each step the transition instances race with exponentially distributed delays, and the first enabled one wins.
    """
    states, path = [random.choice(evaluator.initial)], list[PathStep]()
    # A run keeps one of the two ways to sync a learner that is behind committedLog: the on-disk log, or SNAP.
    excluded_choice = random.choice((0, 1))
    delays_faults = random.random() < DELAYED_FAULTS_PROBABILITY
    instances = filter(has_replayable_choices, evaluator.selection.transitions)
    rates = [(instance, random.choice(TRANSITION_RATES)) for instance in instances]
    declared = evaluator.model.transitions
    while len(path) < length:
        wants_fault = not delays_faults and random.random() < fault_probability
        race = sorted(
            rates,
            key=lambda entry: (declared[entry[0].name].fault != wants_fault, random.expovariate(entry[1])),
        )
        candidates = _list_replayable_steps(evaluator, states[-1], (instance for instance, _ in race))
        if (
            chosen := next(
                (chosen for chosen in candidates if excluded_choice not in get_sync_choices(chosen[0])), None
            )
        ) is None:
            break
        path.append(chosen[0])
        states.append(chosen[1])
        delays_faults &= chosen[0].instance.name != "log_thread_write"
    return ModelRun(evaluator, tuple(path), tuple(states))


def _list_replayable_steps(
    evaluator: Evaluator, state: State, instances: Iterable[Instance]
) -> Iterator[tuple[PathStep, State]]:
    """Yield (step, successor state) for each enabled step of ``instances`` that real servers can replay."""
    for instance in instances:
        if hasattr(StepExecutor, instance.name) and _is_reliably_replayable(
            evaluator.load_proxy(state), instance
        ):
            yield from list_replayable(evaluator, state, instance)


def _is_reliably_replayable(state: Any, instance: Instance) -> bool:
    """Return False for steps that real servers allow but that the harness cannot force reliably.

    A log write after the leader connection has closed may throw a ``NullPointerException``
    (``SendAckRequestProcessor.flush`` in 3.8), which shuts the server down differently. An election connection is reset
    while a vote is held, so one of its two servers must still be sending votes. A real leader notices a closed
    connection at once, and then refuses a reconfig whose quorum needs that follower.
    """
    match instance.name:
        case "election_connection_reset":
            return any(
                state.servers[sid].proposal and not state.servers[sid].finalizing
                for sid in instance.arguments
            )
        case "leader_process_reconfig":
            sid, change = instance.arguments
            me = state.servers[sid]
            followers = filter(me.treats_as_follower, me.list_learners(*FORWARDING_STAGES))
            connected = {sid, *(other for other in followers if state.links[sid][other].is_open)}
            new = change.apply_to(me.configurations[-1])
            return new is not None and bool(new.quorums.contains_quorum(connected))
        case "log_thread_write":
            sid = instance.arguments[0]
            me = state.servers[sid]
            return me.leader is None or not state.links[sid][me.leader].next_is(End)
    return True
