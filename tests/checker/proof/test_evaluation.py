"""Compiled formulas agree with a naive recursive evaluator."""

from __future__ import annotations

from itertools import product
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker.proof.finite_model import Structure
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
from zabcheck.checker.proof.formula_compiler import compile_witness_search
from zabcheck.model.abstract import THEORY, ensemble

if TYPE_CHECKING:
    from zabcheck.checker.proof.theory import NamedFormula

Bindings = dict[Variable, int]


def evaluate_term(term: Term, structure: Structure, bindings: Bindings) -> int:
    match term:
        case Variable():
            return bindings[term]
        case Apply(function, arguments):
            return structure.domain.functions[function.name][
                tuple(evaluate_term(a, structure, bindings) for a in arguments)
            ]
    raise TypeError(term)


def is_true(formula: Formula, structure: Structure, bindings: Bindings) -> bool:
    def sub(part: Formula) -> bool:
        return is_true(part, structure, bindings)

    match formula:
        case Atom(relation, arguments):
            return (
                tuple(evaluate_term(a, structure, bindings) for a in arguments)
                in structure.relations[relation.name]
            )
        case Equal(left, right):
            return evaluate_term(left, structure, bindings) == evaluate_term(right, structure, bindings)
        case AtMost(left, right):
            return evaluate_term(left, structure, bindings) <= evaluate_term(right, structure, bindings)
        case Not(body):
            return not sub(body)
        case And(parts):
            return all(map(sub, parts))
        case Or(parts):
            return any(map(sub, parts))
        case Implies(premise, conclusion):
            return not sub(premise) or sub(conclusion)
        case Iff(one, other):
            return sub(one) == sub(other)
        case Quantified(universal, variables, body):
            ranges = structure.domain.ranges()
            rows = product(*(ranges[v.sort.name] for v in variables))
            results = (
                is_true(body, structure, bindings | dict(zip(variables, row, strict=True))) for row in rows
            )
            return all(results) if universal else any(results)
    raise TypeError(formula)


def make_random_structure(random: Random, density: float) -> Structure:
    """Return a structure in which each tuple is in its relation with probability ``density``."""
    start = ensemble(THEORY, ("A", "B"), epochs=2, counter=1)
    ranges = start.domain.ranges()
    relations: dict[str, Any] = {
        r.name: frozenset(
            row for row in product(*(ranges[s.name] for s in r.domain)) if random.random() < density
        )
        for r in THEORY.relations
    }
    return Structure(start.domain, relations)


@pytest.mark.slow
@pytest.mark.parametrize("claim", [*THEORY.invariant, *THEORY.safety], ids=lambda claim: claim.name)
def test_compiled_claim_matches_naive_evaluation(claim: NamedFormula) -> None:
    random = Random(claim.name)
    for density in (0.02, 0.1, 0.3, 0.6, 0.9, 0.98):
        structure = make_random_structure(random, density)
        expected = is_true(claim.formula, structure, {})
        assert structure.holds(claim.formula) == expected
        witness = compile_witness_search(claim.formula)(
            structure.relations, structure.domain.functions, structure.domain.ranges()
        )
        if isinstance(claim.formula, Quantified):
            assert (witness is None) == expected
