"""A leader election over an unordered network. Each request is removed when it is delivered, and votes are kept."""

from dataclasses import dataclass, field

from zabcheck.checker import Model, SetOf, choose, option, require


@dataclass(frozen=True)
class Scope:
    """The number of nodes."""

    nodes: int = option(3, "number of nodes", minimum=1)


@dataclass(frozen=True)
class Request:
    """A candidate asks a voter for its vote."""

    candidate: int
    voter: int


@dataclass(frozen=True)
class Vote:
    """A voter has voted for a candidate."""

    candidate: int
    voter: int


@dataclass
class Node:
    """The variables of one node."""

    role: str = "follower"
    has_voted: bool = False


@dataclass
class State:
    """The nodes, and the messages between them."""

    nodes: dict[int, Node]
    network: SetOf[Request | Vote] = field(default_factory=SetOf)


model = Model("majority-vote", "A candidate leads if a majority votes for it", Scope)
model.initial(lambda scope: State({i: Node() for i in range(scope.nodes)}))


@model.transition(over=lambda scope: range(scope.nodes))
def request_votes(s: State, me: int) -> None:
    require(s.nodes[me].role == "follower")
    s.nodes[me].role = "candidate"
    s.network.update(Request(me, voter) for voter in s.nodes)


@model.transition()
def receive_request(s: State) -> None:
    m = choose(s.network)
    require(isinstance(m, Request))
    s.network.remove(m)
    if not s.nodes[m.voter].has_voted:
        s.nodes[m.voter].has_voted = True
        s.network.add(Vote(m.candidate, m.voter))


@model.transition(over=lambda scope: range(scope.nodes))
def lead(s: State, me: int) -> None:
    require(s.nodes[me].role == "candidate")
    require(2 * len(s.network.of(Vote, candidate=me)) > len(s.nodes))
    s.nodes[me].role = "leader"


@model.invariant()
def one_leader(s: State) -> bool:
    return sum(node.role == "leader" for node in s.nodes.values()) <= 1


@model.final
def all_voted(s: State) -> bool:
    return all(node.has_voted for node in s.nodes.values())
