"""Invariants on the log and epochs of one server, and on the logs of servers in the same epoch."""

from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model import broadcast_properties
from zabcheck.model.broadcast_properties import is_prefix
from zabcheck.model.formatting import format_log, format_server_name
from zabcheck.model.zab.properties.ordering import is_established
from zabcheck.model.zab.scope import model, ordered_pair, pair, server

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.zab.state import State


@model.invariant(name="EpochFiles", over=server)
def epoch_files(state: State, server: Id) -> Verdict:
    """Check that acceptedEpoch >= currentEpoch >= the epoch of the last logged zxid."""
    me = state.servers[server]
    accepted, current, last = me.accepted_epoch, me.current_epoch, me.history.last_zxid
    return accepted >= current >= last.epoch or because(
        f"{format_server_name(server)} has acceptedEpoch {accepted}, currentEpoch {current} and last zxid {last}"
    )


@model.step_property(name="EpochsMonotone", over=server)
def epochs_monotone(before: State, after: State, server: Id) -> Verdict:
    """Check that a step decreases neither acceptedEpoch nor currentEpoch."""
    old, new = before.servers[server], after.servers[server]
    return old.accepted_epoch <= new.accepted_epoch and old.current_epoch <= new.current_epoch


@model.invariant(name="LogContiguity", over=server)
def log_contiguity(state: State, server: Id) -> Verdict:
    """Check that a server's log has no gap within an epoch."""
    history = state.servers[server].history
    return history.is_contiguous or because(
        f"the log of {format_server_name(server)}, {format_log(history.txns)}, has a gap"
    )


@model.invariant(name="HistoryConsistency", over=pair)
def history_consistency(state: State, one: Id, other: Id) -> Verdict:
    """Check that, of two servers in the same epoch, one's log is a prefix of the other's."""
    a, b = state.servers[one], state.servers[other]
    if a.current_epoch != b.current_epoch or a.current_epoch == 0:
        return True
    first, second = a.history.txns, b.history.txns
    return (
        is_prefix(first, second)
        or is_prefix(second, first)
        or because(
            f"{format_server_name(one)} has the log {format_log(first)}, "
            f"but {format_server_name(other)} has {format_log(second)} in the same epoch"
        )
    )


@model.invariant(name="ProcessConsistency", over=ordered_pair)
def process_consistency(state: State, leader: Id, follower: Id) -> Verdict:
    """Check that a synchronized follower's log is a prefix of its leader's log."""
    me, other = state.servers[follower], state.servers[leader]
    if me.leader != leader or not is_established(other) or me.current_epoch != other.current_epoch:
        return True
    return broadcast_properties.check_process_consistency(
        follower, me.history.txns, leader, other.history.txns
    )
