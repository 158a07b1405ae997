"""The part of a model that one search evaluates: all transitions and the selected properties."""

import dataclasses
import functools
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.declarations import (
    LIVENESS_KINDS,
    Declaration,
    Instance,
    Property,
    PropertyKind,
    Transition,
)
from zabcheck.checker.dsl.iterators import is_exhaustible, reject_iterator
from zabcheck.checker.dsl.registration import require_domain
from zabcheck.checker.dsl.scope import find_unmet, format_flags
from zabcheck.checker.dsl.values import Exact, encode_canonical, explain_invalid_value
from zabcheck.checker.errors import ContractError, UsageError
from zabcheck.checker.evaluation.evaluator import call_model_function, find_false_constraint
from zabcheck.checker.suggestions import require_known

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model

OPT_IN_HERE = "opt-in within these bounds"
EXEMPTIBLE_KINDS = (*LIVENESS_KINDS, PropertyKind.FINAL)


@dataclass(frozen=True)
class LivenessInstance:
    """One instance of a liveness property. Its predicates are given as indices into `Selection.predicates`."""

    prop: Property
    instance: Instance
    goal: int
    when: int | None  # the trigger; None if the goal is required from every state
    # With constraints, `goal` is also true wherever one is false, as the goal may lie beyond. This is the plain goal.
    strict_goal: int
    spare: int | None = None  # `Property.spare_bounds`
    needs_spare: bool = False  # set to require the goal only from states with spare bounds

    @property
    def triggers(self) -> tuple[int | None, int | None]:
        """The predicates that must be true in a state from which the goal is required."""
        return self.when, self.spare if self.needs_spare else None


@dataclass(frozen=True)
class Selection:
    """The instances that one search evaluates: all transitions and the selected properties."""

    transitions: tuple[Instance, ...]
    # Invariants, goals and the final predicate, in declaration order; then the liveness predicates.
    predicates: tuple[tuple[Property, Instance], ...]
    liveness_instances: tuple[LivenessInstance, ...]
    step_properties: tuple[tuple[Property, Instance], ...]
    assertions: frozenset[str]
    checked: tuple[Property, ...]
    unchecked: Mapping[str, str]  # property name -> why it is not checked
    constraints: tuple[Transition, ...] = ()
    # Set if the search continues after a violation, so that successors do not inherit failed assertions.
    clears_failed_assertions: bool = False
    declared: frozenset[str] = frozenset()  # the labels of all declarations, selected or not
    # The names of the faults and interventions: the transitions that no cycle of a liveness counterexample has.
    unreliable: frozenset[str] = frozenset()
    # The text of ``exempts=``, by the name of its goal.
    exemptions: Mapping[str, str] = dataclasses.field(default_factory=dict)

    def require_current(self, model: Model[Any]) -> None:
        """Raise `ContractError` if ``model`` has gained a declaration since this selection was built."""
        for declaration in (*model.transitions.values(), *model.properties.values()):
            if declaration.label not in self.declared:
                raise ContractError(
                    f"{declaration.label} is declared while the model is being checked",
                    where=declaration.where,
                    remedy="move the declaration out of the model's functions, to the top level of the file",
                )

    @property
    def instances(self) -> tuple[Instance, ...]:
        """All instances: transitions, then predicates, then step properties."""
        return (*self.transitions, *(instance for _, instance in self.predicates + self.step_properties))

    @property
    def needs_fault_edges(self) -> bool:
        """Whether the liveness graph must also have the `unreliable` steps."""
        return any(liveness.prop.outlasts_faults for liveness in self.liveness_instances)

    @property
    def liveness_trees(self) -> range:
        """The positions of the liveness predicates in `instances`."""
        safety = sum(prop.kind not in LIVENESS_KINDS for prop, _ in self.predicates)
        return range(len(self.transitions) + safety, len(self.transitions) + len(self.predicates))

    def list_labels(self) -> list[str]:
        """Return a label for each instance that is the same in every process."""
        return [_format_label(instance) for instance in self.instances]

    def reorder(self, labels: list[str]) -> Selection:
        """Order the instances like ``labels``: a domain that iterates over a set varies with the hash seed.

        ``labels`` omits the liveness predicates. They keep their positions, by which liveness instances refer to them.
        """
        liveness = self.liveness_trees
        if sorted(labels) != sorted(
            label for tree, label in enumerate(self.list_labels()) if tree not in liveness
        ):
            return self
        position = {label: number for number, label in enumerate(labels)}
        safety = liveness.start - len(self.transitions)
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
    """Return the instance's name followed by its encoded arguments, if they can be encoded."""
    if explain_invalid_value(instance.arguments):
        return instance.name
    return instance.name + encode_canonical(instance.arguments).hex()


