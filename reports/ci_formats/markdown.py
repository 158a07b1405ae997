"""Suites as Markdown, for the summary of a job: first what failed, and what passed or was skipped in few lines."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from zabcheck.format_versions import EXPORT
from zabcheck.reports.ci_formats.suite import LEVEL_BY_STATUS
from zabcheck.reports.text.sanitize import replace_controls, sanitize_line, sanitize_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.reports.ci_formats.suite import Suite

_MARKDOWN_SYNTAX = re.compile(r"[\\`*\[\]|~@!]|(?<![^\W_])_|_(?![^\W_])|:(?=\S)|(?<=\])\(|^[-+=#]")
"""Characters that could mean something; a ``_`` inside of a word is one like others."""
_STATUS_LABELS = {
    "failed": "✗ failed",
    "mistaken": "✗ mistaken",
    "undecided": "? undecided",
    "passed": "✓",
    "skipped": "– skipped",
}
"""The sign of each status, in the order in which they are told."""
_MAX_CELL_LENGTH = 300
"""Characters of a message in a table."""
_MAX_DETAILED_CASES = 40
"""Cases whose details are told: GitHub drops a summary of more than a megabyte."""


def render_markdown(suites: Sequence[Suite]) -> bytes:
    """Suites as a table for each, and the details of what failed."""
    lines = [line for suite in suites for line in _render_suite(suite)]
    versions = f"[//]: # ({EXPORT.comment})"  # an unused link definition, which is not rendered
    return "\n".join([*lines, versions, ""]).encode()


def _render_suite(suite: Suite) -> Iterator[str]:
    yield f"### {_escape_markdown(sanitize_line(suite.name))}"
    yield ""
    for remark in suite.remarks:
        yield _escape_markdown(replace_controls(sanitize_text(remark)))
        yield ""
    yield "| | asked | found |"
    yield "|---|---|---|"
    for mark, names, message in _group_table_rows(suite):
        said = replace_controls(sanitize_text(message, _MAX_CELL_LENGTH).replace("\n", " "))
        yield f"| {mark} | {_escape_markdown(', '.join(map(sanitize_line, names)))} | {_escape_markdown(said)} |"
    yield ""
    told = [case for case in suite.cases if case.status in LEVEL_BY_STATUS and case.details]
    for case in told[:_MAX_DETAILED_CASES]:
        yield f"**{_escape_markdown(sanitize_line(case.name))}**"
        yield ""
        yield from (f"    {line}".rstrip() for line in sanitize_text(case.details).split("\n"))
        yield ""
    if len(told) > _MAX_DETAILED_CASES:
        yield f"There are {len(told) - _MAX_DETAILED_CASES} more, which the other reports tell of."
        yield ""


def _group_table_rows(suite: Suite) -> Iterator[tuple[str, list[str], str]]:
    """A row for each case; one for all that passed without a word, or were skipped for the same reason."""
    for status, mark in _STATUS_LABELS.items():
        rows: dict[object, tuple[list[str], str]] = {}
        for number, case in enumerate(suite.cases):
            if case.table_status == status:
                same = case.message if status == "skipped" or not case.message else number
                rows.setdefault(same, ([], case.message))[0].append(case.name)
        yield from ((mark, *row) for row in rows.values())


def _escape_markdown(text: str) -> str:
    """Text in which nothing means anything to Markdown or HTML; nothing else is escaped, so that it reads well raw."""
    shown = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return _MARKDOWN_SYNTAX.sub(r"\\\g<0>", shown)
