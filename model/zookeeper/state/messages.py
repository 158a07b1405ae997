"""Messages: notifications between all servers, and packets between a leader and its learners.

Names are those of the wire (``Leader.java``, ``FastLeaderElection.java``). A packet holds what the receiver
decides by and nothing else; `optional` fields are there in ensembles that can change.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, cast

from zabcheck.checker import Cell, Channel, optional, require

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.state.log import Stored


class Role(Enum):
    """The role that a server takes itself to have (``QuorumPeer.ServerState``); DOWN if it does not run."""

    LOOKING = "looking"
    FOLLOWING = "following"
    LEADING = "leading"
    OBSERVING = "observing"
    DOWN = "down"


@dataclass(frozen=True)
class Vote:
    """A server proposed as leader, with its last zxid and its current epoch (``peerEpoch``)."""

    leader: int
    zxid: Zxid
    epoch: int

    def __str__(self) -> str:
        return f"{self.leader} ({self.zxid}, epoch {self.epoch})"


@dataclass(frozen=True)
class Notification:
    """A vote with the round it was cast in and the role of its sender."""

    vote: Vote
    round: int
    role: Role
    configuration: Configuration | None = optional()
    """the one that its sender has committed"""

    def __str__(self) -> str:
        return f"{self.role.name} votes {self.vote} in round {self.round}"


@dataclass(frozen=True)
class FollowerInfo:
    """Learner to leader: the last epoch that the learner accepted (FOLLOWERINFO, OBSERVERINFO)."""

    epoch: int
    version: Zxid | None = optional()
    """of the configuration that it has committed"""
    observes: bool | None = optional()


@dataclass(frozen=True)
class LeaderInfo:
    """Leader to learner: the new epoch (LEADERINFO)."""

    epoch: int


@dataclass(frozen=True)
class AckEpoch:
    """Learner to leader: the epoch is accepted; current epoch and last zxid of the learner (ACKEPOCH).

    The epoch is ``None`` (on the wire -1) if it had been accepted before: that does not count as an answer.
    """

    epoch: int | None
    zxid: Zxid


@dataclass(frozen=True)
class Diff:
    """Leader to learner: your history is a beginning of mine; the rest follows (DIFF)."""

    zxid: Zxid


@dataclass(frozen=True)
class Trunc:
    """Leader to learner: drop all transactions after ``zxid`` (TRUNC)."""

    zxid: Zxid


@dataclass(frozen=True)
class Snap:
    """Leader to learner: my whole tree (SNAP)."""

    tree: Stored


@dataclass(frozen=True)
class Proposal:
    """Leader to follower: log this transaction (PROPOSAL)."""

    txn: Txn


@dataclass(frozen=True)
class Commit:
    """Leader to follower: apply this transaction (COMMIT)."""

    zxid: Zxid
    designated: int | None = optional()
    """of a change of the ensemble: the server that leads from now on (COMMITANDACTIVATE)"""


@dataclass(frozen=True)
class Inform:
    """Leader to observer: proposal and commit in one (INFORM)."""

    txn: Txn
    designated: int | None = optional()
    """as in `Commit` (INFORMANDACTIVATE)"""


@dataclass(frozen=True)
class NewLeader:
    """Leader to learner: that was the initial history of the epoch (NEWLEADER)."""

    epoch: int
    configuration: Configuration | None = optional()
    """the one that the leader has seen last"""


@dataclass(frozen=True)
class Ack:
    """Learner to leader: a transaction is on disk, or with counter 0 NEWLEADER or UPTODATE is done (ACK)."""

    zxid: Zxid


@dataclass(frozen=True)
class UpToDate:
    """Leader to learner: the epoch is established, serve clients (UPTODATE)."""


@dataclass(frozen=True)
class End:
    """Not a packet: the connection ends here."""


Packet = (
    FollowerInfo
    | LeaderInfo
    | AckEpoch
    | Diff
    | Trunc
    | Snap
    | Proposal
    | Commit
    | Inform
    | NewLeader
    | Ack
    | UpToDate
)
CLOSED_LINK: tuple[Packet | End, ...] = (End(),)


def _is_open(queue: tuple[Packet | End, ...]) -> bool:
    return not queue or not isinstance(queue[-1], End)


def _send(queue: tuple[Packet | End, ...], packet: Packet | End) -> tuple[Packet | End, ...]:
    return (*queue, packet) if _is_open(queue) else queue


class Link(Channel[Packet | End]):
    """One direction of the connection between a learner and a leader: FIFO until it ends.

    What is sent after the end is lost. A link that is `ENDED` is also what there is before any connection.
    """

    @staticmethod
    def in_transit(value: tuple[Packet | End, ...]) -> tuple[Packet | End, ...]:
        """The packets, without the end."""
        return tuple(packet for packet in value if not isinstance(packet, End))

    def send(self, message: Packet | End) -> None:
        """Put a packet on its way."""
        self.apply(_send, message)

    def open(self) -> None:
        """A new connection."""
        self.value = ()

    def cut(self) -> None:
        """End it and lose the packets in transit."""
        self.value = CLOSED_LINK

    @property
    def is_open(self) -> bool:
        """True until the connection ends: a packet that is sent now can arrive."""
        return self.view(_is_open)


def _is_none(notification: Notification | None) -> bool:
    return notification is None


class Mailbox(Cell[Notification | None]):
    """The newest notification that one server's election thread has for another, and no older one.

    ``QuorumCnxManager`` keeps one message per peer that is not sent yet, replaced by a newer one, and sends the
    last one again over a new connection. So nothing is queued, and what is in the box survives a broken
    connection.
    """

    def __init__(self) -> None:
        super().__init__(None)

    @staticmethod
    def in_transit(value: Notification | None) -> tuple[Notification, ...]:
        """The notification that is there, if any."""
        return () if value is None else (value,)

    @property
    def is_empty(self) -> bool:
        """True if no notification is there."""
        return self.view(_is_none)

    def put(self, notification: Notification) -> None:
        """Replace the notification that is there."""
        self.value = notification

    @property
    def content(self) -> Notification:
        """The notification that is there; only if one is."""
        return cast("Notification", self.value)

    def clear(self) -> None:
        """Remove the notification that is there."""
        self.value = None

    def take(self) -> Notification:
        """Take the notification that is there; not enabled when there is none."""
        require(not self.is_empty)
        notification = self.content
        self.clear()
        return notification
