"""Detects a process that ran between two processes of a reference server, and that its event file lacks.

A server can run Apache ZooKeeper for a while on the same data directory. The numbers of its events then continue
without a gap, so only the votes that its peers received show the other process.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator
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
        # By sender, vote and receiver. A server receives its own votes when it sends them.
        self._votes: dict[int, dict[Hashable, dict[int | None, list[Notified]]]] = defaultdict(dict)

    def get_handlers(self) -> EventHandlers:
        return {Started: self._on_started, Notified: self._on_notified}

    def _on_started(self, event: Started) -> None:
        """Record a restart. `lost_lines` judges the absent lines of a text log."""
        last = self._gaps.last_events.get(event.track)
        if last and last.wall is not None and event.wall is not None and not is_from_text_log(event):
            self._downtimes[event.server or 0].append((last.wall, event.wall))

    def _on_notified(self, event: Notified) -> None:
        if event.state == "looking" and event.wall is not None:
            vote = event.round, event.leader, event.zxid, event.epoch
            self._votes[event.sender].setdefault(vote, {}).setdefault(event.server, []).append(event)

    def finish(self) -> None:
        """Record each interval from the first such vote to the restart. The clocks must have been aligned."""
        for sid, downtimes in self._downtimes.items():
            intervals = self._gaps.unrecorded[sid] = []
            for stop, restart in downtimes:
                if times := list(self._find_unrecorded_votes(sid, stop + IN_FLIGHT_SECONDS, restart)):
                    # Its last messages may arrive after the restart.
                    intervals.append(UnrecordedInterval(min(times), restart + TOLERANCE_SECONDS))

    def _find_unrecorded_votes(self, sid: int, start: float, end: float) -> Iterator[float]:
        """Yield the times in a range at which a peer received a vote that no recorded process explains.

        Small clock offsets are not corrected, so a recorded vote can appear in the range. If another process had sent
        the same vote, the peer would have received it outside the range too.
        """
        for by_receiver in self._votes[sid].values():
            sent = [vote.wall or 0.0 for vote in by_receiver.get(sid, ())]
            for votes in by_receiver.values():
                times = [self._gaps.convert_time(vote, sid) for vote in votes]
                inside = [time for time in times if start <= time < end]
                if inside != times or all(abs(time - times[0]) > TOLERANCE_SECONDS for time in sent):
                    yield from inside
