"""Election notifications, quorum packets, and the channels that carry them.

Names follow ``Leader.java`` and ``FastLeaderElection.java``. A packet holds only the fields that affect its
receiver. Fields declared `optional` exist only in ensembles that can be reconfigured.
"""

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, cast

from zabcheck.checker import Cell, Channel, optional, require

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.state.log import Stored


class Role(Enum):
    """A server's own view of its role (``QuorumPeer.ServerState``), or DOWN if it is not running."""

    LOOKING = "looking"
    FOLLOWING = "following"
    LEADING = "leading"
    OBSERVING = "observing"
    DOWN = "down"


@dataclass(frozen=True)
class Vote:
    """A candidate for leader, with its last zxid and its current epoch (``peerEpoch``)."""

    leader: int
    zxid: Zxid
    epoch: int

    def __str__(self) -> str:
        return f"{self.leader} ({self.zxid}, epoch {self.epoch})"


@dataclass(frozen=True)
class Notification:
    """An election message: a vote, the round in which it was cast, and the sender's role."""

    vote: Vote
    round: int
    role: Role
    configuration: Configuration | None = optional()  # the sender's committed configuration

    def __str__(self) -> str:
        return f"{self.role.name} votes {self.vote} in round {self.round}"


@dataclass(frozen=True)
class FollowerInfo:
    """Learner to leader: the last epoch that the learner accepted (FOLLOWERINFO, OBSERVERINFO)."""

    epoch: int
    version: Zxid | None = optional()  # of the learner's committed configuration
    observes: bool | None = optional()


@dataclass(frozen=True)
class LeaderInfo:
    """Leader to learner: the new epoch (LEADERINFO)."""

    epoch: int


@dataclass(frozen=True)
class AckEpoch:
    """Learner to leader: accepts the new epoch, and reports the current epoch and last zxid (ACKEPOCH).

    ``epoch`` is ``None`` (-1 on the wire) if the new epoch was already accepted. That does not count toward a quorum.
    """

    epoch: int | None
    zxid: Zxid
    snapshot: Zxid | None = optional()  # of the newest snapshot; see `Switches.truncs_snapshots`


@dataclass(frozen=True)
class Diff:
    """Leader to learner: the learner's history is a prefix of the leader's, and the rest follows (DIFF)."""

    zxid: Zxid


@dataclass(frozen=True)
class Trunc:
    """Leader to learner: drop all transactions after ``zxid`` (TRUNC)."""

    zxid: Zxid


@dataclass(frozen=True)
class Snap:
    """Leader to learner: a snapshot of the leader's whole tree (SNAP)."""

    tree: Stored


@dataclass(frozen=True)
class Proposal:
    """Leader to follower: log this transaction (PROPOSAL)."""

    txn: Txn


@dataclass(frozen=True)
class Commit:
    """Leader to follower: apply this transaction (COMMIT)."""

    zxid: Zxid
    designated: int | None = optional()  # for a reconfig: the next leader (COMMITANDACTIVATE)


@dataclass(frozen=True)
class Inform:
    """Leader to observer: proposal and commit in one (INFORM)."""

    txn: Txn
    designated: int | None = optional()  # for a reconfig: the next leader (INFORMANDACTIVATE)


@dataclass(frozen=True)
class NewLeader:
    """Leader to learner: marks the end of the epoch's initial history (NEWLEADER)."""

    epoch: int
    configuration: Configuration | None = optional()  # the leader's last seen configuration


@dataclass(frozen=True)
class Ack:
    """Learner to leader: acknowledges a logged proposal or, with counter 0, NEWLEADER or UPTODATE (ACK)."""

    zxid: Zxid


@dataclass(frozen=True)
class UpToDate:
    """Leader to learner: the epoch is established, serve clients (UPTODATE)."""

    # The leader's committed configuration; see `Switches.activates_committed_only`.
    configuration: Configuration | None = optional()


@dataclass(frozen=True)
class End:
    """The end-of-stream marker on a closed connection; not a packet."""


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
# The packets that a learner sends.
Reply = FollowerInfo | AckEpoch | Ack
CLOSED_LINK: tuple[Packet | End, ...] = (End(),)


def _is_open(queue: tuple[Packet | End, ...]) -> bool:
    """Return whether a link's queue does not end in the `End` marker."""
    return not queue or not isinstance(queue[-1], End)


def _send(queue: tuple[Packet | End, ...], packet: Packet | End) -> tuple[Packet | End, ...]:
    """Append ``packet`` to a link's queue, unless the link is closed."""
    return (*queue, packet) if _is_open(queue) else queue


class Link(Channel[Packet | End]):
    """One direction of a leader-learner TCP connection: a FIFO channel that can be closed.

    Packets sent on a closed link are lost. A link starts as `CLOSED_LINK`.
    """

    @staticmethod
    def in_transit(value: tuple[Packet | End, ...]) -> tuple[Packet | End, ...]:
        """Return the queued packets, without the `End` marker."""
        return tuple(packet for packet in value if not isinstance(packet, End))

    def send(self, message: Packet | End) -> None:
        """Queue a packet, or drop it if the link is closed."""
        self.apply(_send, message)

    def open(self) -> None:
        """Start a new, empty connection."""
        self.value = ()

    def cut(self) -> None:
        """Close the link, and drop the packets in transit."""
        self.value = CLOSED_LINK

    @property
    def is_open(self) -> bool:
        """Whether a packet sent now can still be delivered."""
        return self.view(_is_open)


def _is_none(notification: Notification | None) -> bool:
    return notification is None


class Mailbox(Cell[Notification | None]):
    """A single-slot channel holding the newest undelivered notification from one server to another.

    ``QuorumCnxManager`` keeps one unsent message per peer, replaces it with a newer one, and resends the last one
    after a reconnect. Notifications therefore never queue up, and the slot survives a broken connection.
    """

    def __init__(self) -> None:
        super().__init__(None)

    @staticmethod
    def in_transit(value: Notification | None) -> tuple[Notification, ...]:
        """Return the undelivered notification, if any."""
        return () if value is None else (value,)

    @property
    def is_empty(self) -> bool:
        return self.view(_is_none)

    def put(self, notification: Notification) -> None:
        """Store a notification, replacing any undelivered one."""
        self.value = notification

    @property
    def content(self) -> Notification:
        """The undelivered notification. The mailbox must not be empty."""
        return cast("Notification", self.value)

    def clear(self) -> None:
        self.value = None

    def take(self) -> Notification:
        """Remove and return the notification. Disables the transition if the mailbox is empty."""
        require(not self.is_empty)
        notification = self.content
        self.clear()
        return notification
