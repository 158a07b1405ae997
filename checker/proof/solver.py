"""Obligations put to z3. Whatever z3 does not decide is unknown, and unknown is never proved."""

from __future__ import annotations

import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import z3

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
    Relation,
    Sort,
    Term,
    Variable,
)
from zabcheck.checker.proof.obligations import INITIAL_STAGE, Obligation
from zabcheck.checker.proof.result import RESOURCE_LIMIT, TIMEOUT

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.proof.result import Verdict
    from zabcheck.checker.proof.theory import Theory, Transition, Update

Bindings = dict[Variable, Any]


class Z3Encoder:
    """The symbols of a theory in a z3 context; by default in a new one."""

    def __init__(self, theory: Theory, context: Any = None) -> None:
        self.theory = theory
        self.context = context or z3.Context()
        self._bound_variables = 0
        self.sorts = {sort: z3.DeclareSort(sort.name, self.context) for sort in theory.sorts}
        boolean = z3.BoolSort(self.context)
        self.functions = {
            f: z3.Function(f.name, *(self.sorts[s] for s in f.domain), self.sorts[f.sort])
            for f in theory.functions
        }
        self.relations = {
            r: z3.Function(r.name, *(self.sorts[s] for s in r.domain), boolean) for r in theory.relations
        }
        self.orders = {
            sort: z3.Function(f"{sort.name}_at_most", self.sorts[sort], self.sorts[sort], boolean)
            for sort in theory.sorts
            if sort.order
        }
        self.axioms = [
            *self._encode_order_axioms(),
            *(self.encode_formula(axiom.formula) for axiom in theory.axioms),
        ]
        self._invariant = [self.encode_formula(conjunct.formula) for conjunct in theory.invariant]

    def declare_constant(self, variable: Variable) -> Any:
        """A symbol for a parameter."""
        return z3.Const(variable.name, self.sorts[variable.sort])

    def _declare_bound(self, variable: Variable) -> Any:
        # The numbering of z3.FreshConst cannot be reset, and names influence z3's search order.
        self._bound_variables += 1
        return z3.Const(f"{variable.name}!{self._bound_variables}", self.sorts[variable.sort])

    def _encode_order_axioms(self) -> list[Any]:
        axioms = []
        for sort, at_most in self.orders.items():
            x, y, w = (z3.Const(name, self.sorts[sort]) for name in "xyw")
            axioms += [
                z3.ForAll([x, y], z3.Or(at_most(x, y), at_most(y, x))),
                z3.ForAll([x, y], z3.Implies(z3.And(at_most(x, y), at_most(y, x)), x == y)),
                z3.ForAll([x, y, w], z3.Implies(z3.And(at_most(x, y), at_most(y, w)), at_most(x, w))),
            ]
        return axioms

    def encode_term(self, term: Term, values: Bindings) -> Any:
        """A term, with these values of its variables."""
        match term:
            case Variable():
                return values[term]
            case Apply(function, arguments):
                return self.functions[function](*(self.encode_term(a, values) for a in arguments))
        raise TypeError(term)

    def encode_formula(self, formula: Formula, values: Bindings | None = None, reading: Any = None) -> Any:
        """A formula, with these values of its variables, and relations read in this way."""
        values, reading = values or {}, reading or self.relations

        def make(part: Formula) -> Any:
            return self.encode_formula(part, values, reading)

        match formula:
            case Atom(relation, arguments):
                return reading[relation](*(self.encode_term(a, values) for a in arguments))
            case Equal(left, right):
                return self.encode_term(left, values) == self.encode_term(right, values)
            case AtMost(left, right):
                return self.orders[left.sort](self.encode_term(left, values), self.encode_term(right, values))
            case Not(body):
                return z3.Not(make(body))
            case And(parts):
                return z3.And(*map(make, parts)) if parts else z3.BoolVal(True, self.context)
            case Or(parts):
                return z3.Or(*map(make, parts)) if parts else z3.BoolVal(False, self.context)
            case Implies(premise, conclusion):
                return z3.Implies(make(premise), make(conclusion))
            case Iff(left, right):
                return make(left) == make(right)
            case Quantified(universal, variables, body):
                bound = [self._declare_bound(v) for v in variables]
                inner = self.encode_formula(body, values | dict(zip(variables, bound, strict=True)), reading)
                return (z3.ForAll if universal else z3.Exists)(bound, inner)
        raise TypeError(formula)

    def interpret_post_state(self, updates: Mapping[Relation, Update], values: Bindings) -> Any:
        """The reading of relations after a step: the updated ones as their updates say, and the rest as before."""
        return {
            r: self._interpret_update(updates[r], values) if r in updates else f
            for r, f in self.relations.items()
        }

    def _interpret_update(self, update: Update, values: Bindings) -> Callable[..., Any]:
        def read(*arguments: Any) -> Any:
            given = {v: x for v, x in zip(update.pattern, arguments, strict=True) if v in update.free}
            matches = [
                self.encode_term(term, values) == x
                for term, x in zip(update.pattern, arguments, strict=True)
                if term not in update.free
            ]
            inside = self.encode_formula(update.value, values | given)
            if not matches:
                return inside
            return z3.If(z3.And(*matches), inside, self.relations[update.relation](*arguments))

        return read

    def encode_size_bound(self, sort: Sort, count: int) -> Any:
        """A sort has so many individuals, or fewer."""
        names = [z3.Const(f"{sort.name}_{i}", self.sorts[sort]) for i in range(count)]
        x = z3.Const("x", self.sorts[sort])
        return z3.ForAll([x], z3.Or([x == name for name in names]))

    def build_query(self, obligation: Obligation, bounds: Mapping[Sort, int] | None = None) -> Any:
        """Return a vector of formulas that is unsatisfiable if and only if the obligation holds within ``bounds``.

        The formulas do not depend on earlier queries.
        """
        self._bound_variables = 0  # safe: each formula binds all of its own variables
        query = z3.AstVector(ctx=self.context)
        sizes = [self.encode_size_bound(sort, count) for sort, count in (bounds or {}).items()]
        for formula in (*self.encode_premise(obligation), z3.Not(self.encode_claim(obligation)), *sizes):
            query.push(formula)
        return query

    def encode_premise(self, obligation: Obligation) -> list[Any]:
        """The premise of an obligation: the axioms and, but for initial states, the invariant, guards and lemmas."""
        if obligation.stage == INITIAL_STAGE:
            return self.axioms
        premise = [*self.axioms, *self._invariant]
        step = obligation.transition
        if step is not None:
            values = self.declare_parameters(step)
            premise.append(self.encode_formula(step.guard, values))
            if (
                obligation.in_post_state
            ):  # the assertions are obligations of their own, and so may be used as lemmas
                premise += [self.encode_formula(lemma.formula, values) for lemma in step.assertions]
        return premise

    def encode_claim(self, obligation: Obligation) -> Any:
        """The conclusion, which must follow from the premise."""
        step = obligation.transition
        if obligation.stage == INITIAL_STAGE:
            return self.encode_formula(obligation.claim.formula, {}, self._interpret_initial_state())
        if step is None:
            return self.encode_formula(obligation.claim.formula)
        values = self.declare_parameters(step)
        reading = self.interpret_post_state(step.updates, values) if obligation.in_post_state else None
        return self.encode_formula(obligation.claim.formula, values, reading)

    def _interpret_initial_state(self) -> Any:
        """The reading of relations in the initial state: empty, unless they never change or start otherwise."""
        empty = {r: (lambda *_: z3.BoolVal(False, self.context)) for r in self.relations if not r.rigid}
        given = {u.relation: self._interpret_update(u, {}) for u in self.theory.initially}
        return {**self.relations, **empty, **given}

    def declare_parameters(self, step: Transition) -> Bindings:
        """Symbols for the parameters of a transition."""
        return {v: self.declare_constant(v) for v in step.parameters}


