"""Terminal and JSON output of validating a trace against a model."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.checker.dsl.scope import format_title
from zabcheck.reports.text.caveats import list_warning_texts
from zabcheck.reports.text.humanize import format_count, format_duration, join_with_and
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.status import get_first_word
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.console import print_heading, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, label_warnings
from zabcheck.traces.results.details.steps import StepRejected
from zabcheck.traces.results.trace_match import ModelTraceOutcome

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.reports.diagram.page import ReportPage
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.trace_match import TraceMatch

_BRIEF_STEPS = 5
_MAX_LISTED_PROPERTIES = 6
_MAX_VALUE_CHARS = 400


def format_trace_headline(outcome: ModelTraceOutcome) -> str:
    """Return the first violation, the reason for an inconclusive verdict, or the number of steps that match."""
    match = outcome.match
    if outcome.verdict == "conforms":
        count, noun = (match.total_steps, "step") if match.total_steps else (outcome.events, "state")
        return f"{format_count(count, noun)} {'matches' if count == 1 else 'match'} model {match.model}"
    if outcome.verdict == "inconclusive" and match.next_at:
        if outcome.remedy:
            return f"{match.next_at}: {outcome.reason}"
        if not outcome.findings:
            return f"{outcome.reason}; the next line to match is {match.next_at}"
        return f"no match was found for {match.next_at}, but {outcome.reason}"
    return outcome.reason


def summarize_trace(outcome: ModelTraceOutcome, names: Sequence[str], *, verbose: bool = False) -> Summary:
    """Build the short report: the verdict, the disagreement, and the end of the longest matching prefix."""
    headline = format_trace_headline(outcome)
    if not any(event.at and event.at in headline for finding in outcome.findings for event in finding.events):
        headline = f"{' '.join(names)}: {headline}"
    warnings = list_warning_texts(outcome)
    labelled = (*outcome.not_covered, *outcome.warnings)
    return Summary(
        get_first_word(outcome),
        sanitize_line(headline),
        details=(*describe_remedy(outcome), *_describe_findings(outcome), *describe_match(outcome)),
        print_body=partial(_show_steps, outcome=outcome, verbose=verbose) if outcome.findings else None,
        caveats=(
            *label_warnings(warnings),
            *(Field("Not covered", text) for text in outcome.not_covered),
            *(Field("Note", remark) for remark in outcome.remarks if remark not in labelled),
        ),
        warnings=warnings,
        statistics=Field(
            "Searched", f"{format_count(outcome.match.states, 'state')}, {format_duration(outcome.seconds)}"
        ),
    )


def describe_remedy(outcome: Outcome) -> Iterator[Field]:
    """Yield the change that settles the inconclusive validation of a model's trace."""
    if isinstance(outcome, ModelTraceOutcome) and outcome.remedy:
        yield Field("Action", outcome.remedy)


def _describe_findings(outcome: ModelTraceOutcome) -> Iterator[Field]:
    for number, finding in enumerate(outcome.findings):
        if number:
            yield Field("Also", finding.observed)
        elif finding.doubt and not isinstance(finding.detail, StepRejected):
            # The headline gives only the doubt.
            yield Field("Suspected", finding.observed)
        if isinstance(finding.detail, StepRejected):
            yield from (
                Field("Reason", abbreviate(text, _MAX_VALUE_CHARS)) for text in finding.detail.reasons
            )
            yield Field("Enabled", ", ".join(finding.detail.alternatives) or "no step")
        elif finding.allowed and not number:
            yield Field("Expected", finding.allowed)


def describe_match(outcome: ModelTraceOutcome) -> Iterator[Field]:
    """Yield the model, the length of the matching prefix, the inferred steps and the properties that hold."""
    match = outcome.match
    yield Field("Model", format_title(match.model, match.bounds, match.variants))
    if outcome.verdict != "conforms":
        yield Field("Matched", f"{match.matched_steps:,} of {format_count(match.total_steps, 'step')}")
    if match.inferred_steps:
        yield Field(
            "Inferred", ", ".join(f"{count:,} × {name}" for name, count in match.inferred_steps.items())
        )
    if outcome.verdict == "conforms" and (
        held := [outcome.labels[result.property.name] for result in outcome.properties[1:]]
    ):
        yield Field(
            "Holds", join_with_and(held) if len(held) <= _MAX_LISTED_PROPERTIES else f"{len(held)} properties"
        )


def _show_steps(console: Console, outcome: ModelTraceOutcome, *, verbose: bool) -> None:
    """Print the steps that lead up to the first finding and, if ``verbose``, the state after them."""
    match = outcome.match
    steps = match.last_steps if verbose else match.last_steps[-_BRIEF_STEPS:]
    if steps:
        print_wrapped(console, Text("Last matching steps:", style="dim"))
    width = max((len(step.at or "(inferred)") for step in steps), default=0)
    for step in steps:
        line = Text(f"{sanitize_line(step.at) or '(inferred)':<{width}}  ", style="cyan")
        print_wrapped(console, line.append(sanitize_line(step.step), style="default"), indent=4, hanging=2)
    if verbose:
        print_heading(console, "State", "after these steps")
        for label, value in match.state.items():
            print_wrapped(console, Text(sanitize_line(f"{label} = {value}")), hanging=2)


def adapt_trace_page(page: ReportPage, outcome: ModelTraceOutcome) -> ReportPage:
    """Replace the wording for ensembles in an HTML report, and add the model and the matching prefix."""
    headline = sanitize_line(format_trace_headline(outcome))
    facts = tuple(
        sanitize_line(str(field))
        for field in (
            *describe_remedy(outcome),
            *describe_match(outcome),
            *label_warnings(list_warning_texts(outcome)),
        )
    )
    return replace(
        page,
        verdict=outcome.verdict,
        title=headline,
        summary=(*facts, *outcome.remarks),
        diagnosis="",
        diagram=page.diagram and replace(page.diagram, notes=facts),
    )


def build_match_document(match: TraceMatch) -> dict[str, Any]:
    """Build the JSON object for the longest matching prefix."""
    return asdict(match) | {
        "last_steps": [{"step": step.step, "at": step.at or None} for step in match.last_steps],
        "next_at": match.next_at or None,
    }
