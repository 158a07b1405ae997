"""Finite structures: states of a theory with so many individuals, in which its transitions can be taken.

The individuals of a sort are numbered from 0, in their order if the sort has one.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.proof.formula_compiler import compile_predicate, compile_update
from zabcheck.checker.proof.result import MutantRun

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from zabcheck.checker.proof.formula import Formula
    from zabcheck.checker.proof.theory import NamedFormula, Theory, Transition, Update

Tuples = frozenset[tuple[int, ...]]


@dataclass(frozen=True)
class Domain:
    """The individuals of each sort by name, and what the functions make of them."""

    names: Mapping[str, tuple[str, ...]]
    functions: Mapping[str, Mapping[tuple[int, ...], int]]

    def ranges(self) -> Mapping[str, range]:
        """The numbers of the individuals of each sort."""
        return {sort: range(len(names)) for sort, names in self.names.items()}


@dataclass(frozen=True)
class Structure:
    """A state: which tuples are in each relation."""

    domain: Domain
    relations: Mapping[str, Tuples]

    def holds(self, formula: Formula) -> bool:
        """True if a formula, which must have no free variables, is true in this state."""
        return compile_predicate(formula)(self.relations, self.domain.functions, self.domain.ranges())


@dataclass(frozen=True)
class TheoryStep:
    """A step of a run: a transition with its arguments as numbers."""

    transition: Transition
    arguments: tuple[int, ...]

    def format_call(self, domain: Domain) -> str:
        """The step as people read it."""
        return f"{self.transition.name}({', '.join(self.name_arguments(domain).values())})"

    def name_arguments(self, domain: Domain) -> dict[str, str]:
        """The names of the parameters with those of the individuals that are their arguments."""
        return {
            v.name: domain.names[v.sort.name][i]
            for v, i in zip(self.transition.parameters, self.arguments, strict=True)
        }

    def find_false(self, structure: Structure, formulas: Iterable[NamedFormula]) -> list[str]:
        """The names of those guards or assertions that are false."""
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
        """The state that the step leads to, whether or not it is enabled."""
        domain = structure.domain
        ranges = domain.ranges()
        values = dict(zip(self.transition.parameters, self.arguments, strict=True))
        changed = {}
        for relation, update in self.transition.updates.items():
            new = compile_update(update, self.transition.parameters)(
                structure.relations, domain.functions, ranges, *self.arguments
            )
            fixed = [
                (i, values[term])  # type: ignore[index]
                for i, term in enumerate(update.pattern)
                if term not in update.free
            ]
            kept = {x for x in structure.relations[relation.name] if any(x[i] != v for i, v in fixed)}
            changed[relation.name] = frozenset(kept | new)
        return replace(structure, relations={**structure.relations, **changed})


def build_initial_structure(theory: Theory, domain: Domain, rigid: Mapping[str, Tuples]) -> Structure:
    """The initial state with these individuals and these relations that never change."""
    relations = {r.name: rigid.get(r.name, frozenset()) for r in theory.relations}

    def first(update: Update) -> Tuples:
        return frozenset(compile_update(update, ())(relations, domain.functions, domain.ranges()))

    structure = Structure(domain, relations | {u.relation.name: first(u) for u in theory.initially})
    for axiom in theory.axioms:
        if not structure.holds(axiom.formula):
            raise UsageError(f"these individuals do not satisfy the axiom: {axiom.name}")
    return structure


@dataclass(frozen=True)
class ExecutedStep:
    """A step of a run that was played, the state it led to, and the properties that it violated."""

    step: TheoryStep
    structure: Structure
    violated: tuple[str, ...]


def run_script(theory: Theory, start: Structure, script: Iterable[tuple[str, ...]]) -> list[ExecutedStep]:
    """Take the steps of a script, each a transition and the names of its arguments.

    Raises:
        UsageError: a step is not enabled; the message has the guards that are false.
    """
    run: list[ExecutedStep] = []
    structure = start
    for name, *arguments in script:
        step = resolve_step(theory, start.domain, name, arguments)
        if closed := step.find_false(structure, step.transition.guards):
            raise UsageError(
                f"step {len(run) + 1}, {step.format_call(start.domain)}, is not enabled: {', '.join(closed)}"
            )
        wrong = step.find_false(structure, step.transition.assertions)
        structure = step.apply_to(structure)
        wrong += [claim.name for claim in theory.safety if not structure.holds(claim.formula)]
        run.append(ExecutedStep(step, structure, tuple(wrong)))
    return run


def replay_until_violation(theory: Theory, start: Structure, script: Iterable[tuple[str, ...]]) -> MutantRun:
    """A run that was played, for people; it ends where something is violated."""
    run = run_script(theory, start, script)
    end = next((i for i, moment in enumerate(run) if moment.violated), len(run) - 1)
    return MutantRun(tuple(m.step.format_call(start.domain) for m in run[: end + 1]), run[end].violated)


def resolve_step(theory: Theory, domain: Domain, name: str, arguments: Iterable[str]) -> TheoryStep:
    """A step by the names of its transition and its arguments."""
    transition = theory.transitions[name]
    numbers = []
    for variable, argument in zip(transition.parameters, arguments, strict=True):
        names = domain.names[variable.sort.name]
        if argument not in names:
            raise UsageError(
                f"{name}: no {variable.sort.name} is called {argument}; there are {', '.join(names)}"
            )
        numbers.append(names.index(argument))
    return TheoryStep(transition, tuple(numbers))
