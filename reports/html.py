"""The pages of results: the verdict, diagram, tables and charts of each."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.reports.commands.check_summary import claim_of, known_in, what_becomes
from zabcheck.reports.commands.guarantees import describe_vacuous, list_context
from zabcheck.reports.commands.refine import brief_of_refinement
from zabcheck.reports.commands.validate import resemblance
from zabcheck.reports.diagram.charts import charts_of, facts_of
from zabcheck.reports.diagram.from_recording import of_outcome
from zabcheck.reports.diagram.from_trace import of_performance, of_trace
from zabcheck.reports.diagram.page import Page, Table
from zabcheck.reports.text.humanize import count
from zabcheck.reports.text.incident import answer
from zabcheck.reports.text.sanitize import bounded
from zabcheck.traces.results.finding import gathered

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.proof.result import RefinementResult
    from zabcheck.checker.result import CheckResult, Performance
    from zabcheck.traces.results.outcome import Outcome


def page_of(result: CheckResult) -> Page:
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
        tuple((name, count(c.fired), c.sentence) for name, c in result.transitions.items()),
    )
    search = Table("The search", ("number", "value"), facts_of(result))
    trace, diagram = result.counterexample or result.witness, None
    if trace:
        diagram = of_trace(trace, result.properties[trace.property].sentence, what_becomes(trace, result))
    if trace and diagram and result.counterexample:
        diagram = replace(
            diagram,
            headline=bounded(claim_of(result)),
            known=tuple(map(bounded, known_in(result))),
            clause=diagram.clause if trace.since is not None else bounded(trace.clause) or diagram.clause,
        )
    return Page(
        verdict=result.verdict,
        question=result.title,
        diagram=diagram,
        title=f"{result.model}: {result.verdict}{describe_vacuous(result.vacuous)}",
        summary=result.reason or "every reachable state within these bounds was explored",
        remarks=tuple(remark for remark in list_context(result) if remark not in known_in(result)),
        tables=(properties, transitions, search),
        charts=charts_of(result),
    )


def page_of_refinement(result: RefinementResult) -> Page:
    """The page of a model that was followed with the abstract protocol."""
    claim, diagram = brief_of_refinement(result).claim, None
    if result.misstep:
        diagram = replace(of_trace(result.misstep.trace), headline=bounded(claim))
    return Page(
        verdict=result.verdict,
        question=f"refine {result.model}",
        diagram=diagram,
        title=claim,
        summary=result.reason or "every step within these bounds was followed",
    )


def page_of_performance(performance: Performance) -> Page:
    """The page of a worked example."""
    return Page(
        verdict="holds" if performance.holds else "violated",
        question=f"demo {performance.name}",
        diagram=of_performance(performance),
    )


def page_of_outcome(outcome: Outcome, names: Sequence[str]) -> Page:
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
            for f in gathered(outcome.findings)
        ),
    )
    anomalies = Table(
        "Anomalies", ("kind", "description"), tuple((a.kind, a.text) for a in outcome.anomalies)
    )
    properties = Table(
        "Properties",
        ("verdict", "property", "places", "meaning"),
        tuple(
            (j.verdict, j.property.name, count(j.checked), j.property.sentence) for j in outcome.properties
        ),
    )
    notes = Table("Notes", ("not understood, or lacking",), tuple((note,) for note in outcome.notes))
    said, diagram = tuple(map(bounded, answer(outcome))), of_outcome(outcome) if outcome.shown else None
    if diagram and said:
        diagram = replace(diagram, headline=said[0], known=(*said[1:], *resemblance(outcome)))
    return Page(
        verdict=outcome.verdict,
        question=" ".join(names),
        diagram=diagram,
        title=f"The recording {outcome.verdict}" if outcome.verdict != "inconclusive" else "Not decided",
        summary=": ".join((outcome.reason, *outcome.remarks)),
        tables=tuple(table for table in (findings, anomalies, properties, notes) if table.rows),
    )
