"""The role tracker follows starts, elections and roles, and resets the state that rules attach to them."""

from __future__ import annotations

import pytest

from zabcheck.traces.event import (
    Activated,
    ElectionBegan,
    ElectionRestarted,
    Hex,
    Looking,
    Missing,
    RoleTaken,
    Started,
)
from zabcheck.traces.rules.role_tracker import RoleTracker

LOG = {"track": "s1/log", "seq": 0, "server": 1}
STARTED = Started(**LOG)
ELECTION = ElectionBegan(**LOG, zxid=Hex(0))
LEADING = RoleTaken(**LOG, role="leading")
ACTIVATED = Activated(**LOG, epoch=Hex(1))
LOOKING = Looking(**LOG)
LOG_GAP = Missing(**LOG, what="rotated away")
DISK_GAP = Missing(track="s1/disk", seq=0, server=1, what="deleted")


def dispatch(tracker, event) -> None:
    """Call the event's handler, as the validator does."""
    tracker.get_handlers()[type(event)](event)


def track(*events) -> RoleTracker:
    tracker = RoleTracker()
    for event in events:
        dispatch(tracker, event)
    return tracker


def test_tracks_an_activated_leader_without_affecting_other_servers() -> None:
    tracker = track(STARTED, ELECTION, LEADING, ACTIVATED)
    state = tracker.get(1)
    assert (state.role, state.role_event, state.activation) == ("leading", LEADING, ACTIVATED)
    assert (state.start_seen, state.is_in_role, state.is_electing) == (True, True, False)
    assert (tracker.get(2).role, tracker.get(2).start_seen) == ("starting", False)


@pytest.mark.parametrize(
    ("event", "role", "role_event", "start_seen"),
    [
        (LOOKING, "leading", None, True),
        (STARTED, "starting", None, True),
        (LOG_GAP, "leading", LEADING, False),
    ],
)
def test_looking_restart_and_log_gap_end_a_leadership(event, role, role_event, start_seen) -> None:
    state = track(STARTED, LEADING, ACTIVATED, event).get(1)
    assert (state.is_in_role, state.activation, state.last_elected_role) == (False, None, "leading")
    assert (state.role, state.role_event, state.start_seen) == (role, role_event, start_seen)


@pytest.mark.parametrize(
    ("event", "is_electing"),
    [(LEADING, False), (STARTED, False), (ElectionRestarted(**LOG), False), (LOG_GAP, True)],
)
def test_election_ends_with_a_role_or_restart(event, is_electing) -> None:
    assert track(ELECTION, event).get(1).is_electing == is_electing


@pytest.mark.parametrize(
    ("event", "kept"),
    [
        (STARTED, (False, False)),
        (LOG_GAP, (False, False)),
        (LEADING, (True, False)),
        (LOOKING, (True, True)),
        (DISK_GAP, (True, True)),
    ],
)
def test_resets_incarnation_state_and_role_state(event, kept) -> None:
    tracker = track(STARTED)
    states = tracker.create_incarnation_state(lambda _: []), tracker.create_role_state(lambda _: [])
    for state in states:
        state.get(1).append("data")
        state.get(2).append("data")
    dispatch(tracker, event)
    assert tuple(bool(state.get(1)) for state in states) == kept
    assert all(state.get(2) for state in states)
