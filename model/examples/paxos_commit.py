"""Paxos Commit: non-blocking two-phase commit, with one Paxos instance for each resource manager's answer.

- Paper: J. Gray and L. Lamport, Consensus on transaction commit, 2006.
- Specification: PaxosCommit in the TLA+ examples (transaction_commit).
- Published: 1,321,761 distinct states at depth 28, for two resource managers, three acceptors and two ballots.
- Demonstrates: composition.
"""

from dataclasses import dataclass, field
from itertools import combinations, permutations, product

from zabcheck.checker import Id, Model, SetOf, because, option, require


@dataclass(frozen=True)
class Scope:
    """The numbers of resource managers, acceptors and ballots."""

    rms: int = option(2, "number of resource managers", minimum=1)
    acceptors: int = option(3, "number of acceptors", minimum=1)
    ballots: int = option(2, "number of ballots", minimum=1)


@dataclass(frozen=True)
class Prepare:
    """Phase 1a of one manager's instance. Ballot 0 belongs to the manager and skips phase 1."""

    rm: Id
    ballot: int


@dataclass(frozen=True)
class Promise:
    """Phase 1b: an acceptor joins a ballot and reports its last vote."""

    rm: Id
    ballot: int
    acceptor: Id
    voted: int
    answer: str


@dataclass(frozen=True)
class Accept:
    """Phase 2a: an answer is proposed."""

    rm: Id
    ballot: int
    answer: str


@dataclass(frozen=True)
class Accepted:
    """Phase 2b: an acceptor has voted for an answer."""

    rm: Id
    ballot: int
    acceptor: Id
    answer: str


@dataclass
class Vote:
    """An acceptor's state in one manager's Paxos instance."""

    promised: int = 0
    voted: int = -1
    answer: str = "none"


@dataclass
class State:
    """The managers, the acceptors' votes for each of them, and all messages ever sent."""

    scope: Scope
    managers: dict[Id, str]
    votes: dict[Id, dict[Id, Vote]]
    sent: SetOf[Prepare | Promise | Accept | Accepted | str] = field(default_factory=SetOf)


model = Model("paxos-commit", "Gray and Lamport's fault-tolerant Paxos Commit", Scope)

ANSWERS = ("prepared", "aborted")


@model.identities
def managers(scope: Scope) -> tuple[Id, ...]:
    """Return the resource managers, which are symmetric."""
    return tuple(Id(f"rm{i + 1}") for i in range(scope.rms))


@model.identities
def acceptors(scope: Scope) -> tuple[Id, ...]:
    """Return the acceptors, which are symmetric."""
    return tuple(Id(f"a{i + 1}") for i in range(scope.acceptors))


