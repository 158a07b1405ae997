"""The steps in words, for people who read a run.

A sentence about a packet is made after its receiver handled it: what became of the packet is what matters.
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
    """The election of a leader, with its epoch if that has begun."""
    if supporters == (leader.sid,):
        return f"server {leader.sid} elects itself"
    begins = "" if leader.phase is Phase.DISCOVERY else f", which leads epoch {leader.epoch}"
    return f"servers {join_with_and(supporters)} elect server {leader.sid}{begins}"


def describe_packet(state: State, receiver: int, sender: int, packet: Packet) -> str:
    """A packet that a server has just handled."""
    one, other = f"server {receiver}", f"server {sender}"
    me = state.servers[receiver]
    match packet:
        case FollowerInfo() if me.handlers[sender].stage is Stage.ABSENT:
            return f"{one} turns {other} away, which has a later configuration"
        case Commit(designated=int()) | Inform(designated=int()):
            return f"{one} gets {type(packet).__name__.upper()}ANDACTIVATE{_describe_activation(me)}"
        case UpToDate() if me.membership:
            return f"{one} gets UPTODATE{_describe_activation(me)}"
        case FollowerInfo():
            if me.handlers[sender].stage is Stage.INFO:
                return f"{one} gets FOLLOWERINFO from {other}"
            return f"{one} sends {other} LEADERINFO of epoch {me.epoch}"
        case LeaderInfo(epoch):
            if me.leader is None:
                return f"{one} leaves {other}: it accepted a later epoch than {epoch}"
            return f"{one} accepts epoch {epoch} and sends ACKEPOCH"
        case AckEpoch():
            return f"{one} {_describe_ackepoch(state, receiver, sender)}"
        case Trunc(zxid):
            return f"{one} cuts {'all of its log' if zxid == ZERO_ZXID else f'its log after {zxid}'} (TRUNC)"
        case Snap():
            return f"{one} loads the SNAP of {other} into memory"
        case NewLeader(epoch):
            return f"{one} {'gets' if me.steps else 'acknowledges'} NEWLEADER of epoch {epoch}"
        case UpToDate():
            return f"{one} gets UPTODATE{' and serves clients' if me.phase is Phase.BROADCAST else ''}"
        case Proposal(txn):
            return f"{one} {_describe_proposal(me, txn.zxid)}"
        case Commit(zxid):
            if me.leader is None:
                return f"{one} fails: COMMIT of {zxid} is not of its next proposal"
            return f"{one} gets COMMIT of {zxid}"
        case Inform(txn):
            return f"{one} gets INFORM of {txn.zxid}"
        case Diff() | Ack():
            return f"{one} gets {type(packet).__name__.upper()} from {other}"


def _describe_activation(me: Server) -> str:
    """The configuration of a learner after a packet that may have activated one, and its new role."""
    if me.connected:
        return f" and goes by {me.configuration}"
    return f", goes by {me.configuration} {'and leaves' if me.role is Role.LOOKING else describe_election_state(me)}"


def _describe_ackepoch(state: State, leader: int, learner: int) -> str:
    """The answer of a leader to ACKEPOCH, with which its epoch may begin."""
    me = state.servers[leader]
    match me.handlers[learner].stage:
        case Stage.ABSENT:
            return f"turns server {learner} away, which knows more"
        case Stage.ACKED:
            return f"gets ACKEPOCH from server {learner}"
    is_first = me.phase is Phase.SYNCHRONIZATION and len(me.list_learners(*FORWARDING_STAGES)) == 1
    leads = f"leads epoch {me.epoch} and " if is_first else ""
    for packet in state.links[learner][leader].value:
        match packet:
            case Trunc(zxid):
                return f"{leads}sends server {learner} a TRUNC to {zxid}"
            case Diff() | Snap():
                return f"{leads}sends server {learner} a {type(packet).__name__.upper()}"
    return f"{leads}synchronizes server {learner}"


def _describe_proposal(me: Server, zxid: Zxid) -> str:
    """The place of a proposal that a learner got."""
    if any(txn.zxid == zxid for txn in me.not_logged.value):
        return f"keeps proposal {zxid} in memory"
    if any(txn.zxid == zxid for txn in me.to_log.value):
        return f"queues proposal {zxid} for its log thread"
    return f"writes {zxid} to disk and acknowledges it"


def describe_ack(me: Server, learner: int, zxid: Zxid) -> str:
    """An acknowledgement that a leader is about to handle."""
    what = str(zxid)
    if zxid.counter == 0:
        what = "UPTODATE" if me.handlers[learner].stage is Stage.ACTIVE else "NEWLEADER"
    return f"server {me.sid} gets ACK of {what} from server {learner}"


def describe_sync_step(me: Server) -> str:
    """The next step of a learner's answer to NEWLEADER or UPTODATE."""
    step = me.steps[0]
    waiting = format_zxids(me.not_logged.value)
    if is_noop_step(me, step):
        return f"server {me.sid} has nothing to do before its next step"
    match step:
        case Sync.SNAPSHOT:
            does = f"writes a snapshot up to {me.tree.zxid} to disk"
        case Sync.EPOCH:
            does = f"writes currentEpoch {me.promised_epoch} to disk"
        case Sync.QUEUE_ALL:
            does = f"queues {waiting} for its log thread"
        case Sync.LOG_ALL:
            does = f"writes {waiting} to disk"
        case Sync.LOG_COMMITTED:
            does = f"writes {join_with_and(me.packets_committed.value)} to disk and applies it"
        case Sync.ACK_NEWLEADER:
            does = f"acknowledges NEWLEADER of epoch {me.promised_epoch}"
        case Sync.ACK_UPTODATE:
            does = "acknowledges UPTODATE"
        case Sync.START:
            does = f"serves clients in epoch {me.promised_epoch}"
        case Sync.LOG_REST if me.to_acknowledge:
            does = f"acknowledges {join_with_and(me.to_acknowledge)}"
        case Sync.LOG_REST:
            does = f"queues {waiting} for its log thread"
        case Sync.COMMIT_REST:
            does = f"commits {join_with_and(me.packets_committed.value)}"
    return f"server {me.sid} {does}"


