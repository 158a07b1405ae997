"""The events of one server: changes of its record, and what the model's functions say by themselves.

The diary only looks. It knows the server's record before and after an input, and the packets that pass.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.transactions import identity
from zabcheck.formats.zxids import number
from zabcheck.implementation.disk.entries import encoded
from zabcheck.implementation.wire import notifications
from zabcheck.model.transaction import NONE
from zabcheck.model.zookeeper.protocol.election import NOBODY, current
from zabcheck.model.zookeeper.state import events as said
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces import event as kinds
from zabcheck.traces.event import Hex
from zabcheck.traces.membership.config_events import configured

if TYPE_CHECKING:
    from zabcheck.implementation.tracing.trace_file import Recorder
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.state.messages import Notification, Vote
    from zabcheck.model.zookeeper.state.server import Server

UNSET = Hex(notifications.UNSET)


def at(zxid: Zxid) -> Hex:
    """A zxid as an event has it."""
    return Hex(number(zxid))


class Standing(NamedTuple):
    """The part of a server's record that is compared."""

    role: Role
    phase: Phase
    round: int
    proposal: Vote | None
    current_epoch: int

    @staticmethod
    def of(me: Server) -> Standing:
        """The standing of a server now."""
        return Standing(me.role, me.phase, me.round, me.proposal, me.current_epoch)


