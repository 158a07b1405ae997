"""The verdicts on a recording up to one of its events.

They are derived from the validation of the whole recording. A prefix is not validated on its own: the rules would take
its end for the end of the logs and disks, and could find faults or passes that the remaining events refute.
"""

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.reports.text.guarantees import describe_unchecked, name_verdict
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from zabcheck.explorer.event_list import EventList
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome, PropertyOutcome


class PrefixVerdict(NamedTuple):
    """The verdict on one property up to an event."""

    name: str
    verdict: str  # as the reports word it
    reason: str = ""  # why the property neither holds nor is violated
    checked: int = 0  # the number of checks, which is known only for the whole recording


def judge_prefix(outcome: Outcome, events: EventList, last: int) -> tuple[Status, list[PrefixVerdict]]:
    """Return the status and the verdicts up to and including the event at index ``last``."""
    if events.is_complete and last == len(events) - 1:
        return outcome.status, [_judge_at_end(outcome, result) for result in outcome.properties]
    violated_first = sorted(outcome.properties, key=lambda result: result.verdict != "violated")
    verdicts = [_judge_before_end(outcome, result, events, last) for result in violated_first]
    is_violated = any(each.verdict == "violated" for each in verdicts)
    return Status.VIOLATION if is_violated else Status.INCONCLUSIVE, verdicts


def _judge_at_end(outcome: Outcome, result: PropertyOutcome) -> PrefixVerdict:
    name, reason = result.property.name, ""
    if result.verdict == "not decidable":
        reason = describe_unchecked(outcome, result)
    elif result.verdict == "inconclusive":
        doubts = (each.doubt for each in outcome.findings if each.property == name and each.doubt)
        reason = next(doubts, outcome.reason)
    return PrefixVerdict(name, name_verdict(outcome, result), reason, result.checked)


def _judge_before_end(
    outcome: Outcome, result: PropertyOutcome, events: EventList, last: int
) -> PrefixVerdict:
    """Return a violation if all its evidence is in the prefix, and otherwise the reason why there is no verdict."""
    name = result.property.name
    if result.verdict == "holds":
        return PrefixVerdict(name, "undecided", "no violation so far; a pass needs the whole recording")
    if result.verdict != "violated":
        return _judge_at_end(outcome, result)._replace(checked=0)
    violations = (each for each in outcome.findings if each.property == name and not each.doubt_reason)
    ends = (_find_evidence_end(each, events) for each in violations)
    end = min((index for index in ends if index is not None), default=None)
    if end is None:
        return PrefixVerdict(name, "undecided", "only the whole recording shows its violation")
    if end > last:
        return PrefixVerdict(name, "undecided", f"the evidence of its violation ends at event {end + 1}")
    return PrefixVerdict(name, "violated")


def _find_evidence_end(finding: Finding, events: EventList) -> int | None:
    """Return the index of the finding's last event, or ``None`` unless the list has all its evidence."""
    indices = [index for event in finding.events if (index := events.find_index(event)) is not None]
    return max(indices, default=None) if len(indices) == len(finding.events) else None
