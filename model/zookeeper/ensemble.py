"""The ensemble: servers, connections, the part of the bounds that was used, and the record that properties look at."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker import SetOf, UsageError, narrate, optional
from zabcheck.model.configuration import Configuration
from zabcheck.model.formatting import format_zxids
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.assertions import initial_history_integrity, leadership
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.model.zookeeper.protocol.election import ensure_round_started, without_futile
from zabcheck.model.zookeeper.protocol.learner import continue_sync
from zabcheck.model.zookeeper.protocol.threads import apply_next, write_next
from zabcheck.model.zookeeper.scope import Scope, voter
from zabcheck.model.zookeeper.state.events import (
    ConfigurationActivated,
    EpochEstablished,
    EpochLed,
    Event,
    TxnCommitted,
    TxnProposed,
)
from zabcheck.model.zookeeper.state.log import CommittedLog, History, Log, Stored, make_log
from zabcheck.model.zookeeper.state.messages import CLOSED_LINK, Link, Mailbox, Notification, Packet, Role
from zabcheck.model.zookeeper.state.server import Handler, Membership, Phase, Server
from zabcheck.model.zookeeper.state.storage import Files

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


@dataclass
class Spent:
    """The part of the bounds that was used."""

    transactions: int = 0
    crashes: int = 0
    partitions: int = 0
    timeouts: int = 0
    resets: int = 0
    write_failures: int = 0


@dataclass
class CrashRecord:
    """The transactions that were at risk when a serving leader crashed."""

    unannounced: SetOf[Txn]
    """committed, and no other server had received the COMMIT"""
    leader_only: SetOf[Txn]
    """on the leader's disk, and no other server had received the proposal"""


@dataclass
class Ghosts:
    """History that no server has, for the properties that speak of the past; the least that they need."""

    established_epoch: int
    """the latest epoch that a quorum supported"""
    initial_history: Log
    """the transactions that it began with"""
    committed: SetOf[Txn]
    """the transactions that were ever committed"""
    proposed: SetOf[Txn]
    """the transactions that were ever proposed"""
    led: SetOf[int]
    """the epochs that a server began to lead"""
    late: dict[int, bool]
    """True for a server that started while a quorum followed a leader, until it finds that; with a fine election"""
    at_crash: CrashRecord | None = optional()


@dataclass
class Changes:
    """The changes of the ensemble so far, which no server need know of."""

    latest: Configuration
    """the last one that a leader has activated, or that an operator has decided on"""
    activated: SetOf[Configuration]
    count: int = 0


@dataclass
class State:
    """The whole ensemble."""

    scope: Scope
    servers: dict[int, Server]
    links: dict[int, dict[int, Link]]
    """connections between leaders and learners, by receiver, then sender"""
    mail: dict[int, dict[int, Mailbox]]
    """notifications, by receiver, then sender"""
    last_votes: dict[int, dict[int, Notification | None]]
    """the last notification by receiver, then sender, who repeats it over a new connection; empty without ``resets``"""
    apart: dict[tuple[int, int], bool]
    """True for two servers that cannot reach each other, the smaller number first"""
    spent: Spent
    ghosts: Ghosts
    changes: Changes | None = optional()

    @property
    def changed(self) -> Changes:
        """The `changes`, for the steps and properties of a scope that has some."""
        assert self.changes is not None  # noqa: S101 - they range over nothing in any other
        return self.changes

    def are_apart(self, one: int, other: int) -> bool:
        """True if two servers cannot reach each other."""
        return self.apart[min(one, other), max(one, other)]

    def drop_futile(self, sid: int) -> None:
        """Let votes that a server would ignore arrive at once, rather than at any time."""
        me, switches = self.servers[sid], self.scope.switches
        if (
            self.scope.reduced
            and switches.decides_by_quorum
            and not me.membership
            and me.proposal is not None
        ):
            for sender, box in self.mail[sid].items():
                box.apply(without_futile, sender, me.round, me.proposal, self.scope)

    def serves(self, leader: int) -> bool:
        """True if a server leads, and serves with a quorum of followers."""
        me = self.servers[leader]
        if not (me.is_leading and me.phase is Phase.BROADCAST and me.may_commit):
            return False
        followers = (sid for sid in me.voters if self.servers[sid].leader == leader)
        serving = (sid for sid in followers if self.servers[sid].phase is Phase.BROADCAST)
        return me.is_quorum(frozenset({leader, *serving}))

    def act(self, sid: int, action: Callable[[Server, EnsembleOutbox], None]) -> None:
        """Let one server act; in the coarse grain its threads then run until they have nothing left to do."""
        me = self.servers[sid]
        self.let(me, action)
        if self.scope.election == "fine":
            self.let(me, ensure_round_started)
            self.drop_futile(sid)
            if me.is_learner:
                self.ghosts.late[sid] = False
        if self.scope.grain == "coarse":
            while (task := find_next_task(me)) is not None:
                self.let(me, task)

    def let(self, me: Server, action: Callable[[Server, EnsembleOutbox], None]) -> None:
        """Let a server do one thing."""
        action(me, EnsembleOutbox(self, me.sid))

    def requested(self, number: int) -> Any:
        """The value that a client's write asks for, by its number; no decision depends on it."""
        return number


