"""A drawn model as a TLA+ specification, and its liveness properties as formulas. It imports nothing of zabcheck.

The behaviors are those of ``Init /\\ [][Next]_vars``, with every fault and with stuttering. They are assumed to satisfy
``WF_vars`` or ``SF_vars`` of each fair instance, and ``<>[][~Fault]_vars``.
"""

from functools import cache

from tests.checker.drawn.temporal import (
    Step,
    always,
    conjunction,
    eventually,
    find_lasso,
    holds,
    implies,
    negation,
    state_assumptions,
)


class Specification:
    def __init__(self, graph):
        self._graph = graph
        declarations = {
            Step(source, (edge.transition.name, edge.arguments), edge.target): edge.transition
            for source, edges in enumerate(graph.edges)
            for edge in edges
            if edge.target != source
        }
        self._steps = frozenset((*declarations, *(Step(state, None, state) for state in graph.everything)))
        self._faults = frozenset(step for step, t in declarations.items() if t.fault or t.intervention)
        self._assumptions = [(self._faults, frozenset())]
        for action, fair in {
            s.action: t.fair for s, t in declarations.items() if s not in self._faults
        }.items():
            taken = frozenset(step for step in self._steps if step.action == action)
            enabled = self._select_from({step.source for step in taken})
            if fair == "strongly":  # []<>ENABLED <<A>>_vars => []<><<A>>_vars
                self._assumptions.append((enabled, taken))
            elif fair:  # []<>~ENABLED <<A>>_vars \/ []<><<A>>_vars
                self._assumptions.append((self._steps, self._steps - enabled | taken))
        self._find_lasso = cache(self._find_counterexample)

    def _select_from(self, states):
        return frozenset(step for step in self._steps if step.source in states)

    def state_property(self, kind, trigger, goal, spare=None):
        """Return the formula of a property. With the states ``spare``, it is required only while bounds are spare."""
        premise = self._select_from(trigger if spare is None else trigger & spare)
        if kind == "eventually":  # []((P /\ [][~Fault]_vars) => <>Q)
            premise = conjunction(premise, always(negation(self._faults)))
        elif spare is not None:
            premise = conjunction(
                premise, always(negation(frozenset(s for s in self._faults if s.target not in spare)))
            )
        return always(implies(premise, eventually(self._select_from(goal))))

    def _assume_leaving(self, states):
        """Return the assumptions, and that a behavior is in ``states`` only finitely often."""
        return [*self._assumptions, (self._select_from(states), frozenset())]

    def _find_counterexample(self, formula, excused):
        return find_lasso(self._graph.initial, self._steps, negation(formula), self._assume_leaving(excused))

    def is_violated(self, formula, excused=()):
        """Return whether a behavior violates ``formula``, and has no ``excused`` state in its loop."""
        return self._find_lasso(formula, frozenset(excused)) is not None

    def is_counterexample(self, lasso, formula, excused):
        """Return whether ``lasso`` is such a behavior."""
        is_behavior = self._steps.issuperset((*lasso.stem, *lasso.loop))
        return is_behavior and holds(
            conjunction(negation(formula), state_assumptions(self._assume_leaving(excused))), lasso
        )
