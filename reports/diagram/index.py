"""The index page of a gate's evidence directory, which lists every check that did not pass."""

from collections.abc import Sequence
from itertools import groupby
from typing import NamedTuple

from markupsafe import Markup

from zabcheck.reports.ci_formats.suite import sanitize_details
from zabcheck.reports.diagram.page import COPY_SCRIPT, PAGE_STYLE, TEMPLATES, compute_csp_hash
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line

STYLE = (
    PAGE_STYLE
    + ".output { margin: 4px 0; overflow-x: auto; font-size: 13px } section p, h2 { overflow-wrap: break-word }\n"
    + "img { max-width: 100%; height: auto; background: #fff }\n"
)
# The gate's verdict, where the pages use another word.
_VERDICT_WORDS = {"undecided": "inconclusive", "mistaken": "failed"}


class IndexEntry(NamedTuple):
    """A check that did not pass. The addresses are relative, and empty if there is no such file."""

    name: str
    message: str
    explanation: str
    plan_commands: Sequence[str]  # each is a line of the explanation
    commands: Sequence[tuple[str, str]]  # each with its label
    link: str
    picture: str

    @property
    def blocks(self) -> list[tuple[bool, list[str]]]:
        """The runs of lines in the explanation, each with whether its lines are commands."""
        lines = sanitize_details(self.explanation, self.plan_commands).split("\n")
        runs = groupby(lines, key=lambda line: line.strip() in self.plan_commands)
        return [(are_commands, list(run)) for are_commands, run in runs]


def render_index_page(query: str, verdict: str, entries: Sequence[IndexEntry]) -> bytes:
    """Render ``index.html``."""
    html = TEMPLATES.get_template("index.html").render(
        verdict=_VERDICT_WORDS.get(verdict, verdict),
        title_prefix="",
        needs_attention=False,
        index_link="",
        query=sanitize_line(query),
        title=f"{format_count(len(entries), 'check')} did not pass",
        entries=[
            each._replace(name=sanitize_line(each.name), message=sanitize_line(each.message))
            for each in entries
        ],
        csp_directive=Markup(f"img-src 'self' file:; script-src {compute_csp_hash(COPY_SCRIPT)}"),  # noqa: S704 - a hash
        script=Markup(COPY_SCRIPT),  # noqa: S704 - a package resource
        style=Markup(STYLE),  # noqa: S704 - likewise
        style_hash=compute_csp_hash(STYLE),
    )
    return html.encode("utf-8", "replace")
