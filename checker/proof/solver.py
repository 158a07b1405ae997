"""Encodes proof obligations for z3 and solves them. Only ``unsat`` counts as proved."""

import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor, wait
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
    from zabcheck.checker.proof.result import Verdict
    from zabcheck.checker.proof.theory import Theory, TheoryTransition, Update

Bindings = dict[Variable, Any]


class Z3Encoder:
    """Translates a theory's symbols, formulas and obligations to z3 terms in one context, by default a new one."""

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
        """Return the z3 constant that stands for a transition parameter."""
        return z3.Const(variable.name, self.sorts[variable.sort])

    def _declare_bound(self, variable: Variable) -> Any:
        """Return a uniquely numbered z3 constant for a quantified variable."""
        # The numbering of z3.FreshConst cannot be reset, and names influence z3's search order.
        self._bound_variables += 1
        return z3.Const(f"{variable.name}!{self._bound_variables}", self.sorts[variable.sort])

    def _encode_order_axioms(self) -> list[Any]:
        """Return totality, antisymmetry and transitivity for each ordered sort."""
        axioms = []
        for sort, at_most in self.orders.items():
            x, y, w = (z3.Const(name, self.sorts[sort]) for name in "xyw")
            axioms += [
                z3.ForAll([x, y], z3.Or(at_most(x, y), at_most(y, x))),
                z3.ForAll([x, y], z3.Implies(z3.And(at_most(x, y), at_most(y, x)), x == y)),
                z3.ForAll([x, y, w], z3.Implies(z3.And(at_most(x, y), at_most(y, w)), at_most(x, w))),
            ]
        return axioms

    def encode_term(self, term: Term, bindings: Bindings) -> Any:
        """Translate a term, replacing its variables by ``bindings``."""
        match term:
            case Variable():
                return bindings[term]
            case Apply(function, arguments):
                return self.functions[function](*(self.encode_term(a, bindings) for a in arguments))
        raise TypeError(term)

    def encode_formula(
        self, formula: Formula, bindings: Bindings | None = None, interpretation: Any = None
    ) -> Any:
        """Translate a formula. ``interpretation`` gives the meaning of each relation; by default the pre-state."""
        bindings, interpretation = bindings or {}, interpretation or self.relations

        def encode(part: Formula) -> Any:
            return self.encode_formula(part, bindings, interpretation)

        match formula:
            case Atom(relation, arguments):
                return interpretation[relation](*(self.encode_term(a, bindings) for a in arguments))
            case Equal(left, right):
                return self.encode_term(left, bindings) == self.encode_term(right, bindings)
            case AtMost(left, right):
                return self.orders[left.sort](
                    self.encode_term(left, bindings), self.encode_term(right, bindings)
                )
            case Not(body):
                return z3.Not(encode(body))
            case And(parts):
                return z3.And(*map(encode, parts)) if parts else z3.BoolVal(True, self.context)
            case Or(parts):
                return z3.Or(*map(encode, parts)) if parts else z3.BoolVal(False, self.context)
            case Implies(premise, conclusion):
                return z3.Implies(encode(premise), encode(conclusion))
            case Iff(left, right):
                return encode(left) == encode(right)
            case Quantified(universal, variables, body):
                bound = [self._declare_bound(v) for v in variables]
                inner = self.encode_formula(
                    body, bindings | dict(zip(variables, bound, strict=True)), interpretation
                )
                return (z3.ForAll if universal else z3.Exists)(bound, inner)
        raise TypeError(formula)

    def interpret_post_state(self, updates: Mapping[Relation, Update], bindings: Bindings) -> Any:
        """Return an interpretation of all relations after a step, expressed in terms of the pre-state."""
        return {
            r: self._interpret_update(updates[r], bindings) if r in updates else f
            for r, f in self.relations.items()
        }

    def _interpret_update(self, update: Update, bindings: Bindings) -> Callable[..., Any]:
        """Return a function that encodes whether a tuple is in the relation after an update."""

        def read(*arguments: Any) -> Any:
            given = {v: x for v, x in zip(update.pattern, arguments, strict=True) if v in update.free}
            matches = [
                self.encode_term(term, bindings) == x
                for term, x in zip(update.pattern, arguments, strict=True)
                if term not in update.free
            ]
            new_value = self.encode_formula(update.value, bindings | given)
            if not matches:
                return new_value
            return z3.If(z3.And(*matches), new_value, self.relations[update.relation](*arguments))

        return read

    def encode_size_bound(self, sort: Sort, count: int) -> Any:
        """Return the constraint that a sort has at most ``count`` individuals."""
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
        """Return an obligation's assumptions: the axioms and, except initially, the invariant, guards and lemmas."""
        if obligation.stage == INITIAL_STAGE:
            return self.axioms
        premise = [*self.axioms, *self._invariant]
        step = obligation.transition
        if step is not None:
            bindings = self.declare_parameters(step)
            premise.append(self.encode_formula(step.guard, bindings))
            if (
                obligation.in_post_state
            ):  # the assertions are obligations of their own, and so may be used as lemmas
                premise += [self.encode_formula(lemma.formula, bindings) for lemma in step.assertions]
        return premise

    def encode_claim(self, obligation: Obligation) -> Any:
        """Return an obligation's conclusion, evaluated in the initial state, the pre-state or the post-state."""
        step = obligation.transition
        if obligation.stage == INITIAL_STAGE:
            return self.encode_formula(obligation.claim.formula, {}, self._interpret_initial_state())
        if step is None:
            return self.encode_formula(obligation.claim.formula)
        bindings = self.declare_parameters(step)
        interpretation = (
            self.interpret_post_state(step.updates, bindings) if obligation.in_post_state else None
        )
        return self.encode_formula(obligation.claim.formula, bindings, interpretation)

    def _interpret_initial_state(self) -> Any:
        """Return the initial interpretation: a relation is empty unless it is rigid or has an initial update."""
        empty = {r: (lambda *_: z3.BoolVal(False, self.context)) for r in self.relations if not r.rigid}
        given = {u.relation: self._interpret_update(u, {}) for u in self.theory.initially}
        return {**self.relations, **empty, **given}

    def declare_parameters(self, step: TheoryTransition) -> Bindings:
        """Bind each parameter of a transition to a z3 constant."""
        return {v: self.declare_constant(v) for v in step.parameters}


