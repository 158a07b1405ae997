"""A picture of what became of a transaction or a lock: who played which part, and where it was, moment by moment.

It says in itself what is wrong, so that it can stand alone in an issue: a title above, the mistake marked, and below
what should have happened. Each moment is a row with its sentence. A lane is a ribbon for the part that somebody plays,
and on it is a pill for the place of the thing.
"""

from __future__ import annotations

import re
import textwrap
from dataclasses import dataclass
from importlib import resources
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.lifecycle import Standing
from zabcheck.reports.diagram.xml import render_element, render_svg_root, render_text
from zabcheck.reports.text.lifecycle import (
    EXPECTED_LABEL,
    describe_lifecycle_events,
    format_actor,
    format_event_time,
    format_lifecycle,
    format_lifecycle_heading,
    format_root_cause,
    format_subject,
    is_relied_on,
)
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.counterexample.lifecycle import Lifecycle, LifecycleEvent

STYLE = resources.files("zabcheck.reports.diagram").joinpath("course.css").read_text(encoding="utf-8")
"""The style of the picture, in light, in dark and on paper."""

TEXT_COLUMN_WIDTH = 400
"""Width of the column with the sentences."""
LANE_WIDTH = 176
"""Width of a lane beside it."""
NARROW_WIDTH = 343
"""Width of the picture that has the sentences above the lanes, for a telephone."""
MIN_LANE_WIDTH = 86
"""Width of a lane in it, at least; with many lanes it is shown smaller than it is."""
GAP = 6
LINE_HEIGHT = 18
"""Height of a line of text."""
CHAR_WIDTH = 6.9
"""Width of a character, on average, in a font that is wide."""
BADGE_CHAR_WIDTH = 6.7
"""The same in a pill."""
MARGIN = 12


def render_lifecycle_svg(
    followed: Lifecycle, title: Sequence[str] = (), *, narrow: bool = False, style: bool = True
) -> str:
    """The picture as an SVG element.

    ``title`` is what is wrong, and more about it, for a picture that stands alone; ``style`` is whether it brings its
    own (`STYLE`), which a page that has it does without.
    """
    return _LifecycleRenderer(followed, title, narrow=narrow).render(STYLE if style else "")


@dataclass(frozen=True)
class _Cell:
    """One lane at one moment."""

    ribbon_class: str
    """of the ribbon"""
    role_lines: list[str]
    """the part that begins here; empty while it lasts"""
    badge: tuple[str, str] | None
    """the kind and text of what is said about the thing"""


