"""Liveness: what is demanded of whole runs, decided on the graph of all states after a search that left none out.

Nodes are the states that the search found, edges the steps that are no faults. A step that changes nothing is no
step. The engines differ in how they hold the graph and take it apart; which run is shown is decided here, for both.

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
    """The states of a search, numbered in the order in which they were found, and the steps between them."""

    is_triggered: bool
    """true if the goal that was asked for last is demanded in some state"""

    def find_violation(self, demand: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """The state that shows ``demand`` unfulfilled: of the first level with one, the least by fingerprint.

        For a recovery, a state in which it is demanded and from which no goal can be reached. For "eventually", one
        in which it is demanded and from which a fair run avoids all goals. The next methods refer to that run.
        With ``exempt_bounds``, the states that `mark_bounds` found count as goals.
        """

    def mark_bounds(self) -> bool:
        """Find the states in which a bound disables a step; return whether there may be any. Call `ask` first."""

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """The steps from a state: which instance, and the state it leads to."""

    def can_avoid_goal(self, state: int) -> bool:
        """True if a fair run from here avoids all goals."""

    def get_fair_component(self, state: int) -> int | None:
        """The strongly connected component in which a fair run can avoid all goals for ever, if it has the state."""

    def get_state(self, state: int) -> State:
        """The values of a state."""

    def get_depth(self, state: int) -> int:
        """The level at which a state was found; that of the initial states is 1."""

    def defer_path(self, state: int) -> Callable[[], tuple[State, list[PathStep]]]:
        """A function that makes the path to a state: that takes a search of its own."""


def check_liveness(problem: Problem, tally: SearchStats, build: Callable[[], LivenessGraph]) -> None:
    """Add to the tally of a search what becomes of the demands; ``build`` makes the graph.

    A search that left something out, for a limit or since it ended with a violation, decides none.
    """
    left = list(problem.selection.liveness_instances)
    if not left or tally.reason or problem.should_stop(tally.hits):
        return
    undecided: dict[str, str] = {}
    try:
        graph = build()
        while left:
            if (state := _find_violation(tally, graph, left[0])) is not None:
                tally.record_hit(left[0].prop.name, _build_hit(problem, graph, left[0], state))
            if graph.is_triggered:
                tally.triggered.add(left[0].prop.name)
            if why := _explain_undecided(problem, tally, graph, left[0]):
                undecided[left[0].prop.name] = why
            left.pop(0)
    except StopSearch as why:
        undecided |= {demand.prop.name: why.reason for demand in left}
    tally.undecided = {name: why for name, why in undecided.items() if name not in tally.hits}


def _find_violation(tally: SearchStats, graph: LivenessGraph, demand: LivenessInstance) -> int | None:
    """Find a state that violates ``demand`` without reaching a bound. Bounds are examined only if they matter."""
    state = graph.find_violation(demand)
    if state is not None and graph.mark_bounds():
        state = graph.find_violation(demand, exempt_bounds=True)
        if state is None:
            tally.bounded.add(demand.prop.name)
    return state


def _explain_undecided(
    problem: Problem, tally: SearchStats, graph: LivenessGraph, demand: LivenessInstance
) -> str:
    """The reason why a demand is not decided, if a constraint ends a run that may fulfil it later."""
    ending = problem.count_constraint_hits(tally.fired)
    if not ending or demand.strict_goal is None or demand.prop.name in tally.hits:
        return ""
    if _find_violation(tally, graph, replace(demand, goal=demand.strict_goal)) is None:
        return ""
    return f"{' and '.join(ending)}, a constraint, ends runs on which {demand.prop.name} is still false"


def _build_hit(problem: Problem, graph: LivenessGraph, demand: LivenessInstance, state: int) -> PropertyHit:
    depth, path = graph.get_depth(state), graph.defer_path(state)
    found = PropertyHit(depth, problem.fingerprint(graph.get_state(state)), path)
    if demand.prop.kind is PropertyKind.RECOVERY:
        found.liveness_violation = LivenessViolation(demand, depth - 1)
        return found
    fair = collect_fairness(problem.model, problem.selection)
    lasso = find_fair_lasso(graph, state, fair)
    tail = _resolve_choices(problem, graph, state, lasso)

    def whole() -> tuple[State, list[PathStep]]:
        root, prefix = path()
        return root, prefix + tail

    found.build_path = whole
    overtaken = tuple(
        str(problem.selection.transitions[i])
        for i in sorted(_find_starved_instances(graph, state, lasso, fair))
    )
    found.liveness_violation = LivenessViolation(demand, depth - 1, depth - 1 + lasso.cycle_from, overtaken)
    return found


def _find_starved_instances(graph: LivenessGraph, start: int, lasso: Lasso, fair: Fairness) -> set[int]:
    """The fair instances that the cycle of a lasso enables in some state and never takes."""
    cycle = [start, *(state for _, state in lasso.steps)][lasso.cycle_from :]
    possible = {instance for state in cycle for instance, _ in graph.list_edges(state)}
    return possible & fair.fair - {instance for instance, _ in lasso.steps[lasso.cycle_from :]}


def _resolve_choices(problem: Problem, graph: LivenessGraph, state: int, lasso: Lasso) -> list[PathStep]:
    """The steps of a lasso with the options that they choose."""
    taken = []
    before = graph.get_state(state)
    for number, target in lasso.steps:
        instance, after = problem.selection.transitions[number], graph.get_state(target)
        ways = problem.evaluator.successors(before, instance)
        choices = next((choices for choices, made in ways if made == after), None)
        if choices is None:
            raise ReplayError(f"{instance} does not lead where the graph says; please report this")
        taken.append(PathStep(instance, choices))
        before = after
    return taken
