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

from zabcheck.checker.counterexample.builder import replay, told
from zabcheck.checker.counterexample.lifecycle import followed
from zabcheck.checker.dsl.scope import options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import PlainTree, ReadOnly, Taken
from zabcheck.checker.evaluation.memoized import Remembering
from zabcheck.checker.exploration.problem import Stop, current_memory
from zabcheck.checker.proof.finite_model import taken
from zabcheck.checker.proof.result import Misstep, RefinementResult
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import Ids
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.proof.finite_model import Structure, TheoryStep
    from zabcheck.checker.proof.theory import Named, Theory

CLAIM = "Refinement"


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
    check = _Check(problem, theory, refinement, edges)
    return check.conclude(check.breadth_first)


def walk_refinement(problem: Problem, theory: Theory, refinement: Refinement, edges: int) -> RefinementResult:
    """Follow random walks through the model for so many steps; they get deeper sooner, and are never complete."""
    check = _Check(problem, theory, refinement, edges)
    return check.conclude(lambda: check.walk(Random(0)))


def follow_run(
    problem: Problem, theory: Theory, refinement: Refinement, root: State, path: Sequence[Taken]
) -> RefinementResult:
    """Follow one run of the model, to its end or to the first step that is wrong; this is never complete."""
    check = _Check(problem, theory, refinement, None)
    return check.conclude(lambda: check.follow(root, path))


Pair = tuple["Ids", int]
"""a state of the model, by the numbers of its values, and the number of a state of the theory"""


class Reason(NamedTuple):
    """A fault of a step: in the terms of the theory, and as a sentence."""

    formal: str
    plain: str


@dataclass(frozen=True)
class _Wrong:
    root: State
    path: tuple[Taken, ...]
    reasons: tuple[Reason, ...]


