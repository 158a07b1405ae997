"""Many-sorted first-order formulas as immutable values, for a solver or for evaluation in a finite structure.

Sorts are uninterpreted and may be totally ordered; only relations change between states. There are no integers,
sequences or arrays, so formulas whose quantifier alternations form no cycle among the sorts are decidable
(many-sorted EPR).

``a & b``, ``a | b``, ``~a`` and ``a >> b`` (implication) build formulas, and ``x <= y`` and ``x < y`` compare terms of
an ordered sort. Use `equal` for logical equality, because ``==`` compares the Python objects.
"""

from collections.abc import Iterator
from dataclasses import dataclass


@dataclass(frozen=True)
class Sort:
    """An uninterpreted type with any number of individuals, which are totally ordered if ``order`` is true."""

    name: str
    order: bool = False

    def variables(self, names: str) -> tuple[Variable, ...]:
        """Return a variable of this sort for each of the space-separated ``names``."""
        return tuple(Variable(name, self) for name in names.split())


@dataclass(frozen=True)
class Term:
    """An expression that denotes an individual: a variable or a function application."""

    @property
    def sort(self) -> Sort:
        """The sort of the individual that the term denotes."""
        raise NotImplementedError

    def __le__(self, other: Term) -> Formula:
        return AtMost(self, other)

    def __lt__(self, other: Term) -> Formula:
        return AtMost(self, other) & ~Equal(self, other)


@dataclass(frozen=True)
class Variable(Term):
    """A logical variable, identified by its name and sort."""

    name: str
    of: Sort

    @property
    def sort(self) -> Sort:
        return self.of


@dataclass(frozen=True)
class Function:
    """An uninterpreted function that is the same in every state; with an empty domain, a constant."""

    name: str
    domain: tuple[Sort, ...]
    sort: Sort

    def __call__(self, *arguments: Term) -> Apply:
        """Return the term that applies this function to ``arguments``."""
        check_sorts(self.name, self.domain, arguments)
        return Apply(self, arguments)


@dataclass(frozen=True)
class Apply(Term):
    """The application of a function to terms."""

    function: Function
    arguments: tuple[Term, ...]

    @property
    def sort(self) -> Sort:
        return self.function.sort


@dataclass(frozen=True)
class Formula:
    """The base class of formulas, with operators for the logical connectives."""

    def __and__(self, other: Formula) -> Formula:
        return And((*flatten(And, self), *flatten(And, other)))

    def __or__(self, other: Formula) -> Formula:
        return Or((*flatten(Or, self), *flatten(Or, other)))

    def __invert__(self) -> Formula:
        return self.body if isinstance(self, Not) else Not(self)

    def __rshift__(self, other: Formula) -> Formula:
        return Implies(self, other)


@dataclass(frozen=True)
class Relation:
    """A relation symbol, described by ``sentence``. A ``rigid`` relation is the same in every state."""

    name: str
    domain: tuple[Sort, ...]
    sentence: str = ""
    rigid: bool = False

    def __call__(self, *arguments: Term) -> Atom:
        """Return the atom that applies this relation to ``arguments``."""
        check_sorts(self.name, self.domain, arguments)
        return Atom(self, arguments)


@dataclass(frozen=True)
class Atom(Formula):
    """The application of a relation to terms."""

    relation: Relation
    arguments: tuple[Term, ...]


@dataclass(frozen=True)
class Equal(Formula):
    """The equality of two terms."""

    left: Term
    right: Term


@dataclass(frozen=True)
class AtMost(Formula):
    """The comparison ``left <= right`` in an ordered sort."""

    left: Term
    right: Term


@dataclass(frozen=True)
class Not(Formula):
    """A negation."""

    body: Formula


@dataclass(frozen=True)
class And(Formula):
    """A conjunction; the empty one is true."""

    parts: tuple[Formula, ...]


@dataclass(frozen=True)
class Or(Formula):
    """A disjunction; the empty one is false."""

    parts: tuple[Formula, ...]


@dataclass(frozen=True)
class Implies(Formula):
    """An implication."""

    premise: Formula
    conclusion: Formula


@dataclass(frozen=True)
class Iff(Formula):
    """An equivalence."""

    left: Formula
    right: Formula


@dataclass(frozen=True)
class Quantified(Formula):
    """A universally or existentially quantified formula."""

    universal: bool
    variables: tuple[Variable, ...]
    body: Formula


TRUE, FALSE = And(()), Or(())


def flatten(kind: type[And | Or], formula: Formula) -> tuple[Formula, ...]:
    """Return the operands of ``formula`` if it is of the connective ``kind``, otherwise the formula alone."""
    return formula.parts if isinstance(formula, kind) else (formula,)


def check_sorts(name: str, domain: tuple[Sort, ...], arguments: tuple[Term, ...]) -> None:
    """Raise `TypeError` unless the arguments match ``domain`` in number and sorts."""
    if tuple(argument.sort for argument in arguments) != domain:
        expected = ", ".join(sort.name for sort in domain)
        actual = ", ".join(argument.sort.name for argument in arguments)
        raise TypeError(f"{name} takes arguments of sorts ({expected}), not ({actual})")


def equal(left: Term, right: Term) -> Formula:
    """Return the formula ``left = right``; both terms must have the same sort."""
    check_sorts("equal", (left.sort,), (right,))
    return Equal(left, right)


def iff(left: Formula, right: Formula) -> Formula:
    """Return the formula "``left`` if and only if ``right``"."""
    return Iff(left, right)


def forall(variables: Variable | tuple[Variable, ...], body: Formula) -> Formula:
    """Return the universal quantification of ``body``."""
    return Quantified(True, variables if isinstance(variables, tuple) else (variables,), body)


def exists(variables: Variable | tuple[Variable, ...], body: Formula) -> Formula:
    """Return the existential quantification of ``body``."""
    return Quantified(False, variables if isinstance(variables, tuple) else (variables,), body)


def find_relations(formula: Formula) -> Iterator[Relation]:
    """Yield the relation of every atom in a formula, with repetitions."""
    match formula:
        case Atom(relation):
            yield relation
        case Not(body) | Quantified(_, _, body):
            yield from find_relations(body)
        case And(parts) | Or(parts):
            for part in parts:
                yield from find_relations(part)
        case Implies(left, right) | Iff(left, right):
            yield from find_relations(left)
            yield from find_relations(right)
