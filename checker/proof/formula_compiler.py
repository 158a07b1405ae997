"""Compiles formulas to Python functions that are fast enough to evaluate in every state of a model.

A quantifier becomes a loop. If its condition contains a positive atom, the loop scans the tuples of that relation
rather than all individuals, as in a nested-loop join, because relations are sparse.

The generated code takes the relations ``R``, the function tables ``F`` and the index ranges ``D``, each by name.
"""

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.proof.formula import (
    And,
    Apply,
    AtMost,
    Atom,
    Equal,
    Formula,
    Iff,
    Implies,
    Not,
    Or,
    Quantified,
    Term,
    Variable,
)

if TYPE_CHECKING:
    from zabcheck.checker.proof.theory import Update

BoundVariables = frozenset[Variable]


def _emit_term(term: Term) -> str:
    """Return a Python expression for the index of the individual that a term denotes."""
    match term:
        case Variable(name):
            return name
        case Apply(function, ()):
            return f"F[{function.name!r}][()]"
        case Apply(function, arguments):
            return f"F[{function.name!r}][{_emit_tuple(arguments)}]"
    raise TypeError(term)


def _emit_tuple(terms: tuple[Term, ...]) -> str:
    return f"({', '.join(map(_emit_term, terms))},)"


def _emit_formula(formula: Formula, bound: BoundVariables) -> str:
    """Return a Python expression for a formula whose free variables are in ``bound``."""
    match formula:
        case Atom(relation, arguments):
            return f"({_emit_tuple(arguments)} in R[{relation.name!r}])"
        case Equal(left, right):
            return f"({_emit_term(left)} == {_emit_term(right)})"
        case AtMost(left, right):
            return f"({_emit_term(left)} <= {_emit_term(right)})"
        case Not(body):
            return f"(not {_emit_formula(body, bound)})"
        case And(parts):
            return f"({' and '.join(_emit_formula(part, bound) for part in parts) or 'True'})"
        case Or(parts):
            return f"({' or '.join(_emit_formula(part, bound) for part in parts) or 'False'})"
        case Implies(premise, conclusion):
            return f"(not {_emit_formula(premise, bound)} or {_emit_formula(conclusion, bound)})"
        case Iff(left, right):
            return f"({_emit_formula(left, bound)} == {_emit_formula(right, bound)})"
        case Quantified(True, variables, Implies(premise, conclusion)):
            inner = _emit_formula(conclusion, bound | set(variables))
            return f"all({inner} {_emit_loops(variables, premise, bound)})"
        case Quantified(True, variables, body):
            return (
                f"all({_emit_formula(body, bound | set(variables))} {_emit_loops(variables, And(()), bound)})"
            )
        case Quantified(False, variables, body):
            return f"any(True {_emit_loops(variables, body, bound)})"
    raise TypeError(formula)


def _emit_loops(variables: tuple[Variable, ...], condition: Formula, bound: BoundVariables) -> str:
    """Return comprehension clauses that enumerate the values of ``variables`` that satisfy ``condition``.

    Each conjunct is tested as soon as its variables are bound. Atoms with the most bound arguments are scanned first.
    """
    conjuncts = list(condition.parts if isinstance(condition, And) else (condition,))
    unbound, known, clauses = set(variables), set(bound) - set(variables), ""
    while conjuncts or unbound:
        ready = [part for part in conjuncts if not _free_variables(part) & unbound]
        for part in ready:
            conjuncts.remove(part)
            clauses += f" if {_emit_formula(part, frozenset(known))}"
        atoms = [part for part in conjuncts if isinstance(part, Atom) and _can_bind(part, unbound)]
        if atoms:
            best = max(atoms, key=lambda atom: len(set(atom.arguments) & known))
            conjuncts.remove(best)
            clauses += _emit_scan(best, unbound)
            fresh = {v for v in unbound if v in best.arguments}
        elif unbound:
            first = next(v for v in variables if v in unbound)
            clauses += f" for {first.name} in D[{first.sort.name!r}]"
            fresh = {first}
        else:
            continue
        unbound -= fresh
        known |= fresh
    return clauses if clauses.startswith(" for") else f" for _ in (0,){clauses}"


def _can_bind(atom: Atom, unbound: set[Variable]) -> bool:
    """Return whether the atom has unbound variables and scanning its relation binds all of them."""
    return bool(set(atom.arguments) & unbound) and all(
        argument in unbound or not _term_variables(argument) & unbound for argument in atom.arguments
    )


def _emit_scan(atom: Atom, unbound: set[Variable]) -> str:
    """Return clauses that loop over an atom's relation, binding its unbound variables and testing the rest."""
    names, tests, seen = [], [], set()
    for position, argument in enumerate(atom.arguments):
        if isinstance(argument, Variable) and argument in unbound and argument not in seen:
            seen.add(argument)
            names.append(argument.name)
        else:
            names.append(f"_{position}")
            tests.append(f" if _{position} == {_emit_term(argument)}")
    return f" for {', '.join(names)}, in R[{atom.relation.name!r}]{''.join(tests)}"


def _term_variables(term: Term) -> set[Variable]:
    match term:
        case Variable():
            return {term}
        case Apply(_, arguments):
            return set().union(*map(_term_variables, arguments))
    raise TypeError(term)


def _free_variables(formula: Formula) -> set[Variable]:
    match formula:
        case Atom(_, arguments):
            return set().union(*map(_term_variables, arguments))
        case Equal(left, right) | AtMost(left, right):
            return _term_variables(left) | _term_variables(right)
        case Not(body):
            return _free_variables(body)
        case And(parts) | Or(parts):
            return set().union(*map(_free_variables, parts))
        case Implies(left, right) | Iff(left, right):
            return _free_variables(left) | _free_variables(right)
        case Quantified(_, variables, body):
            return _free_variables(body) - set(variables)
    raise TypeError(formula)


@cache
def compile_predicate(formula: Formula, parameters: tuple[Variable, ...] = ()) -> Callable[..., bool]:
    """Compile a formula to a function ``(relations, functions, ranges, *arguments) -> bool``."""
    return _compile_lambda(_emit_formula(formula, frozenset(parameters)), parameters)


@cache
def compile_witness_search(formula: Formula) -> Callable[..., tuple[Any, ...] | None]:
    """Compile a function that returns values that falsify a universal formula, or ``None`` if the formula holds.

    For any other kind of formula, the function returns an empty tuple.
    """
    match formula:
        case Quantified(True, variables, body):
            names = f"({', '.join(v.name for v in variables)},)"
            return _compile_lambda(f"next(({names} {_emit_loops(variables, ~body, frozenset())}), None)", ())
    return lambda *_: ()


@cache
def compile_update(update: Update, parameters: tuple[Variable, ...]) -> Callable[..., set[tuple[int, ...]]]:
    """Compile a function that returns the tuples that match an update's pattern and satisfy its formula."""
    loops = _emit_loops(update.free, update.value, frozenset(parameters))
    return _compile_lambda(f"{{{_emit_tuple(update.pattern)} {loops}}}", parameters)


def _compile_lambda(body: str, parameters: tuple[Variable, ...]) -> Callable[..., Any]:
    """Turn the expression ``body`` into a function of ``R``, ``F``, ``D`` and the parameters."""
    names = "".join(f", {v.name}" for v in parameters)
    function: Callable[..., Any] = eval(f"lambda R, F, D{names}: {body}")  # noqa: S307 - generated above
    return function
