"""Descriptions of election steps, including why a vote is kept or adopted."""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.messages import Notification, Vote
    from zabcheck.model.zookeeper.state.server import Server
    from zabcheck.model.zookeeper.transitions.effects import Effect

# The parts of a vote, each with its field.
VOTE_PARTS = {"epoch": "epoch", "zxid": "zxid", "id": "leader"}


def _explain_preference(me: Server, winner: Vote, *losers: Vote) -> str:
    """Return a suffix such as `` (higher zxid)`` with the part by which ``winner`` beats the best of ``losers``."""
    deciding = [
        _find_deciding_part(me, winner, each) for each in losers if election.prefers_vote(me, winner, each)
    ]
    if not deciding or "" in deciding:
        return ""
    return f" (higher {max(deciding, key=list(VOTE_PARTS).index)})"


def _find_deciding_part(me: Server, winner: Vote, loser: Vote) -> str:
    """Return the first higher part of ``winner`` that alone would make ``loser`` a better vote; ``""`` if none would.

    This asks the protocol, because a mutant or an edit may order the votes in any way.
    """
    for part, field in VOTE_PARTS.items():
        value = getattr(winner, field)
        if value > getattr(loser, field) and election.prefers_vote(
            me, replace(loser, **{field: value}), loser
        ):
            return part
    return ""


def describe_election(leader: Server, supporters: Sequence[Server]) -> str:
    """Describe a coarse election that is about to happen."""
    if len(supporters) == 1:
        return f"server {leader.sid} elects itself"
    votes = (election.make_initial_vote(me) for me in supporters if me.sid != leader.sid)
    reason = _explain_preference(leader, leader.vote, *votes)
    return f"servers {join_with_and(me.sid for me in supporters)} elect server {leader.sid}{reason}"


def describe_notification(effect: Effect, sender: int, notification: Notification) -> str:
    """Describe how a server has handled a notification."""
    me, before, candidate = effect.me, effect.before, notification.vote.leader
    is_looking = notification.role is Role.LOOKING
    if me.configuration.version != before.configuration.version:
        adoption = f"adopts configuration {me.configuration.describe()} from server {sender}'s vote"
        return effect.describe(adoption, f"votes for {me.proposal.leader}" if me.proposal else "")
    if before.role is not Role.LOOKING or sender not in me.voters:
        if is_looking and effect.state.mail[sender][me.sid].value == election.make_notification(me):
            claim = (
                f"it votes for {me.proposal.leader}" if me.proposal else f"{me.leader or me.sid} is leader"
            )
            return effect.describe(f"replies to server {sender} that {claim}")
        reason = "its election has ended" if sender in me.voters else "the sender is not a voter"
        return effect.describe(f"ignores server {sender}'s vote, because {reason}")
    if not is_looking:
        outcome = "" if effect.role_change else "keeps looking"
        return effect.describe(f"learns from server {sender} that {candidate} is leader", outcome)
    return effect.describe(*_list_vote_phrases(effect, sender, notification))


def _list_vote_phrases(effect: Effect, sender: int, notification: Notification) -> tuple[str, ...]:
    """Describe how a LOOKING server has handled the vote of a LOOKING voter."""
    me, before, vote = effect.me, effect.before, notification.vote
    own, received = election.get_proposed_vote(me), f"server {sender}'s vote for {vote.leader}"
    if vote.leader not in me.voters:
        return (f"ignores server {sender}'s vote for a server that is not a voter",)
    if notification.round < before.round:
        return (
            f"answers server {sender}'s vote from round {notification.round} with its own from round {me.round}",
        )
    is_new_round = me.round > before.round
    previous = election.make_initial_vote(me) if is_new_round else before.proposal
    if (
        before.finalizing
        and not is_new_round
        and own == previous
        and (own == vote or notification.round > me.round)
    ):
        return (f"ignores {received} during the finalize wait",)
    if previous and own != previous:
        outcome = f"adopts {received}{_explain_preference(me, own, previous)}"
    elif own == vote:
        outcome = f"counts {received}"
    else:
        verb = "votes" if is_new_round else "keeps its vote"
        outcome = f"{verb} for {own.leader}{_explain_preference(me, own, vote)} over {received}"
    has_new_quorum = me.finalizing and (not before.finalizing or own != before.proposal or is_new_round)
    return (
        f"joins round {me.round}" if is_new_round else "",
        outcome,
        describe_quorum(me) if has_new_quorum else "",
    )


def describe_quorum(me: Server) -> str:
    """Describe why a server starts the finalize wait. With ZOOKEEPER-975, it needs no quorum."""
    return "has a quorum" if election.has_quorum(me, me.recvset) else "has heard from all voters"


def describe_election_state(me: Server) -> str:
    """Describe the role or vote of a server that was LOOKING before the step, as a clause that starts with "and"."""
    if me.is_leading:
        return "and becomes leader"
    if me.leader is not None:
        return f"and follows {me.leader}"
    return f"and votes for {me.proposal.leader}" if me.proposal else "and does not vote"