def find_next_task(me: Server) -> Callable[[Server, EnsembleOutbox], None] | None:
    """The next task of a server's threads, the packet thread first; ``None`` if they have come to rest."""
    if me.steps:
        return continue_sync
    if not me.to_log.is_empty:
        return write_next
    return None if me.to_apply.is_empty else apply_next


class EnsembleOutbox:
    """The outbox of one server of the ensemble: packets go to the links, votes to the mailboxes."""

    def __init__(self, state: State, sid: int) -> None:
        self._state = state
        self._sid = sid

    def send(self, to: int, packet: Packet) -> None:
        """Put a packet on the connection with a leader or learner; lost if that has ended."""
        self._state.links[to][self._sid].send(packet)

    def open(self, leader: int) -> None:
        """Connect to a leader."""
        self._state.links[leader][self._sid].open()
        self._state.links[self._sid][leader].open()

    def close(self, peer: int) -> None:
        """End the connection with a leader or learner, and lose the packets in transit."""
        self._state.links[peer][self._sid].cut()
        self._state.links[self._sid][peer].cut()

    def notify(self, to: int, notification: Notification) -> None:
        """Send a vote, in place of one that has not arrived."""
        self._state.mail[to][self._sid].put(notification)
        if self._state.scope.resets:
            self._state.last_votes[to][self._sid] = notification

    def observe(self, event: Event) -> None:
        """Record an event for the properties of the whole."""
        ghosts = self._state.ghosts
        match event:
            case EpochLed(sid, epoch):
                leadership.check(
                    epoch not in ghosts.led,
                    lambda: f"server {sid} leads epoch {epoch}, which had a leader before",
                )
                ghosts.led.add(epoch)
            case EpochEstablished(_, epoch, history):
                narrate(lambda: f"epoch {epoch} is established")
                for txn in history:
                    ghosts.committed.add(txn)
                latest = epoch > ghosts.established_epoch
                shorter, longer = ghosts.initial_history, history
                initial_history_integrity.check(
                    shorter.is_prefix_of(longer) if latest else longer.is_prefix_of(shorter),
                    lambda: (
                        f"epoch {epoch} begins with {format_zxids(history)}, another one with {format_zxids(shorter)}"
                    ),
                )
                if latest:
                    ghosts.established_epoch = epoch
                    ghosts.initial_history = history
            case TxnCommitted(_, _, txn):
                narrate(lambda: f"{txn.zxid} is committed")
                ghosts.committed.add(txn)
            case TxnProposed(_, txn):
                ghosts.proposed.add(txn)
            case ConfigurationActivated(_, new) if self._state.scope.reconfig_enabled:
                changes = self._state.changed
                changes.activated.add(new)
                if new.version > changes.latest.version:
                    narrate(lambda: f"the ensemble is {new}")
                    changes.latest = new


def make_initial_log(scope: Scope) -> Log:
    """The log that every server has on disk in the beginning: that of an epoch 1 in which all took part."""
    return make_log(*(Txn(Zxid(1, number), -number) for number in range(1, scope.history + 1)))


