"""Output of ``zabcheck replay``: a stored trace replayed on the model and, optionally, on servers."""

from collections.abc import Iterator
from dataclasses import replace
from shlex import quote
from typing import TYPE_CHECKING, Any, Literal

from rich.text import Text

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.conformance.result import COMPARED, DICTATED
from zabcheck.reports import json_keys
from zabcheck.reports.commands.check_summary import describe_known_bugs, describe_violation, summarize_check
from zabcheck.reports.commands.conform import describe_comparison
from zabcheck.reports.json import serialize_check_result, serialize_trace
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.text.incident import list_violated_properties
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_heading, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, print_fields, print_verdict
from zabcheck.reports.tty.trace import (
    format_conclusion,
    print_conclusion,
    print_trace_steps,
    print_trace_summary,
)

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import ReplayResult, Verdict
    from zabcheck.conformance.result import Expansion, ServerReplayResult
    from zabcheck.traces.results.outcome import Outcome


def _decide_verdict(
    replay: ReplayResult, on_servers: ServerReplayResult | None
) -> Verdict | Literal["reached"]:
    """Return the verdict for the text, the JSON and the exit code. Only a complete search gives ``holds``."""
    if on_servers and not on_servers.agrees:
        return "incomplete"
    if replay.search is not None:
        return replay.search.verdict
    if replay.trace:
        return "reached" if replay.is_witness else "violated"
    return "incomplete"


def summarize_replay(
    replay: ReplayResult, subject: str, on_servers: ServerReplayResult | None, outcome: Outcome | None
) -> Summary:
    """Summarize whether ``subject`` still has the violation, and whether the servers agree with the model."""
    verdict, trace = _decide_verdict(replay, on_servers), replay.trace
    label = replay.labels[replay.property]
    if replay.search is not None:
        summary = summarize_check(replay.search)
    elif trace and replay.is_witness:
        summary = Summary(
            verdict,
            f"{subject} reaches {label}",
            details=(Field("Goal", replay.sentence),) if replay.sentence else (),
            print_body=lambda console: print_trace_summary(
                console, trace, format_conclusion(trace, "", "is reached"), "Witness"
            ),
        )
    elif trace:
        summary = Summary(
            verdict,
            f"{subject} {describe_violation(label, replay.fault, replay.sentence)}",
            details=(
                *describe_known_bugs(replay.known_bugs),
                *(Field("Warning", error) for error in trace.explanation_errors),
            ),
            print_body=lambda console: print_trace_summary(
                console, trace, format_conclusion(trace, "", "is false", label)
            ),
        )
    else:
        summary = Summary(
            verdict,
            f"{subject} cannot take the stored trace: {replay.reason}",
            details=(Field("Next", "to check today's model, repeat the command that wrote this file"),),
            print_body=lambda console: _print_recorded(console, replay, is_brief=True),
        )
    if on_servers and not on_servers.agrees:
        summary = replace(
            summary,
            headline="the servers did not reproduce the trace",
            details=(Field("Reason", _describe_divergence(on_servers)), *summary.details),
        )
    notes = (*_list_caveats(replay, on_servers, outcome), *summary.caveats)
    return replace(summary, verdict=verdict, headline=sanitize_line(summary.headline), caveats=notes)


