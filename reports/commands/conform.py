"""Output of ``zabcheck conform``, which replays random model traces on real servers."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.conformance.result import COMPARED, DICTATED
from zabcheck.reports import json_keys
from zabcheck.reports.json import serialize_trace
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.tty.console import print_heading, print_truncated
from zabcheck.reports.tty.summary import Field, Summary, print_fields, print_verdict
from zabcheck.reports.tty.trace import print_trace_steps

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.conformance.result import ConformanceResult

MAX_LISTED_TRANSITIONS = 8  # with more transitions that never fired, the summary prints only their number


def summarize_conformance(result: ConformanceResult) -> Summary:
    """Summarize whether the servers behaved like the model in all requested traces."""
    if result.differences:
        verdict, headline = "violates", f"{result.by} diverges from the model"
    elif result.runs < result.asked or result.unsteady or result.stopped_early:
        verdict = "incomplete"
        whole = max(0, result.runs - len(result.unsteady) - len(result.stopped_early))
        conforming = f"{whole:,} of {format_count(result.asked, 'trace')}"
        headline = f"{result.by} matched the model in {conforming}"
    else:
        verdict, headline = (
            "conforms",
            f"{result.by} matched the model in {format_count(result.runs, 'trace')}",
        )
    return Summary(
        verdict,
        headline,
        details=tuple(Field("Divergence", divergence.said) for divergence in result.differences),
        caveats=tuple(_list_caveats(result)),
        statistics=Field("Replayed", _describe_replayed(result)),
    )


def _describe_replayed(result: ConformanceResult) -> str:
    text = f"{format_count(result.runs, 'trace')}, {format_count(result.steps, 'step')}"
    return (
        f"{text}, and {result.idle_steps:,} more until the servers were idle" if result.idle_steps else text
    )


def describe_comparison() -> tuple[Field, Field]:
    """Return what a replay on Apache ZooKeeper compares, and what it cannot confirm."""
    return (
        Field("Compared", f"after every step, {join_with_and(COMPARED)}"),
        Field(
            "Not covered",
            f"{join_with_and(DICTATED)} (dictated by the harness); packet fields that change no compared state",
        ),
    )


def _list_caveats(result: ConformanceResult) -> Iterator[Field]:
    """Yield the limits of the result: interruption, flaky or failed runs, incomplete shrinking, missing coverage."""
    if result.is_interrupted:
        yield Field("Warning", f"interrupted after {result.runs:,} of {format_count(result.asked, 'trace')}")
    for message in result.unsteady:
        yield Field("Warning", f"a divergence was not confirmed by a second replay ({message})")
    for reason in result.stopped_early:
        yield Field("Warning", f"the stored trace stops early in the current model: {reason}")
    for reason in dict.fromkeys(result.failed):
        yield Field("Warning", f"a trace could not be replayed on this machine ({reason})")
    if any(not divergence.is_shortest for divergence in result.differences):
        yield Field("Note", "shrinking stopped early, so a shorter trace may show the same divergence")
    if result.redrawn:
        reasons = "; ".join(dict.fromkeys(result.redrawn))
        traces = format_count(len(result.redrawn), "trace")
        yield Field("Drawn again", f"{traces} that entered a known deviation ({reasons})")
    yield from describe_comparison()
    if unused := [name for name, times in result.taken.items() if not times]:
        is_short = len(unused) <= MAX_LISTED_TRANSITIONS
        names = join_with_and(unused) if is_short else format_count(len(unused), "transition")
        yield Field("Not covered", f"{names} (never executed)")
    if result.untried:
        yield Field("Not covered", f"{join_with_and(result.untried)} (not supported on Apache ZooKeeper)")


def print_conformance(console: Console, result: ConformanceResult) -> None:
    """Print the verdict, the number of times each transition was replayed, and each diverging trace."""
    summary = summarize_conformance(result)
    print_verdict(console, summary)
    print_fields(console, (*summary.details, *summary.caveats, *filter(None, [summary.statistics])))
    if result.taken:
        print_heading(console, "Transition coverage", "executions on the servers")
    for name, times in sort_by_frequency(result.taken):
        print_truncated(console, Text(f"  {name:<32}{f'{times:,}' if times else 'never':>8}"))
    for divergence in result.differences:
        print_heading(
            console,
            "Diverging trace",
            f"{format_count(len(divergence.trace.steps), 'step')}; {divergence.said}",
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
        "compared": COMPARED,
        "dictated": DICTATED,
        "differences": [
            serialize(divergence, json_keys.DIVERGENCE) | {"trace": serialize_trace(divergence.trace)}
            for divergence in result.differences
        ],
    }
