"""Steps through a model one named step at a time, and evaluates its properties on each state.

The caller chooses the steps: an interactive user, a stored schedule or a property-based test. Step names are stable
across processes, so a path can be stored as text; a model that has changed since may lack one of its steps.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.replay import find_initial_index, find_matching_steps
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, find_false_constraint
from zabcheck.checker.evaluation.guards import find_false_guard
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import format_step_name

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance, Property
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State

_STATE_CACHE_SIZE = 4096


@dataclass(frozen=True)
class Successor:
    """An enabled step, its name, and the state that it leads to."""

    step: PathStep
    state: State
    name: str


@dataclass(frozen=True)
class PropertyStatus:
    """The value of a property in one state or, for assertions and step properties, on the steps that led there.

    A single state cannot violate a goal or a liveness property; ``holds`` is then the predicate's current value.
    """

    prop: Property
    holds: bool
    arguments: dict[str, str]  # of the instance that is false; for a goal, of the one that is true
    clause: str  # the reason that the property gave through because()
    error: str = ""  # the exception that left the property without a value; see `TolerantStepper`

    @property
    def violated(self) -> bool:
        """True if this is a safety property and it is false."""
        return not (self.holds or self.error) and self.prop.kind in SAFETY_KINDS

    def __str__(self) -> str:
        arguments = ", ".join(f"{name} = {value}" for name, value in self.arguments.items())
        detail = f": {self.clause or self.prop.sentence}" if self.clause or self.prop.sentence else ""
        return f"{self.prop.name} is {str(self.holds).lower()}{arguments and f' for {arguments}'}{detail}"


# The kinds that a single state or step can violate.
SAFETY_KINDS = (PropertyKind.INVARIANT, PropertyKind.STEP, PropertyKind.ASSERTION, PropertyKind.FINAL)


class StepNotEnabled(Exception):  # noqa: N818 - an expected outcome of following a path
    """A step that the model defines is disabled in the current state."""


class Stepper:
    """Lists and takes the steps of a model by name, and evaluates the selected properties (all if none is named)."""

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
        """Return the stable name of a step; see `format_step_name`."""
        return format_step_name(instance.name, map(self.evaluator.render_value, instance.arguments), choices)

    def find_initial_index(self, initial: tuple[tuple[str, str], ...]) -> int | None:
        """Return the index of the initial state with these rendered fields, or ``None``."""
        return find_initial_index(self.evaluator, initial)

    def _list_successors(self, state: State) -> tuple[Successor, ...]:
        """Return every enabled step of ``state``, in declaration order."""
        instances = self.evaluator.selection.transitions
        return tuple(each for instance in instances for each in self._iterate_outcomes(state, instance))

    def _iterate_outcomes(self, state: State, instance: Instance) -> Iterator[Successor]:
        for choices, after in self.evaluator.successors(state, instance):
            yield Successor(PathStep(instance, choices), after, self.format_step(instance, choices))

    def take_step(self, state: State, name: str) -> Successor:
        """Take the step called ``name`` in ``state``.

        Raises:
            UsageError: the model has no such step in this scope.
            StepNotEnabled: the step is disabled; the message names the false guard.
        """
        instances = self.resolve_step(name)
        matches = find_matching_steps(
            self.evaluator,
            state,
            instances,
            lambda step: self.format_step(step.instance, step.choices) == name,
        )
        if match := next(matches, None):
            return Successor(*match, name)
        constraints = self.evaluator.selection.constraints
        if constraint := find_false_constraint(constraints, self.evaluator.load_proxy(state)):
            raise StepNotEnabled(f"constraint {constraint.name} is false, so the state has no successors")
        guard = find_false_guard(self.evaluator, state, instances[0])
        raise StepNotEnabled(str(guard) if guard else "the step's choices are not available in this state")

    def list_outcomes(self, state: State, name: str) -> list[Successor]:
        """Return the enabled steps that differ from the step ``name`` at most in their choices."""
        return [
            each for instance in self.resolve_step(name) for each in self._iterate_outcomes(state, instance)
        ]

    def resolve_step(self, name: str) -> list[Instance]:
        """Return the instances that a step name may denote; raise `UsageError` if there are none in this scope."""
        instances = self._instances.get(name.rpartition(" #")[0]) or self._instances.get(name)
        if not instances:
            raise UsageError(f"model '{self.model.name}' has no step '{name}' within these bounds")
        return instances

    def get_status(self, state: State, name: str) -> PropertyStatus:
        """Return the status of the property ``name`` in ``state``; raise `UsageError` if it is not checked."""
        name = self.model.property_name(name)
        for status in self.evaluate_properties(state):
            if status.prop.name == name:
                return status
        reason = self.evaluator.selection.unchecked.get(name, "not in the model, or not selected")
        raise UsageError(f"property '{name}' cannot be checked ({reason})")

    def _evaluate_properties(self, state: State) -> tuple[PropertyStatus, ...]:
        return tuple(self._evaluate_property(state, prop) for prop in self.evaluator.selection.checked)

    def _evaluate_property(self, state: State, prop: Property) -> PropertyStatus:
        """Evaluate a property's instances until one is false or, for a goal, true."""
        if prop.kind in (PropertyKind.STEP, PropertyKind.ASSERTION):
            return PropertyStatus(prop, prop.name not in state[self.evaluator.schema.failed_index], {}, "")
        if prop.kind is PropertyKind.FINAL and not self.evaluator.find_deadlock(state):
            return PropertyStatus(prop, True, {}, "")
        is_goal = prop.kind is PropertyKind.GOAL
        for candidate, instance in self.evaluator.selection.predicates:
            if candidate is prop:
                result = self.evaluator.evaluate(state, prop, instance)
                if bool(result) == is_goal:
                    clause = str(result) if isinstance(result, str) else ""
                    return PropertyStatus(prop, is_goal, self.evaluator.render_arguments(instance), clause)
        return PropertyStatus(prop, not is_goal, {}, "")
