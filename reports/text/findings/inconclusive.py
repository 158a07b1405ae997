"""Sentences for the reasons why a whole validation is inconclusive."""

from zabcheck.reports.text.findings.base import describe_doubt
from zabcheck.traces.results.outcome import InconclusiveCause, InconclusiveReason

TEMPLATE_BY_CAUSE = {
    InconclusiveCause.UNFINISHED: "{detail}",
    InconclusiveCause.INCONCLUSIVE_FINDING: "{property} may be violated, but the evidence is incomplete ({doubt})",
    InconclusiveCause.NO_EVIDENCE: "no property can be checked from this input",
    InconclusiveCause.SEQUENCE_GAP: "{doubt}",
    InconclusiveCause.DAMAGED_FILE: "a file is damaged; the rest of the recording conforms",
    InconclusiveCause.UNREADABLE_INPUT: "part of the input could not be used; the rest conforms",
    InconclusiveCause.STEP_MATCHING: "{detail}",
}


def describe_inconclusive(reason: InconclusiveReason) -> str:
    doubt = describe_doubt(reason.doubt) if reason.doubt else ""
    return TEMPLATE_BY_CAUSE[reason.cause].format(property=reason.property, doubt=doubt, detail=reason.detail)
