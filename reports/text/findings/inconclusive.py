"""Sentences for the reasons why a whole validation is inconclusive."""

from zabcheck.reports.text.findings.base import describe_doubt
from zabcheck.traces.results.outcome import InconclusiveCause, InconclusiveReason

TEMPLATE_BY_CAUSE = {
    InconclusiveCause.UNFINISHED: "{detail}",
    InconclusiveCause.INCONCLUSIVE_FINDING: "{property} is not decided: {doubt}",
    InconclusiveCause.NO_EVIDENCE: "nothing in the recording decides any property",
    InconclusiveCause.SEQUENCE_GAP: "{doubt}",
    InconclusiveCause.DAMAGED_FILE: "a file is damaged; what is in the others conforms",
    InconclusiveCause.UNREADABLE_INPUT: "what can be judged conforms",
    InconclusiveCause.STEP_MATCHING: "{detail}",
}


def describe_inconclusive(reason: InconclusiveReason) -> str:
    doubt = describe_doubt(reason.doubt) if reason.doubt else ""
    return TEMPLATE_BY_CAUSE[reason.cause].format(property=reason.property, doubt=doubt, detail=reason.detail)
