"""Simulates FastLeaderElection's threads under arbitrary preemption, and records the resulting server logs.

Each server has an election thread, a receiver and a sender. Each is a generator that may be delayed indefinitely at any
``yield``. This produces late log lines and rare orders of votes.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.event import Base, ElectionBegan, EpochSet, Loaded, Looking, Notified, RoleTaken, Started

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from random import Random

    from tests.traces.story import Story

SIDS = (1, 2, 3)


class Vote(NamedTuple):
    """A vote, with its fields in the order of FastLeaderElection's total order."""

    epoch: int
    zxid: int
    leader: int


NO_VOTE = Vote(-1, -1, -1)


class Message(NamedTuple):
    vote: Vote
    round: int
    state: str


@dataclass
class Peer:
    """One server process."""

    sid: int
    simulator: ElectionSimulator
    epoch: int
    zxid: int
    state: str = "looking"
    logical_clock: int = 0
    proposal: Vote = NO_VOTE
    current_vote: tuple[Vote, int] = (NO_VOTE, -1)
    in_role: bool = False
    arrived: deque[tuple[int, Message]] = field(default_factory=deque)
    queue: deque[tuple[int, Message]] = field(default_factory=deque)
    to_send: deque[tuple[int, Message]] = field(default_factory=deque)

    def log(self, kind: type[Base], **fields: object) -> None:
        self.simulator.story.add(f"s{self.sid}/log", kind, **fields)

    def make_own_vote(self) -> Vote:
        return Vote(self.epoch, self.zxid, self.sid)

    def run_main(self) -> Iterator[None]:
        """``QuorumPeer.run``"""
        while True:
            self.log(Looking)
            yield
            self.logical_clock += 1
            self.proposal = self.make_own_vote()
            yield
            self.log(ElectionBegan, zxid=self.zxid)
            yield
            yield from self.look_for_leader()
            self.log(RoleTaken, role=self.state)
            self.in_role = True
            while self.in_role:
                yield
            self.state = "looking"
            yield

    def send_notifications(self) -> Iterator[None]:
        for sid in SIDS:
            self.to_send.append((sid, Message(self.proposal, self.logical_clock, "looking")))
            yield

    def look_for_leader(self) -> Iterator[None]:
        """``FastLeaderElection.lookForLeader``"""
        recvset: dict[int, Message] = {}
        outofelection: dict[int, Message] = {}
        yield from self.send_notifications()
        while True:
            if not self.queue:
                if self.simulator.random.random() < 0.02:
                    yield from self.send_notifications()
                yield
                continue
            sender, message = self.queue.popleft()
            yield
            if message.state != "looking":
                if message.round == self.logical_clock:
                    recvset[sender] = message
                    if self.has_quorum(recvset, message, by_epoch=False) and self.check_leader(
                        recvset, message
                    ):
                        yield from self.leave_instance(message.vote, message.round)
                        return
                outofelection[sender] = message
                if self.has_quorum(outofelection, message, by_epoch=True) and self.check_leader(
                    outofelection, message
                ):
                    self.logical_clock = message.round
                    yield from self.leave_instance(message.vote, message.round)
                    return
                continue
            if message.round < self.logical_clock:
                continue
            if message.round > self.logical_clock:
                self.logical_clock = message.round
                recvset.clear()
                yield
                self.proposal = self.simulator.choose_vote(message.vote, self.make_own_vote())
                yield
                yield from self.send_notifications()
            elif self.simulator.choose_vote(message.vote, self.proposal) != self.proposal:
                self.proposal = message.vote
                yield
                yield from self.send_notifications()
            recvset[sender] = message
            own_message = Message(self.proposal, self.logical_clock, "looking")
            if sum(vote == own_message for vote in recvset.values()) * 2 > len(SIDS):
                yield from self.finalize_wait()
                if not self.queue:
                    yield from self.leave_instance(self.proposal, self.logical_clock)
                    return

    def finalize_wait(self) -> Iterator[None]:
        """Wait for ``finalizeWait``. If a better vote arrives, requeue it and return at once."""
        while True:
            yield
            if self.queue:
                sender, message = self.queue.popleft()
                yield
                if self.simulator.choose_vote(message.vote, self.proposal) != self.proposal:
                    self.queue.append((sender, message))
                    return
            elif self.simulator.random.random() < 0.1:
                return

    def has_quorum(self, votes: dict[int, Message], message: Message, *, by_epoch: bool) -> bool:
        def same(other: Message) -> bool:
            if other.state == "looking":
                return (other.vote, other.round) == (message.vote, message.round)
            return other.vote.leader == message.vote.leader and (
                not by_epoch or other.vote.epoch == message.vote.epoch
            )

        return sum(map(same, votes.values())) * 2 > len(SIDS)

    def check_leader(self, votes: dict[int, Message], message: Message) -> bool:
        leader = message.vote.leader
        if leader == self.sid:
            return self.logical_clock == message.round
        return leader in votes and votes[leader].state == "leading"

    def leave_instance(self, vote: Vote, round_: int) -> Iterator[None]:
        self.state = "leading" if vote.leader == self.sid else "following"
        yield
        self.queue.clear()
        yield
        self.current_vote = (vote, round_)
        yield

    def run_receiver(self) -> Iterator[None]:
        """``WorkerReceiver.run``"""
        while True:
            yield
            if not self.arrived:
                continue
            sender, message = self.arrived.popleft()
            logged_state = self.state
            yield
            epoch, zxid, leader = message.vote
            self.log(
                Notified,
                sender=sender,
                state=message.state,
                leader=leader,
                zxid=zxid,
                epoch=epoch,
                round=message.round % 2**64,
                my_state=logged_state,
            )
            yield
            if self.state == "looking":
                yield
                self.queue.append((sender, message))
                yield
                if message.state == "looking" and message.round < self.logical_clock:
                    vote = self.proposal
                    yield
                    round_ = self.logical_clock
                    yield
                    self.to_send.append((sender, Message(vote, round_, self.state)))
            elif message.state == "looking":
                vote, round_ = self.current_vote
                yield
                self.to_send.append((sender, Message(vote, round_, self.state)))

    def run_sender(self) -> Iterator[None]:
        """``WorkerSender.run``: only the latest unsent message for each peer is kept."""
        while True:
            yield
            if self.to_send:
                to, message = self.to_send.popleft()
                yield
                if to == self.sid:
                    self.arrived.append((to, message))
                else:
                    self.simulator.in_flight[self.sid, to] = message


