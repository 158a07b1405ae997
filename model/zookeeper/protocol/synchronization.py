"""The synchronization of one learner by its leader: DIFF, TRUNC or SNAP (``LearnerHandler.syncFollower``)."""

from __future__ import annotations

from dataclasses import dataclass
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
    """The packets for a learner, and the last zxid that it has then: later transactions must be forwarded."""

    packets: tuple[Packet, ...]
    last_seen: Zxid


def plan_sync(me: Server, peer: Zxid) -> Plan:
    """Decide how a learner whose last zxid is ``peer`` is synchronized; the first case that fits.

    A zxid with counter 0 marks the beginning of an epoch and has no place in any log, so it cannot be cut to.
    The log on disk is sent only if it is small beside a snapshot. Nothing in a model has a size, so it may be or not.
    """
    switches, window = me.scope.switches, me.committed_log.value
    if switches.spares_committed and (txns := me.to_apply.value) and peer >= txns[0].zxid:
        last = min(peer, txns[-1].zxid)
        return Plan((Diff(peer) if peer == last else Trunc(last),), last)
    tree = me.tree.value
    least = window[0].zxid if window else tree.zxid
    if peer < least:
        by_log = plan_from_txn_log(switches, me.disk, tree, window, peer)
        if by_log is not None and choose((True, False)):
            return by_log
    return plan_from_memory(switches, tree, window, peer)


def plan_from_memory(switches: Switches, tree: Stored, window: tuple[Txn, ...], peer: Zxid) -> Plan:
    """The decision by its inputs: the leader's tree, the proposals it keeps, the learner's last zxid."""
    least, most = (window[0].zxid, window[-1].zxid) if window else (tree.zxid, tree.zxid)
    at_epoch = peer.counter == 0 and switches.respects_epochs
    snap = Plan((Snap(tree),), tree.zxid)
    if peer == tree.zxid and (window or switches.empty_diff_always):
        return Plan((Diff(peer),), peer)
    if not window and not switches.empty_diff_always:
        return snap
    if peer > most and not at_epoch:
        return Plan((Trunc(most),), most) if switches.truncs else Plan((Diff(most),), most)
    if least <= peer <= most:
        return plan_from_proposals(switches, window, peer) or snap
    return snap


def plan_from_txn_log(
    switches: Switches, disk: History, tree: Stored, window: tuple[Txn, ...], peer: Zxid
) -> Plan | None:
    """Send the records of the log on disk from ``peer`` on, then the proposals that are kept (ZOOKEEPER-1413).

    ``None`` where the log does not go back that far, or not up to where the kept proposals begin, or has other
    transactions than the leader: a SNAP leaves a hole in the log, and before it what was never committed.
    """
    if not switches.sends_log:
        return None
    least = window[0].zxid if window else tree.zxid
    older = disk.records_for(peer, least)
    if not older or older[0].zxid > peer:
        return None
    reached = max(peer, older[-1].zxid)
    if (reached < least and switches.joins_log) or (
        switches.sends_whole_log and not disk.has_logged_all(tree, older)
    ):
        return None
    begins_in_log = older[-1].zxid >= peer or peer.counter == 0
    newer = tuple(txn for txn in window if txn.zxid > reached)
    proposals = (*older, *newer) if begins_in_log else newer
    return plan_from_proposals(switches, proposals, peer) if proposals else None


def plan_from_proposals(switches: Switches, window: tuple[Txn, ...], peer: Zxid) -> Plan | None:
    """Send the kept proposals after ``peer``; before that, cut transactions that only the learner has.

    ``None`` where that would cut across the beginning of an epoch (``queueCommittedProposals``).
    """
    older = [txn for txn in window if txn.zxid < peer]
    newer = tuple(txn for txn in window if txn.zxid > peer)
    known = len(older) + len(newer) < len(window)
    at_epoch = peer.counter == 0 and switches.respects_epochs
    first: Packet = Diff(window[-1].zxid)
    if not known and not at_epoch and switches.truncs_inside_window:
        if switches.respects_epochs and newer[0].zxid.epoch != peer.epoch:
            return None
        kept = older if switches.truncs_exactly else older[:-1]
        first = Trunc(kept[-1].zxid if kept else ZERO_ZXID)
    return Plan((first, *make_commit_packets(newer)), newer[-1].zxid if newer else peer)


def make_commit_packets(txns: tuple[Txn, ...]) -> tuple[Packet, ...]:
    """Transactions as they are sent to a learner: each proposed and committed."""
    return tuple(packet for txn in txns for packet in (Proposal(txn), Commit(txn.zxid)))
