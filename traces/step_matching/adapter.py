"""Converts the result of step matching to the `Outcome` that all other recordings produce."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.traces.event import Step, get_kind_name
from zabcheck.traces.results.details.doubts import ExternalDoubt
from zabcheck.traces.results.details.steps import ModelPropertyViolated, StepRejected
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.results.outcome import (
    InconclusiveCause,
    InconclusiveReason,
    ModelCoverage,
    Outcome,
    PropertyOutcome,
    RelevantEvent,
)
from zabcheck.traces.results.trace_property import TraceProperty
from zabcheck.traces.rules.base import declare_property
from zabcheck.traces.step_matching.validate import validate_steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.problem import Limits
    from zabcheck.traces.event import Base
    from zabcheck.traces.step_matching.validate import StepOutcome

REFINEMENT_PROPERTY = declare_property("Refinement", "recorded model steps")
DEFAULT_MAX_STATES = 1_000_000
# Context displayed around the steps of a finding.
STEPS_BEFORE, STEPS_AFTER = 20, 5


def validate_step_recording(model: Model[Any], events: list[Base], limits: Limits, scope: Any) -> Outcome:
    """Search for a run of ``model`` that matches the recorded steps, and check the model's properties on it."""
    steps = [event for event in events if isinstance(event, Step)]
    result = validate_steps(model, scope, events, limits)
    seen = {step.transition for step in steps if step.transition} | {
        taken.instance.name for taken in result.path
    }
    verdicts = {"conforms": "conforms", "inconclusive": "inconclusive"}
    findings = _build_findings(model, result, steps)
    run_verdict = {"rejected": "violated", "inconclusive": "inconclusive"}.get(result.verdict, "holds")
    return Outcome(
        verdict=verdicts.get(result.verdict, "violates"),  # type: ignore[arg-type]
        reason=result.reason
        or f"a trace of the model matches the recording ({result.states:,} states searched)",
        inconclusive_reason=InconclusiveReason(InconclusiveCause.STEP_MATCHING, detail=result.reason)
        if result.verdict == "inconclusive"
        else None,
        properties=(
            PropertyOutcome(REFINEMENT_PROPERTY, run_verdict, len(steps)),  # type: ignore[arg-type]
            *(
                PropertyOutcome(
                    _convert_property(model, name),
                    "violated" if result.verdict == "violates" else "inconclusive",
                    1,
                )
                for name in result.properties
            ),
        ),
        findings=tuple(findings),
        anomalies=(),
        events=len(events),
        kinds={get_kind_name(Step): len(steps)},
        tracks=result.tracks,
        coverage=ModelCoverage(
            seen=tuple(name for name in model.transitions if name in seen),
            never=tuple(name for name in model.transitions if name not in seen),
            phases=(),
            never_in=(),
        ),
        seconds=result.seconds,
        shown=tuple(_select_context_steps(findings, steps)),
    )


def build_undecided_outcome(
    model: Model[Any], reason: str, tracks: Mapping[str, int], seconds: float
) -> Outcome:
    """Return the outcome for steps that cannot be compared with ``model``. ``tracks`` counts them by source."""
    steps = sum(tracks.values())
    return Outcome(
        verdict="inconclusive",
        reason=reason,
        inconclusive_reason=InconclusiveReason(InconclusiveCause.STEP_MATCHING, detail=reason),
        properties=(PropertyOutcome(REFINEMENT_PROPERTY, "inconclusive", steps),),
        findings=(),
        anomalies=(),
        events=steps,
        kinds={get_kind_name(Step): steps},
        tracks=dict(tracks),
        coverage=ModelCoverage(seen=(), never=tuple(model.transitions), phases=(), never_in=()),
        seconds=seconds,
    )


def _select_context_steps(findings: list[Finding], steps: list[Step]) -> Iterator[RelevantEvent]:
    """Yield the steps of the first finding, with the steps before and after them."""
    indexes = {index for index, step in enumerate(steps) if findings and step in findings[0].events}
    if indexes:
        window = slice(max(min(indexes) - STEPS_BEFORE, 0), max(indexes) + STEPS_AFTER + 1)
        yield from (RelevantEvent(step.wall, step) for step in steps[window])


def _convert_property(model: Model[Any], name: str) -> TraceProperty:
    """Describe a model property in the form that trace validation reports."""
    return TraceProperty(name, model.properties[name].sentence, REFINEMENT_PROPERTY.needs)


def _build_findings(model: Model[Any], result: StepOutcome, steps: list[Step]) -> list[Finding]:
    """Return a finding for the step that no run allows, or one for each property that the matching run violates."""
    if result.rejection is not None:
        first = result.rejection.blocked[0]
        reasons = [line for candidate in first.candidates for line in candidate.format_lines()]
        return [
            Finding(
                property=REFINEMENT_PROPERTY.name,
                server=first.event.server if first.event else None,
                detail=StepRejected(
                    first.track,
                    first.number,
                    first.name,
                    first.alternatives,
                    tuple(reasons or [result.rejection.headline]),
                ),
                events=(first.event,) if first.event else (),
            )
        ]
    doubt = ExternalDoubt(result.reason) if result.verdict == "inconclusive" and result.reason else None
    return [
        Finding(
            property=name,
            server=None,
            detail=ModelPropertyViolated(name, model.properties[name].sentence, position),
            events=tuple(steps[-1:]),
            doubt_reason=doubt,
        )
        for name, position in result.properties.items()
    ]
