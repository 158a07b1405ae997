"""The order in which a server's main thread logs the steps of its elections and roles."""

from __future__ import annotations

from functools import cache

from zabcheck.traces.event import (
    Activated,
    Base,
    ElectionBegan,
    FirstProposal,
    Left,
    Looking,
    NewleaderReceived,
    RoleTaken,
    Started,
    SyncReceived,
    UptodateReceived,
    VoteTimeout,
)

# The events that a server's main thread logs, each with those that may directly precede it.
PREDECESSORS: dict[type[Base], tuple[type[Base], ...]] = {
    Looking: (Started, Left, ElectionBegan),
    ElectionBegan: (Looking,),
    VoteTimeout: (ElectionBegan,),
    # A reconfiguration can assign a new role without an election. Two roles in a row contradict each other.
    RoleTaken: (ElectionBegan, Left, RoleTaken),
    SyncReceived: (RoleTaken,),
    NewleaderReceived: (SyncReceived, NewleaderReceived),
    UptodateReceived: (SyncReceived, NewleaderReceived),
    FirstProposal: (SyncReceived, NewleaderReceived, UptodateReceived),
    Activated: (RoleTaken,),
    Left: (RoleTaken, SyncReceived, NewleaderReceived, UptodateReceived, Activated),
}
# These events repeat, or occur at several points, so they are never a predecessor.
NON_ADVANCING_EVENTS = (VoteTimeout, FirstProposal)
# The steps that show whether a log is sampled. A NEWLEADER out of order may be a protocol violation instead.
STEP_EVENTS = (
    Started,
    *(step for step in PREDECESSORS if step not in (*NON_ADVANCING_EVENTS, NewleaderReceived)),
)
# A log without these steps, as when one logger is silenced, still shows every change of state.
DETAIL_STEPS = (ElectionBegan, SyncReceived, NewleaderReceived, Left)


@cache
def skips_state(previous: type[Base], step: type[Base]) -> bool:
    """Return whether more than `DETAIL_STEPS` is missing between two consecutive steps of a log."""
    allowed = list(PREDECESSORS[step])
    if previous is step:
        return step not in (*allowed, *DETAIL_STEPS)
    for other in allowed:
        if other in DETAIL_STEPS:
            allowed += set(PREDECESSORS[other]).difference(allowed)
    return previous not in allowed
