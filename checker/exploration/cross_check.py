"""Differential testing of a finished search against plain Python objects.

Both engines run a model on the same state proxies, so comparing the engines cannot show that a proxy differs from the
object that it stands for. The cross-check carries plain objects along the reported traces, a breadth-first prefix of
the state space and seeded random walks. It covers a small model completely.
"""

import time
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from heapq import heappop, heappush
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.dsl.declarations import Instance, Property, PropertyKind, Transition
from zabcheck.checker.errors import CheckerError
from zabcheck.checker.evaluation.evaluator import call_model_function
from zabcheck.checker.exploration.plain_comparison import BudgetExhausted, PlainComparison, StatePair
from zabcheck.checker.result import add_copy_warning

if TYPE_CHECKING:
    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.checker.dsl.declarations import Declaration
    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.exploration.problem import Problem, SearchStats
    from zabcheck.checker.result import CheckResult

# The size of the sample, in the unit of `PlainComparison.work`. It does not depend on the machine or the engine.
BASE_WORK = 600_000
GENERATED_STATES_PER_WORK = 200
# Slow model functions end the sample early: after these CPU seconds or this share of the search, whichever is more.
MAX_SECONDS = 0.4
MAX_SHARE = 0.08

MAX_ROOTS = 16
# A function goes before the others until it has been compared this many times, not counting disabled steps.
RARE_COUNT = 4

# A user who sets these limits, or interrupts, expects the command to end at once.
_URGENT_CAUSES = (StopCause.INTERRUPTED, StopCause.TIME_LIMIT, StopCause.MEMORY_LIMIT, StopCause.OTHER)

# A function and all its instances.
Group = tuple["Declaration", list[Instance]]


def is_urgent(reason: StopReason | None) -> bool:
    """Return whether a search that stopped for ``reason`` must not be followed by further work."""
    return reason is not None and reason.cause in _URGENT_CAUSES


