"""Shrinks a finding to a minimal set of events that still reproduces it.

The algorithm is greedy one-at-a-time deletion, the simplest form of delta debugging. A deletion is accepted only if
fresh rules report the same conclusive finding for the remaining events, so the result always reproduces it. The
single pass gives a 1-minimal set if reproduction is monotonic in the set of events; it need not give the smallest
one.
"""

from dataclasses import replace
from operator import attrgetter
from typing import TYPE_CHECKING

from zabcheck.traces.results.finding import find_view_index
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.details.kinds import FindingDetail
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome

# Further findings are left as they are. They tend to share a cause with the first ones.
MAX_SHRUNK_FINDINGS = 20
# A finding with more events is left as it is, because each deletion validates all the others again.
MAX_SHRUNK_EVENTS = 64


def shrink_findings(validator: Validator, outcome: Outcome, view: int = 0) -> Outcome:
    """Shrink those of the first `MAX_SHRUNK_FINDINGS` findings that are in the view that ``validator`` has read."""
    shrunk = (
        _shrink_finding(validator, finding) if find_view_index(finding) == view else finding
        for finding in outcome.findings[:MAX_SHRUNK_FINDINGS]
    )
    return replace(outcome, findings=(*shrunk, *outcome.findings[MAX_SHRUNK_FINDINGS:]))


def _shrink_finding(validator: Validator, finding: Finding) -> Finding:
    """Remove each event that is not needed to reproduce the finding.

    An inconclusive finding is returned unchanged, as is one that depends on more of the recording than its own
    events.
    """
    events = finding.events
    if finding.doubt_reason or len(events) > MAX_SHRUNK_EVENTS:
        return finding
    # A detail may quote other parts of the recording, so the reference is the one that its own events give.
    details = _reproduce(validator, events, finding)
    if not details:
        return finding
    reference = finding.detail if finding.detail in details else details[-1]
    for event in finding.events:
        candidate = tuple(other for other in events if other is not event)
        if reference in _reproduce(validator, candidate, finding):
            events = candidate
    return replace(finding, events=events, minimal=True)


def _reproduce(validator: Validator, events: tuple[Base, ...], finding: Finding) -> list[FindingDetail]:
    """Return the details of the violations like ``finding`` that fresh rules report for ``events`` alone.

    The start, role and disk image events of the same tracks are included, since other events are meaningless
    without them.
    """
    tracks = {event.track for event in events}
    rank = {track: index for index, track in enumerate(validator.track_lengths)}
    kept = set(map(id, events))
    context = [other for other in validator.context_events if other.track in tracks and id(other) not in kept]
    fresh = Validator(validator.members, detect_gaps=False)
    fresh.feed(sorted([*context, *events], key=lambda other: (rank.get(other.track, 0), other.seq)))
    identify = attrgetter("property", "kind", "server", "zxid", "doubt_reason")
    return [other.detail for other in fresh.build_outcome().findings if identify(other) == identify(finding)]
