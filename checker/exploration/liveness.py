"""Liveness checking on the complete state graph, after an exhaustive search.

The graph's edges are the steps other than faults, interventions and stuttering. For `leads_to`, a run may also take
faults and interventions between the trigger and its cycle. Each engine stores and decomposes the graph in its own way.
This module selects the counterexample, so both engines report the same one.

A bound is `require_bound` or a constraint. A property

- holds if it does so when a bound merely disables its step, although a run beyond the bound may violate it;
- is violated if it has a counterexample that depends on no bound;
- is otherwise undecided.
"""

import traceback
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import LivenessViolation, ReplayError
from zabcheck.checker.counterexample.lasso import (
    Fairness,
    Lasso,
    collect_fairness,
    find_fair_lasso,
    find_path,
)
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.primitives import ignored_writes
from zabcheck.checker.evaluation.evaluator import PathStep, find_false_constraint
from zabcheck.checker.exploration.problem import Problem, PropertyHit, SearchStats, StopSearch

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lasso import GraphPath, LivenessGraph
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.selection import LivenessInstance


def check_liveness(problem: Problem, stats: SearchStats, build_graph: Callable[[], LivenessGraph]) -> None:
    """Decide the selected liveness properties and record the outcomes in ``stats``.

    Do nothing if a limit or a violation ended the search early, since the graph would be incomplete.
    """
    pending = list(problem.selection.liveness_instances)
    if not pending or stats.stop_reason or problem.should_stop(stats.hits):
        return
    undecided: dict[str, StopReason] = {}
    try:
        _LivenessCheck(problem, stats, build_graph(), pending, undecided).run()
    except StopSearch as stop:
        undecided |= {liveness.prop.name: stop.stop_reason for liveness in pending}
    stats.undecided_reasons = {name: reason for name, reason in undecided.items() if name not in stats.hits}