def build_selection(
    model: Model[Any],
    scope: object,
    names: Iterable[str] = (),
    excluded: Callable[[Property], str] = lambda _: "",
    *,
    allows_free_parameters: bool = False,
) -> Selection:
    """Instantiate the transitions of ``model`` and the named properties, or else all that are not opt-in.

    ``excluded`` returns why the search cannot decide a property, or ``""``. Naming such a property is a `UsageError`.
    """
    model.require_complete()
    for name, value in getattr(scope, "__dict__", {}).items():
        if is_exhaustible(value):
            reject_iterator("the scope", model.initial_location, name)
    declared = frozenset(d.label for d in (*model.transitions.values(), *model.properties.values()))
    names = tuple(map(model.property_name, names))
    for name in names:
        require_known(name, model.properties, "property", f"model '{model.name}'")
    wanted = [
        p
        for p in model.properties.values()
        if (p.name in names if names else callable(p.opt_in) or not p.opt_in)
    ]

    def explain_unchecked(prop: Property) -> str:
        is_opt_in = not names and _read_setting(prop, "opt_in", scope)
        return _describe_unmet_needs(prop, scope) or excluded(prop) or (OPT_IN_HERE if is_opt_in else "")

    unchecked = {p.name: reason for p in wanted if (reason := explain_unchecked(p))}
    for prop in wanted:
        if prop.name in names and (reason := excluded(prop)):
            raise UsageError(
                f"property '{prop.name}' cannot be checked ({reason})",
                hint="check liveness properties with `zabcheck check`, without --symmetry or --no-liveness",
            )
    checked = tuple(p for p in wanted if p.name not in unchecked)

    def instantiate(declaration: Declaration) -> list[Instance]:
        return call_model_function(
            f"the over= function of {declaration.label}",
            lambda: declaration.instantiate(scope),
            declaration.where,
            "pass a function from the scope to an iterable, such as `over=lambda scope: range(3)`",
        )

    gaps = _read_exemptions(model, scope) if any(p.kind in EXEMPTIBLE_KINDS for p in checked) else {}
    goals = [model.properties[name] for name in gaps]
    exemptions = [instance for prop in goals for instance in instantiate(prop)]
    checked += tuple(prop for prop in goals if prop not in checked)  # a pass says which were reached

    def instantiate_properties(*kinds: PropertyKind) -> tuple[tuple[Property, Instance], ...]:
        return tuple(
            (p, _exempt(i, exemptions) if exemptions and p.kind in EXEMPTIBLE_KINDS else i)
            for p in checked
            if p.kind in kinds
            for i in instantiate(p)
        )

    predicates = list(instantiate_properties(PropertyKind.INVARIANT, PropertyKind.GOAL, PropertyKind.FINAL))
    liveness_instances = []
    constraints = tuple(t for t in model.transitions.values() if t.is_constraint)

    # Properties often share their triggers, which can cost more to evaluate than their goals.
    numbers: dict[tuple[int, int], int] = {}

    def add_predicate(prop: Property, function: Callable[..., Any], arguments: tuple[Any, ...]) -> int:
        key = id(function), id(arguments) if arguments else 0
        if key not in numbers:
            numbers[key] = len(predicates)
            changed = dataclasses.replace(prop, function=function)
            predicates.append((changed, Instance(prop.name, function, arguments)))
        return numbers[key]

    weaken_goal = functools.cache(functools.partial(_weaken_goal, constraints))
    for prop, instance in instantiate_properties(*LIVENESS_KINDS):
        goal = strict_goal = len(predicates)
        predicates.append((prop, instance))
        if constraints:
            goal = add_predicate(prop, weaken_goal(instance.function), instance.arguments)
        when = add_predicate(prop, prop.when, instance.arguments) if prop.when else None
        spare = add_predicate(prop, prop.spare_bounds, Exact(())) if prop.spare_bounds else None
        liveness_instances.append(LivenessInstance(prop, instance, goal, when, strict_goal, spare))
    transitions: list[Instance] = []
    for transition in list(model.transitions.values()):
        transitions += (instances := instantiate(transition))
        if not allows_free_parameters:
            require_domain(transition, instances)
    return Selection(
        transitions=tuple(transitions),
        predicates=tuple(predicates),
        liveness_instances=tuple(liveness_instances),
        step_properties=instantiate_properties(PropertyKind.STEP),
        assertions=frozenset(p.name for p in checked if p.kind is PropertyKind.ASSERTION),
        checked=checked,
        unchecked=unchecked,
        constraints=constraints,
        declared=declared,
        exemptions=gaps,
        unreliable=frozenset(
            t.name for t in model.transitions.values() if t.fault or _read_setting(t, "intervention", scope)
        ),
    )


