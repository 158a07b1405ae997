"""Liveness: what is demanded of whole runs, decided on the graph of all states after a search that left none out.

Nodes are the states that the search found, edges the steps that are no faults. A step that changes nothing is no
step. The engines differ in how they hold the graph and take it apart; which run is shown is decided here, for both.

A state in which `require_bound` disables a step counts as a goal: the real system would continue from there, so a run
that reaches such a state proves nothing.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Protocol

from zabcheck.checker.counterexample.builder import ReplayError, Unfulfilled
from zabcheck.checker.counterexample.lasso import Fairness, Lasso, fairness, lasso_from
from zabcheck.checker.dsl.model import Kind
from zabcheck.checker.evaluation.evaluator import Taken
from zabcheck.checker.exploration.problem import Found, Problem, Stop, Tally

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.selection import Demand


class Graph(Protocol):
    """The states of a search, numbered in the order in which they were found, and the steps between them."""

    is_demanded: bool
    """true if the goal that was asked for last is demanded in some state"""

    def ask(self, demand: Demand, *, exempt_bounds: bool = False) -> int | None:
        """The state that shows ``demand`` unfulfilled: of the first level with one, the least by fingerprint.

        For a recovery, a state in which it is demanded and from which no goal can be reached. For "eventually", one
        in which it is demanded and from which a fair run avoids all goals. The next methods refer to that run.
        With ``exempt_bounds``, the states that `mark_bounds` found count as goals.
        """

    def mark_bounds(self) -> bool:
        """Find the states in which a bound disables a step; return whether there may be any. Call `ask` first."""

    def steps(self, state: int) -> list[tuple[int, int]]:
        """The steps from a state: which instance, and the state it leads to."""

    def avoids(self, state: int) -> bool:
        """True if a fair run from here avoids all goals."""

    def component(self, state: int) -> int | None:
        """The strongly connected component in which a fair run can avoid all goals for ever, if it has the state."""

    def values(self, state: int) -> State:
        """The values of a state."""

    def depth(self, state: int) -> int:
        """The level at which a state was found; that of the initial states is 1."""

    def path(self, state: int) -> Callable[[], tuple[State, list[Taken]]]:
        """A function that makes the path to a state: that takes a search of its own."""


def decide(problem: Problem, tally: Tally, build: Callable[[], Graph]) -> None:
    """Add to the tally of a search what becomes of the demands; ``build`` makes the graph.

    A search that left something out, for a limit or since it ended with a violation, decides none.
    """
    left = list(problem.selection.demands)
    if not left or tally.reason or problem.is_settled(tally.found):
        return
    undecided: dict[str, str] = {}
    try:
        graph = build()
        while left:
            if (state := _find_violation(tally, graph, left[0])) is not None:
                tally.note(left[0].prop.name, _found(problem, graph, left[0], state))
            if graph.is_demanded:
                tally.demanded.add(left[0].prop.name)
            if why := _beyond(problem, tally, graph, left[0]):
                undecided[left[0].prop.name] = why
            left.pop(0)
    except Stop as why:
        undecided |= {demand.prop.name: why.reason for demand in left}
    tally.undecided = {name: why for name, why in undecided.items() if name not in tally.found}


def _find_violation(tally: Tally, graph: Graph, demand: Demand) -> int | None:
    """Find a state that violates ``demand`` without reaching a bound. Bounds are examined only if they matter."""
    state = graph.ask(demand)
    if state is not None and graph.mark_bounds():
        state = graph.ask(demand, exempt_bounds=True)
        if state is None:
            tally.bounded.add(demand.prop.name)
    return state


def _beyond(problem: Problem, tally: Tally, graph: Graph, demand: Demand) -> str:
    """The reason why a demand is not decided, if a constraint ends a run that may fulfil it later."""
    ending = problem.ended(tally.fired)
    if not ending or demand.within is None or demand.prop.name in tally.found:
        return ""
    if _find_violation(tally, graph, replace(demand, goal=demand.within)) is None:
        return ""
    return f"{' and '.join(ending)}, a constraint, ends runs on which {demand.prop.name} is still false"


def _found(problem: Problem, graph: Graph, demand: Demand, state: int) -> Found:
    depth, path = graph.depth(state), graph.path(state)
    found = Found(depth, problem.fingerprint(graph.values(state)), path)
    if demand.prop.kind is Kind.RECOVERY:
        found.unfulfilled = Unfulfilled(demand, depth - 1)
        return found
    fair = fairness(problem.model, problem.selection)
    lasso = lasso_from(graph, state, fair)
    tail = _taken(problem, graph, state, lasso)

    def whole() -> tuple[State, list[Taken]]:
        root, prefix = path()
        return root, prefix + tail

    found.path = whole
    overtaken = tuple(
        str(problem.selection.transitions[i]) for i in sorted(_overtaken(graph, state, lasso, fair))
    )
    found.unfulfilled = Unfulfilled(demand, depth - 1, depth - 1 + lasso.cycle_from, overtaken)
    return found


def _overtaken(graph: Graph, start: int, lasso: Lasso, fair: Fairness) -> set[int]:
    """The fair instances that the cycle of a lasso enables in some state and never takes."""
    cycle = [start, *(state for _, state in lasso.steps)][lasso.cycle_from :]
    possible = {instance for state in cycle for instance, _ in graph.steps(state)}
    return possible & fair.fair - {instance for instance, _ in lasso.steps[lasso.cycle_from :]}


def _taken(problem: Problem, graph: Graph, state: int, lasso: Lasso) -> list[Taken]:
    """The steps of a lasso with the options that they choose."""
    taken = []
    before = graph.values(state)
    for number, target in lasso.steps:
        instance, after = problem.selection.transitions[number], graph.values(target)
        ways = problem.evaluator.successors(before, instance)
        choices = next((choices for choices, made in ways if made == after), None)
        if choices is None:
            raise ReplayError(f"{instance} does not lead where the graph says; please report this")
        taken.append(Taken(instance, choices))
        before = after
    return taken
