"""A refinement, in which a model is followed with the protocol that is proved safe: on the terminal and as JSON."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.json import trace_document
from zabcheck.reports.text.humanize import count, duration
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.tty.console import flow, heading, say
from zabcheck.reports.tty.summary import Brief, show_verdict, unfinished
from zabcheck.reports.tty.trace import show_steps, show_story

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.proof.result import RefinementResult


def brief_of_refinement(result: RefinementResult) -> Brief:
    """The short answer."""
    wrong, about = result.misstep, bounded(result.subject or result.model)
    claim = f"{about} takes only steps that the proved protocol allows"
    if wrong:
        claim = f"{about} takes a step that the proved protocol does not allow: {bounded(wrong.trace.steps[-1].words)}"
    elif result.verdict == "incomplete":
        claim = unfinished(about, "no forbidden step found", result.reason)
    return Brief(
        result.verdict,
        claim,
        story=(lambda console: show_story(console, wrong.trace, wrong.plain)) if wrong else None,
        size=f"{count(result.edges, 'step')}, {duration(result.seconds)}",
    )


def show_refinement(console: Console, result: RefinementResult) -> None:
    """Print the verdict, what was seen, and the run that leads to a wrong step."""
    show_verdict(console, brief_of_refinement(result))
    flow(
        console,
        count(result.edges, "step"),
        f"{count(result.pairs, 'state')} with what the protocol remembers" if result.pairs else "",
        f"{count(result.structures, 'state')} of the protocol",
        duration(result.seconds),
    )
    taken = (f"{name} {times:,}" for name, times in sorted(result.taken.items()))
    say(console, Text(f"steps of the protocol: {', '.join(taken)}", style="dim"), hanging=2)
    if result.misstep:
        heading(console, "The way to the wrong step", count(len(result.misstep.trace.steps), "step"))
        show_steps(console, result.misstep.trace, whole=True)
        for reason in result.misstep.reasons:
            say(console, Text(reason, style="bold red"), hanging=2)


def refinement_document(result: RefinementResult) -> dict[str, Any]:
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
            "trace": trace_document(misstep.trace),
        },
        "seconds": result.seconds,
    }
