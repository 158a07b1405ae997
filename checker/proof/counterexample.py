"""Converts a z3 model to a small finite counterexample, and confirms it by evaluation in Python."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import cmp_to_key
from itertools import product
from typing import TYPE_CHECKING, Any

import z3

from zabcheck.checker.proof.finite_model import Domain, Structure, TheoryStep
from zabcheck.checker.proof.formula import Quantified
from zabcheck.checker.proof.formula_compiler import compile_witness_search
from zabcheck.checker.proof.obligations import INITIAL_STAGE
from zabcheck.checker.proof.result import Refutation
from zabcheck.checker.proof.solver import SolverBudget, SolverResult, Z3Encoder, solve

if TYPE_CHECKING:
    from zabcheck.checker.proof.formula import Relation, Sort
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.result import NamedTuples, ObligationResult

# Minimization tries no larger size; the sort then keeps the size that z3 chose.
MAX_SORT_SIZE = 6


def minimize_model(
    encoder: Z3Encoder,
    obligation: Obligation,
    result: SolverResult,
    budget: SolverBudget,
    bounds: Mapping[Sort, int],
) -> SolverResult:
    """Return a model of a refuted obligation with few individuals, minimizing one sort at a time in order."""
    sizes = dict(bounds)
    for sort in encoder.theory.sorts:
        for count in range(1, min(sizes.get(sort, MAX_SORT_SIZE), MAX_SORT_SIZE) + 1):
            candidate = solve(encoder, obligation, budget, bounds={**sizes, sort: count})
            if candidate.verdict == "refuted":
                result, sizes[sort] = candidate, count
                break
    return result


def extract_refutation(
    encoder: Z3Encoder,
    obligation: Obligation,
    obligation_result: ObligationResult,
    model: Any,
    name_individuals: Callable[[Structure], Domain],
) -> Refutation:
    """Return the counterexample in a z3 model, with its individuals named by ``name_individuals``.

    Raises:
        AssertionError: Evaluation in Python does not confirm the counterexample.
    """
    encoder = Z3Encoder(encoder.theory, model.ctx)  # a model evaluates only terms of its own context
    reader = _ModelReader(encoder, model)
    structure, after, step = reader.read_structure(), None, None
    if obligation.transition is not None:
        values = encoder.declare_parameters(obligation.transition)
        step = TheoryStep(obligation.transition, tuple(reader.index_of(symbol) for symbol in values.values()))
        if step.find_false(structure, step.transition.guards):
            raise AssertionError(f"the counterexample to {obligation.name} does not enable the step")
        after = step.apply_to(structure)
    _confirm_counterexample(encoder, obligation, structure, after, step)
    domain = name_individuals(structure)
    final = after if after and obligation.in_post_state else structure
    return Refutation(
        judged=obligation_result,
        step=step.format_call(domain) if step else "",
        individuals=domain.names,
        domains={r.name: tuple(s.name for s in r.domain) for r in encoder.theory.relations},
        before=_name_tuples(structure, domain, encoder.theory.relations),
        after=_name_tuples(after or structure, domain, encoder.theory.relations),
        false_for=_describe_witness(obligation, final, domain)
        if step is None or obligation.in_post_state
        else (),
    )


def _confirm_counterexample(
    encoder: Z3Encoder,
    obligation: Obligation,
    structure: Structure,
    after: Structure | None,
    step: TheoryStep | None,
) -> None:
    """Raise `AssertionError` unless the premises hold and the claim fails when evaluated without z3."""
    theory = encoder.theory
    assumed = () if obligation.stage == INITIAL_STAGE else theory.invariant
    if not all(structure.holds(f.formula) for f in (*theory.axioms, *assumed)):
        raise AssertionError(f"the counterexample to {obligation.name} violates an axiom or the invariant")
    if obligation.in_post_state and after is not None:
        is_violated = not after.holds(obligation.claim.formula)
    elif step is not None:
        is_violated = bool(step.find_false(structure, (obligation.claim,)))
    else:
        is_violated = not structure.holds(obligation.claim.formula)
    if not is_violated:
        raise AssertionError(f"the counterexample to {obligation.name} does not falsify the claim")


def _describe_witness(obligation: Obligation, structure: Structure, domain: Domain) -> tuple[str, ...]:
    """Return "variable = individual" bindings that falsify a universal claim; for other claims, nothing."""
    formula = obligation.claim.formula
    candidate = compile_witness_search(formula)(structure.relations, domain.functions, domain.ranges())
    if not candidate or not isinstance(formula, Quantified):
        return ()
    return tuple(
        f"{v.name} = {domain.names[v.sort.name][i]}"
        for v, i in zip(formula.variables, candidate, strict=True)
    )


def _name_tuples(
    structure: Structure, domain: Domain, relations: tuple[Relation, ...]
) -> dict[str, NamedTuples]:
    """Return the tuples of each relation, with names in place of the individuals' indexes."""
    return {
        r.name: frozenset(
            tuple(domain.names[s.name][i] for s, i in zip(r.domain, row, strict=True))
            for row in structure.relations[r.name]
        )
        for r in relations
    }


