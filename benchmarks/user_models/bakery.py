"""Lamport's bakery lock on atomic registers, with bounded tickets.

A process draws a ticket that is higher than all those it reads, and then waits for every process with a lower ticket.
Each step reads or writes at most one register of another process. Processes compete again after they leave.
"""

from dataclasses import dataclass, replace
from enum import Enum, auto
from itertools import permutations

from zabcheck.checker import Model, because, option, require, require_bound


@dataclass(frozen=True)
class Scope:
    processes: int = option(4, "number of processes", minimum=2)
    tickets: int = option(4, "highest ticket", minimum=1)
    no_flag: bool = False


class Pc(Enum):
    IDLE = auto()
    SCAN = auto()
    DRAW = auto()
    LOWER = auto()
    AWAIT_FLAG = auto()
    AWAIT_TICKET = auto()
    CRITICAL = auto()


@dataclass
class Proc:
    pc: Pc = Pc.IDLE
    other: int = 0  # the loop index
    highest: int = 0  # the highest ticket read so far


@dataclass
class State:
    scope: Scope
    procs: dict[int, Proc]
    choosing: dict[int, bool]
    ticket: dict[int, int]


model = Model("bakery", "Lamport's bakery lock", Scope)


def processes(scope: Scope) -> range:
    return range(1, scope.processes + 1)


def pairs(scope: Scope) -> list[tuple[int, int]]:
    return list(permutations(processes(scope), 2))


def advance(s: State, me: int, repeat: Pc, done: Pc) -> None:
    """Move the loop index to the next other process, or leave the loop."""
    p = s.procs[me]
    other = p.other + 2 if p.other + 1 == me else p.other + 1
    p.pc, p.other = (repeat, other) if other <= s.scope.processes else (done, 0)


@model.initial
def initial(scope: Scope) -> State:
    ids = processes(scope)
    return State(scope, {i: Proc() for i in ids}, dict.fromkeys(ids, False), dict.fromkeys(ids, 0))


@model.transition(over=processes)
def raise_flag(s: State, me: int) -> None:
    """A process announces that it is choosing a ticket."""
    require(s.procs[me].pc is Pc.IDLE)
    s.choosing[me] = True
    advance(s, me, Pc.SCAN, Pc.DRAW)


@model.transition(over=processes)
def scan(s: State, me: int) -> None:
    """A process reads one other ticket."""
    p = s.procs[me]
    require(p.pc is Pc.SCAN)
    p.highest = max(p.highest, s.ticket[p.other])
    advance(s, me, Pc.SCAN, Pc.DRAW)


@model.transition(over=processes)
def draw(s: State, me: int) -> None:
    """A process publishes its ticket."""
    p = s.procs[me]
    require(p.pc is Pc.DRAW)
    require_bound(p.highest < s.scope.tickets, "--tickets")
    s.ticket[me] = p.highest + 1
    p.highest = 0
    p.pc = Pc.LOWER


@model.transition(over=processes)
def lower_flag(s: State, me: int) -> None:
    """A process announces that it has chosen."""
    require(s.procs[me].pc is Pc.LOWER)
    s.choosing[me] = False
    advance(s, me, Pc.AWAIT_FLAG, Pc.CRITICAL)


@model.transition(over=processes)
def await_flag(s: State, me: int) -> None:
    """A process sees that the other one is not choosing."""
    p = s.procs[me]
    require(p.pc is Pc.AWAIT_FLAG)
    require(s.scope.no_flag or not s.choosing[p.other])
    p.pc = Pc.AWAIT_TICKET


@model.transition(over=processes)
def await_ticket(s: State, me: int) -> None:
    """A process sees that the other one is not ahead of it."""
    p = s.procs[me]
    require(p.pc is Pc.AWAIT_TICKET)
    theirs = s.ticket[p.other]
    require(theirs == 0 or (s.ticket[me], me) < (theirs, p.other))
    advance(s, me, Pc.AWAIT_FLAG, Pc.CRITICAL)


@model.transition(over=processes)
def leave(s: State, me: int) -> None:
    """A process leaves the critical section, and returns its ticket."""
    require(s.procs[me].pc is Pc.CRITICAL)
    s.ticket[me] = 0
    s.procs[me].pc = Pc.IDLE


@model.invariant()
def mutual_exclusion(s: State) -> bool:
    """At most one process is in the critical section."""
    return sum(p.pc is Pc.CRITICAL for p in s.procs.values()) <= 1


@model.invariant(over=pairs)
def lowest_ticket_first(s: State, a: int, b: int) -> bool | because:
    """The process in the critical section has the lowest ticket."""
    if s.procs[a].pc is Pc.CRITICAL and s.ticket[b] != 0 and (s.ticket[b], b) < (s.ticket[a], a):
        return because(f"{a} has overtaken {b}")
    return True


@model.goal(over=pairs)
def tie_is_broken(s: State, a: int, b: int) -> bool:
    """A process is in the critical section while another has the same ticket."""
    return s.procs[a].pc is Pc.CRITICAL and s.ticket[a] == s.ticket[b]


@model.variant("no-flag", "a process does not wait for one that is choosing", caught_by=("lowest_ticket_first",))
def no_flag(scope: Scope) -> Scope:
    return replace(scope, no_flag=True)


@model.final
def never_stops(s: State) -> bool:
    """Only the bound on the tickets ends a run."""
    return False
