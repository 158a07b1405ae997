"""Allowed terminal states. A state without successors is a deadlock unless a bound blocks all remaining work."""

from typing import TYPE_CHECKING

from zabcheck.checker import because
from zabcheck.model.formatting import format_server_name
from zabcheck.model.zab.messages import Cepoch
from zabcheck.model.zab.scope import model
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.zab.state import State


@model.final
def at_rest(state: State) -> Verdict:
    """Every server leads or follows, and each leader has finished all work that the bounds allow.

    A follower is blocked while the bound on epochs holds back its CEPOCH. A leader without a quorum of unblocked
    followers waits, and does so forever if the timeouts are used up or all other servers also lead.
    """
    for name, server in state.servers.items():
        if server.role is Role.LOOKING:
            return because(f"{format_server_name(name)} is still LOOKING")
        if server.role is Role.FOLLOWING and server.leader is None:
            return because(f"{format_server_name(name)} is FOLLOWING but not connected to a leader")
        if server.role is Role.LEADING and not (verdict := _check_leader_quiescent(state, name)):
            return verdict
    return True


def list_unblocked_followers(state: State, leader: Id) -> list[Id]:
    """Return the leader's connected followers, except those whose CEPOCH is blocked by the bound on epochs."""
    return [
        peer
        for peer, peer_state in state.servers[leader].peers.items()
        if peer != leader
        and peer_state.learner
        and not (state.channels[leader][peer].next_is(Cepoch) and state.spent.epochs >= state.scope.epochs)
    ]


def _has_missed_commit(state: State, leader: Id, followers: list[Id]) -> bool:
    """Return whether the leader missed its only chance to commit its first outstanding transaction.

    In the specification, a leader tries to commit a transaction only when an ACK for it arrives. It does not retry
    when an ACKLD completes the quorum, or when the preceding transaction commits. A transaction that a late joiner
    received in NEWLEADER, and all later ones, can therefore stay uncommitted until the next epoch although every
    server has them. Entries received in NEWLEADER carry acknowledgements; proposed entries do not.
    """
    me = state.servers[leader]
    first = me.last_committed.index + 1
    acked_by = me.history.acks_at(first) - {leader}
    if not acked_by.issuperset(followers):
        return False
    # Iterate over the servers, not the set: equal sets can iterate differently, and reads must be deterministic.
    return any(
        server.history.came_late(first, me.current_epoch)
        for name, server in state.servers.items()
        if name in acked_by
    )


def _check_leader_quiescent(state: State, leader: Id) -> Verdict:
    """Check that ``leader`` has no work left with its unblocked followers."""
    me, followers = state.servers[leader], list_unblocked_followers(state, leader)
    if me.phase is Phase.BROADCAST:
        for peer in followers:
            follower = state.servers[peer]
            if follower.phase is not Phase.BROADCAST:
                return because(
                    f"{format_server_name(leader)} is in the broadcast phase, "
                    f"but {format_server_name(peer)} is still in {follower.phase.value}"
                )
            if follower.history.txns != me.history.txns or follower.last_committed != me.last_committed:
                return because(f"{format_server_name(peer)} has not caught up with its leader")
    if not followers or not state.has_quorum(1 + len(followers)):
        return True  # a leader advances only on replies from followers, even if it is a quorum by itself
    if me.phase is not Phase.BROADCAST:
        return because(f"{format_server_name(leader)} has a quorum but has not reached the broadcast phase")
    if me.last_committed.index < me.history.length and not _has_missed_commit(state, leader, followers):
        return because(f"{format_server_name(leader)} has uncommitted transactions in its log")
    return state.spent.transactions >= state.scope.transactions or because(
        f"{format_server_name(leader)} accepts no more requests"
    )
