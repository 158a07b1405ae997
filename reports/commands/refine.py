"""A refinement, in which a model is followed with the protocol that is proved safe: on the terminal and as JSON."""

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
    """The short answer."""
    wrong, about = result.misstep, sanitize_line(result.subject or result.model)
    claim = f"{about} takes only steps that the proved protocol allows"
    if wrong:
        claim = f"{about} takes a step that the proved protocol does not allow: {sanitize_line(wrong.trace.steps[-1].words)}"
    elif result.verdict == "incomplete":
        claim = describe_incomplete(about, "no forbidden step found", result.reason)
    return Summary(
        result.verdict,
        claim,
        print_body=(lambda console: print_trace_summary(console, wrong.trace, wrong.plain))
        if wrong
        else None,
        statistics=f"{format_count(result.edges, 'step')}, {format_duration(result.seconds)}",
    )


def print_refinement(console: Console, result: RefinementResult) -> None:
    """Print the verdict, what was seen, and the run that leads to a wrong step."""
    print_verdict(console, summarize_refinement(result))
    print_inline_list(
        console,
        format_count(result.edges, "step"),
        f"{format_count(result.pairs, 'state')} with what the protocol remembers" if result.pairs else "",
        f"{format_count(result.structures, 'state')} of the protocol",
        format_duration(result.seconds),
    )
    taken = (f"{name} {times:,}" for name, times in sorted(result.taken.items()))
    print_wrapped(console, Text(f"steps of the protocol: {', '.join(taken)}", style="dim"), hanging=2)
    if result.misstep:
        print_heading(
            console, "The way to the wrong step", format_count(len(result.misstep.trace.steps), "step")
        )
        print_trace_steps(console, result.misstep.trace, with_changes=True)
        for reason in result.misstep.reasons:
            print_wrapped(console, Text(reason, style="bold red"), hanging=2)


def serialize_refinement(result: RefinementResult) -> dict[str, Any]:
    """A refinement as plain JSON values."""
    misstep = result.misstep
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
        if misstep is None
        else {
            "step": misstep.step,
            "reasons": list(misstep.reasons),
            "plain": misstep.plain,
            "trace": serialize_trace(misstep.trace),
        },
        "seconds": result.seconds,
    }
