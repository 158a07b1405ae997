"""A counterexample that was taken again: its end in the model, and the disks of servers that took it too."""

from __future__ import annotations

from dataclasses import asdict, replace
from shlex import quote
from typing import TYPE_CHECKING, Any, Literal

from rich.text import Text

from zabcheck.reports.commands.check_summary import brief_of, wrong
from zabcheck.reports.json import document, trace_document
from zabcheck.reports.text.humanize import count, listed
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.tty.console import beside, heading, say
from zabcheck.reports.tty.summary import Brief, show_verdict
from zabcheck.reports.tty.trace import clause_of, show_clause, show_steps, show_story

if TYPE_CHECKING:
    from collections.abc import Iterator

    from rich.console import Console

    from zabcheck.checker.result import Replay, Verdict
    from zabcheck.conformance.result import Reenactment
    from zabcheck.traces.results.outcome import Outcome


def _decide_verdict(again: Replay, played: Reenactment | None) -> Verdict | Literal["reached"]:
    """Return the verdict for the text, the JSON and the exit code. Only a complete search gives ``holds``."""
    if played and not played.agrees:
        return "incomplete"
    if again.search:
        return again.search.verdict
    if again.trace:
        return "reached" if again.is_witness else "violated"
    return "incomplete"


def brief_of_replay(again: Replay, about: str, played: Reenactment | None, outcome: Outcome | None) -> Brief:
    """Summarize whether ``about`` still has a violation, and whether servers agree with the model."""
    verdict, run = _decide_verdict(again, played), again.trace
    if again.search:
        brief = brief_of(again.search)
        if not again.search.distinct_states:  # a simulation does not count states
            brief = replace(brief, size="")
    elif run and again.is_witness:
        brief = Brief(
            verdict,
            f"{about} still reaches {again.property}: {again.sentence}",
            story=lambda console: show_story(console, run, clause_of(run, "", "is reached")),
        )
    elif run:
        what = wrong(again.property, again.fault, again.sentence)
        brief = Brief(
            verdict,
            f"{about} can still {what.removeprefix('can ')}" if again.fault else f"{about} still {what}",
            known=tuple(map(str, again.known_bugs)),
            story=lambda console: show_story(console, run, clause_of(run, "", "is false")),
        )
    else:
        brief = Brief(verdict, f"{about} was not searched: {again.reason}")
    claim = brief.claim
    if played and not played.agrees:
        claim = f"servers do not do what the model does in this run: {_parting(played)}"
    notes = (*_besides(again, played, outcome), *brief.open)
    return replace(brief, verdict=verdict, claim=bounded(claim), open=notes)


def _besides(again: Replay, played: Reenactment | None, outcome: Outcome | None) -> Iterator[str]:
    """Describe how the replay differs from the stored trace, and its outcome on real servers."""
    if again.search:
        yield bounded(
            f"the query was run again, because the stored trace no longer "
            f"{'reaches' if again.is_witness else 'violates'} {again.property}: {again.reason}"
        )
    if again.parted and again.parted != again.reason:
        yield f"it is another run than the one in the file: {again.parted}"
    if played and played.agrees:
        yield f"{played.by} took the same {count(played.steps, 'step')}, with the same outcome"
        yield from played.clients
    if outcome and _shows_witness(again):
        yield f"validation of their recording: {outcome.verdict}"
    elif outcome and again.trace:
        found = [finding.property for finding in outcome.findings if not finding.doubt]
        shown = f"shows it too, as {listed(found)}" if found else "does not show it"
        yield f"what these servers recorded {shown}"


def _shows_witness(again: Replay) -> bool:
    return again.is_witness and again.trace is not None and again.trace.property == again.property


def _parting(played: Reenactment) -> str:
    """The first difference between servers and model."""
    row = next((row for row in played.rows if row.model != row.files), None)
    return played.difference or (
        f"{row.what} of server {row.server} is {row.files}, not {row.model}" if row else "it was not taken"
    )


