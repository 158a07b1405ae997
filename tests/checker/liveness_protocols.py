"""Small models with liveness properties, most with a variant that violates them."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum

from tests.checker.protocols import Scope, break_it
from zabcheck.checker import Channel, Model, SetOf, choose, require


def indices(scope: Scope) -> range:
    return range(scope.size)


# -- a lock: without a queue, a waiting process can starve --


class Location(Enum):
    HOME = 0
    WAITING = 1
    INSIDE = 2


@dataclass
class LockState:
    scope: Scope
    at: dict[int, Location]
    queue: Channel[int] = field(default_factory=Channel)


lock = Model("lock", "processes enter a critical section in FIFO order", Scope)


@lock.initial
def at_home(scope: Scope) -> LockState:
    return LockState(scope, dict.fromkeys(indices(scope), Location.HOME))


@lock.transition(over=indices, fair=False)
def come(s: LockState, i: int) -> None:
    """A process requests the lock. This step is not fair: a process may stay away."""
    require(s.at[i] is Location.HOME)
    s.at[i] = Location.WAITING
    s.queue.send(i)


@lock.transition(over=indices)
def go_in(s: LockState, i: int) -> None:
    require(s.at[i] is Location.WAITING)
    require(s.scope.bug or s.queue.head == i)
    require(Location.INSIDE not in s.at.values())
    s.at[i] = Location.INSIDE
    s.queue.value = tuple(j for j in s.queue.value if j != i)


@lock.transition(over=indices)
def leave(s: LockState, i: int) -> None:
    require(s.at[i] is Location.INSIDE)
    s.at[i] = Location.HOME


def is_waiting(s: LockState, i: int) -> bool:
    return s.at[i] is Location.WAITING


@lock.eventually(over=indices, when=is_waiting)
def served(s: LockState, i: int) -> bool:
    """Every waiting process enters."""
    return s.at[i] is Location.INSIDE


@lock.eventually(when=lambda s: Location.WAITING in s.at.values())
def somebody_served(s: LockState) -> bool:
    """If some process waits, some process enters."""
    return Location.INSIDE in s.at.values()


@lock.eventually(over=indices)
def visited(s: LockState, i: int) -> bool:
    """Every process enters infinitely often. This is false, since requesting is not fair."""
    return s.at[i] is Location.INSIDE


@lock.recoverable(over=indices)
def can_be_served(s: LockState, i: int) -> bool:
    """Every process can always enter again."""
    return s.at[i] is Location.INSIDE


lock.variant("unordered", "there is no queue", caught_by=("served",))(break_it)

# -- Peterson's algorithm --


@dataclass
class PetersonState:
    scope: Scope
    line: dict[int, int]
    wants: dict[int, bool]
    turn: int = 0


peterson = Model("peterson", "mutual exclusion of two, without a lock", Scope)


def both(scope: Scope) -> tuple[int, int]:
    return (0, 1)


@peterson.initial
def nobody(scope: Scope) -> PetersonState:
    return PetersonState(scope, {0: 0, 1: 0}, {0: False, 1: False})


@peterson.transition(over=both, fair=False)
def want(s: PetersonState, i: int) -> None:
    require(s.line[i] == 0)
    s.wants[i] = True
    s.line[i] = 1


@peterson.transition(over=both)
def yield_turn(s: PetersonState, i: int) -> None:
    require(s.line[i] == 1)
    s.turn = i if s.scope.bug else 1 - i
    s.line[i] = 2


@peterson.transition(over=both)
def enter(s: PetersonState, i: int) -> None:
    require(s.line[i] == 2)
    require(not s.wants[1 - i] or s.turn == i)
    s.line[i] = 3


@peterson.transition(over=both)
def exit_(s: PetersonState, i: int) -> None:
    require(s.line[i] == 3)
    s.wants[i] = False
    s.line[i] = 0


@peterson.invariant()
def exclusive(s: PetersonState) -> bool:
    return (s.line[0], s.line[1]) != (3, 3)


@peterson.eventually(over=both, when=lambda s, i: s.wants[i])
def comes_in(s: PetersonState, i: int) -> bool:
    """Every process that wants to enter does so."""
    return s.line[i] == 3


# -- a token ring that must regenerate a lost token --


@dataclass
class Ring:
    scope: Scope
    at: int | None = 0


ring = Model("ring", "a token goes round, and may be lost", Scope)


@ring.initial
def first(scope: Scope) -> Ring:
    return Ring(scope)


@ring.transition(over=indices)
def pass_on(s: Ring, i: int) -> None:
    require(s.at == i)
    s.at = (i + 1) % s.scope.size


@ring.transition(fault=True)
def lose(s: Ring) -> None:
    s.at = None


@ring.transition()
def make_another(s: Ring) -> None:
    require(s.at is None and not s.scope.bug)
    s.at = 0


@ring.recoverable(over=indices)
def can_come(s: Ring, i: int) -> bool:
    """The token can reach every node."""
    return s.at == i


@ring.eventually(over=indices)
def comes_round(s: Ring, i: int) -> bool:
    """The token reaches every node."""
    return s.at == i


ring.variant("lost", "a lost token is not regenerated", caught_by=("can_come", "comes_round"))(break_it)

# -- retransmission: message loss is a fault or, in the variant, an ordinary choice --


@dataclass
class Wire:
    scope: Scope
    sent: bool = False
    on_the_way: bool = False
    arrived: int = 0


wire = Model("wire", "each item is sent again until it arrives", Scope)


@wire.initial
def idle(scope: Scope) -> Wire:
    return Wire(scope)


@wire.transition()
def send(s: Wire) -> None:
    require(s.arrived < s.scope.size and not s.on_the_way)
    s.on_the_way = not s.scope.bug or choose((True, False))
    s.sent = not s.sent


@wire.transition()
def arrive(s: Wire) -> None:
    require(s.on_the_way)
    s.on_the_way = False
    s.arrived += 1


@wire.transition(fault=True)
def drop(s: Wire) -> None:
    require(s.on_the_way)
    s.on_the_way = False


@wire.eventually()
def all_arrived(s: Wire) -> bool:
    """All items arrive."""
    return s.arrived == s.scope.size


@wire.recoverable()
def all_can_arrive(s: Wire) -> bool:
    """All items can arrive."""
    return s.arrived == s.scope.size


wire.final(all_arrived)
wire.variant("bad", "every transmission may be lost", caught_by=("all_arrived",))(break_it)

# -- two-phase commit, which blocks if the coordinator does not recover --


@dataclass
class Commitment:
    scope: Scope
    votes: dict[int, str]
    crashed: bool = False
    decided: str = ""
    asked: SetOf[int] = field(default_factory=SetOf)


commitment = Model("commitment", "a transaction manager decides what the others promised", Scope)


@commitment.initial
def undecided(scope: Scope) -> Commitment:
    return Commitment(scope, dict.fromkeys(indices(scope), ""))


@commitment.transition(over=indices)
def promise(s: Commitment, i: int) -> None:
    require(not s.votes[i])
    s.votes[i] = "promised"
    s.asked.add(i)


@commitment.transition()
def decide(s: Commitment) -> None:
    require(not s.crashed and not s.decided)
    require(len(s.asked.value) == s.scope.size)
    s.decided = "commit"


@commitment.transition(over=indices)
def obey(s: Commitment, i: int) -> None:
    require(s.votes[i] == "promised")
    require(s.decided and not s.crashed)
    s.votes[i] = s.decided


@commitment.transition(fault=True)
def crash(s: Commitment) -> None:
    require(not s.crashed)
    s.crashed = True


@commitment.transition()
def restart(s: Commitment) -> None:
    require(s.crashed and not s.scope.bug)
    s.crashed = False


@commitment.recoverable()
def can_finish(s: Commitment) -> bool:
    """Every participant can learn the decision."""
    return all(vote == "commit" for vote in s.votes.values())


@commitment.eventually()
def finishes(s: Commitment) -> bool:
    """Every participant learns the decision."""
    return all(vote == "commit" for vote in s.votes.values())


commitment.variant("blocking", "the manager stays away after a crash", caught_by=("can_finish", "finishes"))(
    break_it
)
