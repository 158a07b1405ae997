"""Converts the result of ``check`` or ``simulate`` to a CI suite with one case per property."""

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
from zabcheck.reports.commands.check_summary import describe_verdict
from zabcheck.reports.commands.guarantees import describe_remedy, label_remarks, list_context, separate_plan
from zabcheck.reports.text.lifecycle import format_root_cause
from zabcheck.reports.text.trace_table import format_trace_table

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, PropertyResult, Trace
    from zabcheck.reports.text.plan_steps import AnswerLine

_STATUSES: dict[str, Status] = {
    "holds": "passed",
    "reached": "passed",
    "violated": "failed",
    "incomplete": "skipped",
    "not checked": "skipped",
}


def build_check_suite(result: CheckResult, title: str, asked: str = "", command: str = "") -> Suite:
    """Return one case per property. An unreached goal fails only if it caused the verdict.

    Args:
        result: the result of a search or a simulation.
        title: the query, on one line.
        asked: the model's name or the path of its file.
        command: the command line that reproduces the result.
    """
    whole, (result, plan) = result, separate_plan(result)
    cases = [_build_case(result, name, outcome, command) for name, outcome in result.properties.items()]
    if result.verdict == "incomplete":
        remedy = wrap_sentences(map(str, describe_remedy(result)))
        run = _describe_trace(result.undecided_run) if result.undecided_run else []
        details = join_paragraphs(remedy, run, _describe_remarks(result), command=command)
        doubted = result.doubts[0].properties if result.doubts else ()
        lines = [result.copy_warning.where] if result.copy_warning else []
        lines += [result.properties[name].where for name in doubted if name in result.properties]
        locations = tuple(location for line in lines for location in parse_location(line))
        cases.append(Case("search", "undecided", result.reason, details, locations))
    if plan:
        cases = _add_plan(cases, plan)
    remarks = (
        () if result.verdict == "violated" else list_context(whole if result.verdict == "holds" else result)
    )
    return Suite(
        title,
        distribute_time(cases, result.seconds),
        remarks,
        asked or result.model,
        warnings=list_warnings(result.caveats, result.copy_warning),
        commands=()
        if result.verdict == "violated"
        else tuple((each.purpose, each.command) for each in result.suggestions),
    )


def _add_plan(cases: list[Case], plan: list[AnswerLine]) -> list[Case]:
    """Return the cases with the recovery plan at the start of the first one that did not pass."""
    from zabcheck.reports.text.plan_steps import list_step_commands  # noqa: PLC0415 - slow to import

    first, lines = next((case for case in cases if case.level), None), wrap_answer(plan)
    return [
        replace(
            case,
            details=join_paragraphs(lines, [case.details]),
            summary=join_paragraphs(lines, [case.summary]),
            commands=list_step_commands(plan),
        )
        if case is first
        else case
        for case in cases
    ]


def _build_case(result: CheckResult, name: str, outcome: PropertyResult, command: str) -> Case:
    """Return the case of one property, with its counterexample and source locations if it is violated."""
    traces = [candidate for candidate in (result.counterexample, *result.other_violations) if candidate]
    trace = next((candidate for candidate in traces if candidate.property == name), None)
    unreached: Status = "failed" if result.verdict == "violated" and not traces else "skipped"
    status = _STATUSES.get(outcome.verdict, unreached)
    if status == "passed" and (outcome.is_doubted or name in result.vacuous):
        status = "skipped"
    message = outcome.note or ("" if status == "passed" else outcome.sentence)
    summary, details, locations = "", "", parse_location(outcome.where)
    if outcome.verdict == "incomplete" and not outcome.note:
        message = f"inconclusive: {result.reason or 'the search stopped at the first violation'}"
    elif outcome.verdict == "unreached":
        message = f"goal not reached: {outcome.sentence}"
    if trace:
        is_first = trace is result.counterexample
        message = describe_verdict(result) if is_first else message
        explanation = wrap_sentences(map(str, result.known_bugs if is_first else ())), _describe_trace(trace)
        summary = join_paragraphs(*explanation)
        details = join_paragraphs(*explanation, _describe_remarks(result), command=command)
        last_transition = result.transitions.get(trace.steps[-1].transition) if trace.steps else None
        lines = (*trace.source_lines, last_transition.where if last_transition else "")
        locations += tuple(location for line in lines for location in parse_location(line))
    elif status == "failed":
        details = join_paragraphs(_describe_remarks(result), command=command)
    return Case(
        name,
        status,
        message,
        details,
        locations,
        description=outcome.sentence,
        label=result.labels[name],
        summary=summary,
        is_exercised=not outcome.vacuous,
    )


def _describe_remarks(result: CheckResult) -> list[str]:
    return wrap_sentences(map(str, label_remarks(result)))


def _describe_trace(trace: Trace) -> list[str]:
    """Return the lines that explain a counterexample: its lifecycle if there is one, otherwise its steps."""
    lifecycle = trace.followed
    clause_lines = (
        [] if trace.clause in ("", lifecycle and lifecycle.reason) else wrap_sentences([trace.clause])
    )
    if lifecycle and lifecycle.moments:
        return [*format_trace_table(trace.steps, lifecycle, DETAILS_WIDTH, "Counterexample"), *clause_lines]
    steps = [f"{number}. {step.story or step.label}" for number, step in enumerate(trace.steps, 1)]
    if lifecycle and lifecycle.turning_point:
        steps[lifecycle.turning_point - 1] += f"  <- {format_root_cause(lifecycle)}"
    if trace.cycle_from == len(steps):
        steps.append("then the system can stay in this state forever")
    elif trace.cycle_from is not None:
        steps.insert(trace.cycle_from, "these steps repeat forever:")
    return [*steps, *clause_lines, *(f"{field} = {value}" for field, value in trace.evidence)]
