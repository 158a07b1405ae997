"""An invariant over all messages ever sent, and one that reads a single field, to compare their speed.

Select one with ``zabcheck check benchmarks/models/message_invariants.py --property NAME``.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from zabcheck.checker import Id, Model, SetOf, choose, option, require

NODES = (Id("n1"), Id("n2"), Id("n3"))


@dataclass(frozen=True)
class Scope:
    """The bounds of the model."""

    terms: int = option(5, "the highest term")


@dataclass(frozen=True)
class Request:
    """A candidate's request for votes."""

    sender: Id
    term: int


@dataclass(frozen=True)
class Vote:
    """A node's vote for a candidate."""

    sender: Id
    term: int
    candidate: Id


@dataclass
class State:
    """The term of each node, the messages, and the highest term in which a candidate has won."""

    scope: Scope
    terms: dict[Id, int]
    messages: SetOf[Request | Vote] = field(default_factory=SetOf)
    won: int = 0


model = Model("message_invariants", "elections in which messages are never removed", Scope)
nodes = model.identities(lambda _scope: NODES)


@model.initial
def initial(scope: Scope) -> State:
    """Start every node in term 0."""
    return State(scope, dict.fromkeys(NODES, 0))


@model.transition(over=nodes)
def campaign(s: State, node: Id) -> None:
    """Request votes in the node's next term."""
    require(s.terms[node] < s.scope.terms)
    s.terms[node] += 1
    s.messages.add(Request(node, s.terms[node]))


@model.transition(over=nodes)
def vote(s: State, node: Id) -> None:
    """Vote for a candidate of a later term."""
    term, candidate = choose(range(s.terms[node] + 1, s.scope.terms + 1)), choose(NODES)
    require(Request(candidate, term) in s.messages)
    s.terms[node] = term
    s.messages.add(Vote(node, term, candidate))


@model.transition(over=nodes)
def win(s: State, node: Id) -> None:
    """Win the node's term with the vote of another node."""
    require(Vote(choose(NODES), s.terms[node], node) in s.messages)
    s.won = max(s.won, s.terms[node])


@model.invariant()
def all_messages(s: State) -> bool:
    """Bound the term of each message by that of its sender."""
    return all(1 <= message.term <= s.terms[message.sender] for message in s.messages)


@model.invariant()
def one_field(s: State) -> bool:
    """Bound the highest term that was won."""
    return s.won <= s.scope.terms


@model.final
def in_last_term(s: State) -> bool:
    """End once the terms are used up."""
    return all(term == s.scope.terms for term in s.terms.values())
