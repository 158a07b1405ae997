"""A diagram, and what else there is to say, as one HTML file: it works from disk and asks for nothing.

Style and script are files of their own, put into the page and named by their hashes in its content security policy,
which forbids all else: whatever a model or recording brings along cannot run, load or send anything.
"""

from __future__ import annotations

import base64
import dataclasses
import hashlib
import json
import re
from dataclasses import dataclass
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING

from jinja2 import Environment, FileSystemLoader, StrictUndefined
from markupsafe import Markup

from zabcheck import __version__
from zabcheck.format_versions import EXPORT
from zabcheck.reports import json_keys
from zabcheck.reports.diagram import lifecycle_svg
from zabcheck.reports.diagram.svg import STYLE, render_lane_header_svg, render_sequence_svg
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
from zabcheck.reports.text.value_diff import format_diff

if TYPE_CHECKING:
    from zabcheck.reports.diagram.charts import Chart
    from zabcheck.reports.diagram.data import Diagram, RowChange

_RESOURCES = resources.files("zabcheck.reports.diagram")
_RECORDING_LEGEND = (
    "✕ the place of a finding · ● another event that shows it · ○ something became of the transaction"
)
_TRACE_LEGEND = (
    "● a step · ✕ a fault · ○ back again · a small disk: what is on disk was written · solid arrows are received in "
    "the row in which they cross · dashed ones were lost (✕) or are still in transit at the end"
)

_COLUMN_CLASSES = {
    "meaning": "prose",
    **dict.fromkeys(("observed", "allowed", "required"), "prose told"),
    "verdict": "verdict",
    "#": "number",
    "events": "rows",
}
"""Columns that are not values, and how they are set: what is told has its column's name where there is no room."""


@dataclass(frozen=True)
class Table:
    """A table below the diagram."""

    title: str
    header: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]

    @property
    def column_classes(self) -> tuple[str, ...]:
        """The class of each column, by its name."""
        return tuple(_COLUMN_CLASSES.get(name, "value") for name in self.header)


@dataclass(frozen=True)
class Page:
    """The content of a page: the verdict on a question, a diagram if there is one, and tables and charts below."""

    verdict: str
    query: str
    diagram: Diagram | None
    title: str = ""
    """of a page without a diagram"""
    summary: str = ""
    remarks: tuple[str, ...] = ()
    """sentences that belong to the verdict, such as the name of a known bug and the release without it"""
    tables: tuple[Table, ...] = ()
    charts: tuple[Chart, ...] = ()


SCRIPTS = ("folding.js", "expression.js", "watching.js", "page.js")


def render_page(page: Page) -> bytes:
    """The HTML file."""
    diagram, script = page.diagram, "".join(map(_read_resource, SCRIPTS))
    style = PAGE_STYLE + STYLE + lifecycle_svg.STYLE
    return (
        TEMPLATES.get_template("page.html")
        .render(
            verdict=page.verdict,
            question=sanitize_line(page.query),
            title=diagram.headline if diagram else sanitize_line(page.title),
            sentences=_list_summary_sentences(diagram) if diagram else (sanitize_line(page.summary),),
            remarks=tuple(map(sanitize_line, page.remarks)),
            facts=diagram.facts if diagram else (),
            courses=_render_lifecycles(diagram),
            diagram=diagram,
            names=sorted({row.name for row in diagram.rows}) if diagram else (),
            picture=Markup(render_sequence_svg(diagram, standalone=False, style=False)) if diagram else "",  # noqa: S704 - escaped there
            heads=Markup(render_lane_header_svg(diagram)) if diagram else "",  # noqa: S704 - as above
            legend=_TRACE_LEGEND if diagram is None or diagram.is_model_trace else _RECORDING_LEGEND,
            tables=[_sanitize_table(table) for table in (*_build_step_table(diagram), *page.tables)],
            charts=[(chart.title, Markup(chart.svg)) for chart in page.charts],  # noqa: S704 - as above
            version=__version__,
            style=Markup(style),  # noqa: S704 - our own
            script=Markup(script),  # noqa: S704 - our own
            style_hash=compute_csp_hash(style),
            allowed=Markup(f"script-src {compute_csp_hash(script)}"),  # noqa: S704 - our own
            data=_embed_diagram_json(diagram) if diagram else "",
        )
        .encode("utf-8", "replace")
    )