@dataclass(frozen=True)
class SolverBudget:
    """The limit of a solver call: ``seconds`` of wall-clock time if given, otherwise ``rlimit`` resource units."""

    rlimit: int
    seconds: float | None = None

    def scale(self, share: float) -> SolverBudget:
        """Return a fraction of this budget."""
        seconds = None if self.seconds is None else self.seconds * share
        return SolverBudget(max(1, int(self.rlimit * share)), seconds)  # z3 reads 0 as unlimited


@dataclass(frozen=True)
class SolverResult:
    """The outcome of one solver call, with z3's model if the obligation is refuted."""

    verdict: Verdict
    seconds: float
    reason: str = ""
    # Belongs to the z3 context of the solver call.
    model: Any = None
    # Resource units consumed, as counted by z3's rlimit.
    resources: int = 0


def solve(
    encoder: Z3Encoder,
    obligation: Obligation,
    budget: SolverBudget,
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
        # Leave Ctrl-C to Python: z3 would lose an interrupt that arrives just as it finds its answer.
        solver.set("random_seed", seed, "ctrl_c", False)
        if budget.seconds is None:
            solver.set("rlimit", budget.rlimit)
        else:
            solver.set("timeout", max(1, int(budget.seconds * 1000)))
        solver.add(encoder.build_query(obligation, bounds).translate(context))
        result = _check_interruptibly(solver)
        resources = getattr(solver.statistics(), "rlimit_count", 0)
        if result == z3.unknown:
            reason = _explain_unknown(solver.reason_unknown(), budget, resources)
        elif result == z3.sat:
            model = solver.model()
    except z3.Z3Exception as error:  # for example, out of memory
        result, reason = z3.unknown, str(error)
    verdict: Verdict = "proved" if result == z3.unsat else "refuted" if result == z3.sat else "unknown"
    return SolverResult(verdict, time.monotonic() - started, reason, model, resources)


def _check_interruptibly(solver: Any) -> Any:
    """Run the solver in another thread, because Python runs no signal handler during a call into C."""
    with ThreadPoolExecutor(1) as thread:
        future = thread.submit(solver.check)
        try:
            return future.result()
        finally:
            while not future.done():  # z3 loses an interrupt that arrives before it has started
                solver.ctx.interrupt()
                wait([future], timeout=0.05)


def _explain_unknown(reason: str, budget: SolverBudget, resources: int) -> str:
    """Name the limit that stopped z3, whose own message depends on the phase in which it stopped."""
    if budget.seconds is None:
        return RESOURCE_LIMIT if resources >= budget.rlimit else reason
    return TIMEOUT if reason == "canceled" else reason
