"""The leader's choice of DIFF, TRUNC or SNAP for a learner (``LearnerHandler.syncFollower``).

``peer_zxid`` is the learner's last zxid, and ``window`` is the leader's in-memory ``committedLog``.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import takewhile
from typing import TYPE_CHECKING

from zabcheck.checker import choose
from zabcheck.model.transaction import ZERO_ZXID, Zxid
from zabcheck.model.zookeeper.state.messages import Commit, Diff, Proposal, Snap, Trunc

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.catalog.switches import Switches
    from zabcheck.model.zookeeper.state.log import History, Stored
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.server import Server


@dataclass(frozen=True)
class Plan:
    """The packets that sync a learner, and its last zxid after them. Later transactions must be forwarded."""

    packets: tuple[Packet, ...]
    last_seen: Zxid


def plan_sync(me: Server, peer_zxid: Zxid) -> Plan:
    """Choose how to sync a learner whose last zxid is ``peer_zxid``.

    Java sends the txn log only if it is small relative to a snapshot. The model has no sizes, so it chooses
    nondeterministically.
    """
    switches, window = me.scope.switches, me.committed_log.value
    if switches.spares_committed and (txns := me.to_apply.value) and peer_zxid >= txns[0].zxid:
        last = min(peer_zxid, txns[-1].zxid)
        return Plan((Diff(peer_zxid) if peer_zxid == last else Trunc(last),), last)
    tree = me.tree.value
    min_zxid = window[0].zxid if window else tree.zxid
    if peer_zxid < min_zxid:
        log_plan = plan_from_txn_log(switches, me.disk, tree, window, peer_zxid)
        if log_plan is not None and choose((True, False)):
            return log_plan
    return plan_from_memory(switches, tree, window, peer_zxid)


def avoid_trunc_of_snapshot(me: Server, plan: Plan, snapshot_zxid: Zxid | None) -> Plan:
    """Return a SNAP in place of ``plan`` if it would truncate the learner below its newest snapshot."""
    first = plan.packets[0]
    if snapshot_zxid is not None and isinstance(first, Trunc) and first.zxid < snapshot_zxid:
        return Plan((Snap(me.tree.value),), me.tree.zxid)
    return plan


def plan_from_memory(switches: Switches, tree: Stored, window: tuple[Txn, ...], peer_zxid: Zxid) -> Plan:
    """Choose DIFF, TRUNC or SNAP from the leader's tree and committedLog, without reading the txn log.

    A zxid with counter 0 marks the start of an epoch and is in no log, so such a learner cannot be truncated.
    """
    min_zxid, max_zxid = (window[0].zxid, window[-1].zxid) if window else (tree.zxid, tree.zxid)
    at_epoch_start = peer_zxid.counter == 0 and switches.respects_epochs
    snap = Plan((Snap(tree),), tree.zxid)
    if peer_zxid == tree.zxid and (window or switches.empty_diff_always):
        return Plan((Diff(peer_zxid),), peer_zxid)
    if not window and not switches.empty_diff_always:
        return snap
    if peer_zxid > max_zxid and not at_epoch_start:
        return Plan((Trunc(max_zxid),), max_zxid) if switches.truncs else Plan((Diff(max_zxid),), max_zxid)
    if min_zxid <= peer_zxid <= max_zxid:
        return plan_from_proposals(switches, window, peer_zxid) or snap
    return snap


def plan_from_txn_log(
    switches: Switches, disk: History, tree: Stored, window: tuple[Txn, ...], peer_zxid: Zxid
) -> Plan | None:
    """Plan a sync from the on-disk txn log, followed by the committedLog (ZOOKEEPER-1413).

    Return ``None`` if the log does not reach back to ``peer_zxid``, ends before the committedLog starts, or differs
    from the leader's history. A SNAP leaves a gap in the log, possibly preceded by uncommitted proposals.
    """
    if not switches.sends_log:
        return None
    min_zxid = window[0].zxid if window else tree.zxid
    older = disk.records_for(peer_zxid, min_zxid)
    if not older or older[0].zxid > peer_zxid:
        return None
    highest = max(txn.zxid for txn in older)
    reached = max(peer_zxid, highest)
    if (reached < min_zxid and switches.joins_log) or (
        switches.sends_whole_log and not disk.has_logged_all(tree, older)
    ):
        return None
    begins_in_log = highest >= peer_zxid or peer_zxid.counter == 0
    proposals = (*older, *window) if begins_in_log else tuple(txn for txn in window if txn.zxid > reached)
    return plan_from_proposals(switches, proposals, peer_zxid) if proposals else None


def plan_from_proposals(switches: Switches, window: tuple[Txn, ...], peer_zxid: Zxid) -> Plan | None:
    """Plan a DIFF of the proposals after ``peer_zxid``, or a TRUNC first if the leader lacks that zxid.

    Return ``None`` if the TRUNC would cross an epoch boundary (``queueCommittedProposals``).
    """
    older = list(takewhile(lambda txn: txn.zxid < peer_zxid, window))
    newer = tuple(_skip_duplicates(window, peer_zxid))
    has_peer_zxid = len(older) < len(window) and window[len(older)].zxid == peer_zxid
    at_epoch_start = peer_zxid.counter == 0 and switches.respects_epochs
    first: Packet = Diff(window[-1].zxid)
    if not has_peer_zxid and not at_epoch_start and switches.truncs_inside_window:
        if switches.respects_epochs and newer[0].zxid.epoch != peer_zxid.epoch:
            return None
        kept = older if switches.truncs_exactly else older[:-1]
        first = Trunc(kept[-1].zxid if kept else ZERO_ZXID)
    return Plan((first, *make_commit_packets(newer)), newer[-1].zxid if newer else peer_zxid)


def _skip_duplicates(txns: tuple[Txn, ...], queued: Zxid) -> Iterator[Txn]:
    """Yield each transaction that is above ``queued`` and above all those before it (``queuedZxid``)."""
    for txn in txns:
        if txn.zxid > queued:
            queued = txn.zxid
            yield txn


def make_commit_packets(txns: tuple[Txn, ...]) -> tuple[Packet, ...]:
    """Return a PROPOSAL and a COMMIT packet for each transaction."""
    return tuple(packet for txn in txns for packet in (Proposal(txn), Commit(txn.zxid)))
