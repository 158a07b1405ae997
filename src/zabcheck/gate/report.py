"""The answers of a gate as people and CI services see them: a case for each check, and files for each that failed."""

from __future__ import annotations

import re
from pathlib import Path
from shlex import join, quote
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import typed
from zabcheck.reports.artifacts import HERE, PICTURE, README
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import AGAIN, Case, Suite, paragraphs
from zabcheck.reports.diagram.index import index

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.gate.matrix import Check
    from zabcheck.reports.commands.gate import Answer

INDEX = "index.html"
"""The page that shows all that failed."""
LONGEST_NAME = 60
"""Characters of a check's command line in the name of its folder."""


class Report:
    """All checks of the file at ``path`` with their answers; what shows why some failed is below ``folder``."""

    def __init__(self, path: Path, folder: Path, found: Sequence[tuple[Check, Answer]]) -> None:
        self._path = path
        self._folder = folder
        self._found = found

    @property
    def checks(self) -> list[dict[str, Any]]:
        """The checks as plain JSON values."""
        return [
            {
                "cell": check.title,
                "expected": str(check.expected),
                "status": answer.status,
                "reason": answer.said,
                "evidence": str(self._place(number)) if answer.status == "failed" else None,
                "vacuous": list(answer.vacuous),
                "bounds": dict(answer.bounds),
            }
            for number, (check, answer) in enumerate(self._found, 1)
        ]

    @property
    def suite(self) -> Suite:
        """The checks as cases."""
        cases = tuple(self._case(number, *found) for number, found in enumerate(self._found, 1))
        remarks = tuple(case.headline for case in cases if case.vacuous)
        return Suite(f"zabcheck gate {self._path}", cases, remarks, str(self._path))

    @property
    def evidence(self) -> dict[str, bytes]:
        """The files that show why checks failed, by their paths in the folder; none if none failed."""
        return dict(self._files())

    def _files(self) -> Iterator[tuple[str, bytes]]:
        for number, (check, answer) in enumerate(self._found, 1):
            if answer.status == "failed":
                others = answer.evidence.get(README, "").partition(HERE)
                text = f"{_claim(check, answer)}\n\n{self._told(check, answer)}{''.join(others[1:])}"
                shown = {**answer.evidence, README: f"{text.rstrip()}\n"}
                name = self._place(number).name
                yield from ((f"{name}/{file}", text.encode()) for file, text in shown.items())
        if any(answer.status == "failed" for _, answer in self._found):
            yield INDEX, index(self.suite.name, self._failed())

    def _failed(self) -> Iterator[tuple[str, Case]]:
        """The cases that failed, each with its folder."""
        for number, case in enumerate(self.suite.cases, 1):
            if case.status == "failed":
                yield self._place(number).name, case

    def _place(self, number: int) -> Path:
        """The folder of a check: its place in the file of the gate, and as much of its command as all systems allow."""
        words = re.sub(r"[^A-Za-z0-9_.=]+", "-", self._found[number - 1][0].title)
        return self._folder / f"{number}-{words[:LONGEST_NAME].strip('-.')}"

    def _case(self, number: int, check: Check, answer: Answer) -> Case:
        details, picture = "", ""
        if answer.status != "passed":
            details = self._told(check, answer)
        elif answer.bounds:
            details = f"bounds: {typed(answer.bounds)}"
        if answer.status == "failed":
            place = self._place(number)
            details += f"\n\nevidence: {place}"
            picture = str(place / PICTURE) if PICTURE in answer.evidence else ""
        titles = [other.title for other, _ in self._found]
        return Case(
            check.title if titles.count(check.title) == 1 else f"{check.title} ({check.expected})",
            answer.status,
            _claim(check, answer),
            details,
            (Location(str(self._path), check.line),),
            answer.seconds,
            f"expected: {check.expected}",
            picture,
            vacuous=answer.status == "passed" and bool(answer.vacuous),
        )

    def _told(self, check: Check, answer: Answer) -> str:
        """The story of a check that is not as expected, with the command to type here, where the gate was started."""
        told = answer.evidence.get(README, "").partition(HERE)[0] or paragraphs(
            command=join(("zabcheck", *check.words))
        )
        folder = self._path.parent
        way = "" if folder.resolve() == Path.cwd() else f"cd {quote(str(folder))} && "
        return told.replace(AGAIN, AGAIN + way)


def _claim(check: Check, answer: Answer) -> str:
    return f"expected: {check.expected}; found: {answer.found}"
