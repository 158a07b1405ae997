"""Suites in the formats that CI services show: files by the options that ask for them, and annotations of GitHub."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.junit import render_junit
from zabcheck.reports.ci_formats.markdown import render_markdown
from zabcheck.reports.ci_formats.sarif import render_sarif
from zabcheck.reports.ci_formats.source_location import relative_to_checkout
from zabcheck.reports.text.sanitize import sanitize_text

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.reports.ci_formats.suite import Case, Suite

RENDERERS = {"junit": render_junit, "sarif": render_sarif, "markdown": render_markdown}

_MAX_ANNOTATION_LENGTH = 4000
"""Characters of an annotation, which stands beside a line of a file."""


def render_github_annotations(suites: Sequence[Suite]) -> str:
    """A line for each case that failed, is undecided or is vacuous."""
    return "".join(
        f"::{case.level} {_format_location(case)}title={_escape_property(_format_title(case))}"
        f"::{_escape_data(sanitize_text(_format_message(suite, case), _MAX_ANNOTATION_LENGTH))}\n"
        for suite in suites
        for case in suite.cases
        if case.level
    )


def _format_title(case: Case) -> str:
    return f"{case.name}: {'vacuous' if case.vacuous else case.status}"


def _format_message(suite: Suite, case: Case) -> str:
    return "\n\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))


def _format_location(case: Case) -> str:
    """The first place in the checkout: GitHub knows no others."""
    files = ((relative_to_checkout(at), at.line) for at in case.locations)
    return next((f"file={_escape_property(str(f))},line={n}," for f, n in files if not f.is_absolute()), "")


def _escape_data(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def _escape_property(text: str) -> str:
    return _escape_data(sanitize_text(text, _MAX_ANNOTATION_LENGTH)).replace(":", "%3A").replace(",", "%2C")
