"""Descriptions of steps, for counterexample traces.

A packet is described after its receiver has handled it, so that the description can state the outcome.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.formatting import format_zxids, join_with_and
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.protocol.learner import is_noop_step
from zabcheck.model.zookeeper.state.messages import (
    Ack,
    AckEpoch,
    Commit,
    Diff,
    FollowerInfo,
    Inform,
    LeaderInfo,
    NewLeader,
    Proposal,
    Role,
    Snap,
    Trunc,
    UpToDate,
)
from zabcheck.model.zookeeper.state.server import FORWARDING_STAGES, Phase, Stage

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.log import Queue
    from zabcheck.model.zookeeper.state.messages import Notification, Packet
    from zabcheck.model.zookeeper.state.server import Server


def describe_election(leader: Server, supporters: tuple[int, ...]) -> str:
    """Describe a coarse election, with the new epoch if discovery has completed."""
    if supporters == (leader.sid,):
        return f"server {leader.sid} elects itself"
    suffix = "" if leader.phase is Phase.DISCOVERY else f", which leads epoch {leader.epoch}"
    return f"servers {join_with_and(supporters)} elect server {leader.sid}{suffix}"


def describe_packet(state: State, receiver: int, sender: int, packet: Packet) -> str:
    """Describe a packet that ``receiver`` has just handled, and its effect."""
    receiver_name, sender_name = f"server {receiver}", f"server {sender}"
    me = state.servers[receiver]
    match packet:
        case FollowerInfo(epoch) if not me.is_leading:
            return f"{receiver_name} resigns, because {sender_name} has accepted the later epoch {epoch}"
        case FollowerInfo() if me.handlers[sender].stage is Stage.ABSENT:
            return f"{receiver_name} rejects {sender_name}, which has a later configuration"
        case Commit(designated=int()) | Inform(designated=int()):
            return f"{receiver_name} receives {type(packet).__name__.upper()}ANDACTIVATE{_describe_activation(me)}"
        case UpToDate() if me.membership:
            return f"{receiver_name} receives UPTODATE{_describe_activation(me)}"
        case FollowerInfo():
            if me.handlers[sender].stage is Stage.INFO:
                return f"{receiver_name} receives FOLLOWERINFO from {sender_name}"
            return f"{receiver_name} sends LEADERINFO for epoch {me.epoch} to {sender_name}"
        case LeaderInfo(epoch):
            if me.leader is None:
                return f"{receiver_name} leaves {sender_name}, having accepted an epoch later than {epoch}"
            return f"{receiver_name} accepts epoch {epoch} and sends ACKEPOCH"
        case AckEpoch():
            return f"{receiver_name} {_describe_ackepoch(state, receiver, sender)}"
        case Trunc(zxid):
            return (
                f"{receiver_name} truncates {'its whole log' if zxid == ZERO_ZXID else f'its log to {zxid}'}"
            )
        case Snap():
            return f"{receiver_name} loads the snapshot from {sender_name} into memory"
        case NewLeader(epoch):
            return f"{receiver_name} {'receives' if me.steps else 'acknowledges'} NEWLEADER for epoch {epoch}"
        case UpToDate():
            return f"{receiver_name} receives UPTODATE{' and starts serving' if me.phase is Phase.BROADCAST else ''}"
        case Proposal(txn):
            return f"{receiver_name} {_describe_proposal(me, txn.zxid)}"
        case Commit(zxid):
            if me.leader is None:
                return f"{receiver_name} fails on COMMIT {zxid}, which is not its next proposal"
            return f"{receiver_name} receives COMMIT {zxid}"
        case Inform(txn):
            return f"{receiver_name} receives INFORM {txn.zxid}"
        case Diff() | Ack():
            return f"{receiver_name} receives {type(packet).__name__.upper()} from {sender_name}"


def _describe_activation(me: Server) -> str:
    """Describe a learner's configuration and role after a packet that may have activated a reconfig."""
    uses = f"uses configuration {me.configuration.describe()}"
    if me.connected:
        return f" and {uses}"
    return f", {uses} {'and leaves its leader' if me.role is Role.LOOKING else describe_election_state(me)}"


def _describe_ackepoch(state: State, leader: int, learner: int) -> str:
    """Describe a leader's response to ACKEPOCH: dropping the learner, waiting, or the kind of sync."""
    me = state.servers[leader]
    match me.handlers[learner].stage:
        case Stage.ABSENT:
            return f"rejects server {learner}, which has a more recent history"
        case Stage.ACKED:
            return f"receives ACKEPOCH from server {learner}"
    is_first = me.phase is Phase.SYNCHRONIZATION and len(me.list_learners(*FORWARDING_STAGES)) == 1
    prefix = f"leads epoch {me.epoch} and " if is_first else ""
    for packet in state.links[learner][leader].value:
        match packet:
            case Trunc(zxid):
                return f"{prefix}sends TRUNC {zxid} to server {learner}"
            case Diff() | Snap():
                return f"{prefix}sends {type(packet).__name__.upper()} to server {learner}"
    return f"{prefix}synchronizes server {learner}"