def make_initial_configuration(scope: Scope, sid: int) -> Configuration:
    """The configuration that a server begins with: a spare one lists itself beside the others, as the manual says."""
    if sid in scope.members or scope.rolls:
        return scope.configuration
    listed = scope.voters if scope.switches.joiners_list_all else scope.voters[-1:]
    return Configuration(Majority(frozenset({*listed, sid})))


class Disk(NamedTuple):
    """The durable state with which a server starts; ``epoch`` is both the accepted and the current one."""

    epoch: int
    log: Log


def make_cold_disks(scope: Scope) -> dict[int, Disk]:
    """Give every server the first history."""
    return dict.fromkeys(scope.sids, Disk(1 if scope.history else 0, make_initial_log(scope)))


def new_server(scope: Scope, sid: int, disk: Disk | None = None) -> Server:
    """A server that has just started, by default with the first history."""
    peers = [other for other in scope.sids if other != sid]
    epoch, log = disk or make_cold_disks(scope)[sid]
    listed = make_initial_configuration(scope, sid)
    return Server(
        scope=scope,
        handlers={peer: Handler() for peer in peers},
        recvset=dict.fromkeys(voter(scope)),
        outofelection=dict.fromkeys(voter(scope)),
        sid=sid,
        accepted_epoch=epoch,
        current_epoch=epoch,
        disk=History(Files(log).restore() if scope.tells_files_apart else Stored(log, log.zxid)),
        tree=History(Stored(log, log.zxid)),
        committed_log=CommittedLog(log.txns[-scope.window :]),
        role=Role.DOWN if sid in scope.missing or sid not in listed.sids else Role.LOOKING,
        membership=Membership(listed, listed) if scope.reconfigurations else None,
    )


def initial(scope: Scope) -> State:
    """All servers have just started, with the same log."""
    return boot(scope, make_cold_disks(scope))


def boot(scope: Scope, disks: Mapping[int, Disk]) -> State:
    """Start all servers from ``disks``, whose logs are prefixes of the first history.

    A transaction on the disks of a quorum counts as committed.
    """
    if not scope.is_quorum(frozenset(scope.voters) - frozenset(scope.missing)):
        voters = f"{scope.servers} servers"
        raise UsageError(
            f"--absent {scope.absent} leaves no quorum of {voters}"
            if scope.absent
            else f"{voters} have no quorum"
        )
    if scope.reconfig_enabled and scope.release != FIXED and not is_in_ranges(scope.release, "since 3.5.0"):
        raise UsageError(
            f"ZooKeeper {scope.release} has no reconfig, which came with 3.5.0: try --change-by restart"
        )
    proposed, first, sids = make_initial_log(scope), scope.configuration, scope.sids
    holders = {txn: frozenset(sid for sid in scope.voters if txn in disks[sid].log) for txn in proposed}
    log = make_log(*(txn for txn in proposed if scope.is_quorum(holders[txn])))
    epoch = max(disk.epoch for disk in disks.values())
    state = State(
        scope=scope,
        servers={sid: new_server(scope, sid, disks[sid]) for sid in sids},
        links={to: {sender: Link(CLOSED_LINK) for sender in sids if sender != to} for to in sids},
        mail={to: {sender: Mailbox() for sender in sids if sender != to} for to in sids},
        last_votes={to: dict.fromkeys(sid for sid in sids if sid != to) for to in sids},
        apart={(one, other): False for one in sids for other in sids if one < other},
        spent=Spent(),
        ghosts=Ghosts(
            established_epoch=epoch,
            initial_history=log,
            committed=SetOf(frozenset(log)),
            proposed=SetOf(frozenset(proposed)),
            led=SetOf(frozenset(range(1, epoch + 1))),
            late=dict.fromkeys(sids, False),
            at_crash=CrashRecord(SetOf(frozenset()), SetOf(frozenset())) if scope.records_crashes else None,
        ),
        changes=Changes(first, SetOf(frozenset({first}))) if scope.reconfigurations else None,
    )
    if scope.election == "fine":
        for sid in sids:
            state.act(sid, lambda _me, _out: None)
    return state
