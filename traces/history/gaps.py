"""The account of the evidence that a recording lacks."""

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.details.doubts import (
    LogEndsEarlier,
    LogStartsLater,
    NoServerLog,
    UnrecordedProcess,
)
from zabcheck.traces.track import is_log_track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.details.doubts import Doubt


class UnrecordedInterval(NamedTuple):
    """A time, on a server's clock, in which it ran a process that its log lacks."""

    start: float
    end: float


class EvidenceGaps:
    """The known and possible gaps in a recording, and the extent of each track."""

    def __init__(self) -> None:
        # Keyed by source ("log", "disk", "wire", "client") and sid. The sid None stands for the whole source.
        self._known: dict[tuple[str, int | None], Doubt] = {}
        # By sid: the first place where a log may lack lines, although no reader reported a gap.
        self.possible_in_logs: dict[int, Doubt] = {}
        self.unrecorded: dict[int, list[UnrecordedInterval]] = {}  # by sid; set after the last event
        self.first_events: dict[str, Base] = {}  # by track
        self.last_events: dict[str, Base] = {}  # by track
        self.log_tracks: dict[int | None, str] = {}  # by sid
        # By two sids: the second server's log clock minus the first's, in seconds. Set after the last event.
        self.clock_offsets: dict[int, dict[int, float]] = {}

    def add(self, source: str, server: int | None, doubt: Doubt) -> None:
        """Record a known gap, unless the server's source already has one."""
        self._known.setdefault((source, server), doubt)

    def find(self, source: str, *servers: int | None) -> Doubt | None:
        """Return a gap in a source (such as ``"log"``) of these servers or of the whole recording, if there is one."""
        for server in (*servers, None):
            if gap := self._known.get((source, server)):
                return gap
        return None

    def get_log_span(self, server: int) -> tuple[float | None, float | None]:
        """Return the times of the first and last event in a server's log, on its own clock."""
        track = self.log_tracks.get(server, "")
        first, last = self.first_events.get(track), self.last_events.get(track)
        return first.wall if first else None, last.wall if last else None

    def explain_outside_log(self, server: int, event: Base) -> Doubt | None:
        """Return a doubt if the server's log may have a gap, or does not span the time of the event.

        Clocks are not trusted, so they can explain a finding but never establish one.
        """
        if server not in self.log_tracks:
            return NoServerLog(server)
        if server in self.possible_in_logs or event.wall is None:
            return self.possible_in_logs.get(server)
        time = self.convert_time(event, server)
        start, end = self.get_log_span(server)
        if end is not None and end < time:
            return LogEndsEarlier(server, event.at)
        if start is not None and start > time:
            return LogStartsLater(server, event.at)
        return self.find_unrecorded_process(server, time, time)

    def find_unrecorded_process(self, server: int, start: float, end: float) -> Doubt | None:
        """Return a doubt if a process that the server's log lacks ran between two times on its clock."""
        intervals = self.unrecorded.get(server, ())
        is_running = any(each.start <= end and start <= each.end for each in intervals)
        return UnrecordedProcess(server) if is_running else None

    def convert_time(self, event: Base, server: int) -> float:
        """Return the time of an event on a server's clock."""
        offsets = self.clock_offsets.get(event.server or 0, {}) if is_log_track(event.track) else {}
        return (event.wall or 0.0) + offsets.get(server, 0.0)
