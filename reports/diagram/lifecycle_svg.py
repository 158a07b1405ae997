"""SVG diagram of the lifecycle of a transaction or lock: each actor's role, and where it holds the subject, over time.

Each lifecycle event is a row with a sentence. Each actor is a vertical *ribbon*, coloured by role; a *badge* on the
ribbon says where the actor holds the subject, such as "on disk". With its title, highlighted root cause and expected
behaviour, the diagram can be attached to an issue without further explanation.
"""

import re
import textwrap
from collections.abc import Sequence
from dataclasses import dataclass
from importlib import resources
from typing import TYPE_CHECKING
from xml.sax.saxutils import escape

from zabcheck.checker.result import Standing
from zabcheck.reports.diagram.xml import render_element, render_svg_root, render_text
from zabcheck.reports.text.lifecycle import (
    EXPECTED_LABEL,
    describe_lifecycle_events,
    format_actor,
    format_column_title,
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
    from zabcheck.checker.result import Lifecycle, LifecycleEvent

STYLE = resources.files("zabcheck.reports.diagram").joinpath("lifecycle.css").read_text(encoding="utf-8")

# Sizes in pixels.
TEXT_COLUMN_WIDTH = 460
LANE_WIDTH = 176
NARROW_WIDTH = 343  # total width of the layout for phones, which puts each sentence above the lanes
MIN_LANE_WIDTH = 86  # in the narrow layout; with many lanes, the browser scales the diagram down
GAP = 6
LINE_HEIGHT = 18
CHAR_WIDTH = 6.9  # average for a wide font
BOLD_WIDTH_FACTOR = 1.16  # bold text is this much wider
BADGE_CHAR_WIDTH = 6.9
BADGE_PADDING = 5
BADGE_SQUEEZE = 0.8  # a badge's text may be narrowed by this factor to fit its lane
MARGIN = 12


def render_lifecycle_svg(
    lifecycle: Lifecycle, title: Sequence[str] = (), *, narrow: bool = False, style: bool = True
) -> str:
    """Render the lifecycle diagram as an ``<svg>`` element.

    Args:
        lifecycle: the events to draw.
        title: a headline followed by subtitles, for a standalone diagram.
        narrow: use the layout for phones.
        style: embed `STYLE`. A page that already includes it passes ``False``.
    """
    return _LifecycleRenderer(lifecycle, title, narrow=narrow).render(STYLE if style else "")


@dataclass(frozen=True)
class _Cell:
    """The content of one lane in one row."""

    ribbon_class: str
    role_lines: list[str]  # the wrapped name of a role that starts in this row; empty while a role continues
    badge: tuple[str, str] | None  # CSS class and text


class _LifecycleRenderer:
    """Draws a lifecycle diagram from top to bottom on construction. ``_y`` is the height drawn so far."""

    def __init__(self, lifecycle: Lifecycle, title: Sequence[str], *, narrow: bool) -> None:
        self._lifecycle = lifecycle
        self._subject = format_subject(lifecycle)
        self._narrow = narrow
        lanes = max(len(lifecycle.lanes), 1)
        self._lane_width = max(NARROW_WIDTH // lanes, MIN_LANE_WIDTH) if narrow else LANE_WIDTH
        self._left = 0 if narrow else TEXT_COLUMN_WIDTH
        self._width = self._left + self._lane_width * lanes
        self._y = 0
        self._parts: list[str] = []
        for line, text in enumerate(title):
            css_class, scale = ("soft", 1) if line else ("title", 1.7)
            self._draw_text(text, css_class, max_width=self._width, scale=scale)
        self._y += LINE_HEIGHT // 2 * bool(title)
        self._draw_rows()
        if lifecycle.expected:
            self._y += LINE_HEIGHT // 2
            expected = f"{EXPECTED_LABEL}: {sanitize_line(lifecycle.expected)}"
            self._draw_text(expected, "good", max_width=self._width / BOLD_WIDTH_FACTOR)

    def render(self, style: str) -> str:
        """Return the ``<svg>`` element, with the lifecycle's text form as its accessible label."""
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

    def _draw_text(
        self, text: str, css_class: str = "", *, x: int = 0, max_width: float, scale: float = 1
    ) -> None:
        """Draw ``text`` wrapped to ``max_width`` pixels. ``scale`` is the font size relative to body text."""
        for line in textwrap.wrap(text, max(int(max_width / CHAR_WIDTH / scale), 8)):
            self._y += round(LINE_HEIGHT * scale)
            self._parts.append(render_text(x, self._y - 5, line, css_class))

    def _draw_rows(self) -> None:
        """Draw the heading, the lane titles, and one row per lifecycle event."""
        heading = format_lifecycle_heading(self._lifecycle)
        self._draw_text(heading, "strong", max_width=self._width / BOLD_WIDTH_FACTOR)
        self._y += 4
        for lane, name in enumerate(self._lifecycle.lanes):
            title = abbreviate(format_actor(name), int(self._lane_width / CHAR_WIDTH))
            self._parts.append(render_text(self._lane_x(lane), self._y + LINE_HEIGHT - 5, title, "strong"))
        self._y += LINE_HEIGHT + 4
        events = describe_lifecycle_events(self._lifecycle)
        gutter = max((len(format_event_time(event)) for event, _ in events), default=0) * 8 + 10
        previous = self._lifecycle.moments[0]
        for index, (event, sentence) in enumerate(events):
            self._draw_row(previous if index else None, event, sentence, gutter)
            previous = event

    def _lane_x(self, lane: int) -> int:
        return self._left + self._lane_width * lane

    def _draw_row(
        self, previous: LifecycleEvent | None, event: LifecycleEvent, sentence: str, gutter: int
    ) -> None:
        """Draw one event: its time in a column ``gutter`` pixels wide, its sentence, and its cell in each lane."""
        top, background_index = self._y, len(self._parts)
        text_width = (self._width if self._narrow else self._left - 16) - gutter
        self._y += 4
        self._parts.append(render_text(0, self._y + LINE_HEIGHT - 5, format_event_time(event), "soft"))
        self._draw_text(sentence, x=gutter, max_width=text_width)
        if is_root_cause := event.number == self._lifecycle.turning_point:
            root_cause = format_root_cause(self._lifecycle)
            self._draw_text(root_cause, "bad", x=gutter, max_width=text_width / BOLD_WIDTH_FACTOR)
        self._y += 6
        cells = self._build_cells(previous, event)
        cell_top = self._y if self._narrow else top
        line_count = max(map(self._count_lines, cells), default=1)
        bottom = max(self._y, cell_top + 10 + LINE_HEIGHT * line_count)
        for lane, cell in enumerate(cells):
            self._draw_cell(self._lane_x(lane), cell_top, bottom, cell)
        self._y = bottom
        if is_root_cause:
            highlight = render_element(
                "rect", "turn", x=-MARGIN, y=top, width=self._width + 2 * MARGIN, height=bottom - top
            )
            edge = render_element("rect", "edge", x=-MARGIN, y=top, width=4, height=bottom - top)
            self._parts[background_index:background_index] = [highlight, edge]
        if event.status and event.status != (previous or self._lifecycle.moments[0]).status:
            self._draw_status_line(sanitize_line(event.status), "broken" if event.has_problem else "good")

    def _build_cells(self, previous: LifecycleEvent | None, event: LifecycleEvent) -> list[_Cell]:
        """Build each lane's cell from the change since the previous row. The last row repeats every role."""
        is_end = event is self._lifecycle.moments[-1]
        earlier = previous.standings if previous else (Standing(),) * len(event.standings)
        was_relied_on = bool(event.status and previous and is_relied_on(previous))
        standings = map(self._drop_past_response, self._lifecycle.lanes, earlier, event.standings)
        return [
            _Cell(
                _choose_ribbon_class(new),
                self._wrap_role(new) if is_end or new.role != old.role else [],
                self._choose_badge(old, new, was_relied_on=was_relied_on),
            )
            for old, new in zip(earlier, standings, strict=True)
        ]

    def _drop_past_response(self, lane: str, old: Standing, new: Standing) -> Standing:
        """Return the standing to draw. A recorded client's role, other than a lock, is a passing response."""
        is_client = not format_column_title(lane).isdigit()
        is_response = self._lifecycle.is_recorded and is_client and not new.active
        return Standing() if is_response and new == old else new

    def _wrap_role(self, standing: Standing) -> list[str]:
        """Wrap the role's name to the lane width, at commas if that suffices."""
        role = sanitize_line(standing.role)
        parts = re.split(r"(?<=,) ", role)
        fits = len(role) > self._chars_per_lane >= max(map(len, parts))
        return parts if fits else textwrap.wrap(role, self._chars_per_lane)

    def _choose_badge(self, old: Standing, new: Standing, *, was_relied_on: bool) -> tuple[str, str] | None:
        """Return the CSS class and text of an actor's badge, if it needs one.

        ``was_relied_on`` marks a subject whose absence is a loss, such as a committed transaction.
        """
        if new.place:
            return "durable" if new.durable else "fleeting", sanitize_line(new.place)
        if old.place:
            return ("lost", "LOST") if was_relied_on else ("gone", "removed")
        if not (new.active and was_relied_on) or old.active:
            return None
        missing = f"without {self._subject}"
        return "lost", missing if _measure_badge(missing) < self._lane_width - 2 * GAP else "missing"

    @property
    def _chars_per_lane(self) -> int:
        return max(int((self._lane_width - 16) / CHAR_WIDTH), 8)

    def _badge_needs_own_line(self, cell: _Cell) -> bool:
        if cell.badge is None or not cell.role_lines:
            return cell.badge is not None
        return len(cell.role_lines[-1]) + len(cell.badge[1]) + 3 > self._chars_per_lane

    @property
    def _max_badge_width(self) -> int:
        return self._lane_width - GAP - 4

    def _wrap_badge(self, text: str) -> list[str]:
        """Wrap a badge's text to the lane. Only a word that is too long even when narrowed is broken."""
        fitting = (self._max_badge_width - 2 * BADGE_PADDING) / BADGE_CHAR_WIDTH
        longest_word = max(map(len, text.split()), default=0)
        return textwrap.wrap(text, max(int(fitting), min(longest_word, round(fitting / BADGE_SQUEEZE))))

    def _count_lines_above_badge(self, cell: _Cell) -> int:
        return len(cell.role_lines) - 1 + self._badge_needs_own_line(cell)

    def _count_lines(self, cell: _Cell) -> int:
        if cell.badge is None:
            return len(cell.role_lines)
        return self._count_lines_above_badge(cell) + len(self._wrap_badge(cell.badge[1]))

    def _draw_cell(self, x: int, top: int, bottom: int, cell: _Cell) -> None:
        """Draw a cell's ribbon segment, role name and badge."""
        inset, width = 2 * bool(cell.role_lines), self._lane_width - GAP
        self._parts.append(
            render_element(
                "rect", cell.ribbon_class, x=x, y=top + inset, width=width, height=bottom - top - inset
            )
        )
        if cell.ribbon_class == "down":
            sides = f"M{x + 0.5},{top + inset} V{bottom} M{x + width - 0.5},{top + inset} V{bottom}"
            self._parts.append(render_element("path", "absent", d=sides))
        for index, line in enumerate(cell.role_lines):
            self._parts.append(render_text(x + 7, top + LINE_HEIGHT * (index + 1), line, cell.ribbon_class))
        if cell.badge:
            y = top + LINE_HEIGHT * self._count_lines_above_badge(cell) + 5
            self._draw_badge(x, y, *cell.badge)

    def _draw_badge(self, lane_x: int, y: int, css_class: str, text: str) -> None:
        """Draw a badge at the right edge of its ribbon, and within that ribbon."""
        lines = self._wrap_badge(text)
        width = min(max(map(_measure_badge, lines), default=0), self._max_badge_width)
        left = lane_x + max(self._lane_width - GAP - width - 5, 2)
        height = LINE_HEIGHT * len(lines) - 1
        self._parts.append(render_element("rect", css_class, x=left, y=y, width=width, height=height, rx=8.5))
        for index, line in enumerate(lines):
            is_too_wide = _measure_badge(line) > width
            fit = {"textLength": width - 2 * BADGE_PADDING, "lengthAdjust": "spacingAndGlyphs"}
            position = {"x": left + width / 2, "y": y + LINE_HEIGHT * index + 12.5}
            attributes = position | fit if is_too_wide else position
            self._parts.append(render_element("text", f"pill {css_class}", escape(line), **attributes))

    def _draw_status_line(self, status: str, css_class: str) -> None:
        """Draw a line across all lanes that marks a change of the subject's global status, such as "committed"."""
        self._y += 2
        y, right = self._y + LINE_HEIGHT // 2, self._width - GAP
        width = round(len(status) * CHAR_WIDTH * BOLD_WIDTH_FACTOR) + 20
        middle = self._left + (right - self._left) // 2
        self._parts += [
            render_element(
                "line", f"status {css_class}", x1=0 if self._narrow else self._left, y1=y, x2=right, y2=y
            ),
            render_element("rect", "plate", x=middle - width // 2, y=y - 8, width=width, height=16),
            render_text(middle, y + 4.5, status, css_class, anchor="middle"),
        ]
        self._y += LINE_HEIGHT + 2


def _measure_badge(text: str) -> int:
    """Estimate the width of a badge in pixels."""
    return round(len(text) * BADGE_CHAR_WIDTH) + 14


def _choose_ribbon_class(standing: Standing) -> str:
    """Return the CSS class of the ribbon for an actor's status."""
    conditions = {
        "down": standing.down,
        "active": standing.active,
        "idle": standing.idle,
        "passive": bool(standing.role),
    }
    return next((css_class for css_class, applies in conditions.items() if applies), "nobody")
