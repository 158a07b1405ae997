"""A model gone through one step at a time: what can be done in a state, what it leads to, and what is true there.

For whoever chooses the steps: a person who explores, a schedule that is written down, a test that draws them. Steps
have names that outlive a run, so that a path can be kept as text. A model that has changed since may lack one.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import render_state
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, find_false_constraint
from zabcheck.checker.evaluation.guards import find_false_guard
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import format_step_name

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.dsl.model import Instance, Model, Property
    from zabcheck.checker.evaluation.evaluator import State

_STATE_CACHE_SIZE = 4096
"""States whose steps and judgements are remembered."""


@dataclass(frozen=True)
class Successor:
    """A step that can be taken in a state."""

    step: PathStep
    state: State
    name: str


@dataclass(frozen=True)
class PropertyStatus:
    """The verdict of a property on a state, or on the steps on the way there.

    Liveness and goals are no demand on a single state: for them, ``holds`` says whether the predicate is true now.
    """

    prop: Property
    holds: bool
    arguments: dict[str, str]
    """for whom it is false; for a goal, for whom it is true"""
    clause: str

    @property
    def violated(self) -> bool:
        """True if this contradicts the property."""
        return not self.holds and self.prop.kind in SAFETY_KINDS

    def __str__(self) -> str:
        whom = ", ".join(f"{name} = {value}" for name, value in self.arguments.items())
        said = f": {self.clause or self.prop.sentence}" if self.clause or self.prop.sentence else ""
        return f"{self.prop.name} is {str(self.holds).lower()}{whom and f' for {whom}'}{said}"


SAFETY_KINDS = (PropertyKind.INVARIANT, PropertyKind.STEP, PropertyKind.ASSERTION, PropertyKind.FINAL)
"""The kinds that a single state or step can violate."""


class StepNotEnabled(Exception):  # noqa: N818 - an outcome of following a path, not a mistake
    """A step that the model has, but not in the state that a path has come to."""


class Stepper:
    """A model in a scope, with the properties that are named or else all, to be gone through step by step."""

    def __init__(
        self, model: Model[Any], scope: Any, properties: Iterable[str] = (), variants: Iterable[str] = ()
    ) -> None:
        scope = model.varied(scope, variants)
        validate_scope(scope)
        self.model = model
        self.evaluator = Evaluator(model, scope, build_selection(model, scope, properties))
        self.initial: list[State] = self.evaluator.initial
        self._instances: dict[str, list[Instance]] = {}
        for instance in self.evaluator.selection.transitions:
            self._instances.setdefault(self.format_step(instance), []).append(instance)
        self.list_successors = lru_cache(_STATE_CACHE_SIZE)(self._list_successors)
        self.evaluate_properties = lru_cache(_STATE_CACHE_SIZE)(self._evaluate_properties)

    def format_step(self, instance: Instance, choices: tuple[int, ...] = ()) -> str:
        """The name of a step, as `step_name` makes it."""
        return format_step_name(instance.name, map(self.evaluator.render_value, instance.arguments), choices)

    def find_initial_index(self, initial: tuple[tuple[str, str], ...]) -> int | None:
        """The number of the initial state with these fields, as a trace shows them; none if there is no such."""
        roots = (render_state(self.evaluator, root) for root in self.initial)
        return next((number for number, fields in enumerate(roots) if fields == initial), None)

    def _list_successors(self, state: State) -> tuple[Successor, ...]:
        """Every step that can be taken in ``state``, in the order of the model's transitions."""
        return tuple(
            Successor(PathStep(instance, choices), after, self.format_step(instance, choices))
            for instance in self.evaluator.selection.transitions
            for choices, after in self.evaluator.successors(state, instance)
        )

    def take_step(self, state: State, name: str) -> Successor:
        """The step called ``name`` in ``state``.

        Raises:
            UsageError: the model has no such step in this scope.
            Impossible: it has, but not in this state; the message says which guard is false.
        """
        instances = self.resolve_step(name)
        for instance in instances:
            for choices, after in self.evaluator.successors(state, instance):
                if self.format_step(instance, choices) == name:
                    return Successor(PathStep(instance, choices), after, name)
        if end := find_false_constraint(
            self.evaluator.selection.constraints, self.evaluator.load_proxy(state)
        ):
            raise StepNotEnabled(f"constraint {end.name} is false there, so nothing follows")
        guard = find_false_guard(self.evaluator, state, instances[0])
        raise StepNotEnabled(str(guard) if guard else "the options among which it chose are not there")

    def resolve_step(self, name: str) -> list[Instance]:
        """The instances that the step called ``name`` may be of; a `UsageError` if there is none in this scope."""
        instances = self._instances.get(name.rpartition(" #")[0]) or self._instances.get(name)
        if not instances:
            raise UsageError(f"model {self.model.name} has no step {name} in this scope")
        return instances

    def get_status(self, state: State, name: str) -> PropertyStatus:
        """The verdict of the property called ``name`` on ``state`` and on the step that led there."""
        name = self.model.property_name(name)
        for judgement in self.evaluate_properties(state):
            if judgement.prop.name == name:
                return judgement
        why = self.evaluator.selection.unchecked.get(name, "the model does not have it")
        raise UsageError(f"property {name} cannot be decided: {why}")

    def _evaluate_properties(self, state: State) -> tuple[PropertyStatus, ...]:
        """The verdict of each property on ``state`` and on the step that led there."""
        return tuple(self._evaluate_property(state, prop) for prop in self.evaluator.selection.checked)

    def _evaluate_property(self, state: State, prop: Property) -> PropertyStatus:
        if prop.kind in (PropertyKind.STEP, PropertyKind.ASSERTION):
            return PropertyStatus(prop, prop.name not in state[self.evaluator.schema.failed_index], {}, "")
        if prop.kind is PropertyKind.FINAL and self.list_successors(state):
            return PropertyStatus(prop, True, {}, "")
        wanted = prop.kind is PropertyKind.GOAL
        for candidate, instance in self.evaluator.selection.predicates:
            if candidate is prop:
                said = self.evaluator.evaluate(state, prop, instance)
                if bool(said) == wanted:
                    clause = str(said) if isinstance(said, str) else ""
                    return PropertyStatus(prop, wanted, self.evaluator.render_arguments(instance), clause)
        return PropertyStatus(prop, not wanted, {}, "")
