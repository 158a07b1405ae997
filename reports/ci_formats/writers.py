"""The table of CI file formats, and GitHub annotations."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.junit import render_junit
from zabcheck.reports.ci_formats.markdown import render_markdown
from zabcheck.reports.ci_formats.sarif import render_sarif
from zabcheck.reports.ci_formats.source_location import make_path_resolver
from zabcheck.reports.text.job_log import escape_inline_commands
from zabcheck.reports.text.sanitize import sanitize_text

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.source_location import PathResolver
    from zabcheck.reports.ci_formats.suite import Case, Suite

# Keyed by the command-line option that requests the format.
RENDERERS = {"junit": render_junit, "sarif": render_sarif, "markdown": render_markdown}

_MAX_ANNOTATION_LENGTH = 4000
_STATUS_WORDING = {"mistaken": "error", "undecided": "inconclusive"}


def render_github_annotations(suites: Sequence[Suite]) -> str:
    """Return a GitHub workflow command (``::error``, ``::warning``) for each annotated case."""
    resolve = make_path_resolver()
    return "".join(
        f"::{case.level} {_format_location(case, resolve)}title={_escape_property(_format_title(case))}"
        f"::{_escape_data(sanitize_text(_format_message(suite, case), _MAX_ANNOTATION_LENGTH))}\n"
        for suite in suites
        for case in suite.annotated_cases
    )


def _format_title(case: Case) -> str:
    return case.title if case.is_warning else f"{case.title}: {_STATUS_WORDING.get(case.kind, case.kind)}"


def _format_message(suite: Suite, case: Case) -> str:
    return "\n\n".join(filter(None, (f"{case.message} ({suite.name})", case.details)))


def _format_location(case: Case, resolve: PathResolver) -> str:
    """Format the first location inside the checkout as ``file=...,line=...,``. GitHub ignores other locations."""
    for location in case.locations:
        if not (file := resolve(location)).is_absolute():
            return f"file={_escape_property(str(file))},line={location.line},"
    return ""


def _escape_data(text: str) -> str:
    """Escape the message of a GitHub workflow command."""
    return escape_inline_commands(text).replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def _escape_property(text: str) -> str:
    """Escape the value of a workflow command's property, such as ``title``."""
    return _escape_data(sanitize_text(text, _MAX_ANNOTATION_LENGTH)).replace(":", "%3A").replace(",", "%2C")
