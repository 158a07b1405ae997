"""Markdown output for CI job summaries. Failures come first; passed and skipped cases are condensed."""

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.format_versions import EXPORT
from zabcheck.reports.ci_formats.suite import LEVEL_BY_STATUS
from zabcheck.reports.text.job_log import escape_workflow_commands
from zabcheck.reports.text.sanitize import replace_controls, sanitize_line, sanitize_text

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.suite import Suite

# An underscore inside a word has no meaning in Markdown, so it is not matched.
_MARKDOWN_SYNTAX = re.compile(r"[\\`*\[\]|~@!]|(?<![^\W_])_|_(?![^\W_])|:(?=\S)|(?<=\])\(|^[-+=#]")
# In display order.
_STATUS_LABELS = {
    "failed": "✗ failed",
    "mistaken": "✗ error",
    "undecided": "? inconclusive",
    "passed": "✓",
    "skipped": "– skipped",
}
_MAX_CELL_LENGTH = 300
_MAX_DETAILED_CASES = 40  # GitHub drops a summary larger than 1 MB


def render_markdown(suites: Sequence[Suite]) -> bytes:
    """Render each suite as a table, followed by the details of its failed and undecided cases."""
    lines = [line for suite in suites for line in _render_suite(suite)]
    versions = f"[//]: # ({EXPORT.comment})"  # an unused link definition, which is not rendered
    return escape_workflow_commands("\n".join([*lines, versions, ""])).encode()


def _render_suite(suite: Suite) -> Iterator[str]:
    yield f"### {_escape_markdown(sanitize_line(suite.name))}"
    yield ""
    if suite.overall_status:
        yield f"**{suite.overall_status}**: {_escape_markdown(sanitize_line(suite.headline))}"
        yield ""
    for remark in suite.notes:
        yield _escape_markdown(replace_controls(sanitize_text(remark)))
        yield ""
    for purpose, command in suite.commands:
        yield from (
            f"{_escape_markdown(sanitize_line(purpose))}:",
            "",
            f"    {replace_controls(command)}",
            "",
        )
    yield "| | Check | zabcheck result |"  # `file_kind` recognizes reports by this line
    yield "|---|---|---|"
    for label, names, message in _group_table_rows(suite):
        cell = replace_controls(sanitize_text(message, _MAX_CELL_LENGTH).replace("\n", " "))
        yield f"| {label} | {_escape_markdown(', '.join(map(sanitize_line, names)))} | {_escape_markdown(cell)} |"
    yield ""
    detailed = [case for case in suite.cases if case.status in LEVEL_BY_STATUS and case.details]
    for case in detailed[:_MAX_DETAILED_CASES]:
        yield f"**{_escape_markdown(sanitize_line(case.title))}**"
        yield ""
        yield from (f"    {line}".rstrip() for line in case.shown_details.split("\n"))
        yield ""
    if len(detailed) > _MAX_DETAILED_CASES:
        yield f"Details of {len(detailed) - _MAX_DETAILED_CASES} more results are omitted; use --junit to get them."
        yield ""


def _group_table_rows(suite: Suite) -> Iterator[tuple[str, list[str], str]]:
    """Yield the status label, case names and message of each table row.

    Cases without a message share a row per status, as do cases that were skipped for the same reason.
    """
    for status, label in _STATUS_LABELS.items():
        rows: dict[object, tuple[str, list[str], str]] = {}
        for index, case in enumerate(suite.cases):
            if case.status == status:
                group_key = case.message if status == "skipped" or not case.message else index
                mark = "!" if status == "passed" and not case.is_exercised else label
                rows.setdefault(group_key, (mark, [], case.message))[1].append(case.title)
        yield from rows.values()


def _escape_markdown(text: str) -> str:
    """Escape Markdown and HTML syntax, and nothing else, so that the raw text stays readable."""
    escaped = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return _MARKDOWN_SYNTAX.sub(r"\\\g<0>", escaped)
