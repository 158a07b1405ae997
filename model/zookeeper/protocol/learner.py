"""A follower or observer: from connecting to a leader to serving clients (``Learner``, ``Follower``, ``Observer``).

Each function is what the learner does with one packet, on its own fields. The answers to NEWLEADER and UPTODATE
are lists of steps, since what happens between two of them is where most bugs of the last ten years were.
"""

# ruff: noqa: ARG001 - handlers have one signature, and so have the steps of an answer

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import require
from zabcheck.model.configuration import get_proposed_configuration
from zabcheck.model.formatting import join_with_and
from zabcheck.model.transaction import Txn, Zxid, is_next_zxid
from zabcheck.model.zookeeper.assertions import (
    ack_durability,
    commit_consistent,
    proposal_consistent,
    state_consistent,
)
from zabcheck.model.zookeeper.catalog.switches import FOLLOWER_ONLY_STEPS, UPTODATE_STEPS, Sync
from zabcheck.model.zookeeper.protocol.leader import end_role
from zabcheck.model.zookeeper.protocol.reconfiguration import activate_configuration, set_last_seen
from zabcheck.model.zookeeper.protocol.threads import apply_txn, crash, get_leader, log_request
from zabcheck.model.zookeeper.state.log import Stored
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
    Snap,
    Trunc,
    UpToDate,
)
from zabcheck.model.zookeeper.state.server import Phase, SyncMode

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.server import Outbox, Server


def connect(me: Server, out: Outbox) -> None:
    """Connect to the leader and say which epoch was accepted last (``registerWithLeader``)."""
    require(me.is_learner and not me.connected)
    me.connected = True
    leader = get_leader(me)
    out.open(leader)
    version, observes = (me.configuration.version, not me.is_participant) if me.membership else (None, None)
    out.send(leader, FollowerInfo(me.promised_epoch, version=version, observes=observes))


def leave_leader(me: Server, out: Outbox) -> None:
    """Give the leader up and look for another (``Learner.shutdown``)."""
    require(me.is_learner)
    if me.connected:
        out.close(get_leader(me))
    end_role(me, out)


def check_phase(me: Server, packet: Packet, phase: Phase) -> None:
    """Check that a packet comes in the phase for it."""
    state_consistent.check(
        me.phase is phase,
        lambda: f"server {me.sid} gets {type(packet).__name__.upper()} in phase {me.phase.value}",
    )


def on_leaderinfo(me: Server, leader: int, packet: LeaderInfo, out: Outbox) -> None:
    """Accept a new epoch; go away if a later one was accepted already."""
    check_phase(me, packet, Phase.DISCOVERY)
    switches = me.scope.switches
    if switches.epoch_files and switches.refuses_earlier_epochs and packet.epoch < me.promised_epoch:
        leave_leader(me, out)
        return
    answer = me.current_epoch if packet.epoch > me.promised_epoch else None
    if switches.persists_accepted_epoch and packet.epoch != me.promised_epoch:
        me.set_accepted_epoch(packet.epoch)
    out.send(leader, AckEpoch(answer, me.tree.zxid))
    me.phase = Phase.SYNCHRONIZATION


def on_epoch_write_failure(me: Server, packet: LeaderInfo, out: Outbox) -> None:
    """Leave a leader because its epoch cannot be written; a retry of that leader may find it accepted all the same."""
    if not me.scope.switches.writes_epoch_first:
        me.unwritten_epoch = packet.epoch
    leave_leader(me, out)


def on_diff(me: Server, leader: int, packet: Diff, out: Outbox) -> None:
    """Keep the log; the transactions that it lacks follow."""
    check_phase(me, packet, Phase.SYNCHRONIZATION)
    me.sync_mode = SyncMode.DIFF
    if me.scope.switches.diff_sets_zxid:
        me.tree.set_zxid(packet.zxid)