def _list_summary_sentences(diagram: Diagram) -> tuple[str, ...]:
    """The sentences below the headline, without what the picture says in the same words."""
    is_told = diagram.followed is not None and sanitize_line(diagram.followed.reason) == diagram.clause
    return diagram.known if is_told else (*diagram.known, diagram.clause)


def _render_lifecycles(diagram: Diagram | None) -> tuple[Markup, ...]:
    """The picture of what was followed, for a wide window and for a narrow one."""
    if diagram is None or diagram.followed is None:
        return ()
    followed = diagram.followed
    return tuple(
        Markup(lifecycle_svg.render_lifecycle_svg(followed, narrow=narrow, style=False))  # noqa: S704
        for narrow in (False, True)
    )


def _read_resource(name: str) -> str:
    return _RESOURCES.joinpath(name).read_text(encoding="utf-8")


FRAME_STYLE = _read_resource("time.css")
"""The style of what is around a diagram in a page, and of its colours."""
PAGE_STYLE = FRAME_STYLE + _read_resource("page.css")
"""The style of a page, without that of its pictures."""

TEMPLATES = Environment(
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
    loader=FileSystemLoader([Path(__file__).parent, Path(__file__).parents[1] / "explorer"]),
)
"""The templates of all pages, these and the explorer's."""
TEMPLATES.globals["generator"] = EXPORT.comment


def compute_csp_hash(text: str) -> str:
    """``text`` as a content security policy names it."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def _sanitize_table(table: Table) -> Table:
    return dataclasses.replace(table, rows=tuple(tuple(map(sanitize_line, row)) for row in table.rows))


def _build_step_table(diagram: Diagram | None) -> tuple[Table, ...]:
    """The rows of a diagram as a table: for paper, and for whoever cannot see the picture."""
    if diagram is None:
        return ()
    told: list[tuple[str, ...]]
    if diagram.is_model_trace:
        title, head = "Steps", ("#", "step", "taken by", "changes")
        told = [("; ".join(_format_change(c) for c in row.changes),) for row in diagram.rows]
    else:
        title, head = "Events", ("#", "event", "track", "observation and place")
        told = [(f"{row.detail} ({row.sentence})",) for row in diagram.rows]
    rows = tuple(
        (str(place), row.name, ", ".join(diagram.lanes[lane] for lane in row.lanes), *rest)
        for place, (row, rest) in enumerate(zip(diagram.rows, told, strict=True), 1)
    )
    return (Table(title, head, rows),)


def _format_change(changed: RowChange) -> str:
    return f"{changed.field} {format_diff(changed.before, changed.after)}"


def _embed_diagram_json(diagram: Diagram) -> Markup:
    """The diagram for the script, as JSON that cannot end the element it is in."""
    made = serialize(diagram, json_keys.DIAGRAM) | {
        "followed": None,
        "owners": _map_fields_to_lanes(diagram),
        "unit": "steps" if diagram.is_model_trace else "events",
        "begin": _choose_initial_row(diagram),
        "story": _list_lifecycle_steps(diagram),
    }
    text = json.dumps(made, ensure_ascii=False, separators=(",", ":"), default=sorted)
    return Markup(text.replace("&", "\\u0026").replace("<", "\\u003c").replace(">", "\\u003e"))  # noqa: S704


def _list_lifecycle_steps(diagram: Diagram) -> list[int]:
    """The steps after which something of the story is another."""
    if diagram.followed is None or not diagram.is_model_trace:
        return []
    return sorted({moment.number for moment in diagram.followed.moments} - {0})


def _choose_initial_row(diagram: Diagram) -> int:
    """The row that is chosen at first: the mistake, the place in a recording, or else the last."""
    if diagram.is_model_trace and diagram.followed and diagram.followed.turning_point:
        return diagram.followed.turning_point
    places = (
        () if diagram.is_model_trace else (place for place, row in enumerate(diagram.rows, 1) if row.fault)
    )
    return next(iter(places), len(diagram.rows))


def _map_fields_to_lanes(diagram: Diagram) -> dict[str, str]:
    """The fields that belong to one lane, each with its title."""
    owners = {}
    for field, _ in diagram.initial:
        keys = [sanitize_name(key) for key in re.split(r"[.\[\]]+", field)[:2]]
        titles = [title for title in diagram.lanes for key in keys if key in (title, title.removeprefix("s"))]
        if titles:
            owners[field] = titles[0]
    return owners
