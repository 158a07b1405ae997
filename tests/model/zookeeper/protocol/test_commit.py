"""The ACKs that a leader records for a proposal (``SyncedLearnerTracker.addAck``)."""

from random import Random

import pytest

from tests.model.zookeeper.peers import Network, Peer
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.protocol.commit import process_ack
from zabcheck.model.zookeeper.state.proposals import Outstanding


def test_a_joiners_ack_is_not_recorded_for_a_proposal_that_precedes_the_reconfig():
    peer = Peer(Scope(reconfigurations=1), 3, Network(Random(0)))
    me, zxid = peer.me, Zxid(2, 1)
    me.outstanding.add(Outstanding(Txn(zxid, 1), needs=me.configurations))
    me.membership.last_seen = Configuration(Majority(frozenset({1, 3, 4})), version=Zxid(2, 2))
    assert 4 in me.voters
    for sid in (4, 1):
        process_ack(me, sid, zxid, peer)
    assert me.outstanding.find(zxid).acks == {1}


@pytest.mark.parametrize(("acks", "commits"), [({3}, False), ({1, 3}, True)])
def test_an_ack_that_does_not_count_commits_a_proposal_that_has_its_quorum(acks, commits):
    peer = Peer(Scope(reconfigurations=1), 3, Network(Random(0)))
    me, zxid = peer.me, Zxid(2, 1)
    me.outstanding.add(Outstanding(Txn(zxid, 1), needs=me.configurations).with_acks(frozenset(acks)))
    process_ack(me, 4, zxid, peer)
    assert (me.last_committed == zxid) is commits
