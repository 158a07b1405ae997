"""Runs of the `zookeeper` model, converted to the packet capture that they would produce."""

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

LEADER_LOG_COMPLETENESS = "LeaderLogCompleteness"
# The probability that a step prefers a fault. Otherwise a fault is only taken if nothing else is enabled.
FAULT_PROBABILITY = 0.04

# The probability that a step reshuffles the priorities of the transitions. In between, some threads starve.
RESHUFFLE_PROBABILITY = 0.1


def to_event_fields(scope: Scope, sender: int, packet: Packet) -> dict[str, Any]:
    """Return the fields of the `Sent` event for a packet of the model."""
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
    """The packets that the servers of a run exchange, as a capture would show them."""

    scope: Scope
    events: list[Base] = field(default_factory=list)
    queues: Queues = field(default_factory=dict)  # packets in transit, by sender and receiver
    connections: dict[frozenset[int], str] = field(default_factory=dict)
    lengths: Counter[str] = field(default_factory=Counter)  # by track

    def observe(self, state: Any, at: str) -> None:
        """Record the packets that were appended to the queues since the previous state."""
        before, self.queues = (
            self.queues,
            {(sender, to): link.value for to, links in state.links.items() for sender, link in links.items()},
        )
        for (sender, to), queue in self.queues.items():
            old = before.get((sender, to), queue)
            if queue == old[1:]:  # a packet was delivered
                continue
            for packet in queue[len(old) :] if queue[: len(old)] == old else queue:
                if not isinstance(packet, messages.End):
                    self.send(sender, to, packet, at)
        for pair in [*self.connections]:
            if not any(state.links[a][b].is_open for a, b in (tuple(pair), tuple(pair)[::-1])):
                self.close(pair, at)

    def send(self, sender: int, to: int, packet: Packet, at: str) -> None:
        """Record a packet. FOLLOWERINFO opens a new connection."""
        pair = frozenset((sender, to))
        if isinstance(packet, messages.FollowerInfo):
            if pair in self.connections:
                self.close(pair, at)
            self.connections[pair] = f"wire/{len(self.events)}"
        self.add(Sent, (sender, to), at, to=to, **to_event_fields(self.scope, sender, packet))

    def close(self, pair: frozenset[int], at: str) -> None:
        """Close both directions of a connection."""
        one, other = pair
        self.add(Closed, (one, other), at)
        self.add(Closed, (other, one), at)
        del self.connections[pair]

    def add(self, kind: type[Base], ends: tuple[int, int], at: str, **more: Any) -> None:
        """Append an event to the track from ``ends[0]`` to ``ends[1]``."""
        name = self.connections[frozenset(ends)]
        track = f"{name}/{ends[0]}-{ends[1]}"
        self.events.append(
            kind(track=track, seq=self.lengths[track], server=ends[0], at=at, connection=name, **more)  # type: ignore[call-arg]
        )
        self.lengths[track] += 1


@dataclass
class Run:
    """A run of the model: its steps, its capture, and whether the model itself considers it unsafe."""

    scope: Scope
    stepper: Stepper = field(init=False)
    capture: Capture = field(init=False)
    steps: list[str] = field(default_factory=list)
    # Whether a committed transaction was ever on too few disks, or missing from a serving leader or follower.
    is_unsafe: bool = False

    def __post_init__(self) -> None:
        self.stepper, self.capture = (
            Stepper(model, self.scope, (LEADER_LOG_COMPLETENESS,)),
            Capture(self.scope),
        )
        self.state = self.stepper.initial[0]
        self.capture.observe(self.stepper.evaluator.load_proxy(self.state), "")

    def take(self, name: str, after: State) -> None:
        """Advance to the state after a step."""
        self.steps.append(name)
        self.state = after
        view = self.stepper.evaluator.load_proxy(after)
        self.capture.observe(view, f"step {len(self.steps)}")
        self.is_unsafe |= (
            has_under_replicated_commit(view)
            or has_follower_missing_commit(view)
            or not self.stepper.get_status(after, LEADER_LOG_COMPLETENESS).holds
        )

    def outcome(self) -> Outcome:
        """Validate the capture."""
        voters = frozenset(self.scope.voters)
        validator = Validator(
            build_recorded_ensemble(voters, frozenset(self.scope.sids) - voters, release=self.scope.release)
        )
        validator.feed(self.capture.events)
        return validator.build_outcome()


def has_under_replicated_commit(state: Any) -> bool:
    """Return whether a committed transaction is on too few disks, once all TRUNC packets in transit have arrived."""
    truncations = {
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
                if state.servers[sid].disk.has(txn.zxid)
                and not ((truncation := truncations[sid]) and truncation < txn.zxid)
            )
        )
        for txn in state.ghosts.committed.value
    )


def has_follower_missing_commit(state: Any) -> bool:
    """Return whether a follower serves without a transaction committed in an earlier epoch, as in ZOOKEEPER-4925."""
    return any(
        txn.zxid.epoch < server.current_epoch and not server.disk.has(txn.zxid)
        for server in (state.servers[sid] for sid in state.scope.voters)
        if server.is_learner
        and server.phase is Phase.BROADCAST
        and not server.steps
        and server.to_log.is_empty
        for txn in state.ghosts.committed.value
    )


def random_run(scope: Scope, seed: str, length: int) -> Run:
    """Take up to ``length`` random steps that change the state."""
    random, run = Random(seed), Run(scope)
    instances = list(run.stepper.evaluator.selection.transitions)
    faults = {instance: model.transitions[instance.name].fault for instance in instances}
    random.shuffle(instances)
    while len(run.steps) < length:
        if random.random() < RESHUFFLE_PROBABILITY:
            random.shuffle(instances)
        prefer_fault = random.random() < FAULT_PROBABILITY
        successors = (
            (run.stepper.format_step(instance), after)
            for instance in sorted(instances, key=lambda instance: faults[instance] is not prefer_fault)
            for _, after in run.stepper.evaluator.successors(run.state, instance)
        )
        chosen = next((successor for successor in successors if successor[1] != run.state), None)
        if chosen is None:
            break
        run.take(*chosen)
    return run


def scheduled_run(scope: Scope, steps: Iterable[str]) -> Run:
    """Take the named steps in order."""
    run = Run(scope)
    for name in steps:
        run.take(name, run.stepper.take_step(run.state, name).state)
    return run
