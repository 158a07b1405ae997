"""Executes a theory on numbered states, and memoizes each formula by the relations that occur in it."""

from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import compress
from operator import itemgetter, ne
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.errors import UsageError
from zabcheck.checker.proof.finite_model import Structure, resolve_step
from zabcheck.checker.proof.formula import find_relations
from zabcheck.checker.proof.formula_compiler import compile_predicate

if TYPE_CHECKING:
    from zabcheck.checker.proof.finite_model import TheoryStep, Tuples
    from zabcheck.checker.proof.theory import NamedFormula, Theory, Update

# The name of a transition, followed by the names of its arguments.
NamedStep = tuple[str, ...]
# The id of each relation's set of tuples.
RelationIds = tuple[int, ...]


class RefinementMismatch(NamedTuple):
    """A reason why the theory rejects a step, in the theory's terms and in plain words."""

    formal: str
    description: str


Mismatches = tuple[RefinementMismatch, ...]


class _Memo(NamedTuple):
    """A function of some relations, and its results by their ids."""

    get_key: Callable[[Sequence[int]], Any]
    results: dict[Any, Any]
    compute: Callable[[Sequence[int]], Any]


# A memoized formula, and the mismatch to report if it is false.
_Condition = tuple[_Memo, RefinementMismatch]


class _CompiledStep(NamedTuple):
    guards: list[_Condition]
    assertions: list[_Condition]
    updates: list[tuple[_Memo, int]]  # with the index of the relation


class TheoryStates:
    """The states of a theory that have been reached from ``start``, which has the number 0."""

    def __init__(self, theory: Theory, start: Structure) -> None:
        self._theory, self.domain = theory, start.domain
        self.relation_indexes = {name: index for index, name in enumerate(start.relations)}
        self.tuple_sets: list[Tuples] = []
        self._tuple_set_ids: dict[Tuples, int] = {}
        self.states: list[RelationIds] = [tuple(map(self._intern, start.relations.values()))]
        self._numbers = {self.states[0]: 0}
        self._steps: dict[NamedStep, _CompiledStep] = {}
        self._claims = [
            (claim, self._prepare(claim, f"{claim.name} is violated: {claim.sentence}", claim.sentence))
            for claim in (*theory.invariant, *theory.safety)
        ]
        self._list_claims = cache(self._select_claims)

    def execute(self, number: int, steps: Iterable[NamedStep]) -> int | Mismatches:
        """Return the state after ``steps``, or why they are rejected. A new state must satisfy all claims."""
        ids = list(self.states[number])
        for step in steps:
            try:
                guards, assertions, updates = self._steps.get(step) or self._compile(step)
            except UsageError:
                missing = f"the abstract protocol has no step {step[0]}({', '.join(step[1:])})"
                return (RefinementMismatch(missing, missing),)
            if mismatches := self._select_false(guards, ids) or self._select_false(assertions, ids):
                return mismatches
            before = tuple(ids)  # the updates are simultaneous
            for (get_key, results, compute), index in updates:
                if (result := results.get(key := get_key(before))) is None:
                    result = results[key] = compute(before)
                ids[index] = result
        state = tuple(ids)
        if (known := self._numbers.get(state)) is not None:
            return known
        self._numbers[state] = len(self.states)
        self.states.append(state)
        # Every source but the start has been checked, so only claims about a changed relation can be false.
        changed = tuple(map(ne, state, self.states[number])) if number else (True,) * len(state)
        return self._select_false(self._list_claims(changed), state) or len(self.states) - 1

    def _select_claims(self, changed: tuple[bool, ...]) -> list[_Condition]:
        """Return the claims that mention a relation that has changed."""
        names = set(compress(self.relation_indexes, changed))
        return [condition for claim, condition in self._claims if not names.isdisjoint(claim.relations)]

    def _select_false(self, conditions: list[_Condition], ids: Sequence[int]) -> Mismatches:
        """Return the mismatch of each condition that is false."""
        mismatches: Mismatches = ()
        for (get_key, results, compute), mismatch in conditions:
            if (holds := results.get(key := get_key(ids))) is None:
                holds = results[key] = compute(ids)
            if not holds:
                mismatches += (mismatch,)
        return mismatches

    def _compile(self, named: NamedStep) -> _CompiledStep:
        """Resolve a step and create its memos; raise `UsageError` for an unknown individual."""
        step = resolve_step(self._theory, self.domain, named[0], named[1:])
        transition, call = step.transition, step.format_call(self.domain)

        def prepare(formula: NamedFormula, formal: str) -> _Condition:
            template = self._theory.mistakes.get(formula.name)
            plain = template.format_map(step.name_arguments(self.domain)) if template else formal
            return self._prepare(formula, formal, plain, step)

        def memoize(update: Update) -> _Memo:
            return self._memoize(
                {relation.name for relation in (update.relation, *find_relations(update.value))},
                lambda relations: self._intern(step.apply_update(update, Structure(self.domain, relations))),
            )

        compiled = self._steps[named] = _CompiledStep(
            [
                prepare(g, f"guard '{g.name}' of {call} is false. {transition.sentence}")
                for g in transition.guards
            ],
            [prepare(a, f"{call} violates {a.name}: {a.sentence}") for a in transition.assertions],
            [(memoize(update), self.relation_indexes[r.name]) for r, update in transition.updates.items()],
        )
        return compiled

    def _prepare(
        self, formula: NamedFormula, formal: str, plain: str, step: TheoryStep | None = None
    ) -> _Condition:
        """Memoize a formula that is closed, or whose free variables are the parameters of ``step``."""
        parameters, arguments = (step.transition.parameters, step.arguments) if step else ((), ())
        predicate, fixed = (
            compile_predicate(formula.formula, parameters),
            (self.domain.functions, self.domain.ranges()),
        )
        memo = self._memoize(formula.relations, lambda relations: predicate(relations, *fixed, *arguments))
        return memo, RefinementMismatch(formal, plain)

    def _memoize(self, relations: Iterable[str], compute: Callable[[dict[str, Tuples]], Any]) -> _Memo:
        """Return a memo of ``compute``, which gets only the named relations and so cannot depend on others."""
        indexes = {name: self.relation_indexes[name] for name in relations}
        return _Memo(
            itemgetter(*indexes.values()) if indexes else lambda _: (),
            {},
            lambda ids: compute({name: self.tuple_sets[ids[index]] for name, index in indexes.items()}),
        )

    def _intern(self, tuples: Tuples) -> int:
        if (known := self._tuple_set_ids.setdefault(tuples, len(self.tuple_sets))) == len(self.tuple_sets):
            self.tuple_sets.append(tuples)
        return known
