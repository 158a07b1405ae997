"""Checks that an executable model refines a theory, by testing a forward simulation on every step in the scope.

Each step of the model maps to zero or more steps of the theory. Their guards must hold, and the two resulting states
must agree. The theory has history that the model lacks, such as past promises and the logs of ended epochs, so the
search explores pairs of a model state and a theory state. Every theory state is also checked against the invariant
and the safety properties.

Many pairs share a model state or a theory state, so each side is computed once and the search only combines the
results. The mapping's functions are memoized by the fields that they read, and must be deterministic.

A complete search shows refinement only within the model's scope, and only relative to the given mapping.
"""

from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import starmap
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from zabcheck.checker.counterexample.builder import add_lifecycle, build_trace, replay_path
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import StopSearch, read_current_memory
from zabcheck.checker.exploration.query import read_options
from zabcheck.checker.garbage_collection import collect_garbage_rarely
from zabcheck.checker.proof.finite_model import Structure
from zabcheck.checker.proof.model_states import ModelStates
from zabcheck.checker.proof.read_memo import ReadMemo
from zabcheck.checker.proof.result import RefinementResult, RefinementViolation
from zabcheck.checker.proof.theory_states import RefinementMismatch, TheoryStates
from zabcheck.checker.result import REFINEMENT_PROPERTY, Progress, StopCause, StopReason

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.proof.model_states import StepMapper
    from zabcheck.checker.proof.theory import Theory
    from zabcheck.checker.proof.theory_states import Mismatches, NamedStep

    Observer = Callable[[Any], Iterable["Expectation"]]

# Steps between polls of the time limit and the progress listener.
STEPS_PER_POLL = 256


class Expectation(Protocol):
    """A hashable condition that a model state places on one relation of the theory."""

    @property
    def relation(self) -> str:
        """The name of the relation."""

    def describe_differences(self, structure: Structure) -> Iterable[str]:
        """Describe each way in which ``structure``, which has only that relation, fails the condition."""


class Refinement(Protocol):
    """A refinement mapping from the states and steps of a model to those of a theory."""

    def start(self, theory: Theory, scope: Any) -> Structure:
        """Return the theory state from which `initial_steps` start."""

    def initial_steps(self, state: Any, /) -> Iterable[NamedStep]:
        """Return the theory steps that lead from `start` to the counterpart of an initial model state."""

    def list_step_mappers(self, scope: Any, /) -> Sequence[StepMapper]:
        """Return mappers whose results, concatenated, are the theory steps that correspond to a model step."""

    def list_observers(self, scope: Any, /) -> Iterable[Observer]:
        """Return functions that take a model state and say what a theory state must contain to agree with it."""


def check_refinement(
    problem: Problem, theory: Theory, refinement: Refinement, edges: int | None = None
) -> RefinementResult:
    """Check every model step breadth first, until the first violation or a limit.

    ``edges`` limits the number of model steps; the problem's limits on time, depth and states (pairs) also apply.
    """
    checker = _RefinementChecker(problem, theory, refinement, edges)
    return checker.run(checker.search_breadth_first)


def check_refinement_of_run(
    problem: Problem, theory: Theory, refinement: Refinement, root: State, path: Sequence[PathStep]
) -> RefinementResult:
    """Check the steps of one model run; without a violation the verdict is "incomplete"."""
    checker = _RefinementChecker(problem, theory, refinement, None)
    return checker.run(lambda: checker.check_run(root, path))


# The number of a model state, shifted by _THEORY_BITS, plus the number of a theory state.
StatePair = int
_THEORY_BITS = 32


@dataclass(eq=False, slots=True)
class _Label:
    """A sequence of theory steps to which model steps are mapped."""

    steps: tuple[NamedStep, ...]
    count: int = 0
    # By theory state: the state after the steps, if they are allowed.
    targets: dict[int, int] = field(default_factory=dict)


@dataclass(eq=False, slots=True)
class _Comparison:
    """An expectation, the index of its relation, and the ids of that relation's values that are known to meet it."""

    expectation: Expectation
    index: int
    agreeing: set[int] = field(default_factory=set)


