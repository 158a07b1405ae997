"""A diagram as a picture: time runs down, a lane for each who acts, and a row for each step.

A message waits beside the lane of its sender and crosses in the row in which it is received: so each row shows what
arrives in it, however long that was under way, and labels never lie on top of each other.
"""

from __future__ import annotations

from collections import Counter
from importlib import resources
from typing import TYPE_CHECKING

from zabcheck.reports.diagram.xml import escape_text, render_element, render_svg_root, render_text
from zabcheck.reports.text.value_diff import abbreviate

if TYPE_CHECKING:
    from zabcheck.reports.diagram.data import Arrow, Diagram, Row

ROW_HEIGHT = 30
TITLE_HEIGHT = 44
"""Height of the words above a picture that stands alone."""
HEADER_HEIGHT = 40
FOOTER_HEIGHT = 34
LANE_WIDTH = 176
SIDE_PADDING = 40
"""Room beside the first lane and the last."""
MARGIN = 26
NAME_COLUMN_WIDTH = 250
"""Width of the column with the names of the steps."""
DESCRIPTION_COLUMN_WIDTH = 600
"""Width of that column if it tells what each step does."""
CHAR_WIDTH = 5.7
"""Width of a character in a label, at most."""
SLOT_SPACING = 7
"""Distance between messages that wait beside a lane."""

STYLE = resources.files("zabcheck.reports.diagram").joinpath("diagram.css").read_text(encoding="utf-8")
"""The style of the classes of elements, in light, in dark and on paper."""


def render_sequence_svg(diagram: Diagram, *, standalone: bool = True, style: bool = True) -> str:
    """The picture as an SVG element, complete in itself.

    ``names`` is whether it stands alone, with a title and the names of the steps; ``style`` whether it brings its own
    (`STYLE`), which a page that has it does without.
    """
    return _SequenceRenderer(diagram, names=standalone).render(STYLE if style else "")


def render_lane_header_svg(diagram: Diagram) -> str:
    """The titles of the lanes, as they stand above a picture without names: to be kept in view."""
    return _SequenceRenderer(diagram, names=False).render_header()


