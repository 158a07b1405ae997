"""The answers of a gate as people and CI services see them: a case for each check, and files for each that failed."""

from __future__ import annotations

import re
from pathlib import Path
from shlex import join, quote
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.reports.artifacts import DIAGRAM_NAME, FILE_LIST_HEADING, README_NAME
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import REPRODUCE_PREFIX, Case, Suite, join_paragraphs
from zabcheck.reports.diagram.index import render_index_page

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.gate.matrix import GateCheck
    from zabcheck.reports.commands.gate import GateResult

INDEX_NAME = "index.html"
"""The page that shows all that failed."""
MAX_SLUG_LENGTH = 60
"""Characters of a check's command line in the name of its folder."""


class GateReport:
    """All checks of the file at ``path`` with their answers; what shows why some failed is below ``folder``."""

    def __init__(self, path: Path, folder: Path, found: Sequence[tuple[GateCheck, GateResult]]) -> None:
        self._path = path
        self._evidence_directory = folder
        self._results = found

    @property
    def serialized_checks(self) -> list[dict[str, Any]]:
        """The checks as plain JSON values."""
        return [
            {
                "cell": check.title,
                "expected": str(check.expected),
                "status": answer.status,
                "reason": answer.reason,
                "evidence": str(self._get_check_directory(number)) if answer.status == "failed" else None,
                "vacuous": list(answer.vacuous),
                "bounds": dict(answer.bounds),
            }
            for number, (check, answer) in enumerate(self._results, 1)
        ]

    @property
    def suite(self) -> Suite:
        """The checks as cases."""
        cases = tuple(self._build_case(number, *found) for number, found in enumerate(self._results, 1))
        remarks = tuple(case.headline for case in cases if case.vacuous)
        return Suite(f"zabcheck gate {self._path}", cases, remarks, str(self._path))

    @property
    def evidence_files(self) -> dict[str, bytes]:
        """The files that show why checks failed, by their paths in the folder; none if none failed."""
        return dict(self._iter_evidence_files())

    def _iter_evidence_files(self) -> Iterator[tuple[str, bytes]]:
        for number, (check, answer) in enumerate(self._results, 1):
            if answer.status == "failed":
                others = answer.evidence.get(README_NAME, "").partition(FILE_LIST_HEADING)
                text = f"{_format_expected_and_actual(check, answer)}\n\n{self._describe_failure(check, answer)}{''.join(others[1:])}"
                shown = {**answer.evidence, README_NAME: f"{text.rstrip()}\n"}
                name = self._get_check_directory(number).name
                yield from ((f"{name}/{file}", text.encode()) for file, text in shown.items())
        if any(answer.status == "failed" for _, answer in self._results):
            yield INDEX_NAME, render_index_page(self.suite.name, self._iter_failed_cases())

    def _iter_failed_cases(self) -> Iterator[tuple[str, Case]]:
        """The cases that failed, each with its folder."""
        for number, case in enumerate(self.suite.cases, 1):
            if case.status == "failed":
                yield self._get_check_directory(number).name, case

    def _get_check_directory(self, number: int) -> Path:
        """The folder of a check: its place in the file of the gate, and as much of its command as all systems allow."""
        words = re.sub(r"[^A-Za-z0-9_.=]+", "-", self._results[number - 1][0].title)
        return self._evidence_directory / f"{number}-{words[:MAX_SLUG_LENGTH].strip('-.')}"

    def _build_case(self, number: int, check: GateCheck, answer: GateResult) -> Case:
        details, picture = "", ""
        if answer.status != "passed":
            details = self._describe_failure(check, answer)
        elif answer.bounds:
            details = f"bounds: {format_flags(answer.bounds)}"
        if answer.status == "failed":
            place = self._get_check_directory(number)
            details += f"\n\nevidence: {place}"
            picture = str(place / DIAGRAM_NAME) if DIAGRAM_NAME in answer.evidence else ""
        titles = [other.title for other, _ in self._results]
        return Case(
            check.title if titles.count(check.title) == 1 else f"{check.title} ({check.expected})",
            answer.status,
            _format_expected_and_actual(check, answer),
            details,
            (Location(str(self._path), check.line),),
            answer.seconds,
            f"expected: {check.expected}",
            picture,
            vacuous=answer.status == "passed" and bool(answer.vacuous),
        )

    def _describe_failure(self, check: GateCheck, answer: GateResult) -> str:
        """The story of a check that is not as expected, with the command to type here, where the gate was started."""
        told = answer.evidence.get(README_NAME, "").partition(FILE_LIST_HEADING)[0] or join_paragraphs(
            command=join(("zabcheck", *check.display_arguments))
        )
        folder = self._path.parent
        way = "" if folder.resolve() == Path.cwd() else f"cd {quote(str(folder))} && "
        return told.replace(REPRODUCE_PREFIX, REPRODUCE_PREFIX + way)


def _format_expected_and_actual(check: GateCheck, answer: GateResult) -> str:
    return f"expected: {check.expected}; found: {answer.description}"