class _ModelReader:
    """Reads the individuals, functions and relations of a z3 model."""

    def __init__(self, encoder: Z3Encoder, model: Any) -> None:
        self._encoder = encoder
        self._model = model
        self._universe = {sort: self._read_universe(sort) for sort in encoder.theory.sorts}

    def _read_universe(self, sort: Sort) -> list[Any]:
        """Return the individuals of a sort, at least one, in ascending order if the sort is ordered."""
        universe = list(self._model.get_universe(self._encoder.sorts[sort]) or ())
        if not universe:
            universe = [self._model.eval(z3.Const("any", self._encoder.sorts[sort]), model_completion=True)]
        if sort.order:
            at_most = self._encoder.orders[sort]
            universe.sort(key=cmp_to_key(lambda x, y: -1 if self._is_true(at_most(x, y)) else 1))
        return universe

    def _is_true(self, formula: Any) -> bool:
        return bool(z3.is_true(self._model.eval(formula, model_completion=True)))

    def index_of(self, symbol: Any) -> int:
        """Return the index, within its sort, of the individual that a z3 term denotes."""
        value = self._model.eval(symbol, model_completion=True)
        return next(i for universe in self._universe.values() for i, x in enumerate(universe) if x.eq(value))

    def read_structure(self) -> Structure:
        """Return the model as a finite structure whose individuals are named by their indexes."""
        theory = self._encoder.theory
        functions = {
            f.name: {
                row: self.index_of(
                    symbol(*(self._universe[s][i] for s, i in zip(f.domain, row, strict=True)))
                )
                for row in self._list_tuples(f.domain)
            }
            for f, symbol in self._encoder.functions.items()
        }
        names = {s.name: tuple(map(str, range(len(x)))) for s, x in self._universe.items()}
        relations = {
            r.name: frozenset(
                row
                for row in self._list_tuples(r.domain)
                if self._is_true(
                    self._encoder.relations[r](
                        *(self._universe[s][i] for s, i in zip(r.domain, row, strict=True))
                    )
                )
            )
            for r in theory.relations
        }
        return Structure(Domain(names, functions), relations)

    def _list_tuples(self, domain: tuple[Sort, ...]) -> Iterator[tuple[int, ...]]:
        """Return every tuple of indexes over the given sorts."""
        return product(*(range(len(self._universe[sort])) for sort in domain))


def name_by_index(structure: Structure) -> Domain:
    """Return the structure's domain with each individual named by sort and index, such as ``server0``."""
    names = {
        sort: tuple(f"{sort}{i}" for i in range(len(numbers)))
        for sort, numbers in structure.domain.names.items()
    }
    return replace(structure.domain, names=names)
