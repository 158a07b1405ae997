"""Drives a model that has an `EnsembleSpec`: the controls of its picture, and running until the servers are idle."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.ensemble_view import Control

if TYPE_CHECKING:
    from zabcheck.checker.dsl.ensemble_view import EnsembleSpec, EnsembleView
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.stepping.stepper import Stepper, Successor

# A faulty variant may never become idle. A correct failover of nine servers takes fewer steps.
MAX_IDLE_STEPS = 600
NEXT_STEP = "next step"  # the label of a server's ordinary step


class EnsembleDriver:
    """Sorts the enabled steps into actions of the user, timeouts, and ordinary steps of the servers."""

    def __init__(self, stepper: Stepper, spec: EnsembleSpec) -> None:
        self._stepper, self._spec = stepper, spec
        self._ordinary = frozenset(
            name
            for name, transition in stepper.model.transitions.items()
            if transition.fair
            and not (
                transition.fault or transition.environment or name in spec.actions or name in spec.timeouts
            )
        )

    def list_controls(self, state: State, view: EnsembleView, words: Mapping[str, str]) -> list[Control]:
        """Return the enabled actions and deliveries, and each server's next other step and timeout.

        ``words`` has the description of each enabled step, by name.
        """
        deliveries = {(message.transition, (message.receiver, message.sender)) for message in view.messages}
        controls: dict[tuple[str, tuple[str, ...]], Control] = {}
        for successor in (
            *self._list_ordinary(state),
            *self._list_timeouts(state),
            *self._list_actions(state),
        ):
            name = successor.step.instance.name
            servers = tuple(map(self._stepper.evaluator.render_value, successor.step.instance.arguments))
            if name in self._spec.actions:
                label = self._spec.actions[name]
            elif (name, servers) in deliveries:
                label = ""
            else:
                label, servers = self._spec.timeouts.get(name, NEXT_STEP), servers[:1]
            if (label or name, servers) not in controls:
                controls[label or name, servers] = Control(
                    label, servers, name, successor.name, words[successor.name]
                )
        # The actions come first, so that their buttons stay in place.
        order = [*self._spec.actions.values(), NEXT_STEP, *self._spec.timeouts.values(), ""]
        return sorted(controls.values(), key=lambda control: order.index(control.label))

    def run_until_idle(self, state: State) -> list[Successor]:
        """Take ordinary steps while there are any, then a timeout that changes something, and so on.

        The run ends early at a new violation, or after `MAX_IDLE_STEPS` steps.
        """
        run = self._settle(state)
        idle_states = {run[-1].state if run else state}
        while len(run) < MAX_IDLE_STEPS and not (run and self._adds_violation(state, run[-1].state)):
            for timeout in self._list_timeouts(run[-1].state if run else state):
                steps = [timeout, *self._settle(timeout.state)]
                if steps[-1].state not in idle_states:
                    idle_states.add(steps[-1].state)
                    run += steps
                    break
            else:
                break
        violations = (count for count, step in enumerate(run, 1) if self._adds_violation(state, step.state))
        return run[: min(next(violations, len(run)), MAX_IDLE_STEPS)]

    def _settle(self, state: State) -> list[Successor]:
        """Take ordinary steps until each leads to a visited state. The step that has waited longest goes first."""
        run: list[Successor] = []
        visited = {state}
        waiting: dict[str, Successor] = {}
        while len(run) < MAX_IDLE_STEPS:
            enabled = {step.name: step for step in self._list_ordinary(state) if step.state not in visited}
            waiting = {name: enabled[name] for name in (*waiting, *enabled) if name in enabled}
            if not waiting:
                break
            run.append(waiting.pop(next(iter(waiting))))
            state = run[-1].state
            visited.add(state)
        return run

    def _adds_violation(self, before: State, after: State) -> bool:
        statuses = zip(*map(self._stepper.evaluate_properties, (before, after)), strict=True)
        return any(new.violated and not old.violated for old, new in statuses)

    def _list_ordinary(self, state: State) -> Iterator[Successor]:
        return (
            step for step in self._stepper.list_successors(state) if step.step.instance.name in self._ordinary
        )

    def _list_actions(self, state: State) -> Iterator[Successor]:
        successors = self._stepper.list_successors(state)
        return (step for step in successors if step.step.instance.name in self._spec.actions)

    def _list_timeouts(self, state: State) -> Iterator[Successor]:
        """Yield the enabled timeouts. Of one transition, those in which more servers take part come first."""
        successors = sorted(self._stepper.list_successors(state), key=_count_servers, reverse=True)
        return (
            step for name in self._spec.timeouts for step in successors if step.step.instance.name == name
        )


def _count_servers(step: Successor) -> int:
    return sum(len(each) if isinstance(each, tuple) else 1 for each in step.step.instance.arguments)
