"""The first page of a folder with evidence: all that failed, each with its picture and the way to its own page."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from markupsafe import Markup

from zabcheck.reports.diagram.page import SHEET, TEMPLATES, policy_hash
from zabcheck.reports.text.humanize import count
from zabcheck.reports.text.sanitize import bounded, passage

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.reports.ci_formats.suite import Case

STYLE = (
    SHEET
    + "pre { overflow-x: auto; font-size: 13px } img { max-width: 100%; height: auto; background: #fff }\n"
)


def index(question: str, failed: Iterable[tuple[str, Case]]) -> bytes:
    """The page of what failed; each case comes with the folder that has its files."""
    cases = [
        (
            folder,
            replace(
                case, name=bounded(case.name), message=bounded(case.message), details=passage(case.details)
            ),
        )
        for folder, case in failed
    ]
    made = TEMPLATES.get_template("index.html").render(
        verdict="failed",
        question=bounded(question),
        title=f"{count(len(cases), 'check')} not as expected",
        cases=cases,
        picture="picture.svg",
        allowed="img-src 'self' file:",
        style=Markup(STYLE),  # noqa: S704 - our own
        style_hash=policy_hash(STYLE),
    )
    return made.encode("utf-8", "replace")
