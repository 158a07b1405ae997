"""Faults, the points in a client's code at which they are injected, and their choice for each round."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from kazoo.protocol.states import KazooState

if TYPE_CHECKING:
    from random import Random

# Only this many iterations of a loop get faults. A client that exceeds them is taken to be polling.
MAX_VISITS = 3
YIELD_PROBABILITY = 0.7


class FaultKind(Enum):
    """A fault that affects one client."""

    LOSS = "connection loss"
    EXPIRY = "session expiry"
    # The process gets SIGKILL, and its sessions expire once the other clients have run.
    CRASH = "crash"
    # The thread waits for the other clients, and stays connected.
    PAUSE = "thread pause"


class Phase(Enum):
    """A kind of fault point. The value is its description, given the request or resource."""

    SLEEP = "during a sleep or timed wait"
    EXCLUSIVE = "inside exclusive({!r})"
    BEFORE = "before {}"
    REQUEST = "that drops the request {}"
    RESPONSE = "that drops the response to {}"
    AFTER = "after {}"

    @property
    def is_in_flight(self) -> bool:
        """Whether kazoo's I/O thread, which must not block, reaches the point."""
        return self in (Phase.REQUEST, Phase.RESPONSE)

    @property
    def is_long(self) -> bool:
        """Whether production code spends much of its time at the point, so that faults are likely there."""
        return self in (Phase.SLEEP, Phase.EXCLUSIVE)


@dataclass(frozen=True)
class Point:
    """A fault point. It has no znode path, because paths may differ between rounds."""

    phase: Phase
    request_type: str
    where: str  # the user's file:line, or empty
    visit: int  # from 1


@dataclass(frozen=True)
class Fault:
    """A fault that is planned for one client."""

    kind: FaultKind
    point: Point
    # The thread at the point continues once its client is in this state.
    resumes_when: str = KazooState.CONNECTED
    # Whether the other clients run before this one reconnects.
    yields: bool = True


@dataclass(frozen=True)
class RoundPlan:
    """The start order and the faults of one round."""

    # The client that runs alone until it pauses, blocks or ends. With None, all start at once.
    first: str | None
    faults: dict[str, tuple[Fault, ...]]


RESUME_STATES = {
    FaultKind.LOSS: (KazooState.SUSPENDED, KazooState.CONNECTED),
    FaultKind.EXPIRY: (KazooState.CONNECTED, KazooState.SUSPENDED, KazooState.LOST),
    FaultKind.CRASH: (KazooState.CONNECTED,),  # unused, because no thread resumes
    FaultKind.PAUSE: (KazooState.CONNECTED,),
}


class FaultPlanner:
    """Tries each kind of fault at every known point before it repeats one.

    Few points expose a given bug, and only if another client runs while the faulty one is paused. So the first attempt
    at a point starts its client first, and lets the others run during the fault.
    """

    def __init__(self, clients: Sequence[str], random: Random) -> None:
        self._clients = clients
        self._random = random
        # By client and point: the values of `RoundPlan.first` with which the point was reached.
        self._starts: dict[tuple[str, Point], list[str | None]] = {}
        # The points of rounds with a loss, expiry or crash. Those in error handlers can only get a second fault.
        self._late_targets: dict[tuple[str, Point], None] = {}
        self._attempts: Counter[tuple[FaultKind, str, Point]] = Counter()
        self._fault_free_rounds = 0

    def record(self, plan: RoundPlan, client: str, points: Iterable[Point]) -> None:
        """Record the points that a client reached in a round."""
        if any(fault.kind is not FaultKind.PAUSE for own in plan.faults.values() for fault in own):
            self._late_targets.update(dict.fromkeys((client, point) for point in points))
            return
        for point in points:
            starts = self._starts.setdefault((client, point), [])
            if plan.first not in starts:
                starts.append(plan.first)

    def plan(self, losses: int, expiries: int, crashes: int = 0) -> RoundPlan:
        """Plan a round. Rounds without these faults try each start order, and then a pause at each point."""
        random, orders = self._random, [*self._clients, None]
        kinds = [FaultKind.LOSS] * losses + [FaultKind.EXPIRY] * expiries + [FaultKind.CRASH] * crashes
        if not self._starts or (not kinds and self._fault_free_rounds < len(orders)):
            self._fault_free_rounds += 1
            return RoundPlan(orders[(self._fault_free_rounds - 1) % len(orders)], {})
        random.shuffle(kinds)
        kind, *others = kinds or [FaultKind.PAUSE]
        targets = [each for each in self._starts if kinds or not each[1].phase.is_in_flight]
        client, point = min(targets or self._starts, key=lambda each: self._rank(kind, *each))
        is_repeat = self._attempts[kind, client, point] > 0
        self._attempts[kind, client, point] += 1
        starts = self._starts[client, point]
        first = client if client in starts and not is_repeat else random.choice(starts)
        faults: dict[str, tuple[Fault, ...]]
        if point.phase.is_long and not is_repeat:
            faults = {client: (Fault(kind, point, RESUME_STATES[kind][0]),)}
        else:
            faults = {client: (self._draw_fault(kind, point, yields=not is_repeat),)}
        for kind in others:
            client, point = random.choice([*targets, *self._late_targets])
            faults[client] = (*faults.get(client, ()), self._draw_fault(kind, point))
        return RoundPlan(first, faults)

    def _rank(self, kind: FaultKind, client: str, point: Point) -> tuple[int, bool, bool, float]:
        """Return a key that is lowest for the target to try next."""
        can_start_first = client in self._starts[client, point]
        return (
            self._attempts[kind, client, point],
            not can_start_first,
            not point.phase.is_long,
            self._random.random(),
        )

    def _draw_fault(self, kind: FaultKind, point: Point, *, yields: bool = False) -> Fault:
        random = self._random
        state = random.choice(RESUME_STATES[kind])
        return Fault(kind, point, state, yields or random.random() < YIELD_PROBABILITY)
