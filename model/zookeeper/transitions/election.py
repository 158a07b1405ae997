"""Transitions of the vote-by-vote election (``--election fine``): notification delivery and timeouts."""

from typing import TYPE_CHECKING

from zabcheck.checker import require
from zabcheck.model.zookeeper.assertions import no_false_election
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.scope import model, ordered_pair, server, voter
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.transitions import effects
from zabcheck.model.zookeeper.transitions.election_narration import describe_notification, describe_quorum

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State


@model.transition(over=ordered_pair)
def process_notification(state: State, receiver: int, sender: int) -> None:
    """A server receives an election notification, and answers, counts or ignores it."""
    notification = state.mail[receiver][sender].take()
    me = state.servers[receiver]
    require(me.role is not Role.DOWN and not me.deaf)
    require(not state.are_apart(receiver, sender))
    effects.act(
        state,
        receiver,
        lambda me, out: election.on_notification(me, sender, notification, out),
        lambda effect: describe_notification(effect, sender, notification),
    )


@model.transition(over=server)
def finalize_election(state: State, server: int) -> None:
    """The finalize wait expires without a better vote, and a server leads or follows as its quorum voted."""
    require(state.scope.election == "fine")
    me = state.servers[server]
    require(me.role is Role.LOOKING and me.finalizing)
    if state.ghosts.late[server] and election.get_proposed_vote(me).leader == server:
        has_serving_leader = any(state.serves(sid) for sid in voter(state.scope))
        no_false_election.check(
            not has_serving_leader or election.has_quorum(me, me.recvset),
            lambda: f"server {server} elects itself while a quorum follows another leader",
        )
    effects.act(state, server, election.finalize, lambda effect: effect.describe("ends its election"))


@model.transition(over=server)
def resend_notifications(state: State, server: int) -> None:
    """A LOOKING server times out and resends its vote, to itself too, which can start the finalize wait."""
    require(state.scope.election == "fine")
    me = state.servers[server]
    require(me.role is Role.LOOKING)
    require(not me.finalizing)
    others = (sid for sid in me.voters if sid != server and not state.are_apart(sid, server))
    reachable = (
        sid for sid in others if not (state.servers[sid].role is Role.DOWN or state.servers[sid].deaf)
    )
    # Unless it starts the finalize wait, the step is useful only after the last vote has been received.
    require(
        all(state.mail[sid][server].is_empty for sid in reachable) or election.can_finalize(me, me.recvset)
    )
    effects.act(
        state,
        server,
        election.resend_vote,
        lambda effect: effect.describe("resends its vote", describe_quorum(me) if me.finalizing else ""),
    )
