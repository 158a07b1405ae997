"""A server: its disk, its memory, the work of its threads, and its knowledge of others.

Everything that the functions of a server read or write is here, cut fine, one field per fact. They run on this
record inside the checker, and on an object with the same attributes in a real process. Fields have the names of
ZooKeeper's where those say what they are; the comment names the Java field where it differs.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Protocol

from zabcheck.checker import constant, durable, optional
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.catalog.switches import VoteEquality
from zabcheck.model.zookeeper.state.log import CommittedLog, History, Queue
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote
from zabcheck.model.zookeeper.state.proposals import Proposals

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.zookeeper.catalog.switches import Sync
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.messages import Packet


class Phase(Enum):
    """The phase that a server has reached in its role (``QuorumPeer.ZabState``)."""

    ELECTION = "election"
    DISCOVERY = "discovery"
    SYNCHRONIZATION = "synchronization"
    BROADCAST = "broadcast"


class Stage(Enum):
    """The progress of a leader's handler with one learner (``LearnerHandler.run``)."""

    ABSENT = "no connection"
    INFO = "FOLLOWERINFO came, the epoch is not decided"
    EPOCH = "LEADERINFO was sent"
    ACKED = "ACKEPOCH came, the quorum for the epoch is not complete"
    SYNCED = "the missing transactions were sent, NEWLEADER was not"
    NEWLEADER = "NEWLEADER was sent"
    WAITING = "an acknowledgement came, the epoch is not established"
    ACTIVE = "UPTODATE was sent"


FORWARDING_STAGES = frozenset({Stage.SYNCED, Stage.NEWLEADER, Stage.WAITING, Stage.ACTIVE})
"""the stages in which a learner is sent what the leader proposes and commits"""


class SyncMode(Enum):
    """The way in which a learner is being synchronized (``QuorumPeer.SyncMode``)."""

    NONE = "none"
    DIFF = "diff"
    TRUNC = "trunc"
    SNAP = "snap"


@dataclass
class Handler:
    """A leader's handler for one learner (``LearnerHandler``)."""

    stage: Stage = Stage.ABSENT
    reported: Zxid = ZERO_ZXID
    """the learner's last zxid, as ACKEPOCH told"""


@durable("committed", "last_seen")
@dataclass
class Membership:
    """The part of a server that only an ensemble has which can change."""

    committed: Configuration
    """``quorumVerifier``, in the file ``zoo.cfg.dynamic.VERSION``"""
    last_seen: Configuration
    """``lastSeenQuorumVerifier``, in ``zoo.cfg.dynamic.next``"""
    is_unsaved: bool = False
    """true if a start has deleted that file, so that the last seen configuration is in memory alone"""
    announced: Configuration | None = None
    """as learner: the one in NEWLEADER, until UPTODATE (``newLeaderQV``)"""
    successor: int | None = None
    """the designated leader, with which the next role begins without an election"""
    observing: frozenset[int] = frozenset()
    """as leader: the learners that came with OBSERVERINFO"""
    may_commit: bool = True
    """as leader: false once another one is designated (``allowedToCommit``)"""