def on_trunc(me: Server, leader: int, packet: Trunc, out: Outbox) -> None:
    """Cut the log, and load the tree from the rest of it."""
    check_phase(me, packet, Phase.SYNCHRONIZATION)
    proposal_consistent.check(
        packet.zxid.counter == 0 or me.disk.has(packet.zxid),
        lambda: f"server {me.sid} is told to cut its log after {packet.zxid}, which it does not have",
    )
    me.sync_mode = SyncMode.TRUNC
    me.disk.truncate(packet.zxid, snapshots=me.scope.switches.truncs_snapshots)
    log = me.disk.log
    me.tree.value = Stored(log, packet.zxid)
    me.committed_log.value = log.txns[-me.scope.window :]


def on_snap(me: Server, leader: int, packet: Snap, out: Outbox) -> None:
    """Replace the tree by the leader's, in memory; the disk follows with NEWLEADER."""
    check_phase(me, packet, Phase.SYNCHRONIZATION)
    me.sync_mode = SyncMode.SNAP
    me.tree.value = packet.tree
    me.committed_log.value = ()


def writes_log(me: Server) -> bool:
    """True if received transactions go to the log, rather than to the tree and with it into a snapshot."""
    by_snapshot = {SyncMode.SNAP, SyncMode.TRUNC}
    if me.scope.switches.diff_takes_snapshot:
        by_snapshot.add(SyncMode.DIFF)
    return me.sync_mode not in by_snapshot


def on_proposal(me: Server, leader: int, packet: Proposal, out: Outbox) -> None:
    """Log a proposal; while synchronizing, keep it."""
    txn = packet.txn
    proposal_consistent.check(
        is_next_zxid(get_last_received_zxid(me), txn.zxid),
        lambda: f"server {me.sid} gets proposal {txn.zxid} after {get_last_received_zxid(me)}",
    )
    if new := get_proposed_configuration(txn):
        set_last_seen(me, new)
    elif not me.scope.switches.logs_what_was_proposed:
        txn = Txn(txn.zxid, -txn.value)
    if me.phase is Phase.BROADCAST:
        log_request(me, txn)
    else:
        me.not_logged.add(txn)


def get_last_received_zxid(me: Server) -> Zxid:
    """The last zxid that a learner has been sent, wherever that is by now."""
    latest = (me.not_logged.last, me.pending.last, me.to_log.last, me.to_apply.last)
    return max(me.tree.zxid, me.disk.zxid, *(txn.zxid for txn in latest if txn))


def on_commit(me: Server, leader: int, packet: Commit, out: Outbox) -> None:
    """Commit the next proposal; while synchronizing, note it."""
    if me.phase is Phase.BROADCAST:
        is_over = packet.designated is not None and activate_committed_change(
            me, me.pending.value[:1], packet
        )
        commit_pending(me, packet.zxid, out)
        if is_over:
            leave_leader(me, out)
        return
    commit_consistent.check(
        not me.not_logged.is_empty,
        lambda: f"server {me.sid} gets COMMIT of {packet.zxid} and has no proposal to commit",
    )
    if me.not_logged.is_empty:
        leave_leader(me, out)  # a null pointer ends the thread (ZOOKEEPER-4394)
    elif packet.designated is not None and activate_committed_change(
        me, _list_activation_candidates(me), packet
    ):
        leave_leader(me, out)
    elif writes_log(me):
        me.packets_committed.add(packet.zxid)
    elif is_next_unlogged(me, packet.zxid):
        apply_while_syncing(me, me.not_logged.remove_first())


def activate_committed_change(me: Server, proposals: tuple[Txn, ...], packet: Commit) -> bool:
    """Activate the change that is committed, if it is among these proposals; true if that ends the role."""
    new = next((get_proposed_configuration(txn) for txn in proposals if txn.zxid == packet.zxid), None)
    return activate_configuration(me, new, packet.designated)


