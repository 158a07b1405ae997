"""Schedules the model's internal steps, which ZooKeeper performs on its own threads, and the handling of packets."""

from typing import TYPE_CHECKING

from zabcheck.checker.dsl.primitives import NotEnabled
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.implementation.quorum.assertions import ViolationError
from zabcheck.implementation.wire import quorum_messages
from zabcheck.model.zookeeper.catalog.switches import Switches, Sync
from zabcheck.model.zookeeper.protocol import election, leader, learner, threads
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase, Stage
from zabcheck.model.zookeeper.transitions.replication import handle_packet
from zabcheck.traces import event as trace_events

if TYPE_CHECKING:
    from zabcheck.formats.wire.quorum_packets import QuorumPacket
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.quorum.persistent_state import PersistentServer
    from zabcheck.implementation.quorum.roles import RoleManager
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection

# Maximum number of events, or packets from one connection, handled before persisting and sending.
BATCH_SIZE = 100


class ServerThreads:
    """Emulates ZooKeeper's server threads by running one enabled step at a time.

    The class has no state of its own: pending work is in the server state and in the connections' packet queues.
    """

    def __init__(self, persistent: PersistentServer, out: PeerOutbox, roles: RoleManager) -> None:
        self._me = persistent.me
        self._tree = persistent.tree
        self._tracer = persistent.tracer
        self._out = out
        self._roles = roles

    def step(self) -> bool:
        """Apply committed transactions, then run one enabled step; return ``False`` if there is none.

        Internal steps take priority over received packets.
        """
        me, out = self._me, self._out
        self._apply_committed()
        if me.steps:
            step = me.steps[0]
            learner.continue_sync(me, out)
            if step is Sync.ACK_NEWLEADER:
                self._tracer.emit(trace_events.NewleaderAcked, epoch=trace_events.Hex(me.accepted_epoch))
        elif synced := me.list_learners(Stage.SYNCED):
            leader.send_newleader(me, synced[0], out)
        elif me.orphans:
            threads.write_orphan(me)
        elif me.role is Role.LOOKING and me.proposal is None:
            election.ensure_round_started(me, out)
        else:
            return self._process_packets()
        return True

    def _apply_committed(self) -> None:
        """Apply all committed transactions, unless the handling of NEWLEADER or UPTODATE has steps left.

        This corresponds to ``CommitProcessor`` and ``FinalRequestProcessor``; the database responds to the clients.
        """
        me = self._me
        if not (me.to_apply.is_empty or me.steps):
            with self._tree.applying_committed():
                while txn := me.to_apply.head:
                    threads.apply_next(me, self._out)
                    self._tracer.on_txn_applied(me, txn)

    def _process_packets(self) -> bool:
        """Handle a batch of packets, or the disconnection, of one connection; return whether progress was made."""
        me = self._me
        for sender, connection in tuple(self._out.links.items()):
            handled_count = 0
            if self._must_wait_for_newleader_ack(sender, connection):
                continue
            while connection.packets and self._try_handle_packet(sender, connection, connection.packets[0]):
                handled_count += 1
                if (
                    handled_count == BATCH_SIZE
                    or me.steps
                    or me.phase not in (Phase.SYNCHRONIZATION, Phase.BROADCAST)
                ):
                    break
            if not connection.packets and connection.has_ended and self._out.links.get(sender) is connection:
                if connection.drop_reason:
                    self._out.drops.record(
                        f"the quorum connection with server {sender}", connection.drop_reason
                    )
                self._roles.current.disconnect(sender, connection.end_reason)
                return True
            if handled_count:
                return True
        return False

    def _must_wait_for_newleader_ack(self, sender: int, connection: QuorumConnection) -> bool:
        """Return whether a learner has acknowledged a proposal, but its ACK of NEWLEADER has not arrived yet.

        If that ACK is further back in the queue, it is moved to the front and the result is ``False``.

        In Apache ZooKeeper up to 3.8.4 and 3.9.1, a follower's log thread can overtake its ACK of NEWLEADER
        (ZOOKEEPER-4685). A leader without bugs waits for that ACK instead of disconnecting, because such a follower
        could lose the transactions that it was just sent (ZOOKEEPER-4643).
        """
        me, packets, newleader_zxid = self._me, connection.packets, self._me.epoch << 32
        if (
            not packets
            or packets[0].type != "ACK"
            or packets[0].zxid == newleader_zxid
            or connection.has_ended
            or not me.is_leading
            or me.handlers[sender].stage is not Stage.NEWLEADER
            or me.scope.switches != Switches()
        ):
            return False
        for index, packet in enumerate(packets):
            if (packet.type, packet.zxid) == ("ACK", newleader_zxid):
                del packets[index]
                packets.appendleft(packet)
                return False
        return True

    def _try_handle_packet(self, sender: int, connection: QuorumConnection, raw: QuorumPacket) -> bool:
        """Handle the first queued packet; return ``False`` and leave it queued if its handler is not enabled yet.

        A packet that is malformed or violates an assertion causes a disconnect.
        """
        me, role, savepoint = self._me, self._roles.current, self._tracer.savepoint()
        try:
            packet = role.decode_packet(raw)
            if me.membership:
                packet = quorum_messages.add_reconfig_fields(packet, raw)
            if isinstance(packet, quorum_messages.ModelPacket):
                self._tracer.on_packet_received(me, sender, packet)
                handle_packet(me, sender, packet, self._out)
                self._roles.update_serving()  # the next packet may be a client request
                self._tracer.trace_state_changes(me)
            else:
                self._apply_committed()  # earlier commits must be visible before, for example, a sync response
                role.handle_auxiliary(sender, packet)
        except NotEnabled:
            self._tracer.roll_back(savepoint)
            return False
        except (DecodeError, ViolationError) as error:
            self._tracer.emit(trace_events.Alarm, what="foreign acknowledgement", text=f"{raw.type}: {error}")
            self._out.drops.record(f"the quorum connection with server {sender}", f"{raw.type}: {error}")
            self._roles.current.disconnect(sender, str(error))
            return True
        if connection.packets:
            connection.pop_packet()
        return True
