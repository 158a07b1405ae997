"""The properties of a recording as cases for CI."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.source_location import parse_location
from zabcheck.reports.ci_formats.suite import (
    DETAILS_WIDTH,
    Case,
    Status,
    Suite,
    distribute_time,
    join_paragraphs,
    wrap_sentences,
)
from zabcheck.reports.text.events import list_finding_facts
from zabcheck.reports.text.incident import describe_incident
from zabcheck.reports.text.lifecycle import format_lifecycle

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Outcome, PropertyOutcome

_STATUS_BY_VERDICT: dict[str, Status] = {
    "holds": "passed",
    "violated": "failed",
    "inconclusive": "undecided",
    "not decidable": "skipped",
}


def build_validation_suite(outcome: Outcome, names: Sequence[str], command: str = "") -> Suite:
    """The properties of a recording. Where none of them says that it is inconclusive, or data lost, another case does.

    Args:
        outcome: the outcome of a validation.
        names: the files and folders of the recording.
        command: the command line that validates it again.
    """
    causes = _group_by_cause(outcome.findings)
    cases = [_build_case(outcome, judged, causes, command) for judged in outcome.properties]
    found, said = {case.status for case in cases}, describe_incident(outcome)
    if outcome.verdict == "inconclusive" and "undecided" not in found:
        cases.append(Case("recording", "undecided", outcome.reason, join_paragraphs(command=command)))
    if outcome.has_lost and "failed" not in found:
        cases.append(
            Case("data", "failed", said[0], join_paragraphs(wrap_sentences(said[1:]), command=command))
        )
    remarks = outcome.remarks if "failed" in found else (*said[:1], *outcome.remarks)
    return Suite(" ".join(names), distribute_time(cases, outcome.seconds), remarks, names[0])


def _group_by_cause(findings: Iterable[Finding]) -> list[list[Finding]]:
    """The findings, those together that have one cause, as far as one can tell; the first of them tells of all.

    They look like one known bug, are about one transaction, or one event shows them.
    """
    causes: list[tuple[set[object], list[Finding]]] = []
    for finding in findings:
        places = [(event.track, event.seq) for event in finding.events[-1:]]
        signs: set[object] = {sign for sign in (finding.known_bug, finding.zxid, *places) if sign is not None}
        for known, cause in causes:
            if known & signs and bool(cause[0].doubt) == bool(finding.doubt):
                known.update(signs)
                cause.append(finding)
                break
        else:
            causes.append((signs, [finding]))
    return [cause for _, cause in causes]


def _build_case(
    outcome: Outcome, judged: PropertyOutcome, causes: Sequence[list[Finding]], command: str
) -> Case:
    name, status, about = judged.property.name, _STATUS_BY_VERDICT[judged.verdict], judged.property.sentence
    if status == "passed":
        return Case(name, status, description=about)
    if status == "skipped":
        return Case(name, status, f"needs {judged.property.needs}")
    own = [cause for cause in causes if any(finding.property == name for finding in cause)]
    if not own:
        return Case(name, "skipped", f"not decided: {outcome.reason}")
    for cause in own:
        if cause[0].property == name:
            first = cause[0]
            places = tuple(
                at for event in reversed(first.events) for at in parse_location(event.at) if at.file_exists
            )
            details = _format_failure_details(outcome, cause, command)
            return Case(name, status, first.observed, details, places, description=about)
    return Case(name, "skipped", f"{judged.verdict} for the same reason as {own[0][0].property}")


def _format_failure_details(outcome: Outcome, cause: list[Finding], command: str) -> str:
    """The incident and its story, with all that was found wrong for one reason, each sentence once."""
    first, *others = cause
    is_main = first is outcome.first
    story = outcome.followed if is_main else None
    said = {first.observed, *((story.reason, story.expected) if story else ())}
    facts = [
        f"{label}: {words}" for label, words in list_finding_facts(first) if not (story and words in said)
    ]
    also = [f"{other.property}: {other.observed}" for other in others if other.observed not in said]
    return join_paragraphs(
        wrap_sentences(describe_incident(outcome)) if is_main else (),
        format_lifecycle(story, DETAILS_WIDTH) if story else (),
        wrap_sentences(facts),
        wrap_sentences(["violated by it as well:", *dict.fromkeys(also)]) if also else (),
        ["what shows it:", *dict.fromkeys(event.at for event in first.events if event.at)],
        command=command,
    )
