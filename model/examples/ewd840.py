"""Termination detection on a ring whose nodes can reactivate each other, with a circulating colored token.

- Paper: E. W. Dijkstra, W. H. J. Feijen and A. J. M. van Gasteren, Derivation of a termination detection algorithm for
  distributed computations (EWD 840), 1983.
- Specification: EWD840 in the TLA+ examples.
- Published: 302 distinct states, for three nodes.
- Demonstrates: `choose` and ``fair=False``.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product

from zabcheck.checker import Model, choose, option, require


@dataclass(frozen=True)
class Scope:
    """The size of the ring."""

    nodes: int = option(3, "number of nodes on the ring", minimum=2)


@dataclass
class Node:
    """A node. It turns black when it activates a node that the token may already have passed."""

    active: bool
    black: bool


@dataclass
class State:
    """The nodes, and the token, which travels from the last node down to node 0."""

    nodes: dict[int, Node]
    token: int
    token_black: bool = True


model = Model("ewd840", "Dijkstra's termination detection on a ring", Scope)


def nodes(scope: Scope) -> range:
    return range(scope.nodes)


@model.initial
def initial(scope: Scope) -> Iterator[State]:
    """The initial state is arbitrary, except that the token is black, so that the first round is inconclusive."""
    for token in nodes(scope):
        for flags in product(product((False, True), repeat=2), repeat=scope.nodes):
            yield State({i: Node(*node_flags) for i, node_flags in enumerate(flags)}, token)


@model.transition()
def begin_round(s: State) -> None:
    """After an inconclusive round, node 0 sends a white token."""
    require(s.token == 0)
    require(s.token_black or s.nodes[0].black)
    s.token = len(s.nodes) - 1
    s.token_black = False
    s.nodes[0].black = False


@model.transition(over=nodes)
def pass_token(s: State, me: int) -> None:
    """A node passes the token on once it is passive or the round is inconclusive. A black node blackens the token."""
    require(me > 0)
    require(s.token == me)
    require(not s.nodes[me].active or s.nodes[me].black or s.token_black)
    if s.nodes[me].black:
        s.token_black = True
    s.nodes[me].black = False
    s.token = me - 1


@model.transition(over=nodes, fair=False)
def wake(s: State, me: int) -> None:
    """An active node activates another node."""
    require(s.nodes[me].active)
    other = choose(other for other in s.nodes if other != me)
    s.nodes[other].active = True
    if other > me:
        s.nodes[me].black = True


@model.transition(over=nodes, fair=False)
def finish(s: State, me: int) -> None:
    """A node becomes passive."""
    s.nodes[me].active = False


def all_done(s: State) -> bool:
    """Return whether all nodes are passive."""
    return not any(node.active for node in s.nodes.values())


def is_detected(s: State) -> bool:
    """Return whether node 0 may conclude that all nodes are passive."""
    return s.token == 0 and not s.token_black and not s.nodes[0].black and not s.nodes[0].active


@model.invariant()
def sound(s: State) -> bool:
    """Termination is detected only when all nodes are passive."""
    return not is_detected(s) or all_done(s)


@model.eventually(when=all_done)
def detected(s: State) -> bool:
    """Termination is eventually detected once all nodes are passive."""
    return is_detected(s)
