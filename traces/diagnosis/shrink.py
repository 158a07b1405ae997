"""The smallest set of events that shows a violation: what is left when no event can be left out."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

MAX_SHRUNK_FINDINGS = 20
"""Findings that are minimised; one is enough to begin with, and the others tend to have the same cause."""


def shrink_findings(validator: Validator, outcome: Outcome) -> Outcome:
    """The outcome with findings that have no more events than they need; the first `MOST_MINIMISED` of them.

    The events of a finding are held against the model by themselves, with nothing else but who had which role and
    which disk is read. One after the other is left out as long as the rest shows the same. A
    finding whose events do not suffice, because it rests on the whole of a recording, stays as it is.
    """
    smaller = (_shrink_finding(validator, finding) for finding in outcome.findings[:MAX_SHRUNK_FINDINGS])
    return replace(outcome, findings=(*smaller, *outcome.findings[MAX_SHRUNK_FINDINGS:]))


def _shrink_finding(validator: Validator, finding: Finding) -> Finding:
    events = finding.events
    if finding.doubt or not _reproduces_finding(validator, events, finding):
        return finding
    for event in finding.events:
        fewer = tuple(e for e in events if e is not event)
        if _reproduces_finding(validator, fewer, finding):
            events = fewer
    return replace(finding, events=events, minimal=True)


def _reproduces_finding(validator: Validator, events: tuple[Base, ...], finding: Finding) -> bool:
    tracks = {event.track for event in events}
    rank = {track: place for place, track in enumerate(validator.track_lengths)}
    around = [
        e for e in validator.context_events if e.track in tracks and not any(e is own for own in events)
    ]
    alone = Validator(validator.members, detect_gaps=False)
    alone.feed(sorted([*around, *events], key=lambda e: (rank.get(e.track, 0), e.seq)))
    return any(
        f.property == finding.property and f.observed == finding.observed and not f.doubt
        for f in alone.build_outcome().findings
    )
