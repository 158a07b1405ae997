"""Single-decree Paxos: acceptors agree on one value despite lost messages and competing ballots.

- Paper: L. Lamport, The part-time parliament, 1998; Paxos made simple, 2001.
- Specification: Paxos in the TLA+ examples (PaxosHowToWinATuringAward).
- Published: 3,921 distinct states at depth 17, for three acceptors, two values and two ballots.
- Demonstrates: message classes, quorums and symmetry.
"""

import dataclasses
from dataclasses import dataclass, field
from itertools import combinations, product

from zabcheck.checker import Id, Model, SetOf, because, option, require


@dataclass(frozen=True)
class Scope:
    """The bounds, and the flag of the ``forgetful`` variant."""

    acceptors: int = option(3, "number of acceptors", minimum=1)
    values: int = option(2, "number of values that can be proposed", minimum=1)
    ballots: int = option(2, "number of ballots", minimum=1)
    forgetful: bool = False


@dataclass(frozen=True)
class Prepare:
    """Phase 1a: a leader asks the acceptors to ignore all earlier ballots."""

    ballot: int


@dataclass(frozen=True)
class Promise:
    """Phase 1b: an acceptor joins a ballot, and reports the ballot and value of its last vote."""

    acceptor: Id
    ballot: int
    voted: int
    value: Id | None


@dataclass(frozen=True)
class Accept:
    """Phase 2a: a leader asks the acceptors to vote for a value."""

    ballot: int
    value: Id


@dataclass(frozen=True)
class Accepted:
    """Phase 2b: an acceptor has voted for a value."""

    acceptor: Id
    ballot: int
    value: Id


@dataclass
class Acceptor:
    """An acceptor's highest promised ballot and its last vote; -1 means none."""

    promised: int = -1
    voted: int = -1
    value: Id | None = None


@dataclass
class State:
    """The acceptors and all messages ever sent. Messages are never removed, so they may be delayed or duplicated."""

    scope: Scope
    acceptors: dict[Id, Acceptor]
    sent: SetOf[Prepare | Promise | Accept | Accepted] = field(default_factory=SetOf)


model = Model("paxos", "Lamport's single-decree Paxos", Scope)


@model.identities
def acceptors(scope: Scope) -> tuple[Id, ...]:
    """Return the acceptors, which are symmetric."""
    return tuple(Id(f"a{i + 1}") for i in range(scope.acceptors))


@model.identities
def values(scope: Scope) -> tuple[Id, ...]:
    """Return the values, which are symmetric."""
    return tuple(Id(f"v{i + 1}") for i in range(scope.values))


def ballots(scope: Scope) -> range:
    """Return the ballots. Each has its own leader."""
    return range(scope.ballots)


def quorums(scope: Scope) -> list[frozenset[Id]]:
    """Return the minimal majorities."""
    return [frozenset(quorum) for quorum in combinations(acceptors(scope), scope.acceptors // 2 + 1)]


@model.initial
def initial(scope: Scope) -> State:
    """No message has been sent."""
    return State(scope, {acceptor: Acceptor() for acceptor in acceptors(scope)})


@model.transition(over=ballots)
def prepare(s: State, ballot: int) -> None:
    """The leader of a ballot starts phase 1."""
    s.sent.add(Prepare(ballot))


@model.transition(over=lambda scope: product(acceptors(scope), ballots(scope)))
def promise(s: State, me: Id, ballot: int) -> None:
    """An acceptor joins a later ballot and reports its last vote."""
    mine = s.acceptors[me]
    require(Prepare(ballot) in s.sent)
    require(ballot > mine.promised)
    mine.promised = ballot
    s.sent.add(Promise(me, ballot, mine.voted, mine.value))


@model.transition(over=lambda scope: product(ballots(scope), values(scope), quorums(scope)))
def accept(s: State, ballot: int, value: Id, quorum: frozenset[Id]) -> None:
    """After a quorum's promises, the leader proposes the value of the latest vote, or any value if there is none."""
    require(not any(Accept(ballot, other) in s.sent for other in values(s.scope)))
    votes = [(-1, None), *product(range(ballot), values(s.scope))]
    promises = [Promise(acceptor, ballot, *vote) for acceptor in quorum for vote in votes]
    received = [promise for promise in promises if promise in s.sent]
    require(len(received) == len(quorum))
    latest = max(promise.voted for promise in received)
    if latest >= 0 and not s.scope.forgetful:
        require(any((promise.voted, promise.value) == (latest, value) for promise in received))
    s.sent.add(Accept(ballot, value))


@model.transition(over=lambda scope: product(acceptors(scope), ballots(scope), values(scope)))
def vote(s: State, me: Id, ballot: int, value: Id) -> None:
    """An acceptor votes for a proposal, unless it has joined a later ballot."""
    mine = s.acceptors[me]
    require(Accept(ballot, value) in s.sent)
    require(ballot >= mine.promised)
    mine.promised = mine.voted = ballot
    mine.value = value
    s.sent.add(Accepted(me, ballot, value))


def is_chosen(s: State, value: Id) -> bool:
    """Return whether a quorum has voted for the value in one ballot."""
    return any(
        all(Accepted(acceptor, ballot, value) in s.sent for acceptor in quorum)
        for ballot in ballots(s.scope)
        for quorum in quorums(s.scope)
    )


@model.invariant(over=lambda scope: combinations(values(scope), 2))
def agreement(s: State, one: Id, other: Id) -> bool | because:
    """At most one value is chosen."""
    return not (is_chosen(s, one) and is_chosen(s, other)) or because(f"both {one} and {other} are chosen")


@model.goal(over=values)
def chosen(s: State, value: Id) -> bool:
    """A value is chosen."""
    return is_chosen(s, value)


@model.variant("forgetful", "a leader ignores the votes reported in phase 1b", caught_by=("agreement",))
def forgetful(scope: Scope) -> Scope:
    """Let a leader ignore the votes that the promises report."""
    return dataclasses.replace(scope, forgetful=True)
