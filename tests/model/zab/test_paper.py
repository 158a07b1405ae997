"""One test per step of the Zab paper: f.1.2 is the follower's second step in phase 1."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker.dsl.primitives import NotEnabled
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zab.history import LogEntry
from zabcheck.model.zab.messages import (
    Ack,
    Ackepoch,
    Ackld,
    Cepoch,
    Commit,
    Commitld,
    Newepoch,
    Newleader,
    Propose,
)
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from collections.abc import Callable


def make_log(*txns: tuple[int, int]) -> tuple[LogEntry, ...]:
    """Build a log from (epoch, counter) pairs, using each counter as the value."""
    return tuple(LogEntry(Txn(Zxid(epoch, counter), counter), frozenset()) for epoch, counter in txns)


def test_f_1_1_follower_sends_its_accepted_epoch(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab[2].accepted_epoch = 4
    zab.lead(1, 2)
    assert zab.messages(1, 2) == (Cepoch(4),)


def test_l_1_1_new_epoch_exceeds_those_of_a_quorum(ensemble: Callable[..., Any]) -> None:
    zab = ensemble(5)
    zab[2].accepted_epoch, zab[3].accepted_epoch = 4, 2
    zab.lead(1, 2, 3)
    zab.deliver(1, 3, "Cepoch")
    assert zab[1].accepted_epoch == 0
    zab.deliver(1, 2, "Cepoch")
    assert zab[1].accepted_epoch == 5
    assert zab.messages(2, 1) == zab.messages(3, 1) == (Newepoch(5),)


def test_f_1_2_a_follower_accepts_a_later_epoch_and_reports(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab[2].current_epoch = zab[2].accepted_epoch = 3
    zab[2].history.value = make_log((3, 1))
    zab.lead(1, 2)
    zab.deliver(1, 2, "Cepoch")
    zab.deliver(2, 1, "Newepoch")
    assert zab[2].accepted_epoch == 4
    assert zab.messages(1, 2) == (Ackepoch(3, make_log((3, 1))),)


def test_f_1_2_follower_with_a_later_accepted_epoch_leaves(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.lead(1, 2)
    zab.deliver(1, 2, "Cepoch")
    zab[2].accepted_epoch = 7
    zab.deliver(2, 1, "Newepoch")
    assert (zab[2].role, zab[2].leader, zab[2].accepted_epoch) == (Role.LOOKING, None, 7)
    assert not zab[1].peers[zab.id(2)].learner


@pytest.mark.parametrize(
    ("leader_state", "follower_state", "chosen"),
    [
        pytest.param((1, [(1, 1), (1, 2)]), (2, [(1, 1)]), [(1, 1)], id="the later epoch wins"),
        pytest.param((1, [(1, 1)]), (1, [(1, 1), (1, 2)]), [(1, 1), (1, 2)], id="then the higher zxid"),
        pytest.param((2, [(2, 1)]), (1, [(1, 1), (1, 2)]), [(2, 1)], id="it may be the leader's own"),
    ],
)
def test_l_1_2_the_leader_chooses_the_most_recent_history(
    ensemble: Callable[..., Any], leader_state: Any, follower_state: Any, chosen: Any
) -> None:
    zab = ensemble()
    for number, (epoch, txns) in ((1, leader_state), (2, follower_state)):
        zab[number].accepted_epoch = zab[number].current_epoch = epoch
        zab[number].history.value = make_log(*txns)
    zab.lead(1, 2)
    for receiver, sender, kind in ((1, 2, "Cepoch"), (2, 1, "Newepoch"), (1, 2, "Ackepoch")):
        zab.deliver(receiver, sender, kind)
    assert zab[1].history.txns == tuple(entry.txn for entry in make_log(*chosen))
    assert (zab[1].current_epoch, zab[1].phase) == (
        3 if 2 in (leader_state[0], follower_state[0]) else 2,
        Phase.SYNCHRONIZATION,
    )


def test_l_2_1_newleader_goes_to_followers_that_sent_ackepoch(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab[1].history.value = make_log((1, 1))
    zab.lead(1, 2, 3)
    for receiver, sender, kind in (
        (1, 2, "Cepoch"),
        (1, 3, "Cepoch"),
        (2, 1, "Newepoch"),
        (1, 2, "Ackepoch"),
    ):
        zab.deliver(receiver, sender, kind)
    (newleader,) = zab.messages(2, 1)
    assert isinstance(newleader, Newleader)
    assert (newleader.epoch, newleader.history) == (1, zab[1].history.value)
    assert zab.messages(3, 1) == (Newepoch(1),)


def test_f_2_1_a_follower_replaces_its_history_and_acknowledges(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    for number, txns in ((1, [(2, 1)]), (2, [(1, 1), (1, 2)])):
        zab[number].history.value = make_log(*txns)
        zab[number].accepted_epoch = zab[number].current_epoch = txns[0][0]
    zab.lead(1, 2)
    for receiver, sender, kind in ((1, 2, "Cepoch"), (2, 1, "Newepoch"), (1, 2, "Ackepoch")):
        zab.deliver(receiver, sender, kind)
    zab.deliver(2, 1, "Newleader")
    assert zab.log(2) == ["2.1=1"]
    assert zab[2].current_epoch == 3
    assert zab.messages(1, 2) == (Ackld(Zxid(2, 1)),)


def test_f_2_1_a_follower_that_promised_another_epoch_leaves(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.lead(1, 2)
    for receiver, sender, kind in ((1, 2, "Cepoch"), (2, 1, "Newepoch"), (1, 2, "Ackepoch")):
        zab.deliver(receiver, sender, kind)
    zab[2].accepted_epoch = 2
    zab.deliver(2, 1, "Newleader")
    assert (zab[2].role, zab[2].current_epoch) == (Role.LOOKING, 0)


def test_l_2_2_a_quorum_of_acknowledgements_establishes_the_epoch(ensemble: Callable[..., Any]) -> None:
    zab = ensemble(5)
    zab[1].history.value = make_log((1, 1))
    zab.lead(1, 2, 3)
    for number in (2, 3):
        zab.deliver(1, number, "Cepoch")
    for number in (2, 3):
        zab.deliver(number, 1, "Newepoch")
        zab.deliver(1, number, "Ackepoch")
    for number in (2, 3):
        zab.deliver(number, 1, "Newleader")
    zab.deliver(1, 2, "Ackld")
    assert zab[1].phase is Phase.SYNCHRONIZATION
    zab.deliver(1, 3, "Ackld")
    assert (zab[1].phase, zab[1].last_committed.index) == (Phase.BROADCAST, 1)
    assert zab.messages(2, 1) == zab.messages(3, 1) == (Commitld(Zxid(1, 1)),)


def test_f_2_2_a_follower_delivers_the_initial_history(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab[1].history.value = make_log((1, 1), (1, 2))
    zab.establish(1, 2)
    assert (zab[2].phase, zab[2].last_committed.index) == (Phase.BROADCAST, 2)


def test_l_3_1_proposals_go_out_in_the_order_of_their_zxids(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.establish(1, 2)
    for _ in range(2):
        zab.do("leader_process_request", 1)
    for _ in range(2):
        zab.do("leader_broadcast_propose", 1)
    assert zab.messages(2, 1) == (Propose(Txn(Zxid(1, 1), 0)), Propose(Txn(Zxid(1, 2), 1)))
    with pytest.raises(NotEnabled):
        zab.do("leader_broadcast_propose", 1)


def test_f_3_2_a_follower_logs_a_proposal_then_acknowledges_it(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.establish(1, 2)
    zab.do("leader_process_request", 1)
    zab.do("leader_broadcast_propose", 1)
    zab.deliver(2, 1, "Propose")
    assert zab.log(2) == ["1.1=0"]
    assert zab.messages(1, 2) == (Ack(Zxid(1, 1)),)


def test_l_3_2_a_quorum_of_acknowledgements_commits(ensemble: Callable[..., Any]) -> None:
    zab = ensemble(5)
    zab.establish(1, 2, 3, 4)
    zab.do("leader_process_request", 1)
    zab.do("leader_broadcast_propose", 1)
    for number in (2, 3):
        zab.deliver(number, 1, "Propose")
    zab.deliver(1, 2, "Ack")
    assert zab[1].last_committed.index == 0
    zab.deliver(1, 3, "Ack")
    assert zab[1].last_committed.index == 1
    assert zab.messages(2, 1) == (Commit(Zxid(1, 1)),)


def test_f_3_3_follower_delivers_commits_in_order(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.establish(1, 2)
    for _ in range(2):
        zab.do("leader_process_request", 1)
        zab.do("leader_broadcast_propose", 1)
    zab.deliver_all()
    assert zab[1].last_committed == zab[2].last_committed
    assert zab[2].last_committed.index == 2


def test_l_3_3_late_joiner_gets_the_epoch_and_the_current_log(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.establish(1, 2)
    zab.do("leader_process_request", 1)
    zab.join(1, 3)
    zab.deliver(1, 3, "Cepoch")
    assert zab.messages(3, 1) == (Newepoch(1),)
    zab.deliver(3, 1, "Newepoch")
    zab.deliver(1, 3, "Ackepoch")
    zab.deliver(3, 1, "Newleader")
    assert zab.log(3) == zab.log(1) == ["1.1=0"]


def test_l_3_4_late_joiner_delivers_past_and_future_commits(ensemble: Callable[..., Any]) -> None:
    zab = ensemble()
    zab.establish(1, 2)
    zab.do("leader_process_request", 1)
    zab.do("leader_broadcast_propose", 1)
    zab.deliver_all()
    zab.join(1, 3)
    zab.deliver_all()
    assert (zab[3].phase, zab[3].last_committed.index) == (Phase.BROADCAST, 1)
    zab.do("leader_process_request", 1)
    zab.do("leader_broadcast_propose", 1)
    zab.deliver_all()
    assert zab.log(3) == ["1.1=0", "1.2=1"]
    assert zab[3].last_committed.index == 2
