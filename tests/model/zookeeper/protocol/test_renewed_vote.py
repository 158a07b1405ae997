"""Servers that elected their leader with different peer epochs report equal votes once they serve."""

from __future__ import annotations

from random import Random

import pytest

from tests.model.zookeeper.peers import Network, Peer
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.catalog.switches import VoteEquality
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote


def make_serving_peer(scope: Scope, sid: int, role: Role, epoch: int, round_: int) -> Peer:
    """Return a server that elected server 3 with this peer epoch and round, and now serves in epoch 3."""
    peer = Peer(scope, sid, Network(Random(0)))
    me = peer.me
    me.role = role
    me.elected = Notification(Vote(3, me.tree.zxid, epoch), round_, Role.LOOKING)
    me.update_election_vote(3)
    return peer


@pytest.mark.parametrize(("equality", "joins"), [(VoteEquality.RELAXED, True), (VoteEquality.STRICT, False)])
def test_late_server_joins_only_with_relaxed_vote_equality(equality: VoteEquality, *, joins: bool) -> None:
    scope = Scope(election="fine", changed=(("vote_equality", equality),))
    leader = make_serving_peer(scope, 3, Role.LEADING, epoch=2, round_=2)
    follower = make_serving_peer(scope, 2, Role.FOLLOWING, epoch=1, round_=1)
    joining = Peer(scope, 1, Network(Random(0)))
    joining.me.round = 2
    election.ensure_round_started(joining.me, joining)
    for peer in (follower, leader):
        election.on_notification(joining.me, peer.me.sid, election.make_notification(peer.me), joining)
    assert (joining.me.leader == 3) is joins
