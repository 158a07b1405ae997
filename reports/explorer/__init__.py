"""The explorer's front end: templates, scripts and styles for the model page and the recording page.

The scripts fetch all content as JSON from `zabcheck.explorer` and insert it as text, never as markup. The only
exceptions are the SVG diagrams, in which all text is already escaped.

May import ``reports.diagram``, ``reports.text`` and the result types of ``checker``.
"""

from __future__ import annotations

from importlib.resources import files

from zabcheck.reports.diagram import ensemble_svg
from zabcheck.reports.diagram.page import FRAME_STYLE, LINE_BREAKS_SCRIPT, PLAYER_SCRIPT, TEMPLATES
from zabcheck.reports.diagram.svg import STYLE

_SCRIPTS = {
    "model": ("common.js", "summary.js", "trace.js", "ensemble.js", "model.js"),
    "recording": ("common.js", "summary.js", "recording.js"),
}
_MEDIA_TYPES = {"html": "text/html", "css": "text/css", "js": "text/javascript"}


def load_page_files(page: str) -> dict[str, tuple[str, bytes]]:
    """Return the media type and content of each URL path of ``page``, which is ``model`` or ``recording``."""
    scripts = _SCRIPTS[page]
    contents = {name: _read_resource(name) for name in (*scripts, "explorer.css")}
    contents |= {
        "diagram.css": FRAME_STYLE + STYLE + ensemble_svg.STYLE,
        "line_breaks.js": LINE_BREAKS_SCRIPT,
        "player.js": PLAYER_SCRIPT,
    }
    contents[""] = TEMPLATES.get_template(f"{page}.html").render(
        page=page, scripts=("line_breaks.js", "player.js", *scripts)
    )
    return {
        f"/{name}": (f"{_MEDIA_TYPES[name.rpartition('.')[2] or 'html']}; charset=utf-8", content.encode())
        for name, content in contents.items()
    }


def _read_resource(name: str) -> str:
    return files(__name__).joinpath(name).read_text(encoding="utf-8")
