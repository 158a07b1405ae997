"""Renders a sequence diagram as text: one column per lane, one line per step, and arrows for received messages."""

from textwrap import wrap
from typing import TYPE_CHECKING

from rich.cells import cell_len
from rich.text import Text

from zabcheck.reports.text.value_diff import abbreviate
from zabcheck.reports.tty.console import print_heading, print_truncated

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.reports.diagram.data import Arrow, Diagram, Row

# In terminal columns. Lanes that do not fit are cut off at the right edge.
MIN_LANE_WIDTH = 8
MAX_LANE_WIDTH = 40


def print_diagram(console: Console, diagram: Diagram) -> None:
    """Print a legend and ``diagram``, fitted to the console's width."""
    fault = "fault" if diagram.is_model_trace else "violation"
    step = "step" if diagram.is_model_trace else "event"
    legend = f"● {step}  ✕ {fault}  ◆ disk write  ┊ down  ╳ lost message"
    if diagram.lanes and any(row.is_shared for row in diagram.rows):
        legend += "  ░ shared step"
    print_heading(console, "Diagram", legend)
    for line in _TextRenderer(diagram, console.width).render():
        print_truncated(console, line)


class _TextRenderer:
    """Lays out a sequence diagram on a grid of character cells."""

    def __init__(self, diagram: Diagram, width: int) -> None:
        self._diagram, self._width = diagram, width
        self._number_width = len(str(len(diagram.rows)))
        longest = max((cell_len(row.label) for row in diagram.rows), default=0)
        self._label_width = min(longest, max(width // 3, 12))
        lanes = max(len(diagram.lanes), 1)
        available = width - self._number_width - self._label_width - 6
        self._lane_width = min(max(available // lanes, MIN_LANE_WIDTH), MAX_LANE_WIDTH)
        self._previously_down: frozenset[int] = frozenset()

    def render(self) -> list[Text]:
        """Return the lane titles, followed by a line per row and its remarks."""
        diagram, lines = self._diagram, []
        left = " " * (self._number_width + self._label_width + 4)
        titles = "".join(
            f"{abbreviate(title, self._lane_width - 1):<{self._lane_width}}" for title in diagram.lanes
        )
        lines.append(Text(left + titles, style="bold"))
        for number, row in enumerate(diagram.rows, 1):
            if diagram.cycle_from == number - 1:
                lines.append(
                    Text(f"{'':>{self._number_width + 2}}these steps repeat forever:", style="bold red")
                )
            indent = " " * (self._number_width + 2)
            remark_lines = wrap(row.remark, self._width, initial_indent=indent, subsequent_indent=indent)
            lines += (Text(line, style="dim") for line in remark_lines)
            lines.append(self._render_row(number, row))
            self._previously_down = row.down
        if diagram.ends_in_stuttering:
            lines.append(
                Text(
                    f"{'':>{self._number_width + 2}}then the system can stay in this state forever",
                    style="bold red",
                )
            )
        return lines

    def _render_row(self, number: int, row: Row) -> Text:
        line = Text(f"{number:>{self._number_width}}  ", style="dim")
        name = f"{abbreviate(row.label, self._label_width):<{self._label_width}}  "
        line.append(name, style="not dim red" if row.fault else "not dim")
        arrived = [
            arrow
            for arrow in self._diagram.arrows
            if arrow.ended == number and arrow.received and arrow.has_both_ends
        ]
        cells = self._draw_lifelines(row)
        if row.is_shared:
            self._draw_environment_band(cells, row)
        for lane in row.lanes if not row.is_shared else ():
            cells[lane * self._lane_width] = "✕" if row.fault else "◆" if row.durable_writes else "●"
        if arrived:
            self._draw_arrow(cells, arrived[0])
        if lost := next(
            (arrow for arrow in self._diagram.arrows if arrow.ended == number and not arrow.received), None
        ):
            lost_lane = lost.receiver if lost.receiver is not None else 0
            self._draw_text(
                cells,
                lost_lane * self._lane_width + 2,
                "╳ " + abbreviate(lost.text, max(self._lane_width - 5, 1)),
            )
        return line.append("".join(cells).rstrip(), style="not dim cyan" if arrived else "not dim")

    def _draw_lifelines(self, row: Row) -> list[str]:
        """Return the cells of a new line with a vertical bar per lane, dotted while the lane's actor is down."""
        cells = [" "] * (self._lane_width * len(self._diagram.lanes))
        for lane in range(len(self._diagram.lanes)):
            cells[lane * self._lane_width] = (
                "┊" if lane in row.down and lane in self._previously_down else "│"
            )
        return cells

    def _draw_environment_band(self, cells: list[str], row: Row) -> None:
        lanes = row.lanes or range(len(self._diagram.lanes))
        for column in range(min(lanes) * self._lane_width, max(lanes) * self._lane_width + 1):
            cells[column] = "░"
        for lane in lanes if row.fault else row.lanes:
            cells[lane * self._lane_width] = "✕" if row.fault else "●"

    def _draw_arrow(self, cells: list[str], arrow: Arrow) -> None:
        assert arrow.sender is not None  # noqa: S101 - checked by the caller
        assert arrow.receiver is not None  # noqa: S101 - checked by the caller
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
    def _draw_text(cells: list[str], column: int, text: str) -> None:
        """Overwrite ``cells`` from ``column`` on, skipping characters that are not exactly one cell wide."""
        for offset, character in enumerate(text):
            if column + offset < len(cells) and cell_len(character) == 1:
                cells[column + offset] = character
