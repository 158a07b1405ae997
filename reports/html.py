"""The pages of results: the verdict, diagram, tables and charts of each."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.reports.commands.check_summary import (
    describe_trace_ending,
    describe_verdict,
    list_known_bug_remarks,
)
from zabcheck.reports.commands.guarantees import describe_vacuous, list_context
from zabcheck.reports.commands.refine import summarize_refinement
from zabcheck.reports.commands.validate import describe_matching_bug
from zabcheck.reports.diagram.charts import build_search_charts, list_search_statistics
from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.reports.diagram.from_trace import build_scenario_diagram, build_trace_diagram
from zabcheck.reports.diagram.page import Page, Table
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.incident import describe_incident
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.traces.results.finding import merge_duplicate_findings

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import CheckResult, ScenarioResult
    from zabcheck.traces.results.outcome import Outcome


def build_check_page(result: CheckResult) -> Page:
    """The page of a search or simulation."""
    properties = Table(
        "Properties",
        ("verdict", "property", "level", "meaning"),
        tuple(
            (p.verdict, name, "" if p.depth is None else str(p.depth), p.note or p.sentence)
            for name, p in result.properties.items()
        ),
    )
    transitions = Table(
        "Transitions",
        ("transition", "fired", "meaning"),
        tuple((name, format_count(c.fired), c.sentence) for name, c in result.transitions.items()),
    )
    search = Table("The search", ("number", "value"), list_search_statistics(result))
    trace, diagram = result.counterexample or result.witness, None
    if trace:
        diagram = build_trace_diagram(
            trace, result.properties[trace.property].sentence, describe_trace_ending(trace, result)
        )
    if trace and diagram and result.counterexample:
        diagram = replace(
            diagram,
            headline=sanitize_line(describe_verdict(result)),
            known=tuple(map(sanitize_line, list_known_bug_remarks(result))),
            clause=diagram.clause
            if trace.since is not None
            else sanitize_line(trace.clause) or diagram.clause,
        )
    return Page(
        verdict=result.verdict,
        query=result.title,
        diagram=diagram,
        title=f"{result.model}: {result.verdict}{describe_vacuous(result.vacuous)}",
        summary=result.reason or "every reachable state within these bounds was explored",
        remarks=tuple(
            remark for remark in list_context(result) if remark not in list_known_bug_remarks(result)
        ),
        tables=(properties, transitions, search),
        charts=build_search_charts(result),
    )


def build_refinement_page(result: RefinementResult) -> Page:
    """The page of a model that was followed with the abstract protocol."""
    claim, diagram = summarize_refinement(result).headline, None
    if result.misstep:
        diagram = replace(build_trace_diagram(result.misstep.trace), headline=sanitize_line(claim))
    return Page(
        verdict=result.verdict,
        query=f"refine {result.model}",
        diagram=diagram,
        title=claim,
        summary=result.reason or "every step within these bounds was followed",
    )


def build_scenario_page(performance: ScenarioResult) -> Page:
    """The page of a worked example."""
    return Page(
        verdict="holds" if performance.holds else "violated",
        query=f"demo {performance.name}",
        diagram=build_scenario_diagram(performance),
    )


def build_validation_page(outcome: Outcome, names: Sequence[str]) -> Page:
    """The page of a validation: one story of all findings, the cause first."""
    rows = {(event.track, event.seq): str(number) for number, (_, event) in enumerate(outcome.shown, 1)}
    findings = Table(
        "Findings",
        ("events", "property", "observed", "allowed", "required"),
        tuple(
            (
                " ".join(rows.get((e.track, e.seq), "") for e in f.events),
                f.property,
                f.observed,
                f.allowed,
                f.guard,
            )
            for f in merge_duplicate_findings(outcome.findings)
        ),
    )
    anomalies = Table(
        "Anomalies", ("kind", "description"), tuple((a.kind, a.text) for a in outcome.anomalies)
    )
    properties = Table(
        "Properties",
        ("verdict", "property", "places", "meaning"),
        tuple(
            (j.verdict, j.property.name, format_count(j.checked), j.property.sentence)
            for j in outcome.properties
        ),
    )
    notes = Table("Notes", ("not understood, or lacking",), tuple((note,) for note in outcome.notes))
    said, diagram = (
        tuple(map(sanitize_line, describe_incident(outcome))),
        build_outcome_diagram(outcome) if outcome.shown else None,
    )
    if diagram and said:
        diagram = replace(diagram, headline=said[0], known=(*said[1:], *describe_matching_bug(outcome)))
    return Page(
        verdict=outcome.verdict,
        query=" ".join(names),
        diagram=diagram,
        title=f"The recording {outcome.verdict}" if outcome.verdict != "inconclusive" else "Not decided",
        summary=": ".join((outcome.reason, *outcome.remarks)),
        tables=tuple(table for table in (findings, anomalies, properties, notes) if table.rows),
    )
