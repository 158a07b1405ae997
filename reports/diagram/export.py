"""A diagram in the formats of other tools: Mermaid, ShiViz and ITF."""

from __future__ import annotations

import json
import re
import textwrap
from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import EXPORT
from zabcheck.reports.diagram import lifecycle_svg as course
from zabcheck.reports.diagram.svg import render_sequence_svg
from zabcheck.reports.text.lifecycle import EXPECTED_LABEL, describe_lifecycle_events
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram, Row

MAX_MERMAID_TEXT = 80
"""Characters of a text in Mermaid."""
_MERMAID_UNSAFE = re.compile(r"[^\w .,:=()+*/⟨⟩→·…'?!\[\]-]")
SHIVIZ_PATTERN = r"(?<host>\S+) (?<clock>\{.*\})\n(?<event>.*)"
"""The first line for ShiViz, which its upload expects: the expression that reads the others."""


def render_itf(diagram: Diagram) -> str:
    """The run in the Informal Trace Format (ADR 015 of Apalache): a state after each step, and the step that led there.

    Values are text, as a trace has them; `zabcheck.traces.readers.itf` reads them. ``loop`` is there where steps are
    repeated for ever.
    """
    values = dict(diagram.initial)
    states: list[dict[str, Any]] = [{"#meta": {"index": 0}, "action": "init", **values}]
    for index, row in enumerate(diagram.rows, 1):
        values |= {changed.field: changed.after for changed in row.changes}
        named = f"{row.name}({row.detail})" if row.detail else row.name
        states.append({"#meta": {"index": index}, "action": named, **values})
    made: dict[str, Any] = {
        "#meta": {"format": "ITF", "description": diagram.clause, **EXPORT.fields},
        "vars": ["action", *values],
        "states": states,
    }
    if diagram.cycle_from is not None:
        made["loop"] = diagram.cycle_from
    return json.dumps(made, ensure_ascii=False, indent=1) + "\n"


def render_mermaid(diagram: Diagram) -> str:
    """The diagram for Mermaid, which Markdown on many sites shows.

    A message is drawn where it ends; one that is lost ends in a cross.
    """
    lines = ["sequenceDiagram", f"    %% {EXPORT.comment}"]
    lines += [
        f"    participant p{lane} as {_escape_mermaid(title)}" for lane, title in enumerate(diagram.lanes)
    ]
    loops = diagram.cycle_from is not None and not diagram.ends_in_stuttering
    course = diagram.followed if diagram.is_model_trace else None
    story = {moment.number: words for moment, words in describe_lifecycle_events(course)} if course else {}
    lines.append(
        f"    Note over {_format_participant_range(diagram, ())}: {_wrap_mermaid_text(diagram.headline)}"
    )
    for place, row in enumerate(diagram.rows, 1):
        if loops and place - 1 == diagram.cycle_from:
            lines.append("    loop for ever")
        if row.remark:
            lines.append(
                f"    Note over {_format_participant_range(diagram, ())}: {_wrap_mermaid_text(row.remark)}"
            )
        lines += [
            _format_mermaid_arrow(arrow)
            for arrow in diagram.arrows
            if arrow.ended == place and _has_both_endpoints(arrow)
        ]
        lines.append(
            f"    Note over {_format_participant_range(diagram, row.lanes)}: {_format_step_note(place, row, story.get(place, row.label))}"
        )
    if loops:
        lines.append("    end")
    lines += [_format_mermaid_arrow(a) for a in diagram.arrows if a.ended is None and _has_both_endpoints(a)]
    lines.append(
        f"    Note over {_format_participant_range(diagram, ())}: {_wrap_mermaid_text(diagram.clause)}"
    )
    if course and course.expected:
        lines.append(
            f"    Note over {_format_participant_range(diagram, ())}: {_wrap_mermaid_text(f'{EXPECTED_LABEL}: {sanitize_line(course.expected)}')}"
        )
    return "\n".join(lines) + "\n"


