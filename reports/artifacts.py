"""Evidence of what failed: a page, a picture, the run or the events, and a text that says how to see it again."""

from __future__ import annotations

from shlex import quote
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.suite import told
from zabcheck.reports.diagram.export import EXPORTS
from zabcheck.reports.diagram.page import document
from zabcheck.reports.text.sanitize import passage

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.reports.ci_formats.suite import Suite
    from zabcheck.reports.diagram.page import Page

README, PICTURE = "README.txt", "picture.svg"
HERE = "\n\nIn this folder:\n"
"""The words between the story and the list of the other files."""
_USES = {
    "page.html": "the same as a page, for a browser",
    PICTURE: "a picture, for a ticket or a mail",
    "run.json": "the run: zabcheck replay run.json{model}",
    "events.jsonl": "the recording: zabcheck validate events.jsonl, zabcheck explore events.jsonl",
}
"""The files that there can be, and what for; ``model`` says which file the model is in, where that is not known."""


def evidence(suites: Sequence[Suite], page: Page, data: Mapping[str, bytes]) -> dict[str, bytes]:
    """The files that show why cases failed; ``data`` are those of the run or the recording for programs."""
    files = {"page.html": document(page)}
    if page.diagram:
        files[PICTURE] = EXPORTS[".svg"](page.diagram).encode("utf-8", "replace")
    files |= data
    own = next((f" --model {quote(suite.asked)}" for suite in suites if ".py" in suite.asked), "")
    uses = "".join(f"{name:<13} {_USES[name].format(model=own)}\n" for name in files)
    return {README: passage(f"{told(*suites)}{HERE}{uses}").encode(), **files}
