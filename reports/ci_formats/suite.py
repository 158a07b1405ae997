"""Suites of cases, one for each property: the content of every format for CI, whichever command a result is of.

One cause is one finding. What else it violates, or keeps from being decided, is skipped, and names it.
"""

from __future__ import annotations

import textwrap
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Literal

from zabcheck.reports.text.sanitize import replace_controls

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.reports.ci_formats.source_location import Location

Status = Literal["passed", "failed", "undecided", "mistaken", "skipped"]
"""``skipped`` was not asked, cannot be decided from what there is, or follows from another case; ``undecided`` was
asked and is never a pass; ``mistaken`` made no sense."""

REPRODUCE_PREFIX = "to see it again: "
"""The words before the command line that finds the same."""
DETAILS_WIDTH = 76
"""Columns of details, which every reader has room for, also where they are indented."""
LEVEL_BY_STATUS = {"failed": "error", "mistaken": "error", "undecided": "warning"}
"""The level of a message, in SARIF and of GitHub; of other cases there is none."""


@dataclass(frozen=True)
class Case:
    """A property, what was found out about it, and where that points to."""

    name: str
    status: Status
    message: str = ""
    details: str = ""
    locations: tuple[Location, ...] = ()
    """the best first"""
    seconds: float = 0.0
    description: str = ""
    """the demand, in a sentence"""
    diagram_path: str = ""
    """a file that shows what was found"""
    vacuous: bool = False
    """true for a pass that CI services are to show as a warning"""

    @property
    def table_status(self) -> Status:
        """The status in JUnit XML and Markdown, which have no warnings: a vacuous pass is skipped."""
        return "skipped" if self.vacuous else self.status

    @property
    def level(self) -> str:
        """The level in SARIF and in GitHub's annotations; empty for a case that needs no attention."""
        return LEVEL_BY_STATUS.get(self.status, "warning" if self.vacuous else "")

    @property
    def headline(self) -> str:
        """The message with the name, where that is not in it."""
        return self.message if self.name in self.message else f"{self.name}: {self.message}"


@dataclass(frozen=True)
class Suite:
    """The cases of one question or recording."""

    name: str
    cases: tuple[Case, ...]
    remarks: tuple[str, ...] = ()
    """sentences that belong to every reading of the cases; the details of a failure have them already"""
    subject: str = ""
    """the file, or the name of the model, that the question is about: the place of what has no better one"""

    @property
    def has_failed(self) -> bool:
        """True if a case has."""
        return any(case.status == "failed" for case in self.cases)

    @property
    def seconds(self) -> float:
        """The time that all cases took together."""
        return sum(case.seconds for case in self.cases)


def wrap_sentences(sentences: Iterable[str]) -> list[str]:
    """Sentences as lines that no reader has to scroll through."""
    return [
        line
        for said in sentences
        for line in textwrap.wrap(
            said, DETAILS_WIDTH, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False
        )
    ]


def join_paragraphs(*parts: Iterable[str], command: str = "") -> str:
    """Parts of lines with space between them, and last the command line that finds the same, if it is known.

    One with a name that has line breaks or other controls is left out: CI services take lines of a log for orders.
    """
    again = [f"{REPRODUCE_PREFIX}{command}"] if command and replace_controls(command) == command else []
    return "\n\n".join(filter(None, ("\n".join(part) for part in (*parts, again))))


def describe_problems(*suites: Suite) -> str:
    """The text of all that is not as it should be."""
    cases = (case for suite in suites for case in suite.cases if case.status in LEVEL_BY_STATUS)
    return join_paragraphs(
        *([join_paragraphs(wrap_sentences([case.headline]), [case.details])] for case in cases)
    )


def distribute_time(cases: Sequence[Case], seconds: float) -> tuple[Case, ...]:
    """The cases of a question that was asked for all of them at once: each takes an equal part of the time."""
    return tuple(replace(case, seconds=seconds / len(cases)) for case in cases)
