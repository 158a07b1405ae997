"""The index page of a gate's evidence directory, which links to the page of each failed check."""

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


def render_index_page(query: str, failed: Iterable[tuple[str, Case]]) -> bytes:
    """Render ``index.html``. ``failed`` pairs each failed case with the name of its evidence subdirectory."""
    cases = [
        (
            directory,
            replace(
                case,
                name=sanitize_line(case.name),
                message=sanitize_line(case.message),
                details=sanitize_text(case.details),
            ),
        )
        for directory, case in failed
    ]
    html = TEMPLATES.get_template("index.html").render(
        verdict="failed",
        title_prefix="",
        needs_attention=False,
        query=sanitize_line(query),
        title=f"{format_count(len(cases), 'check')} did not pass",
        cases=cases,
        diagram_name="picture.svg",
        csp_directive="img-src 'self' file:",
        style=Markup(STYLE),  # noqa: S704 - a package resource
        style_hash=compute_csp_hash(STYLE),
    )
    return html.encode("utf-8", "replace")
