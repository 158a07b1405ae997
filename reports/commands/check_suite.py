"""The properties of a check as cases for CI."""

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
from zabcheck.reports.commands.check_summary import describe_verdict, list_known_bug_remarks
from zabcheck.reports.commands.guarantees import list_context
from zabcheck.reports.text.lifecycle import format_lifecycle, format_root_cause

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, PropertyResult, Trace

_STATUSES: dict[str, Status] = {
    "holds": "passed",
    "reached": "passed",
    "violated": "failed",
    "incomplete": "skipped",
    "not checked": "skipped",
}


def build_check_suite(result: CheckResult, title: str, asked: str = "", command: str = "") -> Suite:
    """The properties of a check. A goal that is not reached fails only where it was the reason of the verdict.

    Args:
        result: the result of a search or a simulation.
        title: the question in a line.
        asked: the model, by its name or the path of its file.
        command: the command line that asks it again.
    """
    cases = [_build_case(result, name, outcome, command) for name, outcome in result.properties.items()]
    if result.verdict == "incomplete":
        details = join_paragraphs(wrap_sentences(result.remarks), command=command)
        cases.append(Case("search", "undecided", result.reason, details))
    remarks = () if result.verdict == "violated" else list_context(result)
    return Suite(title, distribute_time(cases, result.seconds), remarks, asked or result.model)


def _build_case(result: CheckResult, name: str, outcome: PropertyResult, command: str) -> Case:
    runs = [run for run in (result.counterexample, *result.other_violations) if run]
    trace = next((run for run in runs if run.property == name), None)
    unreached: Status = "failed" if result.verdict == "violated" and not runs else "skipped"
    status = _STATUSES.get(outcome.verdict, unreached)
    message = outcome.note or ("" if status == "passed" else outcome.sentence)
    details, locations = "", parse_location(outcome.where)
    if outcome.verdict == "incomplete" and not outcome.note:
        message = f"not decided: {result.reason or 'the search ended with a violation'}"
    elif outcome.verdict == "unreached":
        message = f"reached in no state: {outcome.sentence}"
    if trace:
        is_first = trace is result.counterexample
        message = describe_verdict(result) if is_first else message
        known = list_known_bug_remarks(result) if is_first else ()
        others = [remark for remark in result.remarks if remark not in known]
        details = join_paragraphs(
            wrap_sentences(known), _describe_trace(trace), wrap_sentences(others), command=command
        )
        last = result.transitions.get(trace.steps[-1].transition) if trace.steps else None
        locations += parse_location(last.where) if last else ()
    elif status == "failed":
        details = join_paragraphs(wrap_sentences(result.remarks), command=command)
    vacuous = name in result.vacuous
    return Case(name, status, message, details, locations, description=outcome.sentence, vacuous=vacuous)


def _describe_trace(trace: Trace) -> list[str]:
    """The fault, and the course of what the run is about; where the model does not say what to follow, its steps."""
    followed = trace.followed
    says = [] if trace.clause in ("", followed and followed.reason) else wrap_sentences([trace.clause])
    if followed and followed.moments:
        return [*says, *format_lifecycle(followed, DETAILS_WIDTH)]
    steps = [f"{number}. {step.story or step.name}" for number, step in enumerate(trace.steps, 1)]
    if followed and followed.turning_point:
        steps[followed.turning_point - 1] += f"  <- {format_root_cause(followed)}"
    return [*steps, *says, *(f"{field} = {value}" for field, value in trace.evidence)]
