"""The order in which a server's main thread logs the steps of its elections and roles."""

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
STEP_EVENTS: tuple[type[Base], ...] = (
    Started,
    *(step for step in PREDECESSORS if step not in (*NON_ADVANCING_EVENTS, NewleaderReceived)),
)
# A log without these steps, as when one logger is silenced, still shows every change of state.
DETAIL_STEPS = (ElectionBegan, SyncReceived, NewleaderReceived, Left)


def _list_lenient_predecessors(step: type[Base]) -> set[type[Base]]:
    """Return the steps that may precede a step if any `DETAIL_STEPS` between them are missing."""
    allowed = list(PREDECESSORS[step])
    for other in allowed:
        if other in DETAIL_STEPS:
            allowed += set(PREDECESSORS[other]).difference(allowed, {step})
    return {*allowed, step} if step in DETAIL_STEPS else set(allowed)


# A step that follows any other one shows that the log skips a state. `Left` is also logged at WARN level.
LENIENT_PREDECESSORS = {
    step: _list_lenient_predecessors(step) for step in STEP_EVENTS if step not in (Started, Left)
}
