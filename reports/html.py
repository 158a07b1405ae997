"""Builds the content of the HTML report of a search or a scenario. `reports.diagram.page` renders it."""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.reports.commands.check_summary import (
    describe_known_bugs,
    describe_trace_ending,
    describe_verdict,
)
from zabcheck.reports.commands.guarantees import (
    describe_bounds,
    describe_composition,
    describe_guarantees,
    describe_remedy,
    describe_scopes,
    label_remarks,
    separate_plan,
)
from zabcheck.reports.commands.refine import summarize_refinement
from zabcheck.reports.diagram.charts import build_search_charts, list_search_statistics
from zabcheck.reports.diagram.from_trace import build_scenario_diagram, build_trace_diagram
from zabcheck.reports.diagram.page import ReportColumn, ReportPage, ReportTable
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.summary import Field

if TYPE_CHECKING:
    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import CheckResult, ScenarioResult
    from zabcheck.reports.text.plan_steps import AnswerLine

VERDICT_COLUMN = ReportColumn("verdict", "verdict")
MEANING_COLUMN = ReportColumn("description", "prose")


def build_check_page(result: CheckResult) -> ReportPage:
    """Build the HTML report of an exhaustive search or a simulation."""
    result, plan = separate_plan(result)
    properties = ReportTable(
        "Properties",
        (VERDICT_COLUMN, "property", "depth", MEANING_COLUMN),
        tuple(
            (
                checked.verdict,
                result.labels[name],
                "" if checked.depth is None else str(checked.depth),
                checked.note or checked.sentence,
            )
            for name, checked in result.properties.items()
        ),
    )
    transitions = ReportTable(
        "Transitions",
        ("transition", "fired", MEANING_COLUMN),
        tuple(
            (name, format_count(coverage.fired), coverage.sentence)
            for name, coverage in result.transitions.items()
        ),
    )
    search = ReportTable("Search statistics", ("statistic", "value"), list_search_statistics(result))
    trace, diagram = result.trace, None
    if trace:
        diagram = build_trace_diagram(
            replace(trace, property=result.labels[trace.property]),
            result.properties[trace.property].sentence,
            describe_trace_ending(trace, result),
        )
    if trace and diagram and result.counterexample:
        clause = sanitize_line(trace.clause) if trace.clause and trace.since is None else diagram.clause
        is_root_cause = diagram.lifecycle is not None and sanitize_line(diagram.lifecycle.reason) == clause
        notes = (
            *(() if is_root_cause else (Field("Actual", clause),)),
            *describe_known_bugs(result.known_bugs),
        )
        diagram = replace(
            diagram,
            headline=sanitize_line(describe_verdict(result)),
            notes=tuple(sanitize_line(str(note)) for note in notes),
            clause=clause,
        )
    remarks = (
        *describe_remedy(result),
        *describe_guarantees(result),
        *describe_composition(result),
        *describe_scopes(result),
        *describe_bounds(result),
        *label_remarks(result),
    )
    return ReportPage(
        verdict=result.verdict,
        query=result.title,
        diagram=diagram,
        title=describe_verdict(result),
        # The title of an incomplete result already gives the reason.
        summary=()
        if result.verdict == "incomplete"
        else (result.reason or "All reachable states within the bounds were checked.",),
        diagnosis=_render_plan(plan),
        commands=tuple((suggestion.purpose, suggestion.command) for suggestion in result.suggestions),
        remarks=tuple(map(str, remarks)),
        tables=(properties, transitions, search),
        charts=build_search_charts(result),
    )


def _render_plan(lines: Sequence[AnswerLine]) -> str:
    if not lines:
        return ""
    from zabcheck.reports.html_diagnosis import render_lines  # noqa: PLC0415 - imports the validator's results

    return render_lines(lines)


def build_refinement_page(result: RefinementResult) -> ReportPage:
    """Build the HTML report of a refinement check."""
    headline, diagram = summarize_refinement(result).headline, None
    if result.misstep:
        diagram = replace(build_trace_diagram(result.misstep.trace), headline=sanitize_line(headline))
    return ReportPage(
        verdict=result.verdict,
        query=f"refine {result.model}",
        diagram=diagram,
        title=headline,
        summary=(result.reason or "All steps within the bounds were checked.",),
    )


def build_scenario_page(scenario: ScenarioResult) -> ReportPage:
    """Build the HTML report of a scripted scenario (``zabcheck demo``)."""
    return ReportPage(
        verdict="holds" if scenario.holds else "violated",
        query=f"demo {scenario.name}",
        diagram=build_scenario_diagram(scenario),
    )
