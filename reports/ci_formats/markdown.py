"""Suites as Markdown, for the summary of a job: first what failed, and what passed or was skipped in few lines."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from zabcheck.format_versions import EXPORT
from zabcheck.reports.ci_formats.suite import LEVELS
from zabcheck.reports.text.sanitize import bounded, legible, passage

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.reports.ci_formats.suite import Suite

_MEANT = re.compile(r"[\\`*\[\]|~@!]|(?<![^\W_])_|_(?![^\W_])|:(?=\S)|(?<=\])\(|^[-+=#]")
"""Characters that could mean something; a ``_`` inside of a word is one like others."""
_MARKS = {
    "failed": "✗ failed",
    "mistaken": "✗ mistaken",
    "undecided": "? undecided",
    "passed": "✓",
    "skipped": "– skipped",
}
"""The sign of each status, in the order in which they are told."""
_LONGEST_CELL = 300
"""Characters of a message in a table."""
_MOST = 40
"""Cases whose details are told: GitHub drops a summary of more than a megabyte."""


def markdown(suites: Sequence[Suite]) -> bytes:
    """Suites as a table for each, and the details of what failed."""
    lines = [line for suite in suites for line in _section(suite)]
    versions = f"[//]: # ({EXPORT.comment})"  # an unused link definition, which is not rendered
    return "\n".join([*lines, versions, ""]).encode()


def _section(suite: Suite) -> Iterator[str]:
    yield f"### {_harmless(bounded(suite.name))}"
    yield ""
    for remark in suite.remarks:
        yield _harmless(legible(passage(remark)))
        yield ""
    yield "| | asked | found |"
    yield "|---|---|---|"
    for mark, names, message in _rows(suite):
        said = legible(passage(message, _LONGEST_CELL).replace("\n", " "))
        yield f"| {mark} | {_harmless(', '.join(map(bounded, names)))} | {_harmless(said)} |"
    yield ""
    told = [case for case in suite.cases if case.status in LEVELS and case.details]
    for case in told[:_MOST]:
        yield f"**{_harmless(bounded(case.name))}**"
        yield ""
        yield from (f"    {line}".rstrip() for line in passage(case.details).split("\n"))
        yield ""
    if len(told) > _MOST:
        yield f"There are {len(told) - _MOST} more, which the other reports tell of."
        yield ""


def _rows(suite: Suite) -> Iterator[tuple[str, list[str], str]]:
    """A row for each case; one for all that passed without a word, or were skipped for the same reason."""
    for status, mark in _MARKS.items():
        rows: dict[object, tuple[list[str], str]] = {}
        for number, case in enumerate(suite.cases):
            if case.table_status == status:
                same = case.message if status == "skipped" or not case.message else number
                rows.setdefault(same, ([], case.message))[0].append(case.name)
        yield from ((mark, *row) for row in rows.values())


def _harmless(text: str) -> str:
    """Text in which nothing means anything to Markdown or HTML; nothing else is escaped, so that it reads well raw."""
    shown = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return _MEANT.sub(r"\\\g<0>", shown)
