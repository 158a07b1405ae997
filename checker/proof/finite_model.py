"""Finite structures: concrete states of a theory, in which formulas can be evaluated and transitions executed.

The individuals of a sort are indexed from 0, in ascending order if the sort is ordered.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.proof.formula_compiler import compile_predicate, compile_update
from zabcheck.checker.proof.result import MutantRun

if TYPE_CHECKING:
    from zabcheck.checker.proof.formula import Formula
    from zabcheck.checker.proof.theory import NamedFormula, Theory, TheoryTransition, Update

Tuples = frozenset[tuple[int, ...]]


@dataclass(frozen=True)
class Domain:
    """The fixed part of a structure: the names of each sort's individuals, and the table of each function."""

    names: Mapping[str, tuple[str, ...]]
    functions: Mapping[str, Mapping[tuple[int, ...], int]]

    def ranges(self) -> Mapping[str, range]:
        """Return the indexes of the individuals of each sort."""
        return {sort: range(len(names)) for sort, names in self.names.items()}


@dataclass(frozen=True)
class Structure:
    """A finite state of a theory: a domain, and the set of tuples in each relation."""

    domain: Domain
    relations: Mapping[str, Tuples]

    def holds(self, formula: Formula) -> bool:
        """Return whether a closed formula is true in this state."""
        return compile_predicate(formula)(self.relations, self.domain.functions, self.domain.ranges())


@dataclass(frozen=True)
class TheoryStep:
    """A transition of a theory, with the indexes of the individuals that are its arguments."""

    transition: TheoryTransition
    arguments: tuple[int, ...]

    def format_call(self, domain: Domain) -> str:
        """Return the step as ``transition(argument, ...)``."""
        return f"{self.transition.name}({', '.join(self.name_arguments(domain).values())})"

    def name_arguments(self, domain: Domain) -> dict[str, str]:
        """Map each parameter's name to the name of its argument."""
        return {
            v.name: domain.names[v.sort.name][i]
            for v, i in zip(self.transition.parameters, self.arguments, strict=True)
        }

    def find_false(self, structure: Structure, formulas: Iterable[NamedFormula]) -> list[str]:
        """Return the names of the guards or assertions that are false for this step in ``structure``."""
        domain = structure.domain
        ranges = domain.ranges()
        return [
            f.name
            for f in formulas
            if not compile_predicate(f.formula, self.transition.parameters)(
                structure.relations, domain.functions, ranges, *self.arguments
            )
        ]

    def apply_to(self, structure: Structure) -> Structure:
        """Return the state after the step's updates, without checking its guards."""
        changed = {
            r.name: self.apply_update(update, structure) for r, update in self.transition.updates.items()
        }
        return replace(structure, relations={**structure.relations, **changed})

    def apply_update(self, update: Update, structure: Structure) -> Tuples:
        """Return the tuples of a relation after one of the step's updates."""
        domain, parameters = structure.domain, self.transition.parameters
        inserted = compile_update(update, parameters)(
            structure.relations, domain.functions, domain.ranges(), *self.arguments
        )
        values = dict(zip(parameters, self.arguments, strict=True))
        fixed = [
            (i, values[term])  # type: ignore[index]
            for i, term in enumerate(update.pattern)
            if term not in update.free
        ]
        kept = {x for x in structure.relations[update.relation.name] if any(x[i] != v for i, v in fixed)}
        return frozenset(kept | inserted)


def build_initial_structure(theory: Theory, domain: Domain, rigid: Mapping[str, Tuples]) -> Structure:
    """Return the initial state over ``domain`` with the given rigid relations; raise if an axiom is false."""
    relations = {r.name: rigid.get(r.name, frozenset()) for r in theory.relations}

    def evaluate_update(update: Update) -> Tuples:
        return frozenset(compile_update(update, ())(relations, domain.functions, domain.ranges()))

    structure = Structure(domain, relations | {u.relation.name: evaluate_update(u) for u in theory.initially})
    for axiom in theory.axioms:
        if not structure.holds(axiom.formula):
            raise UsageError(f"the finite instance violates the axiom '{axiom.name}'")
    return structure


@dataclass(frozen=True)
class ExecutedStep:
    """A step of a scripted run, the resulting state, and the assertions and safety properties that it violated."""

    step: TheoryStep
    structure: Structure
    violated: tuple[str, ...]


def run_script(theory: Theory, start: Structure, script: Iterable[tuple[str, ...]]) -> list[ExecutedStep]:
    """Execute a script in which each step is a transition name followed by the names of its arguments.

    Raises:
        UsageError: A step is not enabled; the message lists the false guards.
    """
    run: list[ExecutedStep] = []
    structure = start
    for name, *arguments in script:
        step = resolve_step(theory, start.domain, name, arguments)
        if false_guards := step.find_false(structure, step.transition.guards):
            call, guards = step.format_call(start.domain), ", ".join(map(repr, false_guards))
            raise UsageError(f"step {len(run) + 1}, {call}, is not enabled (false guards: {guards})")
        violated = step.find_false(structure, step.transition.assertions)
        structure = step.apply_to(structure)
        violated += [claim.name for claim in theory.safety if not structure.holds(claim.formula)]
        run.append(ExecutedStep(step, structure, tuple(violated)))
    return run


def replay_until_violation(theory: Theory, start: Structure, script: Iterable[tuple[str, ...]]) -> MutantRun:
    """Execute a script and return its formatted steps up to and including the first violation."""
    run = run_script(theory, start, script)
    end = next((i for i, executed in enumerate(run) if executed.violated), len(run) - 1)
    return MutantRun(tuple(m.step.format_call(start.domain) for m in run[: end + 1]), run[end].violated)


def resolve_step(theory: Theory, domain: Domain, name: str, arguments: Iterable[str]) -> TheoryStep:
    """Look up a transition and its arguments by name; raise `UsageError` for an unknown individual."""
    transition = theory.transitions[name]
    numbers = []
    for variable, argument in zip(transition.parameters, arguments, strict=True):
        names = domain.names[variable.sort.name]
        if argument not in names:
            raise UsageError(
                f"{name}: unknown {variable.sort.name} '{argument}'", hint=f"choose from {', '.join(names)}"
            )
        numbers.append(names.index(argument))
    return TheoryStep(transition, tuple(numbers))
