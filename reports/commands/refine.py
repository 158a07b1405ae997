"""Output of ``zabcheck refine``, which checks that a model refines the proved abstract protocol."""

from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.json import serialize_trace
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_heading, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, describe_incomplete, print_fields, print_verdict
from zabcheck.reports.tty.trace import print_trace_steps, print_trace_summary

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.proof.result import RefinementResult


def summarize_refinement(result: RefinementResult) -> Summary:
    """Summarize whether the abstract protocol allows every step of the model."""
    violation, subject = result.misstep, sanitize_line(result.subject or result.model)
    headline = f"{subject} refines abstract Zab within the bounds"
    if violation:
        step = sanitize_line(violation.trace.steps[-1].words)
        headline = f"{subject} takes a step that abstract Zab forbids: {step}"
    elif result.verdict == "incomplete":
        headline = describe_incomplete(
            subject, "no forbidden step found", result.stop_reason or result.reason
        )
    return Summary(
        result.verdict,
        headline,
        print_body=(lambda console: print_trace_summary(console, violation.trace, violation.plain))
        if violation
        else None,
        statistics=Field(
            "Search", f"{format_count(result.edges, 'step')} checked, {format_duration(result.seconds)}"
        ),
    )


def print_refinement(console: Console, result: RefinementResult) -> None:
    """Print the verdict, the search statistics, and the trace to the forbidden step if there is one."""
    print_verdict(console, summarize_refinement(result))
    statistics = (
        f"{format_count(result.edges, 'step')} checked",
        format_count(result.structures, "abstract state"),
        f"{format_count(result.pairs, 'pair')} of a model state and an abstract state"
        if result.pairs
        else "",
        format_duration(result.seconds),
    )
    counts = ", ".join(f"{name} {times:,}" for name, times in sorted(result.taken.items()))
    print_fields(
        console,
        (
            Field("Search", ", ".join(filter(None, statistics))),
            Field("Mapped to", counts or "no abstract step"),
        ),
    )
    if result.misstep:
        length = format_count(len(result.misstep.trace.steps), "step")
        print_heading(console, "Trace to the forbidden step", f"({length})")
        print_trace_steps(console, result.misstep.trace, with_changes=True)
        for reason in result.misstep.reasons:
            print_wrapped(console, Text(reason, style="bold red"), hanging=2)


def serialize_refinement(result: RefinementResult) -> dict[str, Any]:
    violation = result.misstep
    return {
        "model": result.model,
        "scope": dict(result.scope),
        "variants": list(result.variants),
        "theory": result.theory,
        "verdict": result.verdict,
        "reason": result.reason,
        "steps": result.edges,
        "pairs": result.pairs,
        "protocol_states": result.structures,
        "taken": dict(result.taken),
        "misstep": None
        if violation is None
        else {
            "step": violation.step,
            "reasons": list(violation.reasons),
            "plain": violation.plain,
            "trace": serialize_trace(violation.trace),
        },
        "seconds": result.seconds,
    }
