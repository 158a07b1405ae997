"""A protocol as a first-order transition system, with an inductive invariant and the safety properties it implies.

A transition is a Python function that runs once, on symbolic parameters, and declares guards, assertions and updates.
Relations without an update keep their value, so no frame conditions are needed. The weakest precondition of a formula
is obtained by substituting the updates for the relations.
"""

import inspect
from annotationlib import Format
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from zabcheck.checker.errors import UsageError
from zabcheck.checker.proof.formula import (
    TRUE,
    And,
    Formula,
    Function,
    Relation,
    Sort,
    Term,
    Variable,
    find_relations,
)


@dataclass(frozen=True)
class Update:
    """An assignment to a relation: a tuple that matches ``pattern`` is in the relation iff ``value`` holds.

    ``free`` lists the variables of the pattern that match any individual. Other tuples are unchanged.
    """

    relation: Relation
    pattern: tuple[Term, ...]
    value: Formula
    free: tuple[Variable, ...]


@dataclass(frozen=True)
class NamedFormula:
    """A guard, assertion, axiom, conjunct or safety property, with its description and rationale."""

    name: str
    formula: Formula
    sentence: str = ""
    reason: str = ""

    @cached_property
    def relations(self) -> tuple[str, ...]:
        """The sorted names of the relations that occur in the formula."""
        return tuple(sorted({relation.name for relation in find_relations(self.formula)}))


class TransitionBuilder:
    """Collects the guards, assertions and updates that a transition's function declares."""

    def __init__(self, parameters: tuple[Variable, ...]) -> None:
        self.parameters = parameters
        self.guards: list[NamedFormula] = []
        self.assertions: list[NamedFormula] = []
        self.updates: dict[Relation, Update] = {}

    def require(self, name: str, formula: Formula) -> None:
        """Add a guard. A mutant can remove it by ``name``."""
        self.guards.append(NamedFormula(name, formula))

    def ensure(self, name: str, formula: Formula, sentence: str) -> None:
        """Add an assertion, which must be proved from the invariant and the guards."""
        self.assertions.append(NamedFormula(name, formula, sentence))

    def insert(self, relation: Relation, *pattern: Term) -> None:
        """Add the tuples that match ``pattern`` to a relation."""
        self.assign(relation, *pattern, value=TRUE)

    def assign(self, relation: Relation, *pattern: Term, value: Formula) -> None:
        """Set the tuples that match ``pattern`` to ``value``, which is evaluated in the pre-state.

        Variables of the pattern that are not parameters match any individual.
        """
        if relation in self.updates or relation.rigid:
            raise TypeError(f"relation {relation.name} is rigid, or is updated twice in one transition")
        relation(*pattern)  # checks the sorts
        free = tuple(term for term in pattern if isinstance(term, Variable) and term not in self.parameters)
        if len(set(free)) < len(free):
            raise TypeError(f"a free variable occurs twice in the update of relation {relation.name}")
        self.updates[relation] = Update(relation, pattern, value, free)


@dataclass(frozen=True)
class TheoryTransition:
    """A parameterized action of a theory: guards, assertions and simultaneous updates."""

    name: str
    sentence: str
    parameters: tuple[Variable, ...]
    guards: tuple[NamedFormula, ...]
    assertions: tuple[NamedFormula, ...]
    updates: Mapping[Relation, Update]

    @property
    def guard(self) -> Formula:
        """The conjunction of all guards."""
        return And(tuple(guard.formula for guard in self.guards))


def split_docstring(function: Callable[..., object]) -> tuple[str, str]:
    """Return the first paragraph of a function's docstring and the remainder, each joined into one line."""
    first, _, rest = (inspect.getdoc(function) or "").partition("\n\n")
    return " ".join(first.split()), " ".join(rest.split())


def build_transition(function: Callable[..., None], parameters: Mapping[str, Variable]) -> TheoryTransition:
    """Run ``function`` on a `TransitionBuilder` and the variables that its other parameters name."""
    _, *names = inspect.signature(function, annotation_format=Format.FORWARDREF).parameters
    variables = tuple(parameters[name] for name in names)
    step = TransitionBuilder(variables)
    function(step, *variables)
    return TheoryTransition(
        function.__name__,
        split_docstring(function)[0],
        variables,
        tuple(step.guards),
        tuple(step.assertions),
        step.updates,
    )


@dataclass(frozen=True)
class Theory:
    """A first-order transition system with its axioms, inductive invariant and safety properties.

    A relation is initially empty unless it is rigid or ``initially`` assigns it.
    """

    name: str
    sentence: str
    sorts: tuple[Sort, ...]
    functions: tuple[Function, ...]
    relations: tuple[Relation, ...]
    axioms: tuple[NamedFormula, ...]
    initially: tuple[Update, ...]
    transitions: Mapping[str, TheoryTransition]
    invariant: tuple[NamedFormula, ...] = ()
    safety: tuple[NamedFormula, ...] = ()
    # By guard or assertion name: a message for when it is false, with parameter names in braces.
    mistakes: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Mutant:
    """A deliberate change to a theory that removes guards or axioms or replaces transitions.

    ``refutes`` names the safety property that the mutant violates; it is empty if the mutant is harmless and can still
    be proved. ``script`` is the violating run, each step a transition name followed by argument names. ``quorums``
    overrides the default quorums of the ensemble in which the script runs.
    """

    name: str
    sentence: str
    refutes: str
    script: tuple[tuple[str, ...], ...] = ()
    quorums: tuple[tuple[str, ...], ...] = ()
    source: str = ""
    without_guards: tuple[tuple[str, str], ...] = ()
    without_axioms: tuple[str, ...] = ()
    replaced: tuple[TheoryTransition, ...] = ()

    def apply(self, theory: Theory) -> Theory:
        """Return a copy of ``theory`` with the mutation applied."""
        transitions = dict(theory.transitions)
        for changed in self.replaced:
            if changed.name not in transitions:
                raise UsageError(
                    f"mutant '{self.name}' replaces the unknown transition '{changed.name}' of {theory.name}"
                )
            transitions[changed.name] = changed
        for name, guard in self.without_guards:
            old = transitions[name]
            kept = tuple(g for g in old.guards if g.name != guard)
            if kept == old.guards:
                raise UsageError(f"mutant '{self.name}' removes the unknown guard '{guard}' of {name}")
            transitions[name] = replace(old, guards=kept)
        axioms = tuple(axiom for axiom in theory.axioms if axiom.name not in self.without_axioms)
        return replace(theory, axioms=axioms, transitions=transitions)
