"""Mutual exclusion without a referee: processes order their requests by logical clocks.

- Paper: L. Lamport, Time, clocks, and the ordering of events in a distributed system, 1978.
- Specification: LamportMutex in the TLA+ examples.
- Published: 724,274 states in 61 levels, for three processes and clocks up to 6.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import combinations, permutations

from zabcheck.checker import Channel, Model, SetOf, option, require


@dataclass(frozen=True)
class Scope:
    """The bounds."""

    processes: int = option(3, "processes", minimum=1)
    clock: int = option(6, "the latest time that a clock shows", minimum=1)


@dataclass(frozen=True)
class Request:
    """Somebody wants to enter since this time."""

    time: int


@dataclass(frozen=True)
class Acknowledgement:
    """The request has arrived."""


@dataclass(frozen=True)
class Release:
    """Somebody has left."""


@dataclass
class Process:
    """A process, with the time of everybody's request as far as it knows; 0 is no request."""

    requests: dict[int, int]
    inbox: dict[int, Channel[Request | Acknowledgement | Release]]
    clock: int = 1
    acknowledged: SetOf[int] = field(default_factory=SetOf)
    inside: bool = False


@dataclass
class State:
    """The processes. Between any two of them, messages arrive in the order in which they were sent."""

    scope: Scope
    processes: dict[int, Process]


model = Model("lamport-mutex", "Lamport's mutual exclusion with logical clocks", Scope)


def processes(scope: Scope) -> range:
    """The processes. They are numbers, not ids, since the smaller one goes first if times are equal."""
    return range(scope.processes)


def links(scope: Scope) -> list[tuple[int, int]]:
    """Every process with every other."""
    return list(permutations(processes(scope), 2))


@model.initial
def initial(scope: Scope) -> State:
    """Nobody has asked for anything."""
    everybody = processes(scope)
    requests = dict.fromkeys(everybody, 0)
    return State(
        scope, {me: Process(requests, {i: Channel() for i in everybody if i != me}) for me in everybody}
    )


def broadcast(s: State, me: int, message: Request | Release) -> None:
    """Send a message to all others."""
    for other, process in s.processes.items():
        if other != me:
            process.inbox[me].send(message)


@model.transition(over=processes)
def ask(s: State, me: int) -> None:
    """A process asks all others to let it in."""
    mine = s.processes[me]
    require(mine.requests[me] == 0)
    mine.requests[me] = mine.clock
    mine.acknowledged.add(me)
    broadcast(s, me, Request(mine.clock))


@model.transition(over=links)
def hear_request(s: State, me: int, other: int) -> None:
    """A process notes a request, and moves its clock past it."""
    mine = s.processes[me]
    request = mine.inbox[other].take(Request)
    mine.requests[other] = request.time
    mine.clock = max(mine.clock, request.time) + 1
    require(mine.clock <= s.scope.clock)
    s.processes[other].inbox[me].send(Acknowledgement())


@model.transition(over=links)
def hear_acknowledgement(s: State, me: int, other: int) -> None:
    """A process learns that its request has arrived."""
    s.processes[me].inbox[other].take(Acknowledgement)
    s.processes[me].acknowledged.add(other)


@model.transition(over=processes)
def enter(s: State, me: int) -> None:
    """A process enters when all know of its request, and it knows of no earlier one."""
    mine = s.processes[me]
    require(all(other in mine.acknowledged for other in s.processes))
    for other, time in mine.requests.items():
        require(time == 0 or (mine.requests[me], me) <= (time, other))
    mine.inside = True


@model.transition(over=processes)
def leave(s: State, me: int) -> None:
    """A process leaves, and says so."""
    mine = s.processes[me]
    require(mine.inside)
    mine.inside = False
    mine.requests[me] = 0
    mine.acknowledged.clear()
    broadcast(s, me, Release())


@model.transition(over=links)
def hear_release(s: State, me: int, other: int) -> None:
    """A process crosses out a request."""
    s.processes[me].inbox[other].take(Release)
    s.processes[me].requests[other] = 0


@model.invariant(over=lambda scope: combinations(processes(scope), 2))
def exclusive(s: State, one: int, other: int) -> bool:
    """No two processes are inside."""
    return not (s.processes[one].inside and s.processes[other].inside)