def _list_caveats(
    replay: ReplayResult, on_servers: ServerReplayResult | None, outcome: Outcome | None
) -> Iterator[Field]:
    """Describe how the replay differs from the stored trace, and its outcome on real servers."""
    if recorded := replay.recorded:
        claim = f"{'reached' if replay.is_witness else 'violated'} {replay.labels[replay.property]}"
        yield Field("Recorded", f"the stored trace {claim} in {format_count(len(recorded.steps), 'step')}")
    if replay.search is not None and not replay.reason:
        yield Field("Note", "the search was repeated because too many states follow the stored trace")
    elif replay.search is not None:
        yield Field(
            "Note",
            f"the search was repeated because the stored trace no longer "
            f"{'reaches' if replay.is_witness else 'violates'} {replay.labels[replay.property]}: {replay.reason}",
        )
    if replay.first_difference and replay.first_difference != replay.reason:
        yield Field("Note", f"the replay differs from the stored trace: {replay.first_difference}")
    if on_servers and on_servers.expansion:
        yield Field("Expanded", _describe_expansion(on_servers.expansion))
    if on_servers and on_servers.agrees:
        steps = format_count(on_servers.steps, "step")
        yield Field("Servers", f"{on_servers.executed_by} replayed {steps} and matched the model")
        yield from (Field("Outcome", line) for line in on_servers.clients)
        if on_servers.is_apache:
            yield from describe_comparison()
        if not replay.trace:
            # Buggy servers also match the steps before the one that a fix changes.
            yield Field(
                "Warning",
                "matching these steps does not show that the servers contain a fix; use `zabcheck bugs --jars DIR`",
            )
    if outcome is not None and _shows_witness(replay):
        yield Field("Recording", f"validation result is '{outcome.verdict}'")
    elif outcome is not None and replay.trace:
        violated = list_violated_properties(outcome)
        yield Field("Recording", f"violates {join_with_and(violated)}" if violated else "shows no violation")


def _describe_expansion(expansion: Expansion) -> str:
    text = f"into {format_count(expansion.steps, 'step')}"
    if expansion.options:
        text += f" of `{format_flags(expansion.options)}`"
    if replaced := expansion.replaced:
        steps = f"step{'s' if replaced[1:] else ''} {join_with_and(map(str, replaced))}"
        text += f", without the trace's {steps}"
    return text


def _shows_witness(replay: ReplayResult) -> bool:
    """Return whether the replayed trace reaches the stored goal, as opposed to violating a property."""
    return replay.is_witness and replay.trace is not None and replay.trace.property == replay.property


def _describe_divergence(on_servers: ServerReplayResult) -> str:
    """Describe the first difference between the servers and the model."""
    row = next((row for row in on_servers.disk_comparisons if row.model != row.files), None)
    return on_servers.difference or (
        f"{row.what} of server {row.server} is {row.files}, but the model has {row.model}"
        if row
        else "the trace was not replayed"
    )


def print_replay(
    console: Console,
    replay: ReplayResult,
    subject: str,
    on_servers: ServerReplayResult | None,
    outcome: Outcome | None,
    data_directory: str | None,
) -> None:
    """Print the verdict, the whole trace, the servers' results, and the validation of their recording."""
    summary = summarize_replay(replay, subject, on_servers, outcome)
    print_verdict(console, summary)
    print_fields(console, (*summary.details, *summary.caveats))
    _print_recorded(console, replay, is_brief=False)
    if trace := replay.trace:
        kind = "witness" if _shows_witness(replay) else "counterexample"
        title = f"New {kind}" if replay.search is not None else kind.capitalize()
        print_heading(console, title, format_count(len(trace.steps), "step"))
        print_trace_steps(console, trace, with_changes=True)
        sentence = (
            replay.search.properties[trace.property].sentence
            if replay.search is not None
            else replay.sentence
        )
        print_conclusion(
            console,
            trace,
            sentence,
            "is reached" if _shows_witness(replay) else "is false",
            replay.labels[trace.property],
        )
    if on_servers and on_servers.disk_comparisons:
        _print_disk_comparison(console, len(trace.steps) if trace else replay.replayed_steps, on_servers)
    elif on_servers:
        _print_client_results(console, on_servers)
    if outcome is not None:
        _print_validation(console, outcome, data_directory)


def _print_recorded(console: Console, replay: ReplayResult, *, is_brief: bool) -> None:
    """Print the trace as it was stored, if the replay does not reproduce it."""
    if (trace := replay.recorded) is None:
        return
    title = f"Recorded {'witness' if replay.is_witness else 'counterexample'}"
    conclusion, label = "is reached" if replay.is_witness else "is false", replay.labels[replay.property]
    if is_brief:
        ending = format_conclusion(trace, "", conclusion, label)
        print_trace_summary(console, replace(trace, followed=None), ending, title)
    else:
        print_heading(console, title, format_count(len(trace.steps), "step"))
        print_trace_steps(console, trace, with_changes=True)
        print_conclusion(console, trace, "", conclusion, label)


