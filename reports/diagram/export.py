"""Export of sequence diagrams as SVG, Mermaid, ShiViz and ITF."""

import json
import re
import textwrap
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import EXPORT
from zabcheck.reports.diagram.ensemble_svg import render_ensemble_panels
from zabcheck.reports.diagram.lifecycle_svg import render_lifecycle_svg
from zabcheck.reports.diagram.svg import render_sequence_svg
from zabcheck.reports.text.lifecycle import EXPECTED_LABEL, describe_lifecycle_events
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.traces.event import Recording, Step

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram, Row
    from zabcheck.traces.event import Base

MAX_MERMAID_TEXT = 80  # characters per line
_MERMAID_UNSAFE = re.compile(r"[^\w .,:=()+*/⟨⟩→·…'?!\[\]-]")
# ShiViz expects an uploaded log to start with the regular expression that parses it.
SHIVIZ_PATTERN = r"(?<host>\S+) (?<clock>\{.*\})\n(?<event>.*)"
# The fields of `Recording` that identify the model of an ITF trace.
ITF_HEADER_KEYS = ("model", "bounds", "variants", "builtin", "file_options", "model_version", "violates")


def render_itf(diagram: Diagram, events: Iterable[Base] = ()) -> str:
    """Render the trace in Apalache's Informal Trace Format (ADR 015), each state with the action that produced it.

    Values are strings, as in a `Trace`; `zabcheck.traces.readers.itf` reads them back. A lasso has a ``loop`` key.
    ``events`` are the header and steps of the same trace. They add the model and the exact values that ``validate``
    needs, whereas the diagram's values are sanitized for display.
    """
    events = list(events)
    header = next((event for event in events if isinstance(event, Recording)), None)
    steps = [event for event in events if isinstance(event, Step)]
    values = dict(header.initial if header else diagram.initial)
    states: list[dict[str, Any]] = [{"#meta": {"index": 0}, "action": "init", **values}]
    for index, row in enumerate(diagram.rows, 1):
        meta: dict[str, Any] = {"index": index}
        if steps:
            step = steps[index - 1]
            meta |= {"transition": step.transition, "arguments": step.arguments, "choices": step.choices}
            values |= step.seen
        else:
            values |= {change.field: change.after for change in row.changes}
        action = f"{row.name}({row.detail})" if row.detail else row.name
        states.append({"#meta": meta, "action": action, **values})
    origin = {key: getattr(header, key) for key in ITF_HEADER_KEYS} if header else {}
    document: dict[str, Any] = {
        "#meta": {"format": "ITF", "description": diagram.clause, **EXPORT.fields, **origin},
        "vars": ["action", *values],
        "states": states,
    }
    if diagram.cycle_from is not None:
        document["loop"] = diagram.cycle_from
    return json.dumps(document, ensure_ascii=False, indent=1) + "\n"


def render_mermaid(diagram: Diagram) -> str:
    """Render a Mermaid sequence diagram. Messages appear in the row in which they end; lost ones end in a cross."""
    lines = ["sequenceDiagram", f"    %% {EXPORT.comment}"]
    lines += [
        f"    participant p{lane} as {_escape_mermaid(title)}" for lane, title in enumerate(diagram.lanes)
    ]

    def add_note(text: str, lanes: tuple[int, ...] = ()) -> None:
        lines.append(f"    Note over {_format_participant_range(diagram, lanes)}: {text}")

    def add_arrows(ended: int | None) -> None:
        arrows = (arrow for arrow in diagram.arrows if arrow.ended == ended and arrow.has_both_ends)
        lines.extend(map(_format_mermaid_arrow, arrows))

    has_cycle = diagram.cycle_from is not None and not diagram.ends_in_stuttering
    lifecycle = diagram.lifecycle if diagram.is_model_trace else None
    labels = {event.number: text for event, text in describe_lifecycle_events(lifecycle)} if lifecycle else {}
    add_note(_wrap_mermaid_text(diagram.headline))
    for number, row in enumerate(diagram.rows, 1):
        if has_cycle and number - 1 == diagram.cycle_from:
            lines.append("    loop forever")
        if row.remark:
            add_note(_wrap_mermaid_text(row.remark))
        add_arrows(ended=number)
        add_note(_format_step_note(number, row, labels.get(number, row.label)), row.lanes)
    if has_cycle:
        lines.append("    end")
    add_arrows(ended=None)
    add_note(_wrap_mermaid_text(diagram.clause))
    if lifecycle and lifecycle.expected:
        add_note(_wrap_mermaid_text(f"{EXPECTED_LABEL}: {sanitize_line(lifecycle.expected)}"))
    return "\n".join(lines) + "\n"


