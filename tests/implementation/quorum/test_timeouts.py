"""The patience of a server, with a clock that the test moves."""

from __future__ import annotations

import pytest

from tests.implementation.group import ensemble
from zabcheck.implementation.quorum.timeouts import (
    FINALIZE_WAIT,
    MAX_NOTIFICATION_INTERVAL,
    MIN_NOTIFICATION_INTERVAL,
    Timeouts,
)
from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase, Server


@pytest.fixture
def me() -> Server:
    return new_server(ensemble(3), 1)


@pytest.fixture
def patience() -> Timeouts:
    return Timeouts(tick_seconds=2.0, init_limit=10, sync_limit=5)


def test_votes_are_sent_again_ever_more_slowly(me: Server, patience: Timeouts) -> None:
    now = 100.0
    patience.observe_state(me, now)
    waits = []
    for _ in range(12):
        over = patience.get_election_deadline(me)
        waits.append(round(over - now, 3))
        now = over
        patience.back_off(now)
    assert waits[:4] == [
        MIN_NOTIFICATION_INTERVAL,
        2 * MIN_NOTIFICATION_INTERVAL,
        4 * MIN_NOTIFICATION_INTERVAL,
        8 * MIN_NOTIFICATION_INTERVAL,
    ]
    assert waits[-1] == MAX_NOTIFICATION_INTERVAL


def test_a_new_election_begins_fast(me: Server, patience: Timeouts) -> None:
    patience.observe_state(me, 0.0)
    patience.back_off(1.0)
    me.role, me.phase = Role.FOLLOWING, Phase.DISCOVERY
    patience.observe_state(me, 2.0)
    me.role, me.phase = Role.LOOKING, Phase.ELECTION
    patience.observe_state(me, 5.0)
    assert patience.get_election_deadline(me) == 5.0 + MIN_NOTIFICATION_INTERVAL


def test_a_vote_that_comes_is_waited_on(me: Server, patience: Timeouts) -> None:
    patience.observe_state(me, 0.0)
    me.finalizing = True
    patience.on_vote_received(0.15)
    assert patience.get_election_deadline(me) == 0.15 + FINALIZE_WAIT


def test_a_phase_before_broadcast_is_not_waited_in_for_ever(me: Server, patience: Timeouts) -> None:
    me.role, me.phase = Role.FOLLOWING, Phase.DISCOVERY
    patience.observe_state(me, 10.0)
    assert not patience.has_exceeded_init_limit(me, 29.0)
    assert patience.has_exceeded_init_limit(me, 31.0)
    me.phase = Phase.SYNCHRONIZATION
    patience.observe_state(me, 31.0)
    assert not patience.has_exceeded_init_limit(me, 40.0)
    me.phase = Phase.BROADCAST
    patience.observe_state(me, 41.0)
    assert not patience.has_exceeded_init_limit(me, 1e6)
