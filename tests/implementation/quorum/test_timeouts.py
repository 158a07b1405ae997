"""Election and phase timeouts, with simulated time."""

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
def timeouts() -> Timeouts:
    return Timeouts(tick_seconds=2.0, init_limit=10, sync_limit=5)


def test_notification_interval_backs_off_exponentially(me: Server, timeouts: Timeouts) -> None:
    now = 100.0
    timeouts.observe_state(me, now)
    waits = []
    for _ in range(12):
        deadline = timeouts.get_election_deadline(me)
        waits.append(round(deadline - now, 3))
        now = deadline
        timeouts.back_off(now)
    assert waits[:4] == [
        MIN_NOTIFICATION_INTERVAL,
        2 * MIN_NOTIFICATION_INTERVAL,
        4 * MIN_NOTIFICATION_INTERVAL,
        8 * MIN_NOTIFICATION_INTERVAL,
    ]
    assert waits[-1] == MAX_NOTIFICATION_INTERVAL


def test_new_election_resets_notification_interval(me: Server, timeouts: Timeouts) -> None:
    timeouts.observe_state(me, 0.0)
    timeouts.back_off(1.0)
    me.role, me.phase = Role.FOLLOWING, Phase.DISCOVERY
    timeouts.observe_state(me, 2.0)
    me.role, me.phase = Role.LOOKING, Phase.ELECTION
    timeouts.observe_state(me, 5.0)
    assert timeouts.get_election_deadline(me) == 5.0 + MIN_NOTIFICATION_INTERVAL


def test_received_vote_restarts_finalize_wait(me: Server, timeouts: Timeouts) -> None:
    timeouts.observe_state(me, 0.0)
    me.finalizing = True
    timeouts.on_vote_received(0.15)
    assert timeouts.get_election_deadline(me) == 0.15 + FINALIZE_WAIT


def test_init_limit_applies_to_each_phase_before_broadcast(me: Server, timeouts: Timeouts) -> None:
    me.role, me.phase = Role.FOLLOWING, Phase.DISCOVERY
    timeouts.observe_state(me, 10.0)
    assert not timeouts.has_exceeded_init_limit(me, 29.0)
    assert timeouts.has_exceeded_init_limit(me, 31.0)
    me.phase = Phase.SYNCHRONIZATION
    timeouts.observe_state(me, 31.0)
    assert not timeouts.has_exceeded_init_limit(me, 40.0)
    me.phase = Phase.BROADCAST
    timeouts.observe_state(me, 41.0)
    assert not timeouts.has_exceeded_init_limit(me, 1e6)
