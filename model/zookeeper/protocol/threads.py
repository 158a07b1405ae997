"""A server's own threads and its life: the log thread, the commit thread, shutdown, crash and restart.

``SyncRequestProcessor`` writes and flushes, then acknowledges; ``CommitProcessor`` applies. They run beside the
thread that handles packets, and beside each other: a commit can be applied before its own record is written.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import require
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.catalog.switches import LogThread
from zabcheck.model.zookeeper.protocol.commit import process_ack
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.model.zookeeper.state.messages import Ack, Role
from zabcheck.model.zookeeper.state.server import Phase, Stage, SyncMode

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.server import Outbox, Server


def write_next(me: Server, out: Outbox) -> None:
    """The log thread writes and flushes the next record, and acknowledges it (``SyncRequestProcessor.run``)."""
    txn = me.to_log.remove_first()
    if me.scope.switches.logs_before_ack:
        me.disk.append(txn)
    acknowledge(me, txn, out)


def on_log_write_failure(me: Server) -> None:
    """The log thread ends with a record that it cannot write, and all that is queued behind it is lost, too.

    The server leaves its role, since it is no longer running (``ZooKeeperServer.isRunning``). But what it has applied
    stays in its tree, on disk or not, and with that it comes back (ZOOKEEPER-4882).
    """
    require(not me.scope.switches.stops_when_log_fails)
    require(me.phase is Phase.BROADCAST)
    require(not me.to_log.is_empty)
    me.to_log.clear()


def acknowledge(me: Server, txn: Txn, out: Outbox) -> None:
    """Say that ``txn`` is on disk, to the leader or as the leader (``SendAck``-, ``AckRequestProcessor``)."""
    if me.role is Role.FOLLOWING:
        out.send(get_leader(me), Ack(txn.zxid))
    elif me.role is Role.LEADING:
        process_ack(me, me.sid, txn.zxid, out)


def get_leader(me: Server) -> int:
    """The leader that a learner follows."""
    assert me.leader is not None  # noqa: S101 - a learner has one
    return me.leader


def write_orphan(me: Server) -> None:
    """A log thread that outlived its server writes its next record; nobody is told (ZOOKEEPER-4712)."""
    require(me.orphans)
    txn, *rest = me.orphans
    me.orphans = tuple(rest)
    me.disk.append(txn)


def apply_next(me: Server, out: Outbox) -> None:  # noqa: ARG001 - a thread's task
    """The commit thread applies the next committed transaction (``FinalRequestProcessor``)."""
    apply_txn(me, me.to_apply.remove_first())


def apply_txn(me: Server, txn: Txn) -> None:
    """Apply ``txn`` to the tree, and keep it for learners that lag behind."""
    me.tree.append(txn)
    me.committed_log.add(txn, me.scope.window)


def log_request(me: Server, txn: Txn) -> None:
    """Hand ``txn`` to the log thread; it waits for its commit (``FollowerZooKeeperServer.logRequest``)."""
    me.pending.add(txn)
    me.to_log.add(txn)


def become_looking(me: Server) -> None:
    """Go back to looking for a leader, and forget all that belongs to a role."""
    me.role = Role.LOOKING
    me.phase = Phase.ELECTION
    clear_role_state(me)


def become_learner(me: Server, leader: int) -> None:
    """The election is over and somebody else leads."""
    me.role = Role.FOLLOWING if me.is_participant else Role.OBSERVING
    me.phase = Phase.DISCOVERY
    me.leader = leader


def clear_role_state(me: Server) -> None:
    """Forget everything that a server knows as candidate, learner or leader."""
    for sid in me.recvset:
        me.recvset[sid] = me.outofelection[sid] = None
    me.proposal = me.elected = None
    me.finalizing = False
    me.leader = None
    me.connected = False
    me.sync_mode = SyncMode.NONE
    for queue in (me.not_logged, me.packets_committed, me.pending, me.to_apply):
        queue.clear()
    me.to_acknowledge = ()
    me.steps = ()
    me.epoch = 0
    me.connecting = me.electing = me.supporting = frozenset()
    me.last_proposed = me.last_committed = ZERO_ZXID
    me.outstanding.clear()
    for handler in me.handlers.values():
        handler.stage = Stage.ABSENT
        handler.reported = ZERO_ZXID
    if own := me.membership:
        own.announced = own.successor = None
        own.observing, own.may_commit = frozenset(), True


def shut_down(me: Server) -> None:
    """Shut the server down before the next election; the process goes on (``ZooKeeperServer.shutdown``).

    A server that does not serve yet has no threads to stop, and its tree stays as it is; only a tree that a
    SNAP or TRUNC left incomplete is given up. The log thread of ZOOKEEPER-3911 to 4394 may run by then.
    """
    switches = me.scope.switches
    survives = switches.log_thread is LogThread.SURVIVES and me.role is not Role.LEADING
    queued = me.to_log.value
    me.to_log.clear()
    if me.phase is not Phase.BROADCAST:
        me.orphans = (*me.orphans, *queued)
        discard_partial_sync(me)
    elif survives:
        me.orphans = (*me.orphans, *queued)
        fast_forward(me)
    elif switches.log_thread is LogThread.STOPPED_FIRST or me.role is Role.LEADING:
        flush_to_disk(me, queued)
        fast_forward(me)
    else:
        fast_forward(me)
        flush_to_disk(me, queued)
    if not switches.retains_database:
        load_database(me)


def flush_to_disk(me: Server, queued: tuple[Txn, ...]) -> None:
    """Write the transactions that were queued for the log thread."""
    for txn in queued:
        me.disk.append(txn)


def discard_partial_sync(me: Server) -> None:
    """Give up a tree that an unfinished synchronization has changed and the disk does not know of."""
    switches = me.scope.switches
    if (me.sync_mode is SyncMode.SNAP and switches.clears_partial_snap) or (
        me.sync_mode is SyncMode.TRUNC and switches.clears_partial_trunc
    ):
        load_database(me)


def fast_forward(me: Server) -> None:
    """Apply the transactions on disk that are later than the tree (``ZKDatabase.fastForwardDataBase``)."""
    if me.scope.switches.fast_forwards:
        for txn in me.disk.log.after(me.tree.zxid):
            apply_txn(me, txn)


def load_database(me: Server) -> None:
    """Make the tree from the disk: snapshot, then every record, committed or not (``restore``)."""
    stored = me.disk.value
    me.tree.value = Stored(stored.log, stored.zxid)
    me.committed_log.value = stored.log.txns[stored.base :][-me.scope.window :]


def crash(me: Server) -> None:
    """Lose everything but what is on disk."""
    me.role = Role.DOWN
    me.phase = Phase.ELECTION
    clear_role_state(me)
    me.to_log.clear()
    me.orphans = ()
    me.unwritten_epoch = None
    me.deaf = False
    me.round = 0
    me.tree.value = Stored()
    me.committed_log.value = ()
    own = me.membership
    is_lost = own and (
        own.is_unsaved or own.committed.version == ZERO_ZXID
    )  # not read beside a list in zoo.cfg
    if own and is_lost and not (me.scope.switches.keeps_next_file and me.scope.reconfig_enabled):
        own.last_seen, own.is_unsaved = own.committed, False


def start(me: Server) -> None:
    """Start the process: restore the tree, check the epochs (``QuorumPeer.loadDataBase``)."""
    require(me.role is Role.DOWN)
    require(can_start(me))
    require(me.sid in me.configuration.sids)  # "My id not in the peer list"
    load_database(me)
    me.role = Role.LOOKING
    me.current_epoch = max(me.current_epoch, me.disk.zxid.epoch)
    if me.membership and not me.scope.switches.keeps_next_file:
        me.membership.is_unsaved = me.membership.last_seen != me.configuration


def can_start(me: Server) -> bool:
    """True if the data directory is consistent; a crash after the snapshot and before the epoch is repaired."""
    switches, epoch = me.scope.switches, me.disk.zxid.epoch
    if not switches.epoch_files:
        return True
    latest = me.accepted_epoch if switches.epoch_marker else me.current_epoch
    return me.current_epoch <= me.accepted_epoch and epoch <= latest
