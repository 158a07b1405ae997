"""Detects a sampled log, from which lines are missing throughout rather than in one gap."""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.traces.event import (
    Activated,
    Base,
    ElectionBegan,
    Left,
    Looking,
    RoleTaken,
    Started,
    SyncReceived,
    UptodateReceived,
)

# The steps that can directly precede each step at INFO level. A reconfiguration changes roles without an election.
PREDECESSORS: dict[type[Base], tuple[type[Base], ...]] = {
    Looking: (Started, Left, RoleTaken, SyncReceived, UptodateReceived, Activated),
    ElectionBegan: (Looking, ElectionBegan),
    RoleTaken: (ElectionBegan, Looking, Left, RoleTaken),
    SyncReceived: (RoleTaken,),
    UptodateReceived: (RoleTaken, SyncReceived),
    Activated: (RoleTaken,),
}
STEP_EVENTS: tuple[type[Base], ...] = (Started, Left, *PREDECESSORS)
# A complete log may still lose a few lines, for example to an asynchronous appender.
MAX_SKIPPED_FRACTION = 0.1


@dataclass
class StepSequence:
    """Counts the steps of one server's elections and roles whose mandatory predecessor was not logged."""

    previous: type[Base] | None = None  # ``None`` at the start of the log and after a gap
    checked: int = 0
    skipped: int = 0

    @property
    def is_sampled(self) -> bool:
        return self.skipped > MAX_SKIPPED_FRACTION * self.checked

    def add(self, event: Base) -> None:
        """Append one of the `STEP_EVENTS`."""
        step = type(event)
        if self.previous is None and step not in (Started, Looking):
            return  # the other steps also appear in a log without INFO lines
        if step in PREDECESSORS and self.previous is not None:
            self.checked += 1
            self.skipped += self.previous not in PREDECESSORS[step]
        self.previous = step