class _LifecycleRenderer:
    """Drawn from above; ``_y`` is how far it is."""

    def __init__(self, followed: Lifecycle, title: Sequence[str], *, narrow: bool) -> None:
        self._lifecycle = followed
        self._subject = format_subject(followed)
        self._narrow = narrow
        lanes = max(len(followed.lanes), 1)
        self._lane_width = max(NARROW_WIDTH // lanes, MIN_LANE_WIDTH) if narrow else LANE_WIDTH
        self._left = 0 if narrow else TEXT_COLUMN_WIDTH
        self._width = self._left + self._lane_width * lanes
        self._y = 0
        self._parts: list[str] = []
        for line, words in enumerate(title):
            self._draw_text(words, "soft" if line else "title", room=self._width, size=1 if line else 1.6)
        self._y += LINE_HEIGHT // 2 * bool(title)
        self._draw_rows()
        if followed.expected:
            self._y += LINE_HEIGHT // 2
            self._draw_text(
                f"{EXPECTED_LABEL}: {sanitize_line(followed.expected)}", "good", room=self._width * 0.94
            )

    def render(self, style: str) -> str:
        """All of it; its label tells the same in words."""
        parts = [f"<style>{style}</style>" if style else "", *self._parts]
        label = " ".join(" ".join(format_lifecycle(self._lifecycle, 1_000)).split())
        return render_svg_root(
            self._width,
            self._y,
            "\n".join(filter(None, parts)),
            label=label,
            margin=MARGIN,
            css_class="course",
        )

    def _draw_text(self, words: str, kind: str = "", *, x: int = 0, room: float, size: float = 1) -> None:
        """Write ``words`` in lines as wide as there is room."""
        for line in textwrap.wrap(words, max(int(room / CHAR_WIDTH / size), 8)):
            self._y += round(LINE_HEIGHT * size)
            self._parts.append(render_text(x, self._y - 5, line, kind))

    def _draw_rows(self) -> None:
        """The heads of the lanes, then a row for each moment."""
        self._draw_text(format_lifecycle_heading(self._lifecycle), "strong", room=self._width * 0.94)
        self._y += 4
        for lane, name in enumerate(self._lifecycle.lanes):
            title = abbreviate(format_actor(name), int(self._lane_width / CHAR_WIDTH))
            self._parts.append(render_text(self._lane_x(lane), self._y + LINE_HEIGHT - 5, title, "strong"))
        self._y += LINE_HEIGHT + 4
        moments = describe_lifecycle_events(self._lifecycle)
        gutter = max((len(format_event_time(moment)) for moment, _ in moments), default=0) * 8 + 10
        before = self._lifecycle.moments[0]
        for place, (moment, sentence) in enumerate(moments):
            self._draw_row(before if place else None, moment, sentence, gutter)
            before = moment

    def _lane_x(self, lane: int) -> int:
        return self._left + self._lane_width * lane

    def _draw_row(
        self, before: LifecycleEvent | None, moment: LifecycleEvent, sentence: str, gutter: int
    ) -> None:
        top, tint = self._y, len(self._parts)
        room = (self._width if self._narrow else self._left - 16) - gutter
        self._y += 4
        self._parts.append(render_text(0, self._y + LINE_HEIGHT - 5, format_event_time(moment), "soft"))
        self._draw_text(sentence, x=gutter, room=room)
        if is_mistake := moment.number == self._lifecycle.turning_point:
            self._draw_text(format_root_cause(self._lifecycle), "bad", x=gutter, room=room * 0.94)
        self._y += 6
        cells = self._build_cells(before, moment)
        begin = self._y if self._narrow else top
        bottom = max(
            self._y,
            begin
            + 10
            + LINE_HEIGHT
            * max((len(cell.role_lines) + self._badge_needs_own_line(cell) for cell in cells), default=1),
        )
        for lane, cell in enumerate(cells):
            self._draw_cell(self._lane_x(lane), begin, bottom, cell)
        self._y = bottom
        if is_mistake:
            whole = render_element(
                "rect", "turn", x=-MARGIN, y=top, width=self._width + 2 * MARGIN, height=bottom - top
            )
            edge = render_element("rect", "edge", x=-MARGIN, y=top, width=4, height=bottom - top)
            self._parts[tint:tint] = [whole, edge]
        if moment.status and moment.status != (before or self._lifecycle.moments[0]).status:
            earlier = before.status if before else ""
            is_good = "," not in moment.status and (not earlier or earlier.startswith(moment.status))
            self._draw_status_line(sanitize_line(moment.status), "good" if is_good else "broken")

    def _build_cells(self, before: LifecycleEvent | None, moment: LifecycleEvent) -> list[_Cell]:
        """The lanes at ``moment``, compared with the row above it; the end is told whole."""
        is_end = moment is self._lifecycle.moments[-1]
        earlier = before.standings if before else (Standing(),) * len(moment.standings)
        was_known = bool(moment.status and before and is_relied_on(before))
        return [
            _Cell(
                _choose_ribbon_class(new),
                self._wrap_role(new) if is_end or new.role != old.role else [],
                self._choose_badge(old, new, was_known=was_known),
            )
            for old, new in zip(earlier, moment.standings, strict=True)
        ]

    def _wrap_role(self, standing: Standing) -> list[str]:
        """A part in lines: broken behind a comma where that is enough."""
        role = sanitize_line(standing.role)
        parts = re.split(r"(?<=,) ", role)
        fits = len(role) > self._chars_per_lane >= max(map(len, parts))
        return parts if fits else textwrap.wrap(role, self._chars_per_lane)

    def _choose_badge(self, old: Standing, new: Standing, *, was_known: bool) -> tuple[str, str] | None:
        if new.place:
            return "durable" if new.durable else "fleeting", sanitize_line(new.place)
        if old.place:
            return ("lost", "LOST") if was_known else ("gone", "gone")
        if not (new.active and was_known) or old.active:
            return None
        missing = f"without {self._subject}"
        return "lost", missing if _measure_badge(missing) < self._lane_width - 2 * GAP else "lacks it"

    @property
    def _chars_per_lane(self) -> int:
        """The number of characters that fit into a lane."""
        return max(int((self._lane_width - 16) / CHAR_WIDTH), 8)

    def _badge_needs_own_line(self, cell: _Cell) -> bool:
        """True if the pill of a cell has a line of its own."""
        if cell.badge is None or not cell.role_lines:
            return cell.badge is not None
        return len(cell.role_lines[-1]) + len(cell.badge[1]) + 3 > self._chars_per_lane

    def _draw_cell(self, x: int, top: int, bottom: int, cell: _Cell) -> None:
        begins, wide = 2 * bool(cell.role_lines), self._lane_width - GAP
        self._parts.append(
            render_element(
                "rect", cell.ribbon_class, x=x, y=top + begins, width=wide, height=bottom - top - begins
            )
        )
        if cell.ribbon_class == "down":
            sides = f"M{x + 0.5},{top + begins} V{bottom} M{x + wide - 0.5},{top + begins} V{bottom}"
            self._parts.append(render_element("path", "absent", d=sides))
        for place, line in enumerate(cell.role_lines):
            self._parts.append(render_text(x + 7, top + LINE_HEIGHT * (place + 1), line, cell.ribbon_class))
        if cell.badge:
            kind, words = cell.badge
            words = abbreviate(words, self._chars_per_lane)
            size = _measure_badge(words)
            left = x + wide - size - 5
            y = top + LINE_HEIGHT * (len(cell.role_lines) - 1 + self._badge_needs_own_line(cell)) + 5
            self._parts.append(render_element("rect", kind, x=left, y=y, width=size, height=17, rx=8.5))
            self._parts.append(render_text(left + size / 2, y + 12.5, words, f"pill {kind}", anchor="middle"))

    def _draw_status_line(self, status: str, kind: str) -> None:
        """A line across: from here on it is true for everybody."""
        self._y += 2
        y, right = self._y + LINE_HEIGHT // 2, self._width - GAP
        size = round(len(status) * CHAR_WIDTH) + 16
        middle = self._left + (right - self._left) // 2
        self._parts += [
            render_element(
                "line", f"status {kind}", x1=0 if self._narrow else self._left, y1=y, x2=right, y2=y
            ),
            render_element("rect", "plate", x=middle - size // 2, y=y - 8, width=size, height=16),
            render_text(middle, y + 4.5, status, kind, anchor="middle"),
        ]
        self._y += LINE_HEIGHT + 2


def _measure_badge(words: str) -> int:
    """The width of a pill."""
    return round(len(words) * BADGE_CHAR_WIDTH) + 14


def _choose_ribbon_class(standing: Standing) -> str:
    """The kind of ribbon for a part."""
    known = {
        "down": standing.down,
        "active": standing.active,
        "idle": standing.idle,
        "passive": bool(standing.role),
    }
    return next((kind for kind, is_so in known.items() if is_so), "nobody")
