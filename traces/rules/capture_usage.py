"""Tracks which packet captures could be decoded, so that an unusable one is not mistaken for a clean one.

A capture with only TLS connections gets a note, and does not change the status.
"""

import re
from typing import TYPE_CHECKING

from zabcheck.traces.event import Ballot, Missing, Sent, Unrecognised
from zabcheck.traces.results.location import parse_event_location
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

# The track of a capture as a whole. Its connections have tracks below it.
CAPTURE_TRACK_PATTERN = re.compile("wire([0-9]{0,9})")
MAX_GAPS = 100


class CaptureUsageRule(Rule):
    """Records the captures that contain packets between servers, and those with frames that were not decoded."""

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._packet_tracks: set[str] = set()
        self._gaps: list[Missing] = []
        self._encrypted: list[Unrecognised] = []

    def get_handlers(self) -> EventHandlers:
        return {
            Sent: self._on_packet,
            Ballot: self._on_packet,
            Missing: self._on_missing,
            Unrecognised: self._on_unrecognised,
        }

    def _on_packet(self, event: Sent | Ballot) -> None:
        self._packet_tracks.add(event.track)

    def _on_missing(self, event: Missing) -> None:
        if CAPTURE_TRACK_PATTERN.fullmatch(event.track) and len(self._gaps) < MAX_GAPS:
            self._gaps.append(event)

    def _on_unrecognised(self, event: Unrecognised) -> None:
        if CAPTURE_TRACK_PATTERN.fullmatch(event.track) and len(self._encrypted) < MAX_GAPS:
            self._encrypted.append(event)

    def list_remarks(self) -> list[str]:
        return [f"{event.at} was not checked, because it is encrypted with TLS" for event in self._encrypted]

    def find_unused_captures(self, count: int) -> list[int]:
        """Return the indices of those of ``count`` captures that yielded no packet, no gap and no TLS connection."""
        tracks = (*self._packet_tracks, *(event.track for event in (*self._gaps, *self._encrypted)))
        used = {int(match[1] or 0) for track in tracks if (match := CAPTURE_TRACK_PATTERN.match(track))}
        return [index for index in range(count) if index not in used]

    def list_problems(self) -> list[Problem]:
        return [
            Problem(ProblemKind.UNUSABLE_FILE, detail=gap.what, at=parse_event_location(gap.at).file)
            for gap in self._gaps
        ]
