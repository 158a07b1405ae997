"""A recording of a model's own steps, as the validator speaks of any other."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.traces.event import Step
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.results.outcome import ModelCoverage, Outcome, PropertyOutcome, RelevantEvent
from zabcheck.traces.rules.base import TraceProperty, declare_property
from zabcheck.traces.step_matching.validate import validate_steps

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.problem import Limits
    from zabcheck.traces.event import Base
    from zabcheck.traces.step_matching.validate import StepOutcome

REFINEMENT_PROPERTY = declare_property("Refinement", "steps of the model")
STEPS_BEFORE, STEPS_AFTER = 20, 5
"""Steps that are shown around those of a finding."""


def validate_step_recording(model: Model[Any], events: list[Base], limits: Limits) -> Outcome:
    """Look for a run of ``model`` that explains the steps among ``events``, and judge the model's properties on it."""
    steps = [event for event in events if isinstance(event, Step)]
    found = validate_steps(model, model.scope(), events, limits)
    seen = {step.transition for step in steps if step.transition} | {
        taken.instance.name for taken in found.path
    }
    verdicts = {"conforms": "conforms", "inconclusive": "inconclusive"}
    findings = _build_findings(model, found, steps)
    run = {"rejected": "violated", "inconclusive": "inconclusive"}.get(found.verdict, "holds")
    return Outcome(
        verdict=verdicts.get(found.verdict, "violates"),  # type: ignore[arg-type]
        reason=found.reason or f"a run of the model explains it; {found.states} states were visited",
        properties=(
            PropertyOutcome(REFINEMENT_PROPERTY, run, len(steps)),  # type: ignore[arg-type]
            *(
                PropertyOutcome(
                    _convert_property(model, name),
                    "violated" if found.verdict == "violates" else "inconclusive",
                    1,
                )
                for name in found.properties
            ),
        ),
        findings=tuple(findings),
        anomalies=(),
        events=len(events),
        kinds={"Step": len(steps)},
        tracks=found.tracks,
        coverage=ModelCoverage(
            seen=tuple(name for name in model.transitions if name in seen),
            never=tuple(name for name in model.transitions if name not in seen),
            phases=(),
            never_in=(),
        ),
        seconds=found.seconds,
        shown=tuple(_select_context_steps(findings, steps)),
    )


def _select_context_steps(findings: list[Finding], steps: list[Step]) -> Iterator[RelevantEvent]:
    """The steps that show the first finding, with those before and after them."""
    own = {place for place, step in enumerate(steps) if findings and step in findings[0].events}
    if own:
        around = slice(max(min(own) - STEPS_BEFORE, 0), max(own) + STEPS_AFTER + 1)
        yield from (RelevantEvent(step.wall, step) for step in steps[around])


def _convert_property(model: Model[Any], name: str) -> TraceProperty:
    return TraceProperty(name, model.properties[name].sentence, REFINEMENT_PROPERTY.needs)


def _build_findings(model: Model[Any], found: StepOutcome, steps: list[Step]) -> list[Finding]:
    """The findings of a search: a step that no run allows, or a property that every run violates."""
    if found.rejection is not None:
        first = found.rejection.blocked[0]
        reasons = [line for candidate in first.candidates for line in candidate.format_lines()]
        alternatives = ", ".join(first.alternatives) or "nothing"
        return [
            Finding(
                property=REFINEMENT_PROPERTY.name,
                server=first.event.server if first.event else None,
                observed=f"event {first.number} of {first.track} is {first.name}",
                allowed=f"there, on this track: {alternatives}",
                guard="; ".join(reasons) or found.rejection.headline,
                events=(first.event,) if first.event else (),
            )
        ]
    doubt = found.reason if found.verdict == "inconclusive" else None
    return [
        Finding(
            property=name,
            server=None,
            observed=f"{name} is false: {where}",
            allowed=model.properties[name].sentence,
            guard="the property must hold in every state of the run",
            events=tuple(steps[-1:]),
            doubt=doubt,
        )
        for name, where in found.properties.items()
    ]
