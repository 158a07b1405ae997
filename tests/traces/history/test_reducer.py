"""The reducer turns a log into periods, leaves earlier histories unchanged, and bounds their size."""

from copy import deepcopy

import pytest

from zabcheck.traces.event import (
    Activated,
    Alarm,
    ElectionBegan,
    EpochSet,
    Exited,
    FirstProposal,
    Hex,
    Left,
    Looking,
    Missing,
    NewleaderReceived,
    Notified,
    RoleTaken,
    Started,
    SyncReceived,
    UptodateReceived,
)
from zabcheck.traces.history import reducer
from zabcheck.traces.history.server import ServerHistory, State


def vote(leader, sender=1, state="looking"):
    return Notified, {
        "sender": sender,
        "state": state,
        "leader": leader,
        "zxid": Hex(0),
        "epoch": Hex(0),
        "round": Hex(1),
    }


START, LEAVE, UPTODATE = (Started, {}), (Left, {}), (UptodateReceived, {})
ELECT = [(Looking, {}), (ElectionBegan, {"zxid": Hex(0)})]
SYNC = [(RoleTaken, {"role": "following"}), (SyncReceived, {"mode": "diff", "zxid": Hex(0)})]
JOIN = [*SYNC, (NewleaderReceived, {}), (EpochSet, {"epoch": Hex(2)}), UPTODATE]
PROPOSAL = FirstProposal, {"zxid": Hex(1 << 32 | 5)}


def reduce(*steps, release="3.9.4", history=None):
    """Apply one step per second."""
    history = history or ServerHistory(1)
    for seq, (kind, fields) in enumerate(steps):
        event = kind(track="s1/log", seq=seq, server=1, wall=float(seq), **fields)
        history = reducer.apply_event(history, event, release)
    return history


def test_lists_each_state_with_its_role_leader_and_epoch():
    lead = [(RoleTaken, {"role": "leading"}), (Activated, {"epoch": Hex(3)})]
    history = reduce(
        START, *ELECT, vote(3), *JOIN, LEAVE, *ELECT, *lead, (Exited, {}), *ELECT, (Missing, {"what": ""})
    )
    assert [(period.state.name, period.role, period.leader, period.epoch) for period in history.periods] == [
        ("UNKNOWN", None, None, None),
        ("STARTING", None, None, None),
        ("ELECTING", None, None, None),
        ("SYNCING", "following", 3, 2),
        ("SERVING", "following", 3, 2),
        ("ELECTING", None, None, None),
        ("SYNCING", "leading", 1, None),
        ("SERVING", "leading", 1, 3),
        ("STOPPED", None, None, None),
        ("UNKNOWN", None, None, None),
    ]


def test_leaves_the_earlier_history_unchanged():
    earlier = reduce(START, *ELECT, *SYNC, LEAVE)
    copy = deepcopy(earlier)
    assert reduce(*ELECT, *SYNC, LEAVE, *ELECT, vote(3), *JOIN, history=earlier) != earlier == copy


@pytest.mark.parametrize(
    ("votes", "leader"),
    [([vote(2), vote(3)], 3), ([vote(3, 3, "leading"), vote(1)], 3), ([vote(3, sender=3)], None), ([], None)],
    ids=["last own vote", "established leader", "vote of a peer", "no vote"],
)
def test_infers_the_leader_from_the_current_election_only(votes, leader):
    assert reduce(*ELECT, vote(2), *JOIN, LEAVE, *ELECT, *votes, *JOIN).current.leader == leader


@pytest.mark.parametrize(
    ("steps", "release", "state"),
    [
        ([SYNC[0], (SyncReceived, {"mode": "diff", **PROPOSAL[1]}), PROPOSAL], "3.9.4", State.SYNCING),
        ([*SYNC, PROPOSAL, (NewleaderReceived, {})], "3.9.4", State.SYNCING),
        ([*SYNC, PROPOSAL], "3.9.4", State.SERVING),
        (SYNC, "3.4.14", State.SERVING),
        ([LEAVE, PROPOSAL], "3.9.4", State.SERVING),
    ],
    ids=["proposal in a DIFF", "proposal before NEWLEADER", "later proposal", "release 3.4", "WARN level"],
)
def test_learner_may_serve_without_uptodate(steps, release, state):
    assert reduce(*steps, release=release).current.state is state


@pytest.mark.parametrize(
    ("stop", "state"), [((Exited, {}), State.STOPPED), ((Alarm, {"what": "log thread died"}), State.SERVING)]
)
def test_server_may_rejoin_at_once_after_its_log_thread_died_but_not_while_it_exits(stop, state):
    assert reduce(START, *ELECT, *SYNC, stop, UPTODATE).current.state is state


def test_server_with_a_full_disk_does_not_serve_by_receiving_a_diff():
    attempt = [LEAVE, *ELECT, SYNC[0], (SyncReceived, {"mode": "diff", **PROPOSAL[1]}), PROPOSAL]
    history = reduce(START, *ELECT, *JOIN, (Alarm, {"what": "log thread died"}), *attempt * 3)
    assert history.current.state is State.STOPPED
    assert {key.activity for key in history.errors} == {"stop", "join"}


def test_repeated_attempts_keep_the_start_of_the_outage_and_all_errors(monkeypatch):
    monkeypatch.setattr(reducer, "MAX_PERIODS", 40)
    served = [START, *ELECT, vote(3), *JOIN]
    history = reduce(*served, LEAVE, *[START, *ELECT, *SYNC, LEAVE] * 100)
    assert len(history.periods) < 40
    assert (history.last_served.leader, history.leaderless_since) == (3, len(served))
    assert [error.times for error in history.errors.values()] == [100]


@pytest.mark.parametrize(
    ("cycle", "is_sampled"),
    [
        ([*ELECT, *JOIN, LEAVE], False),
        ([ELECT[0], SYNC[0], UPTODATE], False),
        ([*ELECT, *JOIN[1:], LEAVE], True),
    ],
    ids=["complete", "no details", "no roles"],
)
def test_log_is_sampled_if_it_skips_states(cycle, is_sampled):
    assert reduce(START, *cycle * 3).is_sampled == is_sampled


@pytest.mark.parametrize(("complete_cycles", "is_sampled"), [(1, True), (10, False)])
def test_few_skipped_states_do_not_make_a_long_log_sampled(complete_cycles, is_sampled):
    complete, without_role = [*ELECT, *JOIN, LEAVE], [*ELECT, *JOIN[1:], LEAVE]
    assert reduce(START, *complete * complete_cycles, *without_role * 2).is_sampled == is_sampled
