"""Peterson's algorithm: two processes share memory, and only one at a time is in its critical section.

- Paper: G. L. Peterson, Myths about the mutual exclusion problem, 1981.
- Specification: Peterson in the TLA+ examples (locks_auxiliary_vars).
- Published: 42 distinct states at depth 11.
- Demonstrates: program counters and liveness.
"""

import dataclasses
from dataclasses import dataclass

from zabcheck.checker import Model, require


@dataclass(frozen=True)
class Scope:
    """The flag of the ``impolite`` variant. There are always two processes."""

    impolite: bool = False


@dataclass
class Process:
    """A process's program counter and its shared flag."""

    next: str = "rest"
    interested: bool = False


@dataclass
class State:
    """The two processes, and whose turn it is if both are interested."""

    scope: Scope
    processes: dict[int, Process]
    turn: int = 1


model = Model("peterson", "Peterson's mutual exclusion algorithm for two processes", Scope)


def processes(_scope: Scope) -> tuple[int, int]:
    """Return the process numbers. The peer of ``me`` is ``3 - me``."""
    return 1, 2


@model.initial
def initial(scope: Scope) -> State:
    """Both processes are idle."""
    return State(scope, {me: Process() for me in processes(scope)})


@model.transition(over=processes, fair=False)
def rest(s: State, me: int) -> None:
    """A process leaves its non-critical section. The step is not fair, so it may never happen."""
    require(s.processes[me].next == "rest")
    s.processes[me].next = "ask"


@model.transition(over=processes)
def ask(s: State, me: int) -> None:
    """A process sets its flag."""
    require(s.processes[me].next == "ask")
    s.processes[me].interested = True
    s.processes[me].next = "give way"


@model.transition(over=processes)
def give_way(s: State, me: int) -> None:
    """A process gives the turn to its peer."""
    require(s.processes[me].next == "give way")
    s.turn = me if s.scope.impolite else 3 - me
    s.processes[me].next = "wait"


@model.transition(over=processes)
def wait(s: State, me: int) -> None:
    """A process enters when its peer's flag is clear or the turn is its own."""
    require(s.processes[me].next == "wait")
    require(not s.processes[3 - me].interested or s.turn == me)
    s.processes[me].next = "work"


@model.transition(over=processes)
def work(s: State, me: int) -> None:
    """A process executes its critical section."""
    require(s.processes[me].next == "work")
    s.processes[me].next = "leave"


@model.transition(over=processes)
def leave(s: State, me: int) -> None:
    """A process clears its flag."""
    require(s.processes[me].next == "leave")
    s.processes[me].interested = False
    s.processes[me].next = "rest"


@model.invariant()
def exclusive(s: State) -> bool:
    """The two processes are never in the critical section at the same time."""
    return not all(process.next in ("work", "leave") for process in s.processes.values())


def is_interested(s: State, me: int) -> bool:
    """Return whether the process has set its flag."""
    return s.processes[me].interested


@model.eventually(over=processes, when=is_interested)
def enters(s: State, me: int) -> bool:
    """A process that has set its flag eventually enters the critical section."""
    return s.processes[me].next in ("work", "leave")


@model.variant(
    "impolite", "each process keeps the turn instead of giving it to its peer", caught_by=("exclusive",)
)
def impolite(scope: Scope) -> Scope:
    """Make `give_way` keep the turn."""
    return dataclasses.replace(scope, impolite=True)
