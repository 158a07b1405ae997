"""Renders a sequence diagram as SVG. Time runs downwards, with one lane per actor and one row per step.

A message runs down beside its sender's lane and crosses over in the row that receives it. Each row thus shows its
incoming messages regardless of their delay, and labels never overlap.
"""

from importlib import resources
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.layout import CHAR_WIDTH, LaneLayout
from zabcheck.reports.diagram.xml import render_element, render_svg_root, render_text, render_title
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram, Row
    from zabcheck.reports.diagram.layout import Route

# Sizes in pixels.
ROW_HEIGHT = 34  # two lines of text; must match folding.js and frame.css
TITLE_HEIGHT = 44  # of a standalone diagram
HEADER_HEIGHT = 40
FOOTER_HEIGHT = 38  # holds the messages that are still in transit
CYCLE_NOTE_WIDTH, CYCLE_NOTE_HEIGHT = 200, 18
MARGIN = 26
NAME_COLUMN_WIDTH = 270  # row labels that are step names
DESCRIPTION_COLUMN_WIDTH = 620  # maximum for row labels that are step descriptions
# Preferred and maximum width of the lanes. In a page, they share a 1280 px window with the steps and the state.
EMBEDDED_WIDTHS = (500, 590)
STANDALONE_WIDTHS = (1_000, 2_000)

STYLE = resources.files("zabcheck.reports.diagram").joinpath("diagram.css").read_text(encoding="utf-8")


def render_sequence_svg(diagram: Diagram, *, standalone: bool = True, style: bool = True) -> str:
    """Render ``diagram`` as an ``<svg>`` element.

    A ``standalone`` diagram includes a title and the row labels. ``style`` embeds `STYLE`; a page that already
    includes it passes ``False``.
    """
    return _SequenceRenderer(diagram, standalone=standalone).render(STYLE if style else "")


def render_lane_header_svg(diagram: Diagram) -> str:
    """Render only the lane titles of an embedded diagram, as a header that stays visible while scrolling."""
    return _SequenceRenderer(diagram, standalone=False).render_header()


