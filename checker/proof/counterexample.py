"""A model of z3 as a finite structure with few individuals, checked by evaluating it in plain Python."""

from __future__ import annotations

from dataclasses import replace
from functools import cmp_to_key
from typing import TYPE_CHECKING, Any

import z3

from zabcheck.checker.proof.finite_model import Domain, Structure, TheoryStep
from zabcheck.checker.proof.formula import Quantified
from zabcheck.checker.proof.formula_compiler import compile_witness_search
from zabcheck.checker.proof.obligations import INITIAL_STAGE
from zabcheck.checker.proof.result import Refutation
from zabcheck.checker.proof.solver import Budget, SolverResult, Z3Encoder, solve

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.proof.formula import Relation, Sort
    from zabcheck.checker.proof.obligations import Obligation
    from zabcheck.checker.proof.result import NamedTuples, ObligationResult

MAX_SORT_SIZE = 6
"""More individuals of a sort are not tried: the model that was found is shown as it is."""


def minimize_model(
    language: Z3Encoder,
    obligation: Obligation,
    answer: SolverResult,
    budget: Budget,
    bounds: Mapping[Sort, int],
) -> SolverResult:
    """A model of a refuted obligation with as few individuals of each sort as possible, the first sort first."""
    known = dict(bounds)
    for sort in language.theory.sorts:
        for count in range(1, min(known.get(sort, MAX_SORT_SIZE), MAX_SORT_SIZE) + 1):
            found = solve(language, obligation, budget, bounds={**known, sort: count})
            if found.verdict == "refuted":
                answer, known[sort] = found, count
                break
    return answer


def extract_refutation(
    language: Z3Encoder,
    obligation: Obligation,
    judged: ObligationResult,
    model: Any,
    names: Callable[[Structure], Domain],
) -> Refutation:
    """The counterexample in a model of z3, with names for the individuals.

    Raises:
        AssertionError: evaluated in plain Python, the model is no counterexample.
    """
    language = Z3Encoder(language.theory, model.ctx)  # a model evaluates only terms of its own context
    reader = _ModelReader(language, model)
    structure, after, step = reader.read_structure(), None, None
    if obligation.transition is not None:
        values = language.declare_parameters(obligation.transition)
        step = TheoryStep(obligation.transition, tuple(reader.index_of(symbol) for symbol in values.values()))
        if step.find_false(structure, step.transition.guards):
            raise AssertionError(f"the counterexample to {obligation.name} does not enable the step")
        after = step.apply_to(structure)
    _confirm_counterexample(language, obligation, structure, after, step)
    domain = names(structure)
    final = after if after and obligation.in_post_state else structure
    return Refutation(
        judged=judged,
        step=step.format_call(domain) if step else "",
        individuals=domain.names,
        domains={r.name: tuple(s.name for s in r.domain) for r in language.theory.relations},
        before=_name_tuples(structure, domain, language.theory.relations),
        after=_name_tuples(after or structure, domain, language.theory.relations),
        false_for=_describe_witness(obligation, final, domain)
        if step is None or obligation.in_post_state
        else (),
    )


def _confirm_counterexample(
    language: Z3Encoder,
    obligation: Obligation,
    structure: Structure,
    after: Structure | None,
    step: TheoryStep | None,
) -> None:
    """Refuse a model that plain Python takes for something else than z3 does."""
    theory = language.theory
    assumed = () if obligation.stage == INITIAL_STAGE else theory.invariant
    if not all(structure.holds(f.formula) for f in (*theory.axioms, *assumed)):
        raise AssertionError(f"the counterexample to {obligation.name} is not within the invariant")
    if obligation.in_post_state and after is not None:
        false = not after.holds(obligation.claim.formula)
    elif step is not None:
        false = bool(step.find_false(structure, (obligation.claim,)))
    else:
        false = not structure.holds(obligation.claim.formula)
    if not false:
        raise AssertionError(f"the counterexample to {obligation.name} is none")


def _describe_witness(obligation: Obligation, structure: Structure, domain: Domain) -> tuple[str, ...]:
    formula = obligation.claim.formula
    found = compile_witness_search(formula)(structure.relations, domain.functions, domain.ranges())
    if not found or not isinstance(formula, Quantified):
        return ()
    return tuple(
        f"{v.name} = {domain.names[v.sort.name][i]}" for v, i in zip(formula.variables, found, strict=True)
    )


def _name_tuples(
    structure: Structure, domain: Domain, relations: tuple[Relation, ...]
) -> dict[str, NamedTuples]:
    return {
        r.name: frozenset(
            tuple(domain.names[s.name][i] for s, i in zip(r.domain, row, strict=True))
            for row in structure.relations[r.name]
        )
        for r in relations
    }


class _ModelReader:
    """Reads the individuals and relations of a model."""

    def __init__(self, language: Z3Encoder, model: Any) -> None:
        self._encoder = language
        self._model = model
        self._universe = {sort: self._read_universe(sort) for sort in language.theory.sorts}

    def _read_universe(self, sort: Sort) -> list[Any]:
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
        """The number of the individual that a symbol stands for."""
        value = self._model.eval(symbol, model_completion=True)
        return next(i for universe in self._universe.values() for i, x in enumerate(universe) if x.eq(value))

    def read_structure(self) -> Structure:
        """The state, with numbers for names."""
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

    def _list_tuples(self, domain: tuple[Sort, ...]) -> list[tuple[int, ...]]:
        rows: list[tuple[int, ...]] = [()]
        for sort in domain:
            rows = [(*row, i) for row in rows for i in range(len(self._universe[sort]))]
        return rows


def name_by_index(structure: Structure) -> Domain:
    """Names that are the sort and the number."""
    names = {
        sort: tuple(f"{sort}{i}" for i in range(len(numbers)))
        for sort, numbers in structure.domain.names.items()
    }
    return replace(structure.domain, names=names)
