"""Refinement: a model does only what a theory allows. This is a forward simulation, checked edge by edge.

A run of the model is followed by a run of the theory. Each step of the model is mapped to steps of the theory, perhaps
none; their guards must be true, and afterwards the two states must agree. What the theory remembers and the model does
not (who promised what, the history of an epoch that has ended) is carried along, so what is explored are pairs of
states. Every state of the theory that is met is held against its invariant and its safety.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, replace
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from zabcheck.checker.counterexample.builder import build_trace, replay_path
from zabcheck.checker.counterexample.lifecycle import build_lifecycle
from zabcheck.checker.dsl.scope import list_options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import DirectAccessor, PathStep, ReadOnlyAccessor
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.exploration.problem import StopSearch, read_current_memory
from zabcheck.checker.proof.finite_model import resolve_step
from zabcheck.checker.proof.result import RefinementResult, RefinementViolation
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.proof.finite_model import Structure, TheoryStep
    from zabcheck.checker.proof.theory import NamedFormula, Theory

REFINEMENT_PROPERTY = "Refinement"


class Refinement(Protocol):
    """A mapping of the states and steps of a model to those of a theory."""

    def start(self, theory: Theory, scope: Any) -> Structure:
        """The state of the theory from which `initial_steps` begin."""

    def initial_steps(self, state: Any, /) -> Iterable[tuple[str, ...]]:
        """The steps of the theory that lead from `start` to an initial state of the model."""

    def steps(self, before: Any, after: Any, instance: Instance) -> Iterable[tuple[str, ...]]:
        """The steps of the theory that a step of the model is, each a transition and the names of its arguments."""

    def differences(self, state: Any, structure: Structure) -> list[str]:
        """In what a state of the model and one of the theory disagree."""


def check_refinement(
    problem: Problem, theory: Theory, refinement: Refinement, edges: int | None = None
) -> RefinementResult:
    """Follow every step of the model, breadth first, to the end, to the first that is wrong, or to a limit.

    The limits are so many ``edges``, which are steps of the model, and the seconds that the problem has.
    """
    check = _RefinementChecker(problem, theory, refinement, edges)
    return check.run(check.search_breadth_first)


def check_refinement_randomly(
    problem: Problem, theory: Theory, refinement: Refinement, edges: int
) -> RefinementResult:
    """Follow random walks through the model for so many steps; they get deeper sooner, and are never complete."""
    check = _RefinementChecker(problem, theory, refinement, edges)
    return check.run(lambda: check.walk_randomly(Random(0)))


def check_refinement_of_run(
    problem: Problem, theory: Theory, refinement: Refinement, root: State, path: Sequence[PathStep]
) -> RefinementResult:
    """Follow one run of the model, to its end or to the first step that is wrong; this is never complete."""
    check = _RefinementChecker(problem, theory, refinement, None)
    return check.run(lambda: check.check_run(root, path))


StatePair = tuple["StateIds", int]
"""a state of the model, by the numbers of its values, and the number of a state of the theory"""


class Mismatch(NamedTuple):
    """A fault of a step: in the terms of the theory, and as a sentence."""

    formal: str
    description: str


@dataclass(frozen=True)
class _FailingPath:
    root: State
    path: tuple[PathStep, ...]
    reasons: tuple[Mismatch, ...]


class _RefinementChecker:
    def __init__(
        self,
        problem: Problem,
        theory: Theory,
        refinement: Refinement,
        most_edges: int | None,
    ) -> None:
        self._problem, self._theory, self._refinement = problem, theory, refinement
        self._max_edges = most_edges
        self._memoized = MemoizedEvaluator(problem.evaluator)
        self._before, self._after = DirectAccessor(problem.schema), DirectAccessor(problem.schema)
        self._before_view = problem.schema.build_proxy(ReadOnlyAccessor(self._before))
        self._after_view = problem.schema.build_proxy(ReadOnlyAccessor(self._after))
        self._structures: list[Structure] = []
        self._structure_ids: dict[tuple[Any, ...], int] = {}
        self._step_cache: dict[tuple[int, tuple[tuple[str, ...], ...]], tuple[tuple[Mismatch, ...], int]] = {}
        self._claim_cache: dict[tuple[Any, ...], bool] = {}
        self._parents: dict[StatePair, tuple[StatePair, PathStep] | None] = {}
        self._level_sizes: list[int] = []
        self._edges = self._frontier_size = 0
        self._transition_counts: dict[str, int] = {}
        self._start_id = self._intern_structure(refinement.start(theory, problem.scope))

    def _map_root(self, root: State) -> int:
        """Return the number of the theory's state that corresponds to an initial state."""
        steps = tuple(self._refinement.initial_steps(self._problem.evaluator.load_proxy(root)))
        reasons, number = self._apply_theory_steps(self._start_id, steps)
        if reasons:
            raise UsageError(f"the proved protocol cannot reach an initial state: {reasons[0].description}")
        return number

    def run(self, explore: Callable[[], _FailingPath | str]) -> RefinementResult:
        """The result of an exploration, which returns a wrong step, the reason why it is not complete, or nothing."""
        outcome: _FailingPath | str
        try:
            with self._problem.enable_polling(self._measure_progress):
                outcome = explore()
        except StopSearch as why:
            outcome = why.reason
        wrong = outcome if isinstance(outcome, _FailingPath) else None
        return RefinementResult(
            model=self._problem.model.name,
            scope={
                f.name: getattr(self._problem.scope, f.name) for f in list_options(type(self._problem.scope))
            },
            variants=self._problem.variants,
            theory=self._theory.name,
            verdict="violated" if wrong else "incomplete" if outcome else "holds",
            reason=outcome if isinstance(outcome, str) else "",
            edges=self._edges,
            pairs=len(self._parents),
            structures=len(self._structures),
            taken=self._transition_counts,
            misstep=self._build_violation(wrong) if wrong else None,
            seconds=self._problem.seconds,
        )

    def _build_violation(self, wrong: _FailingPath) -> RefinementViolation:
        evaluator = self._problem.evaluator
        states = replay_path(evaluator, wrong.root, wrong.path)
        reasons, plain = tuple(each.formal for each in wrong.reasons), wrong.reasons[0].description
        trace = replace(
            build_trace(evaluator, states, wrong.path), property=REFINEMENT_PROPERTY, clause=plain
        )
        if course := build_lifecycle(evaluator, states, trace):
            words = trace.steps[-1].words
            trace = replace(trace, followed=course.with_turning_point(len(trace.steps), words, plain, ""))
        return RefinementViolation(str(wrong.path[-1].instance), reasons, plain, trace)

    def search_breadth_first(self) -> _FailingPath | str:
        """Explore pairs."""
        roots = self._problem.evaluator.initial
        frontier: deque[StatePair] = deque(
            (self._memoized.intern_state(root), self._map_root(root)) for root in roots
        )
        self._parents = dict.fromkeys(frontier)
        while frontier:
            self._level_sizes.append(len(frontier))
            for _ in range(len(frontier)):
                pair = frontier.popleft()
                for step, after, reasons, number in self._expand(*pair):
                    if reasons:
                        root, path = self._rebuild_path(pair)
                        return _FailingPath(root, (*path, step), reasons)
                    if (after, number) not in self._parents:
                        self._parents[after, number] = pair, step
                        frontier.append((after, number))
                    self._frontier_size = len(frontier)
                    self._poll()
        return ""

    def walk_randomly(self, random: Random) -> _FailingPath | str:
        """Walk from an initial state until there is no step, again and again."""
        while True:
            root = random.choice(self._problem.evaluator.initial)
            state, number, path = self._memoized.intern_state(root), self._map_root(root), list[PathStep]()
            while options := list(self._memoized.successors(state)):
                step, after = random.choice(options)
                path.append(step)
                before, state = state, after
                reasons, number = self._check_step(
                    self._memoized.decode_state(before),
                    self._memoized.decode_state(after),
                    step.instance,
                    number,
                )
                if reasons:
                    return _FailingPath(root, tuple(path), reasons)
                self._poll()

    def check_run(self, root: State, path: Sequence[PathStep]) -> _FailingPath | str:
        """Follow a run."""
        number = self._map_root(root)
        states = replay_path(self._problem.evaluator, root, path)
        for i, step in enumerate(path):
            reasons, number = self._check_step(states[i], states[i + 1], step.instance, number)
            if reasons:
                return _FailingPath(root, tuple(path[: i + 1]), reasons)
        return "only one run was followed"

    def _poll(self) -> None:
        """Keep the limits, and let the listener speak."""
        if self._max_edges is not None and self._edges >= self._max_edges:
            raise StopSearch(f"the limit of {self._max_edges:,} steps was reached")
        self._problem.poll()

    def _measure_progress(self) -> Progress:
        return Progress(
            seconds=self._problem.seconds,
            distinct_states=len(self._parents),
            generated_states=self._edges,
            depth=len(self._level_sizes),
            frontier=self._frontier_size,
            memory_bytes=read_current_memory(),
            states_by_depth=self._level_sizes,
        )

    def _expand(
        self, ids: StateIds, number: int
    ) -> Iterator[tuple[PathStep, StateIds, tuple[Mismatch, ...], int]]:
        """The steps of a pair, each with what it leads to, and what is wrong with it."""
        state = self._memoized.decode_state(ids)
        for step, after in self._memoized.successors(ids):
            yield (
                step,
                after,
                *self._check_step(state, self._memoized.decode_state(after), step.instance, number),
            )

    def _check_step(
        self, before: State, after: State, instance: Instance, number: int
    ) -> tuple[tuple[Mismatch, ...], int]:
        """The faults of a step, if it has any, and the number of the state of the theory that it leads to."""
        self._edges += 1
        self._before.values, self._after.values = list(before), list(after)
        steps = tuple(self._refinement.steps(self._before_view, self._after_view, instance))
        for name, *_ in steps:
            self._transition_counts[name] = self._transition_counts.get(name, 0) + 1
        if (number, steps) not in self._step_cache:
            self._step_cache[number, steps] = self._apply_theory_steps(number, steps)
        reasons, reached = self._step_cache[number, steps]
        if not reasons:
            differences = self._refinement.differences(self._after_view, self._structures[reached])
            reasons = tuple(Mismatch(each, each) for each in differences)
        return reasons, reached

    def _apply_theory_steps(
        self, number: int, steps: Iterable[tuple[str, ...]]
    ) -> tuple[tuple[Mismatch, ...], int]:
        """Take steps of the theory; if one cannot be taken, or leads out of the invariant, say why."""
        structure = self._structures[number]
        for name, *arguments in steps:
            try:
                step = resolve_step(self._theory, structure.domain, name, arguments)
            except UsageError:
                missing = f"the protocol does not have the step {name}({', '.join(arguments)})"
                return (Mismatch(missing, missing),), number
            if wrong := _check_guards_and_assertions(self._theory, structure, step):
                return wrong, number
            structure = step.apply_to(structure)
        return tuple(self._check_claims(structure)), self._intern_structure(structure)

    def _check_claims(self, structure: Structure) -> list[Mismatch]:
        """The conjuncts and properties that are false in a state of the theory."""
        if self._structure_key(structure) in self._structure_ids:
            return []
        claims = (*self._theory.invariant, *self._theory.safety)
        return [
            Mismatch(f"{claim.name} is false: {claim.sentence}", claim.sentence)
            for claim in claims
            if not self._holds(claim, structure)
        ]

    def _holds(self, claim: NamedFormula, structure: Structure) -> bool:
        """True if a formula is; states that differ only in relations of which it does not speak share the answer."""
        key = (claim.name, *(structure.relations[name] for name in claim.relations))
        known = self._claim_cache.get(key)
        if known is None:
            known = self._claim_cache[key] = structure.holds(claim.formula)
        return known

    @staticmethod
    def _structure_key(structure: Structure) -> tuple[Any, ...]:
        return tuple(structure.relations.values())

    def _intern_structure(self, structure: Structure) -> int:
        number = self._structure_ids.setdefault(self._structure_key(structure), len(self._structures))
        if number == len(self._structures):
            self._structures.append(structure)
        return number

    def _rebuild_path(self, pair: StatePair) -> tuple[State, list[PathStep]]:
        """The initial state and the steps that lead to a pair."""
        path = []
        while (parent := self._parents[pair]) is not None:
            pair, step = parent
            path.append(step)
        return self._memoized.decode_state(pair[0]), path[::-1]


def _check_guards_and_assertions(
    theory: Theory, structure: Structure, step: TheoryStep
) -> tuple[Mismatch, ...]:
    """The guards that keep a step of the theory from being taken, or else the assertions that it breaks."""
    transition, names = step.transition, step.name_arguments(structure.domain)
    shown = step.format_call(structure.domain)

    def reason(name: str, formal: str) -> Mismatch:
        mistake = theory.mistakes.get(name)
        return Mismatch(formal, mistake.format_map(names) if mistake else formal)

    if closed := step.find_false(structure, transition.guards):
        return tuple(reason(guard, f"{shown} needs “{guard}”: {transition.sentence}") for guard in closed)
    broken = step.find_false(structure, transition.assertions)
    return tuple(
        reason(claim.name, f"{shown} breaks {claim.name}: {claim.sentence}")
        for claim in transition.assertions
        if claim.name in broken
    )
