"""Consistency of one server's disk, memory and vote."""

from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.formatting import format_log, format_zxids
from zabcheck.model.transaction import ZERO_ZXID, next_zxid
from zabcheck.model.zookeeper.ensemble import make_initial_log
from zabcheck.model.zookeeper.protocol.election import is_better_vote
from zabcheck.model.zookeeper.protocol.threads import can_start
from zabcheck.model.zookeeper.scope import model, pair, server
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.zookeeper.ensemble import State


@model.invariant(name="EpochFiles", over=server)
def epoch_files(state: State, server: int) -> Verdict:
    """Check that currentEpoch <= acceptedEpoch, and that a stopped server's disk would allow it to start."""
    me = state.servers[server]
    is_consistent = me.current_epoch <= me.accepted_epoch and (me.role is not Role.DOWN or can_start(me))
    return is_consistent or because(
        f"server {server} cannot start with acceptedEpoch {me.accepted_epoch}, "
        f"currentEpoch {me.current_epoch} and last zxid {me.disk.zxid} on disk"
    )


@model.invariant(name="MemDisk", over=server)
def mem_disk(state: State, server: int) -> Verdict:
    """Check that the history with which a LOOKING server votes is on its disk."""
    me = state.servers[server]
    if me.role is not Role.LOOKING:
        return True
    tree, disk = me.tree.value, me.disk.value
    complete = tree.zxid.counter == 0 or tree.zxid <= disk.zxid
    return (complete and tree.log.is_prefix_of(disk.log)) or because(
        f"server {server} votes with zxid {tree.zxid}, but has {format_log(disk.log)} on disk"
    )


@model.invariant(name="LogContiguity", over=server)
def log_contiguity(state: State, server: int) -> Verdict:
    """Check that a server's log has no gap within an epoch, and no counter that overflows into the next."""
    previous = ZERO_ZXID
    for txn in state.servers[server].disk.log:
        if txn.zxid != next_zxid(previous, txn.zxid.epoch):
            return because(f"the log of server {server} skips from {previous} to {txn.zxid}")
        if txn.zxid.counter > state.scope.counter and txn not in make_initial_log(state.scope):
            return because(f"the log of server {server} has {txn.zxid}, whose counter overflows")
        previous = txn.zxid
    return True


@model.invariant(name="CommittedLogCurrent", over=server, opt_in=True)
def committed_log_current(state: State, server: int) -> Verdict:
    """Check that the committedLog is the end of the tree. If not, harm needs a failover to this server."""
    me = state.servers[server]
    window, applied = me.committed_log.value, me.tree.log.txns
    return window == applied[len(applied) - len(window) :] or because(
        f"the committedLog of server {server} has {format_zxids(window)}, but its tree has {format_zxids(applied)}"
    )


@model.step_property(name="EpochsMonotone", over=server)
def epochs_monotone(before: State, after: State, server: int) -> Verdict:
    """Check that a step decreases neither acceptedEpoch nor currentEpoch."""
    old, new = before.servers[server], after.servers[server]
    return old.accepted_epoch <= new.accepted_epoch and old.current_epoch <= new.current_epoch


@model.invariant(name="NoVoteCircle", over=pair)
def no_vote_circle(state: State, one: int, other: int) -> Verdict:
    """Check that exactly one of two LOOKING servers' own votes beats the other."""
    a, b = state.servers[one], state.servers[other]
    if a.role is not Role.LOOKING or b.role is not Role.LOOKING:
        return True
    first, second = a.vote, b.vote
    wins = is_better_vote(state.scope, first, second) + is_better_vote(state.scope, second, first)
    if wins > 1:
        return because(f"the votes for {first} and for {second} beat each other")
    # A vote for a zero-weight voter beats none, even one with an older history.
    quorums = state.scope.quorums
    has_zero_weight = any(sid in quorums.voters and not quorums.weight(sid) for sid in (one, other))
    return (
        wins == 1
        or has_zero_weight
        or because(f"of the votes for {first} and for {second}, neither beats the other")
    )
