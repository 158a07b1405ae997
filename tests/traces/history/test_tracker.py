"""The history tracker follows starts, elections and roles, and resets the state that rules attach to them."""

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
from zabcheck.traces.history.gaps import EvidenceGaps
from zabcheck.traces.history.server import State
from zabcheck.traces.history.tracker import HistoryTracker
from zabcheck.traces.results.inventory import ServerInventory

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


def track(*events) -> HistoryTracker:
    tracker = HistoryTracker("3.9.4", EvidenceGaps(), ServerInventory())
    for event in events:
        dispatch(tracker, event)
    return tracker


def test_tracks_an_activated_leader_without_affecting_other_servers() -> None:
    tracker = track(STARTED, ELECTION, LEADING, ACTIVATED)
    history = tracker.get(1)
    assert (history.last_role, history.role_event, history.activation) == ("leading", LEADING, ACTIVATED)
    assert (history.is_contiguous_since_start, history.is_serving) == (True, True)
    assert (tracker.get(2).current.state, tracker.get(2).is_contiguous_since_start) == (State.UNKNOWN, False)


@pytest.mark.parametrize(
    ("event", "state", "role", "is_contiguous"),
    [
        (LOOKING, State.ELECTING, "leading", True),
        (STARTED, State.STARTING, None, True),
        (LOG_GAP, State.UNKNOWN, None, False),
    ],
)
def test_looking_restart_and_log_gap_end_a_leadership(event, state, role, is_contiguous) -> None:
    history = track(STARTED, LEADING, ACTIVATED, event).get(1)
    assert (history.role_event, history.activation, history.find(RoleTaken)) == (None, None, LEADING)
    assert (history.current.state, history.last_role, history.is_contiguous_since_start) == (
        state,
        role,
        is_contiguous,
    )


def test_gap_in_another_track_ends_only_the_activation() -> None:
    history = track(STARTED, LEADING, ACTIVATED, DISK_GAP).get(1)
    assert (history.activation, history.is_serving) == (None, True)


@pytest.mark.parametrize(
    ("event", "found"),
    [(LEADING, None), (STARTED, None), (ElectionRestarted(**LOG), None), (LOG_GAP, ELECTION)],
)
def test_finds_an_event_unless_certain_others_follow_it(event, found) -> None:
    history = track(event, ELECTION, event).get(1)
    assert history.find(ElectionBegan, unless=(RoleTaken, Started, ElectionRestarted)) is found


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