@durable("accepted_epoch", "current_epoch", "disk")
@dataclass
class Server:
    """One server, and the switches and quorums it goes by (in ``scope``)."""

    scope: Scope
    handlers: dict[int, Handler]
    """the handlers that it has as leader, by learner"""
    recvset: dict[int, Notification | None]
    """the votes of this round that it has as candidate, by voter"""
    outofelection: dict[int, Notification | None]
    """the votes of servers that have a leader, which it has as candidate"""
    sid: int = constant()

    # on disk
    accepted_epoch: int = 0
    current_epoch: int = 0
    disk: History = field(default_factory=History)

    # in memory
    role: Role = Role.LOOKING
    phase: Phase = Phase.ELECTION
    tree: History = field(default_factory=History)
    """the transactions that are applied; its zxid is ``lastProcessedZxid``"""
    committed_log: CommittedLog = field(default_factory=CommittedLog)

    # the log thread (SyncRequestProcessor) and the commit thread (CommitProcessor)
    to_log: Queue[Txn] = field(default_factory=Queue)
    to_apply: Queue[Txn] = field(default_factory=Queue)
    orphans: tuple[Txn, ...] = ()
    """the transactions that a log thread which outlived its server will still write"""

    unwritten_epoch: int | None = None
    """an accepted epoch that the server goes by although its file has an earlier one"""

    # election
    round: int = 0
    """``logicalclock``"""
    proposal: Vote | None = None
    finalizing: bool = False
    """a quorum is there; waiting for a better vote"""
    deaf: bool = False
    """the thread that receives notifications has ended (``WorkerReceiver``)"""
    elected: Notification | None = None
    """the answer of a server that has a leader (``currentVote``)"""

    # as learner
    leader: int | None = None
    connected: bool = False
    sync_mode: SyncMode = SyncMode.NONE
    not_logged: Queue[Txn] = field(default_factory=Queue)
    """``packetsNotLogged``"""
    packets_committed: Queue[Zxid] = field(default_factory=Queue)
    to_acknowledge: tuple[Zxid, ...] = ()
    """logged while synchronizing, to be acknowledged after UPTODATE"""
    steps: tuple[Sync, ...] = ()
    """the rest of the answer to NEWLEADER or UPTODATE"""
    pending: Queue[Txn] = field(default_factory=Queue)
    """``pendingTxns``: being logged, waiting for COMMIT"""

    # as leader
    epoch: int = 0
    """the epoch that is proposed; 0 before anybody was heard"""
    connecting: frozenset[int] = frozenset()
    """voters whose accepted epoch is known (``connectingFollowers``)"""
    electing: frozenset[int] = frozenset()
    """voters that accepted the epoch (``electingFollowers``)"""
    supporting: frozenset[int] = frozenset()
    """voters that acknowledged NEWLEADER (``newLeaderProposal``)"""
    last_proposed: Zxid = ZERO_ZXID
    last_committed: Zxid = ZERO_ZXID
    outstanding: Proposals = field(default_factory=Proposals)

    membership: Membership | None = optional()

    @property
    def configuration(self) -> Configuration:
        """The configuration that it knows to be committed."""
        return self.membership.committed if self.membership else self.scope.configuration

    @property
    def configurations(self) -> tuple[Configuration, ...]:
        """The configurations of which it needs a quorum: the committed one, and one that is pending."""
        own = self.membership
        if own is None or own.last_seen.version <= own.committed.version:
            return (self.configuration,)
        return (own.committed, own.last_seen) if self.scope.switches.needs_both_quorums else (own.last_seen,)

    @property
    def voters(self) -> tuple[int, ...]:
        """The servers whose votes it asks for and counts (``getCurrentAndNextConfigVoters``)."""
        own = self.membership
        return tuple(sorted(own.committed.voters | own.last_seen.voters)) if own else self.scope.voters

    @property
    def is_participant(self) -> bool:
        """True unless it is an observer; a server that is no member follows as well, and is not counted."""
        return self.sid not in self.configuration.observers

    @property
    def may_commit(self) -> bool:
        """False for a leader that has handed over to another."""
        return self.membership is None or self.membership.may_commit

    @property
    def is_leading(self) -> bool:
        """True if it takes itself for the leader."""
        return self.role is Role.LEADING

    @property
    def is_learner(self) -> bool:
        """True if it has a leader, as follower or observer."""
        return self.role in (Role.FOLLOWING, Role.OBSERVING)

    @property
    def vote(self) -> Vote:
        """The vote for itself: with ``lastProcessedZxid``, not the last record of the log."""
        epoch = self.current_epoch if self.scope.switches.epoch_files else 0
        return Vote(self.sid, self.tree.zxid, epoch)

    @property
    def promised_epoch(self) -> int:
        """The accepted epoch that it goes by (``QuorumPeer.acceptedEpoch``)."""
        return self.accepted_epoch if self.unwritten_epoch is None else self.unwritten_epoch

    def set_accepted_epoch(self, epoch: int) -> None:
        """Write an accepted epoch to its file, and go by it (``QuorumPeer.setAcceptedEpoch``)."""
        self.accepted_epoch = epoch
        self.unwritten_epoch = None

    def update_election_vote(self, epoch: int) -> None:
        """Answer servers that look for a leader with the epoch that is established now (``updateElectionVote``).

        Servers of one ensemble may have elected their leader in different epochs; without this, who joins later
        could not see that they follow the same one (ZOOKEEPER-1732, 1805).
        """
        if self.elected is not None and self.scope.switches.vote_equality is VoteEquality.RELAXED:
            vote = self.elected.vote
            self.elected = Notification(
                Vote(vote.leader, vote.zxid, epoch), self.elected.round, self.elected.role
            )

    def is_quorum(self, sids: frozenset[int]) -> bool:
        """True if these servers contain a quorum of each of its `configurations`."""
        return all(each.quorums.contains_quorum(sids) for each in self.configurations)

    def treats_as_follower(self, learner: int) -> bool:
        """True if a learner of this leader gets proposals, rather than INFORM (``LearnerHandler.learnerType``)."""
        observers = self.membership.observing if self.membership else self.scope.configuration.observers
        return learner not in observers or self.scope.switches.counts_observers

    def list_learners(self, *stages: Stage) -> tuple[int, ...]:
        """The learners whose handler is in one of these stages, in the order of their numbers."""
        return tuple(sid for sid, handler in self.handlers.items() if handler.stage in stages)


class Outbox(Protocol):
    """The way out of a server: its functions send, connect and report here, and know of the world nothing else."""

    def send(self, to: int, packet: Packet) -> None:
        """Put a packet on the connection with a leader or learner."""

    def open(self, leader: int) -> None:
        """Connect to a leader."""

    def close(self, peer: int) -> None:
        """End the connection with a leader or learner, if there is one."""

    def notify(self, to: int, notification: Notification) -> None:
        """Send a vote."""

    def observe(self, event: Event) -> None:
        """Report an event that a recording, or a property of the whole, speaks of."""
