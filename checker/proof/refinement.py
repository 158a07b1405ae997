"""Checks that an executable model refines a theory, by testing a forward simulation on every step in the scope.

Each step of the model maps to zero or more steps of the theory. Their guards must hold, and the two resulting states
must agree. The theory has history that the model lacks, such as past promises and the logs of ended epochs, so the
search explores pairs of a model state and a theory state. Every theory state is also checked against the invariant
and the safety properties.

A complete search shows refinement only within the model's scope, and only relative to the given mapping.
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
from zabcheck.checker.result import Progress, StopCause, StopReason

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.proof.finite_model import Structure, TheoryStep
    from zabcheck.checker.proof.theory import NamedFormula, Theory

REFINEMENT_PROPERTY = "Refinement"


class Refinement(Protocol):
    """A refinement mapping from the states and steps of a model to those of a theory."""

    def start(self, theory: Theory, scope: Any) -> Structure:
        """Return the theory state from which `initial_steps` start."""

    def initial_steps(self, state: Any, /) -> Iterable[tuple[str, ...]]:
        """Return the theory steps that lead from `start` to the counterpart of an initial model state."""

    def steps(self, before: Any, after: Any, instance: Instance) -> Iterable[tuple[str, ...]]:
        """Return the theory steps that correspond to a model step, each as a transition name and argument names."""

    def differences(self, state: Any, structure: Structure) -> list[str]:
        """Describe each way in which a model state and a theory state disagree."""


def check_refinement(
    problem: Problem, theory: Theory, refinement: Refinement, edges: int | None = None
) -> RefinementResult:
    """Check every model step breadth first, until the first violation or a limit.

    ``edges`` limits the number of model steps; the problem's time limit also applies.
    """
    checker = _RefinementChecker(problem, theory, refinement, edges)
    return checker.run(checker.search_breadth_first)


def check_refinement_randomly(
    problem: Problem, theory: Theory, refinement: Refinement, edges: int
) -> RefinementResult:
    """Check ``edges`` steps of random walks, which reach deep states sooner but can never establish refinement."""
    checker = _RefinementChecker(problem, theory, refinement, edges)
    return checker.run(lambda: checker.walk_randomly(Random(0)))


def check_refinement_of_run(
    problem: Problem, theory: Theory, refinement: Refinement, root: State, path: Sequence[PathStep]
) -> RefinementResult:
    """Check the steps of one model run; without a violation the verdict is "incomplete"."""
    checker = _RefinementChecker(problem, theory, refinement, None)
    return checker.run(lambda: checker.check_run(root, path))


# The value ids of a model state, and the id of a theory state.
StatePair = tuple["StateIds", int]


class RefinementMismatch(NamedTuple):
    """A reason why the theory rejects a step, in the theory's terms and in plain words."""

    formal: str
    description: str


@dataclass(frozen=True)
class _FailingPath:
    """A model run whose last step the theory rejects."""

    root: State
    path: tuple[PathStep, ...]
    mismatches: tuple[RefinementMismatch, ...]


