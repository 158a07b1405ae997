"""The outcome of a validation, on the terminal and as JSON: the verdict first, then findings and anomalies."""

from __future__ import annotations

import re
from dataclasses import asdict
from functools import partial
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports.text.events import finding_facts, plain, reached, sentence
from zabcheck.reports.text.humanize import count, duration, listed, rate
from zabcheck.reports.text.incident import answer
from zabcheck.reports.text.lifecycle import lines
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.tty.console import STYLES, beside, flow, heading, say
from zabcheck.reports.tty.summary import Brief, show_verdict
from zabcheck.traces.results.finding import cut as cut_of
from zabcheck.traces.results.finding import looks_like

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.event import Recording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Covered, Outcome

_SHOWN = 8
"""Findings and anomalies that are shown; the JSON report has all of them."""
PLACE = re.compile("(.+?)(:|, frame | at byte )([0-9]+)", re.DOTALL)
UNITS = {":": "line", ", frame ": "frame", " at byte ": "byte"}
"""The name of what a place counts, by what stands before its number."""
_EVENTS = 12
"""Events of a finding that are shown."""


def brief_of_outcome(outcome: Outcome, names: tuple[str, ...]) -> Brief:
    """The short answer about the recording made of ``names``: is there a leader, is anything lost, and why."""
    (claim, *said), first = answer(outcome) or (outcome.reason,), outcome.first
    told = [finding.observed for finding in outcome.findings] if outcome.followed else []
    said += resemblance(outcome)
    reason = outcome.reason
    if violated := list(dict.fromkeys(found.property for found in outcome.findings if not found.doubt)):
        reason = f"violated: {listed(violated)}"
    return Brief(
        outcome.verdict,
        bounded(f"{' '.join(names)}: {claim.rstrip('.')}"),
        known=tuple(each for each in said if not any(each.startswith(known) for known in told)),
        story=partial(_show_what_happened, outcome=outcome, names=names) if first else None,
        open=(
            *((reason,) if reason != claim else ()),
            *(each for each in outcome.remarks if not any(each.startswith(known) for known in told)),
        ),
        size=f"{count(outcome.events, 'event')}, {duration(outcome.seconds)}",
    )


def _show_what_happened(console: Console, outcome: Outcome, names: tuple[str, ...]) -> None:
    """Print the course of the transaction that findings are about, or the first of them; and where that is seen."""
    first = outcome.first
    if first is None:
        return
    if outcome.followed and outcome.followed.moments:
        for line in lines(outcome.followed, console.width):
            say(console, Text(line), indent=0)
    else:
        say(console, Text(first.observed), hanging=2)
        say(console, Text(f"expected: {first.allowed}"), hanging=2)
    if places := places_of(first, names):
        say(console, Text(f"seen in {'; '.join(places)}"), hanging=2)


def places_of(finding: Finding, names: tuple[str, ...]) -> list[str]:
    """The files that show a finding, within the recording made of ``names``, each with its lines, frames or bytes."""
    places: dict[tuple[str, str], list[str]] = {}
    for event in finding.events:
        if found := PLACE.fullmatch(event.at):
            file, unit, number = found.groups()
            inside = (file.removeprefix(name.rstrip("/") + "/") for name in names)
            places.setdefault((min(inside, key=len), UNITS[unit]), []).append(number)
    return [
        f"{file}, {unit}{'s' if len(numbers) > 1 else ''} {listed(numbers)}"
        for (file, unit), found in places.items()
        if (numbers := list(dict.fromkeys(found)))
    ]


def show_validation(console: Console, outcome: Outcome, names: tuple[str, ...]) -> None:
    """Print all that was found out about the recording made of ``names``."""
    show_verdict(console, brief_of_outcome(outcome, names))
    for sentence_ in (outcome.reason, *answer(outcome)[1:], *outcome.remarks):
        say(console, Text(sentence_), hanging=2)
    if outcome.followed:
        _show_what_happened(console, outcome, names)
    flow(
        console,
        count(outcome.events, "event"),
        count(len(outcome.tracks), "track"),
        duration(outcome.seconds),
        rate(outcome.events, outcome.seconds, "events"),
    )
    for note in outcome.notes[:_SHOWN]:
        say(console, Text(f"note: {note}", style="dim"), hanging=2)
    _say_more(console, len(outcome.notes) - _SHOWN, "notes")
    _show_properties(console, outcome)
    for finding in outcome.findings[:_SHOWN]:
        _show_finding(console, finding)
    _say_more(console, len(outcome.findings) - _SHOWN, "findings")
    if outcome.anomalies:
        heading(console, "Anomalies", "no violations, but worth a look")
        for anomaly in outcome.anomalies[:_SHOWN]:
            say(console, Text(f"{anomaly.kind}: {anomaly.text}"), hanging=2)
        _say_more(console, len(outcome.anomalies) - _SHOWN, "anomalies")
    show_coverage(console, outcome.coverage)


