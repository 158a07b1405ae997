"""Converts the outcome of a validation to a suite of test cases for CI formats."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.source_location import parse_location
from zabcheck.reports.ci_formats.suite import (
    DETAILS_WIDTH,
    Case,
    Status,
    Suite,
    distribute_time,
    join_paragraphs,
    wrap_sentences,
)
from zabcheck.reports.text.events import list_finding_facts
from zabcheck.reports.text.incident import describe_incident
from zabcheck.reports.text.lifecycle import format_lifecycle

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome, PropertyOutcome

_STATUS_BY_VERDICT: dict[str, Status] = {
    "holds": "passed",
    "violated": "failed",
    "inconclusive": "undecided",
    "not decidable": "skipped",
}


def build_validation_suite(outcome: Outcome, names: Sequence[str], command: str = "") -> Suite:
    """Build a suite with one case per property.

    An extra case reports an inconclusive verdict or a data loss that no property's case shows.

    Args:
        outcome: the outcome of a validation.
        names: the files and directories of the recording.
        command: the command line that repeats the validation.
    """
    causes = _group_by_cause(outcome.findings)
    cases = [_build_case(outcome, result, causes, command) for result in outcome.properties]
    statuses, diagnosis = {case.status for case in cases}, describe_incident(outcome)
    if outcome.verdict == "inconclusive" and "undecided" not in statuses:
        cases.append(Case("recording", "undecided", outcome.reason, join_paragraphs(command=command)))
    if outcome.has_lost and "failed" not in statuses:
        cases.append(
            Case(
                "data",
                "failed",
                diagnosis[0],
                join_paragraphs(wrap_sentences(diagnosis[1:]), command=command),
            )
        )
    remarks = outcome.remarks if "failed" in statuses else (*diagnosis[:1], *outcome.remarks)
    return Suite(" ".join(names), distribute_time(cases, outcome.seconds), remarks, names[0])


def _group_by_cause(findings: Iterable[Finding]) -> list[list[Finding]]:
    """Group findings that probably have one cause: the same known bug, transaction or last event.

    Violations and inconclusive findings are never grouped together. The first finding represents its group.
    """
    groups: list[tuple[set[object], list[Finding]]] = []
    for finding in findings:
        last_events = [(event.track, event.seq) for event in finding.events[-1:]]
        keys: set[object] = {
            key for key in (finding.known_bug, finding.zxid, *last_events) if key is not None
        }
        for group_keys, group in groups:
            if group_keys & keys and bool(group[0].doubt) == bool(finding.doubt):
                group_keys.update(keys)
                group.append(finding)
                break
        else:
            groups.append((keys, [finding]))
    return [group for _, group in groups]


def _build_case(
    outcome: Outcome, result: PropertyOutcome, groups: Sequence[list[Finding]], command: str
) -> Case:
    """Build the case for one property. It is skipped if another property's case reports the same cause."""
    name, status, description = (
        result.property.name,
        _STATUS_BY_VERDICT[result.verdict],
        result.property.sentence,
    )
    if status == "passed":
        return Case(name, status, description=description)
    if status == "skipped":
        return Case(name, status, f"needs {result.property.needs}")
    own_groups = [group for group in groups if any(finding.property == name for finding in group)]
    if not own_groups:
        return Case(name, "skipped", f"inconclusive: {outcome.reason}")
    for group in own_groups:
        if group[0].property == name:
            first = group[0]
            locations = tuple(
                location
                for event in reversed(first.events)
                for location in parse_location(event.at)
                if location.file_exists
            )
            details = _format_failure_details(outcome, group, command)
            return Case(name, status, first.observed, details, locations, description=description)
    return Case(name, "skipped", f"{result.verdict} for the same reason as {own_groups[0][0].property}")


def _format_failure_details(outcome: Outcome, group: list[Finding], command: str) -> str:
    """Format a group of findings without repeating a sentence. The main group also gets the incident and lifecycle."""
    first, *others = group
    is_main = first is outcome.first
    lifecycle = outcome.followed if is_main else None
    shown = {first.observed, *((lifecycle.reason, lifecycle.expected) if lifecycle else ())}
    facts = [
        f"{label}: {text}" for label, text in list_finding_facts(first) if not (lifecycle and text in shown)
    ]
    related = [f"{other.property}: {other.observed}" for other in others if other.observed not in shown]
    return join_paragraphs(
        wrap_sentences(describe_incident(outcome)) if is_main else (),
        format_lifecycle(lifecycle, DETAILS_WIDTH) if lifecycle else (),
        wrap_sentences(facts),
        wrap_sentences(["Related findings:", *dict.fromkeys(related)]) if related else (),
        ["Evidence:", *dict.fromkeys(event.at for event in first.events if event.at)],
        command=command,
    )