class _RefinementChecker:
    """Runs a model and a theory in lockstep.

    Each search method returns a `_FailingPath`, or else the reason why it is incomplete; None means complete.
    """

    def __init__(
        self,
        problem: Problem,
        theory: Theory,
        refinement: Refinement,
        max_edges: int | None,
    ) -> None:
        self._problem, self._theory, self._refinement = problem, theory, refinement
        self._max_edges = max_edges
        self._memoized = MemoizedEvaluator(problem.evaluator)
        self._before, self._after = DirectAccessor(problem.schema), DirectAccessor(problem.schema)
        self._before_view = problem.schema.build_proxy(ReadOnlyAccessor(self._before))
        self._after_view = problem.schema.build_proxy(ReadOnlyAccessor(self._after))
        self._structures: list[Structure] = []
        self._structure_ids: dict[tuple[Any, ...], int] = {}
        self._step_cache: dict[
            tuple[int, tuple[tuple[str, ...], ...]], tuple[tuple[RefinementMismatch, ...], int]
        ] = {}
        self._claim_cache: dict[tuple[Any, ...], bool] = {}
        self._parents: dict[StatePair, tuple[StatePair, PathStep] | None] = {}
        self._level_sizes: list[int] = []
        self._edges = self._frontier_size = 0
        self._transition_counts: dict[str, int] = {}
        self._start_id = self._intern_structure(refinement.start(theory, problem.scope))

    def _map_root(self, root: State) -> int:
        """Return the id of the theory state that corresponds to an initial model state."""
        steps = tuple(self._refinement.initial_steps(self._problem.evaluator.load_proxy(root)))
        mismatches, structure_id = self._apply_theory_steps(self._start_id, steps)
        if mismatches:
            raise UsageError(
                f"an initial state is unreachable in the abstract protocol: {mismatches[0].description}"
            )
        return structure_id

    def run(self, explore: Callable[[], _FailingPath | StopReason | None]) -> RefinementResult:
        """Run one of the search methods under the problem's limits and build the result."""
        try:
            with self._problem.enable_polling(self._measure_progress):
                outcome = explore()
        except StopSearch as stop:
            outcome = stop.stop_reason
        failure = outcome if isinstance(outcome, _FailingPath) else None
        stop_reason = outcome if isinstance(outcome, StopReason) else None
        return RefinementResult(
            model=self._problem.model.name,
            scope={
                f.name: getattr(self._problem.scope, f.name) for f in list_options(type(self._problem.scope))
            },
            variants=self._problem.variants,
            theory=self._theory.name,
            verdict="violated" if failure else "incomplete" if stop_reason else "holds",
            reason=str(stop_reason or ""),
            stop_reason=stop_reason,
            edges=self._edges,
            pairs=len(self._parents),
            structures=len(self._structures),
            taken=self._transition_counts,
            misstep=self._build_violation(failure) if failure else None,
            seconds=self._problem.seconds,
        )

    def _build_violation(self, failure: _FailingPath) -> RefinementViolation:
        """Replay a failing path and return it as a violation with a trace."""
        evaluator = self._problem.evaluator
        states = replay_path(evaluator, failure.root, failure.path)
        mismatches, description = (
            tuple(item.formal for item in failure.mismatches),
            failure.mismatches[0].description,
        )
        trace = replace(
            build_trace(evaluator, states, failure.path), property=REFINEMENT_PROPERTY, clause=description
        )
        if lifecycle := build_lifecycle(evaluator, states, trace):
            words = trace.steps[-1].words
            trace = replace(
                trace, followed=lifecycle.with_turning_point(len(trace.steps), words, description, "")
            )
        return RefinementViolation(str(failure.path[-1].instance), mismatches, description, trace)

    def search_breadth_first(self) -> _FailingPath | None:
        """Explore all reachable pairs of a model state and a theory state."""
        roots = self._problem.evaluator.initial
        frontier: deque[StatePair] = deque(
            (self._memoized.intern_state(root), self._map_root(root)) for root in roots
        )
        self._parents = dict.fromkeys(frontier)
        while frontier:
            self._level_sizes.append(len(frontier))
            for _ in range(len(frontier)):
                pair = frontier.popleft()
                for step, after, mismatches, structure_id in self._expand(*pair):
                    if mismatches:
                        root, path = self._rebuild_path(pair)
                        return _FailingPath(root, (*path, step), mismatches)
                    if (after, structure_id) not in self._parents:
                        self._parents[after, structure_id] = pair, step
                        frontier.append((after, structure_id))
                    self._frontier_size = len(frontier)
                    self._poll()
        return None

    def walk_randomly(self, random: Random) -> _FailingPath:
        """Take random walks from an initial to a terminal state, until a violation or a limit."""
        while True:
            root = random.choice(self._problem.evaluator.initial)
            state, structure_id, path = (
                self._memoized.intern_state(root),
                self._map_root(root),
                list[PathStep](),
            )
            while options := list(self._memoized.successors(state)):
                step, after = random.choice(options)
                path.append(step)
                before, state = state, after
                mismatches, structure_id = self._check_step(
                    self._memoized.decode_state(before),
                    self._memoized.decode_state(after),
                    step.instance,
                    structure_id,
                )
                if mismatches:
                    return _FailingPath(root, tuple(path), mismatches)
                self._poll()

    def check_run(self, root: State, path: Sequence[PathStep]) -> _FailingPath | StopReason:
        """Check each step of one model run."""
        structure_id = self._map_root(root)
        states = replay_path(self._problem.evaluator, root, path)
        for i, step in enumerate(path):
            mismatches, structure_id = self._check_step(states[i], states[i + 1], step.instance, structure_id)
            if mismatches:
                return _FailingPath(root, tuple(path[: i + 1]), mismatches)
        return StopReason(StopCause.OTHER, detail="only one trace was checked")

    def _poll(self) -> None:
        """Report progress, and raise `StopSearch` if a limit has been reached."""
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
        self, ids: StateIds, structure_id: int
    ) -> Iterator[tuple[PathStep, StateIds, tuple[RefinementMismatch, ...], int]]:
        """Yield each model step from a pair, with the successor, the mismatches and the resulting theory state's id."""
        state = self._memoized.decode_state(ids)
        for step, after in self._memoized.successors(ids):
            yield (
                step,
                after,
                *self._check_step(state, self._memoized.decode_state(after), step.instance, structure_id),
            )

    def _check_step(
        self, before: State, after: State, instance: Instance, structure_id: int
    ) -> tuple[tuple[RefinementMismatch, ...], int]:
        """Map a model step to the theory; return its mismatches and the id of the resulting theory state."""
        self._edges += 1
        self._before.values, self._after.values = list(before), list(after)
        steps = tuple(self._refinement.steps(self._before_view, self._after_view, instance))
        for name, *_ in steps:
            self._transition_counts[name] = self._transition_counts.get(name, 0) + 1
        if (structure_id, steps) not in self._step_cache:
            self._step_cache[structure_id, steps] = self._apply_theory_steps(structure_id, steps)
        mismatches, target_id = self._step_cache[structure_id, steps]
        if not mismatches:
            differences = self._refinement.differences(self._after_view, self._structures[target_id])
            mismatches = tuple(RefinementMismatch(item, item) for item in differences)
        return mismatches, target_id

    def _apply_theory_steps(
        self, structure_id: int, steps: Iterable[tuple[str, ...]]
    ) -> tuple[tuple[RefinementMismatch, ...], int]:
        """Execute theory steps from a state; return any mismatches and the id of the resulting state."""
        structure = self._structures[structure_id]
        for name, *arguments in steps:
            try:
                step = resolve_step(self._theory, structure.domain, name, arguments)
            except UsageError:
                missing = f"the abstract protocol has no step {name}({', '.join(arguments)})"
                return (RefinementMismatch(missing, missing),), structure_id
            if failure := _check_guards_and_assertions(self._theory, structure, step):
                return failure, structure_id
            structure = step.apply_to(structure)
        return tuple(self._check_claims(structure)), self._intern_structure(structure)

    def _check_claims(self, structure: Structure) -> list[RefinementMismatch]:
        """Return the invariant conjuncts and safety properties that are false; a state seen before is skipped."""
        if self._structure_key(structure) in self._structure_ids:
            return []
        claims = (*self._theory.invariant, *self._theory.safety)
        return [
            RefinementMismatch(f"{claim.name} is violated: {claim.sentence}", claim.sentence)
            for claim in claims
            if not self._holds(claim, structure)
        ]

    def _holds(self, claim: NamedFormula, structure: Structure) -> bool:
        """Evaluate a claim, memoized on the values of the relations that it mentions."""
        key = (claim.name, *(structure.relations[name] for name in claim.relations))
        known = self._claim_cache.get(key)
        if known is None:
            known = self._claim_cache[key] = structure.holds(claim.formula)
        return known

    @staticmethod
    def _structure_key(structure: Structure) -> tuple[Any, ...]:
        return tuple(structure.relations.values())

    def _intern_structure(self, structure: Structure) -> int:
        """Return the id of a theory state, assigning the next id if the state is new."""
        structure_id = self._structure_ids.setdefault(self._structure_key(structure), len(self._structures))
        if structure_id == len(self._structures):
            self._structures.append(structure)
        return structure_id

    def _rebuild_path(self, pair: StatePair) -> tuple[State, list[PathStep]]:
        """Return the initial model state and the steps that lead to a pair."""
        path = []
        while (parent := self._parents[pair]) is not None:
            pair, step = parent
            path.append(step)
        return self._memoized.decode_state(pair[0]), path[::-1]


def _check_guards_and_assertions(
    theory: Theory, structure: Structure, step: TheoryStep
) -> tuple[RefinementMismatch, ...]:
    """Return a mismatch for each false guard of a theory step or, if it is enabled, for each false assertion."""
    transition, names = step.transition, step.name_arguments(structure.domain)
    call = step.format_call(structure.domain)

    def make_mismatch(name: str, formal: str) -> RefinementMismatch:
        mistake = theory.mistakes.get(name)
        return RefinementMismatch(formal, mistake.format_map(names) if mistake else formal)

    if false_guards := step.find_false(structure, transition.guards):
        return tuple(
            make_mismatch(guard, f"guard '{guard}' of {call} is false. {transition.sentence}")
            for guard in false_guards
        )
    broken = step.find_false(structure, transition.assertions)
    return tuple(
        make_mismatch(claim.name, f"{call} violates {claim.name}: {claim.sentence}")
        for claim in transition.assertions
        if claim.name in broken
    )
