"""Random runs of the model that real servers took: on the terminal and as JSON."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.json import serialize_trace
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.tty.console import print_heading, print_truncated, print_wrapped
from zabcheck.reports.tty.summary import Summary, print_verdict
from zabcheck.reports.tty.trace import print_trace_steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from rich.console import Console

    from zabcheck.conformance.result import ConformanceResult

MAX_LISTED_TRANSITIONS = 8
"""Transitions that are named in the short answer; of more, their number is said."""


def summarize_conformance(found: ConformanceResult) -> Summary:
    """The short answer."""
    took = f"{format_count(found.runs, 'run')}, {format_count(found.steps, 'step')}"
    if found.differences:
        verdict, claim = "violates", f"{found.by} do something else than the model"
    elif found.runs < found.asked or found.unsteady:
        verdict = "incomplete"
        as_said = f"{found.runs - len(found.unsteady):,} of {format_count(found.asked, 'run')}"
        claim = f"{found.by} did what the model says in {as_said}"
    else:
        verdict, claim = "conforms", f"{found.by} do what the model says"
        took += ", and after each of them memory and disk were as in the model"
    return Summary(
        verdict,
        claim,
        details=tuple(each.said for each in found.differences),
        caveats=tuple(_list_caveats(found)),
        statistics=took,
    )


def _list_caveats(found: ConformanceResult) -> Iterator[str]:
    """All that was not decided."""
    if found.is_interrupted:
        yield f"it was interrupted after {found.runs} of {format_count(found.asked, 'run')}"
    for said in found.unsteady:
        yield f"different once, and not when the same steps were taken again: {said}"
    for reason in dict.fromkeys(found.failed):
        yield f"this machine could not take a run: {reason}"
    if any(not each.is_shortest for each in found.differences):
        yield "there may be a shorter run with the same difference: no more were tried"
    if never := [name for name, times in found.taken.items() if not times]:
        is_short = len(never) <= MAX_LISTED_TRANSITIONS
        yield f"never taken: {join_with_and(never) if is_short else format_count(len(never), 'transition')}"
    if found.untried:
        yield f"not tried on them: {join_with_and(found.untried)}"


def print_conformance(console: Console, found: ConformanceResult) -> None:
    """Print the verdict, the steps that were taken how often, and the runs in which there is a difference."""
    brief = summarize_conformance(found)
    print_verdict(console, brief)
    for sentence in (*brief.details, *brief.caveats, brief.statistics):
        print_wrapped(console, Text(sentence), hanging=2)
    if found.taken:
        print_heading(console, "Transitions", "how often servers took each")
    for name, times in sort_by_frequency(found.taken):
        print_truncated(console, Text(f"  {name:<32}{f'{times:,}' if times else 'never':>8}"))
    for each in found.differences:
        print_heading(
            console,
            "A run",
            f"{format_count(len(each.trace.steps), 'step')}, the last one is different: {each.said}",
        )
        print_trace_steps(console, each.trace, with_changes=True)


def sort_by_frequency(taken: Mapping[str, int]) -> list[tuple[str, int]]:
    """The transitions that were taken, the rarest first."""
    return sorted(taken.items(), key=lambda item: item[1])


def serialize_conformance(found: ConformanceResult) -> dict[str, Any]:
    """The same as plain JSON values, of which ``zabcheck replay`` takes the runs."""
    return {
        "model": "zookeeper",
        "scope": {},
        "variants": [],
        "counterexample": None,
        **serialize(found, json_keys.CONFORMANCE_RESULT),
        "taken": dict(found.taken),
        "differences": [
            serialize(each, json_keys.DIVERGENCE) | {"trace": serialize_trace(each.trace)}
            for each in found.differences
        ],
    }
