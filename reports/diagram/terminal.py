"""A diagram on a terminal: a column for each lane, a line for each step, arrows where messages are received."""

from __future__ import annotations

from textwrap import wrap
from typing import TYPE_CHECKING

from rich.cells import cell_len
from rich.text import Text

from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.console import print_heading, print_truncated

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.reports.diagram.data import Arrow, Diagram, Row

MIN_LANE_WIDTH = 8
"""Columns of a lane, at least; what does not fit is cut off at the edge."""
MAX_LANE_WIDTH = 40


def print_diagram(console: Console, diagram: Diagram) -> None:
    """Print ``diagram``, as wide as the console."""
    fault = "fault" if diagram.is_model_trace else "the place of the violation"
    print_heading(console, "Diagram", f"● step  ✕ {fault}  ◆ writes to disk  ┊ does not run  ╳ lost")
    for line in _TextRenderer(diagram, console.width).render():
        print_truncated(console, line)


class _TextRenderer:
    def __init__(self, diagram: Diagram, width: int) -> None:
        self._diagram, self._width = diagram, width
        self._number_width = len(str(len(diagram.rows)))
        longest = max((cell_len(row.label) for row in diagram.rows), default=0)
        self._label_width = min(longest, max(width // 3, 12))
        lanes = max(len(diagram.lanes), 1)
        room = width - self._number_width - self._label_width - 6
        self._lane_width = min(max(room // lanes, MIN_LANE_WIDTH), MAX_LANE_WIDTH)
        self._previously_down: frozenset[int] = frozenset()

    def render(self) -> list[Text]:
        """All of them."""
        d, made = self._diagram, []
        left = " " * (self._number_width + self._label_width + 4)
        titles = "".join(
            f"{abbreviate(title, self._lane_width - 1):<{self._lane_width}}" for title in d.lanes
        )
        made.append(Text(left + titles, style="bold"))
        for place, row in enumerate(d.rows, 1):
            if d.cycle_from == place - 1:
                made.append(Text(f"{'':>{self._number_width + 2}}then for ever:", style="bold red"))
            indent = " " * (self._number_width + 2)
            said = wrap(row.remark, self._width, initial_indent=indent, subsequent_indent=indent)
            made += (Text(line, style="dim") for line in said)
            made.append(self._render_row(place, row))
            self._previously_down = row.down
        if d.ends_in_stuttering:
            made.append(
                Text(f"{'':>{self._number_width + 2}}then nothing more has to happen", style="bold red")
            )
        return made

    def _render_row(self, place: int, row: Row) -> Text:
        line = Text(f"{place:>{self._number_width}}  ", style="dim")
        name = f"{abbreviate(row.label, self._label_width):<{self._label_width}}  "
        line.append(name, style="not dim red" if row.fault else "not dim")
        arrived = [
            a
            for a in self._diagram.arrows
            if a.ended == place and a.received and None not in (a.sender, a.receiver)
        ]
        cells = self._draw_lifelines(row)
        if row.kind == "environment" and len(row.lanes) != 1:
            self._draw_environment_band(cells, row)
        for lane in row.lanes if row.kind != "environment" or len(row.lanes) == 1 else ():
            cells[lane * self._lane_width] = "✕" if row.fault else "◆" if row.durable_writes else "●"
        if arrived:
            self._draw_arrow(cells, arrived[0])
        if lost := next((a for a in self._diagram.arrows if a.ended == place and not a.received), None):
            at = lost.receiver if lost.receiver is not None else 0
            self._draw_text(
                cells, at * self._lane_width + 2, "╳ " + abbreviate(lost.text, max(self._lane_width - 5, 1))
            )
        return line.append("".join(cells).rstrip(), style="not dim cyan" if arrived else "not dim")

    def _draw_lifelines(self, row: Row) -> list[str]:
        cells = [" "] * (self._lane_width * len(self._diagram.lanes))
        for lane in range(len(self._diagram.lanes)):
            cells[lane * self._lane_width] = (
                "┊" if lane in row.down and lane in self._previously_down else "│"
            )
        return cells

    def _draw_environment_band(self, cells: list[str], row: Row) -> None:
        lanes = row.lanes or range(len(self._diagram.lanes))
        for column in range(min(lanes) * self._lane_width, max(lanes) * self._lane_width + 1):
            cells[column] = "╌"
        for lane in lanes:
            cells[lane * self._lane_width] = "✕" if row.fault else "●"

    def _draw_arrow(self, cells: list[str], arrow: Arrow) -> None:
        assert arrow.sender is not None  # noqa: S101 - the caller looked
        assert arrow.receiver is not None  # noqa: S101 - the caller looked
        begin, end = arrow.sender * self._lane_width, arrow.receiver * self._lane_width
        if begin == end:
            self._draw_text(cells, end + 2, abbreviate(arrow.text, self._lane_width - 3))
            return
        left, right = min(begin, end) + 1, max(begin, end)
        for column in range(left, right):
            cells[column] = "─"
        cells[right - 1 if end > begin else left] = "▶" if end > begin else "◀"
        label = abbreviate(arrow.text, max(right - left - 4, 1))
        self._draw_text(cells, left + max((right - left - len(label) - 2) // 2, 1), f" {label} ")

    @staticmethod
    def _draw_text(cells: list[str], column: int, words: str) -> None:
        for offset, character in enumerate(words):
            if column + offset < len(cells) and cell_len(character) == 1:
                cells[column + offset] = character
