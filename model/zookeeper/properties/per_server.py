"""The disk, the memory and the vote of a server: each must be consistent in itself."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.formatting import format_zxids
from zabcheck.model.transaction import ZERO_ZXID, next_zxid
from zabcheck.model.zookeeper.protocol.election import is_better_vote
from zabcheck.model.zookeeper.protocol.threads import can_start
from zabcheck.model.zookeeper.scope import model, pair, server
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.zookeeper.ensemble import State


@model.invariant(name="EpochFiles", over=server)
def epoch_files(state: State, server: int) -> Verdict:
    """The last transaction is asked about while the server is down: that is when it matters."""
    me = state.servers[server]
    starts = me.current_epoch <= me.accepted_epoch and (me.role is not Role.DOWN or can_start(me))
    return starts or because(
        f"server {server} cannot start: on its disk are acceptedEpoch {me.accepted_epoch}, "
        f"currentEpoch {me.current_epoch} and zxid {me.disk.zxid}"
    )


@model.invariant(name="MemDisk", over=server)
def mem_disk(state: State, server: int) -> Verdict:
    me = state.servers[server]
    if me.role is not Role.LOOKING:
        return True
    tree, disk = me.tree.value, me.disk.value
    complete = tree.zxid.counter == 0 or tree.zxid <= disk.zxid
    return (complete and tree.log.is_prefix_of(disk.log)) or because(
        f"server {server} votes with zxid {tree.zxid}, and has {format_zxids(disk.log)} on disk"
    )


@model.invariant(name="LogContiguity", over=server)
def log_contiguity(state: State, server: int) -> Verdict:
    previous = ZERO_ZXID
    for txn in state.servers[server].disk.log:
        if txn.zxid != next_zxid(previous, txn.zxid.epoch):
            return because(f"server {server} has {txn.zxid} on disk right after {previous}")
        previous = txn.zxid
    return True


@model.step_property(name="EpochsMonotone", over=server)
def epochs_monotone(before: State, after: State, server: int) -> Verdict:
    had, has = before.servers[server], after.servers[server]
    return had.accepted_epoch <= has.accepted_epoch and had.current_epoch <= has.current_epoch


@model.invariant(name="NoVoteCircle", over=pair)
def no_vote_circle(state: State, one: int, other: int) -> Verdict:
    a, b = state.servers[one], state.servers[other]
    if a.role is not Role.LOOKING or b.role is not Role.LOOKING:
        return True
    mine, theirs = a.vote, b.vote
    return is_better_vote(state.scope, mine, theirs) != is_better_vote(state.scope, theirs, mine) or because(
        f"the votes {mine} and {theirs} beat each other"
    )
