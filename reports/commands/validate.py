"""The outcome of a validation, on the terminal and as JSON: the verdict first, then findings and anomalies."""

from __future__ import annotations

import re
from functools import partial
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.events import (
    describe_consistent_prefix,
    describe_event,
    list_finding_facts,
    serialize_event,
)
from zabcheck.reports.text.humanize import format_count, format_duration, format_rate, join_with_and
from zabcheck.reports.text.incident import describe_incident
from zabcheck.reports.text.lifecycle import format_lifecycle
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import (
    VERDICT_STYLES,
    print_heading,
    print_inline_list,
    print_with_prefix,
    print_wrapped,
)
from zabcheck.reports.tty.summary import Summary, print_verdict
from zabcheck.traces.results.finding import describe_known_bug
from zabcheck.traces.results.finding import find_consistent_prefix as cut_of

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.event import Recording
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import ModelCoverage, Outcome

_MAX_LISTED = 8
"""Findings and anomalies that are shown; the JSON report has all of them."""
LOCATION_PATTERN = re.compile("(.+?)(:|, frame | at byte )([0-9]+)", re.DOTALL)
UNIT_BY_SEPARATOR = {":": "line", ", frame ": "frame", " at byte ": "byte"}
"""The name of what a place counts, by what stands before its number."""
_MAX_EVENTS_PER_FINDING = 12
"""Events of a finding that are shown."""


def summarize_outcome(outcome: Outcome, names: tuple[str, ...]) -> Summary:
    """The short answer about the recording made of ``names``: is there a leader, is anything lost, and why."""
    (claim, *said), first = describe_incident(outcome) or (outcome.reason,), outcome.first
    told = [finding.observed for finding in outcome.findings] if outcome.followed else []
    said += describe_matching_bug(outcome)
    reason = outcome.reason
    if violated := list(dict.fromkeys(found.property for found in outcome.findings if not found.doubt)):
        reason = f"violated: {join_with_and(violated)}"
    return Summary(
        outcome.verdict,
        sanitize_line(f"{' '.join(names)}: {claim.rstrip('.')}"),
        details=tuple(each for each in said if not any(each.startswith(known) for known in told)),
        print_body=partial(_show_first_finding, outcome=outcome, names=names) if first else None,
        caveats=(
            *((reason,) if reason != claim else ()),
            *(each for each in outcome.remarks if not any(each.startswith(known) for known in told)),
        ),
        statistics=f"{format_count(outcome.events, 'event')}, {format_duration(outcome.seconds)}",
    )


def _show_first_finding(console: Console, outcome: Outcome, names: tuple[str, ...]) -> None:
    """Print the course of the transaction that findings are about, or the first of them; and where that is seen."""
    first = outcome.first
    if first is None:
        return
    if outcome.followed and outcome.followed.moments:
        for line in format_lifecycle(outcome.followed, console.width):
            print_wrapped(console, Text(line), indent=0)
    else:
        print_wrapped(console, Text(first.observed), hanging=2)
        print_wrapped(console, Text(f"expected: {first.allowed}"), hanging=2)
    if places := format_finding_locations(first, names):
        print_wrapped(console, Text(f"seen in {'; '.join(places)}"), hanging=2)


def format_finding_locations(finding: Finding, names: tuple[str, ...]) -> list[str]:
    """The files that show a finding, within the recording made of ``names``, each with its lines, frames or bytes."""
    places: dict[tuple[str, str], list[str]] = {}
    for event in finding.events:
        if found := LOCATION_PATTERN.fullmatch(event.at):
            file, unit, number = found.groups()
            inside = (file.removeprefix(name.rstrip("/") + "/") for name in names)
            places.setdefault((min(inside, key=len), UNIT_BY_SEPARATOR[unit]), []).append(number)
    return [
        f"{file}, {unit}{'s' if len(numbers) > 1 else ''} {join_with_and(numbers)}"
        for (file, unit), found in places.items()
        if (numbers := list(dict.fromkeys(found)))
    ]


def show_validation(console: Console, outcome: Outcome, names: tuple[str, ...]) -> None:
    """Print all that was found out about the recording made of ``names``."""
    print_verdict(console, summarize_outcome(outcome, names))
    for sentence_ in (outcome.reason, *describe_incident(outcome)[1:], *outcome.remarks):
        print_wrapped(console, Text(sentence_), hanging=2)
    if outcome.followed:
        _show_first_finding(console, outcome, names)
    print_inline_list(
        console,
        format_count(outcome.events, "event"),
        format_count(len(outcome.tracks), "track"),
        format_duration(outcome.seconds),
        format_rate(outcome.events, outcome.seconds, "events"),
    )
    for note in outcome.notes[:_MAX_LISTED]:
        print_wrapped(console, Text(f"note: {note}", style="dim"), hanging=2)
    _show_omitted_count(console, len(outcome.notes) - _MAX_LISTED, "notes")
    _show_properties(console, outcome)
    for finding in outcome.findings[:_MAX_LISTED]:
        _show_finding(console, finding)
    _show_omitted_count(console, len(outcome.findings) - _MAX_LISTED, "findings")
    if outcome.anomalies:
        print_heading(console, "Anomalies", "no violations, but worth a look")
        for anomaly in outcome.anomalies[:_MAX_LISTED]:
            print_wrapped(console, Text(f"{anomaly.kind}: {anomaly.text}"), hanging=2)
        _show_omitted_count(console, len(outcome.anomalies) - _MAX_LISTED, "anomalies")
    show_coverage(console, outcome.coverage)


