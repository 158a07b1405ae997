"""Scenarios: worked examples that run fixed steps of a model and check claims about the final state.

A scenario (`Script`) starts from a prepared state and uses the model's own transitions. The model's safety properties
are checked after each step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.counterexample.lifecycle import build_lifecycle, build_lifecycles
from zabcheck.checker.dsl.declarations import Instance, Property, PropertyKind
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import ActResult, ClaimResult, ScenarioResult

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State

# A Let that takes this many steps is assumed not to terminate.
MAX_LET_STEPS = 1_000


@dataclass(frozen=True)
class Do:
    """A scenario move that takes one step: a transition with its arguments."""

    transition: str
    arguments: tuple[Any, ...]


@dataclass(frozen=True)
class Let:
    """A scenario move that takes enabled steps among ``members``, in declaration order, until none is enabled.

    The transitions named in ``without`` are not taken.
    """

    members: frozenset[Any]
    without: frozenset[str]

    def allows(self, instance: Instance) -> bool:
        """Return whether all the instance's arguments are members and its transition is not excluded."""
        return instance.name not in self.without and self.members.issuperset(_flatten(instance.arguments))


def _flatten(arguments: tuple[Any, ...]) -> Iterator[Any]:
    for argument in arguments:
        if isinstance(argument, tuple):
            yield from _flatten(argument)
        else:
            yield argument


@dataclass(frozen=True)
class Act:
    """A stage of a scenario: related moves, and a remark that explains them."""

    remark: str
    moves: tuple[Do | Let, ...] = ()


@dataclass(frozen=True)
class Claim:
    """A statement that must be true in the final state of a scenario, and the predicate that checks it."""

    sentence: str
    holds: Callable[[Any], object]


@dataclass(frozen=True)
class Script:
    """A scenario: a scope, a prepared initial state, the acts to run, and claims about the final state."""

    name: str
    sentence: str
    scope: Any
    prepare: Callable[[Any], None]
    """Modifies the scope's initial state in place."""
    acts: tuple[Act, ...]
    claims: tuple[Claim, ...]


def prepare_initial_state(evaluator: Evaluator, prepare: Callable[[Any], None]) -> State:
    """Return the scope's first initial state, as modified by a script's ``prepare``."""
    root = next(evaluator.model.initial_states(evaluator.scope))
    prepare(root)
    return evaluator.schema.flatten(root)


class _ScenarioStopped(Exception):  # noqa: N818 - an outcome, not an error
    """Ends a scenario early: a step is unknown or disabled, a `Let` does not terminate, or a property is violated."""


class _ScenarioRunner:
    """Runs the moves of a scenario, and records the path and its states."""

    def __init__(self, model: Model[Any], scope: Any, prepare: Callable[[Any], None]) -> None:
        self.evaluator = Evaluator(model, scope, build_selection(model, scope))
        self.states: list[State] = [prepare_initial_state(self.evaluator, prepare)]
        self.path: list[PathStep] = []

    def run_move(self, move: Do | Let) -> None:
        """Take the step of a `Do`, or the steps of a `Let` until none is enabled."""
        if isinstance(move, Do):
            self._run_named_step(move)
        else:
            for _ in range(MAX_LET_STEPS):
                if not any(
                    move.allows(instance) and self._try_step(instance) for instance in self._instances
                ):
                    return
            raise _ScenarioStopped(f"steps are still enabled after {MAX_LET_STEPS:,} steps of one Let move")

    @property
    def _instances(self) -> tuple[Instance, ...]:
        return self.evaluator.selection.transitions

    def _run_named_step(self, move: Do) -> None:
        for instance in self._instances:
            if (instance.name, instance.arguments) == (move.transition, move.arguments):
                if not self._try_step(instance):
                    raise _ScenarioStopped(f"{instance} is not enabled after step {len(self.path)}")
                return
        arguments = ", ".join(map(str, move.arguments))
        raise _ScenarioStopped(f"the model has no step {move.transition}({arguments})")

    def _try_step(self, instance: Instance) -> bool:
        """Take a step with its first enabled choices and check the new state; return whether it was enabled."""
        successor = next(self.evaluator.successors(self.states[-1], instance), None)
        if successor is None:
            return False
        choices, after = successor
        self.path.append(PathStep(instance, choices))
        self.states.append(after)
        self._check_safety()
        return True

    def _check_safety(self) -> None:
        """Raise `_ScenarioStopped` if an assertion, step property or invariant is false in the latest state."""
        for name in sorted(self.states[-1][self.evaluator.schema.failed_index]):
            raise _ScenarioStopped(f"{name} is false in step {len(self.path)}")
        for prop, instance in self.evaluator.selection.predicates:
            if prop.kind is PropertyKind.INVARIANT:
                result = self.evaluator.evaluate(self.states[-1], prop, instance)
                if not result:
                    reason = f": {result}" if isinstance(result, str) else ""
                    raise _ScenarioStopped(f"{prop.name} is false after step {len(self.path)}{reason}")

    def holds(self, claim: Claim) -> bool:
        """Return whether a claim is true in the latest state."""
        prop = Property(claim.sentence, claim.holds, None, PropertyKind.INVARIANT)
        return bool(self.evaluator.evaluate(self.states[-1], prop, Instance(prop.name, claim.holds, ())))


def play(model: Model[Any], script: Script, scope: Any = None) -> ScenarioResult:
    """Run a scenario in its own scope, or in ``scope`` if given, until it ends or cannot continue."""
    runner = _ScenarioRunner(model, scope or script.scope, script.prepare)
    act_ends = [0]
    stopped = ""
    for act in script.acts:
        try:
            for move in act.moves:
                runner.run_move(move)
        except _ScenarioStopped as reason:
            stopped = str(reason)
        act_ends.append(len(runner.path))
        if stopped:
            break
    trace = build_trace(runner.evaluator, runner.states, runner.path)
    return ScenarioResult(
        name=script.name,
        sentence=script.sentence,
        initial=trace.initial,
        acts=tuple(
            ActResult(act.remark, trace.steps[start:end])
            for act, (start, end) in zip(script.acts, pairwise(act_ends), strict=False)
        ),
        stopped=stopped,
        claims=tuple(ClaimResult(claim.sentence, runner.holds(claim)) for claim in script.claims),
        lanes=trace.lanes,
        messages=trace.messages,
        followed=build_lifecycle(runner.evaluator, runner.states, trace),
        lifecycles=build_lifecycles(runner.evaluator, runner.states, trace),
        views=trace.views,
    )
