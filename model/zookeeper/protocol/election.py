"""The election: the handling of one notification, and the end of a round (``FastLeaderElection``).

A server counts its own vote at once; in the code it arrives a little later, through the loopback. Everything
else is as there, including that replies to whoever asks do not wait for the thread that looks for a leader.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker import require, require_bound
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.assertions import decision_support, own_round
from zabcheck.model.zookeeper.catalog.switches import VoteEquality, VoteOrder
from zabcheck.model.zookeeper.protocol.leader import take_role
from zabcheck.model.zookeeper.protocol.reconfiguration import adopt_configuration
from zabcheck.model.zookeeper.protocol.threads import clear_role_state
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.server import Outbox, Server


def is_better_vote(scope: Scope, new: Vote, current: Vote, quorums: QuorumVerifier | None = None) -> bool:
    """True if a vote is better than another (``totalOrderPredicate``); one for a server without weight never is."""
    quorums = quorums or scope.quorums
    if new.leader in quorums.voters and not quorums.weight(new.leader):
        return False
    match scope.switches.vote_order:
        case VoteOrder.SID_WITHOUT_EPOCH:
            return (
                new.epoch > current.epoch
                or (new.epoch == current.epoch and new.zxid > current.zxid)
                or (new.zxid == current.zxid and new.leader > current.leader)
            )
        case VoteOrder.ZXID_SID:
            return (new.zxid, new.leader) > (current.zxid, current.leader)
        case VoteOrder.SID:
            return new.leader > current.leader
        case _:
            return (new.epoch, new.zxid, new.leader) > (current.epoch, current.zxid, current.leader)


def prefers_vote(me: Server, new: Vote, current: Vote) -> bool:
    """True if a vote is better than another, by the weights that this server goes by."""
    return is_better_vote(me.scope, new, current, me.configuration.quorums)


def start_round(me: Server, out: Outbox) -> None:
    """Begin a new round with a vote for oneself, if one may vote (``lookForLeader``).

    Who is a quorum alone needs no other vote: its own comes back to it through the loopback, and is counted.
    """
    require_bound(me.round < me.scope.rounds)
    me.round += 1
    me.proposal = make_initial_vote(me)
    send_notifications(me, out)
    me.finalizing = can_finalize(me, me.recvset)


NULL_VOTE = Vote(0, ZERO_ZXID, -1)
"""the vote of a server that may not vote; every other is better"""


def make_initial_vote(me: Server) -> Vote:
    """The first vote of a server in a round: for itself, if it may vote (``getInitId``).

    A follower that is no member votes for nobody, with its own zxid and epoch: it supports no server that knows less.
    """
    if me.sid in me.configuration.voters:
        return me.vote
    return replace(me.vote, leader=-1) if me.is_participant else NULL_VOTE


def ensure_round_started(me: Server, out: Outbox) -> None:
    """Begin a round if a server looks for a leader and takes part in none: the main loop (``QuorumPeer.run``)."""
    if me.role is Role.LOOKING and me.proposal is None:
        start_round(me, out)


def send_notifications(me: Server, out: Outbox) -> None:
    """Send the current vote to every voter (``sendNotifications``)."""
    for sid in me.voters:
        if sid != me.sid:
            out.notify(sid, make_notification(me))


def make_notification(me: Server) -> Notification:
    """The notification that a server answers with: its candidate, or the leader that it has."""
    vote, round_ = (me.elected.vote, me.elected.round) if me.elected else (get_proposed_vote(me), me.round)
    return Notification(vote, round_, me.role, configuration=me.configuration if me.membership else None)


def get_proposed_vote(me: Server) -> Vote:
    """The vote of a server that looks for a leader."""
    assert me.proposal is not None  # noqa: S101 - it takes part in a round
    return me.proposal


def on_notification(me: Server, sender: int, n: Notification, out: Outbox) -> None:
    """Answer a notification, and if this server looks for a leader, count it (``WorkerReceiver.run``).

    A vote for somebody who may not lead is not counted (``validVoter``), nor one that brings other members.
    """
    if n.configuration and me.role is Role.LOOKING and adopt_configuration(me, n.configuration):
        clear_role_state(me)
        start_round(me, out)
    elif sender not in me.voters:
        if (
            n.role is Role.LOOKING or not me.membership
        ):  # two that were removed would answer each other for ever
            out.notify(sender, make_notification(me))
    elif me.role is not Role.LOOKING:
        if n.role is Role.LOOKING and me.scope.switches.answers_candidates:
            out.notify(sender, make_notification(me))
    elif n.vote.leader not in me.voters:
        return
    elif n.role is Role.LOOKING:
        on_looking_notification(me, sender, n, out)
    elif n.role in (Role.FOLLOWING, Role.LEADING):
        on_decided_notification(me, sender, n, out)


def on_truncated_notification(me: Server) -> None:
    """Half a notification has come, and then the connection was over (``WorkerReceiver.run``)."""
    if not me.scope.switches.ignores_cut_votes:
        me.deaf = True


def on_looking_notification(me: Server, sender: int, n: Notification, out: Outbox) -> None:
    """A server that looks for a leader has voted."""
    mine = get_proposed_vote(me)
    if n.round < me.round:
        out.notify(sender, make_notification(me))
        return
    if me.finalizing and not prefers_vote(me, n.vote, mine):
        return
    me.finalizing = False
    if n.round > me.round:
        me.round = n.round
        for sid in me.recvset:
            me.recvset[sid] = None
        mine = make_initial_vote(me)
        me.proposal = n.vote if prefers_vote(me, n.vote, mine) else mine
        send_notifications(me, out)
    elif prefers_vote(me, n.vote, mine):
        me.proposal = n.vote
        send_notifications(me, out)
    me.recvset[sender] = n
    prune_losing_votes(me)
    me.finalizing = can_finalize(me, me.recvset)


def prune_losing_votes(me: Server) -> None:
    """Forget what others have voted for themselves: this server's vote only gets better, so it can never count again.

    A vote for somebody else may: a server that joins a leader counts those as well.
    """
    if me.scope.reduced and me.scope.switches.decides_by_quorum:
        for sid, n in me.recvset.items():
            if n is not None and is_self_vote(n, sid) and n.vote != me.proposal:
                me.recvset[sid] = None


def is_self_vote(n: Notification, sender: int) -> bool:
    """True if a server that looks for a leader has voted for itself."""
    return n.role is Role.LOOKING and n.vote.leader == sender


def without_futile(
    n: Notification | None, sender: int, round_: int, proposal: Vote, scope: Scope
) -> Notification | None:
    """``n``, unless it would change nothing at a candidate with this proposal, now or later in this round."""
    futile = (
        n is not None
        and is_self_vote(n, sender)
        and n.round == round_
        and n.vote != proposal
        and not is_better_vote(scope, n.vote, proposal)
    )
    return None if futile else n


def can_finalize(me: Server, votes: Mapping[int, Notification | None]) -> bool:
    """True if the votes suffice for the candidate of this server: it waits for a better one, then the election ends."""
    if not me.scope.switches.decides_by_quorum:
        return all(votes[sid] is not None for sid in me.voters if sid != me.sid)
    return has_quorum(me, votes)


def has_quorum(me: Server, votes: Mapping[int, Notification | None]) -> bool:
    """True if a quorum votes for the candidate of this server, its own vote included.

    Who has joined that candidate in this round counts as well (``Vote.equals``).
    """
    same = frozenset(sid for sid, n in votes.items() if n is not None and n.vote == me.proposal)
    own = frozenset({me.sid}) if me.sid in me.voters else frozenset()
    return me.is_quorum(same | own)


def on_decided_notification(me: Server, sender: int, n: Notification, out: Outbox) -> None:
    """A server that has a leader says which: join it, if a quorum says the same and the leader itself does.

    If not, the own vote is sent again after a while, to this server too, which then counts again.
    """
    if me.finalizing:
        if not prefers_vote(me, n.vote, get_proposed_vote(me)):
            return
        me.finalizing = False
    if n.round == me.round:
        me.recvset[sender] = n
        if quorum_agrees(me, me.recvset, n, by_epoch=False) and is_leader_confirmed(me, me.recvset, n):
            leave_election(me, n, out)
            return
    me.outofelection[sender] = n
    if quorum_agrees(me, me.outofelection, n, by_epoch=True) and is_leader_confirmed(me, me.outofelection, n):
        own_round.check(
            n.vote.leader != me.sid or n.round == me.round,
            lambda: f"server {me.sid} leads by votes of round {n.round}, and is in round {me.round}",
        )
        me.round = n.round
        leave_election(me, n, out)
        return
    me.finalizing = can_finalize(me, me.recvset)


def quorum_agrees(
    me: Server, votes: Mapping[int, Notification | None], n: Notification, *, by_epoch: bool
) -> bool:
    """True if a quorum has the same vote as ``n`` (``Vote.equals``); in this round a candidate's own counts too."""
    strict = me.scope.switches.vote_equality is VoteEquality.STRICT

    def same(other: Notification) -> bool:
        if strict or other.role is Role.LOOKING:
            return other.vote == n.vote and other.round == n.round
        if by_epoch:
            return other.vote.leader == n.vote.leader and other.vote.epoch == n.vote.epoch
        return other.vote.leader == n.vote.leader

    others = frozenset(sid for sid, other in votes.items() if other is not None and same(other))
    if by_epoch or me.sid not in me.voters:
        return may_join(me, others)
    own = Notification(get_proposed_vote(me), me.round, Role.LOOKING)
    return may_join(me, others | {me.sid} if same(own) else others)


