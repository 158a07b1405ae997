"""Sentences for findings in a recording of the model's own steps."""

from zabcheck.reports.text.findings.base import describe_finding
from zabcheck.traces.results.details import steps
from zabcheck.traces.results.finding import FindingText


@describe_finding.register
def _describe_step_rejected(detail: steps.StepRejected) -> FindingText:
    return FindingText(
        observed=f"{detail.location}: {detail.step} matches no step of the model"
        if detail.location
        else f"event {detail.number} of track {detail.track} is {detail.step}",
        allowed=f"one of {', '.join(detail.alternatives)}"
        if detail.alternatives
        else "no step on this track",
        guard="; ".join(detail.reasons),
    )


@describe_finding.register
def _describe_model_property_violated(detail: steps.ModelPropertyViolated) -> FindingText:
    return FindingText(
        observed=f"{detail.name} is violated {detail.location}",
        allowed=detail.description,
        guard="the property holds in every state of the trace",
    )
