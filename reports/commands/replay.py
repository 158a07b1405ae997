"""A counterexample that was taken again: its end in the model, and the disks of servers that took it too."""

from __future__ import annotations

from dataclasses import replace
from shlex import quote
from typing import TYPE_CHECKING, Any, Literal

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.commands.check_summary import describe_violation, summarize_check
from zabcheck.reports.json import serialize_check_result, serialize_trace
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_heading, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Summary, print_verdict
from zabcheck.reports.tty.trace import (
    format_conclusion,
    print_conclusion,
    print_trace_steps,
    print_trace_summary,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from rich.console import Console

    from zabcheck.checker.result import ReplayResult, Verdict
    from zabcheck.conformance.result import ServerReplayResult
    from zabcheck.traces.results.outcome import Outcome


def _decide_verdict(again: ReplayResult, played: ServerReplayResult | None) -> Verdict | Literal["reached"]:
    """Return the verdict for the text, the JSON and the exit code. Only a complete search gives ``holds``."""
    if played and not played.agrees:
        return "incomplete"
    if again.search:
        return again.search.verdict
    if again.trace:
        return "reached" if again.is_witness else "violated"
    return "incomplete"


def summarize_replay(
    again: ReplayResult, about: str, played: ServerReplayResult | None, outcome: Outcome | None
) -> Summary:
    """Summarize whether ``about`` still has a violation, and whether servers agree with the model."""
    verdict, run = _decide_verdict(again, played), again.trace
    if again.search:
        brief = summarize_check(again.search)
        if not again.search.distinct_states:  # a simulation does not count states
            brief = replace(brief, statistics="")
    elif run and again.is_witness:
        brief = Summary(
            verdict,
            f"{about} still reaches {again.property}: {again.sentence}",
            print_body=lambda console: print_trace_summary(
                console, run, format_conclusion(run, "", "is reached")
            ),
        )
    elif run:
        what = describe_violation(again.property, again.fault, again.sentence)
        brief = Summary(
            verdict,
            f"{about} can still {what.removeprefix('can ')}" if again.fault else f"{about} still {what}",
            details=tuple(map(str, again.known_bugs)),
            print_body=lambda console: print_trace_summary(
                console, run, format_conclusion(run, "", "is false")
            ),
        )
    else:
        brief = Summary(verdict, f"{about} was not searched: {again.reason}")
    claim = brief.headline
    if played and not played.agrees:
        claim = f"servers do not do what the model does in this run: {_describe_divergence(played)}"
    notes = (*_list_caveats(again, played, outcome), *brief.caveats)
    return replace(brief, verdict=verdict, headline=sanitize_line(claim), caveats=notes)


def _list_caveats(
    again: ReplayResult, played: ServerReplayResult | None, outcome: Outcome | None
) -> Iterator[str]:
    """Describe how the replay differs from the stored trace, and its outcome on real servers."""
    if again.search:
        yield sanitize_line(
            f"the query was run again, because the stored trace no longer "
            f"{'reaches' if again.is_witness else 'violates'} {again.property}: {again.reason}"
        )
    if again.first_difference and again.first_difference != again.reason:
        yield f"it is another run than the one in the file: {again.first_difference}"
    if played and played.agrees:
        yield f"{played.executed_by} took the same {format_count(played.steps, 'step')}, with the same outcome"
        yield from played.clients
    if outcome and _shows_witness(again):
        yield f"validation of their recording: {outcome.verdict}"
    elif outcome and again.trace:
        found = [finding.property for finding in outcome.findings if not finding.doubt]
        shown = f"shows it too, as {join_with_and(found)}" if found else "does not show it"
        yield f"what these servers recorded {shown}"


def _shows_witness(again: ReplayResult) -> bool:
    return again.is_witness and again.trace is not None and again.trace.property == again.property


def _describe_divergence(played: ServerReplayResult) -> str:
    """The first difference between servers and model."""
    row = next((row for row in played.disk_comparisons if row.model != row.files), None)
    return played.difference or (
        f"{row.what} of server {row.server} is {row.files}, not {row.model}" if row else "it was not taken"
    )


def print_replay(
    console: Console,
    again: ReplayResult,
    about: str,
    played: ServerReplayResult | None,
    outcome: Outcome | None,
    folder: str | None,
) -> None:
    """Print the verdict, the whole run, and the disks of servers that took it."""
    brief = summarize_replay(again, about, played, outcome)
    print_verdict(console, brief)
    for sentence in (*brief.details, *brief.caveats):
        print_wrapped(console, Text(sentence), hanging=2)
    if run := again.trace:
        kind = "witness" if _shows_witness(again) else "counterexample"
        print_heading(
            console, f"The new {kind}" if again.search else "The run", format_count(len(run.steps), "step")
        )
        print_trace_steps(console, run, with_changes=True)
        sentence = again.search.properties[run.property].sentence if again.search else again.sentence
        print_conclusion(console, run, sentence, "is reached" if _shows_witness(again) else "is false")
    if played is not None:
        (_print_disk_comparison if played.disk_comparisons else _print_client_results)(
            console, len(run.steps) if run else again.replayed_steps, played
        )
    if outcome is not None:
        _print_validation(console, outcome, folder)


def _format_progress(taken: int, asked: int) -> str:
    return format_count(asked, "step") if taken == asked else f"{taken} of {format_count(asked, 'step')}"


def _print_disk_comparison(console: Console, steps: int, played: ServerReplayResult) -> None:
    print_heading(console, "The same by servers", "files, databases and packets are real, only time is not")
    same = f"{_format_progress(played.steps, steps)}, and after each of them all was as in the model"
    print_wrapped(console, Text(same, style="green" if played.agrees else "default"))
    if played.difference:
        print_wrapped(console, Text(f"not any more in {played.difference}", style="bold red"), hanging=2)
    console.print()
    wide, before = max(len(row.what) for row in played.disk_comparisons), None
    for row in played.disk_comparisons:
        server = "" if row.server == before else f"server {row.server}"
        front = Text(f"{server:<10}{row.what:<{wide}}  ", style="dim")
        is_same = row.model == row.files
        print_with_prefix(
            console,
            front,
            Text(
                row.files if is_same else f"{row.files}, and in the model {row.model}",
                "" if is_same else "bold red",
            ),
        )
        before = row.server


def _print_client_results(console: Console, steps: int, played: ServerReplayResult) -> None:
    print_heading(
        console, "The same on real servers", "kazoo's clients wait for their steps, links are held up"
    )
    if played.difference:
        print_wrapped(console, Text(f"Not shown: {played.difference}", style="bold red"), hanging=2)
    else:
        same = f"{_format_progress(played.steps, steps)}, and each client was told what it is in the model"
        print_wrapped(console, Text(same, style="green"))
    for line in played.clients:
        print_wrapped(console, Text(line), hanging=2)


def _print_validation(console: Console, outcome: Outcome, folder: str | None) -> None:
    print_heading(
        console,
        "What these servers recorded",
        f"zabcheck validate {quote(folder)}" if folder else "--data DIR keeps it",
    )
    print_wrapped(console, Text(f"{outcome.verdict}: {outcome.reason}"), hanging=2)
    for finding in outcome.findings:
        print_wrapped(
            console, Text(f"{finding.property}: ", style="bold").append(finding.observed, style="not bold")
        )


def serialize_replay(
    again: ReplayResult,
    played: ServerReplayResult | None,
    outcome: Outcome | None,
    folder: str | None,
) -> dict[str, Any]:
    """The same as plain JSON values."""
    return {
        "model": again.model,
        "property": again.property,
        "verdict": _decide_verdict(again, played),
        "reason": again.reason,
        "steps": again.stored_steps,
        "taken": again.replayed_steps,
        "parted": again.first_difference,
        "counterexample": None if _shows_witness(again) else serialize_trace(again.trace),
        "witness": serialize_trace(again.trace) if _shows_witness(again) else None,
        "search": None if again.search is None else serialize_check_result(again.search),
        "servers": None
        if played is None
        else {
            "agree": played.agrees,
            "taken": played.steps,
            "difference": played.difference,
            "failed": sorted(played.failed_assertions),
            "disk": [serialize(row, json_keys.DISK_COMPARISON) for row in played.disk_comparisons],
            "clients": played.clients,
            "data": folder,
        },
        "recording": None
        if outcome is None
        else {
            "verdict": outcome.verdict,
            "reason": outcome.reason,
            "violated": [each.property.name for each in outcome.properties if each.verdict == "violated"],
        },
    }
