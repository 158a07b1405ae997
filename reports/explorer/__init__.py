"""The explorer's front end: templates, scripts and styles for the model page and the recording page.

The scripts fetch all content as JSON from `zabcheck.explorer` and insert it as text, never as markup. The only
exceptions are the SVG diagrams, in which all text is already escaped.

May import ``reports.diagram``, ``reports.text`` and the result types of ``checker``.
"""

from importlib.resources import files

from zabcheck.reports.diagram import ensemble_svg
from zabcheck.reports.diagram.page import DIAGNOSIS_STYLE, FRAME_STYLE, TEMPLATES
from zabcheck.reports.diagram.svg import STYLE

_SCRIPTS = {
    "model": (
        *("common.js", "summary.js", "cursor.js", "search.js", "bookmarks.js"),
        *("trace.js", "ensemble.js", "model.js"),
    ),
    "recording": ("common.js", "summary.js", "recording.js"),
}
_REPORT_SCRIPTS = ("line_breaks.js", "player.js", "expression.js", "watch_columns.js", "copy.js")
_MEDIA_TYPES = {"html": "text/html", "css": "text/css", "js": "text/javascript"}


def load_page_files(page: str) -> dict[str, tuple[str, bytes]]:
    """Return the media type and content of each URL path of ``page``, which is ``model`` or ``recording``."""
    scripts = _SCRIPTS[page]
    contents = {name: _read_resource(name) for name in (*scripts, "explorer.css")}
    contents |= {name: _read_resource(name, "zabcheck.reports.diagram") for name in _REPORT_SCRIPTS}
    contents["diagram.css"] = FRAME_STYLE + STYLE + ensemble_svg.STYLE + DIAGNOSIS_STYLE
    contents["explorer.css"] += _read_resource("recording.css")
    contents[""] = TEMPLATES.get_template(f"{page}.html").render(
        page=page, scripts=(*_REPORT_SCRIPTS, *scripts)
    )
    return {
        f"/{name}": (f"{_MEDIA_TYPES[name.rpartition('.')[2] or 'html']}; charset=utf-8", content.encode())
        for name, content in contents.items()
    }


def _read_resource(name: str, package: str = __name__) -> str:
    return files(package).joinpath(name).read_text(encoding="utf-8")
