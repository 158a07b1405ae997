"""Self-contained HTML reports, which open from disk and make no network requests.

The style sheets and scripts are inlined, and the Content Security Policy allows only their hashes. Text from a model or
recording therefore cannot run code, load resources or send data.
"""

import base64
import dataclasses
import hashlib
import json
import re
from dataclasses import dataclass
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from jinja2 import Environment, FileSystemLoader, StrictUndefined
from markupsafe import Markup

from zabcheck import __version__
from zabcheck.format_versions import EXPORT
from zabcheck.reports import json_keys
from zabcheck.reports.diagram import ensemble_svg, history_svg, incident_timeline, lifecycle_svg
from zabcheck.reports.diagram.data import SAME_AS_BASELINE
from zabcheck.reports.diagram.notation import explain_trace_notation
from zabcheck.reports.diagram.svg import STYLE, render_lane_header_svg, render_sequence_svg
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.sanitize import MAX_TEXT_LENGTH, replace_controls, sanitize_line, sanitize_name
from zabcheck.reports.text.value_diff import format_diff

if TYPE_CHECKING:
    from zabcheck.reports.diagram.charts import Chart
    from zabcheck.reports.diagram.data import Diagram, RowChange

_RESOURCES = resources.files("zabcheck.reports.diagram")
_LABEL = re.compile(r"[A-Z][a-z]+(?: [a-z]+)?:(?= )")
_RECORDING_LEGEND = (
    "✕ violation · ● evidence for a finding · ○ related event · cylinder: disk write · dotted lane: down"
)
_TRACE_LEGEND = (
    "● step · ✕ fault · ○ restart · cylinder: disk write · dotted lane: down · shaded band: step without a single "
    "actor, red for a fault · solid arrow: message, received in the row where it crosses · dashed line: message "
    "lost (✕) or still in transit"
)


class ReportColumn(NamedTuple):
    """A table column with its own formatting."""

    title: str
    # One of: "value" (code font), "number", "verdict" (coloured), "rows" (links to diagram rows), "prose",
    # and "prose titled" (prose that is labelled with the column's title on narrow screens).
    css_class: str = "value"


@dataclass(frozen=True)
class ReportTable:
    """A table on an HTML report, below the diagram."""

    title: str
    header: tuple[str | ReportColumn, ...]
    rows: tuple[tuple[str, ...], ...]

    @property
    def columns(self) -> tuple[ReportColumn, ...]:
        return tuple(ReportColumn(column) if isinstance(column, str) else column for column in self.header)


@dataclass(frozen=True)
class ReportPage:
    """The content of an HTML report: the verdict on a query, an optional diagram, tables and charts."""

    verdict: str
    query: str
    diagram: Diagram | None
    title: str = ""  # title and summary are used only without a diagram
    summary: tuple[str, ...] = ()  # paragraphs
    diagnosis: str = ""  # HTML from `html_diagnosis`, in place of the diagram's notes
    commands: tuple[tuple[str, str], ...] = ()  # each with its purpose
    index_link: str = ""  # the address of the gate's index
    remarks: tuple[str, ...] = ()  # qualify the verdict, such as the bounds of a pass
    tables: tuple[ReportTable, ...] = ()
    charts: tuple[Chart, ...] = ()
    needs_attention: bool = False  # shows the title as an alert
    is_recording: bool = False  # `verdict` is the overall status, which also starts the window title
    timeline_svg: str = ""
    history_svg: str = ""


# Concatenated into one script in this order.
SCRIPTS = (
    "line_breaks.js",
    "folding.js",
    "expression.js",
    "watch_columns.js",
    "player.js",
    "copy.js",
    "page.js",
)


