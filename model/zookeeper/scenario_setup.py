"""Builds the initial states of the scenarios directly, instead of running the steps that lead to them."""

from typing import TYPE_CHECKING

from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.protocol import threads
from zabcheck.model.zookeeper.state.messages import Notification, Role
from zabcheck.model.zookeeper.state.server import Phase, Stage

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State


def keep_down(state: State, sid: int) -> None:
    """Put a server in the DOWN state, and remove the notifications that it sent."""
    threads.crash(state.servers[sid])
    for boxes in state.mail.values():
        if sid in boxes:
            boxes[sid].clear()


def remove_last_txn(state: State, *sids: int) -> None:
    """Remove the last transaction of the initial log from the disks and trees of these servers."""
    before = Zxid(1, state.scope.history - 1)
    for sid in sids:
        me = state.servers[sid]
        me.disk.truncate(before)
        me.tree.truncate(before)
        me.committed_log.value = me.tree.log.txns


def set_up_serving(state: State, leader: int, *followers: int, epoch: int = 1) -> None:
    """Make ``leader`` and ``followers`` serve in ``epoch``, whose initial history is the leader's log.

    All other servers have accepted the epoch but are not yet synchronized.
    """
    for boxes in state.mail.values():
        for box in boxes.values():
            box.clear()
    last_zxid = max(state.servers[leader].tree.zxid, Zxid(epoch, 0))
    for sid, me in state.servers.items():
        me.accepted_epoch = epoch
        me.proposal = None
        me.elected = Notification(state.servers[leader].vote, me.round, Role.LOOKING)
        me.role, me.phase = Role.FOLLOWING, Phase.SYNCHRONIZATION
        if sid in (leader, *followers):
            me.current_epoch = epoch
            me.phase = Phase.BROADCAST
        if sid != leader:
            me.leader = leader
            me.connected = True
            state.servers[leader].handlers[sid].stage = Stage.ACTIVE if sid in followers else Stage.EPOCH
            state.links[sid][leader].open()
            state.links[leader][sid].open()
    leader_state = state.servers[leader]
    leader_state.role = Role.LEADING
    leader_state.epoch = epoch
    leader_state.connecting = leader_state.electing = frozenset({leader, *followers})
    leader_state.tree.set_zxid(last_zxid)
    leader_state.last_proposed = leader_state.last_committed = last_zxid
    state.ghosts.established_epoch = epoch
    state.ghosts.initial_history = leader_state.tree.log
    state.ghosts.set_committed(leader_state.tree.log)
    state.ghosts.led.add(epoch)
