"""Derives a server's trace events from its state changes, its packets and the events of the model's handlers.

The tracer never modifies the server state.
"""

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.transactions import fingerprint_txn
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.entries import encode_entry
from zabcheck.implementation.wire import notifications
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE, make_notification
from zabcheck.model.zookeeper.state import events as model_events
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces import event as trace_events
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
    """Convert a model zxid to the 64-bit `Hex` value used in trace events."""
    return Hex(pack_zxid(zxid))


class TracedState(NamedTuple):
    """The fields of the server state whose changes produce trace events."""

    role: Role
    phase: Phase
    round: int
    proposal: Vote | None
    current_epoch: int

    @staticmethod
    def capture(me: Server) -> TracedState:
        """Return the current values of these fields in ``me``."""
        return TracedState(me.role, me.phase, me.round, me.proposal, me.current_epoch)


class Tracer:
    """Emits the trace events of one server.

    ``emit``, ``savepoint``, ``roll_back``, ``discard`` and ``flush`` are those of the underlying `TraceWriter`.
    """

    def __init__(self, writer: TraceWriter) -> None:
        self.emit = writer.emit
        self.savepoint = writer.savepoint
        self.roll_back = writer.roll_back
        self.discard = writer.discard
        self.flush = writer.flush
        # None until on_started() is called; state changes are not traced before that.
        self._last_state: TracedState | None = None
        self._configurations: tuple[Configuration, ...] = ()
        self._is_truncating = False

    def on_started(self, me: Server, release: str) -> None:
        """Trace the start of the process and the loading of its database."""
        self.emit(trace_events.Started, release=release)
        self.emit(trace_events.Loaded, zxid=zxid_to_hex(me.tree.zxid))
        self.emit(trace_events.Looking)
        self._last_state = TracedState.capture(me)

    def trace_state_changes(self, me: Server, reason: str | None = None) -> None:
        """Emit events for changes of role, epoch, phase, vote and configuration since the last call.

        ``reason`` explains why the server left its role, if it did.
        """
        # ZooKeeper reloads its database after TRUNC, and logs the result, unless a fault has ended its role.
        if self._is_truncating and me.is_learner:
            self.emit(trace_events.Loaded, zxid=zxid_to_hex(me.disk.zxid))
        self._is_truncating = False
        if me.membership and self._last_state:
            self._trace_configuration_changes(me)
        before = self._last_state
        if before is None or before == (me.role, me.phase, me.round, me.proposal, me.current_epoch):
            return
        self._last_state = now = TracedState.capture(me)
        reentered_discovery = now.phase is Phase.DISCOVERY and before.phase in (
            Phase.SYNCHRONIZATION,
            Phase.BROADCAST,
        )
        if before.role is not now.role or reentered_discovery:
            if before.role is not Role.LOOKING and now.role is not Role.DOWN:
                self.emit(trace_events.Left, role=before.role.value, reason=reason)
            if now.role is Role.LOOKING:
                self.emit(trace_events.Looking)
            elif now.role is not Role.DOWN:
                leader = me.leader if me.leader is not None else me.sid
                self.emit(trace_events.RoleTaken, role=now.role.value, leader=leader)
        if before.current_epoch != now.current_epoch:
            self.emit(trace_events.EpochSet, epoch=Hex(now.current_epoch))
        if before.phase is not now.phase and me.role not in (Role.LOOKING, Role.DOWN):
            self.emit(trace_events.PhaseEntered, phase=now.phase.value, role=now.role.value)
        if now.role is Role.LOOKING and now.proposal is not None:
            if before.proposal is None or before.role is not Role.LOOKING:
                self.emit(trace_events.ElectionBegan, zxid=zxid_to_hex(me.tree.zxid))
            if (before.round, before.proposal) != (now.round, now.proposal):
                self.trace_own_vote(me)

    def _trace_configuration_changes(self, me: Server) -> None:
        """Trace the active configurations if they changed, and the election restart that a new membership causes."""
        before, self._configurations = self._configurations, me.configurations
        if before == self._configurations:
            return
        for configuration in self._configurations:
            if configuration.version != ZERO_ZXID:
                self.emit(
                    trace_events.Configured,
                    **encode_configuration(configuration, committed=configuration is me.configuration),
                )
        if before and before[0].differs_from(me.configuration) and self._last_state:
            self.emit(trace_events.ElectionRestarted)
            self._last_state = self._last_state._replace(proposal=None)

    def on_vote_resent(self, me: Server, waited_seconds: float) -> None:
        """Trace the timeout after which a server has resent its vote, and the copy that it receives itself."""
        self.emit(trace_events.VoteTimeout, milliseconds=int(waited_seconds * 1000))
        self.trace_own_vote(me)

    def trace_own_vote(self, me: Server) -> None:
        """Trace a voter's own vote as a received notification, since ZooKeeper also sends each vote to itself."""
        if me.sid in me.voters:
            self.on_notification(me, me.sid, make_notification(me))

    def on_notification(self, me: Server, sender: int, notification: Notification) -> None:
        """Trace a notification received from ``sender``."""
        is_abstention = notification.vote == NULL_VOTE
        self.emit(
            trace_events.Notified,
            sender=sender,
            state=notification.role.value,
            leader=int(UNSET) if is_abstention else notification.vote.leader,
            zxid=UNSET if is_abstention else zxid_to_hex(notification.vote.zxid),
            epoch=UNSET if is_abstention else Hex(notification.vote.epoch % 2**64),
            round=Hex(notification.round % 2**64),
            version=(zxid_to_hex(notification.configuration.version) or None)
            if notification.configuration
            else None,
            my_state=me.role.value,
        )

    def on_model_event(self, me: Server, event: model_events.Event) -> None:
        """Trace an epoch activation, proposal or commit reported by the model's handlers."""
        # A leader that is a quorum by itself takes its role and activates its epoch in a single step.
        self.trace_state_changes(me)
        match event:
            case model_events.EpochEstablished(_, epoch, _):
                self.emit(
                    trace_events.Activated,
                    epoch=Hex(epoch),
                    supporters=tuple(sorted(me.supporting | {me.sid})),
                )
            case model_events.TxnProposed(_, txn):
                self.emit(
                    trace_events.Proposed,
                    zxid=zxid_to_hex(txn.zxid),
                    body=Hex(fingerprint_txn(encode_entry(txn))),
                )
            case model_events.TxnCommitted():
                self.emit(trace_events.Committed, zxid=zxid_to_hex(me.last_committed))
            case model_events.EpochLed() | model_events.ConfigurationActivated():
                pass

    def on_packet_sent(self, me: Server, to: int, packet: messages.Packet) -> None:
        """Trace the leader's synchronization decision if ``packet`` is DIFF, TRUNC or SNAP."""
        match packet:
            case messages.Diff(zxid):
                self._trace_sync_decision(me, to, "diff", zxid)
            case messages.Trunc(zxid):
                self._trace_sync_decision(me, to, "trunc", zxid)
            case messages.Snap(tree):
                self._trace_sync_decision(me, to, "snap", tree.zxid)

    def _trace_sync_decision(self, me: Server, learner: int, mode: trace_events.ModeName, zxid: Zxid) -> None:
        """Trace the inputs and the outcome of choosing DIFF, TRUNC or SNAP, as ``LearnerHandler.syncFollower`` logs."""
        window, reported = me.committed_log.value, me.handlers[learner].reported
        from_disk = mode != "snap" and reported < (window[0].zxid if window else me.tree.zxid)
        self.emit(
            trace_events.SyncInputs,
            learner=learner,
            max_committed=zxid_to_hex(window[-1].zxid) if window else Hex(0),
            min_committed=zxid_to_hex(window[0].zxid) if window else Hex(0),
            last_processed=zxid_to_hex(me.tree.zxid),
            peer_last=zxid_to_hex(reported),
        )
        self.emit(
            trace_events.SyncSent,
            learner=learner,
            mode=mode,
            zxid=zxid_to_hex(zxid),
            source="disk" if from_disk else None,
        )

    def on_packet_received(self, me: Server, sender: int, packet: messages.Packet) -> None:
        """Trace an ACK or a synchronization packet before it is handled."""
        match packet:
            case messages.Ack(zxid):
                if zxid.counter and me.is_leading:
                    self.emit(trace_events.Counted, zxid=zxid_to_hex(zxid), sender=sender)
            case messages.Diff(zxid):
                self.emit(trace_events.SyncReceived, mode="diff", zxid=zxid_to_hex(zxid))
            case messages.Trunc(zxid):
                self.emit(trace_events.SyncReceived, mode="trunc", zxid=zxid_to_hex(zxid))
                self._is_truncating = True
            case messages.Snap(tree):
                self.emit(trace_events.SyncReceived, mode="snap", zxid=zxid_to_hex(tree.zxid))
            case messages.NewLeader(epoch):
                self.emit(trace_events.NewleaderReceived, epoch=Hex(epoch))
            case messages.UpToDate():
                self.emit(trace_events.UptodateReceived)

    def on_assertion_failed(self, assertion_name: str) -> None:
        """Trace a model assertion that failed in a server with emulated bugs."""
        self.emit(trace_events.Alarm, what="failed check", text=assertion_name)

    def on_txn_applied(self, me: Server, txn: Txn) -> None:
        """Trace an applied transaction and, on a learner, its commit."""
        if me.is_learner:
            self.emit(trace_events.Committed, zxid=zxid_to_hex(txn.zxid))
        self.emit(trace_events.Applied, zxid=zxid_to_hex(txn.zxid))

    def on_txn_logged(self, txn: Txn) -> None:
        """Trace that the model has appended ``txn`` to its on-disk history."""
        self.emit(
            trace_events.Logged, zxid=zxid_to_hex(txn.zxid), body=Hex(fingerprint_txn(encode_entry(txn)))
        )