class _Check:
    def __init__(
        self,
        problem: Problem,
        theory: Theory,
        refinement: Refinement,
        most_edges: int | None,
    ) -> None:
        self._problem, self._theory, self._refinement = problem, theory, refinement
        self._most_edges = most_edges
        self._known = Remembering(problem.evaluator)
        self._before, self._after = PlainTree(problem.shape), PlainTree(problem.shape)
        self._before_view = problem.shape.view(ReadOnly(self._before))
        self._after_view = problem.shape.view(ReadOnly(self._after))
        self._structures: list[Structure] = []
        self._numbers: dict[tuple[Any, ...], int] = {}
        self._steps: dict[tuple[int, tuple[tuple[str, ...], ...]], tuple[tuple[Reason, ...], int]] = {}
        self._truths: dict[tuple[Any, ...], bool] = {}
        self._parents: dict[Pair, tuple[Pair, Taken] | None] = {}
        self._levels: list[int] = []
        self._edges = self._waiting = 0
        self._taken: dict[str, int] = {}
        self._start = self._number(refinement.start(theory, problem.scope))

    def _map_root(self, root: State) -> int:
        """Return the number of the theory's state that corresponds to an initial state."""
        steps = tuple(self._refinement.initial_steps(self._problem.evaluator.view(root)))
        reasons, number = self._take(self._start, steps)
        if reasons:
            raise UsageError(f"the proved protocol cannot reach an initial state: {reasons[0].plain}")
        return number

    def conclude(self, explore: Callable[[], _Wrong | str]) -> RefinementResult:
        """The result of an exploration, which returns a wrong step, the reason why it is not complete, or nothing."""
        outcome: _Wrong | str
        try:
            with self._problem.watched(self._progress):
                outcome = explore()
        except Stop as why:
            outcome = why.reason
        wrong = outcome if isinstance(outcome, _Wrong) else None
        return RefinementResult(
            model=self._problem.model.name,
            scope={f.name: getattr(self._problem.scope, f.name) for f in options(type(self._problem.scope))},
            variants=self._problem.variants,
            theory=self._theory.name,
            verdict="violated" if wrong else "incomplete" if outcome else "holds",
            reason=outcome if isinstance(outcome, str) else "",
            edges=self._edges,
            pairs=len(self._parents),
            structures=len(self._structures),
            taken=self._taken,
            misstep=self._misstep(wrong) if wrong else None,
            seconds=self._problem.seconds,
        )

    def _misstep(self, wrong: _Wrong) -> Misstep:
        evaluator = self._problem.evaluator
        states = replay(evaluator, wrong.root, wrong.path)
        reasons, plain = tuple(each.formal for each in wrong.reasons), wrong.reasons[0].plain
        trace = replace(told(evaluator, states, wrong.path), property=CLAIM, clause=plain)
        if course := followed(evaluator, states, trace):
            words = trace.steps[-1].words
            trace = replace(trace, followed=course.turning_at(len(trace.steps), words, plain, ""))
        return Misstep(str(wrong.path[-1].instance), reasons, plain, trace)

    def breadth_first(self) -> _Wrong | str:
        """Explore pairs."""
        roots = self._problem.evaluator.initial
        frontier: deque[Pair] = deque((self._known.ids_of(root), self._map_root(root)) for root in roots)
        self._parents = dict.fromkeys(frontier)
        while frontier:
            self._levels.append(len(frontier))
            for _ in range(len(frontier)):
                pair = frontier.popleft()
                for step, after, reasons, number in self._expand(*pair):
                    if reasons:
                        root, path = self._path(pair)
                        return _Wrong(root, (*path, step), reasons)
                    if (after, number) not in self._parents:
                        self._parents[after, number] = pair, step
                        frontier.append((after, number))
                    self._waiting = len(frontier)
                    self._pause()
        return ""

    def walk(self, random: Random) -> _Wrong | str:
        """Walk from an initial state until there is no step, again and again."""
        while True:
            root = random.choice(self._problem.evaluator.initial)
            state, number, path = self._known.ids_of(root), self._map_root(root), list[Taken]()
            while options := list(self._known.steps(state)):
                step, after = random.choice(options)
                path.append(step)
                before, state = state, after
                reasons, number = self._follow(
                    self._known.state_of(before), self._known.state_of(after), step.instance, number
                )
                if reasons:
                    return _Wrong(root, tuple(path), reasons)
                self._pause()

    def follow(self, root: State, path: Sequence[Taken]) -> _Wrong | str:
        """Follow a run."""
        number = self._map_root(root)
        states = replay(self._problem.evaluator, root, path)
        for i, step in enumerate(path):
            reasons, number = self._follow(states[i], states[i + 1], step.instance, number)
            if reasons:
                return _Wrong(root, tuple(path[: i + 1]), reasons)
        return "only one run was followed"

    def _pause(self) -> None:
        """Keep the limits, and let the listener speak."""
        if self._most_edges is not None and self._edges >= self._most_edges:
            raise Stop(f"the limit of {self._most_edges:,} steps was reached")
        self._problem.pause()

    def _progress(self) -> Progress:
        return Progress(
            seconds=self._problem.seconds,
            distinct_states=len(self._parents),
            generated_states=self._edges,
            depth=len(self._levels),
            frontier=self._waiting,
            memory_bytes=current_memory(),
            states_by_depth=self._levels,
        )

    def _expand(self, ids: Ids, number: int) -> Iterator[tuple[Taken, Ids, tuple[Reason, ...], int]]:
        """The steps of a pair, each with what it leads to, and what is wrong with it."""
        state = self._known.state_of(ids)
        for step, after in self._known.steps(ids):
            yield step, after, *self._follow(state, self._known.state_of(after), step.instance, number)

    def _follow(
        self, before: State, after: State, instance: Instance, number: int
    ) -> tuple[tuple[Reason, ...], int]:
        """The faults of a step, if it has any, and the number of the state of the theory that it leads to."""
        self._edges += 1
        self._before.values, self._after.values = list(before), list(after)
        steps = tuple(self._refinement.steps(self._before_view, self._after_view, instance))
        for name, *_ in steps:
            self._taken[name] = self._taken.get(name, 0) + 1
        if (number, steps) not in self._steps:
            self._steps[number, steps] = self._take(number, steps)
        reasons, reached = self._steps[number, steps]
        if not reasons:
            differences = self._refinement.differences(self._after_view, self._structures[reached])
            reasons = tuple(Reason(each, each) for each in differences)
        return reasons, reached

    def _take(self, number: int, steps: Iterable[tuple[str, ...]]) -> tuple[tuple[Reason, ...], int]:
        """Take steps of the theory; if one cannot be taken, or leads out of the invariant, say why."""
        structure = self._structures[number]
        for name, *arguments in steps:
            try:
                step = taken(self._theory, structure.domain, name, arguments)
            except UsageError:
                missing = f"the protocol does not have the step {name}({', '.join(arguments)})"
                return (Reason(missing, missing),), number
            if wrong := _wrong_in(self._theory, structure, step):
                return wrong, number
            structure = step.after(structure)
        return tuple(self._violated(structure)), self._number(structure)

    def _violated(self, structure: Structure) -> list[Reason]:
        """The conjuncts and properties that are false in a state of the theory."""
        if self._key(structure) in self._numbers:
            return []
        claims = (*self._theory.invariant, *self._theory.safety)
        return [
            Reason(f"{claim.name} is false: {claim.sentence}", claim.sentence)
            for claim in claims
            if not self._is_true(claim, structure)
        ]

    def _is_true(self, claim: Named, structure: Structure) -> bool:
        """True if a formula is; states that differ only in relations of which it does not speak share the answer."""
        key = (claim.name, *(structure.relations[name] for name in claim.relations))
        known = self._truths.get(key)
        if known is None:
            known = self._truths[key] = structure.holds(claim.formula)
        return known

    @staticmethod
    def _key(structure: Structure) -> tuple[Any, ...]:
        return tuple(structure.relations.values())

    def _number(self, structure: Structure) -> int:
        number = self._numbers.setdefault(self._key(structure), len(self._structures))
        if number == len(self._structures):
            self._structures.append(structure)
        return number

    def _path(self, pair: Pair) -> tuple[State, list[Taken]]:
        """The initial state and the steps that lead to a pair."""
        path = []
        while (parent := self._parents[pair]) is not None:
            pair, step = parent
            path.append(step)
        return self._known.state_of(pair[0]), path[::-1]


def _wrong_in(theory: Theory, structure: Structure, step: TheoryStep) -> tuple[Reason, ...]:
    """The guards that keep a step of the theory from being taken, or else the assertions that it breaks."""
    transition, names = step.transition, step.named(structure.domain)
    shown = step.shown(structure.domain)

    def reason(name: str, formal: str) -> Reason:
        mistake = theory.mistakes.get(name)
        return Reason(formal, mistake.format_map(names) if mistake else formal)

    if closed := step.false_in(structure, transition.guards):
        return tuple(reason(guard, f"{shown} needs “{guard}”: {transition.sentence}") for guard in closed)
    broken = step.false_in(structure, transition.assertions)
    return tuple(
        reason(claim.name, f"{shown} breaks {claim.name}: {claim.sentence}")
        for claim in transition.assertions
        if claim.name in broken
    )
