"""Findings that rest on a packet that was not seen, held back until the capture proves that none was lost.

A capture may lose a frame, and it shows only later: the stream behind the lost frame cannot be read. So before it is
said that a packet did not come, the stream it belongs to must go on without a gap, or end. And if anything at all of a
capture is missing, whole connections may be: then what did not come is in doubt to the end.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import ValidationContext

MAX_DEFERRED_FINDINGS = 1000
"""Suspicions at one time; what exceeds them is not pursued."""


@dataclass
class _PendingFinding:
    """A finding to be, and the tracks that must go on before it is one."""

    finding: Finding
    awaited_tracks: set[str]


class DeferredFindings:
    """The findings that are held back."""

    def __init__(self, ledger: ValidationContext) -> None:
        self._context = ledger
        self._pending: list[_PendingFinding] = []
        self._confirmed: list[Finding] = []
        self._loss_by_capture: dict[str, str] = {}
        """by capture, what is missing of it"""

    def defer(self, finding: Finding, tracks: Iterable[str]) -> None:
        """Keep a finding back until ``tracks`` have gone on."""
        waits = {track for track in tracks if track}
        if not waits:
            self._confirm(finding)
        elif len(self._pending) < MAX_DEFERRED_FINDINGS:
            self._pending.append(_PendingFinding(finding, waits))

    def on_track_progress(self, track: str) -> None:
        """A track goes on: nothing was lost on it so far."""
        for each in self._pending:
            each.awaited_tracks.discard(track)
            if not each.awaited_tracks:
                self._confirm(each.finding)
        self._pending = [each for each in self._pending if each.awaited_tracks]

    def on_track_loss(self, track: str, why: str = "frames were not captured") -> None:
        """Something of a track was not captured, which may be what was not seen."""
        self._loss_by_capture.setdefault(get_capture_name(track), f"{track}: {why}")
        told: set[str] = set()
        for each in self._pending:
            name = each.finding.property
            if track in each.awaited_tracks and name not in told:
                told.add(name)
                text = f"{name} is not decided, because {why}: {each.finding.observed}"
                self._context.add_anomaly("undecided", text, *each.finding.events)
        self._pending = [each for each in self._pending if track not in each.awaited_tracks]

    def finish(self) -> None:
        """Nothing more comes: what waits has nothing to wait for."""
        for found in [*self._confirmed, *(each.finding for each in self._pending)]:
            lost = (
                self._loss_by_capture.get(get_capture_name(found.events[-1].track)) if found.events else None
            )
            self._context.check_counts[found.property] += 1
            self._context.add_finding(replace(found, doubt=found.doubt or lost))
        self._pending.clear()
        self._confirmed.clear()

    def _confirm(self, found: Finding) -> None:
        if len(self._confirmed) < MAX_DEFERRED_FINDINGS:
            self._confirmed.append(found)


def get_capture_name(track: str) -> str:
    """The capture of a track: ``wire`` of ``wire/3/a-b``."""
    return track.split("/", 1)[0]
