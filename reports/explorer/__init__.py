"""The pages of the explorer, of a model and of a recording, as files that are served.

All that a page shows it asks for as JSON, and puts into the document as text, never as markup; but for the diagram of a
run, a picture in which every text is escaped.
"""

from __future__ import annotations

from importlib.resources import files

from zabcheck.reports.diagram.page import FRAME_STYLE, TEMPLATES
from zabcheck.reports.diagram.svg import STYLE

_SCRIPTS = {
    "model": ("asking.js", "story.js", "run.js", "model.js"),
    "recording": ("asking.js", "story.js", "recording.js"),
}
_MEDIA_TYPES = {"html": "text/html", "css": "text/css", "js": "text/javascript"}


def load_page_files(page: str) -> dict[str, tuple[str, bytes]]:
    """The files of ``page``, which is ``model`` or ``recording``: the media type and content of each path."""
    scripts = _SCRIPTS[page]
    contents = {name: _read_resource(name) for name in (*scripts, "explorer.css")}
    contents["diagram.css"] = FRAME_STYLE + STYLE
    contents[""] = TEMPLATES.get_template(f"{page}.html").render(page=page, scripts=scripts)
    return {
        f"/{name}": (f"{_MEDIA_TYPES[name.rpartition('.')[2] or 'html']}; charset=utf-8", content.encode())
        for name, content in contents.items()
    }


def _read_resource(name: str) -> str:
    return files(__name__).joinpath(name).read_text(encoding="utf-8")
