"""Output of ``zabcheck refine``, which checks that a model refines the proved abstract protocol."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.json import serialize_trace
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_heading, print_inline_list, print_wrapped
from zabcheck.reports.tty.summary import Summary, describe_incomplete, print_verdict
from zabcheck.reports.tty.trace import print_trace_steps, print_trace_summary

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.proof.result import RefinementResult


def summarize_refinement(result: RefinementResult) -> Summary:
    """Summarize whether the abstract protocol allows every step of the model."""
    violation, subject = result.misstep, sanitize_line(result.subject or result.model)
    headline = f"{subject} takes only steps that the proved protocol allows"
    if violation:
        step = sanitize_line(violation.trace.steps[-1].words)
        headline = f"{subject} takes a step that the proved protocol does not allow: {step}"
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
        statistics=f"{format_count(result.edges, 'step')}, {format_duration(result.seconds)}",
    )


def print_refinement(console: Console, result: RefinementResult) -> None:
    """Print the verdict, the search statistics, and the trace to the forbidden step if there is one."""
    print_verdict(console, summarize_refinement(result))
    print_inline_list(
        console,
        format_count(result.edges, "step"),
        f"{format_count(result.pairs, 'state')} with what the protocol remembers" if result.pairs else "",
        f"{format_count(result.structures, 'state')} of the protocol",
        format_duration(result.seconds),
    )
    counts = (f"{name} {times:,}" for name, times in sorted(result.taken.items()))
    print_wrapped(console, Text(f"steps of the protocol: {', '.join(counts)}", style="dim"), hanging=2)
    if result.misstep:
        print_heading(
            console, "The way to the wrong step", format_count(len(result.misstep.trace.steps), "step")
        )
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
