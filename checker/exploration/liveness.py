"""Liveness checking on the complete state graph, after an exhaustive search.

The graph's edges are the non-fault steps, without stuttering. Each engine stores and decomposes the graph in its own
way. This module selects the counterexample, so both engines report the same one.

A state in which `require_bound` disables a step counts as a goal: the real system would continue from there, so a run
that reaches such a state proves nothing.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import LivenessViolation, ReplayError
from zabcheck.checker.counterexample.lasso import Fairness, Lasso, collect_fairness, find_fair_lasso
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.primitives import ignored_writes
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Problem, PropertyHit, SearchStats, StopSearch

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.counterexample.lasso import LivenessGraph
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
        graph = build_graph()
        while pending:
            if (state := _find_violation(stats, graph, pending[0])) is not None:
                stats.record_hit(pending[0].prop.name, _build_hit(problem, graph, pending[0], state))
            if graph.is_triggered:
                stats.triggered.add(pending[0].prop.name)
            if reason := _explain_undecided(problem, stats, graph, pending[0]):
                undecided[pending[0].prop.name] = reason
            pending.pop(0)
    except StopSearch as stop:
        undecided |= {liveness.prop.name: stop.stop_reason for liveness in pending}
    stats.undecided_reasons = {name: reason for name, reason in undecided.items() if name not in stats.hits}


def _find_violation(stats: SearchStats, graph: LivenessGraph, liveness: LivenessInstance) -> int | None:
    """Find a state that violates ``liveness`` without reaching a bound. Bounds are examined only if they matter."""
    if not graph.has_violation(liveness):
        return None
    state = graph.find_violation(liveness, exempt_bounds=graph.mark_bounds())
    if state is None:
        stats.bounded.add(liveness.prop.name)
    return state


def _explain_undecided(
    problem: Problem, stats: SearchStats, graph: LivenessGraph, liveness: LivenessInstance
) -> StopReason | None:
    """Return why ``liveness`` is undecided, if it depends on an ignored field or on runs beyond a constraint."""
    name = liveness.prop.name
    if name in stats.hits:
        return None
    if liveness.prop.kind is PropertyKind.EVENTUALLY and (extended := graph.add_possible_loops()):
        graph, field = extended
        if _find_violation(stats, graph, liveness) is not None:
            return StopReason(StopCause.IGNORED_FIELD, properties=(name,), detail=field)
    constraints = problem.count_constraint_hits(stats.fired)
    if not constraints or liveness.strict_goal is None:
        return None
    if _find_violation(stats, graph, replace(liveness, goal=liveness.strict_goal)) is None:
        return None
    return StopReason(StopCause.CONSTRAINT, properties=(name,), constraints=tuple(constraints))


def _build_hit(problem: Problem, graph: LivenessGraph, liveness: LivenessInstance, state: int) -> PropertyHit:
    """Return the hit for a violating state. For "eventually", its path continues into a fair lasso."""
    depth, path = graph.get_depth(state), graph.defer_path(state)
    hit = PropertyHit(depth, problem.fingerprint(graph.get_state(state)), path)
    if liveness.prop.kind is PropertyKind.RECOVERY:
        hit.liveness_violation = LivenessViolation(liveness, depth - 1)
        return hit
    fair = collect_fairness(problem.model, problem.selection)
    lasso = find_fair_lasso(graph, state, fair)
    tail = _resolve_choices(problem, graph, state, lasso)

    def build_full_path() -> tuple[State, list[PathStep]]:
        root, prefix = path()
        return root, prefix + tail

    hit.build_path = build_full_path
    starved = tuple(
        str(problem.selection.transitions[i])
        for i in sorted(_find_starved_instances(graph, state, lasso, fair))
    )
    hit.liveness_violation = LivenessViolation(liveness, depth - 1, depth - 1 + lasso.cycle_from, starved)
    return hit


def _find_starved_instances(graph: LivenessGraph, start: int, lasso: Lasso, fair: Fairness) -> set[int]:
    """Return the fair instances that are enabled somewhere in a lasso's cycle and never taken in it."""
    cycle = [start, *(state for _, state in lasso.steps)][lasso.cycle_from :]
    enabled = {instance for state in cycle for instance, _ in graph.list_edges(state)}
    return enabled & fair.fair - {instance for instance, _ in lasso.steps[lasso.cycle_from :]}


def _resolve_choices(problem: Problem, graph: LivenessGraph, state: int, lasso: Lasso) -> list[PathStep]:
    """Convert a lasso's edges to path steps, recovering the choices by evaluating each transition again."""
    steps = []
    before = graph.get_state(state)
    for number, target in lasso.steps:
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