class _LivenessCheck:
    """Moves the instances from ``pending`` to the hits in ``stats`` or to ``undecided``, or drops those that hold."""

    def __init__(
        self,
        problem: Problem,
        stats: SearchStats,
        graph: LivenessGraph,
        pending: list[LivenessInstance],
        undecided: dict[str, StopReason],
    ) -> None:
        self._problem, self._stats, self._graph = problem, stats, graph
        self._pending, self._undecided = pending, undecided
        self._constraints = tuple(problem.count_constraint_hits(stats.fired))

    def run(self) -> None:
        """Decide all instances. The queries that exempt bounds come last, as `NativeGraph` requires."""
        failures = [(liveness, self._check_within_bounds(liveness)) for liveness in list(self._pending)]
        cut_off = []
        for liveness, failure in failures:
            if liveness not in self._pending:
                continue
            if (state := self._graph.find_violation(liveness, exempt_bounds=True)) is not None:
                self._record_violation(liveness, state)
            elif failure:
                cut_off.append(failure)
                self._undecided[liveness.prop.name] = self._explain_bound(liveness, None)
            else:
                self._stats.bounded.add(liveness.prop.name)
            self._pending.remove(liveness)
        if cut_off and not self._problem.has_violation(self._stats.hits):
            self._record_undecided_run(*cut_off[0])

    def _check_within_bounds(self, liveness: LivenessInstance) -> tuple[LivenessInstance, int] | None:
        """Check an instance as if a bound merely disabled its step, and decide it unless bounds matter.

        Return the form of the instance that is required, and a state that violates it, if there is one.
        """
        graph, required = self._graph, replace(liveness, goal=liveness.strict_goal)
        state = graph.find_violation(required)
        if graph.is_triggered:
            self._stats.triggered.add(liveness.prop.name)
        is_decided = state is None or not (self._constraints or graph.has_bounds())
        if not is_decided and liveness.spare is not None:
            narrowed = replace(required, needs_spare=True)
            narrowed_state = graph.find_violation(narrowed)
            if graph.is_triggered:
                required, state = narrowed, narrowed_state
        if state is None:
            self._check_ignored_fields(required)
        elif is_decided:
            self._record_violation(required, state)
        if is_decided:
            self._pending.remove(liveness)
        return None if state is None else (required, state)

    def _check_ignored_fields(self, liveness: LivenessInstance) -> None:
        """Leave a property undecided if it holds only as long as some step does not change an ignored field."""
        if liveness.prop.kind is PropertyKind.EVENTUALLY and (extended := self._graph.add_possible_loops()):
            (graph, field), name = extended, liveness.prop.name
            if graph.find_violation(liveness) is not None:
                self._undecided[name] = StopReason(StopCause.IGNORED_FIELD, properties=(name,), detail=field)

    def _record_violation(self, liveness: LivenessInstance, state: int) -> None:
        """Record the counterexample from ``state``, which the graph's latest query returned."""
        is_recovery = liveness.prop.kind is PropertyKind.RECOVERY
        lasso = None if is_recovery else find_fair_lasso(self._graph, state, self._fairness)
        self._stats.record_hit(liveness.prop.name, self._build_hit(liveness, state, lasso))

    def _record_undecided_run(self, liveness: LivenessInstance, start: int) -> None:
        """Record a run from ``start`` to a bound, and make that bound the first reason for the verdict."""
        graph, name, lasso = self._graph, liveness.prop.name, None
        if liveness.prop.kind is PropertyKind.EVENTUALLY:
            graph.find_violation(liveness)
            lasso = find_fair_lasso(graph, start, self._fairness)
            steps = lasso.steps
        elif self._is_cut_off(start):
            steps = []
        else:
            steps = find_path(
                graph.list_edges, start, lambda _: True, lambda _, state: self._is_cut_off(state)
            )
        end = next(filter(self._is_cut_off, reversed([start, *(state for _, state in steps)])))
        # With symmetry, an edge leads to a permutation of the step's successor, so the steps cannot be replayed.
        tail = [] if self._problem.options.symmetry else steps
        hit = self._build_hit(liveness, start, lasso, tail, depends_on_bound=True)
        others = {other: reason for other, reason in self._undecided.items() if other != name}
        self._undecided.clear()
        self._undecided |= {name: self._explain_bound(liveness, graph.get_state(end)), **others}
        self._stats.undecided_run = hit

    def _is_cut_off(self, state: int) -> bool:
        """Return whether a state is at a bound, or violates a constraint and therefore has no edges."""
        graph, evaluator = self._graph, self._problem.evaluator
        if graph.is_at_bound(state):
            return True
        if not self._constraints or graph.list_edges(state):
            return False
        proxy = evaluator.load_proxy(graph.get_state(state))
        return find_false_constraint(evaluator.selection.constraints, proxy) is not None

    def _explain_bound(self, liveness: LivenessInstance, end: State | None) -> StopReason:
        """Return why ``liveness`` is undecided. The bound is named if ``end``, a state that it cuts off, is given."""
        names = (liveness.prop.name,)
        if end is not None and (found := self._problem.evaluator.find_bound(end)):
            instance, reached = found
            if not (bound := str(reached)):
                call = traceback.extract_tb(reached.__traceback__)[-2]
                bound = f"at {Path(call.filename).name}:{call.lineno}"
            return StopReason(
                StopCause.BOUND, properties=names, detail=f"the bound {bound} disables {instance}"
            )
        if self._constraints and (end is not None or not self._graph.has_bounds()):
            return StopReason(StopCause.CONSTRAINT, properties=names, constraints=self._constraints)
        return StopReason(StopCause.BOUND, properties=names)

    @property
    def _fairness(self) -> Fairness:
        return collect_fairness(self._problem.model, self._problem.selection)

    def _build_hit(
        self,
        liveness: LivenessInstance,
        state: int,
        lasso: Lasso | None,
        steps: GraphPath | None = None,
        *,
        depends_on_bound: bool = False,
    ) -> PropertyHit:
        """Return the hit whose path leads to ``state``, and on through the lasso or else through ``steps``."""
        problem, graph = self._problem, self._graph
        depth, build_prefix = graph.get_depth(state), graph.defer_path(state)
        tail = _resolve_choices(problem, graph, state, lasso.steps if lasso else steps or [])

        def build_path() -> tuple[State, list[PathStep]]:
            root, prefix = build_prefix()
            return root, prefix + tail

        violation = LivenessViolation(liveness, depth - 1, depends_on_bound=depends_on_bound)
        if lasso:
            starved = sorted(_find_starved_instances(graph, state, lasso, self._fairness))
            violation = replace(
                violation,
                cycle_from=depth - 1 + lasso.cycle_from,
                starved_steps=tuple(str(problem.selection.transitions[i]) for i in starved),
            )
        return PropertyHit(depth, problem.fingerprint(graph.get_state(state)), build_path, violation)


def _find_starved_instances(graph: LivenessGraph, start: int, lasso: Lasso, fair: Fairness) -> set[int]:
    """Return the fair instances that are enabled somewhere in a lasso's cycle and never taken in it."""
    cycle = [start, *(state for _, state in lasso.steps)][lasso.cycle_from :]
    enabled = {instance for state in cycle for instance, _ in graph.list_edges(state)}
    return enabled & fair.fair - {instance for instance, _ in lasso.steps[lasso.cycle_from :]}


def _resolve_choices(problem: Problem, graph: LivenessGraph, state: int, edges: GraphPath) -> list[PathStep]:
    """Convert the edges from ``state`` to path steps, recovering the choices by evaluating each transition again."""
    steps = []
    before = graph.get_state(state)
    for number, target in edges:
        instance, after = problem.selection.transitions[number], graph.get_state(target)
        successors = problem.evaluator.successors(before, instance)
        # A self-loop stands for a step that changes an ignored field.
        choices = next(
            (
                choices
                for choices, successor in successors
                if successor == after and (after != before or any(ignored_writes.values()))
            ),
            None,
        )
        if choices is None:
            raise ReplayError(f"{instance} does not lead to the state recorded in the liveness graph")
        steps.append(PathStep(instance, choices))
        before = after
    return steps