def _wrap_mermaid_text(text: str) -> str:
    """A passage of several lines in Mermaid."""
    return "<br/>".join(map(_escape_mermaid, textwrap.wrap(text, MAX_MERMAID_TEXT)))


def _has_both_endpoints(arrow: Arrow) -> bool:
    return arrow.sender is not None and arrow.receiver is not None


def _format_mermaid_arrow(arrow: Arrow) -> str:
    line = "->>" if arrow.received else "--)" if arrow.ended is None else "--x"
    return f"    p{arrow.sender}{line}p{arrow.receiver}: {_escape_mermaid(arrow.text)}"


def _format_participant_range(diagram: Diagram, lanes: tuple[int, ...]) -> str:
    first, last = (min(lanes), max(lanes)) if lanes else (0, len(diagram.lanes) - 1)
    return f"p{first}" if last <= first else f"p{first},p{last}"


def _format_step_note(place: int, row: Row, words: str) -> str:
    written = " (writes to disk)" if row.durable_writes else ""
    return f"{place} {_wrap_mermaid_text(words)}{' ✕' if row.fault else ''}{written}"


def _escape_mermaid(text: str) -> str:
    """``text`` without what Mermaid, or HTML in which it ends up, gives a meaning to: as entities of Mermaid."""
    return (
        _MERMAID_UNSAFE.sub(lambda match: f"#{ord(match[0])};", abbreviate(text, MAX_MERMAID_TEXT)) or "#32;"
    )


def render_shiviz(diagram: Diagram) -> str:
    """The log for ShiViz (https://bestchai.bitbucket.io/shiviz/): events of each lane with vector clocks.

    A step that happens to several is an event of each; what nobody does has a host of its own.
    """
    hosts = [re.sub(r"\s", "_", title) or f"lane{lane}" for lane, title in enumerate(diagram.lanes)]
    clocks: dict[str, dict[str, int]] = {}
    sent: dict[tuple[int, int | None], dict[str, int]] = {}
    lines = [SHIVIZ_PATTERN, ""]
    for place, row in enumerate(diagram.rows, 1):
        sources = {a.sender for a in diagram.arrows if a.sent == place}
        goals = {a.receiver for a in diagram.arrows if a.ended == place and a.received}
        lanes = sorted({*row.lanes, *(lane for lane in sources | goals if lane is not None)})
        for host in [hosts[lane] for lane in lanes] or ["environment"]:
            clock = clocks.setdefault(host, {})
            for arrow in diagram.arrows:
                if arrow.ended == place and arrow.received and _get_host(hosts, arrow.receiver) == host:
                    for other, time in sent.get((arrow.sent, arrow.sender), {}).items():
                        clock[other] = max(clock.get(other, 0), time)
            clock[host] = clock.get(host, 0) + 1
            lines += [
                f"{host} {json.dumps(clock, ensure_ascii=False)}",
                f"{place} {row.name} {row.detail}".rstrip(),
            ]
        for lane in sources - {None}:
            sent[place, lane] = dict(clocks[hosts[lane]]) if lane is not None else {}
    return "\n".join(lines) + "\n"


def _get_host(hosts: list[str], lane: int | None) -> str | None:
    return None if lane is None else hosts[lane]


def render_overview_svg(diagram: Diagram) -> str:
    """A picture at a glance: the course of what was followed, or else every step."""
    if diagram.followed is None:
        return render_sequence_svg(diagram)
    return course.render_lifecycle_svg(diagram.followed, (diagram.headline, *diagram.known, diagram.clause))


EXPORTERS = {
    ".steps.svg": render_sequence_svg,
    ".svg": render_overview_svg,
    ".mmd": render_mermaid,
    ".shiviz": render_shiviz,
    ".itf.json": render_itf,
}
"""The function that makes each format, by the ending of a file's name."""