def render_page(page: ReportPage) -> bytes:
    """Render ``page`` as a self-contained HTML file."""
    diagram = page.diagram
    script = "".join(map(_read_resource, SCRIPTS)) if diagram else COPY_SCRIPT
    style = PAGE_STYLE + STYLE + lifecycle_svg.STYLE + incident_timeline.STYLE * bool(page.timeline_svg)
    frames = _render_frames(diagram) if diagram and diagram.views else None
    style += ensemble_svg.STYLE * bool(frames) + history_svg.STYLE * bool(page.history_svg)
    sequence_svg = render_sequence_svg(diagram, standalone=False, style=False) if diagram else ""
    return (
        TEMPLATES.get_template("page.html")
        .render(
            verdict=page.verdict,
            query=sanitize_line(page.query),
            title=diagram.headline if diagram else sanitize_line(page.title),
            title_prefix=f"{page.verdict}: " if page.is_recording else "",
            needs_attention=page.needs_attention,
            sentences=map(_render_paragraph, _list_sentences(page)),
            diagnosis=Markup(page.diagnosis),  # noqa: S704 - escaped by its template
            commands=page.commands,
            index_link=page.index_link,
            remarks=map(_render_paragraph, map(sanitize_line, page.remarks)),
            notation=explain_trace_notation(diagram) if diagram else (),
            baseline=_describe_baseline(diagram),
            baseline_differences=_find_baseline_differences(diagram),
            picture=Markup(frames.first) if frames else "",  # noqa: S704 - escaped by the SVG renderer
            chapters=_list_chapters(diagram) if diagram else (),
            lifecycles=_render_lifecycles(diagram),
            diagram=diagram,
            step_names=sorted({row.name for row in diagram.rows}) if diagram else (),
            sequence_svg=Markup(sequence_svg),  # noqa: S704 - escaped by the SVG renderer
            lane_header=Markup(render_lane_header_svg(diagram)) if diagram else "",  # noqa: S704 - likewise
            timeline_svg=Markup(page.timeline_svg),  # noqa: S704 - likewise
            history_svg=Markup(page.history_svg),  # noqa: S704 - likewise
            legend=_TRACE_LEGEND if diagram is None or diagram.is_model_trace else _RECORDING_LEGEND,
            tables=[_sanitize_table(table) for table in (*_build_step_table(diagram), *page.tables)],
            charts=[(chart.title, Markup(chart.svg)) for chart in page.charts],  # noqa: S704 - likewise
            version=__version__,
            style=Markup(style),  # noqa: S704 - a package resource
            script=Markup(script),  # noqa: S704 - a package resource
            style_hash=compute_csp_hash(style),
            csp_directive=Markup(f"script-src {compute_csp_hash(script)}"),  # noqa: S704 - a hash
            diagram_json=_embed_diagram_json(diagram, frames) if diagram else "",
        )
        .encode("utf-8", "replace")
    )


def _list_sentences(page: ReportPage) -> list[str]:
    """Return the paragraphs below the title."""
    if (diagram := page.diagram) is None:
        return list(map(sanitize_line, page.summary))
    return [
        each
        for each in diagram.subtitles
        if not (page.diagnosis and page.is_recording and each in diagram.notes)
    ]


def _render_paragraph(text: str) -> Markup:
    """Escape ``text``, with a leading ``Label:`` in bold and commands in backticks as code."""
    label = match[0] if (match := _LABEL.match(text)) else ""
    body = _mark_inline_code(text.removeprefix(label))
    return Markup("<b>{}</b>").format(label) + body if label else body


def _mark_inline_code(text: str) -> Markup:
    parts = re.split(r"`([^`]+)`", text)
    return Markup().join(
        Markup("<code>{}</code>").format(part) if index % 2 else part for index, part in enumerate(parts)
    )


def _find_baseline_differences(diagram: Diagram | None) -> dict[int, str]:
    """Map the number of each step that differs in the model without the bug to its behavior there."""
    notes = diagram.baseline.notes if diagram and diagram.baseline else ()
    return {number: note for number, note in enumerate(notes, 1) if note != SAME_AS_BASELINE}


def _describe_baseline(diagram: Diagram | None) -> str:
    """Return a sentence on the first step that differs in the model without the bug, if there is one."""
    differences = _find_baseline_differences(diagram)
    if not (diagram and diagram.baseline and differences):
        return ""
    title, first = diagram.baseline.title, min(differences)
    return f"{title[:1].upper()}{title[1:]}, the trace first differs at step {first}: {differences[first]}"


class _Frames(NamedTuple):
    """The ensemble picture after each row. ``first`` is complete, and ``rows`` has each row's indices in ``parts``."""

    first: str
    parts: list[str]
    rows: list[list[int]]


def _render_frames(diagram: Diagram) -> _Frames:
    picture = ensemble_svg.EnsemblePicture(diagram.views)
    parts: dict[str, int] = {}
    rows = [
        [parts.setdefault(part, len(parts)) for part in picture.render_parts(view)] for view in diagram.views
    ]
    return _Frames(picture.render(diagram.views[_choose_initial_row(diagram)]), list(parts), rows)


def _list_chapters(diagram: Diagram) -> list[tuple[int, str]]:
    """Return each caption of a walkthrough, with the last row that it explains."""
    return (
        [(number, diagram.captions[number]) for number in diagram.list_key_rows()] if diagram.captions else []
    )


def _render_lifecycles(diagram: Diagram | None) -> list[tuple[Markup, ...]]:
    """Render each lifecycle diagram in its wide and its narrow layout. CSS shows one of them."""
    lifecycles = (diagram.lifecycles or filter(None, [diagram.lifecycle])) if diagram else ()
    return [
        tuple(
            Markup(lifecycle_svg.render_lifecycle_svg(lifecycle, narrow=narrow, style=False))  # noqa: S704
            for narrow in (False, True)
        )
        for lifecycle in lifecycles
    ]


