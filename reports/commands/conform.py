"""Output of ``zabcheck conform``, which replays random model traces on real servers."""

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

MAX_LISTED_TRANSITIONS = 8  # with more transitions that never fired, the summary prints only their number


def summarize_conformance(result: ConformanceResult) -> Summary:
    """Summarize whether the servers behaved like the model in all requested traces."""
    statistics = f"{format_count(result.runs, 'run')}, {format_count(result.steps, 'step')}"
    if result.differences:
        verdict, headline = "violates", f"{result.by} do something else than the model"
    elif result.runs < result.asked or result.unsteady:
        verdict = "incomplete"
        conforming = f"{result.runs - len(result.unsteady):,} of {format_count(result.asked, 'run')}"
        headline = f"{result.by} did what the model says in {conforming}"
    else:
        verdict, headline = "conforms", f"{result.by} do what the model says"
        statistics += ", and after each of them memory and disk were as in the model"
    return Summary(
        verdict,
        headline,
        details=tuple(divergence.said for divergence in result.differences),
        caveats=tuple(_list_caveats(result)),
        statistics=statistics,
    )


def _list_caveats(result: ConformanceResult) -> Iterator[str]:
    """Yield the limits of the result: interruption, flaky or failed runs, incomplete shrinking, missing coverage."""
    if result.is_interrupted:
        yield f"it was interrupted after {result.runs} of {format_count(result.asked, 'run')}"
    for message in result.unsteady:
        yield f"different once, and not when the same steps were taken again: {message}"
    for reason in dict.fromkeys(result.failed):
        yield f"this machine could not take a run: {reason}"
    if any(not divergence.is_shortest for divergence in result.differences):
        yield "there may be a shorter run with the same difference: no more were tried"
    if unused := [name for name, times in result.taken.items() if not times]:
        is_short = len(unused) <= MAX_LISTED_TRANSITIONS
        yield f"never taken: {join_with_and(unused) if is_short else format_count(len(unused), 'transition')}"
    if result.untried:
        yield f"not tried on them: {join_with_and(result.untried)}"


def print_conformance(console: Console, result: ConformanceResult) -> None:
    """Print the verdict, the number of times each transition was replayed, and each diverging trace."""
    summary = summarize_conformance(result)
    print_verdict(console, summary)
    for sentence in (*summary.details, *summary.caveats, summary.statistics):
        print_wrapped(console, Text(str(sentence)), hanging=2)
    if result.taken:
        print_heading(console, "Transitions", "how often servers took each")
    for name, times in sort_by_frequency(result.taken):
        print_truncated(console, Text(f"  {name:<32}{f'{times:,}' if times else 'never':>8}"))
    for divergence in result.differences:
        print_heading(
            console,
            "A run",
            f"{format_count(len(divergence.trace.steps), 'step')}, the last one is different: {divergence.said}",
        )
        print_trace_steps(console, divergence.trace, with_changes=True)


def sort_by_frequency(counts: Mapping[str, int]) -> list[tuple[str, int]]:
    """Return the transitions with their counts, least frequent first."""
    return sorted(counts.items(), key=lambda item: item[1])


def serialize_conformance(result: ConformanceResult) -> dict[str, Any]:
    """Return the JSON report. It has the mandatory keys of a check result so that ``zabcheck replay`` can read it."""
    return {
        "model": "zookeeper",
        "scope": {},
        "variants": [],
        "counterexample": None,
        **serialize(result, json_keys.CONFORMANCE_RESULT),
        "taken": dict(result.taken),
        "differences": [
            serialize(divergence, json_keys.DIVERGENCE) | {"trace": serialize_trace(divergence.trace)}
            for divergence in result.differences
        ],
    }
