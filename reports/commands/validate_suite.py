"""Converts the outcome of a validation to a suite of test cases for CI formats."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.source_location import parse_location
from zabcheck.reports.ci_formats.suite import (
    DETAILS_WIDTH,
    Case,
    Status,
    Suite,
    distribute_time,
    join_paragraphs,
    list_warnings,
    wrap_answer,
    wrap_sentences,
)
from zabcheck.reports.commands.validate_trace import describe_match, describe_remedy
from zabcheck.reports.text.answer import describe_outcome, list_answer_lines
from zabcheck.reports.text.caveats import list_caveats
from zabcheck.reports.text.events import list_finding_facts
from zabcheck.reports.text.guarantees import describe_unchecked
from zabcheck.reports.text.lifecycle import format_lifecycle
from zabcheck.reports.text.linearization import format_prefix
from zabcheck.reports.text.plan_steps import list_step_commands
from zabcheck.reports.text.recovery import list_restart_risks
from zabcheck.reports.text.status import format_status_headline, format_status_line, list_other_remarks
from zabcheck.reports.tty.summary import label_warnings
from zabcheck.traces.results.details.clients import OperationCannotFollow
from zabcheck.traces.results.status import Status as OverallStatus
from zabcheck.traces.results.trace_match import ModelTraceOutcome

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome, PropertyOutcome

_PREFIX_OPERATIONS = 10
_STATUS_BY_VERDICT: dict[str, Status] = {
    "holds": "passed",
    "violated": "failed",
    "inconclusive": "undecided",
    "not decidable": "skipped",
}
# The name, result and requirement of the case that reports an overall status.
_CASE_BY_OVERALL_STATUS: dict[OverallStatus, tuple[str, Status, str]] = {
    OverallStatus.DATA_LOSS: ("data", "failed", "No acknowledged data is lost."),
    OverallStatus.DIVERGED: ("replicas", "failed", "All replicas have the same data tree."),
    OverallStatus.VIOLATION: ("leadership", "failed", "The servers form one ensemble with one leader."),
    OverallStatus.OUTAGE: (
        "availability",
        "failed",
        "There is a leader, and every server can start and join.",
    ),
    OverallStatus.INCONCLUSIVE: ("recording", "undecided", "The evidence is usable and sufficient."),
}


def build_validation_suite(outcome: Outcome, names: Sequence[str], command: str = "") -> Suite:
    """Build a suite with one case per property.

    Unless the recording is healthy, the first case reports the overall status, and its message starts with that status.

    Args:
        outcome: the outcome of a validation.
        names: the files and directories of the recording.
        command: the command line that repeats the validation.
    """
    causes, caveats = _group_by_cause(outcome.findings), list_caveats(outcome)
    cases = [_build_case(outcome, result, causes, command) for result in outcome.properties]
    cases = [replace(case, label=outcome.labels[case.name]) for case in cases]
    if outcome.status is not OverallStatus.HEALTHY:
        cases = _put_status_first(outcome, cases, command)
    return Suite(
        " ".join(names),
        distribute_time(cases, outcome.seconds),
        (*list_other_remarks(outcome), *map(str, caveats)),
        names[0],
        outcome.status.value,
        format_status_headline(outcome),
        list_warnings(caveats, outcome.copy_warning, list_restart_risks(outcome)),
    )


def _put_status_first(outcome: Outcome, cases: list[Case], command: str) -> list[Case]:
    """Return the cases, led by that of the first finding if it accounts for the status, or else by an extra case."""
    status, first = outcome.status, outcome.first
    name, result, description = _CASE_BY_OVERALL_STATUS[status]
    main = next(
        (case for case in cases if first and case.name == first.property and case.status == result), None
    )
    # The case of a finding has the same details, so a second failure is needed only for a more severe status.
    if main and replace(outcome, problems=(), incident=None).status is status:
        return [
            replace(main, message=f"{status}: {main.message}"),
            *(case for case in cases if case is not main),
        ]
    message, answer, lines = format_status_line(outcome), list_answer_lines(outcome), list[str]()
    if outcome.verdict == "inconclusive" and result == "undecided":
        message = f"{status}: {outcome.reason}"
        lines += map(str, describe_remedy(outcome))
    elif outcome.verdict == "inconclusive":
        lines.append(f"Undecided: {outcome.reason}.")
    details = join_paragraphs([*wrap_answer(answer), *wrap_sentences(lines)], command=command)
    is_copying = isinstance(outcome, ModelTraceOutcome) and outcome.is_undecided_by_copying
    locations = parse_location(outcome.copy_warning.where) if outcome.copy_warning and is_copying else ()
    commands = list_step_commands(answer)
    return [
        Case(name, result, message, details, locations, description=description, commands=commands),
        *cases,
    ]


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
        return Case(name, status, describe_unchecked(outcome, result))
    own_groups = [group for group in groups if any(finding.property == name for finding in group)]
    if not own_groups:
        # The property of a history is the last, and has a reason of its own.
        reason = (
            outcome.history.doubt if outcome.history and result is outcome.properties[-1] else outcome.reason
        )
        return Case(name, "skipped", f"inconclusive: {reason}")
    for group in own_groups:
        if group[0].property == name:
            first = group[0]
            locations = tuple(
                location
                for event in reversed(first.events)
                for location in parse_location(event.at)
                if location.file_exists
            )
            summary, details = _format_failure_details(outcome, group, command)
            commands = list_step_commands(list_answer_lines(outcome)) if first is outcome.first else ()
            return Case(
                name,
                status,
                first.observed,
                details,
                locations,
                description=description,
                summary=summary,
                commands=commands,
            )
    return Case(
        name,
        "skipped",
        f"{result.verdict} for the same reason as {outcome.labels[own_groups[0][0].property]}",
    )


def _format_failure_details(outcome: Outcome, group: list[Finding], command: str) -> tuple[str, str]:
    """Return the summary and the details of a group of findings. The main group has the incident and lifecycle."""
    first, *others = group
    is_main = first is outcome.first
    lifecycle = outcome.followed if is_main else None
    history = outcome.history if isinstance(first.detail, OperationCannotFollow) else None
    own = list_finding_facts(
        first, with_observation=not lifecycle, with_expectation=not lifecycle, with_bug=not is_main
    )
    facts = [f"{label}: {text}" for label, text in own]
    if isinstance(outcome, ModelTraceOutcome):
        facts += map(
            str, (*describe_remedy(outcome), *describe_match(outcome), *label_warnings(outcome.assumptions))
        )
    distinct = {(other.property, other.detail): other for other in others if other.detail != first.detail}
    related = [f"{outcome.labels[other.property]}: {other.observed}" for other in distinct.values()]
    explanation = (
        [*wrap_sentences(describe_outcome(outcome)[:1]), *wrap_answer(list_answer_lines(outcome))]
        if is_main
        else (),
        format_lifecycle(lifecycle, DETAILS_WIDTH) if lifecycle else (),
        format_prefix(history.violations[0], _PREFIX_OPERATIONS) if history else (),
    )
    return join_paragraphs(*explanation, () if lifecycle else wrap_sentences(facts)), join_paragraphs(
        *explanation,
        wrap_sentences(facts),
        wrap_sentences(["Related findings:", *related]) if related else (),
        ["Evidence:", *dict.fromkeys(event.at for event in first.events if event.at)],
        command=command,
    )