class Diary:
    """The writer of one server's events."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder
        self.event = recorder.event
        self.mark = recorder.mark
        self.undo = recorder.undo
        self.flush = recorder.flush
        self._standing: Standing | None = None
        self._configurations: tuple[Configuration, ...] = ()

    def begin(self, me: Server, release: str) -> None:
        """The process has started and read its disk."""
        self.event(kinds.Started, release=release)
        self.event(kinds.Loaded, zxid=at(me.tree.zxid))
        self.event(kinds.Looking)
        self._standing = Standing.of(me)

    def compare(self, me: Server, reason: str | None = None) -> None:
        """Record the changes since the last call; ``reason`` is that of a server that was given up."""
        if me.membership and self._standing:
            self._configured(me)
        before = self._standing
        if before is None or before == (me.role, me.phase, me.round, me.proposal, me.current_epoch):
            return
        self._standing = now = Standing.of(me)
        begins_anew = now.phase is Phase.DISCOVERY and before.phase in (
            Phase.SYNCHRONIZATION,
            Phase.BROADCAST,
        )
        if before.role is not now.role or begins_anew:
            if before.role is not Role.LOOKING and now.role is not Role.DOWN:
                self.event(kinds.Left, role=before.role.value, reason=reason)
            if now.role is Role.LOOKING:
                self.event(kinds.Looking)
            elif now.role is not Role.DOWN:
                leader = me.leader if me.leader is not None else me.sid
                self.event(kinds.RoleTaken, role=now.role.value, leader=leader)
        if before.current_epoch != now.current_epoch:
            self.event(kinds.EpochSet, epoch=Hex(now.current_epoch))
        if before.phase is not now.phase and me.role not in (Role.LOOKING, Role.DOWN):
            self.event(kinds.PhaseEntered, phase=now.phase.value, role=now.role.value)
        if now.role is Role.LOOKING and now.proposal is not None:
            if before.proposal is None or before.role is not Role.LOOKING:
                self.event(kinds.ElectionBegan, zxid=at(me.tree.zxid))
            if (before.round, before.proposal) != (now.round, now.proposal):
                self.own_vote(me)

    def _configured(self, me: Server) -> None:
        """Record the configurations that a server goes by, where they are new."""
        before, self._configurations = self._configurations, me.configurations
        if before == self._configurations:
            return
        for each in self._configurations:
            if each.version != NONE:
                self.event(kinds.Configured, **configured(each, committed=each is me.configuration))
        if before and before[0].differs(me.configuration) and self._standing:
            self.event(kinds.ElectionRestarted)
            self._standing = self._standing._replace(proposal=None)

    def own_vote(self, me: Server) -> None:
        """Record a vote of the server itself, which it is told like everybody."""
        if me.sid in me.voters:
            self.heard(me, me.sid, current(me))

    def heard(self, me: Server, sender: int, n: Notification) -> None:
        """A notification has come."""
        nobody = n.vote == NOBODY
        self.event(
            kinds.Notified,
            sender=sender,
            state=n.role.value,
            leader=int(UNSET) if nobody else n.vote.leader,
            zxid=UNSET if nobody else at(n.vote.zxid),
            epoch=UNSET if nobody else Hex(n.vote.epoch % 2**64),
            round=Hex(n.round % 2**64),
            version=(at(n.configuration.version) or None) if n.configuration else None,
            my_state=me.role.value,
        )

    def observed(self, me: Server, what: said.Event) -> None:
        """Record an event of the model's functions."""
        self.compare(me)  # a leader that is a quorum alone begins to lead and activates its epoch in one step
        match what:
            case said.EpochEstablished(_, epoch, _):
                self.event(
                    kinds.Activated, epoch=Hex(epoch), supporters=tuple(sorted(me.supporting | {me.sid}))
                )
            case said.TxnProposed(_, txn):
                self.event(kinds.Proposed, zxid=at(txn.zxid), body=Hex(identity(encoded(txn))))
            case said.TxnCommitted():
                self.event(kinds.Committed, zxid=at(me.last_committed))
            case said.EpochLed() | said.ConfigurationActivated():
                pass

    def sends(self, me: Server, to: int, packet: messages.Packet) -> None:
        """Record a packet that is about to go out: a leader's decision about a learner shows in it."""
        match packet:
            case messages.Diff(zxid):
                self._synchronizes(me, to, "diff", zxid)
            case messages.Trunc(zxid):
                self._synchronizes(me, to, "trunc", zxid)
            case messages.Snap(tree):
                self._synchronizes(me, to, "snap", tree.zxid)

    def _synchronizes(self, me: Server, learner: int, mode: kinds.ModeName, zxid: Zxid) -> None:
        window, reported = me.committed_log.value, me.handlers[learner].reported
        from_disk = mode != "snap" and reported < (window[0].zxid if window else me.tree.zxid)
        self.event(
            kinds.SyncInputs,
            learner=learner,
            max_committed=at(window[-1].zxid) if window else Hex(0),
            min_committed=at(window[0].zxid) if window else Hex(0),
            last_processed=at(me.tree.zxid),
            peer_last=at(reported),
        )
        self.event(
            kinds.SyncSent,
            learner=learner,
            mode=mode,
            zxid=at(zxid),
            source="disk" if from_disk else None,
        )

    def comes(self, me: Server, sender: int, packet: messages.Packet) -> None:
        """A packet has come and is about to be handled."""
        match packet:
            case messages.Ack(zxid):
                if zxid.counter and me.is_leading:
                    self.event(kinds.Counted, zxid=at(zxid), sender=sender)
            case messages.Diff(zxid):
                self.event(kinds.SyncReceived, mode="diff", zxid=at(zxid))
            case messages.Trunc(zxid):
                self.event(kinds.SyncReceived, mode="trunc", zxid=at(zxid))
            case messages.Snap(tree):
                self.event(kinds.SyncReceived, mode="snap", zxid=at(tree.zxid))
            case messages.NewLeader(epoch):
                self.event(kinds.NewleaderReceived, epoch=Hex(epoch))
            case messages.UpToDate():
                self.event(kinds.UptodateReceived)

    def failed(self, check: str) -> None:
        """A check of the model fails in a server that is meant to have bugs."""
        self.event(kinds.Alarm, what="failed check", text=check)

    def applied(self, me: Server, txn: Txn) -> None:
        """The commit thread has applied a transaction; a learner was told to."""
        if me.is_learning:
            self.event(kinds.Committed, zxid=at(txn.zxid))
        self.event(kinds.Applied, zxid=at(txn.zxid))

    def logged(self, txn: Txn) -> None:
        """A transaction is called on disk."""
        self.event(kinds.Logged, zxid=at(txn.zxid), body=Hex(identity(encoded(txn))))
