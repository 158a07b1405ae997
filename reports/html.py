"""Builds the content of the HTML report for each kind of result. `reports.diagram.page` renders it."""

from __future__ import annotations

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
    describe_scopes,
    label_remarks,
)
from zabcheck.reports.commands.refine import summarize_refinement
from zabcheck.reports.diagram.charts import build_search_charts, list_search_statistics
from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.reports.diagram.from_trace import build_scenario_diagram, build_trace_diagram
from zabcheck.reports.diagram.history_svg import render_history_svg
from zabcheck.reports.diagram.incident_timeline import render_timeline_svg
from zabcheck.reports.diagram.page import ReportColumn, ReportPage, ReportTable
from zabcheck.reports.text.guarantees import list_change_rows
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.status import describe_outcome, list_other_remarks
from zabcheck.reports.timeline_tables import build_timeline_tables
from zabcheck.reports.tty.summary import Field
from zabcheck.traces.results.finding import merge_duplicate_findings
from zabcheck.traces.results.guarantees import GUARANTEES
from zabcheck.traces.results.outcome import InconclusiveCause
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import CheckResult, ScenarioResult
    from zabcheck.traces.results.outcome import Outcome

_VERDICT = ReportColumn("verdict", "verdict")
_MEANING = ReportColumn("description", "prose")
# The verdicts of a recording's properties, in table order, as the page words them.
_RECORDING_VERDICTS = {
    "violated": "violated",
    "inconclusive": "inconclusive",
    "holds": "holds",
    "not decidable": "not checked",
}

_RECORDING_TITLES = {
    "conforms": "The recording conforms to the protocol",
    "violates": "The recording violates the protocol",
    "inconclusive": "The validation is inconclusive",
}


def build_check_page(result: CheckResult) -> ReportPage:
    """Build the HTML report of an exhaustive search or a simulation."""
    properties = ReportTable(
        "Properties",
        (_VERDICT, "property", "depth", _MEANING),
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
        ("transition", "fired", _MEANING),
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
        *describe_guarantees(result),
        *describe_composition(result),
        *describe_scopes(result),
        *describe_bounds(result),
        *label_remarks(result),
    )
    commands = (f"{suggestion.purpose}: `{suggestion.command}`" for suggestion in result.suggestions)
    return ReportPage(
        verdict=result.verdict,
        query=result.title,
        diagram=diagram,
        title=describe_verdict(result),
        # The title of an incomplete result already gives the reason.
        summary=()
        if result.verdict == "incomplete"
        else (result.reason or "All reachable states within the bounds were checked.",),
        remarks=(*map(str, remarks), *commands),
        tables=(properties, transitions, search),
        charts=build_search_charts(result),
    )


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


def build_validation_page(outcome: Outcome, names: Sequence[str]) -> ReportPage:
    """Build the HTML report of validating the recording at the paths ``names``, with one diagram for all findings."""
    row_numbers = {
        (event.track, event.seq): str(number) for number, (_, event) in enumerate(outcome.shown, 1)
    }
    findings = ReportTable(
        "Findings",
        (
            ReportColumn("events", "rows"),
            "property",
            *(ReportColumn(title, "prose titled") for title in ("observed", "allowed", "required")),
        ),
        tuple(
            (
                " ".join(row_numbers.get((event.track, event.seq), "") for event in finding.events),
                outcome.labels[finding.property],
                finding.observed,
                finding.allowed,
                finding.guard,
            )
            for finding in merge_duplicate_findings(outcome.findings)
        ),
    )
    anomalies = ReportTable(
        "Anomalies",
        ("kind", ReportColumn("description", "prose")),
        tuple((anomaly.kind, anomaly.text) for anomaly in outcome.anomalies),
    )
    properties = ReportTable(
        "Properties",
        (_VERDICT, "property", "checks", _MEANING),
        tuple(
            (
                verdict,
                outcome.labels[checked.property.name],
                format_count(checked.checked),
                checked.property.sentence,
            )
            for key, verdict in _RECORDING_VERDICTS.items()
            for checked in outcome.properties
            if checked.verdict == key
        ),
    )
    changes = ReportTable(
        "Leader changes",
        (
            "epoch",
            "leader",
            "time",
            *(ReportColumn(outcome.labels[name], "prose titled") for name in GUARANTEES),
        ),
        tuple(list_change_rows(outcome)),
    )
    notes = ReportTable(
        "Notes",
        (ReportColumn("unparsed or missing input", "prose"),),
        tuple((note,) for note in outcome.notes),
    )
    incident = tuple(map(sanitize_line, describe_outcome(outcome)))
    diagram = build_outcome_diagram(outcome) if outcome.shown else None
    if diagram and incident:
        diagram = replace(diagram, headline=incident[0].removesuffix("."), notes=incident[1:])
    reason = "" if incident and outcome.verdict == "conforms" else outcome.reason
    cause = outcome.inconclusive_reason and outcome.inconclusive_reason.cause
    if cause is InconclusiveCause.HISTORY or (outcome.history and outcome.verdict == "violates"):
        reason = ""  # the title or the line on the history has it
    return ReportPage(
        verdict=outcome.status.value,
        query=" ".join(names),
        diagram=diagram,
        title=incident[0].removesuffix(".") if incident else _RECORDING_TITLES[outcome.verdict],
        summary=(*incident[1:], *filter(None, [reason]), *list_other_remarks(outcome)),
        tables=tuple(
            table
            for table in (
                findings,
                changes,
                *build_timeline_tables(outcome.timeline),
                anomalies,
                properties,
                notes,
            )
            if table.rows
        ),
        needs_attention=needs_attention(outcome),
        is_recording=True,
        timeline_svg=render_timeline_svg(outcome.timeline),
        history_svg=render_history_svg(outcome.history),
    )


def needs_attention(outcome: Outcome) -> bool:
    """Return whether the status is a definite failure."""
    return outcome.status not in (Status.HEALTHY, Status.INCONCLUSIVE)
