"""Random runs of the model that real servers took: on the terminal and as JSON."""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.json import trace_document
from zabcheck.reports.text.humanize import count, listed
from zabcheck.reports.tty.console import cut, heading, say
from zabcheck.reports.tty.summary import Brief, show_verdict
from zabcheck.reports.tty.trace import show_steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from rich.console import Console

    from zabcheck.conformance.result import Conformance

FEW = 8
"""Transitions that are named in the short answer; of more, their number is said."""


def brief_of_conformance(found: Conformance) -> Brief:
    """The short answer."""
    took = f"{count(found.runs, 'run')}, {count(found.steps, 'step')}"
    if found.differences:
        verdict, claim = "violates", f"{found.by} do something else than the model"
    elif found.runs < found.asked or found.unsteady:
        verdict = "incomplete"
        as_said = f"{found.runs - len(found.unsteady):,} of {count(found.asked, 'run')}"
        claim = f"{found.by} did what the model says in {as_said}"
    else:
        verdict, claim = "conforms", f"{found.by} do what the model says"
        took += ", and after each of them memory and disk were as in the model"
    return Brief(
        verdict,
        claim,
        known=tuple(each.said for each in found.differences),
        open=tuple(_open(found)),
        size=took,
    )


def _open(found: Conformance) -> Iterator[str]:
    """All that was not decided."""
    if found.is_interrupted:
        yield f"it was interrupted after {found.runs} of {count(found.asked, 'run')}"
    for said in found.unsteady:
        yield f"different once, and not when the same steps were taken again: {said}"
    for reason in dict.fromkeys(found.failed):
        yield f"this machine could not take a run: {reason}"
    if any(not each.is_shortest for each in found.differences):
        yield "there may be a shorter run with the same difference: no more were tried"
    if never := [name for name, times in found.taken.items() if not times]:
        yield f"never taken: {listed(never) if len(never) <= FEW else count(len(never), 'transition')}"
    if found.untried:
        yield f"not tried on them: {listed(found.untried)}"


def show_conformance(console: Console, found: Conformance) -> None:
    """Print the verdict, the steps that were taken how often, and the runs in which there is a difference."""
    brief = brief_of_conformance(found)
    show_verdict(console, brief)
    for sentence in (*brief.known, *brief.open, brief.size):
        say(console, Text(sentence), hanging=2)
    if found.taken:
        heading(console, "Transitions", "how often servers took each")
    for name, times in by_times(found.taken):
        cut(console, Text(f"  {name:<32}{f'{times:,}' if times else 'never':>8}"))
    for each in found.differences:
        heading(
            console,
            "A run",
            f"{count(len(each.trace.steps), 'step')}, the last one is different: {each.said}",
        )
        show_steps(console, each.trace, whole=True)


def by_times(taken: Mapping[str, int]) -> list[tuple[str, int]]:
    """The transitions that were taken, the rarest first."""
    return sorted(taken.items(), key=lambda item: item[1])


def conformance_document(found: Conformance) -> dict[str, Any]:
    """The same as plain JSON values, of which ``zabcheck replay`` takes the runs."""
    return {
        "model": "zookeeper",
        "scope": {},
        "variants": [],
        "counterexample": None,
        **asdict(found),
        "taken": dict(found.taken),
        "differences": [asdict(each) | {"trace": trace_document(each.trace)} for each in found.differences],
    }
