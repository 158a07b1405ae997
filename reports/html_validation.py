"""Builds the content of the HTML report of a validation. `reports.diagram.page` renders it."""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.from_recording import build_outcome_diagram
from zabcheck.reports.diagram.history_svg import render_history_svg
from zabcheck.reports.diagram.incident_timeline import render_timeline_svg
from zabcheck.reports.diagram.page import ReportColumn, ReportPage, ReportTable
from zabcheck.reports.html import MEANING_COLUMN, VERDICT_COLUMN
from zabcheck.reports.html_diagnosis import render_diagnosis
from zabcheck.reports.text.answer import list_answer_lines
from zabcheck.reports.text.guarantees import describe_other_evidence, list_change_rows, name_verdict
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.incident import format_sentences
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.status import format_status_headline
from zabcheck.reports.timeline_tables import build_timeline_tables
from zabcheck.traces.results.finding import merge_duplicate_findings
from zabcheck.traces.results.guarantees import GUARANTEES
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome

# The verdicts of a recording's properties, in table order.
_VERDICT_ORDER = ("violated", "inconclusive", "holds", "not decidable")

_RECORDING_TITLES = {
    "conforms": "The recording conforms to the protocol",
    "violates": "The recording violates the protocol",
    "inconclusive": "The validation is inconclusive",
}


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
        (VERDICT_COLUMN, "property", "checks", MEANING_COLUMN),
        tuple(
            (
                name_verdict(outcome, checked),
                outcome.labels[checked.property.name],
                format_count(checked.checked),
                f"{checked.property.sentence} ({other})"
                if (other := describe_other_evidence(outcome, checked))
                else checked.property.sentence,
            )
            for checked in sorted(outcome.properties, key=lambda each: _VERDICT_ORDER.index(each.verdict))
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
    # A picture has no plan, since its commands could not be copied from there.
    lines = [line for line in list_answer_lines(outcome) if isinstance(line[1], str)]
    headline, *sentences = map(sanitize_line, format_sentences(format_status_headline(outcome), lines))
    has_answer = bool(lines or outcome.problems)
    diagram = build_outcome_diagram(outcome) if outcome.shown else None
    if diagram and has_answer:
        diagram = replace(diagram, headline=headline.removesuffix("."), notes=tuple(sentences))
    return ReportPage(
        verdict=outcome.status.value,
        query=" ".join(names),
        diagram=diagram,
        title=headline.removesuffix(".") if has_answer else _RECORDING_TITLES[outcome.verdict],
        summary=() if has_answer else (outcome.reason,),
        diagnosis=render_diagnosis(outcome, names),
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
