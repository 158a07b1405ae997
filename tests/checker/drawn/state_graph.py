"""The state graph of a drawn model, and the paths in it, by brute force. It imports nothing of zabcheck."""

from functools import cached_property
from itertools import permutations
from typing import NamedTuple

from tests.checker.drawn.plain_dsl import Declaration, list_fields, rename_nodes, run_step

MAX_STATES = 100


class TooLargeError(Exception):
    """The graph has more than `MAX_STATES` states."""


class Edge(NamedTuple):
    transition: Declaration
    arguments: tuple
    target: int
    evaluated: frozenset
    """The names of the assertions that the step evaluates."""
    failed: frozenset
    """The names of the assertions and step properties that it violates."""


def find_reachable(start, list_neighbors):
    found, pending = set(start), list(start)
    while pending:
        new = set(list_neighbors(pending.pop())) - found
        found |= new
        pending += new
    return found


def _identify(state):
    return frozenset(list_fields(state).items())


class StateGraph:
    """States are numbered in breadth-first order, and sets of states are sets of these numbers."""

    def __init__(self, model, scope):
        self._model, self.scope, self._numbers = model, scope, {}
        self.states, self.edges = [], []
        self.bounded = set()  # a bound disables a step
        self.cut = set()  # a constraint is false
        self.initial = [self._add(state) for state in model.list_initial_states(scope)]
        for number, state in enumerate(self.states):
            if not all(constraint.function(state) for constraint in model.select("constraint")):
                self.cut.add(number)
            self.edges.append([] if number in self.cut else list(self._expand(number)))
        self.everything = frozenset(range(len(self.states)))

    def _add(self, state):
        number = self._numbers.setdefault(_identify(state), len(self.states))
        if number == MAX_STATES:
            raise TooLargeError
        if number == len(self.states):
            self.states.append(state)
        return number

    def _expand(self, number):
        state = self.states[number]
        for transition in self._model.select("transition"):
            for arguments in transition.list_arguments(self.scope):
                for after, assertions in run_step(transition.function, state, arguments):
                    if after is not None:
                        results = assertions | self._evaluate_step_properties(state, after)
                        failed = frozenset(name for name, holds in results.items() if not holds)
                        yield Edge(transition, arguments, self._add(after), frozenset(assertions), failed)
                    elif not (transition.fault or transition.intervention):
                        self.bounded.add(number)

    def _evaluate_step_properties(self, before, after):
        return {
            prop.name: all(prop.function(before, after, *each) for each in prop.list_arguments(self.scope))
            for prop in self._model.select("step_property")
        }

    def find_states(self, predicate, arguments=()):
        """Return the states that satisfy ``predicate``; all of them if it is ``None``."""
        return {n for n in self.everything if predicate is None or predicate(self.states[n], *arguments)}

    @property
    def has_symmetric_bounds(self):
        """Whether a bound disables a step in all permutations of a state, or in none."""
        nodes = list(self.states[0].x)
        renamings = [dict(zip(nodes, order, strict=True)) for order in permutations(nodes)]
        images = (rename_nodes(self.states[n], renaming) for n in self.bounded for renaming in renamings)
        return all(self._numbers[_identify(image)] in self.bounded for image in images)

    @cached_property
    def varying_fields(self):
        first, *others = map(list_fields, self.states)
        return {name for fields in others for name, value in fields.items() if value != first[name]}

    @cached_property
    def _reliable_steps(self):
        """By state, the steps on which liveness may depend, as ((name, arguments, fairness), target)."""
        return [
            [
                ((edge.transition.name, edge.arguments, edge.transition.fair), edge.target)
                for edge in edges
                if edge.target != number and not (edge.transition.fault or edge.transition.intervention)
            ]
            for number, edges in enumerate(self.edges)
        ]

    @cached_property
    def _predecessors(self):
        predecessors = [set() for _ in self.states]
        for number, steps in enumerate(self._reliable_steps):
            for _, target in steps:
                predecessors[target].add(number)
        return predecessors

    def find_unrecoverable(self, goal, excused):
        """Return the states without a path to ``goal`` or ``excused``."""
        return self.everything - find_reachable(goal | excused, self._predecessors.__getitem__)

    def find_starving(self, goal, excused):
        """Return the states with a fair path that avoids ``goal``, and whose cycle or last state is not ``excused``."""
        ends = self._find_fair_components(self.everything - goal - excused)
        return find_reachable(ends, lambda number: self._predecessors[number] - goal)

    def _find_fair_components(self, states):
        """Return those of ``states`` among which a fair path can stay forever."""
        found, left, steps = set(), set(states), self._reliable_steps
        while left:
            component = self._find_component(min(left), left)
            left -= component
            taken = {step for n in component for step, target in steps[n] if target in component}
            waiting = {n: {step for step, _ in steps[n] if step[2]} - taken for n in component}
            if set.intersection(*waiting.values()):  # a fair step is always enabled, and never taken
                continue
            rest = {n for n in component if all(step[2] != "strongly" for step in waiting[n])}
            found |= component if rest == component else self._find_fair_components(rest)
        return found

    def _find_component(self, state, states):
        """Return the strongly connected component of ``state`` among ``states``."""
        forward = find_reachable(
            [state], lambda n: {target for _, target in self._reliable_steps[n]} & states
        )
        return forward & find_reachable([state], lambda n: self._predecessors[n] & states)