def _list_activation_candidates(me: Server) -> tuple[Txn, ...]:
    """The proposals among which a learner that does not serve yet looks for the one of COMMITANDACTIVATE."""
    switches = me.scope.switches
    if me.sync_mode is SyncMode.NONE and not switches.activates_after_newleader:
        return ()
    return me.not_logged.value if switches.activates_behind_others else me.not_logged.value[:1]


def is_next_unlogged(me: Server, zxid: Zxid) -> bool:
    """True if the first transaction that is not logged is this one."""
    first = me.not_logged.head
    return first is not None and first.zxid == zxid


def apply_while_syncing(me: Server, txn: Txn) -> None:
    """Apply a committed transaction before this learner serves (``ZooKeeperServer.processTxn``)."""
    if me.scope.switches.sync_feeds_committed_log:
        apply_txn(me, txn)
    else:
        me.tree.append(txn)


def commit_pending(me: Server, zxid: Zxid, out: Outbox) -> None:
    """Hand the next pending transaction to the commit thread (``FollowerZooKeeperServer.commit``).

    A commit of another one than the next ends the process.
    """
    first = me.pending.head
    if first is None:
        return
    commit_consistent.check(
        first.zxid == zxid,
        lambda: f"server {me.sid} gets COMMIT of {zxid}, and its next proposal is {first.zxid}",
    )
    if first.zxid != zxid:
        out.close(get_leader(me))
        crash(me)
        return
    me.to_apply.add(me.pending.remove_first())


def on_inform(me: Server, leader: int, packet: Inform, out: Outbox) -> None:
    """An observer logs and applies a committed transaction."""
    is_over = packet.designated is not None and activate_configuration(
        me, get_proposed_configuration(packet.txn), packet.designated
    )
    if me.phase is Phase.BROADCAST:
        me.to_log.add(packet.txn)
        me.to_apply.add(packet.txn)
    elif not is_over:
        _handle_inform_while_syncing(me, packet)
    if is_over:
        leave_leader(me, out)


def _handle_inform_while_syncing(me: Server, packet: Inform) -> None:
    if writes_log(me) and (me.sync_mode is not SyncMode.NONE or me.scope.switches.logs_informs):
        me.not_logged.add(packet.txn)
        me.packets_committed.add(packet.txn.zxid)
    else:
        apply_while_syncing(me, packet.txn)


def on_newleader(me: Server, leader: int, packet: NewLeader, out: Outbox) -> None:
    """The initial history is complete: save it and the epoch, then acknowledge.

    An observer leaves what a DIFF brought until UPTODATE, in every release: nobody counts on its disk.
    """
    check_phase(me, packet, Phase.SYNCHRONIZATION)
    if me.membership:
        set_last_seen(me, packet.configuration)
        me.membership.announced = packet.configuration
    me.steps = tuple(
        step for step in me.scope.switches.newleader if me.is_participant or step not in FOLLOWER_ONLY_STEPS
    )
    skip_noop_steps(me)


def on_uptodate(me: Server, leader: int, packet: UpToDate, out: Outbox) -> None:
    """The epoch is established: serve clients."""
    check_phase(me, packet, Phase.SYNCHRONIZATION)
    if me.membership and (announced := me.membership.announced):
        me.membership.announced = None
        waits = me.scope.switches.activates_committed_only and is_uncommitted(me, announced.version)
        if not waits and activate_configuration(me, announced, None):
            leave_leader(me, out)
            return
    me.steps = UPTODATE_STEPS
    skip_noop_steps(me)


def is_uncommitted(me: Server, zxid: Zxid) -> bool:
    """True for a proposal of the leader's own epoch whose commit a learner has not been told by UPTODATE."""
    is_proposal = zxid > Zxid(me.promised_epoch, 0)
    return is_proposal and zxid > me.tree.zxid and zxid not in me.packets_committed.value


def continue_sync(me: Server, out: Outbox) -> None:
    """Take the next step of the answer to NEWLEADER or UPTODATE."""
    require(me.steps)
    step, *rest = me.steps
    me.steps = tuple(rest)
    SYNC_STEP_HANDLERS[step](me, out)
    skip_noop_steps(me)