def cross_check(problem: Problem, stats: SearchStats, result: CheckResult) -> CheckResult:
    """Compare a sample of evaluations with plain objects, and return ``result`` with its size and any warning.

    Raises:
        ContractError: a function behaves differently on plain objects, or the search missed a violation.
    """
    traces = (result.counterexample, result.witness, *result.other_violations)
    paths = [stats.hits[trace.property].build_path() for trace in traces if trace]
    if is_urgent(stats.stop_reason) and not paths:
        return result
    # Beyond the levels that the search reached, the model's functions need not be well behaved.
    is_complete = stats.stop_reason is None and not result.counterexample
    max_level = stats.walks.longest if stats.walks else None if is_complete else result.depth
    try:
        sampler = _Sampler(problem, result, max_level)
    except CheckerError:  # the initial states can be generated only once
        return result
    with suppress(BudgetExhausted):
        for pair, steps in sampler.pair_initial_states(paths):
            sampler.follow_path(pair, steps)
        if not is_urgent(stats.stop_reason):
            sampler.explore(BASE_WORK + result.generated_states // GENERATED_STATES_PER_WORK)
    comparison = sampler.comparison
    return add_copy_warning(replace(result, plain_evaluations=comparison.count), comparison.copy_warning)


class _Node(NamedTuple):
    """A sampled state, and the evaluations in it that have not been compared yet."""

    pair: StatePair
    tasks: Iterator[tuple[Declaration, Instance]]


class _Sampler:
    """Selects the evaluations to compare. The selection is deterministic; the time limit can only shorten it."""

    def __init__(self, problem: Problem, result: CheckResult, max_level: int | None) -> None:
        self._start_cpu, self._start_wall = time.thread_time(), problem.seconds
        self._problem = problem
        self._result = result
        self._max_level = max_level
        self.comparison = PlainComparison(problem, self._poll, result.copy_warning)
        self._random = Random(0)
        self._seen: set[tuple[State, tuple[Any, ...]]] = set()
        self._roots: list[StatePair] = []
        self._by_level: list[tuple[int, int, _Node]] = []  # a heap
        self._starts: list[_Node] = []
        # How often each transition was enabled and each property evaluated, by label.
        self.counts = Counter[str]()
        model, selection = problem.model, problem.selection
        steps = ((model.transitions[instance.name], instance) for instance in selection.transitions)
        self._transitions = _group_instances((t, instance) for t, instance in steps if not t.is_constraint)
        self._predicates = _group_instances(selection.predicates)

    def _has_used(self, fraction: float) -> bool:
        """Return whether this fraction of the time is used. The share is of wall time, like the search's seconds."""
        return (
            time.thread_time() - self._start_cpu > fraction * MAX_SECONDS
            and self._problem.seconds > self._start_wall * (1 + fraction * MAX_SHARE)
        )

    def _poll(self) -> None:
        limit = self._problem.options.limits.seconds
        if self._has_used(1) or (limit is not None and self._problem.seconds > limit):
            raise BudgetExhausted

    def pair_initial_states(
        self, paths: Sequence[tuple[State, list[PathStep]]]
    ) -> list[tuple[StatePair, list[PathStep]]]:
        """Pick evenly spaced initial states as roots, and return the start of each path with its steps."""
        problem, comparison = self._problem, self.comparison
        initial = problem.evaluator.initial
        indices = {(len(initial) - 1) * n // (MAX_ROOTS - 1) for n in range(MAX_ROOTS)}
        indices.update(initial.index(root) for root, _ in paths if root in initial)
        pairs: dict[State, StatePair] = {}

        def copy_roots() -> None:
            roots = zip(initial, problem.model.initial_states(problem.scope), strict=False)
            for index, (state, root) in enumerate(roots):
                if index in indices and not comparison.find_difference(root, state):
                    pairs[state] = StatePair(state, comparison.states.copy(root).state)
                if self._has_used(0.25):
                    return

        with suppress(CheckerError):
            call_model_function("the @model.initial function", copy_roots, "")
        self._roots = list(pairs.values())
        return [(pairs[root], steps) for root, steps in paths if root in pairs]

    def follow_path(self, start: StatePair, steps: Iterable[PathStep]) -> None:
        """Compare the steps of a reported trace, and all predicates in its last state."""
        pair = start
        for step in steps:
            if self._problem.model.transitions[step.instance.name].is_constraint:
                break
            successors = self.comparison.compare_transition(pair, step.instance)
            if not (following := next((s for s in successors if s.step == step), None)):
                return
            pair = following
        for prop, instance in self._problem.selection.predicates:
            self.comparison.compare_predicate(pair, prop, instance)

    def explore(self, budget: int) -> None:
        """Spend a quarter of the budget breadth first and the rest on walks, interleaved in case time runs out."""
        for root in self._roots:
            self._add_node(root)
        shallow, deep = self._search_breadth_first(), self._walk()
        shallow_work = deep_work = 0
        with suppress(StopIteration):  # no evaluation is left
            while shallow_work + deep_work < budget:
                start = self.comparison.work
                if 3 * shallow_work <= deep_work:
                    next(shallow)
                    shallow_work += self.comparison.work - start
                else:
                    next(deep)
                    deep_work += self.comparison.work - start

    def _search_breadth_first(self) -> Iterator[None]:
        """Yield after each evaluation in the unfinished state that is closest to a root."""
        while self._by_level:
            if self._run_next_task(self._by_level[0][2]) is None:
                heappop(self._by_level)
            yield

    def _walk(self) -> Iterator[None]:
        """Yield after each evaluation on walks that start in random unfinished states and enter only new states."""
        while self._starts:
            index = self._random.randrange(len(self._starts))
            node, remaining = self._starts[index], self._max_level or self._result.depth
            while remaining and (children := self._run_next_task(node)) is not None:
                if children:
                    node, remaining = self._random.choice(children), remaining - 1
                yield
            if remaining and node is self._starts[index]:
                del self._starts[index]

    def _add_node(self, pair: StatePair) -> _Node | None:
        """Queue a state unless it was seen with the same shared objects and the same order of all dict keys."""
        key = pair.state, self.comparison.states.describe_structure(pair.plain)
        if key in self._seen:
            return None
        self._seen.add(key)
        node = _Node(pair, self._list_tasks(pair))
        heappush(self._by_level, (pair.level, len(self._seen), node))
        self._starts.append(node)
        return node

    def _list_tasks(self, pair: StatePair) -> Iterator[tuple[Declaration, Instance]]:
        """Yield every evaluation in a state, in rounds of one instance per function. Rare functions go first."""
        is_expanded = self._max_level is None or pair.level < self._max_level
        for constraint in self._problem.selection.constraints:
            instance = Instance(constraint.name, constraint.function, ())
            is_expanded = is_expanded and bool(self.comparison.compare_predicate(pair, constraint, instance))
        functions = sorted(
            self._predicates + (self._transitions if is_expanded else []),
            key=lambda group: (self.counts[group[0].label] >= RARE_COUNT, self._random.random()),
        )
        groups = [(*group, self._random.randrange(len(group[1]))) for group in functions]
        number = 0
        while groups:
            for declared, instances, offset in groups:
                yield declared, instances[(offset + number) % len(instances)]
            number += 1
            groups = [group for group in groups if number < len(group[1])]

    def _run_next_task(self, node: _Node) -> list[_Node] | None:
        """Compare one evaluation in a state. Return the new states that it led to, or ``None`` if none was left."""
        if not (task := next(node.tasks, None)):
            return None
        declared, instance = task
        if not isinstance(declared, Transition):
            value = self.comparison.compare_predicate(node.pair, declared, instance)
            self.counts[declared.label] += 1
            assert isinstance(declared, Property)  # noqa: S101 - narrows the type
            if value is _DECIDING_VALUES.get(declared.kind, NotImplemented):
                self._require_found(node.pair, declared.name, instance)
            return []
        successors = self.comparison.compare_transition(node.pair, instance)
        self.counts[declared.label] += bool(successors)
        for pair in successors:
            for name in sorted(self.comparison.list_failed(pair.state)):
                self._require_found(pair, name, None)
        return [child for pair in successors if (child := self._add_node(pair))]

    def _require_found(self, pair: StatePair, name: str, instance: Instance | None) -> None:
        """Reject the model if the search missed this violation or goal state, as unsound memoization would."""
        outcome = self._result.properties.get(name)
        if outcome is not None and outcome.verdict in ("holds", "unreached"):
            value = outcome.verdict == "unreached"
            self.comparison.reject(
                pair,
                self._problem.model.properties[name],
                instance,
                f"is {value} on plain Python objects, but never in the search",
                remedy="make every function depend only on the state and its arguments, and pass only "
                "module-level functions to view() and apply(); --engine interpreted does not memoize",
            )


# The result with which a predicate decides its property in a single state.
_DECIDING_VALUES = {PropertyKind.INVARIANT: False, PropertyKind.GOAL: True}


def _group_instances(pairs: Iterable[tuple[Declaration, Instance]]) -> list[Group]:
    """Group instances by name and function: a liveness property has several predicates under one name."""
    groups: dict[tuple[str, int], Group] = {}
    for declared, instance in pairs:
        groups.setdefault((declared.name, id(instance.function)), (declared, []))[1].append(instance)
    return list(groups.values())
