"""Emits the events of a log in order, although some are completed only by a later line."""

from typing import TYPE_CHECKING, Any

from zabcheck.traces.event import (
    Applied,
    Base,
    Event,
    RoleTaken,
    Started,
)
from zabcheck.traces.readers.logs.incarnation import Incarnation

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex, RoleName
    from zabcheck.traces.readers.logs.lines import LogLine
    from zabcheck.traces.track import Track

# Events held back while the lines of a process start are incomplete.
MAX_DEFERRED_EVENTS = 100


class EventEmitter:
    """The output of the log parser, with the events that are pending until a later line completes them."""

    def __init__(self, track: Track) -> None:
        self.track = track
        self.incarnation = Incarnation()
        self.output: list[Event] = []
        # The line and release of a `Started` event. The release is logged later.
        self.pending_start: tuple[LogLine, str | None] | None = None
        # Events that must follow the pending `Started` event, each with its line and fields.
        self.deferred: list[tuple[type[Base], LogLine, dict[str, Any]]] = []
        # The line and role of a `RoleTaken` event. The leader is logged later, if at all.
        self.pending_role: tuple[LogLine, RoleName] | None = None
        # The line and zxid of an `Applied` event. The digest is logged later, if at all.
        self.pending_apply: tuple[LogLine, Hex] | None = None

    def flush(self) -> list[Event]:
        """Return the pending events, without waiting for the lines that would complete them."""
        self.output = []
        self.emit_pending()
        return self.output

    def emit(self, kind: type[Base], line: LogLine, **fields: Any) -> None:
        """Append an event to the output, after the pending events that must precede it."""
        self.emit_pending_start()
        self.emit_pending_role()
        if self.pending_apply and self.pending_apply[0].thread == line.thread:
            self.emit_pending_apply()
        self.output.append(self.track.create_event(kind, line.location, wall=line.wall, **fields))  # type: ignore[arg-type]

    def emit_after_start(self, kind: type[Base], line: LogLine, **fields: Any) -> None:
        """Emit an event that may occur between the lines of a process start, without completing `Started` early."""
        if self.pending_start and len(self.deferred) < MAX_DEFERRED_EVENTS:
            self.deferred.append((kind, line, fields))
        else:
            self.emit(kind, line, **fields)

    def emit_pending(self) -> None:
        """Append all pending events to the output."""
        self.emit_pending_start()
        self.emit_pending_role()
        self.emit_pending_apply()

    def emit_pending_start(self) -> None:
        """Emit the pending `Started` event, if any."""
        if self.pending_start:
            (line, release), self.pending_start = self.pending_start, None
            self.emit(Started, line, release=release)
            deferred, self.deferred = self.deferred, []
            for kind, later_line, fields in deferred:
                self.emit(kind, later_line, **fields)

    def emit_pending_role(self) -> None:
        """Emit the pending `RoleTaken` event, if any."""
        if self.pending_role:
            (line, role), self.pending_role = self.pending_role, None
            self.emit(RoleTaken, line, role=role, leader=self.incarnation.elected_leader)

    def emit_pending_apply(self) -> None:
        """Emit the pending `Applied` event, if any, without a digest."""
        if self.pending_apply:
            (line, zxid), self.pending_apply = self.pending_apply, None
            self.emit(Applied, line, zxid=zxid)
