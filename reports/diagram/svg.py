"""Renders a sequence diagram as SVG. Time runs downwards, with one lane per actor and one row per step.

A message runs down beside its sender's lane and crosses over in the row that receives it. Each row thus shows its
incoming messages regardless of their delay, and labels never overlap.
"""

from __future__ import annotations

from collections import Counter
from importlib import resources
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.xml import escape_text, render_element, render_svg_root, render_text
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram, Row

# Sizes in pixels.
ROW_HEIGHT = 30
TITLE_HEIGHT = 44  # of a standalone diagram
HEADER_HEIGHT = 40
FOOTER_HEIGHT = 34
LANE_WIDTH = 176
SIDE_PADDING = 40  # outside the first and the last lane
MARGIN = 26
NAME_COLUMN_WIDTH = 250  # row labels that are step names
DESCRIPTION_COLUMN_WIDTH = 600  # row labels that are step descriptions
CHAR_WIDTH = 5.7  # upper bound for message labels
SLOT_SPACING = 7  # between messages that run beside the same lane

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
        self._label_width = DESCRIPTION_COLUMN_WIDTH if diagram.has_step_descriptions else NAME_COLUMN_WIDTH
        cycle_marker_width = 14 if diagram.cycle_from is not None else 0
        self._left = (MARGIN + self._label_width if standalone else 4) + cycle_marker_width
        self._lane_count = max(len(diagram.lanes), 1)
        self.width = self._left + LANE_WIDTH * (self._lane_count - 1) + 2 * SIDE_PADDING
        self.height = HEADER_HEIGHT + ROW_HEIGHT * len(diagram.rows) + FOOTER_HEIGHT
        # By lane and side: the last row that each slot is occupied in.
        self._slots: dict[tuple[int, int], list[int]] = {}

    def render(self, style: str) -> str:
        """Return the complete ``<svg>`` element, with ``style`` as its embedded style sheet."""
        label = f"Sequence diagram: {self._diagram.headline}, {len(self._diagram.rows)} steps"
        parts = "\n".join(filter(None, self._render_elements(style)))
        if not self._standalone:
            return render_svg_root(self.width, self.height, parts, label=label)
        max_length = int(self.width / 6.5)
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
            *(part for labelled in self._label_arrows() for part in self._render_arrow(*labelled)),
            *(
                part
                for number, row in enumerate(self._diagram.rows, 1)
                for part in self._render_row(number, row)
            ),
        ]

    def _render_lane_titles(self) -> list[str]:
        return [
            render_text(self._lane_x(lane), 20, abbreviate(title, 24), "title", anchor="middle")
            for lane, title in enumerate(self._diagram.lanes)
        ]

    def _lane_x(self, lane: int) -> int:
        return self._left + SIDE_PADDING + LANE_WIDTH * lane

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
            x, down, begin = self._lane_x(lane), False, HEADER_HEIGHT - 12
            for number, row in enumerate(self._diagram.rows, 1):
                if (lane in row.down) != down:
                    parts.append(self._render_lifeline_segment(x, begin, self._row_y(number), down=down))
                    begin, down = self._row_y(number), not down
            parts.append(self._render_lifeline_segment(x, begin, self.height - FOOTER_HEIGHT + 10, down=down))
        return parts

    @staticmethod
    def _render_lifeline_segment(x: int, begin: int, end: int, *, down: bool) -> str:
        return render_element("line", "lane gone" if down else "lane", x1=x, y1=begin, x2=x, y2=end)

    def _render_cycle_marker(self) -> list[str]:
        """Mark the cycle of a liveness counterexample with a bracket, or its final stuttering with a note."""
        if self._diagram.cycle_from is None:
            return []
        x, bottom = self._left - 8, self._row_y(len(self._diagram.rows)) + ROW_HEIGHT // 2
        if self._diagram.ends_in_stuttering:
            return [render_text(x, bottom + 16, "nothing more has to happen", "fault")]
        top = self._row_y(self._diagram.cycle_from + 1)
        path = f"M{x + 10},{bottom - ROW_HEIGHT // 2} H{x} V{top} H{x + 7}"
        head = render_element("path", "fault", d=f"M{x + 3},{top - 4} L{x + 9},{top} L{x + 3},{top + 4}")
        return [
            render_element("path", "loop", d=path),
            head,
            render_text(x, bottom + 16, "repeated for ever", "fault"),
        ]

    # Messages

    def _label_arrows(self) -> list[tuple[Arrow, str]]:
        """Pair each arrow with its label. Arrows whose labels would overlap share one label with their count."""
        counts = Counter(map(_get_label_position, self._diagram.arrows))
        seen: set[object] = set()
        labelled = []
        for arrow in self._diagram.arrows:
            count, label = counts[_get_label_position(arrow)], arrow.text
            if count > 1:
                fate = "messages" if arrow.received else "in transit" if arrow.ended is None else "lost"
                label = "" if _get_label_position(arrow) in seen else f"{count} {fate}"
            seen.add(_get_label_position(arrow))
            labelled.append((arrow, label))
        return labelled

    def _allocate_slot(self, lane: int, side: int, begin: int, end: int) -> int:
        """Reserve the free slot nearest to ``lane``, on ``side`` (-1 or 1), for a message from row to row."""
        busy = self._slots.setdefault((lane, side), [])
        for slot, until in enumerate(busy):
            if until < begin:
                busy[slot] = end
                return slot
        busy.append(end)
        return len(busy) - 1

    def _render_arrow(self, arrow: Arrow, label: str) -> list[str]:
        """Render a message: solid with an arrowhead if received, dashed if lost or still in transit."""
        sender = arrow.receiver if arrow.sender is None else arrow.sender
        if sender is None:
            return []
        receiver = sender if arrow.receiver is None else arrow.receiver
        side = -1 if receiver < sender else 1
        last = len(self._diagram.rows) + 1 if arrow.ended is None else arrow.ended
        begin, end = (self._row_y(arrow.sent) if arrow.sent else HEADER_HEIGHT - 8), self._row_y(last)
        slot = 0 if arrow.sent == arrow.ended else self._allocate_slot(sender, side, arrow.sent, last)
        x, receiver_x = self._lane_x(sender), self._lane_x(receiver)
        slot_x = x + side * min(14 + SLOT_SPACING * slot, LANE_WIDTH // 2 - 12)
        if arrow.ended is None:
            end = self.height - FOOTER_HEIGHT + 8
        tooltip = f"<title>{escape_text(arrow.text)}</title>"
        if arrow.received and receiver != sender:
            tip = receiver_x - side * 7
            turns = f"L{slot_x},{begin + 6} V{end - 4} Q{slot_x},{end} {slot_x + side * 4},{end}"
            path = f"M{x},{begin} {'' if arrow.sent == arrow.ended else turns} H{tip}"
            head = f"M{tip - side * 6},{end - 3.5} L{tip + side},{end} L{tip - side * 6},{end + 3.5} Z"
            parts = [render_element("path", "move", tooltip, d=path), render_element("path", "head", d=head)]
            max_length = int((abs(tip - slot_x) - 14) / CHAR_WIDTH)
            if label:
                parts.append(
                    render_text((slot_x + tip) / 2, end - 5, abbreviate(label, max_length), anchor="middle")
                )
            return [_group_arrow_elements(parts, arrow)]
        path = f"M{x},{begin} L{slot_x},{begin + 6} V{end - 4}"
        parts = [render_element("path", "move lost", tooltip, d=path)]
        if arrow.ended is None:
            parts.append(
                render_element(
                    "path", "move", d=f"M{slot_x - 3},{end - 7} L{slot_x},{end - 3} L{slot_x + 3},{end - 7}"
                )
            )
        else:
            parts.append(_render_cross(slot_x, end - 2, 3.5))
        max_length = int((LANE_WIDTH - abs(slot_x - x) - 16) / CHAR_WIDTH)
        if label:
            anchor = "start" if side > 0 else "end"
            parts.append(
                render_text(slot_x + side * 7, end - 5, abbreviate(label, max_length), "soft", anchor=anchor)
            )
        return [_group_arrow_elements(parts, arrow)]

    # Steps

    def _render_row(self, number: int, row: Row) -> list[str]:
        """Render a row's label, markers, and the transparent rectangle that handles hovering and clicks."""
        y, parts = self._row_y(number), []
        if self._standalone:
            parts.append(render_text(MARGIN + 6, y + 4, str(number), "soft", anchor="end"))
            name = abbreviate(row.label, int((self._label_width - 30) / 6.4))
            parts.append(render_text(MARGIN + 14, y + 4, name, "fault" if row.fault else ""))
        if row.kind == "environment" and len(row.lanes) != 1:
            parts += self._render_environment_band(y, row)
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
        tooltip = f"<title>{escape_text(f'{number} {row.name} {row.detail}')}</title>"
        parts.append(
            render_element(
                "rect", "hit", tooltip, x=0, y=y - ROW_HEIGHT // 2, width=self.width, height=ROW_HEIGHT
            )
        )
        return [f'<g class="row" data-row="{number}">{"".join(parts)}</g>']

    def _render_environment_band(self, y: int, row: Row) -> list[str]:
        """Render a step of the environment as a labelled band across the lanes that it affects."""
        lanes = row.lanes or tuple(range(self._lane_count))
        css_class = "band fault" if row.fault else "band"
        left, right = self._lane_x(min(lanes)), self._lane_x(max(lanes))
        max_length = int((right - left) / CHAR_WIDTH) or 20
        label_class, middle = "name fault" if row.fault else "name soft", (left + right) / 2
        label = render_text(middle, y + 4, abbreviate(row.name, max_length), label_class, anchor="middle")
        return [render_element("line", css_class, x1=left - 16, y1=y, x2=right + 16, y2=y), label]

    def _render_step_marker(self, x: int, y: int, row: Row, number: int) -> str:
        """Render a cross for a fault, a hollow circle for a restart or context event, otherwise a dot."""
        if row.fault:
            return _render_cross(x, y, 6)
        previously_down = self._diagram.rows[number - 2].down if number > 1 else frozenset()
        is_restart = row.lanes[0] in previously_down - row.down
        css_class = "node context" if is_restart or row.kind == "context" else "node"
        return render_element("circle", css_class, cx=x, cy=y, r=5)

    def _render_disk_icon(self, lane: int, number: int, row: Row) -> str:
        """Render a disk icon beside a step with durable writes, on the side where no message arrives."""
        arrives_from_left = any(
            a.ended == number
            and a.received
            and a.receiver == lane
            and a.sender is not None
            and a.sender < lane
            for a in self._diagram.arrows
        )
        left, top = self._lane_x(lane) + (12 if arrives_from_left else -22), self._row_y(number) - 6
        body = f"M{left},{top + 2.5} V{top + 9} A5,2.4 0 0 0 {left + 10},{top + 9} V{top + 2.5}"
        tooltip = f"<title>{escape_text('on disk: ' + ', '.join(row.durable_writes))}</title>"
        lid = render_element("ellipse", "disk", cx=left + 5, cy=top + 2.5, rx=5, ry=2.4)
        return f'<g class="write">{render_element("path", "disk", tooltip, d=body)}{lid}</g>'


def _get_label_position(arrow: Arrow) -> object:
    """Return a key that is equal for arrows whose labels would be drawn in the same position."""
    return arrow.ended, frozenset({arrow.sender, arrow.receiver}) if arrow.received else arrow.sender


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
