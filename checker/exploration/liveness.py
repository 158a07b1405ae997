"""Liveness checking on the complete state graph, after an exhaustive search.

The graph's edges are the non-fault steps, without self-loops. Each engine stores and decomposes the graph in its own
way. This module selects the counterexample, so both engines report the same one.

A state in which `require_bound` disables a step counts as a goal: the real system would continue from there, so a run
that reaches such a state proves nothing.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Protocol

from zabcheck.checker.counterexample.builder import LivenessViolation, ReplayError
from zabcheck.checker.counterexample.lasso import Fairness, Lasso, collect_fairness, find_fair_lasso
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Problem, PropertyHit, SearchStats, StopSearch

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.selection import LivenessInstance


class LivenessGraph(Protocol):
    """The state graph of a finished search, with states numbered in discovery order."""

    # True if the trigger of the instance last passed to find_violation() holds in some state.
    is_triggered: bool

    def find_violation(self, liveness: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """Return a state that violates ``liveness``: the one with the least fingerprint on the lowest level.

        The state satisfies the trigger. For recovery, no goal is reachable from it; for "eventually", a fair run from
        it avoids all goals. `can_avoid_goal` and `get_fair_component` refer to the latest call.
        With ``exempt_bounds``, the states that `mark_bounds` found count as goals.
        """

    def mark_bounds(self) -> bool:
        """Mark the states in which a bound disables a step; return whether any may exist. Call after `find_violation`."""

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """Return ``(instance index, target state)`` for each outgoing edge."""

    def can_avoid_goal(self, state: int) -> bool:
        """Return whether some fair run from ``state`` avoids all goals."""

    def get_fair_component(self, state: int) -> int | None:
        """Return the id of the fair, goal-free strongly connected component that contains ``state``, if any."""

    def get_state(self, state: int) -> State:
        """Return the field values of a state."""

    def get_depth(self, state: int) -> int:
        """Return the BFS level of a state; initial states have level 1."""

    def defer_path(self, state: int) -> Callable[[], tuple[State, list[PathStep]]]:
        """Return a function that computes the path to a state. It is deferred because it may need another search."""


def check_liveness(problem: Problem, stats: SearchStats, build_graph: Callable[[], LivenessGraph]) -> None:
    """Decide the selected liveness properties and record the outcomes in ``stats``.

    Do nothing if a limit or a violation ended the search early, since the graph would be incomplete.
    """
    pending = list(problem.selection.liveness_instances)
    if not pending or stats.reason or problem.should_stop(stats.hits):
        return
    undecided: dict[str, str] = {}
    try:
        graph = build_graph()
        while pending:
            if (state := _find_violation(stats, graph, pending[0])) is not None:
                stats.record_hit(pending[0].prop.name, _build_hit(problem, graph, pending[0], state))
            if graph.is_triggered:
                stats.triggered.add(pending[0].prop.name)
            if why := _explain_undecided(problem, stats, graph, pending[0]):
                undecided[pending[0].prop.name] = why
            pending.pop(0)
    except StopSearch as why:
        undecided |= {liveness.prop.name: why.reason for liveness in pending}
    stats.undecided = {name: why for name, why in undecided.items() if name not in stats.hits}


def _find_violation(stats: SearchStats, graph: LivenessGraph, liveness: LivenessInstance) -> int | None:
    """Find a state that violates ``liveness`` without reaching a bound. Bounds are examined only if they matter."""
    state = graph.find_violation(liveness)
    if state is not None and graph.mark_bounds():
        state = graph.find_violation(liveness, exempt_bounds=True)
        if state is None:
            stats.bounded.add(liveness.prop.name)
    return state


def _explain_undecided(
    problem: Problem, stats: SearchStats, graph: LivenessGraph, liveness: LivenessInstance
) -> str:
    """Return why ``liveness`` is undecided, if a constraint cuts off a run that might still reach the goal."""
    constraints = problem.count_constraint_hits(stats.fired)
    if not constraints or liveness.strict_goal is None or liveness.prop.name in stats.hits:
        return ""
    if _find_violation(stats, graph, replace(liveness, goal=liveness.strict_goal)) is None:
        return ""
    return f"{' and '.join(constraints)}, a constraint, ends runs on which {liveness.prop.name} is still false"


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
        choices = next((choices for choices, successor in successors if successor == after), None)
        if choices is None:
            raise ReplayError(f"{instance} does not lead where the graph says; please report this")
        steps.append(PathStep(instance, choices))
        before = after
    return steps
