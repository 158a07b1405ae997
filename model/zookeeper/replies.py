"""Asserts that a server has written what its packets promise.

A crash drops the packets in transit, so a reply that precedes its write within one step would otherwise do no harm.
The switches that omit a write altogether are exempt, because the search shows the harm that they do.
"""

from typing import TYPE_CHECKING

from zabcheck.model.formatting import format_zxid_list
from zabcheck.model.zookeeper.assertions import ack_durability, durable_reply
from zabcheck.model.zookeeper.state.messages import Ack, AckEpoch, LeaderInfo

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.server import Server


def check_packet(me: Server, receiver: Server, packet: Packet) -> None:
    """Check a packet that ``me`` is sending."""
    switches = me.scope.switches
    stores_epoch = switches.persists_accepted_epoch and switches.writes_epoch_first
    match packet:
        case Ack(zxid) if zxid.counter == 0:
            _check_history(me)
            durable_reply.check(
                me.current_epoch >= me.joined_epoch,
                lambda: f"server {me.sid} acknowledges NEWLEADER before its new currentEpoch is on disk",
            )
        case Ack(zxid) if switches.logs_before_ack:
            durable_reply.check(
                me.disk.has(zxid), lambda: f"server {me.sid} acknowledges {zxid} before it is on disk"
            )
        case AckEpoch() if stores_epoch:
            _check_epoch(me, receiver.epoch, "ACKEPOCH")
        case LeaderInfo(epoch) if stores_epoch:
            _check_epoch(me, epoch, "LEADERINFO")


def check_commit(me: Server, txn: Txn) -> None:
    """Check a leader's commit. Unless its log thread has yet to take the proposal, its own ACK may have counted."""
    if me.scope.switches.logs_before_ack:
        durable_reply.check(
            me.disk.has(txn.zxid) or txn in me.to_log.value,
            lambda: (
                f"server {me.sid} commits {txn.zxid}, which is neither on its disk nor queued for its log"
            ),
        )


def _check_epoch(me: Server, epoch: int, packet: str) -> None:
    durable_reply.check(
        me.accepted_epoch >= epoch,
        lambda: f"server {me.sid} sends {packet} before acceptedEpoch {epoch} is on disk",
    )


def _check_history(me: Server) -> None:
    """Assert AckDurability for what a follower has applied. Its handler checks only the commits that it buffers."""
    if me.is_participant:
        missing = [txn.zxid for txn in me.tree.log if txn not in me.disk.log]
        ack_durability.check(
            not missing,
            lambda: f"server {me.sid} acknowledges NEWLEADER without {format_zxid_list(missing)} on disk",
        )
