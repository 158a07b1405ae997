"""Raft: servers elect a leader for each term, and replicate its log.

For brevity, votes and entries pass between servers atomically instead of in messages.

- Paper: D. Ongaro and J. Ousterhout, In search of an understandable consensus algorithm, 2014.
- Specification: MongoStaticRaft, in W. Schultz, I. Dardik and S. Tripakis, Design and verification of a logless dynamic
  reconfiguration protocol in MongoDB replication, 2021.
- Counted with TLC: 10,411 distinct states at depth 15, for three servers, three terms and two entries.
- Demonstrates: atomic steps instead of messages.
"""

import dataclasses
from dataclasses import dataclass, field
from itertools import combinations, permutations, product

from zabcheck.checker import Id, Model, SetOf, option, require


@dataclass(frozen=True)
class Scope:
    """The bounds, and the flag of the ``gullible`` variant."""

    servers: int = option(3, "number of servers", minimum=1)
    terms: int = option(3, "maximum term", minimum=1)
    entries: int = option(2, "maximum number of entries in a log", minimum=0)
    gullible: bool = False


@dataclass
class Server:
    """A server. Its log holds only the term of each entry, because payloads do not affect safety."""

    term: int = 0
    leads: bool = False
    log: tuple[int, ...] = ()


@dataclass
class State:
    """The servers, and the entries that were committed, each by its index and term."""

    scope: Scope
    servers: dict[Id, Server]
    committed: SetOf[tuple[int, int]] = field(default_factory=SetOf)


model = Model("raft", "Ongaro and Ousterhout's Raft election and log replication", Scope)


@model.identities
def servers(scope: Scope) -> tuple[Id, ...]:
    """Return the servers, which are symmetric."""
    return tuple(Id(f"s{i + 1}") for i in range(scope.servers))


def pairs(scope: Scope) -> list[tuple[Id, Id]]:
    """Return every ordered pair of servers."""
    return list(permutations(servers(scope), 2))


def quorums(scope: Scope) -> list[tuple[Id, frozenset[Id]]]:
    """Return every pair of a server and a majority that contains it."""
    sizes = range(scope.servers // 2 + 1, scope.servers + 1)
    majorities = [frozenset(some) for size in sizes for some in combinations(servers(scope), size)]
    return [(server, majority) for majority in majorities for server in majority]


def last_term(log: tuple[int, ...]) -> int:
    """Return the term of the last entry, or 0 for an empty log."""
    return log[-1] if log else 0


@model.initial
def initial(scope: Scope) -> State:
    """There is no leader, and all logs are empty."""
    return State(scope, {server: Server() for server in servers(scope)})


@model.transition(over=quorums)
def become_leader(s: State, me: Id, voters: frozenset[Id]) -> None:
    """A server wins its next term with a majority in which no voter has reached that term or has a newer log."""
    term = s.servers[me].term + 1
    log = s.servers[me].log
    require(term <= s.scope.terms)
    for voter in voters:
        theirs = s.servers[voter]
        require(theirs.term < term)
        require(s.scope.gullible or (last_term(theirs.log), len(theirs.log)) <= (last_term(log), len(log)))
        theirs.term = term
        theirs.leads = voter == me


@model.transition(over=servers)
def write(s: State, me: Id) -> None:
    """The leader appends a client request to its log."""
    mine = s.servers[me]
    require(mine.leads)
    require(len(mine.log) < s.scope.entries)
    mine.log = (*mine.log, mine.term)


@model.transition(over=pairs)
def copy(s: State, me: Id, other: Id) -> None:
    """A follower copies the next entry from a longer log that contains the follower's last entry."""
    mine, theirs = s.servers[me], s.servers[other]
    require(not mine.leads)
    length = len(mine.log)
    require(len(theirs.log) > length)
    require(theirs.log[:length][-1:] == mine.log[-1:])
    mine.log = theirs.log[: length + 1]


@model.transition(over=pairs)
def roll_back(s: State, me: Id, other: Id) -> None:
    """A follower truncates its last entry if a newer log diverges from its own."""
    mine, theirs = s.servers[me], s.servers[other]
    require(not mine.leads)
    require(last_term(mine.log) < last_term(theirs.log))
    require(theirs.log[: len(mine.log)] != mine.log)
    mine.log = mine.log[:-1]


@model.transition(over=quorums)
def commit(s: State, me: Id, quorum: frozenset[Id]) -> None:
    """The leader commits its last entry once a majority in the current term has that entry of the current term."""
    mine = s.servers[me]
    index = len(mine.log)
    require(mine.leads)
    require(last_term(mine.log) == mine.term)
    for other in quorum:
        require(s.servers[other].term == mine.term)
        require(s.servers[other].log[index - 1 : index] == (mine.term,))
    s.committed.add((index, mine.term))


@model.transition(over=pairs)
def hear_of_term(s: State, me: Id, other: Id) -> None:
    """A server learns of a later term and steps down."""
    require(s.servers[other].term > s.servers[me].term)
    s.servers[me].term = s.servers[other].term
    s.servers[me].leads = False


@model.invariant(over=pairs)
def one_leader(s: State, one: Id, other: Id) -> bool:
    """No term has two leaders."""
    one_, other_ = s.servers[one], s.servers[other]
    return not (one_.leads and other_.leads and one_.term == other_.term)


def entries(scope: Scope) -> list[tuple[int, int]]:
    """Return every possible pair of an index and a term."""
    return list(product(range(1, scope.entries + 1), range(1, scope.terms + 1)))


@model.invariant(over=lambda scope: product(servers(scope), entries(scope)))
def complete(s: State, leader: Id, entry: tuple[int, int]) -> bool:
    """A leader has every entry that was committed in an earlier term."""
    mine = s.servers[leader]
    index, term = entry
    if not mine.leads or mine.term <= term or entry not in s.committed:
        return True
    return mine.log[index - 1 : index] == (term,)


@model.invariant(over=lambda scope: combinations(entries(scope), 2))
def safe(s: State, one: tuple[int, int], other: tuple[int, int]) -> bool:
    """No two entries are committed at the same index."""
    return one[0] != other[0] or one not in s.committed or other not in s.committed


@model.final
def out_of_terms(s: State) -> bool:
    """A run ends only once the terms are used up."""
    return any(server.term == s.scope.terms for server in s.servers.values())


@model.variant("gullible", "servers vote without comparing logs", caught_by=("complete", "safe"))
def gullible(scope: Scope) -> Scope:
    """Let servers vote without comparing logs."""
    return dataclasses.replace(scope, gullible=True)