@dataclass
class ElectionSimulator:
    """A random scheduler for three servers that also restarts them and ends their roles."""

    random: Random
    story: Story
    choose_vote: Callable[[Vote, Vote], Vote] = max
    peers: dict[int, Peer] = field(default_factory=dict)
    threads: dict[tuple[int, str], Iterator[None]] = field(default_factory=dict)
    in_flight: dict[tuple[int, int], Message] = field(default_factory=dict)
    last_delivered: dict[tuple[int, int], Message] = field(default_factory=dict)

    def start(self, sid: int, epoch: int, zxid: int) -> None:
        peer = self.peers[sid] = Peer(sid, self, epoch, zxid)
        peer.current_vote = (peer.make_own_vote(), -1)
        peer.log(Started, release="3.8.0")
        peer.log(Loaded, zxid=zxid)
        for name in ("run_main", "run_receiver", "run_sender"):
            self.threads[sid, name] = getattr(peer, name)()
        for (source, to), message in self.last_delivered.items():
            if to == sid:
                self.in_flight.setdefault((source, to), message)

    def run(self, steps: int) -> None:
        for sid in SIDS:
            self.start(sid, 0, 0)
        speed: dict[tuple[int, str], float] = {}
        for step in range(steps):
            if step % 100 == 0:
                speed = {thread: self.random.choice((0.01, 1, 1, 1, 4)) for thread in self.threads}
            names = list(self.threads)
            (chosen,) = self.random.choices(names, [speed[name] for name in names])
            next(self.threads[chosen])
            chance = self.random.random()
            if self.in_flight and chance < 0.1:
                self.deliver()
            elif chance > 0.999:
                self.start_epochs()
            elif chance > 0.998:
                peer = self.peers[self.random.choice(SIDS)]
                peer.in_role = False
            elif chance > 0.9977:
                peer = self.peers[self.random.choice(SIDS)]
                self.start(peer.sid, peer.epoch, peer.zxid)

    def deliver(self) -> None:
        link = self.random.choice(list(self.in_flight))
        self.last_delivered[link] = message = self.in_flight.pop(link)
        self.peers[link[1]].arrived.append((link[0], message))

    def start_epochs(self) -> None:
        """Let each leader with a quorum of followers start a new epoch, possibly with one transaction."""
        for leader in self.peers.values():
            followers = [
                p
                for p in self.peers.values()
                if p.in_role and p.state == "following" and p.current_vote[0].leader == leader.sid
            ]
            if leader.in_role and leader.state == "leading" and followers:
                epoch = max(p.epoch for p in self.peers.values()) + 1
                initial_zxid = max(leader.zxid, *(p.zxid for p in followers))
                zxid = self.random.choice((initial_zxid, (epoch << 32) + 1))
                for peer in (leader, *followers):
                    peer.log(EpochSet, epoch=epoch)
                    peer.epoch, peer.zxid = epoch, zxid
                    peer.current_vote = (peer.current_vote[0]._replace(epoch=epoch), peer.current_vote[1])