class _Edge(NamedTuple):
    """A model step."""

    label: _Label
    target: int
    comparisons: tuple[_Comparison, ...]  # of the target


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
        self._theory_states = TheoryStates(theory, refinement.start(theory, problem.scope))
        self._model_states = ModelStates(problem.evaluator, refinement.list_step_mappers(problem.scope))
        self._observations = ReadMemo(
            partial(self._observe, f) for f in refinement.list_observers(problem.scope)
        )
        self._labels: dict[tuple[NamedStep, ...], _Label] = {}
        self._comparisons: dict[Expectation, _Comparison] = {}
        self._comparison_tuples: dict[tuple[_Comparison, ...], tuple[_Comparison, ...]] = {}
        # By model state.
        self._comparisons_of: dict[int, tuple[_Comparison, ...]] = {}
        self._edges_of: dict[int, tuple[_Edge, ...]] = {}
        # The pairs in breadth-first order.
        self._pairs = array("Q")
        self._level_sizes: list[int] = []
        self._edge_count = self._expanded = 0
        self._next_poll = 1

    def _map_root(self, root: State) -> tuple[int, int]:
        """Return the numbers of an initial model state and of the theory state that corresponds to it."""
        steps = tuple(self._refinement.initial_steps(self._problem.evaluator.load_proxy(root)))
        outcome = self._theory_states.execute(0, steps)
        if isinstance(outcome, tuple):
            raise UsageError(
                f"an initial state is unreachable in the abstract protocol: {outcome[0].description}"
            )
        return self._model_states.add(root), outcome

    def run(self, explore: Callable[[], _FailingPath | StopReason | None]) -> RefinementResult:
        """Run one of the search methods under the problem's limits and build the result."""
        try:
            with self._problem.enable_polling(self._measure_progress), collect_garbage_rarely():
                outcome = explore()
                self._edges_of.clear()  # most of the objects that the collector would traverse when it resumes
        except StopSearch as stop:
            outcome = stop.stop_reason
        failure = outcome if isinstance(outcome, _FailingPath) else None
        stop_reason = outcome if isinstance(outcome, StopReason) else None
        taken: Counter[str] = Counter()
        for label in self._labels.values():
            for name, *_ in label.steps if label.count else ():
                taken[name] += label.count
        return RefinementResult(
            model=self._problem.model.name,
            scope=read_options(self._problem.scope),
            variants=self._problem.variants,
            theory=self._theory.name,
            verdict="violated" if failure else "incomplete" if stop_reason else "holds",
            reason=str(stop_reason or ""),
            stop_reason=stop_reason,
            edges=self._edge_count,
            pairs=len(self._pairs),
            structures=len(self._theory_states.states),
            depth=len(self._level_sizes),
            taken=dict(taken),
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
        trace = add_lifecycle(evaluator, states, trace)
        if lifecycle := trace.followed:
            words = trace.steps[-1].words
            trace = replace(
                trace, followed=lifecycle.with_turning_point(len(trace.steps), words, description, "")
            )
        return RefinementViolation(str(failure.path[-1].instance), mismatches, description, trace)

    def search_breadth_first(self) -> _FailingPath | None:
        """Explore all reachable pairs of a model state and a theory state."""
        pairs, roots = self._pairs, map(self._map_root, self._problem.evaluator.initial)
        pairs.extend(dict.fromkeys(model << _THEORY_BITS | theory for model, theory in roots))
        visited, level_end, max_depth = set(pairs), 0, self._problem.options.limits.depth
        parents = array("I", range(len(pairs)))  # by position in `pairs`; an initial pair is its own parent
        for position, pair in enumerate(pairs):
            if position == level_end:
                level_end = len(pairs)
                self._level_sizes.append(level_end - position)
                if max_depth is not None and len(self._level_sizes) >= max_depth:
                    raise StopSearch(StopReason(StopCause.DEPTH_LIMIT, max_depth))
            self._expanded = position
            model, theory = divmod(pair, 1 << _THEORY_BITS)
            for edge in self._edges_of.get(model) or self._expand(model):
                outcome = self._check_step(edge, theory)
                if not isinstance(outcome, int):
                    return self._rebuild_path(parents, position, edge, outcome)
                if (successor := edge.target << _THEORY_BITS | outcome) not in visited:
                    visited.add(successor)
                    pairs.append(successor)
                    parents.append(position)
                if self._edge_count >= self._next_poll:
                    self._poll()
        return None

    def check_run(self, root: State, path: Sequence[PathStep]) -> _FailingPath | StopReason:
        """Check each step of one model run."""
        model, theory = self._map_root(root)
        states = replay_path(self._problem.evaluator, root, path)
        for i, step in enumerate(path):
            target = self._model_states.add(states[i + 1])
            edge = self._build_edge(self._model_states.map_step(model, target, step.instance), target)
            outcome = self._check_step(edge, theory)
            if isinstance(outcome, tuple):
                return _FailingPath(root, tuple(path[: i + 1]), outcome)
            model, theory = target, outcome
        return StopReason(StopCause.OTHER, detail="only one trace was checked")

    def _poll(self) -> None:
        """Report progress, and raise `StopSearch` if a limit has been reached."""
        self._next_poll = self._edge_count + STEPS_PER_POLL
        if self._max_edges is not None:
            if self._edge_count >= self._max_edges:
                raise StopSearch(f"the limit of {self._max_edges:,} steps was reached")
            self._next_poll = min(self._next_poll, self._max_edges)
        if (max_states := self._problem.options.limits.states) is not None and len(self._pairs) >= max_states:
            raise StopSearch(StopReason(StopCause.STATE_LIMIT, max_states))
        self._problem.poll()

    def _measure_progress(self) -> Progress:
        return Progress(
            seconds=self._problem.seconds,
            distinct_states=len(self._pairs),
            generated_states=self._edge_count,
            depth=len(self._level_sizes),
            frontier=len(self._pairs) - self._expanded,
            memory_bytes=read_current_memory(),
            states_by_depth=self._level_sizes,
        )

    def _expand(self, model: int) -> tuple[_Edge, ...]:
        """Return the steps of a model state, in the order of `ModelStates.list_steps`."""
        if (edges := self._edges_of.get(model)) is None:
            edges = self._edges_of[model] = tuple(starmap(self._build_edge, self._model_states.expand(model)))
        return edges

    def _build_edge(self, steps: tuple[NamedStep, ...], target: int) -> _Edge:
        if (comparisons := self._comparisons_of.get(target)) is None:
            comparisons = self._observations.evaluate(self._model_states.get_ids(target))
            comparisons = self._comparisons_of[target] = self._comparison_tuples.setdefault(
                comparisons, comparisons
            )
        label = self._labels.get(steps) or self._labels.setdefault(steps, _Label(steps))
        return _Edge(label, target, comparisons)

    def _observe(self, observer: Observer, ids: StateIds) -> Iterator[_Comparison]:
        for expectation in observer(self._model_states.load_view(ids)):
            index = self._theory_states.relation_indexes[expectation.relation]
            yield self._comparisons.setdefault(expectation, _Comparison(expectation, index))

    def _check_step(self, edge: _Edge, theory: int) -> int | Mismatches:
        """Return the theory state after a model step, or the reasons why the theory rejects the step."""
        label, _, comparisons = edge
        self._edge_count += 1
        label.count += 1
        if (target := label.targets.get(theory)) is None:
            outcome = self._theory_states.execute(theory, label.steps)
            if isinstance(outcome, tuple):
                return outcome
            target = label.targets[theory] = outcome
        ids = self._theory_states.states[target]
        for comparison in comparisons:
            if ids[comparison.index] not in comparison.agreeing:
                return tuple(self._compare(comparisons, ids)) or target
        return target

    def _compare(
        self, comparisons: Iterable[_Comparison], ids: Sequence[int]
    ) -> Iterator[RefinementMismatch]:
        """Yield the differences between a model state and a theory state, and record what agrees."""
        for comparison in comparisons:
            expectation, value_id = comparison.expectation, ids[comparison.index]
            if value_id not in comparison.agreeing:
                relations = {expectation.relation: self._theory_states.tuple_sets[value_id]}
                differences = list(
                    expectation.describe_differences(Structure(self._theory_states.domain, relations))
                )
                yield from (RefinementMismatch(text, text) for text in differences)
                if not differences:
                    comparison.agreeing.add(value_id)

    def _rebuild_path(
        self, parents: Sequence[int], position: int, edge: _Edge, mismatches: Mismatches
    ) -> _FailingPath:
        """Return the run to the pair at ``position``, followed by the rejected ``edge``."""
        path = []
        model, theory = divmod(self._pairs[position], 1 << _THEORY_BITS)
        while True:
            path.append(self._model_states.list_steps(model)[self._expand(model).index(edge)])
            if parents[position] == position:
                return _FailingPath(self._model_states.get_state(model), tuple(path[::-1]), mismatches)
            successor, position = (model, theory), parents[position]
            model, theory = divmod(self._pairs[position], 1 << _THEORY_BITS)
            edge = next(
                e for e in self._expand(model) if (e.target, e.label.targets.get(theory)) == successor
            )