def add_to_defaults(model: Model[Any], scope: object, name: str | None) -> tuple[str, ...]:
    """Return the ``names`` with which `build_selection` checks the default properties, and ``name`` if it is one."""
    prop = model.properties.get(model.property_name(name or ""))
    if prop is None or not prop.opt_in:
        return ()
    return tuple(
        p.name for p in model.properties.values() if p is prop or not _read_setting(p, "opt_in", scope)
    )


def _read_exemptions(model: Model[Any], scope: object) -> dict[str, str]:
    """Return the text of ``exempts=`` for each goal that exempts its states in ``scope``."""
    goals = (p for p in model.properties.values() if p.exempts and p.is_applicable(scope))
    return {p.name: str(text) for p in goals if (text := _read_setting(p, "exempts", scope))}


def _exempt(instance: Instance, exemptions: list[Instance]) -> Instance:
    """Return an instance of a property that is also true wherever one of ``exemptions`` is."""

    @functools.wraps(instance.function)
    def is_true_or_exempt(state: Any, *arguments: Any) -> Any:
        result = instance.function(state, *arguments)
        return result or any(each.function(state, *each.arguments) for each in exemptions) or result

    return dataclasses.replace(instance, function=is_true_or_exempt)


def _weaken_goal(constraints: tuple[Transition, ...], goal: Callable[..., Any]) -> Callable[..., Any]:
    """Return a predicate that is true if ``goal`` is true or a constraint is false."""

    @functools.wraps(goal)
    def weakened(state: Any, *arguments: Any) -> Any:
        return find_false_constraint(constraints, state) is not None or goal(state, *arguments)

    return weakened


def _read_setting(declaration: Declaration, name: str, scope: object) -> object:
    """Return a setting of a declaration, which is a value or a function of the scope that returns one."""
    if not callable(decide := getattr(declaration, name)):
        return decide
    return call_model_function(
        f"the {name}= function of {declaration.label}", lambda: decide(scope) or False, declaration.where
    )


def _describe_unmet_needs(prop: Property, scope: object) -> str:
    """Return ``needs --option value`` for the options that ``prop`` needs and ``scope`` lacks, or ``""``."""
    unmet = find_unmet(scope, prop.needs)
    return f"needs {format_flags(unmet)}" if unmet else ""