def _describe_proposal(me: Server, zxid: Zxid) -> str:
    """Describe whether a learner buffered, queued or logged the proposal that it has just received."""
    if any(txn.zxid == zxid for txn in me.not_logged.value):
        return f"buffers proposal {zxid} in memory"
    if any(txn.zxid == zxid for txn in me.to_log.value):
        return f"queues proposal {zxid} for its log thread"
    return f"writes {zxid} to disk and acknowledges it"


def describe_ack(me: Server, learner: int, zxid: Zxid) -> str:
    """Describe an ACK that a leader is about to handle."""
    subject = str(zxid)
    if zxid.counter == 0:
        subject = "UPTODATE" if me.handlers[learner].stage is Stage.ACTIVE else "NEWLEADER"
    return f"server {me.sid} receives ACK {'' if zxid.counter else 'of '}{subject} from server {learner}"


def describe_sync_step(me: Server) -> str:
    """Describe a learner's next step in handling NEWLEADER or UPTODATE."""
    step = me.steps[0]
    waiting = format_zxids(me.not_logged.value)
    if is_noop_step(me, step):
        return f"server {me.sid} skips a synchronization step that has no effect"
    match step:
        case Sync.TRUNCATE_LOG:
            action = f"truncates its log to {me.tree.zxid}"
        case Sync.SNAPSHOT:
            action = f"writes a snapshot up to {me.tree.zxid} to disk"
        case Sync.EPOCH:
            action = f"writes currentEpoch {me.promised_epoch} to disk"
        case Sync.QUEUE_ALL:
            action = f"queues {waiting} for its log thread"
        case Sync.LOG_ALL:
            action = f"writes {waiting} to disk"
        case Sync.LOG_COMMITTED:
            action = f"logs and applies {join_with_and(me.packets_committed.value)}"
        case Sync.ACK_NEWLEADER:
            action = f"acknowledges NEWLEADER for epoch {me.promised_epoch}"
        case Sync.ACK_UPTODATE:
            action = "acknowledges UPTODATE"
        case Sync.START:
            action = f"starts serving in epoch {me.promised_epoch}"
        case Sync.LOG_REST if me.to_acknowledge:
            action = f"acknowledges {join_with_and(me.to_acknowledge)}"
        case Sync.LOG_REST:
            action = f"queues {waiting} for its log thread"
        case Sync.COMMIT_REST:
            action = f"commits {join_with_and(me.packets_committed.value)}"
    return f"server {me.sid} {action}"


def describe_log_write(me: Server) -> str:
    """Describe the log thread's next write."""
    thread, zxid = f"the log thread of server {me.sid}", _peek_zxid(me.to_log)
    if not me.scope.switches.logs_before_ack:
        return f"{thread} acknowledges {zxid} without writing it"
    return f"{thread} writes {zxid} to disk"


def describe_orphan_write(me: Server) -> str:
    """Describe the next write of a log thread that outlived its server."""
    return f"the old log thread of server {me.sid} writes {me.orphans[0].zxid} to disk"


def describe_log_write_failure(me: Server) -> str:
    """Describe the failure of the log thread's next write."""
    return f"server {me.sid} fails to write {_peek_zxid(me.to_log)} to disk and returns to LOOKING"


def describe_apply(me: Server) -> str:
    """Describe the transaction that the commit thread applies next."""
    return f"the commit thread of server {me.sid} applies {_peek_zxid(me.to_apply)}"


def _peek_zxid(queue: Queue[Txn]) -> Zxid:
    """Return the zxid at the head of a non-empty queue."""
    return queue.value[0].zxid


def describe_request(me: Server) -> str:
    """Describe the outcome of a client write that a leader has just handled."""
    if not me.is_leading:
        return f"server {me.sid} stops leading because its zxid counter is exhausted"
    return f"server {me.sid} proposes {me.last_proposed}"


def describe_notification(me: Server, sender: int, notification: Notification) -> str:
    """Describe a notification that a server has just handled, and its resulting vote or role."""
    leader = notification.vote.leader
    match notification.role:
        case Role.LOOKING if leader in me.scope.sids:
            received = f"server {me.sid} receives server {sender}'s vote for {leader}"
        case Role.LOOKING:
            received = f"server {me.sid} receives a leader query from server {sender}"
        case _:
            received = f"server {me.sid} learns from server {sender} that {leader} is leader"
    return f"{received}, {describe_election_state(me)}"


def describe_election_state(me: Server) -> str:
    """Describe a server's role or current vote, as a clause that starts with "and"."""
    if me.is_leading:
        return "and becomes leader"
    if me.leader is not None:
        return f"and follows {me.leader}"
    return f"and votes for {me.proposal.leader}" if me.proposal else "and does not vote"