def _read_resource(name: str) -> str:
    return _RESOURCES.joinpath(name).read_text(encoding="utf-8")


FRAME_STYLE = _read_resource("frame.css")  # colors and the frame around a diagram; shared with the explorer
COPY_SCRIPT = _read_resource("copy.js")  # shared with the gate's index and the explorer
DIAGNOSIS_STYLE = _read_resource("diagnosis.css")  # shared with the explorer
PAGE_STYLE = (
    FRAME_STYLE + _read_resource("page.css") + DIAGNOSIS_STYLE
)  # excludes the styles of the SVG diagrams

# Loads the explorer's templates too.
TEMPLATES = Environment(
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
    loader=FileSystemLoader([Path(__file__).parent, Path(__file__).parents[1] / "explorer"]),
)
TEMPLATES.globals["generator"] = EXPORT.comment
TEMPLATES.filters |= {
    "replace_controls": replace_controls,
    "inline_code": lambda text: _mark_inline_code(sanitize_line(text, MAX_TEXT_LENGTH)),
}


def compute_csp_hash(text: str) -> str:
    """Return the Content Security Policy source (``'sha256-...'``) that allows an inline script or style."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def _sanitize_table(table: ReportTable) -> ReportTable:
    return dataclasses.replace(table, rows=tuple(tuple(map(sanitize_line, row)) for row in table.rows))


def _build_step_table(diagram: Diagram | None) -> tuple[ReportTable, ...]:
    """Return the diagram's rows as a table for printing and screen readers, or nothing without a diagram."""
    if diagram is None:
        return ()
    if diagram.is_model_trace:
        title, header = "State changes", ("transition", "actor", "changes")
        details = ["; ".join(map(_format_change, row.changes)) for row in diagram.rows]
    else:
        title, header = "Event details", ("event", "lane", "fields and location")
        details = [f"{row.detail} ({row.sentence})" for row in diagram.rows]
    rows = tuple(
        (str(number), row.name, ", ".join(diagram.lanes[lane] for lane in row.lanes), detail)
        for number, (row, detail) in enumerate(zip(diagram.rows, details, strict=True), 1)
    )
    return (ReportTable(title, (ReportColumn("#", "number"), *header), rows),)


def _format_change(change: RowChange) -> str:
    return f"{change.field} {format_diff(change.before, change.after)}"


def _embed_diagram_json(diagram: Diagram, frames: _Frames | None) -> Markup:
    """Serialize the diagram for page.js, escaped so that the JSON cannot close its ``<script>`` element."""
    document = serialize(diagram, json_keys.DIAGRAM) | {
        "followed": None,  # page.js needs only the step numbers, in "story"
        "owners": _map_fields_to_lanes(diagram),
        "unit": "step" if diagram.is_model_trace else "event",
        "begin": _choose_initial_row(diagram),
        "story": _list_lifecycle_steps(diagram),
        "frames": frames and {"parts": frames.parts, "rows": frames.rows},
        "captions": list(map(diagram.get_caption, range(len(diagram.views)))),
    }
    text = json.dumps(document, ensure_ascii=False, separators=(",", ":"), default=sorted)
    return Markup(text.replace("&", "\\u0026").replace("<", "\\u003c").replace(">", "\\u003e"))  # noqa: S704


def _list_lifecycle_steps(diagram: Diagram) -> list[int]:
    """Return the numbers of the steps that are lifecycle events. page.js folds the steps between them."""
    if diagram.lifecycle is None or not diagram.is_model_trace:
        return []
    return sorted({event.number for event in diagram.lifecycle.moments} - {0})


def _choose_initial_row(diagram: Diagram) -> int:
    """Return the row to select on load: a walkthrough's start, the root cause, the first violation or the last."""
    if diagram.captions:
        return 0
    if diagram.is_model_trace:
        return (diagram.lifecycle and diagram.lifecycle.turning_point) or len(diagram.rows)
    return next((number for number, row in enumerate(diagram.rows, 1) if row.fault), len(diagram.rows))


def _map_fields_to_lanes(diagram: Diagram) -> dict[str, str]:
    """Map each state field whose path names a lane, such as ``s1.role``, to that lane's title."""
    owners = {}
    for field, _ in diagram.initial:
        keys = [sanitize_name(key) for key in re.split(r"[.\[\]]+", field)[:2]]
        titles = [title for title in diagram.lanes for key in keys if key in (title, title.removeprefix("s"))]
        if titles:
            owners[field] = titles[0]
    return owners
