"""The properties of a recording as cases for CI."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.source_location import location
from zabcheck.reports.ci_formats.suite import WIDTH, Case, Status, Suite, paragraphs, prose, timed
from zabcheck.reports.text.events import finding_facts
from zabcheck.reports.text.incident import answer
from zabcheck.reports.text.lifecycle import lines

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Judged, Outcome

_STATUSES: dict[str, Status] = {
    "holds": "passed",
    "violated": "failed",
    "inconclusive": "undecided",
    "not decidable": "skipped",
}


def validation_suite(outcome: Outcome, names: Sequence[str], command: str = "") -> Suite:
    """The properties of a recording. Where none of them says that it is inconclusive, or data lost, another case does.

    Args:
        outcome: the outcome of a validation.
        names: the files and folders of the recording.
        command: the command line that validates it again.
    """
    causes = _causes(outcome.findings)
    cases = [_case(outcome, judged, causes, command) for judged in outcome.properties]
    found, said = {case.status for case in cases}, answer(outcome)
    if outcome.verdict == "inconclusive" and "undecided" not in found:
        cases.append(Case("recording", "undecided", outcome.reason, paragraphs(command=command)))
    if outcome.has_lost and "failed" not in found:
        cases.append(Case("data", "failed", said[0], paragraphs(prose(said[1:]), command=command)))
    remarks = outcome.remarks if "failed" in found else (*said[:1], *outcome.remarks)
    return Suite(" ".join(names), timed(cases, outcome.seconds), remarks, names[0])


def _causes(findings: Iterable[Finding]) -> list[list[Finding]]:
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


def _case(outcome: Outcome, judged: Judged, causes: Sequence[list[Finding]], command: str) -> Case:
    name, status, about = judged.property.name, _STATUSES[judged.verdict], judged.property.sentence
    if status == "passed":
        return Case(name, status, about=about)
    if status == "skipped":
        return Case(name, status, f"needs {judged.property.needs}")
    own = [cause for cause in causes if any(finding.property == name for finding in cause)]
    if not own:
        return Case(name, "skipped", f"not decided: {outcome.reason}")
    for cause in own:
        if cause[0].property == name:
            first = cause[0]
            places = tuple(at for event in reversed(first.events) for at in location(event.at) if at.is_here)
            details = _told(outcome, cause, command)
            return Case(name, status, first.observed, details, places, about=about)
    return Case(name, "skipped", f"{judged.verdict} for the same reason as {own[0][0].property}")


def _told(outcome: Outcome, cause: list[Finding], command: str) -> str:
    """The incident and its story, with all that was found wrong for one reason, each sentence once."""
    first, *others = cause
    is_main = first is outcome.first
    story = outcome.followed if is_main else None
    said = {first.observed, *((story.reason, story.expected) if story else ())}
    facts = [f"{label}: {words}" for label, words in finding_facts(first) if not (story and words in said)]
    also = [f"{other.property}: {other.observed}" for other in others if other.observed not in said]
    return paragraphs(
        prose(answer(outcome)) if is_main else (),
        lines(story, WIDTH) if story else (),
        prose(facts),
        prose(["violated by it as well:", *dict.fromkeys(also)]) if also else (),
        ["what shows it:", *dict.fromkeys(event.at for event in first.events if event.at)],
        command=command,
    )
