"""The election step by step: notifications that arrive, waits that end (with ``--election fine``)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import narrate, require
from zabcheck.model.zookeeper.assertions import no_false_election
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.scope import model, ordered_pair, server, voter
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.transitions import narration

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State


@model.transition(over=ordered_pair)
def process_notification(state: State, receiver: int, sender: int) -> None:
    """A notification arrives and is answered, counted, or ignored."""
    notification = state.mail[receiver][sender].take()
    me = state.servers[receiver]
    require(me.role is not Role.DOWN and not me.deaf)
    require(not state.are_apart(receiver, sender))
    state.act(receiver, lambda me, out: election.on_notification(me, sender, notification, out))
    narrate(lambda: narration.describe_notification(state.servers[receiver], sender, notification))


@model.transition(over=server)
def finalize_election(state: State, server: int) -> None:
    """No better vote has come for a while: a server takes the role that the votes of a quorum mean."""
    require(state.scope.election == "fine")
    me = state.servers[server]
    require(me.role is Role.LOOKING and me.finalizing)
    if state.ghosts.late[server] and election.get_proposed_vote(me).leader == server:
        served = any(state.serves(sid) for sid in voter(state.scope))
        no_false_election.check(
            not served or election.has_quorum(me, me.recvset),
            lambda: f"server {server} elects itself while a quorum follows another leader",
        )
    state.act(server, election.finalize)
    narrate(
        lambda: (
            f"server {server} ends its election {narration.describe_election_state(state.servers[server])}"
        )
    )


@model.transition(over=server)
def resend_notifications(state: State, server: int) -> None:
    """A server that has waited for votes sends its own again, once all that it can reach have taken the last one."""
    require(state.scope.election == "fine")
    me = state.servers[server]
    require(me.role is Role.LOOKING)
    require(not me.finalizing)
    others = (sid for sid in me.voters if sid != server and not state.are_apart(sid, server))
    reached = (sid for sid in others if not (state.servers[sid].role is Role.DOWN or state.servers[sid].deaf))
    require(all(state.mail[sid][server].is_empty for sid in reached))
    narrate(lambda: f"server {server} sends its vote again")
    state.act(server, election.send_notifications)
