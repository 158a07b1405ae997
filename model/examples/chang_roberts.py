"""Leader election on a ring: every candidate forwards its id, and only the smallest id completes the circle.

- Paper: E. Chang and R. Roberts, An improved algorithm for decentralized extrema-finding in circular configurations of
  processes, 1979.
- Specification: ChangRoberts in the TLA+ examples.
- Published: 137 distinct states at depth 10, for three nodes.
- Demonstrates: `SetOf` and several initial states.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import product

from zabcheck.checker import Model, SetOf, option, require


@dataclass(frozen=True)
class Scope:
    """The size of the ring."""

    nodes: int = option(3, "number of nodes on the ring", minimum=1)


@dataclass
class Node:
    """A node. ``stands`` marks a candidate, and ``inbox`` holds the unprocessed ids in no particular order."""

    stands: bool
    result: str
    started: bool = False
    inbox: SetOf[int] = field(default_factory=SetOf)


@dataclass
class State:
    """The nodes by id. Each node sends to its successor."""

    nodes: dict[int, Node]


model = Model("chang-roberts", "Chang and Roberts' leader election on a ring", Scope)


def nodes(scope: Scope) -> range:
    return range(scope.nodes)


def arrivals(scope: Scope) -> list[tuple[int, int]]:
    """Return every pair of a node and an id that it may receive."""
    return list(product(nodes(scope), nodes(scope)))


@model.initial
def initial(scope: Scope) -> Iterator[State]:
    """Any subset of the nodes may be candidates, so there are several initial states."""
    for standing in product((False, True), repeat=scope.nodes):
        yield State({i: Node(stands, "open" if stands else "lost") for i, stands in enumerate(standing)})


@model.transition(over=nodes)
def start(s: State, me: int) -> None:
    """A node starts, and sends its id if it is a candidate."""
    require(not s.nodes[me].started)
    s.nodes[me].started = True
    if s.nodes[me].stands:
        s.nodes[(me + 1) % len(s.nodes)].inbox.add(me)


@model.transition(over=arrivals)
def receive(s: State, me: int, number: int) -> None:
    """A node wins on receiving its own id. It forwards smaller ids, and all ids once it has lost."""
    mine = s.nodes[me]
    require(mine.started)
    require(number in mine.inbox)
    mine.inbox.discard(number)
    if number == me and mine.result == "open":
        mine.result = "won"
    elif number < me or mine.result == "lost":
        mine.result = "lost"
        s.nodes[(me + 1) % len(s.nodes)].inbox.add(number)


@model.invariant(over=nodes)
def smallest(s: State, me: int) -> bool:
    """The winner is the candidate with the smallest id, and all other nodes have lost."""
    return s.nodes[me].result != "won" or all(
        node.result == "lost" and not (node.stands and other < me)
        for other, node in s.nodes.items()
        if other != me
    )


@model.final
def all_delivered(s: State) -> bool:
    """A run ends once every node has started, and has processed all ids."""
    return all(node.started and not node.inbox for node in s.nodes.values())


def is_open(s: State) -> bool:
    """Return whether some node can still win."""
    return any(node.result == "open" for node in s.nodes.values())


@model.eventually(when=is_open)
def elected(s: State) -> bool:
    """If there is a candidate, some node eventually wins."""
    return any(node.result == "won" for node in s.nodes.values())