def _show_properties(console: Console, outcome: Outcome) -> None:
    print_heading(console, "Properties", "and at how many places each was decided")
    wide = max(len(j.property.name) for j in outcome.properties)
    for judged in outcome.properties:
        line = Text(f"{judged.property.name:<{wide}}  ")
        line.append(f"{judged.verdict:<13}", style=VERDICT_STYLES[judged.verdict])
        said = Text(f" needs {judged.property.needs}", style="dim")
        if judged.checked:
            old = f"  also called {', '.join(judged.property.old_names)}" if judged.property.old_names else ""
            said = Text(f" {judged.checked:>11,}").append(old, style="dim")
        print_with_prefix(console, line, said)


def _show_finding(console: Console, finding: Finding) -> None:
    kind = "Not decided" if finding.doubt else "Violation"
    print_heading(console, f"{kind} of {finding.property}")
    for label, words in list_finding_facts(finding):
        print_wrapped(console, Text(f"{label:<11}", style="bold").append(words), hanging=11)
    print_wrapped(
        console, Text(f"{'consistent':<11}{describe_consistent_prefix(finding)}", style="dim"), hanging=11
    )
    shown = "the smallest set of events that shows it:" if finding.minimal else "what shows it:"
    print_wrapped(console, Text(shown, style="dim"), indent=4)
    for event in finding.events[-_MAX_EVENTS_PER_FINDING:]:
        line = Text(f"{event.at or event.track}  ", style="cyan")
        line.append(describe_event(event), style="default")
        print_wrapped(console, line, indent=4, hanging=2)


def show_coverage(console: Console, covered: ModelCoverage) -> None:
    """Print what of the model was shown, and what never was."""
    seen, never = covered.seen, covered.never
    print_heading(
        console, "Coverage", f"{len(seen)} of {len(seen) + len(never)} transitions of the model are visible"
    )
    if never:
        print_wrapped(
            console, Text(f"not visible in this evidence: {', '.join(never)}", style="dim"), hanging=2
        )
    if covered.never_in:
        pairs = ", ".join(f"{role} in {phase}" for role, phase in covered.never_in)
        print_wrapped(console, Text(f"nor a server {pairs}", style="dim"), hanging=2)


def _show_omitted_count(console: Console, hidden: int, what: str) -> None:
    if hidden > 0:
        print_wrapped(console, Text(f"… and {hidden} more {what}, which --json FILE lists", style="dim"))


def build_validation_document(
    outcome: Outcome, recording: Recording, names: tuple[str, ...]
) -> dict[str, Any]:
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
        "answer": list(describe_incident(outcome)),
        "incident": None if outcome.incident is None else serialize(outcome.incident, json_keys.INCIDENT),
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
        "followed": None if outcome.followed is None else serialize(outcome.followed, json_keys.LIFECYCLE),
        "shown": [serialize_event(event) for _, event in outcome.shown],
        "rejection": build_finding_document(violations[0]) if violations else None,
        "findings": [build_finding_document(f) for f in outcome.findings],
        "anomalies": [
            serialize(a, json_keys.ANOMALY) | {"events": [serialize_event(e) for e in a.events]}
            for a in outcome.anomalies
        ],
        "coverage": build_coverage_document(outcome.coverage),
        "remarks": list(outcome.remarks),
        "notes": list(outcome.notes),
        "seconds": outcome.seconds,
    }


def build_coverage_document(covered: ModelCoverage) -> dict[str, Any]:
    """The transitions and phases of the model that a recording shows, and those that it does not."""
    return {
        "transitions": {"seen": list(covered.seen), "never": list(covered.never)},
        "phases": {
            "seen": [list(pair) for pair in covered.phases],
            "never": [list(pair) for pair in covered.never_in],
        },
    }


def build_finding_document(finding: Finding) -> dict[str, Any]:
    """A finding as plain JSON values."""
    events = [serialize_event(event) for event in finding.events]
    zxid = None if finding.zxid is None else str(finding.zxid)
    return serialize(finding, json_keys.FINDING) | {
        "consistent_up_to": cut_of(finding),
        "events": events,
        "zxid": zxid,
    }


def describe_matching_bug(outcome: Outcome) -> list[str]:
    """The sentence that names the known bug behind the first finding, if there is one."""
    first = outcome.first
    return [f"it looks like the known bug {describe_known_bug(first)}"] if first and first.known_bug else []
