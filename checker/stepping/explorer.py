"""Looking around in a model: a place is an initial state and the names of the steps from there.

No answer depends on the questions before it, so a place can be shared as text, and means the same in another process
with the same model and scope.
"""

from __future__ import annotations

import copy
import dataclasses
import random
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import build_trace, diff_states, render_state
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.primitives import NotEnabled
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Limits, Options, Problem, StopSearch
from zabcheck.checker.run import run_search
from zabcheck.checker.stepping.stepper import SAFETY_KINDS, PropertyStatus, StepNotEnabled, Stepper, Successor

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.checker.dsl.model import Model, Property
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.result import FieldChange, Trace

_STEP_CACHE_SIZE = 4096
"""Steps of paths that are remembered: from one question to the next, a path is mostly the same."""


@dataclass(frozen=True)
class EnabledStep:
    """A step that can be taken, and what it would change."""

    name: str
    transition: str
    changes: tuple[FieldChange, ...]


@dataclass(frozen=True)
class PathState:
    """The state to which a path leads, as far as it can be followed, with the steps that are enabled there."""

    taken: tuple[str, ...]
    stopped: str
    """the reason why the path goes no further than ``taken``; empty if all of it was taken"""
    fields: tuple[tuple[str, str], ...]
    changed: tuple[FieldChange, ...]
    """by the last step"""
    enabled: tuple[EnabledStep, ...]
    statuses: tuple[PropertyStatus, ...]


@dataclass(frozen=True)
class PathSearchResult:
    """The steps that lead from a place to a state that was looked for, or the reason why there are none to show."""

    steps: tuple[str, ...] | None
    reason: str = ""


class Explorer:
    """Answers questions about places of one model in one scope."""

    def __init__(
        self, model: Model[Any], scope: Any, properties: Iterable[str] = (), variants: Iterable[str] = ()
    ) -> None:
        variants = tuple(variants)
        self.stepper = Stepper(model, scope, properties, variants)
        self._take_step = lru_cache(_STEP_CACHE_SIZE)(self.stepper.take_step)
        self.model = model
        self._scope = model.varied(scope, variants)

    def describe_state(self, root: int, path: Sequence[str]) -> PathState:
        """The place to which ``path`` leads from the initial state number ``root``."""
        states, _, stopped = self._follow_path(root, path)
        evaluator, state = self.stepper.evaluator, states[-1]
        return PathState(
            taken=tuple(path[: len(states) - 1]),
            stopped=stopped,
            fields=render_state(evaluator, state),
            changed=diff_states(evaluator, states[-2], state) if len(states) > 1 else (),
            enabled=tuple(self._describe_step(state, move) for move in self.stepper.list_successors(state)),
            statuses=self.stepper.evaluate_properties(state),
        )

    def _describe_step(self, state: State, move: Successor) -> EnabledStep:
        return EnabledStep(
            move.name, move.step.instance.name, diff_states(self.stepper.evaluator, state, move.state)
        )

    def build_trace(self, root: int, path: Sequence[str]) -> Trace:
        """The run to a place, with its messages: what a diagram shows."""
        states, moves, _ = self._follow_path(root, path)
        return build_trace(self.stepper.evaluator, states, [move.step for move in moves])

    def _follow_path(self, root: int, path: Sequence[str]) -> tuple[list[State], list[Successor], str]:
        """The states along a path, the moves between them, and why it could not be followed further."""
        if not 0 <= root < len(self.stepper.initial):
            raise UsageError(f"there is no initial state {root}; there are {len(self.stepper.initial)}")
        states, moves = [self.stepper.initial[root]], []
        for number, name in enumerate(path, 1):
            try:
                moves.append(self._take_step(states[-1], name))
            except (StepNotEnabled, UsageError) as reason:
                return states, moves, f"step {number}, {name}, is not possible: {reason}"
            states.append(moves[-1].state)
        return states, moves, ""

    def walk_randomly(self, root: int, path: Sequence[str], steps: int, seed: int) -> tuple[str, ...]:
        """At most ``steps`` random steps from a place on: less where nothing is enabled or a property is violated."""
        state, names = self._follow_path(root, path)[0][-1], []
        chance = random.Random(seed)
        for _ in range(steps):
            moves = self.stepper.list_successors(state)
            if not moves:
                break
            move = chance.choice(moves)
            names.append(move.name)
            state = move.state
            if any(judgement.violated for judgement in self.stepper.evaluate_properties(state)):
                break
        return tuple(names)

    def find_shortest_path(
        self, root: int, path: Sequence[str], name: str, seconds: float, stopped: Callable[[], bool] = bool
    ) -> PathSearchResult:
        """A shortest way from a place to a state that violates property ``name``, or in which that goal is true.

        The search is given up after ``seconds``, or when ``stopped`` says so.
        """
        prop = self.model.properties.get(name)
        if prop is None or prop not in self.stepper.evaluator.selection.checked:
            raise UsageError(f"model {self.model.name} has no property {name} that is decided in this scope")

        def listen(_: object) -> None:
            if stopped():
                raise StopSearch

        sought = copy.copy(self.model)
        sought.properties = {name: prop if prop.kind in SAFETY_KINDS else _negate_goal(prop)}
        limits = Limits(seconds=seconds)
        options = Options(limits=limits, liveness=False, cache=False, on_progress=listen)
        problem = Problem(sought, self._scope, options)
        problem.evaluator.initial = [self._follow_path(root, path)[0][-1]]
        tally = run_search(problem)
        if name not in tally.hits:
            return PathSearchResult(
                None, tally.reason or "there is no such state from here on within this scope"
            )
        _, way = tally.hits[name].build_path()
        return PathSearchResult(
            tuple(self.stepper.format_step(taken.instance, taken.choices) for taken in way)
        )


def _negate_goal(prop: Property) -> Property:
    """The claim that what a goal describes is never so: the search ends where that is violated."""

    def never(*arguments: Any) -> bool:
        try:
            return not prop.function(*arguments)
        except NotEnabled:  # a guard that is false makes a predicate false
            return True

    return dataclasses.replace(
        prop, function=never, kind=PropertyKind.INVARIANT, when=None, explicit_sentence=prop.sentence
    )