@dataclass(frozen=True)
class Budget:
    """The limit of a solver call: ``seconds`` of wall-clock time if given, otherwise ``rlimit`` resource units."""

    rlimit: int
    seconds: float | None = None

    def scale(self, share: float) -> Budget:
        """Return a fraction of this budget."""
        seconds = None if self.seconds is None else self.seconds * share
        return Budget(max(1, int(self.rlimit * share)), seconds)  # z3 reads 0 as unlimited


@dataclass(frozen=True)
class SolverResult:
    """The verdict of z3 on an obligation, and the model it found against it."""

    verdict: Verdict
    seconds: float
    reason: str = ""
    model: Any = None
    """belongs to the z3 context of the solver call"""
    resources: int = 0
    """resource units consumed, as counted by z3's rlimit"""


def solve(
    language: Z3Encoder,
    obligation: Obligation,
    budget: Budget,
    seed: int = 0,
    bounds: Mapping[Sort, int] | None = None,
) -> SolverResult:
    """Decide an obligation within a budget; ``bounds`` limits the number of individuals of each sort.

    Without a wall-clock limit, the result depends only on the arguments and the build of z3.
    """
    started = time.monotonic()
    model, reason, resources = None, "", 0
    try:
        # Terms left in a context change the search order of later calls, so each call gets a new context.
        context = z3.Context()
        # Unlike z3.Solver, this solver runs no tactics, some of which have their own timeouts.
        solver = z3.SimpleSolver(ctx=context)
        # An interruption is Python's to handle: z3 would forget one that comes as it finds its answer.
        solver.set("random_seed", seed, "ctrl_c", False)
        if budget.seconds is None:
            solver.set("rlimit", budget.rlimit)
        else:
            solver.set("timeout", max(1, int(budget.seconds * 1000)))
        solver.add(language.build_query(obligation, bounds).translate(context))
        answer = solver.check()
        resources = getattr(solver.statistics(), "rlimit_count", 0)
        if answer == z3.unknown:
            reason = _explain_unknown(solver.reason_unknown(), budget, resources)
        elif answer == z3.sat:
            model = solver.model()
    except z3.Z3Exception as error:  # out of memory, for one
        answer, reason = z3.unknown, str(error)
    verdict: Verdict = "proved" if answer == z3.unsat else "refuted" if answer == z3.sat else "unknown"
    return SolverResult(verdict, time.monotonic() - started, reason, model, resources)


def _explain_unknown(reason: str, budget: Budget, resources: int) -> str:
    """Name the limit that stopped z3, whose own message depends on the phase in which it stopped."""
    if budget.seconds is None:
        return RESOURCE_LIMIT if resources >= budget.rlimit else reason
    return TIMEOUT if reason == "canceled" else reason