class _SequenceRenderer:
    """Lays out one sequence diagram and renders its SVG elements."""

    def __init__(self, diagram: Diagram, *, standalone: bool) -> None:
        self._diagram = diagram
        self._standalone = standalone
        longest = max((len(row.label) for row in diagram.rows), default=0)
        max_width = DESCRIPTION_COLUMN_WIDTH if diagram.has_step_descriptions else NAME_COLUMN_WIDTH
        self._label_width = min(max(round(longest * CHAR_WIDTH) + 30, NAME_COLUMN_WIDTH), max_width)
        cycle_marker_width = 14 if diagram.cycle_from is not None else 0
        self._left = (MARGIN + self._label_width if standalone else 4) + cycle_marker_width
        self._lane_count = max(len(diagram.lanes), 1)
        self._layout = LaneLayout(diagram, *(STANDALONE_WIDTHS if standalone else EMBEDDED_WIDTHS))
        self._rows_bottom = HEADER_HEIGHT + ROW_HEIGHT * len(diagram.rows)
        self.width = self._left + max(self._layout.width, CYCLE_NOTE_WIDTH * (diagram.cycle_from is not None))
        self.height = self._rows_bottom + FOOTER_HEIGHT + CYCLE_NOTE_HEIGHT * (diagram.cycle_from is not None)

    def render(self, style: str) -> str:
        """Return the complete ``<svg>`` element, with ``style`` as its embedded style sheet."""
        unit = "steps" if self._diagram.is_model_trace else "events"
        label = f"Sequence diagram: {self._diagram.headline}, {len(self._diagram.rows)} {unit}"
        parts = "\n".join(filter(None, self._render_elements(style)))
        if not self._standalone:
            return render_svg_root(self.width, self.height, parts, label=label)
        max_length = int(self.width / 7.3)
        title = "".join(
            render_text(8, 20 + 16 * line, abbreviate(text, max_length), "soft" if line else "title")
            for line, text in enumerate((self._diagram.headline, self._diagram.clause))
        )
        content = f'{title}<g transform="translate(0 {TITLE_HEIGHT})">{parts}</g>'
        return render_svg_root(self.width, self.height + TITLE_HEIGHT, content, label=label)

    def render_header(self) -> str:
        """Return an ``<svg>`` element with only the lane titles."""
        return render_svg_root(self.width, HEADER_HEIGHT, "\n".join(self._render_lane_titles()))

    def _render_elements(self, style: str) -> list[str]:
        """Return all elements in painting order, from back to front."""
        return [
            f"<style>{style}</style>" if style else "",
            *self._render_lane_titles(),
            *self._render_stripes(),
            *self._render_lifelines(),
            *self._render_cycle_marker(),
            *map(self._render_message, self._layout.routes),
            *(
                part
                for number, row in enumerate(self._diagram.rows, 1)
                for part in self._render_row(number, row)
            ),
        ]

    def _render_lane_titles(self) -> list[str]:
        return [
            render_text(self._lane_x(lane), 24, title, "title", anchor="middle")
            for lane, title in enumerate(self._layout.titles)
        ]

    def _lane_x(self, lane: int) -> int:
        return self._left + self._layout.positions[lane]

    def _row_y(self, row: int) -> int:
        return HEADER_HEIGHT + ROW_HEIGHT * row - ROW_HEIGHT // 2

    def _render_stripes(self) -> list[str]:
        """Shade every second row."""
        return [
            render_element(
                "rect",
                "stripe",
                x=0,
                y=self._row_y(row) - ROW_HEIGHT // 2,
                width=self.width,
                height=ROW_HEIGHT,
            )
            for row in range(2, len(self._diagram.rows) + 1, 2)
        ]

    def _render_lifelines(self) -> list[str]:
        """Render each lane's vertical line, split into segments where its actor stops or restarts."""
        parts = []
        for lane in range(len(self._diagram.lanes)):
            x, down, begin = self._lane_x(lane), False, HEADER_HEIGHT - 10
            for number, row in enumerate(self._diagram.rows, 1):
                if (lane in row.down) != down:
                    parts.append(self._render_lifeline_segment(x, begin, self._row_y(number), down=down))
                    begin, down = self._row_y(number), not down
            parts.append(self._render_lifeline_segment(x, begin, self._rows_bottom + ROW_HEIGHT, down=down))
        return parts

    @staticmethod
    def _render_lifeline_segment(x: int, begin: int, end: int, *, down: bool) -> str:
        return render_element("line", "lane gone" if down else "lane", x1=x, y1=begin, x2=x, y2=end)

    def _render_cycle_marker(self) -> list[str]:
        """Mark the cycle of a liveness counterexample with a bracket, or its final stuttering with a note."""
        if self._diagram.cycle_from is None:
            return []
        x, bottom, note_y = self._left - 8, self._rows_bottom, self.height - 8
        if self._diagram.ends_in_stuttering:
            return [render_text(x, note_y, "can stay in this state forever", "fault")]
        top = self._row_y(self._diagram.cycle_from + 1)
        path = f"M{x + 10},{bottom - ROW_HEIGHT // 2} H{x} V{top} H{x + 7}"
        head = render_element("path", "fault", d=f"M{x + 3},{top - 4} L{x + 9},{top} L{x + 3},{top + 4}")
        return [
            render_element("path", "loop", d=path),
            head,
            render_text(x, note_y, "these steps repeat forever", "fault"),
        ]

    # Messages

    def _render_message(self, route: Route) -> str:
        """Render a message: solid with an arrowhead if received, dashed if lost or still in transit."""
        arrow, side, x = route.arrow, route.side, self._lane_x(route.sender)
        begin, end = self._row_y(arrow.sent) if arrow.sent else HEADER_HEIGHT - 8, self._row_y(route.last_row)
        slot_x = x + side * route.offset
        tooltip = render_title(arrow.text)
        if arrow.received:
            direction = side if route.crosses else -side
            tip = self._lane_x(route.receiver) - direction * 7
            turns = f"L{slot_x},{begin + 6} V{end - 4} Q{slot_x},{end} {slot_x + direction * 4},{end}"
            path = f"M{x},{begin} {'' if route.crosses and arrow.sent == arrow.ended else turns} H{tip}"
            base = tip - direction * 6
            head = f"M{base},{end - 3.5} L{tip + direction},{end} L{base},{end + 3.5} Z"
            parts = [render_element("path", "move", tooltip, d=path), render_element("path", "head", d=head)]
        else:
            path = f"M{x},{begin} L{slot_x},{begin + 6} V{end - 4}"
            chevron = f"M{slot_x - 3},{end - 7} L{slot_x},{end - 3} L{slot_x + 3},{end - 7}"
            parts = [
                render_element("path", "move lost", tooltip, d=path),
                render_element("path", "move", d=chevron)
                if arrow.ended is None
                else _render_cross(slot_x, end - 2, 3.5),
            ]
        return _group_arrow_elements([*parts, *self._render_label(route)], arrow)

    def _render_label(self, route: Route) -> list[str]:
        """Render a label above and below its arrow, or beside the end of a message that does not cross over."""
        left, right = (self._left + x for x in self._layout.get_label_range(route))
        lines, y = self._layout.wrap_label(route), self._row_y(route.last_row)
        if route.crosses:
            x, anchor, baselines = (left + right) / 2, "middle", (y - 5, y + 12)
        else:
            x, anchor = (left + 2, "start") if route.side > 0 else (right - 2, "end")
            baselines = (y - 3, y + 10) if len(lines) > 1 else (y + 2, 0)
        css_class = "label" if route.arrow.received else "label soft"
        return [
            render_text(x, baseline, line, css_class, anchor=anchor)
            for baseline, line in zip(baselines, lines, strict=False)
        ]

    # Steps

    def _render_row(self, number: int, row: Row) -> list[str]:
        """Render a row's label, markers, and the transparent rectangle that handles hovering and clicks."""
        y, parts = self._row_y(number), []
        if self._standalone:
            parts.append(render_text(MARGIN + 6, y + 4, str(number), "soft", anchor="end"))
            name = abbreviate(row.label, int((self._label_width - 20) / CHAR_WIDTH))
            parts.append(render_text(MARGIN + 14, y + 4, name, "fault" if row.fault else ""))
        if row.is_shared:
            parts += self._render_environment_band(number, row)
        else:
            parts += [self._render_step_marker(self._lane_x(lane), y, row, number) for lane in row.lanes]
            if row.durable_writes and row.lanes:
                parts.append(self._render_disk_icon(row.lanes[0], number, row))
        # A step can send on behalf of a lane that does not take the step.
        senders = {a.sender for a in self._diagram.arrows if a.sent == number and a.sender is not None}
        parts += [
            render_element("circle", "node", cx=self._lane_x(lane), cy=y, r=3)
            for lane in sorted(senders - set(row.lanes))
        ]
        tooltip = render_title(f"{number} {row.name} {row.detail}")
        parts.append(
            render_element(
                "rect", "hit", tooltip, x=0, y=y - ROW_HEIGHT // 2, width=self.width, height=ROW_HEIGHT
            )
        )
        return [f'<g class="row" data-row="{number}">{"".join(parts)}</g>']

    def _render_environment_band(self, number: int, row: Row) -> list[str]:
        """Render a step without a single actor as a shaded band across its lanes. A line would look like a message."""
        lanes, y = row.lanes or tuple(range(self._lane_count)), self._row_y(number)
        css_class = "shared faulty" if row.fault else "shared"
        left, right = self._lane_x(min(lanes)), self._lane_x(max(lanes))
        band = render_element(
            "rect", css_class, x=left - 16, y=y - 8, width=right - left + 32, height=16, rx=8
        )
        if any(route.last_row == number for route in self._layout.routes):
            return [band]  # the step's name would cover the message labels
        max_length = int((right - left) / CHAR_WIDTH) or 8
        label_class, middle = "name fault" if row.fault else "name soft", (left + right) / 2
        return [
            band,
            render_text(middle, y + 4, abbreviate(row.name, max_length), label_class, anchor="middle"),
        ]

    def _render_step_marker(self, x: int, y: int, row: Row, number: int) -> str:
        """Render a cross for a fault, a hollow circle for a restart or context event, otherwise a dot."""
        if row.fault:
            return _render_cross(x, y, 6)
        previously_down = self._diagram.rows[number - 2].down if number > 1 else frozenset()
        is_restart = row.lanes[0] in previously_down - row.down
        css_class = "node context" if is_restart or row.kind == "context" else "node"
        return render_element("circle", css_class, cx=x, cy=y, r=5)

    def _render_disk_icon(self, lane: int, number: int, row: Row) -> str:
        """Render a disk icon beside a step with durable writes, on a side without an arriving or departing message."""
        routes = self._layout.routes
        arrivals = {-r.side for r in routes if r.crosses and r.last_row == number and r.receiver == lane}
        departures = {r.side for r in routes if r.arrow.sent == number and r.sender == lane}
        left = self._lane_x(lane) + (12 if -1 in (arrivals or departures) else -22)
        top = self._row_y(number) - 6
        body = f"M{left},{top + 2.5} V{top + 9} A5,2.4 0 0 0 {left + 10},{top + 9} V{top + 2.5}"
        tooltip = render_title("Written to disk: " + ", ".join(row.durable_writes))
        lid = render_element("ellipse", "disk", cx=left + 5, cy=top + 2.5, rx=5, ry=2.4)
        return f'<g class="write">{render_element("path", "disk", tooltip, d=body)}{lid}</g>'


def _group_arrow_elements(parts: list[str], arrow: Arrow) -> str:
    """Wrap an arrow's elements in a group, with the data attributes that the page's scripts read."""
    fate = "received" if arrow.received else "transit" if arrow.ended is None else "lost"
    ended = "" if arrow.ended is None else arrow.ended
    return (
        f'<g class="message" data-fate="{fate}" data-sent="{arrow.sent}" data-ended="{ended}">'
        f"{''.join(parts)}</g>"
    )


def _render_cross(x: float, y: float, size: float) -> str:
    falling = f"M{x - size},{y - size} L{x + size},{y + size}"
    rising = f"M{x - size},{y + size} L{x + size},{y - size}"
    return render_element("path", "fault", d=f"{falling} {rising}")