def _wrap_mermaid_text(text: str) -> str:
    """Escape ``text`` and wrap it with ``<br/>``."""
    return "<br/>".join(map(_escape_mermaid, textwrap.wrap(text, MAX_MERMAID_TEXT)))


def _format_mermaid_arrow(arrow: Arrow) -> str:
    line = "->>" if arrow.received else "--)" if arrow.ended is None else "--x"
    return f"    p{arrow.sender}{line}p{arrow.receiver}: {_escape_mermaid(arrow.text)}"


def _format_participant_range(diagram: Diagram, lanes: tuple[int, ...]) -> str:
    """Return the Mermaid participants that a note spans, such as ``p0,p2``. No ``lanes`` means all lanes."""
    first, last = (min(lanes), max(lanes)) if lanes else (0, len(diagram.lanes) - 1)
    return f"p{first}" if last <= first else f"p{first},p{last}"


def _format_step_note(number: int, row: Row, label: str) -> str:
    written = " (writes to disk)" if row.durable_writes else ""
    return f"{number} {_wrap_mermaid_text(label)}{' ✕' if row.fault else ''}{written}"


def _escape_mermaid(text: str) -> str:
    """Truncate ``text`` and replace characters that are special in Mermaid or HTML with Mermaid entities."""
    return (
        _MERMAID_UNSAFE.sub(lambda match: f"#{ord(match[0])};", abbreviate(text, MAX_MERMAID_TEXT)) or "#32;"
    )


def render_shiviz(diagram: Diagram) -> str:
    """Render a ShiViz log (https://bestchai.bitbucket.io/shiviz/), with a vector clock for each event.

    A step that affects several lanes is an event of each. Steps without a lane belong to the host "environment".
    """
    hosts = [re.sub(r"\s", "_", title) or f"lane{lane}" for lane, title in enumerate(diagram.lanes)]
    clocks: dict[str, dict[str, int]] = {}
    sent: dict[tuple[int, int | None], dict[str, int]] = {}
    lines = [SHIVIZ_PATTERN, ""]
    for number, row in enumerate(diagram.rows, 1):
        senders = {arrow.sender for arrow in diagram.arrows if arrow.sent == number}
        arrived = [arrow for arrow in diagram.arrows if arrow.ended == number and arrow.received]
        receivers = {arrow.receiver for arrow in arrived}
        lanes = sorted({*row.lanes, *(lane for lane in senders | receivers if lane is not None)})
        for host in [hosts[lane] for lane in lanes] or ["environment"]:
            clock = clocks.setdefault(host, {})
            for arrow in arrived:
                if arrow.receiver is not None and hosts[arrow.receiver] == host:
                    for other, time in sent.get((arrow.sent, arrow.sender), {}).items():
                        clock[other] = max(clock.get(other, 0), time)
            clock[host] = clock.get(host, 0) + 1
            lines += [
                f"{host} {json.dumps(clock, ensure_ascii=False)}",
                f"{number} {row.name} {row.detail}".rstrip(),
            ]
        for lane in senders - {None}:
            sent[number, lane] = dict(clocks[hosts[lane]]) if lane is not None else {}
    return "\n".join(lines) + "\n"


def render_ensemble_svg(diagram: Diagram) -> str:
    """Render the ensemble picture after each key row, with the row's caption. Other models get their overview."""
    if not diagram.views:
        return render_overview_svg(diagram)
    panels = []
    for number in diagram.list_key_rows():
        step = f"Step {number}: {diagram.rows[number - 1].label}." if number else "Initial state."
        caption = diagram.get_caption(number)
        panels.append((caption if diagram.captions else f"{step} {caption}".strip(), diagram.views[number]))
    return render_ensemble_panels(panels, diagram.headline)


def render_overview_svg(diagram: Diagram) -> str:
    """Render a walkthrough's pictures, else the lifecycle of the transaction or lock, else the sequence diagram."""
    if diagram.captions and diagram.views:
        return render_ensemble_svg(diagram)
    if diagram.lifecycle is None:
        return render_sequence_svg(diagram)
    return render_lifecycle_svg(diagram.lifecycle, (diagram.headline, *diagram.subtitles))


# Keyed by file name suffix. A suffix must precede the shorter suffixes that it ends with.
EXPORTERS = {
    ".steps.svg": render_sequence_svg,
    ".ensemble.svg": render_ensemble_svg,
    ".svg": render_overview_svg,
    ".mmd": render_mermaid,
    ".shiviz": render_shiviz,
    ".itf.json": render_itf,
}