def skip_noop_steps(me: Server) -> None:
    """Go past steps that would change nothing: a crash before or after one is the same crash."""
    while me.scope.reduced and me.steps and is_noop_step(me, me.steps[0]):
        me.steps = me.steps[1:]


def is_noop_step(me: Server, step: Sync) -> bool:
    """True if a step has nothing to do."""
    match step:
        case Sync.SNAPSHOT:
            return writes_log(me)
        case Sync.QUEUE_ALL | Sync.LOG_ALL:
            return me.not_logged.is_empty
        case Sync.LOG_COMMITTED | Sync.COMMIT_REST:
            return me.packets_committed.is_empty
        case Sync.LOG_REST:
            return not (me.to_acknowledge or (me.is_participant and not me.not_logged.is_empty))
        case _:
            return False


def _take_snapshot(me: Server, out: Outbox) -> None:
    if not writes_log(me):
        me.disk.take_snapshot(me.tree.value)


def _write_current_epoch(me: Server, out: Outbox) -> None:
    me.current_epoch = me.promised_epoch


def _queue_all(me: Server, out: Outbox) -> None:
    for txn in me.not_logged.value:
        log_request(me, txn)
    me.not_logged.clear()


def _log_all(me: Server, out: Outbox) -> None:
    txns = me.not_logged.value
    for txn in txns:
        me.disk.append(txn)
        me.pending.add(txn)
    me.to_acknowledge = tuple(txn.zxid for txn in txns)
    me.not_logged.clear()


def _log_committed(me: Server, out: Outbox) -> None:
    for zxid in me.packets_committed.value:
        if is_next_unlogged(me, zxid):
            txn = me.not_logged.remove_first()
            me.disk.append(txn)
            apply_while_syncing(me, txn)
    me.packets_committed.clear()


def _ack_newleader(me: Server, out: Outbox) -> None:
    ack_durability.check(
        not me.is_participant or all(me.disk.has(zxid) for zxid in me.packets_committed.value),
        lambda: (
            f"server {me.sid} acknowledges NEWLEADER without {join_with_and(me.packets_committed.value)} on disk"
        ),
    )
    me.sync_mode = SyncMode.NONE
    out.send(get_leader(me), Ack(Zxid(me.promised_epoch, 0)))


def _ack_uptodate(me: Server, out: Outbox) -> None:
    out.send(get_leader(me), Ack(Zxid(me.promised_epoch, 0)))


def _start_serving(me: Server, out: Outbox) -> None:
    me.phase = Phase.BROADCAST
    me.update_election_vote(me.promised_epoch)


def _log_rest(me: Server, out: Outbox) -> None:
    for zxid in me.to_acknowledge:
        out.send(get_leader(me), Ack(zxid))
    me.to_acknowledge = ()
    if me.is_participant:
        _queue_all(me, out)


def _commit_rest(me: Server, out: Outbox) -> None:
    if me.is_participant:
        for zxid in me.packets_committed.value:
            commit_pending(me, zxid, out)
    else:
        committed = me.packets_committed.value
        for txn in me.not_logged.value:
            if txn.zxid in committed:
                me.to_log.add(txn)
                me.to_apply.add(txn)
        me.not_logged.clear()
    me.packets_committed.clear()


SYNC_STEP_HANDLERS = {
    Sync.SNAPSHOT: _take_snapshot,
    Sync.EPOCH: _write_current_epoch,
    Sync.QUEUE_ALL: _queue_all,
    Sync.LOG_ALL: _log_all,
    Sync.LOG_COMMITTED: _log_committed,
    Sync.ACK_NEWLEADER: _ack_newleader,
    Sync.ACK_UPTODATE: _ack_uptodate,
    Sync.START: _start_serving,
    Sync.LOG_REST: _log_rest,
    Sync.COMMIT_REST: _commit_rest,
}
