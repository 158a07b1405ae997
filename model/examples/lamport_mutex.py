"""Distributed mutual exclusion without a coordinator: processes order their requests by logical clocks.

- Paper: L. Lamport, Time, clocks, and the ordering of events in a distributed system, 1978.
- Specification: LamportMutex in the TLA+ examples.
- Published: 724,274 distinct states at depth 61, for three processes and clocks up to 6.
- Demonstrates: `Channel` and bounded clocks.
"""

from dataclasses import dataclass, field
from itertools import combinations, permutations

from zabcheck.checker import Channel, Model, SetOf, option, require


@dataclass(frozen=True)
class Scope:
    """The number of processes and the clock bound."""

    processes: int = option(3, "number of processes", minimum=1)
    clock: int = option(6, "maximum value of a logical clock", minimum=1)


@dataclass(frozen=True)
class Request:
    """A request to enter the critical section, with the sender's timestamp."""

    time: int


@dataclass(frozen=True)
class Acknowledgement:
    """The reply to a `Request`."""


@dataclass(frozen=True)
class Release:
    """The sender has left the critical section."""


@dataclass
class Process:
    """A process. ``requests`` holds the timestamp of each known request, or 0 for none."""

    requests: dict[int, int]
    inbox: dict[int, Channel[Request | Acknowledgement | Release]]
    clock: int = 1
    acknowledged: SetOf[int] = field(default_factory=SetOf)
    inside: bool = False


@dataclass
class State:
    """The processes, connected pairwise by FIFO channels."""

    scope: Scope
    processes: dict[int, Process]


model = Model("lamport-mutex", "Lamport's mutual exclusion with logical clocks", Scope)


def processes(scope: Scope) -> range:
    """Return the processes as integers, not `Id` values, because their order breaks timestamp ties."""
    return range(scope.processes)


def links(scope: Scope) -> list[tuple[int, int]]:
    """Return every ordered pair of processes."""
    return list(permutations(processes(scope), 2))


@model.initial
def initial(scope: Scope) -> State:
    """No process has made a request."""
    ids = processes(scope)
    return State(
        scope, {me: Process(dict.fromkeys(ids, 0), {i: Channel() for i in ids if i != me}) for me in ids}
    )


def broadcast(s: State, me: int, message: Request | Release) -> None:
    """Send a message to all other processes."""
    for other, process in s.processes.items():
        if other != me:
            process.inbox[me].send(message)


@model.transition(over=processes)
def ask(s: State, me: int) -> None:
    """A process broadcasts a request to enter."""
    mine = s.processes[me]
    require(mine.requests[me] == 0)
    mine.requests[me] = mine.clock
    mine.acknowledged.add(me)
    broadcast(s, me, Request(mine.clock))


@model.transition(over=links)
def hear_request(s: State, me: int, other: int) -> None:
    """A process records and acknowledges a request, and advances its clock past the timestamp."""
    mine = s.processes[me]
    request = mine.inbox[other].take(Request)
    mine.requests[other] = request.time
    mine.clock = max(mine.clock, request.time) + 1
    require(mine.clock <= s.scope.clock)
    s.processes[other].inbox[me].send(Acknowledgement())


@model.transition(over=links)
def hear_acknowledgement(s: State, me: int, other: int) -> None:
    """A process receives an acknowledgment of its request."""
    s.processes[me].inbox[other].take(Acknowledgement)
    s.processes[me].acknowledged.add(other)


@model.transition(over=processes)
def enter(s: State, me: int) -> None:
    """A process enters once all have acknowledged its request and it knows of no earlier request."""
    mine = s.processes[me]
    require(all(other in mine.acknowledged for other in s.processes))
    for other, time in mine.requests.items():
        require(time == 0 or (mine.requests[me], me) <= (time, other))
    mine.inside = True


@model.transition(over=processes)
def leave(s: State, me: int) -> None:
    """A process leaves the critical section and broadcasts a release."""
    mine = s.processes[me]
    require(mine.inside)
    mine.inside = False
    mine.requests[me] = 0
    mine.acknowledged.clear()
    broadcast(s, me, Release())


@model.transition(over=links)
def hear_release(s: State, me: int, other: int) -> None:
    """A process removes a released request."""
    s.processes[me].inbox[other].take(Release)
    s.processes[me].requests[other] = 0


@model.invariant(over=lambda scope: combinations(processes(scope), 2))
def exclusive(s: State, one: int, other: int) -> bool:
    """No two processes are in the critical section at the same time."""
    return not (s.processes[one].inside and s.processes[other].inside)


@model.final
def out_of_time(s: State) -> bool:
    """A run ends only once a clock has reached the bound."""
    return any(process.clock == s.scope.clock for process in s.processes.values())
