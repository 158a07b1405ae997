"""The part of a model that one run of the checker evaluates: all transitions, and the properties asked for."""

from __future__ import annotations

import dataclasses
import functools
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import (
    LIVENESS_KINDS,
    Declaration,
    Instance,
    Model,
    Property,
    PropertyKind,
    Transition,
)
from zabcheck.checker.dsl.scope import find_unmet, format_flags
from zabcheck.checker.dsl.values import encode_canonical, explain_invalid_value
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import call_model_function, find_false_constraint
from zabcheck.checker.suggestions import require_known

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping


@dataclass(frozen=True)
class LivenessInstance:
    """One instance of a liveness property, with the numbers of its predicates in the selection."""

    prop: Property
    instance: Instance
    goal: int
    when: int | None
    """the predicate of the states from which the goal is demanded; ``None`` for all"""
    strict_goal: int | None = None
    """where constraints end the search, the goal by itself: ``goal`` is true there too, since it may lie behind them"""


@dataclass(frozen=True)
class Selection:
    """The instances that a run of the checker evaluates: all transitions, and the properties asked for."""

    transitions: tuple[Instance, ...]
    predicates: tuple[tuple[Property, Instance], ...]
    """invariants, goals and the final predicate, by instance, in declaration order; then those of the demands"""
    liveness_instances: tuple[LivenessInstance, ...]
    step_properties: tuple[tuple[Property, Instance], ...]
    assertions: frozenset[str]
    checked: tuple[Property, ...]
    unchecked: Mapping[str, str]
    """properties that are not decided, each with the reason"""
    constraints: tuple[Transition, ...] = ()
    clears_failed_assertions: bool = False
    """true if a step forgets the assertions that failed before it, since the search goes on after a violation"""

    @property
    def instances(self) -> tuple[Instance, ...]:
        """All of them: transitions, predicates, step properties."""
        return (*self.transitions, *(instance for _, instance in self.predicates + self.step_properties))

    def list_labels(self) -> list[str]:
        """Label each instance, independently of the process."""
        return [_format_label(instance) for instance in self.instances]

    def reorder(self, labels: list[str]) -> Selection:
        """Order the instances like ``labels``: a domain that iterates over a set varies with the hash seed."""
        if sorted(labels) != sorted(self.list_labels()):
            return self
        position = {label: number for number, label in enumerate(labels)}
        # Demands refer to the liveness predicates, which come last, by position.
        safety = sum(prop.kind not in LIVENESS_KINDS for prop, _ in self.predicates)
        predicates = sorted(self.predicates[:safety], key=lambda pair: position[_format_label(pair[1])])
        return dataclasses.replace(
            self,
            transitions=tuple(
                sorted(self.transitions, key=lambda instance: position[_format_label(instance)])
            ),
            predicates=(*predicates, *self.predicates[safety:]),
            step_properties=tuple(
                sorted(self.step_properties, key=lambda pair: position[_format_label(pair[1])])
            ),
        )


def _format_label(instance: Instance) -> str:
    return f"{instance.name}{'' if explain_invalid_value(instance.arguments) else encode_canonical(instance.arguments).hex()}"


def build_selection(
    model: Model[Any],
    scope: object,
    names: Iterable[str] = (),
    excluded: Callable[[Property], str] = lambda _: "",
) -> Selection:
    """The instances of ``model`` in ``scope``, with the named properties or, when none is named, with all.

    ``excluded`` says why a property cannot be decided in the way that was asked for.
    """
    names = tuple(map(model.property_name, names))
    for name in names:
        require_known(name, model.properties, "property", f"model {model.name}")
    wanted = [p for p in model.properties.values() if not names or p.name in names]
    unchecked = {p.name: why for p in wanted if (why := _describe_unmet_needs(p, scope) or excluded(p))}
    for prop in wanted:
        if prop.name in names and (why := excluded(prop)):
            raise UsageError(f"property {prop.name} cannot be decided: {why}")
    checked = tuple(p for p in wanted if p.name not in unchecked)

    def instances(*kinds: PropertyKind) -> tuple[tuple[Property, Instance], ...]:
        return tuple((p, i) for p in checked if p.kind in kinds for i in domain(p))

    def domain(declared: Declaration) -> list[Instance]:
        return call_model_function(
            f"the domain of {declared.name}", lambda: declared.instantiate(scope), declared.where
        )

    predicates = list(instances(PropertyKind.INVARIANT, PropertyKind.GOAL, PropertyKind.FINAL))
    demands = []
    constraints = tuple(t for t in model.transitions.values() if t.is_constraint)
    hopes: dict[str, Callable[..., Any]] = {}
    for prop, instance in instances(*LIVENESS_KINDS):
        goal, when, within = len(predicates), None, None
        predicates.append((prop, instance))
        if constraints:
            goal, within = goal + 1, goal
            hoped = hopes.setdefault(prop.name, _weaken_goal(constraints, prop.function))
            predicates.append(
                (dataclasses.replace(prop, function=hoped), Instance(prop.name, hoped, instance.arguments))
            )
        if prop.when is not None:
            when = len(predicates)
            condition = dataclasses.replace(prop, function=prop.when)
            predicates.append((condition, Instance(prop.name, prop.when, instance.arguments)))
        demands.append(LivenessInstance(prop, instance, goal, when, within))
    return Selection(
        transitions=tuple(i for t in model.transitions.values() for i in domain(t)),
        predicates=tuple(predicates),
        liveness_instances=tuple(demands),
        step_properties=instances(PropertyKind.STEP),
        assertions=frozenset(p.name for p in checked if p.kind is PropertyKind.ASSERTION),
        checked=checked,
        unchecked=unchecked,
        constraints=constraints,
    )


def _weaken_goal(constraints: tuple[Transition, ...], goal: Callable[..., Any]) -> Callable[..., Any]:
    """A predicate that is true where ``goal`` is, and where a constraint ends the search."""

    @functools.wraps(goal)
    def hoped(state: Any, *arguments: Any) -> Any:
        return find_false_constraint(constraints, state) is not None or goal(state, *arguments)

    return hoped


def _describe_unmet_needs(prop: Property, scope: object) -> str:
    """The options that ``prop`` needs and ``scope`` lacks."""
    unmet = find_unmet(scope, prop.needs)
    return f"needs {format_flags(unmet)}" if unmet else ""
