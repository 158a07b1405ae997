"""Lassos: the counterexamples to "eventually". A lasso ends in a fair cycle, or in a state in which a run may stop.

A cycle is fair if it takes each weakly fair instance or disables it in some state, and takes each strongly fair
instance or disables it in every state. In a strongly connected component that admits a fair cycle, any closed walk
that visits a witness for each instance is one.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Protocol

from zabcheck.checker.dsl.declarations import PropertyKind

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.builder import LivenessViolation
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance, Selection

# (index of the transition instance, target state) for each step.
GraphPath = list[tuple[int, int]]


class LivenessGraph(Protocol):
    """The state graph of a finished search, with states numbered level by level."""

    # True if the trigger of the instance last queried holds in some state.
    is_triggered: bool

    def find_violation(self, liveness: LivenessInstance, *, exempt_bounds: bool = False) -> int | None:
        """Return a state that violates ``liveness``: the one with the least fingerprint on the lowest level.

        The state satisfies the trigger. For recovery, no goal is reachable from it; for "eventually", a fair run from
        it avoids all goals; with `Property.outlasts_faults`, the run may have faults before its cycle.
        `list_prefix_edges`, `can_avoid_goal` and `get_fair_component` refer to the latest call.
        With ``exempt_bounds``, the violation does not depend on a bound: no state at a bound is reachable from it
        (recovery), or lies on the run's cycle ("eventually").
        """

    def has_bounds(self) -> bool:
        """Return false if no state is at a bound."""

    def is_at_bound(self, state: int) -> bool:
        """Return whether `require_bound` disables a step in ``state``, other than a fault."""

    def add_possible_loops(self) -> tuple[LivenessGraph, str] | None:
        """Return a copy with self-loops for steps that may change only ignored fields, and one of those fields.

        Return ``None`` if there is no such step.
        """

    def list_edges(self, state: int) -> list[tuple[int, int]]:
        """Return ``(instance index, target state)`` for each outgoing edge other than a fault or intervention."""

    def list_prefix_edges(self, state: int) -> list[tuple[int, int]]:
        """Return `list_edges`, and the faults and interventions that a run may take before its cycle."""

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


@dataclass(frozen=True)
class Fairness:
    """The indices of the fair transition instances; ``strong`` is the strongly fair subset."""

    fair: frozenset[int]
    strong: frozenset[int]

    def find_starved(self, enabled: Iterable[set[int]], taken: set[int]) -> set[int]:
        """Return the instances whose fairness a cycle violates, given the enabled set of each of its states."""
        always, ever = set(self.fair), set[int]()
        for enabled_here in enabled:
            always &= enabled_here
            ever |= enabled_here & self.strong
        return (always | ever) - taken


def collect_fairness(model: Model[Any], selection: Selection) -> Fairness:
    """Return the fairness that ``model`` declares. Faults and interventions are never fair."""
    transitions = [model.transitions[instance.name] for instance in selection.transitions]
    fair = {
        number: transition.fair
        for number, transition in enumerate(transitions)
        if transition.fair and transition.name not in selection.unreliable
    }
    return Fairness(frozenset(fair), frozenset(number for number in fair if fair[number] == "strongly"))


@dataclass(frozen=True)
class Lasso:
    """A path whose steps from index ``cycle_from`` on repeat forever. An empty cycle means that the run stops."""

    steps: GraphPath
    cycle_from: int


def find_path(
    list_edges: Callable[[int], GraphPath],
    start: int,
    allowed: Callable[[int], bool],
    wanted: Callable[[int, int], bool],
) -> GraphPath:
    """Return the shortest path through ``allowed`` states whose last ``(instance, target)`` is ``wanted``."""
    parents: dict[int, tuple[int, int]] = {}
    queue = [start]
    for source in queue:
        for instance, target in list_edges(source):
            if not allowed(target):
                continue
            if wanted(instance, target):
                return [*_trace_back(parents, start, source), (instance, target)]
            if target not in parents and target != start:
                parents[target] = (source, instance)
                queue.append(target)
    raise AssertionError("the liveness graph lacks a path that its verdict implies")


def find_fair_lasso(graph: LivenessGraph, start: int, fairness: Fairness) -> Lasso:
    """Return a short fair lasso from ``start`` that avoids the goal of the graph's last `find_violation` call.

    The cycle is built greedily: walk to the nearest witness for a starved instance until none is left, then return.
    """

    def list_enabled(state: int) -> set[int]:
        return {instance for instance, _ in graph.list_edges(state)} & fairness.fair

    def in_component(state: int) -> bool:
        return graph.get_fair_component(state) == component

    def make_witness_test(starved: set[int]) -> Callable[[int, int], bool]:
        """Return a test for a step that takes a starved instance, or disables a weakly fair one."""
        weak = starved - fairness.strong
        return lambda instance, state: instance in starved or not weak <= list_enabled(state)

    steps: GraphPath = []
    entry = start
    if graph.get_fair_component(start) is None:
        steps = find_path(
            graph.list_prefix_edges,
            start,
            graph.can_avoid_goal,
            lambda _, state: graph.get_fair_component(state) is not None,
        )
        entry = steps[-1][1]
    component = graph.get_fair_component(entry)
    current, cycle = entry, GraphPath()
    while (
        starved := fairness.find_starved(
            map(list_enabled, (entry, *(state for _, state in cycle))), {instance for instance, _ in cycle}
        )
    ) or current != entry:
        wanted = make_witness_test(starved) if starved else lambda _, state: state == entry
        cycle += find_path(graph.list_edges, current, in_component, wanted)
        current = cycle[-1][1]
        if not list_enabled(current):  # stopping here is a simpler counterexample than a cycle
            return Lasso(steps + cycle, len(steps) + len(cycle))
    return Lasso(steps + cycle, len(steps))


def _trace_back(parents: dict[int, tuple[int, int]], start: int, state: int) -> GraphPath:
    """Return the steps from ``start`` to ``state`` by following the parent pointers of a search."""
    steps = []
    while state != start:
        source, instance = parents[state]
        steps.append((instance, state))
        state = source
    return steps[::-1]


def explain_invalid_lasso(
    evaluator: Evaluator, violation: LivenessViolation, states: Sequence[State], path: Sequence[PathStep]
) -> str:
    """Check a liveness counterexample with the interpreter; return why it is invalid, or ``""`` if it is valid."""
    liveness, since = violation.liveness, violation.since
    predicates = evaluator.selection.predicates
    if liveness.when is not None and not evaluator.evaluate(states[since], *predicates[liveness.when]):
        return f"its condition is false after step {since}"
    if any(evaluator.evaluate(state, *predicates[liveness.goal]) for state in states[since:]):
        return "the property becomes true"
    ending = states[since if violation.cycle_from is None else violation.cycle_from :]
    if not violation.depends_on_bound and any(map(evaluator.find_bound, ending)):
        return "the path ends at a bound"
    if liveness.prop.kind is PropertyKind.RECOVERY:
        return ""
    transitions, unreliable = evaluator.model.transitions, evaluator.selection.unreliable
    assert violation.cycle_from is not None  # noqa: S101 - always set for "eventually"
    faults_end = violation.cycle_from if liveness.prop.outlasts_faults else since
    if any(step.instance.name in unreliable for step in path[faults_end:]):
        return f"there is a fault after step {faults_end}"
    cycle, taken = states[violation.cycle_from :], {t.instance for t in path[violation.cycle_from :]}
    if cycle[0] != cycle[-1]:
        return "the cycle does not close"
    for instance in evaluator.selection.transitions:
        transition = transitions[instance.name]
        if instance.name in unreliable or not transition.fair or instance in taken:
            continue
        enabled = [
            any(after != state for _, after in evaluator.successors(state, instance)) for state in cycle
        ]
        if all(enabled):
            return f"{instance} is always enabled and never taken"
        if transition.fair == "strongly" and any(enabled):
            return f"{instance} is enabled infinitely often and never taken"
    return ""
