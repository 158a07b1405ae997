"""Phase 0, election: an oracle names the leader, and may switch to any LOOKING server at any time."""

from typing import TYPE_CHECKING

from zabcheck.checker import narrate, require
from zabcheck.model.formatting import format_server_name
from zabcheck.model.zab.scope import model, server
from zabcheck.model.zab.state import Phase, Reported, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.zab.state import Server, State


@model.transition(over=server)
def update_leader(state: State, server: Id) -> None:
    """The oracle selects a LOOKING server, which starts to lead (UpdateLeader)."""
    me = state.servers[server]
    require(me.role is Role.LOOKING)
    require(state.oracle != server)
    narrate(lambda: f"the leader oracle selects {format_server_name(server)} as prospective leader")
    state.oracle = server
    start_leading(me, server)


@model.transition(over=server)
def follow_leader(state: State, server: Id) -> None:
    """A LOOKING server leads or follows, as the oracle dictates (FollowLeader)."""
    me = state.servers[server]
    require(me.role is Role.LOOKING)
    require(state.oracle is not None)
    if state.oracle == server:
        narrate(lambda: f"{format_server_name(server)} becomes prospective leader again")
        start_leading(me, server)
    else:
        narrate(lambda: f"{format_server_name(server)} follows {format_server_name(state.oracle)}")
        me.role = Role.FOLLOWING
        me.phase = Phase.DISCOVERY


def start_leading(leader: Server, leader_id: Id) -> None:
    """Make a server a prospective leader, and count its own replies toward each quorum (SwitchToLeader)."""
    leader.role = Role.LEADING
    leader.phase = Phase.DISCOVERY
    leader.send_counter = 0
    for peer, peer_state in leader.peers.items():
        if peer == leader_id:
            peer_state.learner = True
            peer_state.cepoch.record(leader.accepted_epoch)
            peer_state.acke.record(Reported(leader.current_epoch, leader.history.value))
            peer_state.ackld.record(None)
        else:
            peer_state.learner = False
            peer_state.cepoch.value = peer_state.acke.value = peer_state.ackld.value = None
