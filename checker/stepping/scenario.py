"""A run that is written down: what happens, act by act, and what must be true at its end.

A script is an example that people read. It is played with the model's own transitions from a prepared state, one
named step after the other, and every property of the model is checked after each.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.counterexample.lifecycle import build_lifecycle
from zabcheck.checker.dsl.model import Instance, Property, PropertyKind
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import ActResult, ClaimResult, ScenarioResult

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State

MAX_LET_STEPS = 1_000
"""After so many steps, a `Let` counts as one that does not come to rest."""


@dataclass(frozen=True)
class Do:
    """One step: a transition with its arguments."""

    transition: str
    arguments: tuple[Any, ...]


@dataclass(frozen=True)
class Let:
    """Everything that can happen among ``members``, in the order of the model's transitions, until nothing can.

    What is named in ``without`` does not happen.
    """

    members: frozenset[Any]
    without: frozenset[str]

    def allows(self, instance: Instance) -> bool:
        """True for a step among the members that may happen."""
        return instance.name not in self.without and self.members.issuperset(_flatten(instance.arguments))


def _flatten(arguments: tuple[Any, ...]) -> Iterator[Any]:
    for argument in arguments:
        if isinstance(argument, tuple):
            yield from _flatten(argument)
        else:
            yield argument


@dataclass(frozen=True)
class Act:
    """Steps that belong together, and a remark on them."""

    remark: str
    moves: tuple[Do | Let, ...] = ()


@dataclass(frozen=True)
class Claim:
    """A sentence that must be true at the end of a script."""

    sentence: str
    holds: Callable[[Any], object]


@dataclass(frozen=True)
class Script:
    """A worked example: a scope, how its initial state is prepared, what happens, and what is true in the end."""

    name: str
    sentence: str
    scope: Any
    prepare: Callable[[Any], None]
    """changes the initial state of the scope, in place"""
    acts: tuple[Act, ...]
    claims: tuple[Claim, ...]


class _ScenarioStopped(Exception):  # noqa: N818 - an outcome, not an error
    """The script cannot go on, or what it led to must not be."""


class _ScenarioRunner:
    """The run that a script has come to: its steps, and the states before and after them."""

    def __init__(self, model: Model[Any], scope: Any, prepare: Callable[[Any], None]) -> None:
        self.evaluator = Evaluator(model, scope, build_selection(model, scope))
        root = next(model.initial_states(scope))
        prepare(root)
        self.states: list[State] = [self.evaluator.schema.flatten(root)]
        self.path: list[PathStep] = []

    def run_move(self, move: Do | Let) -> None:
        """Make one move of a script."""
        if isinstance(move, Do):
            self._run_named_step(move)
        else:
            for _ in range(MAX_LET_STEPS):
                if not any(
                    move.allows(instance) and self._try_step(instance) for instance in self._instances
                ):
                    return
            raise _ScenarioStopped(f"it does not come to rest in {MAX_LET_STEPS:,} steps")

    @property
    def _instances(self) -> tuple[Instance, ...]:
        return self.evaluator.selection.transitions

    def _run_named_step(self, move: Do) -> None:
        for instance in self._instances:
            if (instance.name, instance.arguments) == (move.transition, move.arguments):
                if not self._try_step(instance):
                    raise _ScenarioStopped(f"{instance} is not possible after step {len(self.path)}")
                return
        raise _ScenarioStopped(f"there is no {move.transition}({', '.join(map(str, move.arguments))})")

    def _try_step(self, instance: Instance) -> bool:
        """Take a step if it is enabled, and check the state that it leads to."""
        way = next(self.evaluator.successors(self.states[-1], instance), None)
        if way is None:
            return False
        choices, after = way
        self.path.append(PathStep(instance, choices))
        self.states.append(after)
        self._check_safety()
        return True

    def _check_safety(self) -> None:
        """Stop where a property of the model is false; whether goals are reached is no matter here."""
        for name in sorted(self.states[-1][self.evaluator.schema.failed_index]):
            raise _ScenarioStopped(f"{name} is false in step {len(self.path)}")
        for prop, instance in self.evaluator.selection.predicates:
            if prop.kind is PropertyKind.INVARIANT:
                said = self.evaluator.evaluate(self.states[-1], prop, instance)
                if not said:
                    reason = f": {said}" if isinstance(said, str) else ""
                    raise _ScenarioStopped(f"{prop.name} is false after step {len(self.path)}{reason}")

    def holds(self, claim: Claim) -> bool:
        """True if a claim is true in the state that was reached."""
        prop = Property(claim.sentence, claim.holds, None, PropertyKind.INVARIANT)
        return bool(self.evaluator.evaluate(self.states[-1], prop, Instance(prop.name, claim.holds, ())))


def play(model: Model[Any], script: Script, scope: Any = None) -> ScenarioResult:
    """Play ``script``, in a ``scope`` of its own or in a changed one, as far as that can be done."""
    stage = _ScenarioRunner(model, scope or script.scope, script.prepare)
    ends = [0]
    stopped = ""
    for act in script.acts:
        try:
            for move in act.moves:
                stage.run_move(move)
        except _ScenarioStopped as reason:
            stopped = str(reason)
        ends.append(len(stage.path))
        if stopped:
            break
    run = build_trace(stage.evaluator, stage.states, stage.path)
    return ScenarioResult(
        name=script.name,
        sentence=script.sentence,
        initial=run.initial,
        acts=tuple(
            ActResult(act.remark, run.steps[start:end])
            for act, (start, end) in zip(script.acts, pairwise(ends), strict=False)
        ),
        stopped=stopped,
        claims=tuple(ClaimResult(claim.sentence, stage.holds(claim)) for claim in script.claims),
        lanes=run.lanes,
        messages=run.messages,
        followed=build_lifecycle(stage.evaluator, stage.states, run),
    )
