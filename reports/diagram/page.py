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
from zabcheck.reports.diagram import lifecycle_svg
from zabcheck.reports.diagram.svg import STYLE, drawn, heads
from zabcheck.reports.text.sanitize import bounded, named
from zabcheck.reports.text.value_diff import difference

if TYPE_CHECKING:
    from zabcheck.reports.diagram.charts import Chart
    from zabcheck.reports.diagram.data import Changed, Diagram

_FILES = resources.files("zabcheck.reports.diagram")
_LEGEND_OF_EVENTS = (
    "✕ the place of a finding · ● another event that shows it · ○ something became of the transaction"
)
_LEGEND = (
    "● a step · ✕ a fault · ○ back again · a small disk: what is on disk was written · solid arrows are received in "
    "the row in which they cross · dashed ones were lost (✕) or are still in transit at the end"
)

_COLUMNS = {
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
    head: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]

    @property
    def kinds(self) -> tuple[str, ...]:
        """The class of each column, by its name."""
        return tuple(_COLUMNS.get(name, "value") for name in self.head)


@dataclass(frozen=True)
class Page:
    """The content of a page: the verdict on a question, a diagram if there is one, and tables and charts below."""

    verdict: str
    question: str
    diagram: Diagram | None
    title: str = ""
    """of a page without a diagram"""
    summary: str = ""
    remarks: tuple[str, ...] = ()
    """sentences that belong to the verdict, such as the name of a known bug and the release without it"""
    tables: tuple[Table, ...] = ()
    charts: tuple[Chart, ...] = ()


SCRIPTS = ("folding.js", "expression.js", "watching.js", "page.js")


def document(page: Page) -> bytes:
    """The HTML file."""
    diagram, script = page.diagram, "".join(map(_read, SCRIPTS))
    style = SHEET + STYLE + lifecycle_svg.STYLE
    return (
        TEMPLATES.get_template("page.html")
        .render(
            verdict=page.verdict,
            question=bounded(page.question),
            title=diagram.headline if diagram else bounded(page.title),
            sentences=_sentences(diagram) if diagram else (bounded(page.summary),),
            remarks=tuple(map(bounded, page.remarks)),
            facts=diagram.facts if diagram else (),
            courses=_courses(diagram),
            diagram=diagram,
            names=sorted({row.name for row in diagram.rows}) if diagram else (),
            picture=Markup(drawn(diagram, names=False, style=False)) if diagram else "",  # noqa: S704 - escaped there
            heads=Markup(heads(diagram)) if diagram else "",  # noqa: S704 - as above
            legend=_LEGEND if diagram is None or diagram.is_run else _LEGEND_OF_EVENTS,
            tables=[_legible(table) for table in (*_steps(diagram), *page.tables)],
            charts=[(chart.title, Markup(chart.picture)) for chart in page.charts],  # noqa: S704 - as above
            version=__version__,
            style=Markup(style),  # noqa: S704 - our own
            script=Markup(script),  # noqa: S704 - our own
            style_hash=policy_hash(style),
            allowed=Markup(f"script-src {policy_hash(script)}"),  # noqa: S704 - our own
            data=_data(diagram) if diagram else "",
        )
        .encode("utf-8", "replace")
    )


def _sentences(diagram: Diagram) -> tuple[str, ...]:
    """The sentences below the headline, without what the picture says in the same words."""
    is_told = diagram.followed is not None and bounded(diagram.followed.reason) == diagram.clause
    return diagram.known if is_told else (*diagram.known, diagram.clause)


def _courses(diagram: Diagram | None) -> tuple[Markup, ...]:
    """The picture of what was followed, for a wide window and for a narrow one."""
    if diagram is None or diagram.followed is None:
        return ()
    followed = diagram.followed
    return tuple(
        Markup(lifecycle_svg.drawn(followed, narrow=narrow, style=False))  # noqa: S704
        for narrow in (False, True)
    )


def _read(name: str) -> str:
    return _FILES.joinpath(name).read_text(encoding="utf-8")


FRAME = _read("time.css")
"""The style of what is around a diagram in a page, and of its colours."""
SHEET = FRAME + _read("page.css")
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


def policy_hash(text: str) -> str:
    """``text`` as a content security policy names it."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def _legible(table: Table) -> Table:
    return dataclasses.replace(table, rows=tuple(tuple(map(bounded, row)) for row in table.rows))


def _steps(diagram: Diagram | None) -> tuple[Table, ...]:
    """The rows of a diagram as a table: for paper, and for whoever cannot see the picture."""
    if diagram is None:
        return ()
    told: list[tuple[str, ...]]
    if diagram.is_run:
        title, head = "Steps", ("#", "step", "taken by", "changes")
        told = [("; ".join(_change(c) for c in row.changes),) for row in diagram.rows]
    else:
        title, head = "Events", ("#", "event", "track", "observation and place")
        told = [(f"{row.detail} ({row.sentence})",) for row in diagram.rows]
    rows = tuple(
        (str(place), row.name, ", ".join(diagram.lanes[lane] for lane in row.lanes), *rest)
        for place, (row, rest) in enumerate(zip(diagram.rows, told, strict=True), 1)
    )
    return (Table(title, head, rows),)


def _change(changed: Changed) -> str:
    return f"{changed.field} {difference(changed.before, changed.after)}"


def _data(diagram: Diagram) -> Markup:
    """The diagram for the script, as JSON that cannot end the element it is in."""
    made = dataclasses.asdict(dataclasses.replace(diagram, followed=None)) | {
        "owners": _owners(diagram),
        "unit": "steps" if diagram.is_run else "events",
        "begin": _begin(diagram),
        "story": _story(diagram),
    }
    text = json.dumps(made, ensure_ascii=False, separators=(",", ":"), default=sorted)
    return Markup(text.replace("&", "\\u0026").replace("<", "\\u003c").replace(">", "\\u003e"))  # noqa: S704


def _story(diagram: Diagram) -> list[int]:
    """The steps after which something of the story is another."""
    if diagram.followed is None or not diagram.is_run:
        return []
    return sorted({moment.number for moment in diagram.followed.moments} - {0})


def _begin(diagram: Diagram) -> int:
    """The row that is chosen at first: the mistake, the place in a recording, or else the last."""
    if diagram.is_run and diagram.followed and diagram.followed.turning_point:
        return diagram.followed.turning_point
    places = () if diagram.is_run else (place for place, row in enumerate(diagram.rows, 1) if row.fault)
    return next(iter(places), len(diagram.rows))


def _owners(diagram: Diagram) -> dict[str, str]:
    """The fields that belong to one lane, each with its title."""
    owners = {}
    for field, _ in diagram.initial:
        keys = [named(key) for key in re.split(r"[.\[\]]+", field)[:2]]
        titles = [title for title in diagram.lanes for key in keys if key in (title, title.removeprefix("s"))]
        if titles:
            owners[field] = titles[0]
    return owners