def describe_log_write(me: Server) -> str:
    """The next record of a log thread."""
    thread, zxid = f"the log thread of server {me.sid}", _peek_zxid(me.to_log)
    if not me.scope.switches.logs_before_ack:
        return f"{thread} acknowledges {zxid} without writing it"
    return f"{thread} writes {zxid} to disk"


def describe_orphan_write(me: Server) -> str:
    """The next record of a log thread whose server is gone."""
    return f"the old log thread of server {me.sid} writes {me.orphans[0].zxid} to disk"


def describe_log_write_failure(me: Server) -> str:
    """The next record of a log thread, which gets lost."""
    return f"server {me.sid} cannot write {_peek_zxid(me.to_log)} to disk, and looks for a leader"


def describe_apply(me: Server) -> str:
    """The next transaction of a commit thread."""
    return f"the commit thread of server {me.sid} applies {_peek_zxid(me.to_apply)}"


def _peek_zxid(queue: Queue[Txn]) -> Zxid:
    """The zxid that a thread takes next."""
    return queue.value[0].zxid


def describe_request(me: Server) -> str:
    """A client's write that a server has just taken."""
    if not me.is_leading:
        return f"server {me.sid} stops leading: its epoch has no zxid left"
    return f"server {me.sid} proposes {me.last_proposed}"


def describe_notification(me: Server, sender: int, notification: Notification) -> str:
    """A vote that a server has just got."""
    leader = notification.vote.leader
    match notification.role:
        case Role.LOOKING if leader in me.scope.sids:
            heard = f"server {me.sid} gets server {sender}'s vote for {leader}"
        case Role.LOOKING:
            heard = f"server {me.sid} is asked by server {sender} who leads"
        case _:
            heard = f"server {me.sid} hears from server {sender} that {leader} leads"
    return f"{heard}, {describe_election_state(me)}"


def describe_election_state(me: Server) -> str:
    """The part of a server in an election, after something happened to it."""
    if me.is_leading:
        return "and leads"
    if me.leader is not None:
        return f"and follows {me.leader}"
    return f"and votes for {me.proposal.leader}" if me.proposal else "and does not vote"
