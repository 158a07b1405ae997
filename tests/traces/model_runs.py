"""Random runs of the model `zookeeper`, and the packets that a capture of all their connections would show."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any

from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.formats.zxids import pack_zxid
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces.event import Closed, Hex, Sent
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.outcome import Outcome

    Queues = dict[tuple[int, int], tuple[Packet | End, ...]]

COMPLETE = "LeaderLogCompleteness"
FAULTS = 0.04
"""The share of steps at which a fault is preferred; at the others it happens when nothing else can."""

CHANGES = 0.1
"""The share of steps at which the order of preference changes. In between some threads are slow, as in real life."""


def fields(scope: Scope, sender: int, packet: Packet) -> dict[str, Any]:
    """A packet of the model with the fields that it has on the wire."""
    name = type(packet).__name__.upper()
    match packet:
        case messages.FollowerInfo(epoch):
            name = name if sender in scope.voters else "OBSERVERINFO"
            return {"type": name, "zxid": Hex(epoch << 32)}
        case messages.LeaderInfo(epoch) | messages.NewLeader(epoch):
            return {"type": name, "zxid": Hex(epoch << 32)}
        case messages.AckEpoch(epoch, zxid):
            return {"type": name, "zxid": Hex(pack_zxid(zxid)), "epoch": -1 if epoch is None else epoch}
        case messages.Snap(tree):
            return {"type": name, "zxid": Hex(pack_zxid(tree.zxid))}
        case messages.Proposal(txn) | messages.Inform(txn):
            return {"type": name, "zxid": Hex(pack_zxid(txn.zxid)), "body": Hex(1000 + txn.value)}
        case messages.UpToDate():
            return {"type": name}
        case _:
            return {"type": name, "zxid": Hex(pack_zxid(packet.zxid))}


@dataclass
class Capture:
    """The packets between the servers of a run, seen from outside."""

    scope: Scope
    events: list[Base] = field(default_factory=list)
    queues: Queues = field(default_factory=dict)
    """by sender and receiver, what is in transit"""
    connections: dict[frozenset[int], str] = field(default_factory=dict)
    lengths: Counter[str] = field(default_factory=Counter)
    """by track, its events so far"""

    def look(self, state: Any, at: str) -> None:
        """See what has been sent since the last look: the ends of the queues that were not there."""
        before, self.queues = (
            self.queues,
            {(sender, to): link.value for to, links in state.links.items() for sender, link in links.items()},
        )
        for (sender, to), queue in self.queues.items():
            old = before.get((sender, to), queue)
            if queue == old[1:]:  # one has arrived
                continue
            for packet in queue[len(old) :] if queue[: len(old)] == old else queue:
                if not isinstance(packet, messages.End):
                    self.send(sender, to, packet, at)
        for pair in [*self.connections]:
            if not any(state.links[a][b].is_open for a, b in (tuple(pair), tuple(pair)[::-1])):
                self.close(pair, at)

    def send(self, sender: int, to: int, packet: Packet, at: str) -> None:
        """Add a packet; FOLLOWERINFO is the first of a new connection."""
        pair = frozenset((sender, to))
        if isinstance(packet, messages.FollowerInfo):
            if pair in self.connections:
                self.close(pair, at)
            self.connections[pair] = f"wire/{len(self.events)}"
        self.add(Sent, (sender, to), at, to=to, **fields(self.scope, sender, packet))

    def close(self, pair: frozenset[int], at: str) -> None:
        """End a connection, in both directions."""
        one, other = pair
        self.add(Closed, (one, other), at)
        self.add(Closed, (other, one), at)
        del self.connections[pair]

    def add(self, kind: type[Base], ends: tuple[int, int], at: str, **more: Any) -> None:
        """Add an event to the track of a direction, from the first of the two ends to the second."""
        name = self.connections[frozenset(ends)]
        track = f"{name}/{ends[0]}-{ends[1]}"
        self.events.append(
            kind(track=track, seq=self.lengths[track], server=ends[0], at=at, connection=name, **more)  # type: ignore[call-arg]
        )
        self.lengths[track] += 1


@dataclass
class Run:
    """A run of the model: what was taken, what a capture of it shows, and what only the model knows."""

    scope: Scope
    walk: Stepper = field(init=False)
    capture: Capture = field(init=False)
    steps: list[str] = field(default_factory=list)
    is_unsafe: bool = False
    """true if a committed transaction was ever on too few disks, or unknown to a leader or follower that served"""

    def __post_init__(self) -> None:
        self.walk, self.capture = Stepper(model, self.scope, (COMPLETE,)), Capture(self.scope)
        self.state = self.walk.initial[0]
        self.capture.look(self.walk.evaluator.load_proxy(self.state), "")

    def take(self, name: str, after: State) -> None:
        """Go on to the state after a step."""
        self.steps.append(name)
        self.state = after
        view = self.walk.evaluator.load_proxy(after)
        self.capture.look(view, f"step {len(self.steps)}")
        self.is_unsafe |= (
            is_scarce(view) or is_left_out(view) or not self.walk.get_status(after, COMPLETE).holds
        )

    def outcome(self) -> Outcome:
        """The findings of the rules for the packets."""
        voters = frozenset(self.scope.voters)
        validator = Validator(
            build_recorded_ensemble(voters, frozenset(self.scope.sids) - voters, release=self.scope.release)
        )
        validator.feed(self.capture.events)
        return validator.build_outcome()


def is_scarce(state: Any) -> bool:
    """True if a committed transaction is on too few disks, those not counted that a TRUNC on its way will cut."""
    cuts = {
        to: min(
            (p.zxid for link in links.values() for p in link.value if isinstance(p, messages.Trunc)),
            default=None,
        )
        for to, links in state.links.items()
    }
    return any(
        not state.scope.is_quorum(
            frozenset(
                sid
                for sid in state.scope.voters
                if state.servers[sid].disk.has(txn.zxid) and not ((cut := cuts[sid]) and cut < txn.zxid)
            )
        )
        for txn in state.ghosts.committed.value
    )


def is_left_out(state: Any) -> bool:
    """True if a follower serves without a transaction that was committed in an earlier epoch, as by ZOOKEEPER-4925."""
    return any(
        txn.zxid.epoch < me.current_epoch and not me.disk.has(txn.zxid)
        for me in (state.servers[sid] for sid in state.scope.voters)
        if me.is_learner and me.phase is Phase.BROADCAST and not me.steps and me.to_log.is_empty
        for txn in state.ghosts.committed.value
    )


def random_run(scope: Scope, seed: str, length: int) -> Run:
    """Take at most ``length`` steps that change something."""
    random, run = Random(seed), Run(scope)
    instances = list(run.walk.evaluator.selection.transitions)
    faults = {instance: model.transitions[instance.name].fault for instance in instances}
    random.shuffle(instances)
    while len(run.steps) < length:
        if random.random() < CHANGES:
            random.shuffle(instances)
        rare = random.random() < FAULTS
        ways = (
            (run.walk.format_step(instance), after)
            for instance in sorted(instances, key=lambda instance: faults[instance] is not rare)
            for _, after in run.walk.evaluator.successors(run.state, instance)
        )
        taken = next((way for way in ways if way[1] != run.state), None)
        if taken is None:
            break
        run.take(*taken)
    return run


def scheduled_run(scope: Scope, steps: Iterable[str]) -> Run:
    """Take the steps with these names."""
    run = Run(scope)
    for name in steps:
        run.take(name, run.walk.take_step(run.state, name).state)
    return run
