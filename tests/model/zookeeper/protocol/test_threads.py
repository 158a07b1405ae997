"""How a server rebuilds its tree from its files when its role ends, when it restarts and after TRUNC."""

from random import Random

import pytest

from tests.model.zookeeper.peers import Network, Peer
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.protocol import learner, threads
from zabcheck.model.zookeeper.state.log import History, Stored, make_log
from zabcheck.model.zookeeper.state.messages import Trunc
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.model.zookeeper.state.storage import Files

A, B, C = (Txn(Zxid(1, counter), counter) for counter in (1, 2, 3))


def make_peer(files, release="3.8.0", storage="fine"):
    peer = Peer(Scope(release=release, storage=storage), 1, Network(Random(0)))
    peer.me.disk = History(files.restore() if storage == "fine" else Stored())
    for txn in files.records if storage == "coarse" else ():
        peer.me.disk.append(txn)
    threads.load_database(peer.me)
    return peer


def receive_trunc(peer, zxid):
    threads.become_learner(peer.me, 2)
    peer.me.phase = Phase.SYNCHRONIZATION
    learner.on_trunc(peer.me, 2, Trunc(zxid), peer)


def test_a_write_truncated_from_the_log_returns_from_the_snapshot_only_on_restart():
    peer = make_peer(Files(make_log(A, B), make_log(A, B), B.zxid), "3.9.5")
    me = peer.me
    receive_trunc(peer, A.zxid)
    me.phase = Phase.BROADCAST
    learner.leave_leader(me, peer)
    assert me.vote.zxid == A.zxid
    threads.crash(me)
    threads.start(me)
    assert me.vote.zxid == B.zxid


def test_trunc_refills_the_committed_log_with_the_records_after_the_snapshot():
    peer = make_peer(Files(make_log(A, B, C), make_log(A), A.zxid))
    receive_trunc(peer, B.zxid)
    assert peer.me.committed_log.value == (B,)


@pytest.mark.parametrize("storage", ["fine", "coarse"])
def test_a_server_with_duplicate_records_starts_with_the_highest_zxid(storage):
    me = make_peer(Files(make_log(A, B, C, B)), storage=storage).me
    assert me.vote.zxid == C.zxid


def test_fast_forward_reads_past_duplicate_records():
    me = make_peer(Files(make_log(A, B))).me
    threads.flush_to_disk(me, (C, B))
    threads.fast_forward(me)
    assert me.tree.zxid == C.zxid


@pytest.mark.parametrize("records", [(A, B, C, B, C), (A, B, B, C)])
def test_trunc_cuts_the_log_after_the_first_matching_record(records):
    peer = make_peer(Files(make_log(*records)))
    receive_trunc(peer, B.zxid)
    assert peer.me.disk.records == (A, B)
