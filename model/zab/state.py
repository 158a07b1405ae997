"""The global state of the `zab` model: servers, channels and history variables.

A comment gives the specification's name of a field where it differs. Fields are fine-grained because the checker
memoizes a transition on the fields that it reads.
"""

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from zabcheck.checker import Cell, Channel, Id, SetOf, durable
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zab.ghosts import Ghosts, make_ghosts
from zabcheck.model.zab.history import History, Log, last_zxid, txns
from zabcheck.model.zab.scope import Scope, epoch, model, server_ids

if TYPE_CHECKING:
    from zabcheck.model.zab.messages import Message


class Role(Enum):
    """A server's own view of its role (``state``)."""

    LOOKING = "looking"
    FOLLOWING = "following"
    LEADING = "leading"


class Phase(Enum):
    """The protocol phase that a server is in (``zabState``)."""

    ELECTION = "election"
    DISCOVERY = "discovery"
    SYNCHRONIZATION = "synchronization"
    BROADCAST = "broadcast"


@dataclass(frozen=True)
class LastCommitted:
    """A server's last delivered transaction: its log index, and the zxid from the commit message."""

    index: int
    zxid: Zxid


NOTHING_COMMITTED = LastCommitted(0, ZERO_ZXID)


@dataclass(frozen=True)
class Received[T]:
    """A follower's reply as stored by the leader. It is kept after the follower disconnects."""

    connected: bool
    content: T


def _is_present[T](received: Received[T] | None) -> bool:
    """Return whether a follower's reply has arrived."""
    return received is not None


def _is_connected[T](received: Received[T] | None) -> bool:
    """Return whether a follower's reply has arrived and the follower is still connected."""
    return received is not None and received.connected


def _disconnected[T](received: Received[T] | None) -> Received[T] | None:
    """Return the stored reply, marked as coming from a disconnected follower."""
    return None if received is None else Received(connected=False, content=received.content)


def _content[T](received: Received[T] | None) -> T | None:
    """Return the payload of a follower's stored reply, or ``None``."""
    return None if received is None else received.content


class FollowerAnswer[T](Cell[Received[T] | None]):
    """The leader's slot for one follower's reply; ``None`` until the reply arrives.

    A reply counts toward a quorum even after its sender disconnects, but only connected followers are sent messages.
    """

    @property
    def present(self) -> bool:
        """Whether a reply has arrived, and so counts toward a quorum."""
        return self.view(_is_present)

    @property
    def connected(self) -> bool:
        """Whether a reply has arrived and its sender is still connected."""
        return self.view(_is_connected)

    @property
    def content(self) -> T | None:
        """The reply, or ``None`` if none has arrived."""
        return self.view(_content)

    def record(self, content: T) -> None:
        """Store a connected follower's reply, replacing any earlier one."""
        self.value = Received(connected=True, content=content)

    def disconnect(self) -> None:
        """Mark the sender as disconnected, and keep its reply."""
        self.apply(_disconnected)


@dataclass(frozen=True)
class Reported:
    """The content of ACKEPOCH: a server's current epoch and its log."""

    epoch: int
    history: Log


def _summary(received: Received[Reported] | None) -> tuple[int, Zxid]:
    """Return the (current epoch, last zxid) of a received ACKEPOCH."""
    assert received is not None  # noqa: S101 - the caller checked `present`
    return received.content.epoch, last_zxid(received.content.history)


def _reported_txns(received: Received[Reported] | None) -> tuple[Txn, ...]:
    """Return the transactions of the log in a stored ACKEPOCH, if any."""
    return () if received is None else txns(received.content.history)


class Report(FollowerAnswer[Reported]):
    """The leader's slot for one follower's ACKEPOCH."""

    @property
    def summary(self) -> tuple[int, Zxid]:
        """The (current epoch, last zxid) by which logs are compared; the greatest is the most recent."""
        return self.view(_summary)

    @property
    def txns(self) -> tuple[Txn, ...]:
        """The transactions of the reported log."""
        return self.view(_reported_txns)


@dataclass
class Peer:
    """A leader's record of one server's connection and replies. The leader also has one for itself."""

    learner: bool  # j ∈ learners[i]
    cepoch: FollowerAnswer[int]  # cepochRecv
    acke: Report  # ackeRecv
    ackld: FollowerAnswer[None]  # ackldRecv


@durable("accepted_epoch", "current_epoch", "history")
@dataclass
class Server:
    """The durable and volatile state of one server."""

    role: Role
    phase: Phase
    accepted_epoch: int  # paper: f.p
    current_epoch: int  # paper: f.a
    history: History  # paper: h_f
    last_committed: LastCommitted
    leader: Id | None  # connectInfo
    send_counter: int
    peers: dict[Id, Peer]

    def forget_deliveries(self) -> None:
        """Reset the delivery position to the start of the log."""
        self.last_committed = NOTHING_COMMITTED


@dataclass(frozen=True)
class Proposal:
    """A transaction that ``source`` broadcast in ``epoch``, in PROPOSE or as part of NEWLEADER."""

    source: Id
    epoch: int
    txn: Txn


@dataclass
class Spent:
    """Counters of how much of each bound a run has used (``recorder``)."""

    timeouts: int  # nTimeout
    restarts: int  # nRestart
    transactions: int  # nTransaction: the length of the longest log at the last request
    epochs: int  # maxEpoch
    requests: int  # nClientRequest: makes the values of transactions distinct


@dataclass
class State:
    """The global state: servers, channels, the leader oracle and history variables."""

    scope: Scope
    servers: dict[Id, Server]
    channels: dict[Id, dict[Id, Channel[Message]]]
    """FIFO channels, indexed by receiver and then sender."""
    oracle: Id | None
    spent: Spent
    proposals: SetOf[Proposal]
    """Every proposal that was ever broadcast."""
    epoch_leaders: dict[int, SetOf[Id]]
    """The servers that ever led each epoch."""
    ghosts: Ghosts

    def send(self, sender: Id, receiver: Id, message: Message) -> None:
        """Append ``message`` to the channel from ``sender`` to ``receiver``."""
        self.channels[receiver][sender].send(message)

    def has_quorum(self, members: int) -> bool:
        """Return whether ``members`` servers are enough for a quorum."""
        return self.scope.rules.is_quorum(members, self.scope.servers)


def _new_server(servers: tuple[Id, ...]) -> Server:
    return Server(
        role=Role.LOOKING,
        phase=Phase.ELECTION,
        accepted_epoch=0,
        current_epoch=0,
        history=History(()),
        last_committed=NOTHING_COMMITTED,
        leader=None,
        send_counter=0,
        peers={
            peer: Peer(False, FollowerAnswer(None), Report(None), FollowerAnswer(None)) for peer in servers
        },
    )


@model.initial
def initial(scope: Scope) -> State:
    """Build the initial state: all servers are LOOKING, with empty logs."""
    servers = server_ids(scope)
    return State(
        scope=scope,
        servers={one: _new_server(servers) for one in servers},
        channels={to: {sender: Channel() for sender in servers if sender != to} for to in servers},
        oracle=None,
        spent=Spent(timeouts=0, restarts=0, transactions=0, epochs=0, requests=0),
        proposals=SetOf(),
        epoch_leaders={number: SetOf() for number in epoch(scope)},
        ghosts=make_ghosts(scope),
    )
