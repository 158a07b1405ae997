"""The work of a server without an input: one step of one of its threads at a time."""

from __future__ import annotations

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
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from zabcheck.formats.wire.quorum_packets import QuorumPacket
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.quorum.persistent_state import PersistentServer
    from zabcheck.implementation.quorum.roles import RoleManager
    from zabcheck.implementation.wire.quorum_connection import QuorumConnection

BATCH_SIZE = 100
"""Packets of one connection, or other events, that are handled before their effect is put on disk and sent."""


class ServerThreads:
    """The threads of a server. They own nothing: their work is in the record, and in the packets that arrived."""

    def __init__(self, stored: PersistentServer, out: PeerOutbox, roles: RoleManager) -> None:
        self._me = stored.me
        self._tree = stored.tree
        self._tracer = stored.tracer
        self._out = out
        self._roles = roles

    def step(self) -> bool:
        """Take the next step; false if there is none."""
        me, out = self._me, self._out
        self._apply_committed()
        if me.steps:
            step = me.steps[0]
            learner.continue_sync(me, out)
            if step is Sync.ACK_NEWLEADER:
                self._tracer.emit(kinds.NewleaderAcked, epoch=kinds.Hex(me.accepted_epoch))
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
        """Apply what is committed, unless the answer to NEWLEADER or UPTODATE is not complete.

        This is ``CommitProcessor`` and ``FinalRequestProcessor``: the database answers the client that waits.
        """
        me = self._me
        if not (me.to_apply.is_empty or me.steps):
            with self._tree.applying_committed():
                while txn := me.to_apply.head:
                    threads.apply_next(me, self._out)
                    self._tracer.on_txn_applied(me, txn)

    def _process_packets(self) -> bool:
        """Handle the packets of one connection, as far as the server takes them now; true if there was one."""
        me = self._me
        for sender, connection in tuple(self._out.links.items()):
            done = 0
            if self._must_wait_for_newleader_ack(sender, connection):
                continue
            while connection.packets and self._try_handle_packet(sender, connection, connection.packets[0]):
                done += 1
                if done == BATCH_SIZE or me.steps or me.phase not in (Phase.SYNCHRONIZATION, Phase.BROADCAST):
                    break
            if not connection.packets and connection.has_ended and self._out.links.get(sender) is connection:
                self._roles.current.disconnect(sender, connection.end_reason)
                return True
            if done:
                return True
        return False

    def _must_wait_for_newleader_ack(self, sender: int, connection: QuorumConnection) -> bool:
        """True if a learner acknowledges a proposal, and NEWLEADER not yet; once it does, that is taken first.

        The log thread of Apache's followers may overtake the acknowledgement of NEWLEADER, up to 3.8.4 and 3.9.1
        (ZOOKEEPER-4685). A leader without bugs waits for it: such a follower can lose what it was just sent if the
        connection ends there (ZOOKEEPER-4643).
        """
        me, packets, begin = self._me, connection.packets, self._me.epoch << 32
        if (
            not packets
            or packets[0].type != "ACK"
            or packets[0].zxid == begin
            or connection.has_ended
            or not me.is_leading
            or me.handlers[sender].stage is not Stage.NEWLEADER
            or me.scope.switches != Switches()
        ):
            return False
        for place, packet in enumerate(packets):
            if (packet.type, packet.zxid) == ("ACK", begin):
                del packets[place]
                packets.appendleft(packet)
                return False
        return True

    def _try_handle_packet(self, sender: int, connection: QuorumConnection, raw: QuorumPacket) -> bool:
        """Handle a packet; ``False`` if the server cannot yet, and it stays where it is."""
        me, role, mark = self._me, self._roles.current, self._tracer.savepoint()
        try:
            packet = role.decode_packet(raw)
            if me.membership:
                packet = quorum_messages.add_reconfig_fields(packet, raw)
            if isinstance(packet, quorum_messages.ModelPacket):
                self._tracer.on_packet_received(me, sender, packet)
                handle_packet(me, sender, packet, self._out)
                self._roles.update_serving()  # before the next packet, which may be a request
                self._tracer.trace_state_changes(me)
            else:
                self._apply_committed()  # what the packet says comes behind it
                role.handle_auxiliary(sender, packet)
        except NotEnabled:
            self._tracer.roll_back(mark)
            return False
        except (DecodeError, ViolationError) as error:
            self._tracer.emit(kinds.Alarm, what="foreign acknowledgement", text=f"{raw.type}: {error}")
            self._roles.current.disconnect(sender, str(error))
            return True
        if connection.packets:
            connection.pop_packet()
        return True
