"""The files of an evidence directory: HTML page, diagram, trace or events, and a README that describes the failure."""

from __future__ import annotations

from shlex import quote
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.suite import describe_problems, sanitize_details
from zabcheck.reports.diagram.export import EXPORTERS
from zabcheck.reports.diagram.page import render_page

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import ReportPage

README_NAME, PAGE_NAME, DIAGRAM_NAME, EVENTS_NAME = "README.txt", "page.html", "picture.svg", "events.jsonl"
INDEX_NAME = "index.html"
# Separates the README's description of the failure from its list of files.
FILE_LIST_HEADING = "\n\nFiles in this directory:\n"
# {model} expands to a --model option for models in a user's file, and to nothing for shipped models.
_FILE_DESCRIPTIONS = {
    PAGE_NAME: "the HTML report",
    DIAGRAM_NAME: "the diagram, for attaching to a ticket",
    "run.json": "the counterexample; replay it with `zabcheck replay run.json{model}`",
    EVENTS_NAME: "the recorded events; browse them with `zabcheck explore events.jsonl`",
}
EVIDENCE_NAMES = frozenset((README_NAME, *_FILE_DESCRIPTIONS))


def build_evidence_files(
    suites: Sequence[Suite], page: ReportPage, data_files: Mapping[str, bytes]
) -> dict[str, bytes]:
    """Return the contents of an evidence directory by file name. ``data_files`` holds the trace or the recording."""
    files = {PAGE_NAME: render_page(page)}
    if page.diagram:
        files[DIAGRAM_NAME] = EXPORTERS[".svg"](page.diagram).encode("utf-8", "replace")
    files |= data_files
    model_option = next(
        (f" --model {quote(suite.subject)}" for suite in suites if ".py" in suite.subject), ""
    )
    file_list = "".join(
        f"{name:<13} {_FILE_DESCRIPTIONS[name].format(model=model_option)}\n" for name in files
    )
    readme = f"{describe_problems(*suites)}{FILE_LIST_HEADING}{file_list}"
    commands = [command for suite in suites for case in suite.cases for command in case.commands]
    return {README_NAME: sanitize_details(readme, commands).encode(), **files}
