"""Evidence of what failed: a page, a picture, the run or the events, and a text that says how to see it again."""

from __future__ import annotations

from shlex import quote
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.suite import describe_problems
from zabcheck.reports.diagram.export import EXPORTERS
from zabcheck.reports.diagram.page import render_page
from zabcheck.reports.text.sanitize import sanitize_text

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import Page

README_NAME, DIAGRAM_NAME = "README.txt", "picture.svg"
FILE_LIST_HEADING = "\n\nIn this folder:\n"
"""The words between the story and the list of the other files."""
_FILE_DESCRIPTIONS = {
    "page.html": "the same as a page, for a browser",
    DIAGRAM_NAME: "a picture, for a ticket or a mail",
    "run.json": "the run: zabcheck replay run.json{model}",
    "events.jsonl": "the recording: zabcheck validate events.jsonl, zabcheck explore events.jsonl",
}
"""The files that there can be, and what for; ``model`` says which file the model is in, where that is not known."""


def build_evidence_files(suites: Sequence[Suite], page: Page, data: Mapping[str, bytes]) -> dict[str, bytes]:
    """The files that show why cases failed; ``data`` are those of the run or the recording for programs."""
    files = {"page.html": render_page(page)}
    if page.diagram:
        files[DIAGRAM_NAME] = EXPORTERS[".svg"](page.diagram).encode("utf-8", "replace")
    files |= data
    own = next((f" --model {quote(suite.subject)}" for suite in suites if ".py" in suite.subject), "")
    uses = "".join(f"{name:<13} {_FILE_DESCRIPTIONS[name].format(model=own)}\n" for name in files)
    return {
        README_NAME: sanitize_text(f"{describe_problems(*suites)}{FILE_LIST_HEADING}{uses}").encode(),
        **files,
    }