def _show_properties(console: Console, outcome: Outcome) -> None:
    heading(console, "Properties", "and at how many places each was decided")
    wide = max(len(j.property.name) for j in outcome.properties)
    for judged in outcome.properties:
        line = Text(f"{judged.property.name:<{wide}}  ")
        line.append(f"{judged.verdict:<13}", style=STYLES[judged.verdict])
        said = Text(f" needs {judged.property.needs}", style="dim")
        if judged.checked:
            old = f"  also called {', '.join(judged.property.old_names)}" if judged.property.old_names else ""
            said = Text(f" {judged.checked:>11,}").append(old, style="dim")
        beside(console, line, said)


def _show_finding(console: Console, finding: Finding) -> None:
    kind = "Not decided" if finding.doubt else "Violation"
    heading(console, f"{kind} of {finding.property}")
    for label, words in finding_facts(finding):
        say(console, Text(f"{label:<11}", style="bold").append(words), hanging=11)
    say(console, Text(f"{'consistent':<11}{reached(finding)}", style="dim"), hanging=11)
    shown = "the smallest set of events that shows it:" if finding.minimal else "what shows it:"
    say(console, Text(shown, style="dim"), indent=4)
    for event in finding.events[-_EVENTS:]:
        line = Text(f"{event.at or event.track}  ", style="cyan")
        line.append(sentence(event), style="default")
        say(console, line, indent=4, hanging=2)


def show_coverage(console: Console, covered: Covered) -> None:
    """Print what of the model was shown, and what never was."""
    seen, never = covered.seen, covered.never
    heading(
        console, "Coverage", f"{len(seen)} of {len(seen) + len(never)} transitions of the model are visible"
    )
    if never:
        say(console, Text(f"not visible in this evidence: {', '.join(never)}", style="dim"), hanging=2)
    if covered.never_in:
        pairs = ", ".join(f"{role} in {phase}" for role, phase in covered.never_in)
        say(console, Text(f"nor a server {pairs}", style="dim"), hanging=2)


def _say_more(console: Console, hidden: int, what: str) -> None:
    if hidden > 0:
        say(console, Text(f"… and {hidden} more {what}, which --json FILE lists", style="dim"))


def validation_document(outcome: Outcome, recording: Recording, names: tuple[str, ...]) -> dict[str, Any]:
    """The outcome as plain JSON values. ``rejection`` is the first violation, all are in ``findings``."""
    violations = [f for f in outcome.findings if not f.doubt]
    properties = {j.property.name: j for j in outcome.properties}
    aliases = {
        alias: derived
        for j in outcome.properties
        for alias, derived in j.derive_aliases().items()
        if alias not in properties
    }
    properties |= aliases
    return {
        "recording": list(names),
        "answer": list(answer(outcome)),
        "incident": None if outcome.incident is None else asdict(outcome.incident),
        "verdict": outcome.verdict,
        "reason": outcome.reason,
        "release": recording.release,
        "servers": {"voters": list(recording.voters), "observers": list(recording.observers)},
        "events": outcome.events,
        "kinds": outcome.kinds,
        "tracks": outcome.tracks,
        "properties": {name: j.verdict for name, j in properties.items()},
        "property_aliases": {alias: j.property.name for alias, j in aliases.items()},
        "property_details": {
            name: {
                "verdict": j.verdict,
                "checked": j.checked,
                "sentence": j.property.sentence,
                "shows": j.property.shows,
                "needs": j.property.needs,
            }
            for name, j in properties.items()
        },
        "followed": None if outcome.followed is None else asdict(outcome.followed),
        "shown": [plain(event) for _, event in outcome.shown],
        "rejection": finding_document(violations[0]) if violations else None,
        "findings": [finding_document(f) for f in outcome.findings],
        "anomalies": [vars(a) | {"events": [plain(e) for e in a.events]} for a in outcome.anomalies],
        "coverage": coverage_document(outcome.coverage),
        "remarks": list(outcome.remarks),
        "notes": list(outcome.notes),
        "seconds": outcome.seconds,
    }


def coverage_document(covered: Covered) -> dict[str, Any]:
    """The transitions and phases of the model that a recording shows, and those that it does not."""
    return {
        "transitions": {"seen": list(covered.seen), "never": list(covered.never)},
        "phases": {
            "seen": [list(pair) for pair in covered.phases],
            "never": [list(pair) for pair in covered.never_in],
        },
    }


def finding_document(finding: Finding) -> dict[str, Any]:
    """A finding as plain JSON values."""
    events = [plain(event) for event in finding.events]
    zxid = None if finding.zxid is None else str(finding.zxid)
    return vars(finding) | {"consistent_up_to": cut_of(finding), "events": events, "zxid": zxid}


def resemblance(outcome: Outcome) -> list[str]:
    """The sentence that names the known bug behind the first finding, if there is one."""
    first = outcome.first
    return [f"it looks like the known bug {looks_like(first)}"] if first and first.known_bug else []
