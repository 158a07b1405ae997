"""A running, connected quorum must recover and commit without a restart and without a healed partition."""

import pytest

from tests.checker.agreement import needs_core, verdicts
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check, require
from zabcheck.model import shipped
from zabcheck.model.zookeeper.protocol import commit, leader, learner, threads
from zabcheck.model.zookeeper.state.messages import Diff
from zabcheck.model.zookeeper.transitions import replication

pytestmark = [pytest.mark.slow, needs_core]

SMALL = {"election": "coarse", "discovery": "coarse"}
CRASH, PARTITION = SMALL, SMALL | {"crashes": 0, "partitions": 1}


def decide(name, bounds):
    return verdicts(check(shipped("failover"), bounds, Options(properties=(name,), cache=False)))[name]


@pytest.mark.parametrize("fault", [CRASH, PARTITION], ids=["crash", "partition"])
def test_a_commit_that_needs_every_server_violates_progress(monkeypatch, fault):
    monkeypatch.setattr(commit, "has_all_quorums", lambda me, proposal: proposal.acks == set(me.voters))
    assert decide("Progress", fault) == "violated"


@pytest.mark.parametrize("fault", [CRASH, PARTITION], ids=["crash", "partition"])
def test_the_unchanged_protocol_needs_no_repair(fault):
    assert ignore_vacuity(check(shipped("failover"), fault)) == "holds"


@pytest.mark.parametrize("refuse", [lambda: require(False), lambda: None], ids=["blocked", "dropped"])
def test_a_leader_must_accept_writes_while_a_follower_is_gone(monkeypatch, refuse):
    propose = leader.propose

    def propose_to_all(me, value, out):
        if len(me.list_learners(*leader.FORWARDING_STAGES)) < len(me.voters) - 1:
            refuse()
        else:
            propose(me, value, out)

    monkeypatch.setattr(leader, "propose", propose_to_all)
    assert decide("Progress", CRASH) == "violated"


@pytest.mark.parametrize("fault", [lambda: require(False), lambda: None], ids=["refuses", "stays down"])
@pytest.mark.parametrize(("servers", "name"), [(3, "Join"), (2, "Recovery")])
def test_a_stopped_server_must_be_able_to_start(monkeypatch, fault, servers, name):
    start = threads.start
    monkeypatch.setattr(threads, "start", lambda me: fault() if me.disk.zxid.epoch > 1 else start(me))
    assert decide(name, CRASH | {"servers": servers}) == "violated"


def test_a_restarted_server_must_catch_up(monkeypatch):
    start = threads.start

    def start_and_never_connect(me):
        start(me)
        me.deaf = True

    connect = learner.connect
    monkeypatch.setattr(threads, "start", start_and_never_connect)
    monkeypatch.setattr(learner, "connect", lambda me, out: None if me.deaf else connect(me, out))
    assert decide("CatchUp", CRASH | {"transactions": 0}) == "violated"


def test_a_server_cannot_exempt_itself_by_exiting(monkeypatch):
    def exit_if_behind(me, sender, packet, out):
        learner.on_diff(me, sender, packet, out)
        if packet.zxid.epoch > 1 and packet.zxid.counter:
            out.close(sender)
            threads.crash(me)

    monkeypatch.setitem(replication.PACKET_HANDLERS, Diff, exit_if_behind)
    assert decide("NoExit", CRASH) == "violated"