def quorums(scope: Scope) -> list[frozenset[Id]]:
    """Return the minimal majorities of acceptors."""
    return [frozenset(quorum) for quorum in combinations(acceptors(scope), scope.acceptors // 2 + 1)]


def later_ballots(scope: Scope) -> list[tuple[Id, int]]:
    """Return every pair of a manager and a ballot above 0."""
    return list(product(managers(scope), range(1, scope.ballots)))


def polls(scope: Scope) -> list[tuple[tuple[Id, int], frozenset[Id]]]:
    """Return every pair of a later ballot and a quorum that may join it."""
    return list(product(later_ballots(scope), quorums(scope)))


def proposals(scope: Scope) -> list[tuple[Id, int, str]]:
    """Return every combination of a manager, a ballot and an answer."""
    return list(product(managers(scope), range(scope.ballots), ANSWERS))


@model.initial
def initial(scope: Scope) -> State:
    """All managers are working."""
    votes = {rm: {acceptor: Vote() for acceptor in acceptors(scope)} for rm in managers(scope)}
    return State(scope, dict.fromkeys(managers(scope), "working"), votes)


@model.transition(over=lambda scope: product(managers(scope), ANSWERS))
def answer(s: State, rm: Id, own: str) -> None:
    """A resource manager prepares or aborts, and proposes that answer in ballot 0."""
    require(s.managers[rm] == "working")
    s.managers[rm] = own
    s.sent.add(Accept(rm, 0, own))


@model.transition(over=later_ballots)
def prepare(s: State, rm: Id, ballot: int) -> None:
    """A leader times out waiting for a resource manager and starts a later ballot in its Paxos instance."""
    s.sent.add(Prepare(rm, ballot))


@model.transition(over=lambda scope: product(acceptors(scope), later_ballots(scope)))
def promise(s: State, me: Id, later: tuple[Id, int]) -> None:
    """An acceptor joins a later ballot and reports its last vote."""
    rm, ballot = later
    mine = s.votes[rm][me]
    require(Prepare(rm, ballot) in s.sent)
    require(mine.promised < ballot)
    mine.promised = ballot
    s.sent.add(Promise(rm, ballot, me, mine.voted, mine.answer))


@model.transition(over=polls)
def accept(s: State, later: tuple[Id, int], quorum: frozenset[Id]) -> None:
    """The leader proposes the answer of a quorum's latest vote, or abort if there is no vote."""
    rm, ballot = later
    require(not any(Accept(rm, ballot, own) in s.sent for own in ANSWERS))
    votes = [(-1, "none"), *product(range(ballot), ANSWERS)]
    promises = [Promise(rm, ballot, acceptor, *vote) for acceptor in quorum for vote in votes]
    received = [promise for promise in promises if promise in s.sent]
    require(len(received) == len(quorum))
    latest = max(received, key=lambda promise: promise.voted)
    s.sent.add(Accept(rm, ballot, "aborted" if latest.voted < 0 else latest.answer))


@model.transition(over=lambda scope: product(acceptors(scope), proposals(scope)))
def vote(s: State, me: Id, proposal: tuple[Id, int, str]) -> None:
    """An acceptor votes for a proposal, unless it has joined a later ballot."""
    rm, ballot, proposed = proposal
    mine = s.votes[rm][me]
    require(Accept(rm, ballot, proposed) in s.sent)
    require(mine.promised <= ballot)
    mine.promised = mine.voted = ballot
    mine.answer = proposed
    s.sent.add(Accepted(rm, ballot, me, proposed))


def is_chosen(s: State, rm: Id, own: str) -> bool:
    """Return whether a quorum has voted for the answer ``own`` of manager ``rm`` in one ballot."""
    return any(
        all(Accepted(rm, ballot, acceptor, own) in s.sent for acceptor in quorum)
        for ballot in range(s.scope.ballots)
        for quorum in quorums(s.scope)
    )


@model.transition()
def decide_commit(s: State) -> None:
    """The leader announces commit once every instance has chosen prepared."""
    require(all(is_chosen(s, rm, "prepared") for rm in s.managers))
    s.sent.add("commit")


@model.transition(over=managers)
def decide_abort(s: State, rm: Id) -> None:
    """The leader announces abort once some instance has chosen aborted."""
    require(is_chosen(s, rm, "aborted"))
    s.sent.add("abort")


@model.transition(over=managers)
def hear_commit(s: State, rm: Id) -> None:
    """A resource manager receives the decision and commits."""
    require("commit" in s.sent)
    s.managers[rm] = "committed"


@model.transition(over=managers)
def hear_abort(s: State, rm: Id) -> None:
    """A resource manager receives the decision and aborts."""
    require("abort" in s.sent)
    s.managers[rm] = "aborted"


@model.invariant(over=lambda scope: permutations(managers(scope), 2))
def consistent(s: State, one: Id, other: Id) -> bool | because:
    """No resource manager has committed while another has aborted."""
    if s.managers[one] == "committed" and s.managers[other] == "aborted":
        return because(f"{one} has committed, {other} has aborted")
    return True
