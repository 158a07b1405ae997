"""The first page of a folder with evidence: all that failed, each with its picture and the way to its own page."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from markupsafe import Markup

from zabcheck.reports.diagram.page import PAGE_STYLE, TEMPLATES, compute_csp_hash
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_text

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.reports.ci_formats.suite import Case

STYLE = (
    PAGE_STYLE
    + "pre { overflow-x: auto; font-size: 13px } img { max-width: 100%; height: auto; background: #fff }\n"
)


def render_index_page(question: str, failed: Iterable[tuple[str, Case]]) -> bytes:
    """The page of what failed; each case comes with the folder that has its files."""
    cases = [
        (
            folder,
            replace(
                case,
                name=sanitize_line(case.name),
                message=sanitize_line(case.message),
                details=sanitize_text(case.details),
            ),
        )
        for folder, case in failed
    ]
    made = TEMPLATES.get_template("index.html").render(
        verdict="failed",
        question=sanitize_line(question),
        title=f"{format_count(len(cases), 'check')} not as expected",
        cases=cases,
        picture="picture.svg",
        allowed="img-src 'self' file:",
        style=Markup(STYLE),  # noqa: S704 - our own
        style_hash=compute_csp_hash(STYLE),
    )
    return made.encode("utf-8", "replace")
