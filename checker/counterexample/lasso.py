"""Lassos: runs that end in a cycle, or in a state in which nothing more has to happen. What refutes "eventually".

The cycle is fair when each fair instance is taken in it, or is not enabled in some state of it; for one that is
strongly fair, in any state of it. In a strongly connected component that allows this, a closed walk that visits a
witness for each instance is such a cycle.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import PropertyKind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.checker.counterexample.builder import LivenessViolation
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State
    from zabcheck.checker.evaluation.selection import Selection
    from zabcheck.checker.exploration.liveness import LivenessGraph

GraphPath = list[tuple[int, int]]
"""For each step the instance that is taken, and the state that it leads to."""


@dataclass(frozen=True)
class Fairness:
    """The numbers of the instances that a fair run does not leave out, and which of them are strongly fair."""

    fair: frozenset[int]
    strong: frozenset[int]

    def find_starved(self, enabled: Iterable[set[int]], taken: set[int]) -> set[int]:
        """The instances to which it is unfair to go through states for ever, given what is enabled in each of them."""
        always, ever = set(self.fair), set[int]()
        for here in enabled:
            always &= here
            ever |= here & self.strong
        return (always | ever) - taken


def collect_fairness(model: Model[Any], selection: Selection) -> Fairness:
    """The fairness that ``model`` declares. Faults have none: the graph is without them."""
    declared = [model.transitions[instance.name] for instance in selection.transitions]
    fair = {number: each.fair for number, each in enumerate(declared) if each.fair and not each.fault}
    return Fairness(frozenset(fair), frozenset(number for number in fair if fair[number] == "strongly"))


@dataclass(frozen=True)
class Lasso:
    """Steps from a state, and how many of them come before the cycle. The cycle may be empty: the run stops there."""

    steps: GraphPath
    cycle_from: int


def find_fair_lasso(graph: LivenessGraph, start: int, fairness: Fairness) -> Lasso:
    """A short fair lasso from ``start`` that avoids the goals of the demand that the graph was asked last."""

    def walk(state: int, allowed: Callable[[int], bool], wanted: Callable[[int, int], bool]) -> GraphPath:
        """The shortest way through allowed states whose last step, given as instance and state, is wanted."""
        came: dict[int, tuple[int, int]] = {}
        frontier = [state]
        while frontier:
            following = []
            for source in frontier:
                for instance, target in graph.list_edges(source):
                    if not allowed(target):
                        continue
                    if wanted(instance, target):
                        return [*_trace_back(came, state, source), (instance, target)]
                    if target not in came and target != state:
                        came[target] = (source, instance)
                        following.append(target)
            frontier = following
        raise AssertionError("a component that is said to be fair is not")

    def enabled(state: int) -> set[int]:
        return {instance for instance, _ in graph.list_edges(state)} & fairness.fair

    def in_component(state: int) -> bool:
        return graph.get_fair_component(state) == component

    def serving(neglected: set[int]) -> Callable[[int, int], bool]:
        weak = neglected - fairness.strong
        return lambda instance, state: instance in neglected or not weak <= enabled(state)

    steps: GraphPath = []
    entry = start
    if graph.get_fair_component(start) is None:
        steps = walk(
            start, graph.can_avoid_goal, lambda _, state: graph.get_fair_component(state) is not None
        )
        entry = steps[-1][1]
    component = graph.get_fair_component(entry)
    at, cycle = entry, GraphPath()
    while (
        neglected := fairness.find_starved(
            map(enabled, (entry, *(state for _, state in cycle))), {instance for instance, _ in cycle}
        )
    ) or at != entry:
        wanted = serving(neglected) if neglected else lambda _, state: state == entry
        cycle += walk(at, in_component, wanted)
        at = cycle[-1][1]
        if not enabled(at):  # a run may stop here, which is simpler than going round
            return Lasso(steps + cycle, len(steps) + len(cycle))
    return Lasso(steps + cycle, len(steps))


def _trace_back(came: dict[int, tuple[int, int]], start: int, state: int) -> GraphPath:
    """The steps from ``start`` to a state that a walk came to."""
    steps = []
    while state != start:
        source, instance = came[state]
        steps.append((instance, state))
        state = source
    return steps[::-1]


def explain_invalid_lasso(
    evaluator: Evaluator, unfulfilled: LivenessViolation, states: Sequence[State], path: Sequence[PathStep]
) -> str:
    """The reason why a run does not show a demand unfulfilled, judged by plain Python; empty if it does."""
    demand, since = unfulfilled.liveness, unfulfilled.since
    predicates = evaluator.selection.predicates
    if demand.when is not None and not evaluator.evaluate(states[since], *predicates[demand.when]):
        return f"it is not demanded after step {since}"
    if any(evaluator.evaluate(state, *predicates[demand.goal]) for state in states[since:]):
        return "it becomes true"
    if any(map(evaluator.is_at_bound, states[since:])):
        return "the run reaches a bound"
    if demand.prop.kind is PropertyKind.RECOVERY:
        return ""
    transitions = evaluator.model.transitions
    if any(transitions[taken.instance.name].fault for taken in path[since:]):
        return f"there is a fault after step {since}"
    assert unfulfilled.cycle_from is not None  # noqa: S101 - so it is for this kind
    cycle, taken = states[unfulfilled.cycle_from :], {t.instance for t in path[unfulfilled.cycle_from :]}
    if cycle[0] != cycle[-1]:
        return "the cycle does not close"
    for instance in evaluator.selection.transitions:
        declared = transitions[instance.name]
        if declared.fault or not declared.fair or instance in taken:
            continue
        enabled = [any(after != one for _, after in evaluator.successors(one, instance)) for one in cycle]
        if all(enabled):
            return f"{instance} is always enabled and never taken"
        if declared.fair == "strongly" and any(enabled):
            return f"{instance} is enabled again and again and never taken"
    return ""
