"""Two-phase commit (Gray and Lamport): a transaction manager asks resource managers to commit or abort.

- Specification: TwoPhase in the TLA+ examples (transaction_commit).
- Published: 288 distinct states, for three resource managers.
- Demonstrates: duplicated messages.
"""

import dataclasses
from dataclasses import dataclass, field
from enum import Enum

from zabcheck.checker import Id, Model, SetOf, because, option, require


@dataclass(frozen=True)
class Scope:
    """The number of resource managers, and the flag of the ``hasty`` variant."""

    rms: int = option(3, "number of resource managers", minimum=1)
    hasty: bool = False


class Rm(Enum):
    """The decision of a resource manager."""

    WORKING = "working"
    PREPARED = "prepared"
    COMMITTED = "committed"
    ABORTED = "aborted"


@dataclass
class Manager:
    """One resource manager."""

    state: Rm = Rm.WORKING


@dataclass
class State:
    """The whole system: managers, the transaction manager's decision, and all messages ever sent."""

    scope: Scope
    managers: dict[Id, Manager]
    decision: str = "init"
    prepared: SetOf[Id] = field(default_factory=SetOf)
    messages: SetOf[str | tuple[str, Id]] = field(default_factory=SetOf)


model = Model("two-phase-commit", "Gray and Lamport's two-phase commit", Scope)


@model.identities
def managers(scope: Scope) -> tuple[Id, ...]:
    """Return the resource managers, which are symmetric."""
    return tuple(Id(f"rm{i + 1}") for i in range(scope.rms))


@model.initial
def initial(scope: Scope) -> State:
    """All managers are working, and no message has been sent."""
    return State(scope, {rm: Manager() for rm in managers(scope)})


@model.transition(over=managers)
def prepare(s: State, rm: Id) -> None:
    """A resource manager prepares and notifies the transaction manager."""
    require(s.managers[rm].state is Rm.WORKING)
    s.managers[rm].state = Rm.PREPARED
    s.messages.add(("prepared", rm))


@model.transition(over=managers)
def choose_to_abort(s: State, rm: Id) -> None:
    """A resource manager aborts before it has prepared."""
    require(s.managers[rm].state is Rm.WORKING)
    s.managers[rm].state = Rm.ABORTED


@model.transition(over=managers)
def hear_prepared(s: State, rm: Id) -> None:
    """The transaction manager receives a prepared message."""
    require(s.decision == "init")
    require(("prepared", rm) in s.messages)
    s.prepared.add(rm)


@model.transition()
def decide_commit(s: State) -> None:
    """The transaction manager commits once all resource managers have prepared."""
    require(s.decision == "init")
    prepared = len(s.prepared.value)
    require(prepared == len(s.managers) or (s.scope.hasty and prepared))
    s.decision = "commit"
    s.messages.add("commit")


@model.transition()
def decide_abort(s: State) -> None:
    """The transaction manager aborts, at any time before it has decided."""
    require(s.decision == "init")
    s.decision = "abort"
    s.messages.add("abort")


@model.transition(over=managers)
def hear_commit(s: State, rm: Id) -> None:
    """A resource manager receives the decision and commits."""
    require("commit" in s.messages)
    s.managers[rm].state = Rm.COMMITTED


@model.transition(over=managers)
def hear_abort(s: State, rm: Id) -> None:
    """A resource manager receives the decision and aborts."""
    require("abort" in s.messages)
    s.managers[rm].state = Rm.ABORTED


def pairs(scope: Scope) -> list[tuple[Id, Id]]:
    """Return every ordered pair of managers."""
    return [(a, b) for a in managers(scope) for b in managers(scope) if a != b]


@model.invariant(over=pairs)
def consistent(s: State, a: Id, b: Id) -> bool | because:
    """No resource manager has committed while another has aborted."""
    if s.managers[a].state is Rm.COMMITTED and s.managers[b].state is Rm.ABORTED:
        return because(f"{a} has committed, {b} has aborted")
    return True


@model.goal()
def all_committed(s: State) -> bool:
    """Every resource manager has committed."""
    return all(manager.state is Rm.COMMITTED for manager in s.managers.values())


@model.variant(
    "hasty", "the transaction manager commits after one prepared message", caught_by=("consistent",)
)
def hasty(scope: Scope) -> Scope:
    """Weaken the guard of decide_commit."""
    return dataclasses.replace(scope, hasty=True)