def show_replay(
    console: Console,
    again: Replay,
    about: str,
    played: Reenactment | None,
    outcome: Outcome | None,
    folder: str | None,
) -> None:
    """Print the verdict, the whole run, and the disks of servers that took it."""
    brief = brief_of_replay(again, about, played, outcome)
    show_verdict(console, brief)
    for sentence in (*brief.known, *brief.open):
        say(console, Text(sentence), hanging=2)
    if run := again.trace:
        kind = "witness" if _shows_witness(again) else "counterexample"
        heading(console, f"The new {kind}" if again.search else "The run", count(len(run.steps), "step"))
        show_steps(console, run, whole=True)
        sentence = again.search.properties[run.property].sentence if again.search else again.sentence
        show_clause(console, run, sentence, "is reached" if _shows_witness(again) else "is false")
    if played is not None:
        (_show_servers if played.rows else _show_clients)(
            console, len(run.steps) if run else again.taken, played
        )
    if outcome is not None:
        _show_outcome(console, outcome, folder)


def _progress(taken: int, asked: int) -> str:
    return count(asked, "step") if taken == asked else f"{taken} of {count(asked, 'step')}"


def _show_servers(console: Console, steps: int, played: Reenactment) -> None:
    heading(console, "The same by servers", "files, databases and packets are real, only time is not")
    same = f"{_progress(played.steps, steps)}, and after each of them all was as in the model"
    say(console, Text(same, style="green" if played.agrees else "default"))
    if played.difference:
        say(console, Text(f"not any more in {played.difference}", style="bold red"), hanging=2)
    console.print()
    wide, before = max(len(row.what) for row in played.rows), None
    for row in played.rows:
        server = "" if row.server == before else f"server {row.server}"
        front = Text(f"{server:<10}{row.what:<{wide}}  ", style="dim")
        is_same = row.model == row.files
        beside(
            console,
            front,
            Text(
                row.files if is_same else f"{row.files}, and in the model {row.model}",
                "" if is_same else "bold red",
            ),
        )
        before = row.server


def _show_clients(console: Console, steps: int, played: Reenactment) -> None:
    heading(console, "The same on real servers", "kazoo's clients wait for their steps, links are held up")
    if played.difference:
        say(console, Text(f"Not shown: {played.difference}", style="bold red"), hanging=2)
    else:
        same = f"{_progress(played.steps, steps)}, and each client was told what it is in the model"
        say(console, Text(same, style="green"))
    for line in played.clients:
        say(console, Text(line), hanging=2)


def _show_outcome(console: Console, outcome: Outcome, folder: str | None) -> None:
    heading(
        console,
        "What these servers recorded",
        f"zabcheck validate {quote(folder)}" if folder else "--data DIR keeps it",
    )
    say(console, Text(f"{outcome.verdict}: {outcome.reason}"), hanging=2)
    for finding in outcome.findings:
        say(console, Text(f"{finding.property}: ", style="bold").append(finding.observed, style="not bold"))


def replay_document(
    again: Replay,
    played: Reenactment | None,
    outcome: Outcome | None,
    folder: str | None,
) -> dict[str, Any]:
    """The same as plain JSON values."""
    return {
        "model": again.model,
        "property": again.property,
        "verdict": _decide_verdict(again, played),
        "reason": again.reason,
        "steps": again.steps,
        "taken": again.taken,
        "parted": again.parted,
        "counterexample": None if _shows_witness(again) else trace_document(again.trace),
        "witness": trace_document(again.trace) if _shows_witness(again) else None,
        "search": None if again.search is None else document(again.search),
        "servers": None
        if played is None
        else {
            "agree": played.agrees,
            "taken": played.steps,
            "difference": played.difference,
            "failed": sorted(played.failed),
            "disk": [asdict(row) for row in played.rows],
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
