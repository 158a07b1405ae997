"""One invariant in several forms, to compare their speed. The model has ``5 ** nodes`` states.

Select a form with ``zabcheck check benchmarks/models/node_invariants.py --property NAME``.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import combinations

from zabcheck.checker import Model, option, require

MAX_TERM = 4


@dataclass(frozen=True)
class Scope:
    """The bounds of the model."""

    nodes: int = option(8, "the number of nodes")


@dataclass
class State:
    """The term of each node."""

    terms: dict[int, int]


model = Model("node_invariants", "nodes that advance their terms independently", Scope)


@model.initial
def initial(scope: Scope) -> State:
    """Start every node in term 0."""
    return State(dict.fromkeys(range(scope.nodes), 0))


@model.transition(over=lambda scope: range(scope.nodes))
def advance(s: State, node: int) -> None:
    """Start the node's next term."""
    require(s.terms[node] < MAX_TERM)
    s.terms[node] += 1


@model.invariant(over=lambda scope: range(scope.nodes))
def each_node(s: State, node: int) -> bool:
    """Bound each term, with one instance per node."""
    return s.terms[node] <= MAX_TERM


@model.invariant()
def all_nodes(s: State) -> bool:
    """Bound each term, with ``all``."""
    return all(term <= MAX_TERM for term in s.terms.values())


@model.invariant(over=lambda scope: combinations(range(scope.nodes), 2))
def each_pair(s: State, first: int, second: int) -> bool:
    """Bound the difference of any two terms, with one instance per pair."""
    return abs(s.terms[first] - s.terms[second]) <= MAX_TERM


@model.invariant()
def all_pairs(s: State) -> bool:
    """Bound the difference of any two terms, with a loop."""
    for first, second in combinations(s.terms, 2):  # noqa: SIM110 - the loop is the form being measured
        if abs(s.terms[first] - s.terms[second]) > MAX_TERM:
            return False
    return True


@model.invariant()
def total(s: State) -> bool:
    """Bound the sum of the terms. This cannot be split, and misses in every state."""
    return sum(s.terms.values()) <= MAX_TERM * len(s.terms)


@model.final
def in_last_term(s: State) -> bool:
    """End once the terms are used up."""
    return all(term == MAX_TERM for term in s.terms.values())