def _format_progress(replayed: int, total: int) -> str:
    return (
        format_count(total, "step") if replayed == total else f"{replayed} of {format_count(total, 'step')}"
    )


def _print_disk_comparison(console: Console, steps: int, on_servers: ServerReplayResult) -> None:
    """Print each server's final disk contents, highlighting differences from the model."""
    print_heading(console, "Replay on reference servers", "real files and packets, simulated time")
    agreement = f"{_format_progress(on_servers.steps, steps)} matched the model"
    print_wrapped(console, Text(agreement, style="green" if on_servers.agrees else "default"))
    if on_servers.difference:
        print_wrapped(console, Text(f"diverged at {on_servers.difference}", style="bold red"), hanging=2)
    console.print()
    width, previous_server = max(len(row.what) for row in on_servers.disk_comparisons), None
    for row in on_servers.disk_comparisons:
        server = "" if row.server == previous_server else f"server {row.server}"
        prefix = Text(f"{server:<10}{row.what:<{width}}  ", style="dim")
        is_same = row.model == row.files
        print_with_prefix(
            console,
            prefix,
            Text(
                row.files if is_same else f"{row.files}, but the model has {row.model}",
                "" if is_same else "bold red",
            ),
        )
        previous_server = row.server


def _print_client_results(console: Console, on_servers: ServerReplayResult) -> None:
    """Print whether Apache ZooKeeper, or the kazoo clients of a recipe, matched the model."""
    print_heading(console, "Replay on a local ensemble")
    if on_servers.difference:
        print_wrapped(console, Text(f"not reproduced: {on_servers.difference}", style="bold red"), hanging=2)
    else:
        agreement = f"{format_count(on_servers.steps, 'step')} matched the model"
        print_wrapped(console, Text(agreement, style="green"))
    for line in on_servers.clients:
        print_wrapped(console, Text(line), hanging=2)


def _print_validation(console: Console, outcome: Outcome, data_directory: str | None) -> None:
    """Print the result of validating the recording that the servers wrote during the replay."""
    print_heading(
        console,
        "Validation of the recording",
        f"`zabcheck validate {quote(data_directory)}`" if data_directory else "keep it with --data DIR",
    )
    print_wrapped(console, Text(f"{outcome.verdict}: {outcome.reason}"), hanging=2)
    for finding in outcome.findings:
        print_wrapped(
            console,
            Text(f"{outcome.labels[finding.property]}: ", style="bold").append(
                finding.observed, style="not bold"
            ),
        )


def serialize_replay(
    replay: ReplayResult,
    on_servers: ServerReplayResult | None,
    outcome: Outcome | None,
    data_directory: str | None,
) -> dict[str, Any]:
    return {
        "model": replay.model,
        "property": replay.property,
        "verdict": _decide_verdict(replay, on_servers),
        "reason": replay.reason,
        "steps": replay.stored_steps,
        "taken": replay.replayed_steps,
        "parted": replay.first_difference,
        "counterexample": None if _shows_witness(replay) else serialize_trace(replay.trace),
        "witness": serialize_trace(replay.trace) if _shows_witness(replay) else None,
        "recorded": serialize_trace(replay.recorded),
        "search": None if replay.search is None else serialize_check_result(replay.search),
        "servers": None
        if on_servers is None
        else {
            "agree": on_servers.agrees,
            "taken": on_servers.steps,
            "difference": on_servers.difference,
            "failed": sorted(on_servers.failed_assertions),
            "disk": [serialize(row, json_keys.DISK_COMPARISON) for row in on_servers.disk_comparisons],
            "clients": on_servers.clients,
            "compared": COMPARED if on_servers.is_apache else None,
            "dictated": DICTATED if on_servers.is_apache else None,
            "data": data_directory,
            "expansion": on_servers.expansion and serialize(on_servers.expansion, json_keys.EXPANSION),
        },
        "recording": None
        if outcome is None
        else {
            "verdict": outcome.verdict,
            "reason": outcome.reason,
            "violated": [
                checked.property.name for checked in outcome.properties if checked.verdict == "violated"
            ],
        },
    }
