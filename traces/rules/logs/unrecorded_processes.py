"""Detects a process that ran between two processes of a reference server, and whose log is not in the recording.

A server can run Apache ZooKeeper for a while on the same data directory. The numbers of its events then continue
without a gap, so only the votes that its peers received show the other process.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from typing import TYPE_CHECKING

from zabcheck.traces.event import Notified, Started
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.gaps import UnrecordedInterval
from zabcheck.traces.results.location import is_from_text_log

if TYPE_CHECKING:
    from zabcheck.traces.history.gaps import EvidenceGaps
    from zabcheck.traces.rules.base import EventHandlers

# A vote that arrives this soon after a process's last event may be from that process. A JVM takes longer to start.
IN_FLIGHT_SECONDS = 0.5


class UnrecordedProcessDetector:
    """Finds the restarts before which a peer received a LOOKING vote from the stopped server."""

    def __init__(self, gaps: EvidenceGaps) -> None:
        self._gaps = gaps
        # By sid: the times of a process's last event and of the next start.
        self._downtimes: dict[int, list[tuple[float, float]]] = defaultdict(list)
        self._votes: dict[int, list[Notified]] = defaultdict(list)  # by sender

    def get_handlers(self) -> EventHandlers:
        return {Started: self._on_started, Notified: self._on_notified}

    def _on_started(self, event: Started) -> None:
        """Record a restart. `lost_lines` judges the absent lines of a text log."""
        last = self._gaps.last_events.get(event.track)
        if last and last.wall is not None and event.wall is not None and not is_from_text_log(event):
            self._downtimes[event.server or 0].append((last.wall, event.wall))

    def _on_notified(self, event: Notified) -> None:
        if event.state == "looking" and event.sender != event.server and event.wall is not None:
            self._votes[event.sender].append(event)

    def finish(self) -> None:
        """Record each interval from the first such vote to the restart. The clocks must have been aligned."""
        for sid, downtimes in self._downtimes.items():
            times = sorted(self._gaps.convert_time(vote, sid) for vote in self._votes[sid])
            intervals = self._gaps.unrecorded[sid] = []
            for stop, restart in downtimes:
                index = bisect_left(times, stop + IN_FLIGHT_SECONDS)
                if index < len(times) and times[index] < restart:
                    # Its last messages may arrive after the restart.
                    intervals.append(UnrecordedInterval(times[index], restart + TOLERANCE_SECONDS))
