"""A diagram in the formats of other tools: Mermaid, ShiViz and ITF."""

from __future__ import annotations

import json
import re
import textwrap
from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import EXPORT
from zabcheck.reports.diagram import lifecycle_svg as course
from zabcheck.reports.diagram.svg import drawn
from zabcheck.reports.text.lifecycle import EXPECTED, told
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.text.value_diff import shorten

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram, Row

LONGEST = 80
"""Characters of a text in Mermaid."""
_PLAIN = re.compile(r"[^\w .,:=()+*/⟨⟩→·…'?!\[\]-]")
PARSER = r"(?<host>\S+) (?<clock>\{.*\})\n(?<event>.*)"
"""The first line for ShiViz, which its upload expects: the expression that reads the others."""


def itf(diagram: Diagram) -> str:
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


def mermaid(diagram: Diagram) -> str:
    """The diagram for Mermaid, which Markdown on many sites shows.

    A message is drawn where it ends; one that is lost ends in a cross.
    """
    lines = ["sequenceDiagram", f"    %% {EXPORT.comment}"]
    lines += [f"    participant p{lane} as {_plain(title)}" for lane, title in enumerate(diagram.lanes)]
    loops = diagram.cycle_from is not None and not diagram.stops
    course = diagram.followed if diagram.is_run else None
    story = {moment.number: words for moment, words in told(course)} if course else {}
    lines.append(f"    Note over {_over(diagram, ())}: {_wrapped(diagram.headline)}")
    for place, row in enumerate(diagram.rows, 1):
        if loops and place - 1 == diagram.cycle_from:
            lines.append("    loop for ever")
        if row.remark:
            lines.append(f"    Note over {_over(diagram, ())}: {_wrapped(row.remark)}")
        lines += [_message(arrow) for arrow in diagram.arrows if arrow.ended == place and _drawable(arrow)]
        lines.append(
            f"    Note over {_over(diagram, row.lanes)}: {_note(place, row, story.get(place, row.label))}"
        )
    if loops:
        lines.append("    end")
    lines += [_message(a) for a in diagram.arrows if a.ended is None and _drawable(a)]
    lines.append(f"    Note over {_over(diagram, ())}: {_wrapped(diagram.clause)}")
    if course and course.expected:
        lines.append(
            f"    Note over {_over(diagram, ())}: {_wrapped(f'{EXPECTED}: {bounded(course.expected)}')}"
        )
    return "\n".join(lines) + "\n"


def _wrapped(text: str) -> str:
    """A passage of several lines in Mermaid."""
    return "<br/>".join(map(_plain, textwrap.wrap(text, LONGEST)))


def _drawable(arrow: Arrow) -> bool:
    return arrow.sender is not None and arrow.receiver is not None


def _message(arrow: Arrow) -> str:
    line = "->>" if arrow.received else "--)" if arrow.ended is None else "--x"
    return f"    p{arrow.sender}{line}p{arrow.receiver}: {_plain(arrow.text)}"


def _over(diagram: Diagram, lanes: tuple[int, ...]) -> str:
    first, last = (min(lanes), max(lanes)) if lanes else (0, len(diagram.lanes) - 1)
    return f"p{first}" if last <= first else f"p{first},p{last}"


def _note(place: int, row: Row, words: str) -> str:
    written = " (writes to disk)" if row.writes else ""
    return f"{place} {_wrapped(words)}{' ✕' if row.fault else ''}{written}"


def _plain(text: str) -> str:
    """``text`` without what Mermaid, or HTML in which it ends up, gives a meaning to: as entities of Mermaid."""
    return _PLAIN.sub(lambda match: f"#{ord(match[0])};", shorten(text, LONGEST)) or "#32;"


def shiviz(diagram: Diagram) -> str:
    """The log for ShiViz (https://bestchai.bitbucket.io/shiviz/): events of each lane with vector clocks.

    A step that happens to several is an event of each; what nobody does has a host of its own.
    """
    hosts = [re.sub(r"\s", "_", title) or f"lane{lane}" for lane, title in enumerate(diagram.lanes)]
    clocks: dict[str, dict[str, int]] = {}
    sent: dict[tuple[int, int | None], dict[str, int]] = {}
    lines = [PARSER, ""]
    for place, row in enumerate(diagram.rows, 1):
        sources = {a.sender for a in diagram.arrows if a.sent == place}
        goals = {a.receiver for a in diagram.arrows if a.ended == place and a.received}
        lanes = sorted({*row.lanes, *(lane for lane in sources | goals if lane is not None)})
        for host in [hosts[lane] for lane in lanes] or ["environment"]:
            clock = clocks.setdefault(host, {})
            for arrow in diagram.arrows:
                if arrow.ended == place and arrow.received and _host(hosts, arrow.receiver) == host:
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


def _host(hosts: list[str], lane: int | None) -> str | None:
    return None if lane is None else hosts[lane]


def picture(diagram: Diagram) -> str:
    """A picture at a glance: the course of what was followed, or else every step."""
    if diagram.followed is None:
        return drawn(diagram)
    return course.drawn(diagram.followed, (diagram.headline, *diagram.known, diagram.clause))


EXPORTS = {".steps.svg": drawn, ".svg": picture, ".mmd": mermaid, ".shiviz": shiviz, ".itf.json": itf}
"""The function that makes each format, by the ending of a file's name."""
