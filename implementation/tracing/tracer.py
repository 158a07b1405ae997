"""The events of one server: changes of its record, and what the model's functions say by themselves.

The diary only looks. It knows the server's record before and after an input, and the packets that pass.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.transactions import fingerprint_txn
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.entries import encode_entry
from zabcheck.implementation.wire import notifications
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE, make_notification
from zabcheck.model.zookeeper.state import events as said
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces import event as kinds
from zabcheck.traces.event import Hex
from zabcheck.traces.membership.config_events import encode_configuration

if TYPE_CHECKING:
    from zabcheck.implementation.tracing.trace_file import TraceWriter
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.state.messages import Notification, Vote
    from zabcheck.model.zookeeper.state.server import Server

UNSET = Hex(notifications.UNSET)


def zxid_to_hex(zxid: Zxid) -> Hex:
    """A zxid as an event has it."""
    return Hex(pack_zxid(zxid))


class TracedState(NamedTuple):
    """The part of a server's record that is compared."""

    role: Role
    phase: Phase
    round: int
    proposal: Vote | None
    current_epoch: int

    @staticmethod
    def capture(me: Server) -> TracedState:
        """The standing of a server now."""
        return TracedState(me.role, me.phase, me.round, me.proposal, me.current_epoch)


class Tracer:
    """The writer of one server's events."""

    def __init__(self, recorder: TraceWriter) -> None:
        self._writer = recorder
        self.emit = recorder.emit
        self.savepoint = recorder.savepoint
        self.roll_back = recorder.roll_back
        self.flush = recorder.flush
        self._last_state: TracedState | None = None
        self._configurations: tuple[Configuration, ...] = ()

    def on_started(self, me: Server, release: str) -> None:
        """The process has started and read its disk."""
        self.emit(kinds.Started, release=release)
        self.emit(kinds.Loaded, zxid=zxid_to_hex(me.tree.zxid))
        self.emit(kinds.Looking)
        self._last_state = TracedState.capture(me)

    def trace_state_changes(self, me: Server, reason: str | None = None) -> None:
        """Record the changes since the last call; ``reason`` is that of a server that was given up."""
        if me.membership and self._last_state:
            self._trace_configuration_changes(me)
        before = self._last_state
        if before is None or before == (me.role, me.phase, me.round, me.proposal, me.current_epoch):
            return
        self._last_state = now = TracedState.capture(me)
        begins_anew = now.phase is Phase.DISCOVERY and before.phase in (
            Phase.SYNCHRONIZATION,
            Phase.BROADCAST,
        )
        if before.role is not now.role or begins_anew:
            if before.role is not Role.LOOKING and now.role is not Role.DOWN:
                self.emit(kinds.Left, role=before.role.value, reason=reason)
            if now.role is Role.LOOKING:
                self.emit(kinds.Looking)
            elif now.role is not Role.DOWN:
                leader = me.leader if me.leader is not None else me.sid
                self.emit(kinds.RoleTaken, role=now.role.value, leader=leader)
        if before.current_epoch != now.current_epoch:
            self.emit(kinds.EpochSet, epoch=Hex(now.current_epoch))
        if before.phase is not now.phase and me.role not in (Role.LOOKING, Role.DOWN):
            self.emit(kinds.PhaseEntered, phase=now.phase.value, role=now.role.value)
        if now.role is Role.LOOKING and now.proposal is not None:
            if before.proposal is None or before.role is not Role.LOOKING:
                self.emit(kinds.ElectionBegan, zxid=zxid_to_hex(me.tree.zxid))
            if (before.round, before.proposal) != (now.round, now.proposal):
                self.trace_own_vote(me)

    def _trace_configuration_changes(self, me: Server) -> None:
        """Record the configurations that a server goes by, where they are new."""
        before, self._configurations = self._configurations, me.configurations
        if before == self._configurations:
            return
        for each in self._configurations:
            if each.version != ZERO_ZXID:
                self.emit(kinds.Configured, **encode_configuration(each, committed=each is me.configuration))
        if before and before[0].differs_from(me.configuration) and self._last_state:
            self.emit(kinds.ElectionRestarted)
            self._last_state = self._last_state._replace(proposal=None)

    def trace_own_vote(self, me: Server) -> None:
        """Record a vote of the server itself, which it is told like everybody."""
        if me.sid in me.voters:
            self.on_notification(me, me.sid, make_notification(me))

    def on_notification(self, me: Server, sender: int, n: Notification) -> None:
        """A notification has come."""
        nobody = n.vote == NULL_VOTE
        self.emit(
            kinds.Notified,
            sender=sender,
            state=n.role.value,
            leader=int(UNSET) if nobody else n.vote.leader,
            zxid=UNSET if nobody else zxid_to_hex(n.vote.zxid),
            epoch=UNSET if nobody else Hex(n.vote.epoch % 2**64),
            round=Hex(n.round % 2**64),
            version=(zxid_to_hex(n.configuration.version) or None) if n.configuration else None,
            my_state=me.role.value,
        )

    def on_model_event(self, me: Server, what: said.Event) -> None:
        """Record an event of the model's functions."""
        self.trace_state_changes(
            me
        )  # a leader that is a quorum alone begins to lead and activates its epoch in one step
        match what:
            case said.EpochEstablished(_, epoch, _):
                self.emit(
                    kinds.Activated, epoch=Hex(epoch), supporters=tuple(sorted(me.supporting | {me.sid}))
                )
            case said.TxnProposed(_, txn):
                self.emit(
                    kinds.Proposed, zxid=zxid_to_hex(txn.zxid), body=Hex(fingerprint_txn(encode_entry(txn)))
                )
            case said.TxnCommitted():
                self.emit(kinds.Committed, zxid=zxid_to_hex(me.last_committed))
            case said.EpochLed() | said.ConfigurationActivated():
                pass

    def on_packet_sent(self, me: Server, to: int, packet: messages.Packet) -> None:
        """Record a packet that is about to go out: a leader's decision about a learner shows in it."""
        match packet:
            case messages.Diff(zxid):
                self._trace_sync_decision(me, to, "diff", zxid)
            case messages.Trunc(zxid):
                self._trace_sync_decision(me, to, "trunc", zxid)
            case messages.Snap(tree):
                self._trace_sync_decision(me, to, "snap", tree.zxid)

    def _trace_sync_decision(self, me: Server, learner: int, mode: kinds.ModeName, zxid: Zxid) -> None:
        window, reported = me.committed_log.value, me.handlers[learner].reported
        from_disk = mode != "snap" and reported < (window[0].zxid if window else me.tree.zxid)
        self.emit(
            kinds.SyncInputs,
            learner=learner,
            max_committed=zxid_to_hex(window[-1].zxid) if window else Hex(0),
            min_committed=zxid_to_hex(window[0].zxid) if window else Hex(0),
            last_processed=zxid_to_hex(me.tree.zxid),
            peer_last=zxid_to_hex(reported),
        )
        self.emit(
            kinds.SyncSent,
            learner=learner,
            mode=mode,
            zxid=zxid_to_hex(zxid),
            source="disk" if from_disk else None,
        )

    def on_packet_received(self, me: Server, sender: int, packet: messages.Packet) -> None:
        """A packet has come and is about to be handled."""
        match packet:
            case messages.Ack(zxid):
                if zxid.counter and me.is_leading:
                    self.emit(kinds.Counted, zxid=zxid_to_hex(zxid), sender=sender)
            case messages.Diff(zxid):
                self.emit(kinds.SyncReceived, mode="diff", zxid=zxid_to_hex(zxid))
            case messages.Trunc(zxid):
                self.emit(kinds.SyncReceived, mode="trunc", zxid=zxid_to_hex(zxid))
            case messages.Snap(tree):
                self.emit(kinds.SyncReceived, mode="snap", zxid=zxid_to_hex(tree.zxid))
            case messages.NewLeader(epoch):
                self.emit(kinds.NewleaderReceived, epoch=Hex(epoch))
            case messages.UpToDate():
                self.emit(kinds.UptodateReceived)

    def on_assertion_failed(self, check: str) -> None:
        """A check of the model fails in a server that is meant to have bugs."""
        self.emit(kinds.Alarm, what="failed check", text=check)

    def on_txn_applied(self, me: Server, txn: Txn) -> None:
        """The commit thread has applied a transaction; a learner was told to."""
        if me.is_learner:
            self.emit(kinds.Committed, zxid=zxid_to_hex(txn.zxid))
        self.emit(kinds.Applied, zxid=zxid_to_hex(txn.zxid))

    def on_txn_logged(self, txn: Txn) -> None:
        """A transaction is called on disk."""
        self.emit(kinds.Logged, zxid=zxid_to_hex(txn.zxid), body=Hex(fingerprint_txn(encode_entry(txn))))
