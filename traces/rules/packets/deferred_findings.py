"""Defers findings that rest on an absent packet until the capture proves that no frame was lost.

A lost frame only becomes apparent later, when the rest of its TCP stream cannot be parsed. So a packet counts as not
sent only once its stream has continued without a gap, or has ended. If any part of a capture is missing, whole
connections may be missing too, and all such findings in that capture are inconclusive.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING

from zabcheck.traces.results.details.anomalies import AnomalyKind, FindingDropped
from zabcheck.traces.results.details.doubts import CaptureLoss, CaptureLossCause

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import ValidationContext, Violation

MAX_DEFERRED_FINDINGS = 1000  # applies to pending and confirmed findings separately; further ones are dropped


@dataclass(eq=False)
class _PendingFinding:
    """A failed check, and the tracks that must continue without a gap before it is reported."""

    property_name: str
    violation: Violation
    awaited_tracks: set[str]


class DeferredFindings:
    """Failed checks that packet loss could still explain. They are not counted until `finish` reports them."""

    def __init__(self, context: ValidationContext) -> None:
        self._context = context
        # The dicts without values serve as ordered sets.
        self._pending: dict[_PendingFinding, None] = {}
        self._waiting_by_track: dict[str, dict[_PendingFinding, None]] = {}
        self._confirmed: list[_PendingFinding] = []
        self._loss_by_capture: dict[str, CaptureLoss] = {}

    def defer(self, property_name: str, violation: Violation, tracks: Iterable[str]) -> None:
        """Hold a failed check until each of ``tracks`` has made progress. Empty track names are ignored."""
        finding = _PendingFinding(property_name, violation, {track for track in tracks if track})
        if not finding.awaited_tracks:
            self._confirm(finding)
        elif len(self._pending) < MAX_DEFERRED_FINDINGS:
            self._pending[finding] = None
            for track in finding.awaited_tracks:
                self._waiting_by_track.setdefault(track, {})[finding] = None

    def on_track_progress(self, track: str) -> None:
        """Note that a track continued without a gap, and confirm the findings that waited only for that track."""
        for finding in self._waiting_by_track.pop(track, ()):
            finding.awaited_tracks.discard(track)
            if not finding.awaited_tracks:
                del self._pending[finding]
                self._confirm(finding)

    def on_track_loss(self, track: str, cause: CaptureLossCause = CaptureLossCause.FRAMES_MISSING) -> None:
        """Drop the findings that wait for a track with a gap, and add one anomaly per affected property."""
        if (capture := get_capture_name(track)) not in self._loss_by_capture:
            self._loss_by_capture[capture] = CaptureLoss(track, cause)
        flagged: set[str] = set()
        for finding in self._waiting_by_track.pop(track, ()):
            del self._pending[finding]
            for other in finding.awaited_tracks - {track}:
                del self._waiting_by_track[other][finding]
            name, violation = finding.property_name, finding.violation
            if name not in flagged:
                flagged.add(name)
                dropped = FindingDropped(name, violation.detail, cause)
                self._context.add_anomaly(AnomalyKind.UNDECIDED, dropped, *violation.events)

    def finish(self) -> None:
        """Report all remaining findings, as inconclusive if their capture has a gap anywhere."""
        for finding in (*self._confirmed, *self._pending):
            violation = finding.violation
            loss = self._loss_by_capture.get(get_capture_name(violation.events[-1].track))
            self._context.record_failure(
                finding.property_name, violation._replace(doubt=violation.doubt or loss)
            )
        self._pending.clear()
        self._waiting_by_track.clear()
        self._confirmed.clear()

    def _confirm(self, finding: _PendingFinding) -> None:
        """Queue a finding for `finish`, now that no gap in its awaited tracks can explain it."""
        if len(self._confirmed) < MAX_DEFERRED_FINDINGS:
            self._confirmed.append(finding)


@lru_cache(maxsize=256)
def get_capture_name(track: str) -> str:
    """Return the capture that a track belongs to: ``wire`` for ``wire/3/a-b``."""
    return track.split("/", 1)[0]
