"""The state graph of a drawn model, and the paths in it, by brute force. It imports nothing of zabcheck."""

from functools import cached_property
from itertools import permutations
from typing import NamedTuple

from tests.checker.drawn.plain_dsl import (
    Declaration,
    depends_on_sharing,
    list_fields,
    rename_nodes,
    run_step,
    run_without_bounds,
)
from tests.checker.drawn.specification import Specification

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
    counters = frozenset((str(node), value) for node, value in state.x.items())
    return counters, state.g, str(state.owner), state.error, frozenset((str(m.to), m.v) for m in state.net)


class StateGraph:
    """States are numbered in breadth-first order, and sets of states are sets of these numbers."""

    def __init__(self, model, scope):
        self._model, self.scope, self._numbers = model, scope, {}
        self.states, self.edges = [], []
        self.bounded = set()  # a bound disables a step
        self.cut = set()  # a constraint is false
        self.failed_at_bound = set()  # assertions that fail in a step that exists without its bounds
        self.discarded = set()  # (assertion, transition) for the other failures in disabled steps
        self.sharing = (
            set()
        )  # (state, transition, arguments) for each step that has other successors in Python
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
                self._note_failures_of_disabled_steps(state, transition, arguments)
                if depends_on_sharing(transition.function, state, arguments):
                    self.sharing.add((number, transition.name, arguments))

    def _note_failures_of_disabled_steps(self, state, transition, arguments):
        for failed, is_enabled, is_beyond_bound in run_without_bounds(transition.function, state, arguments):
            if not is_enabled or (is_beyond_bound and (transition.fault or transition.intervention)):
                self.discarded |= {(name, transition.name) for name in failed}
            elif is_beyond_bound:
                self.failed_at_bound |= failed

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
    def unfired(self):
        """The names of the transitions that take no step."""
        fired = {edge.transition.name for edges in self.edges for edge in edges}
        return [each.name for each in self._model.select("transition") if each.name not in fired]

    def is_inevitable(self, states):
        """Return whether every run reaches one of ``states``, even a run that stops where only faults are enabled."""
        doomed = set(states)
        while new := {
            number
            for number in self.everything - doomed
            if all(edge.target in doomed for edge in self.edges[number])
            and any(not edge.transition.fault for edge in self.edges[number])
        }:
            doomed |= new
        return doomed.issuperset(self.initial)

    def find_reachable_without_sharing(self):
        """Return the states with a run whose steps all have the same effect in Python."""

        def list_targets(number):
            edges = self.edges[number]
            return (e.target for e in edges if (number, e.transition.name, e.arguments) not in self.sharing)

        return find_reachable(self.initial, list_targets)

    def measure_distance(self, states):
        """Return the number of steps of a shortest run to one of ``states``, of which there must be some."""
        reached, steps = set(self.initial), 0
        while reached.isdisjoint(states):
            reached |= {edge.target for number in reached for edge in self.edges[number]}
            steps += 1
        return steps

    @cached_property
    def specification(self):
        return Specification(self)

    def find_unrecoverable(self, goal, excused):
        """Return the states without a path to ``goal`` or ``excused`` that has no fault or intervention (~EF)."""
        predecessors = [set() for _ in self.states]
        for number, edges in enumerate(self.edges):
            for edge in edges:
                if not (edge.transition.fault or edge.transition.intervention):
                    predecessors[edge.target].add(number)
        return self.everything - find_reachable(goal | excused, predecessors.__getitem__)

    def find_number(self, state):
        """Return the number of a state of the checker or of any graph; ``None`` if it is unreachable."""
        return self._numbers.get(_identify(state))