class _SequenceRenderer:
    def __init__(self, diagram: Diagram, *, names: bool) -> None:
        self._diagram = diagram
        self._standalone = names
        self._label_width = DESCRIPTION_COLUMN_WIDTH if diagram.has_step_descriptions else NAME_COLUMN_WIDTH
        self._left = (MARGIN + self._label_width if names else 4) + (
            14 if diagram.cycle_from is not None else 0
        )
        self._lane_count = max(len(diagram.lanes), 1)
        self.width = self._left + LANE_WIDTH * (self._lane_count - 1) + 2 * SIDE_PADDING
        self.height = HEADER_HEIGHT + ROW_HEIGHT * len(diagram.rows) + FOOTER_HEIGHT
        self._slots: dict[tuple[int, int], list[int]] = {}

    def render(self, style: str) -> str:
        """All of it; what is drawn first lies at the bottom."""
        label = f"Sequence diagram: {self._diagram.headline}, {len(self._diagram.rows)} steps"
        parts = "\n".join(filter(None, self._render_elements(style)))
        if not self._standalone:
            return render_svg_root(self.width, self.height, parts, label=label)
        words = [
            render_text(
                8, 20 + 16 * line, abbreviate(words, int(self.width / 6.5)), "soft" if line else "title"
            )
            for line, words in enumerate((self._diagram.headline, self._diagram.clause))
        ]
        whole = f'{"".join(words)}<g transform="translate(0 {TITLE_HEIGHT})">{parts}</g>'
        return render_svg_root(self.width, self.height + TITLE_HEIGHT, whole, label=label)

    def render_header(self) -> str:
        """The titles of the lanes alone."""
        return render_svg_root(self.width, HEADER_HEIGHT, "\n".join(self._render_lane_titles()))

    def _render_elements(self, style: str) -> list[str]:
        return [
            f"<style>{style}</style>" if style else "",
            *self._render_lane_titles(),
            *self._render_stripes(),
            *self._render_lifelines(),
            *self._render_cycle_marker(),
            *(part for labelled in self._label_arrows() for part in self._render_arrow(*labelled)),
            *(
                part
                for place, row in enumerate(self._diagram.rows, 1)
                for part in self._render_row(place, row)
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
        parts = []
        for lane in range(len(self._diagram.lanes)):
            x, down, begin = self._lane_x(lane), False, HEADER_HEIGHT - 12
            for place, row in enumerate(self._diagram.rows, 1):
                if (lane in row.down) != down:
                    parts.append(self._render_lifeline_segment(x, begin, self._row_y(place), down=down))
                    begin, down = self._row_y(place), not down
            parts.append(self._render_lifeline_segment(x, begin, self.height - FOOTER_HEIGHT + 10, down=down))
        return parts

    @staticmethod
    def _render_lifeline_segment(x: int, begin: int, end: int, *, down: bool) -> str:
        return render_element("line", "lane gone" if down else "lane", x1=x, y1=begin, x2=x, y2=end)

    def _render_cycle_marker(self) -> list[str]:
        """A bracket beside the steps that are repeated for ever."""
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
        """The arrows, each with its label: its text, or for all that end in one place how many they are."""
        ends = Counter(map(_get_label_position, self._diagram.arrows))
        said: set[object] = set()
        labelled = []
        for arrow in self._diagram.arrows:
            number, label = ends[_get_label_position(arrow)], arrow.text
            if number > 1:
                fate = "messages" if arrow.received else "in transit" if arrow.ended is None else "lost"
                label = "" if _get_label_position(arrow) in said else f"{number} {fate}"
            said.add(_get_label_position(arrow))
            labelled.append((arrow, label))
        return labelled

    def _allocate_slot(self, lane: int, side: int, begin: int, end: int) -> int:
        """The nearest free slot beside a lane between two rows."""
        busy = self._slots.setdefault((lane, side), [])
        for slot, until in enumerate(busy):
            if until < begin:
                busy[slot] = end
                return slot
        busy.append(end)
        return len(busy) - 1

    def _render_arrow(self, arrow: Arrow, label: str) -> list[str]:
        d = self._diagram
        sender = arrow.receiver if arrow.sender is None else arrow.sender
        if sender is None:
            return []
        receiver = sender if arrow.receiver is None else arrow.receiver
        side = -1 if receiver < sender else 1
        last = len(d.rows) + 1 if arrow.ended is None else arrow.ended
        begin, end = (self._row_y(arrow.sent) if arrow.sent else HEADER_HEIGHT - 8), self._row_y(last)
        slot = 0 if arrow.sent == arrow.ended else self._allocate_slot(sender, side, arrow.sent, last)
        x, to = self._lane_x(sender), self._lane_x(receiver)
        beside = x + side * min(14 + SLOT_SPACING * slot, LANE_WIDTH // 2 - 12)
        if arrow.ended is None:
            end = self.height - FOOTER_HEIGHT + 8
        hover = f"<title>{escape_text(arrow.text)}</title>"
        if arrow.received and receiver != sender:
            tip = to - side * 7
            turns = f"L{beside},{begin + 6} V{end - 4} Q{beside},{end} {beside + side * 4},{end}"
            path = f"M{x},{begin} {'' if arrow.sent == arrow.ended else turns} H{tip}"
            head = f"M{tip - side * 6},{end - 3.5} L{tip + side},{end} L{tip - side * 6},{end + 3.5} Z"
            parts = [render_element("path", "move", hover, d=path), render_element("path", "head", d=head)]
            room = int((abs(tip - beside) - 14) / CHAR_WIDTH)
            if label:
                parts.append(
                    render_text((beside + tip) / 2, end - 5, abbreviate(label, room), anchor="middle")
                )
            return [_group_arrow_elements(parts, arrow)]
        path = f"M{x},{begin} L{beside},{begin + 6} V{end - 4}"
        parts = [render_element("path", "move lost", hover, d=path)]
        if arrow.ended is None:
            parts.append(
                render_element(
                    "path", "move", d=f"M{beside - 3},{end - 7} L{beside},{end - 3} L{beside + 3},{end - 7}"
                )
            )
        else:
            parts.append(_render_cross(beside, end - 2, 3.5))
        room = int((LANE_WIDTH - abs(beside - x) - 16) / CHAR_WIDTH)
        if label:
            anchor = "start" if side > 0 else "end"
            parts.append(
                render_text(beside + side * 7, end - 5, abbreviate(label, room), "soft", anchor=anchor)
            )
        return [_group_arrow_elements(parts, arrow)]

    # Steps

    def _render_row(self, place: int, row: Row) -> list[str]:
        y, parts = self._row_y(place), []
        if self._standalone:
            parts.append(render_text(MARGIN + 6, y + 4, str(place), "soft", anchor="end"))
            name = abbreviate(row.label, int((self._label_width - 30) / 6.4))
            parts.append(render_text(MARGIN + 14, y + 4, name, "fault" if row.fault else ""))
        if row.kind == "environment" and len(row.lanes) != 1:
            parts += self._render_environment_band(y, row)
        else:
            parts += [self._render_step_marker(self._lane_x(lane), y, row, place) for lane in row.lanes]
            if row.durable_writes and row.lanes:
                parts.append(self._render_disk_icon(row.lanes[0], place, row))
        absent = {a.sender for a in self._diagram.arrows if a.sent == place and a.sender is not None} - set(
            row.lanes
        )
        parts += [
            render_element("circle", "node", cx=self._lane_x(lane), cy=y, r=3) for lane in sorted(absent)
        ]
        hover = f"<title>{escape_text(f'{place} {row.name} {row.detail}')}</title>"
        parts.append(
            render_element(
                "rect", "hit", hover, x=0, y=y - ROW_HEIGHT // 2, width=self.width, height=ROW_HEIGHT
            )
        )
        return [f'<g class="row" data-row="{place}">{"".join(parts)}</g>']

    def _render_environment_band(self, y: int, row: Row) -> list[str]:
        lanes = row.lanes or tuple(range(self._lane_count))
        kind = "band fault" if row.fault else "band"
        left, right = self._lane_x(min(lanes)), self._lane_x(max(lanes))
        room = int((right - left) / CHAR_WIDTH) or 20
        ink, middle = "name fault" if row.fault else "name soft", (left + right) / 2
        label = render_text(middle, y + 4, abbreviate(row.name, room), ink, anchor="middle")
        return [render_element("line", kind, x1=left - 16, y1=y, x2=right + 16, y2=y), label]

    def _render_step_marker(self, x: int, y: int, row: Row, place: int) -> str:
        if row.fault:
            return _render_cross(x, y, 6)
        before = self._diagram.rows[place - 2].down if place > 1 else frozenset()
        returns = row.lanes[0] in before - row.down
        kind = "node context" if returns or row.kind == "context" else "node"
        return render_element("circle", kind, cx=x, cy=y, r=5)

    def _render_disk_icon(self, lane: int, place: int, row: Row) -> str:
        """A little disk beside the step that writes one, on the side where no message arrives."""
        come_from_left = any(
            a.ended == place
            and a.received
            and a.receiver == lane
            and a.sender is not None
            and a.sender < lane
            for a in self._diagram.arrows
        )
        left, top = self._lane_x(lane) + (12 if come_from_left else -22), self._row_y(place) - 6
        body = f"M{left},{top + 2.5} V{top + 9} A5,2.4 0 0 0 {left + 10},{top + 9} V{top + 2.5}"
        hover = f"<title>{escape_text('on disk: ' + ', '.join(row.durable_writes))}</title>"
        lid = render_element("ellipse", "disk", cx=left + 5, cy=top + 2.5, rx=5, ry=2.4)
        return f'<g class="write">{render_element("path", "disk", hover, d=body)}{lid}</g>'


def _get_label_position(arrow: Arrow) -> object:
    """The end of a message; those that cross in one row, or are lost there beside one lane, have the same."""
    return arrow.ended, frozenset({arrow.sender, arrow.receiver}) if arrow.received else arrow.sender


def _group_arrow_elements(parts: list[str], arrow: Arrow) -> str:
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
