"""The state: the servers, the messages in transit, and the record that only properties look at.

Fields have the names of the specification's variables where those say what they are; the comment beside a
field gives the specification's name where it differs. Everything is cut fine, one field per fact, because a
step that reads little is a step that need not be run again.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Generic, TypeVar

from zabcheck.checker import Cell, Channel, Id, SetOf, durable
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zab.ghosts import Ghosts, make_ghosts
from zabcheck.model.zab.history import History, Log, last_zxid, txns
from zabcheck.model.zab.scope import Scope, epoch, model, server_ids

if TYPE_CHECKING:
    from zabcheck.model.zab.messages import Message

T = TypeVar("T")


class Role(Enum):
    """The role that a server takes itself to have (``state``)."""

    LOOKING = "looking"
    FOLLOWING = "following"
    LEADING = "leading"


class Phase(Enum):
    """The phase that a server has reached in its role (``zabState``)."""

    ELECTION = "election"
    DISCOVERY = "discovery"
    SYNCHRONIZATION = "synchronization"
    BROADCAST = "broadcast"


@dataclass(frozen=True)
class LastCommitted:
    """The end of a server's deliveries: the index in its log, and the zxid that it was told."""

    index: int
    zxid: Zxid


NOTHING_COMMITTED = LastCommitted(0, ZERO_ZXID)


@dataclass(frozen=True)
class Received(Generic[T]):
    """A follower's answer as its leader keeps it; it outlives the connection it came over."""

    connected: bool
    content: T


def _is_present(received: Received[T] | None) -> bool:
    return received is not None


def _is_connected(received: Received[T] | None) -> bool:
    return received is not None and received.connected


def _disconnected(received: Received[T] | None) -> Received[T] | None:
    return None if received is None else Received(connected=False, content=received.content)


def _content(received: Received[T] | None) -> T | None:
    return None if received is None else received.content


class FollowerAnswer(Cell[Received[T] | None]):
    """The leader's record of one follower's answer, ``None`` while there is none.

    An answer counts for a quorum even after its sender has gone; only who is connected is sent anything.
    """

    @property
    def present(self) -> bool:
        """True if there is an answer; these make quorums."""
        return self.view(_is_present)

    @property
    def connected(self) -> bool:
        """True if there is an answer and its sender has not gone since."""
        return self.view(_is_connected)

    @property
    def content(self) -> T | None:
        """The answer, or ``None`` while there is none."""
        return self.view(_content)

    def record(self, content: T) -> None:
        """Note the answer of a connected server, in place of an earlier one."""
        self.value = Received(connected=True, content=content)

    def disconnect(self) -> None:
        """Note that the sender has gone."""
        self.apply(_disconnected)


@dataclass(frozen=True)
class Reported:
    """The content of ACKEPOCH: the last epoch that a server was synchronized in, and its log."""

    epoch: int
    history: Log


def _summary(received: Received[Reported] | None) -> tuple[int, Zxid]:
    assert received is not None  # noqa: S101 - the caller looked
    return received.content.epoch, last_zxid(received.content.history)


def _reported_txns(received: Received[Reported] | None) -> tuple[Txn, ...]:
    return () if received is None else txns(received.content.history)


class Report(FollowerAnswer[Reported]):
    """The leader's record of one follower's ACKEPOCH."""

    @property
    def summary(self) -> tuple[int, Zxid]:
        """The epoch and the last zxid, by which logs compare: the greatest is the most recent."""
        return self.view(_summary)

    @property
    def txns(self) -> tuple[Txn, ...]:
        """The transactions of the log."""
        return self.view(_reported_txns)


@dataclass
class Peer:
    """A leader's knowledge of one server, itself included."""

    learner: bool  # j ∈ learners[i]
    cepoch: FollowerAnswer[int]  # cepochRecv
    acke: Report  # ackeRecv
    ackld: FollowerAnswer[None]  # ackldRecv


@durable("accepted_epoch", "current_epoch", "history")
@dataclass
class Server:
    """A server, on disk and in memory."""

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
        """Deliver anew from the start of the log."""
        self.last_committed = NOTHING_COMMITTED


@dataclass(frozen=True)
class Proposal:
    """A transaction as a leader broadcast it, alone or within an initial history."""

    source: Id
    epoch: int
    txn: Txn


@dataclass
class Spent:
    """The part of the bounds that was used (``recorder``)."""

    timeouts: int  # nTimeout
    restarts: int  # nRestart
    transactions: int  # nTransaction: the length of the longest log at the last request
    epochs: int  # maxEpoch
    requests: int  # nClientRequest: makes the values of transactions distinct


@dataclass
class State:
    """The whole state of a run."""

    scope: Scope
    servers: dict[Id, Server]
    channels: dict[Id, dict[Id, Channel[Message]]]
    """by receiver, then sender"""
    oracle: Id | None
    spent: Spent
    proposals: SetOf[Proposal]
    """the transactions that were ever broadcast"""
    epoch_leaders: dict[int, SetOf[Id]]
    """the servers that ever led each epoch"""
    ghosts: Ghosts

    def send(self, sender: Id, receiver: Id, message: Message) -> None:
        """Put ``message`` on its way."""
        self.channels[receiver][sender].send(message)

    def has_quorum(self, members: int) -> bool:
        """True if so many servers are a quorum of all."""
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
    """All servers are looking for a leader, with empty logs."""
    servers = server_ids(scope)
    return State(
        scope=scope,
        servers={one: _new_server(servers) for one in servers},
        channels={to: {sender: Channel() for sender in servers if sender != to} for to in servers},
        oracle=None,
        spent=Spent(timeouts=0, restarts=0, transactions=0, epochs=0, requests=0),
        proposals=SetOf(),
        epoch_leaders={number: SetOf() for number in epoch(scope)},
        ghosts=make_ghosts(epoch(scope) if scope.ghosts else ()),
    )