def may_join(me: Server, sids: frozenset[int]) -> bool:
    """True if a server joins a leader whom these servers name (``getVoteTracker``)."""
    if me.scope.switches.joins_by_committed:
        return me.configuration.quorums.contains_quorum(sids)
    return me.is_quorum(sids)


def is_leader_confirmed(me: Server, votes: Mapping[int, Notification | None], n: Notification) -> bool:
    """True if the proposed leader says itself that it leads (``checkLeader``)."""
    if n.vote.leader == me.sid:
        return me.round == n.round or not me.scope.switches.checks_round
    said = votes.get(n.vote.leader)
    return said is not None and said.role is Role.LEADING


def finalize(me: Server, out: Outbox) -> None:
    """No better vote has come for a while: the election is over (``finalizeWait``)."""
    require(me.role is Role.LOOKING and me.finalizing)
    decision_support.check(
        has_quorum(me, me.recvset),
        lambda: (
            f"server {me.sid} ends its election, and no quorum votes for server {get_proposed_vote(me).leader}"
        ),
    )
    leave_election(me, Notification(get_proposed_vote(me), me.round, Role.LOOKING), out)


def leave_election(me: Server, n: Notification, out: Outbox) -> None:
    """Take the role that the vote means, and forget the candidates (``setPeerState``, ``leaveInstance``)."""
    for sid in me.recvset:
        me.recvset[sid] = me.outofelection[sid] = None
    me.proposal = None
    me.finalizing = False
    me.elected = Notification(n.vote, n.round, Role.LOOKING)
    take_role(me, n.vote.leader, out)
