"""The files of an evidence directory: HTML page, diagram, trace or events, and a README that describes the failure."""

import os
from collections.abc import Container, Mapping, Sequence
from pathlib import Path
from shlex import join
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.suite import describe_problems, sanitize_details
from zabcheck.reports.diagram.export import EXPORTERS
from zabcheck.reports.diagram.page import render_page

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import ReportPage

README_NAME, PAGE_NAME, DIAGRAM_NAME, EVENTS_NAME = "README.txt", "page.html", "picture.svg", "events.jsonl"
INDEX_NAME = "index.html"
_FILE_DESCRIPTIONS = {
    PAGE_NAME: "the HTML report",
    DIAGRAM_NAME: "the diagram, for attaching to a ticket",
    "run.json": "the counterexample; replay it with `{replay}`",
    EVENTS_NAME: "the recorded events; browse them with `zabcheck explore events.jsonl`",
}
EVIDENCE_NAMES = frozenset((README_NAME, *_FILE_DESCRIPTIONS))


def describe_files(names: Container[str], folder: Path, model_file: str, working_directory: Path) -> str:
    """Return the README's list of the files in ``folder``. Its commands work in that folder.

    A user's ``model_file`` is replayed in the check's working directory, from which it may import or read other files.
    """
    replay = "zabcheck replay run.json"
    if model_file:
        trace = os.path.relpath(folder / "run.json", working_directory)
        change_directory = join(("cd", os.path.relpath(working_directory, folder)))
        replay = f"{change_directory} && {join(('zabcheck', 'replay', trace, '--model', model_file))}"
    lines = (
        f"{name:<13} {text.format(replay=replay)}\n"
        for name, text in _FILE_DESCRIPTIONS.items()
        if name in names
    )
    return "\n\nFiles in this directory:\n" + "".join(lines)


def build_evidence_files(
    suites: Sequence[Suite], page: ReportPage, data_files: Mapping[str, bytes], folder: Path | None
) -> dict[str, bytes]:
    """Return the contents of an evidence directory by file name. ``data_files`` holds the trace or the recording.

    The README's list of files depends on ``folder``. Without one, it is left to the gate, which moves the files.
    """
    files = {PAGE_NAME: render_page(page)}
    if page.diagram:
        files[DIAGRAM_NAME] = EXPORTERS[".svg"](page.diagram).encode("utf-8", "replace")
    files |= data_files
    readme = describe_problems(*suites)
    if folder:
        model_file = next((suite.subject for suite in suites if ".py" in suite.subject), "")
        readme += describe_files(files, folder, model_file, Path())
    commands = [command for suite in suites for case in suite.cases for command in case.commands]
    return {README_NAME: sanitize_details(readme, commands).encode(), **files}
